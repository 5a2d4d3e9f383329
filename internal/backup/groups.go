package backup

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// committedOffsets asks the coordinators for the offsets of all groups but share groups.
func (a *admin) committedOffsets(ctx context.Context) (r requestedPositions) {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	listed, err := a.Admin.ListGroups(ctx, client.GroupFilter{})
	r.lack("the list of groups", err)
	var ids []string
	for _, g := range listed {
		if g.Type != shareType {
			ids = append(ids, g.GroupID)
		}
	}
	offsets, err := a.Admin.ListOffsetsOfGroups(ctx, ids...)
	r.lack("committed offsets", err)
	for group, committed := range offsets {
		for p, o := range committed {
			r.add(group, p, state.Position{Offset: kafka.Offset(o.Offset), Metadata: o.Metadata})
		}
	}
	return r
}

func (r *requestedPositions) add(group string, p client.TopicPartition, position state.Position) {
	r.commits = append(r.commits, state.Commit{Group: group, Topic: p.Topic, Partition: p.Partition, Position: position})
}

// readGroupConfigs reads the groups that have a configuration, whether or not they exist (KIP-1142).
func (a *admin) readGroupConfigs(ctx context.Context, s *settings) {
	request := kmsg.NewPtrListConfigResourcesRequest()
	request.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}
	response, err := request.RequestWith(ctx, adminconn.Route(a.Conn.Any))
	if errors.Is(err, client.ErrUnsupportedVersion) || (err == nil && response.Version == 0) {
		s.warn("The configurations of groups are not backed up, because brokers before Kafka 4.1 cannot list them.")
		return
	}
	if err == nil {
		err = adminconn.ResponseError(response.ErrorCode, nil)
	}
	if !a.checkSetting(s, GroupConfigs, "the configurations of groups", err) {
		return
	}
	var ids []string
	for _, r := range response.ConfigResources {
		ids = append(ids, r.Name)
	}
	configs, err := a.Configs(ctx, client.GroupConfigs, ids)
	a.checkSetting(s, GroupConfigs, "a configuration", err)
	groups := map[string]state.Group{}
	for _, id := range ids {
		group := s.groups[id]
		if config, ok := configs[id]; ok {
			// The key describes this cluster alone. Elsewhere nothing would remove it.
			delete(config.Own, kafka.StandbyGroupKey)
			group.Configs = config.Own
		}
		if len(group.Configs) > 0 {
			groups[id] = group
		}
	}
	s.groups = groups
}
