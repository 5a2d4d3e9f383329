package release

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// reader describes a node, one fact a line.
type reader struct {
	ctx   context.Context
	cl    *kgo.Client
	admin *kadm.Client
	lines []string
}

func (r *reader) add(format string, args ...any) {
	r.lines = append(r.lines, fmt.Sprintf(format, args...))
}

// content describes everything that clients can read of a node and that a restart
// preserves. It fails while a partition or a coordinator is not ready.
func content(t *testing.T, node *kit.Node) ([]string, error) {
	return describe(t, []string{node.Address()}, (*reader).features, (*reader).topics, (*reader).otherConfigs, (*reader).groups, (*reader).transactions)
}

// describe reads some parts of a cluster with a new client.
func describe(t *testing.T, brokers []string, parts ...func(*reader) error) ([]string, error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.MaxVersions(nil))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	ctx := testwait.Context(t)
	r := &reader{ctx: ctx, cl: cl, admin: kadm.NewClient(cl)}
	for _, part := range parts {
		if err := part(r); err != nil {
			return nil, err
		}
	}
	return r.lines, nil
}

func (r *reader) features() error {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName = "release"
	req.ClientSoftwareVersion = "1"
	resp, err := req.RequestWith(r.ctx, r.cl)
	if err != nil {
		return err
	}
	levels := map[string]int16{}
	for _, f := range resp.FinalizedFeatures {
		levels[f.Name] = f.MaxVersionLevel
	}
	r.add("features %v", levels)
	return nil
}

func (r *reader) topics() error {
	metadata, err := r.admin.Metadata(r.ctx)
	if err != nil {
		return err
	}
	r.add("cluster %s brokers %v", metadata.Cluster, metadata.Brokers.NodeIDs())
	for _, topic := range metadata.Topics.Sorted() {
		r.add("topic %s id %s", topic.Topic, topic.ID)
		if err := errors.Join(topic.Err, r.configs(kmsg.ConfigResourceTypeTopic, topic.Topic)); err != nil {
			return err
		}
		for _, p := range topic.Partitions.Sorted() {
			if p.Err != nil {
				return fmt.Errorf("%s-%d: %w", p.Topic, p.Partition, p.Err)
			}
			r.add("%s-%d leader %d replicas %v isr %v", p.Topic, p.Partition, p.Leader, p.Replicas, p.ISR)
			if topic.IsInternal || topic.Topic == "__remote_log_metadata" {
				continue // read through the coordinators, or as remote segments
			}
			if err := errors.Join(r.partition(topic, p.Partition), r.producers(p.Topic, p.Partition)); err != nil {
				return fmt.Errorf("%s-%d: %w", p.Topic, p.Partition, err)
			}
		}
	}
	return nil
}

func (r *reader) otherConfigs() error {
	for _, c := range configured {
		if err := r.configs(c.kind, c.name); err != nil {
			return err
		}
	}
	return nil
}

// configs describes the dynamic configuration of a resource.
func (r *reader) configs(kind kmsg.ConfigResourceType, name string) error {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}
	resp, err := req.RequestWith(r.ctx, r.cl)
	if err != nil {
		return err
	}
	set := map[string]string{}
	for _, c := range resp.Resources[0].Configs {
		if c.Value != nil && c.Source != kmsg.ConfigSourceDefaultConfig && c.Source != kmsg.ConfigSourceStaticBrokerConfig {
			set[c.Name] = *c.Value
		}
	}
	r.add("config %v %q %v", kind, name, set)
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

// partition describes offsets, lookups by time and every record.
func (r *reader) partition(topic kadm.TopicDetail, index int32) error {
	name := fmt.Sprintf("%s-%d", topic.Topic, index)
	var failed error
	offset := func(listed kadm.ListedOffsets, err error) int64 {
		o, ok := listed.Lookup(topic.Topic, index)
		failed = errors.Join(failed, err, o.Err)
		if !ok {
			failed = errors.Join(failed, errors.New("no offset is listed"))
		}
		return o.Offset
	}
	start := offset(r.admin.ListStartOffsets(r.ctx, topic.Topic))
	stable := offset(r.admin.ListCommittedOffsets(r.ctx, topic.Topic))
	end := offset(r.admin.ListEndOffsets(r.ctx, topic.Topic))
	r.add("%s start %d stable %d end %d", name, start, stable, end)
	var byTime []int64
	for second := range time.Duration(batches) {
		byTime = append(byTime, offset(r.admin.ListOffsetsAfterMilli(r.ctx, future.Add(second*time.Second+time.Millisecond).UnixMilli(), topic.Topic)))
	}
	r.add("%s by time %v", name, byTime)
	if failed != nil {
		return failed
	}
	records, err := fetchAll(r.ctx, r.cl, topic, index, span{start: start, end: end}, kgo.ReadUncommitted())
	if err != nil {
		return err
	}
	for _, x := range records {
		r.add("%s@%d time %d epoch %d codec %d producer %d/%d control %t key %q value %d/%08x null %t headers %s", name, x.Offset,
			x.Timestamp.UnixMilli(), x.LeaderEpoch, x.Attrs.CompressionType(), x.ProducerID, x.ProducerEpoch, x.Attrs.IsControl(),
			x.Key, len(x.Value), crc32.ChecksumIEEE(x.Value), x.Value == nil, x.Headers)
	}
	records, err = fetchAll(r.ctx, r.cl, topic, index, span{start: start, end: stable}, kgo.ReadCommitted())
	if err != nil {
		return err
	}
	var visible []int64
	for _, x := range records {
		if !x.Attrs.IsControl() {
			visible = append(visible, x.Offset)
		}
	}
	r.add("%s read_committed %v", name, visible)
	return nil
}

