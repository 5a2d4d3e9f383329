package compare

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/workers"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/kafka"
)

// groupsAtATime is how many share groups are described at a time.
const groupsAtATime = 16

// positions is one reading of the groups' positions in the followed topics. All ids are those of the source.
type positions struct {
	topics  map[state.ID]inspect.Topic
	present map[state.PositionKey]state.Position
	// unknown has the start offsets that a coordinator does not report, as in a topic that is closed to clients.
	unknown map[state.PositionKey]error
	// bounds has the offsets of each partition, as read before the positions.
	bounds map[state.PartitionID]bounds
	// roles has the value of kafka.StandbyGroupKey of each group that has one.
	roles map[string]string
}

func readPositions(ctx context.Context, cluster *inspect.Cluster, topics map[state.ID]inspect.Topic) (*positions, error) {
	p := &positions{topics: topics, present: map[state.PositionKey]state.Position{}, unknown: map[state.PositionKey]error{},
		bounds: map[state.PartitionID]bounds{}, roles: map[string]string{}}
	sources := map[string]state.ID{}
	for id, t := range topics {
		sources[t.Name] = id
	}
	add := func(key state.PositionKey, at client.TopicPartition, position state.Position) {
		if id, isFollowed := sources[at.Topic]; isFollowed && position.Offset >= 0 {
			key.Topic = id
			key.Partition = at.Partition
			p.present[key] = position
		}
	}
	if err := p.readBounds(ctx, cluster); err != nil {
		return nil, err
	}
	groups, err := cluster.Admin.ListGroups(ctx, client.GroupFilter{})
	if err != nil {
		return nil, err
	}
	var consumerGroups, shareGroups []string
	for _, g := range groups {
		if g.Type == "Share" {
			shareGroups = append(shareGroups, g.GroupID)
		} else {
			consumerGroups = append(consumerGroups, g.GroupID)
		}
	}
	committed, err := cluster.Admin.ListOffsetsOfGroups(ctx, consumerGroups...)
	if err != nil {
		return nil, err
	}
	for group, offsets := range committed {
		for at, offset := range offsets {
			add(state.PositionKey{Group: group}, at, state.Position{Offset: kafka.Offset(offset.Offset), Metadata: offset.Metadata})
		}
	}
	starts := make([][]groupadmin.ShareOffset, len(shareGroups))
	failures := make([]error, len(shareGroups))
	workers.Each(len(shareGroups), groupsAtATime, func(i int) {
		starts[i], failures[i] = groupadmin.DescribeShareOffsets(ctx, cluster.Conn, shareGroups[i])
	})
	for i, group := range shareGroups {
		for _, start := range starts[i] {
			if start.Err != nil {
				p.unknown[state.PositionKey{Group: group, Topic: sources[start.Partition.Topic], Partition: start.Partition.Partition, Share: true}] = start.Err
			}
			add(state.PositionKey{Group: group, Share: true}, start.Partition, state.Position{Offset: kafka.Offset(start.StartOffset)})
		}
	}
	configs, err := cluster.Configs(ctx, client.GroupConfigs, slices.Concat(consumerGroups, shareGroups))
	for group, config := range configs {
		p.roles[group] = config.Own[kafka.StandbyGroupKey]
	}
	return p, errors.Join(append(slices.DeleteFunc(failures, func(err error) bool { return errors.Is(err, kerr.GroupIDNotFound) }), err)...)
}

func (p *positions) readBounds(ctx context.Context, cluster *inspect.Cluster) error {
	var sources, ids []state.PartitionID
	for source, t := range p.topics {
		for number := range t.Partitions {
			sources = append(sources, state.PartitionID{Topic: source, Partition: number})
			ids = append(ids, state.PartitionID{Topic: state.ID(t.ID), Partition: number})
		}
	}
	all, err := newLogs(cluster).readBounds(ctx, ids)
	for i, b := range all {
		p.bounds[sources[i]] = b
	}
	return err
}

// wanted returns the positions of a point that the follower commits. It has no part in a promoted group.
func (p *positions) wanted(point state.Point) map[state.PositionKey]state.Position {
	wanted := maps.Collect(archive.UserPositions(point))
	maps.DeleteFunc(wanted, func(key state.PositionKey, position state.Position) bool {
		return key.Partition >= p.topics[key.Topic].Partitions || position.Offset < 0 || p.roles[key.Group] == kafka.GroupPromoted
	})
	return wanted
}

func (p *positions) compareWith(point state.Point, found findings) {
	describe := func(key state.PositionKey) (about subject, partition string) {
		name := p.topics[key.Topic].Name
		return subject{topic: name, position: key}, fmt.Sprintf("%s-%d", name, key.Partition)
	}
	wanted := p.wanted(point)
	for key, position := range wanted {
		about, partition := describe(key)
		id := state.PartitionID{Topic: key.Topic, Partition: key.Partition}
		// The follower commits nothing past the standby's log end, which stays before markers and open transactions.
		end := min(p.bounds[id].end, point.Partitions[id].FinishedEnd())
		switch present, exists := p.present[key]; {
		case p.unknown[key] != nil:
			found.cannotCompare(about, "The start offset of group %s in partition %s was not compared: %v", key.Group, partition, p.unknown[key])
		case !exists:
			found.differ(about, "Group %s has no position in partition %s on the standby, and offset %d in the backup.", key.Group, partition, position.Offset)
		case present.Offset > position.Offset || present.Offset < min(position.Offset, end):
			found.differ(about, "Group %s is at offset %d of partition %s on the standby, and at %d in the backup.", key.Group, present.Offset, partition, position.Offset)
		case present.Offset == position.Offset && present.Metadata != position.Metadata:
			found.differ(about, "Group %s has other metadata in partition %s on the standby than in the backup.", key.Group, partition)
		}
	}
	for key, present := range p.present {
		_, isWanted := wanted[key]
		_, inPoint := point.Topics[key.Topic]
		if !isWanted && inPoint && p.roles[key.Group] == kafka.GroupFollowed {
			about, partition := describe(key)
			found.differ(about, "Group %s is at offset %d of partition %s on the standby, and has no position there in the backup.", key.Group, present.Offset, partition)
		}
	}
}
