package workload

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/test/chaos/history"
)

// ask writes down what the group has committed. The end of a transaction is answered
// before its offsets count, so it asks for what is stable; and by name, for whoever asks
// for everything is not told of a partition that has a first offset on its way.
func (w *Pipeline) ask(ctx context.Context, client, group string, cl *kgo.Client) error {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.RequireStable = true
	asked := kmsg.OffsetFetchRequestGroup{Group: group, Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: w.Inputs}}, MemberEpoch: -1}
	for i := range int32(Partitions) {
		asked.Topics[0].Partitions = append(asked.Topics[0].Partitions, i)
	}
	req.Groups = append(req.Groups, asked)
	for {
		e := history.Event{Kind: history.Committed, Client: client, Group: group, Outcome: history.OK, Begun: w.now()}
		shard := cl.RequestSharded(ctx, req)[0]
		if shard.Err != nil {
			return shard.Err
		}
		resp := shard.Resp.(*kmsg.OffsetFetchResponse)
		e.Ended = w.now()
		e.Source = fmt.Sprintf("broker %d at %s", shard.Meta.NodeID, time.Now().UTC().Format("15:04:05.000"))
		if err := kerr.ErrorForCode(resp.Groups[0].ErrorCode); err != nil {
			return err
		}
		var refused error
		for _, p := range resp.Groups[0].Topics[0].Partitions {
			refused = errors.Join(refused, kerr.ErrorForCode(p.ErrorCode))
			e.Offsets = append(e.Offsets, history.Position{Partition: history.Partition{Topic: w.Inputs, Index: p.Partition}, Offset: p.Offset})
		}
		if refused == nil && w.ConfirmCoordinator {
			if err := w.confirm(ctx, cl, shard.Meta.NodeID, group); err != nil {
				return err
			}
		}
		if refused == nil {
			w.History.Add(e)
			return nil
		}
		if Sleep(ctx, 50*time.Millisecond); !errors.Is(refused, kerr.UnstableOffsetCommit) || ctx.Err() != nil {
			return refused
		}
	}
}

// confirm returns nil if a broker can still write to the partition of __consumer_offsets that
// holds a group. It commits an offset for another group with the same Java hash code.
func (w *Pipeline) confirm(ctx context.Context, cl *kgo.Client, broker int32, group string) error {
	topics, err := kadm.NewClient(cl).ListTopics(ctx, w.Inputs)
	if err != nil {
		return err
	}
	twin := []byte(group)
	twin[len(twin)-2]++
	twin[len(twin)-1] -= 31
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = string(twin)
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: w.Inputs, TopicID: topics[w.Inputs].ID,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{kmsg.NewOffsetCommitRequestTopicPartition()}}}
	resp, err := req.RequestWith(ctx, cl.Broker(int(broker)))
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// Observe asks all the time, until the context ends.
func (w *Pipeline) Observe(ctx context.Context, pause time.Duration) error {
	cl, err := NewClient(w.Address)
	if err != nil {
		return err
	}
	defer cl.Close()
	for ctx.Err() == nil {
		asking, done := context.WithTimeout(ctx, 5*time.Second)
		_ = w.ask(asking, "observer", w.Group, cl) // the node may be dead
		done()
		Sleep(ctx, pause)
	}
	return nil
}

// Count commits growing offsets outside of transactions, for a group of its own, and
// reads them back, until the context ends.
func (w *Pipeline) Count(ctx context.Context, pause time.Duration) error {
	cl, err := NewClient(w.Address)
	if err != nil {
		return err
	}
	defer cl.Close()
	group := w.Group + "-counter"
	for n := int64(1); ctx.Err() == nil; n++ {
		at := history.Position{Partition: history.Partition{Topic: w.Inputs, Index: int32(n % Partitions)}, Offset: n}
		e := history.Event{Kind: history.Commit, Client: "counter", Group: group, Outcome: history.OK, Begun: w.now(), Offsets: []history.Position{at}}
		var offsets kadm.Offsets
		offsets.AddOffset(at.Topic, at.Index, at.Offset, -1)
		if err := kadm.NewClient(cl).CommitAllOffsets(ctx, group, offsets); err != nil {
			e.Outcome = history.Unknown
		} else {
			w.Counted.Add(1)
		}
		e.Ended = w.now()
		w.History.Add(e)
		_ = w.ask(ctx, "counter", group, cl) // the coordinator may be dead
		Sleep(ctx, pause)
	}
	return nil
}

