package standby

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/workers"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/kafka"
)

const (
	// sourcePause is the time between two readings of the source.
	sourcePause = 500 * time.Millisecond
	// sourceAttempts is how often the last comparison tries to read it.
	sourceAttempts = 5

	shareGroupType = "Share"
)

// sourceState is one reading of the source, for the topics of a part.
type sourceState struct {
	topics  map[string]inspect.Topic
	ends    map[client.TopicPartition]int64
	configs map[string]inspect.Config
	// positions has those in all topics.
	positions map[position]int64
	// shareLags has the lag of each position of a share group, which is -1 if it is unknown.
	shareLags map[position]int64
	groups    []client.GroupListing
	// transactionalIDs has those of the producers with a transaction that the point has not finished, as far as they are known.
	transactionalIDs map[kafka.ProducerID]string
	// acls is nil if they cannot be read.
	acls map[state.ACL]bool
}

// position names a committed offset, or the start offset of a share group.
type position struct {
	group string
	client.TopicPartition
}

// isClientTopic reports whether a topic of the source is one that clients use.
func isClientTopic(name string) bool {
	return !kafka.IsInternalTopic(name) && name != kafka.RemoteLogMetadataTopic && !kafka.IsStandbyTopic(name)
}

func (p *promotion) checkSourceID(ctx context.Context) error {
	cluster, err := p.Source.Admin.DescribeCluster(ctx)
	if err != nil {
		return fmt.Errorf("--source: %w", err)
	}
	if cluster.ID != p.newest.Cluster.ID {
		return fmt.Errorf("--source is cluster %s, but the backup is of cluster %s", cluster.ID, p.newest.Cluster.ID)
	}
	return nil
}

// readSource reads the groups before the log ends, and the point is older than both.
func (p *promotion) readSource(ctx context.Context, of part, point state.Point) (s *sourceState, err error) {
	s = &sourceState{}
	if err := s.readGroups(ctx, p.Source); err != nil {
		return nil, err
	}
	s.topics, err = p.Source.Topics(ctx)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(s.topics, func(name string, _ inspect.Topic) bool { return !isClientTopic(name) || !of.selects(name) })
	var partitions []client.TopicPartition
	var copied []string
	for name, t := range s.topics {
		if point.Topics[state.ID(t.ID)].Kind != state.Copied {
			continue
		}
		copied = append(copied, name)
		for number := range t.Partitions {
			partitions = append(partitions, client.TopicPartition{Topic: name, Partition: number})
		}
	}
	s.ends, err = p.Source.Admin.ListOffsets(ctx, client.LatestOffset, partitions...)
	if err != nil {
		return nil, err
	}
	// The backup reports what it may not read, so these three are compared only as far as they can be read here.
	s.configs, _ = p.Source.Configs(ctx, client.TopicConfigs, copied)
	s.readACLs(ctx, p.Source)
	s.readTransactionalIDs(ctx, p.Source, openTransactions(of, point))
	return s, ctx.Err()
}

func (s *sourceState) readGroups(ctx context.Context, source *inspect.Cluster) (err error) {
	s.groups, err = source.Admin.ListGroups(ctx, client.GroupFilter{})
	if err != nil {
		return err
	}
	var consumerGroups, shareGroups []string
	for _, g := range s.groups {
		if g.Type == shareGroupType {
			shareGroups = append(shareGroups, g.GroupID)
		} else {
			consumerGroups = append(consumerGroups, g.GroupID)
		}
	}
	committed, err := source.Admin.ListOffsetsOfGroups(ctx, consumerGroups...)
	if err != nil {
		return err
	}
	s.positions = map[position]int64{}
	for group, offsets := range committed {
		for partition, offset := range offsets {
			s.positions[position{group: group, TopicPartition: partition}] = offset.Offset
		}
	}
	s.shareLags = map[position]int64{}
	starts := make([][]groupadmin.ShareOffset, len(shareGroups))
	failures := make([]error, len(shareGroups))
	workers.Each(len(shareGroups), groupsAtATime, func(i int) {
		starts[i], failures[i] = groupadmin.DescribeShareOffsets(ctx, source.Conn, shareGroups[i])
	})
	for i, group := range shareGroups {
		for _, start := range starts[i] {
			if start.Err == nil {
				s.positions[position{group: group, TopicPartition: start.Partition}] = start.StartOffset
				s.shareLags[position{group: group, TopicPartition: start.Partition}] = start.Lag
			}
		}
	}
	maps.DeleteFunc(s.positions, func(_ position, offset int64) bool { return offset < 0 })
	return errors.Join(slices.DeleteFunc(failures, func(err error) bool { return errors.Is(err, kerr.GroupIDNotFound) })...)
}

func (s *sourceState) readACLs(ctx context.Context, source *inspect.Cluster) {
	acls, err := source.Admin.DescribeACLs(ctx, client.ACLFilter{})
	if err != nil {
		return
	}
	s.acls = map[state.ACL]bool{}
	for _, acl := range slices.DeleteFunc(acls, adminops.IsUserMark) { // as in a point
		s.acls[state.ACL(acl)] = true
	}
}

func (s *sourceState) readTransactionalIDs(ctx context.Context, source *inspect.Cluster, open map[kafka.ProducerID]string) {
	var filter client.TransactionFilter
	for producer := range open {
		filter.ProducerIDs = append(filter.ProducerIDs, int64(producer))
	}
	if len(open) == 0 {
		return
	}
	listed, _ := source.Admin.ListTransactions(ctx, filter) // Only a message depends on them.
	s.transactionalIDs = map[kafka.ProducerID]string{}
	for _, t := range listed {
		s.transactionalIDs[kafka.ProducerID(t.ProducerID)] = t.TransactionalID
	}
}

func (p *promotion) readSourceWithRetries(ctx context.Context, of part, point state.Point) (*sourceState, error) {
	for attempt := 1; ; attempt++ {
		source, err := p.readSource(ctx, of, point)
		mayRetry := attempt < sourceAttempts && !errors.Is(err, client.ErrTimeout)
		if err == nil || !mayRetry || !retry.Sleep(ctx, sourcePause) {
			return source, err
		}
	}
}

// compare returns what keeps a point from being promoted, and sets drainedShares.
func (p *promotion) compare(ctx context.Context, of part, point state.Point) []string {
	source, err := p.readSource(ctx, of, point)
	if err != nil {
		return []string{unreadable(err)}
	}
	p.drainedShares = source.drainedShares()
	return source.differences(of, point, p.saved.denials)
}

func unreadable(err error) string { return "the source, which cannot be read: " + err.Error() }

// isUnchangedSince reports whether nothing was written or committed in the part between two readings.
func (s *sourceState) isUnchangedSince(of part, before *sourceState) bool {
	return before != nil && maps.Equal(s.ends, before.ends) && maps.Equal(s.positionsIn(of), before.positionsIn(of))
}

func (p *promotion) moveToNewestPoint(ctx context.Context) error {
	if err := p.backup.Refresh(ctx); err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	if p.backup.NewestHeader().Number == p.newest.Number {
		return nil
	}
	p.newest = p.backup.Newest()
	if err := checkPoint(p.saved, p.backup, p.newest); err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	return p.chooseParts()
}
