package backup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/adminconn"
	"barnabas/internal/clientkit/backup/generation"
	"barnabas/internal/protocol/kafka"
)

func (b *run) readGroups(ctx context.Context) error {
	b.Progress("reading the groups")
	listed, err := b.Cluster.Admin.ListGroups(ctx)
	b.lack("the list of groups", err)
	var ids, shareIDs []string
	for _, g := range listed {
		if g.Type == "Share" {
			shareIDs = append(shareIDs, g.GroupID)
			continue
		}
		ids = append(ids, g.GroupID)
	}
	offsets, err := b.Cluster.Admin.ListOffsetsOfGroups(ctx, ids...)
	b.lack("committed offsets", err)
	starts := b.readShareOffsets(ctx, shareIDs)
	configured, err := b.configuredGroups(ctx)
	b.lack("the configurations of groups", err)
	configs, err := b.Cluster.Configs(ctx, client.GroupConfigs, configured)
	b.lack("a configuration", err)
	for _, id := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(ids, shareIDs, configured)))) {
		group := generation.Group{ID: id, Configs: configs[id].Own, Offsets: offsetsOf(offsets[id]), ShareOffsets: starts[id]}
		if len(group.Configs) > 0 || len(group.Offsets) > 0 || len(group.ShareOffsets) > 0 {
			b.Index.Groups = append(b.Index.Groups, group)
		}
	}
	return nil
}

// configuredGroups lists the groups that have a configuration, whether or not they exist (KIP-1142).
func (b *run) configuredGroups(ctx context.Context) ([]string, error) {
	request := kmsg.NewPtrListConfigResourcesRequest()
	request.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}
	response, err := request.RequestWith(ctx, adminconn.Route(b.Cluster.Conn.Any))
	if errors.Is(err, client.ErrUnsupportedVersion) || (err == nil && response.Version == 0) {
		b.warn("The configurations of groups are not backed up, because brokers before Kafka 4.1 cannot list them.")
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, r := range response.ConfigResources {
		ids = append(ids, r.Name)
	}
	return ids, adminconn.ResponseError(response.ErrorCode, nil)
}

func offsetsOf(committed client.Offsets) []generation.Offset {
	var offsets []generation.Offset
	for _, p := range slices.SortedFunc(maps.Keys(committed), func(a, b client.TopicPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	}) {
		offsets = append(offsets, generation.Offset{Topic: p.Topic, Partition: p.Partition, Offset: kafka.Offset(committed[p].Offset), Metadata: committed[p].Metadata})
	}
	return offsets
}