// span is the offsets from start to before end.
type span struct{ start, end int64 }

// fetchAll reads a span of a partition, with its control records.
func fetchAll(ctx context.Context, cl *kgo.Client, topic kadm.TopicDetail, index int32, s span, isolation kgo.IsolationLevel) (records []*kgo.Record, err error) {
	for at := s.start; at < s.end; {
		part := kmsg.NewFetchRequestTopicPartition()
		part.Partition = index
		part.FetchOffset = at
		part.PartitionMaxBytes = 1 << 20
		req := kmsg.NewPtrFetchRequest()
		req.Topics = []kmsg.FetchRequestTopic{{Topic: topic.Topic, TopicID: topic.ID, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
		if isolation == kgo.ReadCommitted() {
			req.IsolationLevel = 1
		}
		resp, err := req.RequestWith(ctx, cl.Broker(int(topic.Partitions[index].Leader)))
		if err != nil {
			return nil, err
		}
		if len(resp.Topics) != 1 {
			return nil, fmt.Errorf("fetch at %d: error code %d", at, resp.ErrorCode)
		}
		options := kgo.ProcessFetchPartitionOpts{KeepControlRecords: true, Offset: at, IsolationLevel: isolation, Topic: topic.Topic, Partition: index}
		fetched, next := kgo.ProcessFetchPartition(options, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		if fetched.Err != nil || next <= at {
			return nil, fmt.Errorf("nothing is fetched at %d of %d: %v", at, s.end, fetched.Err)
		}
		records = append(records, fetched.Records...)
		at = next
	}
	return records, nil
}

// producers describes the producer state that cannot have expired: a marker dates a
// producer with the time of the recording.
func (r *reader) producers(topic string, index int32) error {
	var set kadm.TopicsSet
	set.Add(topic, index)
	described, err := r.admin.DescribeProducers(r.ctx, set)
	if err != nil {
		return err
	}
	partition := described[topic].Partitions[index]
	for _, p := range partition.ActiveProducers.Sorted() {
		if p.LastTimestamp >= future.UnixMilli() {
			r.add("%s-%d producer %d/%d sequence %d open at %d", topic, index, p.ProducerID, p.ProducerEpoch, p.LastSequence, p.CurrentTxnStartOffset)
		}
	}
	return partition.Err
}

func (r *reader) groups() error {
	listed, err := r.admin.ListGroups(r.ctx)
	if err != nil {
		return err
	}
	for _, g := range listed.Sorted() {
		r.add("group %s type %s protocol %q state %s", g.Group, g.GroupType, g.ProtocolType, g.State)
		members := r.classicMembers
		switch g.GroupType {
		case "consumer":
			members = r.consumerMembers
		case "streams":
			members = r.streamsMembers
		case "share":
			if err := r.shareGroup(g.Group); err != nil {
				return err
			}
			continue
		}
		offsets, err := r.admin.FetchOffsets(r.ctx, g.Group)
		if err := errors.Join(err, offsets.Error(), members(g.Group)); err != nil {
			return err
		}
		for _, o := range offsets.Sorted() {
			r.add("group %s offset %s-%d %d epoch %d %q", g.Group, o.Topic, o.Partition, o.At, o.LeaderEpoch, o.Metadata)
		}
	}
	return nil
}

func (r *reader) classicMembers(group string) error {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{group}
	resp, err := req.RequestWith(r.ctx, r.cl)
	if err != nil {
		return err
	}
	g := resp.Groups[0]
	for _, m := range g.Members {
		r.add("group %s member %s static %t client %s assignor %s subscription %x assignment %x",
			group, m.MemberID, m.InstanceID != nil, m.ClientID, g.Protocol, m.ProtocolMetadata, m.MemberAssignment)
	}
	return kerr.ErrorForCode(g.ErrorCode)
}

func (r *reader) consumerMembers(group string) error {
	described, err := r.admin.DescribeConsumerGroups(r.ctx, group)
	if err != nil {
		return err
	}
	g := described[group]
	for _, m := range g.Members {
		r.add("group %s epoch %d member %s epoch %d client %s assignor %s subscription %v assignment %v", group, g.Epoch,
			m.MemberID, m.MemberEpoch, m.ClientID, g.AssignorName, slices.Sorted(slices.Values(m.SubscribedTopics)), m.Assignment.Sorted())
	}
	return g.Err
}

func (r *reader) transactions() error {
	listed, err := r.admin.ListTransactions(r.ctx, nil, nil)
	if err != nil {
		return err
	}
	described, err := r.admin.DescribeTransactions(r.ctx, slices.Collect(maps.Keys(listed))...)
	if err != nil {
		return err
	}
	for _, x := range described.Sorted() {
		if x.Err != nil {
			return x.Err
		}
		r.add("transaction %s %s producer %d/%d timeout %d start %d partitions %v",
			x.TxnID, x.State, x.ProducerID, x.ProducerEpoch, x.TimeoutMillis, x.StartTimestamp, x.Topics.Sorted())
	}
	return nil
}
