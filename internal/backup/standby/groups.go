package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

const (
	// groupsPerChange keeps a request far below the controller's limit for one batch of records.
	groupsPerChange = 500
	// groupsMaxAge is how long a session trusts what it knows of the groups. Positions that do not change expire on
	// the standby, and are committed again after the next reading.
	groupsMaxAge = 10 * time.Minute
)

// group is a group of the standby that has kafka.StandbyGroupKey.
type group struct {
	// mark is the key's value.
	mark string
	// share is set if the positions are start offsets.
	share     bool
	positions client.Offsets
	// hasMembers is from the last reading.
	hasMembers bool
	// changed is when the session last tried to change the positions.
	changed time.Time
}

func (g *group) isClosed() bool { return g.mark == kafka.GroupFollowed }

// partitionsIn returns the partitions of some topics in which the group has a position.
func (g *group) partitionsIn(selects func(topic string) bool) (partitions []client.TopicPartition) {
	for p := range g.positions {
		if selects(p.Topic) {
			partitions = append(partitions, p)
		}
	}
	return partitions
}

// groupTable is what the writer knows of the standby's marked groups, with the requests that change them.
type groupTable struct {
	cluster *inspect.Cluster
	// admin is opened by the first reading.
	admin  importer.Admin
	marked map[string]*group
	// readAt is zero if the groups must be read again.
	readAt time.Time
	// isBehind is set if the last round has left positions for the next.
	isBehind bool
}

func (t *groupTable) close() {
	if t.admin.Admin != nil {
		_ = t.admin.Close() // Each request has been awaited.
	}
}

// read reads the marks, and the positions of the marked groups.
func (t *groupTable) read(ctx context.Context) (err error) {
	t.readAt = time.Time{}
	if t.admin.Admin == nil {
		t.admin, err = importer.OpenAdmin(t.cluster)
		if err != nil {
			return err
		}
	}
	marks, err := readMarks(ctx, t.cluster)
	if err != nil {
		return fmt.Errorf("read the configurations of groups: %w", err)
	}
	t.marked, err = t.describe(ctx, sorting.Keys(marks))
	if err != nil {
		return err
	}
	for id, g := range t.marked {
		g.mark = marks[id]
	}
	t.readAt = time.Now()
	return nil
}

func readMarks(ctx context.Context, cluster *inspect.Cluster) (map[string]string, error) {
	request := kmsg.NewPtrListConfigResourcesRequest()
	request.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}
	response, err := request.RequestWith(ctx, adminconn.Route(cluster.Conn.Any))
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, r := range response.ConfigResources {
		ids = append(ids, r.Name)
	}
	configs, err := cluster.Configs(ctx, client.GroupConfigs, ids)
	marks := map[string]string{}
	for id, config := range configs {
		if mark := config.Own[kafka.StandbyGroupKey]; mark != "" {
			marks[id] = mark
		}
	}
	return marks, cmp.Or(adminconn.ResponseError(response.ErrorCode, nil), err)
}

// describe returns some groups without their marks. One that does not exist has no positions.
func (t *groupTable) describe(ctx context.Context, ids []string) (map[string]*group, error) {
	groups := make(map[string]*group, len(ids))
	for _, id := range ids {
		groups[id] = &group{positions: client.Offsets{}}
	}
	if len(ids) == 0 {
		return groups, nil
	}
	listed, err := t.cluster.Admin.ListGroups(ctx, client.GroupFilter{})
	if err != nil {
		return nil, fmt.Errorf("list the groups: %w", err)
	}
	var shareIDs, otherIDs []string
	for _, l := range listed {
		g := groups[l.GroupID]
		if g == nil || l.State == "Dead" {
			continue
		}
		g.share = l.Type == groupadmin.ShareType
		g.hasMembers = l.State != "Empty"
		if g.share {
			shareIDs = append(shareIDs, l.GroupID)
		} else {
			otherIDs = append(otherIDs, l.GroupID)
		}
	}
	failures := make([]error, len(shareIDs))
	workers.Each(len(shareIDs), groupsAtATime, func(i int) {
		failures[i] = t.readStarts(ctx, shareIDs[i], groups[shareIDs[i]])
	})
	for some := range slices.Chunk(otherIDs, groupsPerChange) {
		committed, err := t.cluster.Admin.ListOffsetsOfGroups(ctx, some...)
		failures = append(failures, err)
		for id, offsets := range committed {
			maps.Copy(groups[id].positions, offsets)
		}
	}
	if err := cmp.Or(failures...); err != nil {
		return nil, fmt.Errorf("read the positions of groups: %w", err)
	}
	return groups, nil
}

