package recreation

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// maxCoverageBytes keeps the list of topics within a record of the offsets topic. That is about 20,000 topics.
const maxCoverageBytes = 512 << 10

// ErrNotStored comes with a valid Coverage, which a later task will not find.
var ErrNotStored = errors.New("the list of the connector's partitions was not stored")

// Ledger is a connect.Task that stores the Coverage of its connector. LoadCoverage returns nil if there is none.
type Ledger interface {
	LoadCoverage(ctx context.Context) (connect.Position, error)
	StoreCoverage(ctx context.Context, facts connect.Position) error
}

// Selection is the topics that a connector reads.
type Selection struct {
	// Settings has all that decides about Selects, and about where the offsets are.
	Settings string
	Selects  func(topic string) (bool, error)
}

// Coverage lists the partitions that existed when a connector first ran with its selection. It may have begun anywhere in
// those, and owes all records of later ones (invariant 4). The zero value takes no partition for a later one.
type Coverage struct {
	since time.Time
	// counts has the number of partitions by topic id, or by name if the brokers have no ids.
	counts map[string]int32
}

// ForgetCoverage makes the next Cover take all partitions for those of a new connector.
func ForgetCoverage(ctx context.Context, task connect.Task) error {
	if ledger, ok := task.(Ledger); ok {
		return ledger.StoreCoverage(ctx, nil)
	}
	return nil
}

// Cover returns the stored coverage, after it has stored a new one if the selection or the cluster has changed. It is one
// entry that any task of the connector can derive, so they need no lock.
func Cover(ctx context.Context, task connect.Task, conn kmsg.Requestor, selection Selection) (Coverage, error) {
	ledger, ok := task.(Ledger)
	if !ok {
		return Coverage{}, nil
	}
	facts, err := ledger.LoadCoverage(ctx)
	if err != nil {
		return Coverage{}, err
	}
	cluster, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, conn)
	if err != nil {
		return Coverage{}, fmt.Errorf("reading the cluster's id: %w", err)
	}
	digest := fmt.Sprintf("%.8x", sha256.Sum256([]byte(ptr.Value(cluster.ClusterID)+"\n"+selection.Settings)))
	stored := decodeCoverage(facts)
	if facts["selection"] == digest {
		return stored, nil
	}
	present, err := listCoverage(ctx, conn, selection, stored)
	if err != nil {
		return Coverage{}, err
	}
	facts = present.encode()
	facts["selection"] = digest
	if err := ledger.StoreCoverage(ctx, facts); err != nil {
		return decodeCoverage(facts), fmt.Errorf("%w: %w", ErrNotStored, err)
	}
	return decodeCoverage(facts), nil
}

// listCoverage lists the selected topics. Those of the earlier coverage keep their counts.
func listCoverage(ctx context.Context, conn kmsg.Requestor, selection Selection, earlier Coverage) (Coverage, error) {
	all, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, conn)
	if err != nil {
		return Coverage{}, fmt.Errorf("listing the topics: %w", err)
	}
	c := Coverage{since: time.Now(), counts: map[string]int32{}}
	for _, topic := range all.Topics {
		key := ptr.Value(topic.Topic)
		selected, err := selection.Selects(key)
		if err != nil {
			return Coverage{}, err
		}
		if !selected {
			continue
		}
		if id := kafka.UUID(topic.TopicID); !id.IsZero() {
			key = id.String()
		}
		count, found := earlier.counts[key]
		if !found {
			count = int32(len(topic.Partitions))
		}
		c.counts[key] = count
	}
	return c, nil
}

// encode leaves out a list that is too long.
func (c Coverage) encode() connect.Position {
	var list []string
	for _, key := range sorting.Keys(c.counts) {
		list = append(list, fmt.Sprint(key, ":", c.counts[key]))
	}
	text := strings.Join(list, " ")
	if len(text) > maxCoverageBytes {
		return connect.Position{}
	}
	return connect.Position{"time": c.since.UnixMilli(), "topics": text}
}

// decodeCoverage returns the zero value unless the facts have a valid list.
func decodeCoverage(facts connect.Position) Coverage {
	text, hasList := facts["topics"].(string)
	millis, _ := facts["time"].(int64)
	if !hasList {
		return Coverage{}
	}
	c := Coverage{since: time.UnixMilli(millis), counts: map[string]int32{}}
	for item := range strings.FieldsSeq(text) {
		key, number, _ := strings.Cut(item, ":")
		count, err := strconv.ParseInt(number, 10, 32)
		if err != nil {
			return Coverage{}
		}
		c.counts[key] = int32(count)
	}
	return c
}

// FindGap returns the gap before the log of a partition in which the connector has no position. It has missed nothing
// unless the partition is a later one.
func (c Coverage) FindGap(ctx context.Context, consumer *client.Consumer, conn kmsg.Requestor, topic Topic, partition int32) (Gap, error) {
	count, isListed := c.counts[cmp.Or(topic.ID, topic.Name)]
	// A restored topic has a new id, and begins where its backup does.
	if c.counts == nil || partition < count || (!isListed && topic.Restored) {
		return Gap{}, nil
	}
	p := client.TopicPartition{Topic: topic.Name, Partition: partition}
	gap, err := FindGap(ctx, consumer, conn, p, 0)
	if err != nil || isListed {
		return gap, err
	}
	// A topic that the connector had no right to describe is not listed either. A record from before the list shows that.
	isOlder, err := c.hasOlderRecord(ctx, consumer, p)
	if isOlder {
		return Gap{}, err
	}
	return gap, err
}

// hasOlderRecord reports whether the first record of a partition is older than the list.
func (c Coverage) hasOlderRecord(ctx context.Context, consumer *client.Consumer, p client.TopicPartition) (bool, error) {
	firsts, err := consumer.OffsetsForTimes(ctx, map[client.TopicPartition]time.Time{p: time.UnixMilli(0)})
	if err != nil {
		return false, fmt.Errorf("reading the time of the first record of %v: %w", p, err)
	}
	first, found := firsts[p]
	return found && first.Timestamp.Before(c.since), nil
}