// Follow reads committed outputs as they come, until the context ends. A last stable offset
// that runs ahead shows only here: in the end all transactions are over.
func (w *Pipeline) Follow(ctx context.Context) error {
	cl, err := NewClient(w.Address, kgo.ConsumeTopics(w.Outputs), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer cl.Close()
	for ctx.Err() == nil {
		e := history.Event{Kind: history.Poll, Client: "reader", Outcome: history.OK, ReadCommitted: true, Begun: w.now()}
		for _, r := range cl.PollFetches(ctx).Records() { // the node may be dead
			record, err := seen(r)
			if err != nil {
				return err
			}
			e.Records = append(e.Records, record)
		}
		e.Ended = w.now()
		w.History.Add(e)
		w.Read.Add(int64(len(e.Records)))
	}
	return nil
}

// Audit waits until no transaction is open, asks the group for its offsets and reads
// everything.
func (w *Pipeline) Audit(ctx context.Context) error {
	cl, err := NewClient(w.Address)
	if err != nil {
		return err
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	ends, err := WaitStable(ctx, adm, w.Inputs, w.Outputs)
	if err != nil {
		return err
	}
	if err := w.ask(ctx, "audit", w.Group, cl); err != nil {
		return err
	}
	for p, end := range ends {
		if err := w.scan(ctx, p, end); err != nil {
			return err
		}
	}
	return nil
}

// WaitStable waits until the last stable offset of each partition is its end.
func WaitStable(ctx context.Context, adm *kadm.Client, topics ...string) (map[history.Partition]int64, error) {
	for {
		ends, err := adm.ListEndOffsets(ctx, topics...)
		if err == nil {
			err = ends.Error()
		}
		if err != nil {
			return nil, err
		}
		stable, err := adm.ListCommittedOffsets(ctx, topics...)
		if err == nil {
			err = stable.Error()
		}
		if err != nil {
			return nil, err
		}
		at, open := map[history.Partition]int64{}, ""
		ends.Each(func(o kadm.ListedOffset) {
			p := history.Partition{Topic: o.Topic, Index: o.Partition}
			at[p] = o.Offset
			if s, _ := stable.Lookup(o.Topic, o.Partition); s.Offset != o.Offset {
				open = fmt.Sprintf("%s is stable up to %d of %d", p, s.Offset, o.Offset)
			}
		})
		if open == "" {
			return at, nil
		}
		if Sleep(ctx, 100*time.Millisecond); ctx.Err() != nil {
			return nil, fmt.Errorf("transactions do not end: %s: %w", open, ctx.Err())
		}
	}
}

// scan reads a partition from its beginning to its end.
func (w *Pipeline) scan(ctx context.Context, p history.Partition, end int64) error {
	e := history.Event{Kind: history.Scan, Client: "audit", Outcome: history.OK, ReadCommitted: true, Begun: w.now(), Offsets: []history.Position{{Partition: p}}}
	records, err := readCommitted(ctx, w.Address, p, end)
	if err != nil {
		return err
	}
	for _, r := range records {
		record, err := seen(r)
		if err != nil {
			return err
		}
		e.Records = append(e.Records, record)
	}
	e.Ended = w.now()
	w.History.Add(e)
	return nil
}

// readCommitted gives the records of a partition up to its end.
func readCommitted(ctx context.Context, address string, p history.Partition, end int64) (records []*kgo.Record, err error) {
	if end == 0 {
		return nil, nil
	}
	cl, err := NewClient(address, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{p.Topic: {p.Index: kgo.NewOffset().At(0)}}))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	for next := int64(0); next < end; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("reading %s at %d of %d: %w", p, next, end, err)
		}
		for _, r := range fetches.Records() {
			next = r.Offset + 1
			if !r.Attrs.IsControl() {
				records = append(records, r)
			}
		}
	}
	return records, nil
}

// CommittedRecords gives the records of a topic that are committed by now.
func CommittedRecords(ctx context.Context, adm *kadm.Client, address, topic string) (all []*kgo.Record, err error) {
	ends, err := adm.ListCommittedOffsets(ctx, topic)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return nil, err
	}
	for _, end := range ends.Offsets()[topic] {
		records, err := readCommitted(ctx, address, history.Partition{Topic: topic, Index: end.Partition}, end.At)
		if err != nil {
			return nil, err
		}
		all = append(all, records...)
	}
	return all, nil
}