// readStarts ignores the error of a single partition, because it may only be about the lag in a topic that is not
// readable. Such a start offset counts as unknown, so it is written again.
func (t *groupTable) readStarts(ctx context.Context, id string, g *group) error {
	starts, err := groupadmin.DescribeShareOffsets(ctx, t.cluster.Conn, id)
	g.positions = groupadmin.StartOffsets(starts)
	return err
}

// setMark gives groups a value of kafka.StandbyGroupKey, or deletes the key if mark is empty.
func (t *groupTable) setMark(ctx context.Context, ids []string, mark string) error {
	change := client.Set(kafka.StandbyGroupKey, mark)
	if mark == "" {
		change = client.Unset(kafka.StandbyGroupKey)
	}
	for some := range slices.Chunk(ids, groupsPerChange) {
		changes := client.ConfigChanges{}
		for _, id := range some {
			changes[client.GroupConfigs(id)] = []client.ConfigChange{change}
		}
		if err := t.cluster.Admin.AlterConfigs(ctx, changes); err != nil {
			return fmt.Errorf("change %s: %w", kafka.StandbyGroupKey, adminconn.SplitErrors(err)[0])
		}
	}
	for _, id := range ids {
		switch g := t.marked[id]; {
		case mark == "":
			delete(t.marked, id)
		case g == nil:
			t.marked[id] = &group{mark: mark, positions: client.Offsets{}}
		default:
			g.mark = mark
		}
	}
	return nil
}

// empty deletes closed groups with their members and positions. It returns when their coordinators have the marks, so
// that nothing but this table changes them afterwards.
func (t *groupTable) empty(ctx context.Context, ids []string) error {
	for some := range slices.Chunk(ids, groupsPerChange) {
		deadline := time.Now().Add(t.cluster.Conn.Timeout)
		for {
			failures := adminconn.SplitErrors(t.admin.DeleteConsumerGroups(ctx, some...))
			failures = slices.DeleteFunc(failures, func(err error) bool { return errors.Is(err, kerr.GroupIDNotFound) })
			if len(failures) == 0 {
				break
			}
			// The request has ended the sessions of the members, and the coordinator removes them in a moment.
			if !errors.Is(failures[0], kerr.NonEmptyGroup) || time.Now().After(deadline) || !retry.Sleep(ctx, adminconn.RetryPause) {
				return fmt.Errorf("remove the members and offsets of groups: %w", failures[0])
			}
		}
	}
	for _, id := range ids {
		t.marked[id] = &group{mark: kafka.GroupFollowed, positions: client.Offsets{}}
	}
	return nil
}

// remove deletes positions of a marked group. A share group loses those of their whole topics. It changes only that
// group, so groups can be changed in parallel.
func (t *groupTable) remove(ctx context.Context, id string, partitions []client.TopicPartition) error {
	g := t.marked[id]
	if len(partitions) == 0 {
		return nil
	}
	var err error
	if g.share {
		topics := map[string]bool{}
		for _, p := range partitions {
			topics[p.Topic] = true
		}
		partitions = g.partitionsIn(func(topic string) bool { return topics[topic] })
		err = groupadmin.DeleteShareOffsets(ctx, t.admin.Conn, id, sorting.Keys(topics)...)
	} else {
		err = t.admin.DeleteConsumerGroupOffsets(ctx, id, partitions...)
	}
	if err != nil {
		return fmt.Errorf("delete positions of group %s: %w", id, err)
	}
	for _, p := range partitions {
		delete(g.positions, p)
	}
	return nil
}

// store sets positions of a marked group. It changes only that group.
func (t *groupTable) store(ctx context.Context, id string, positions client.Offsets) error {
	g := t.marked[id]
	if len(positions) == 0 {
		return nil
	}
	var err error
	if g.share {
		starts := make(map[client.TopicPartition]int64, len(positions))
		for p, position := range positions {
			starts[p] = position.Offset
		}
		err = groupadmin.AlterShareOffsets(ctx, t.admin.Conn, id, starts)
	} else {
		err = t.admin.AlterConsumerGroupOffsets(ctx, id, positions)
	}
	if err != nil {
		return fmt.Errorf("set positions of group %s: %w", id, err)
	}
	maps.Copy(g.positions, positions)
	return nil
}
