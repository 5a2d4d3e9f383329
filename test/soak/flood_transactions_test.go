package soak

import (
	"fmt"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// openTransaction is one of a flood: it has a batch in a partition and a pending offset
// of a group.
type openTransaction struct {
	id    string
	pid   int64
	epoch int16
}

// transactionBytes is what an open transaction may leave in the process: its id at the
// coordinator, its producer in a partition and in that of the group, its pending offset,
// and the garbage that a collector keeps.
const transactionBytes = 8 << 10

// TestFloodOfTransactions: thousands of transactions are open in one partition at one
// time, and then end. They cost what is said here, others write and read meanwhile, and
// the last of them lets readers of committed records go on.
func TestFloodOfTransactions(t *testing.T) {
	node := newSoakNode(t, buildBarnabas(t), filepath.Join(t.TempDir(), "node"), "offsets.topic.num.partitions=4",
		"offsets.topic.replication.factor=1", "transaction.state.log.num.partitions=4", "transaction.state.log.replication.factor=1",
		"transaction.state.log.min.isr=1")
	if err := createTopics(node.Address(), nil); err != nil {
		t.Fatal(err)
	}
	awaitCoordinator(t, node.Address())
	awaitTransactions(t, node.Address())
	base, err := anonymousMemory(node.PID(), node.Admin)
	if err != nil {
		t.Fatal(err)
	}
	beside := startBeside(t, node.Address())
	list := make([]openTransaction, *floods)
	begun := time.Now()
	var peak int64
	for _, phase := range []struct {
		name string
		do   func(c net.Conn, i int) error
	}{
		{"open", func(c net.Conn, i int) (err error) { list[i], err = openFlooding(c, i); return err }},
		{"ended", func(c net.Conn, i int) error { return endFlooding(c, list[i], i%2 == 0) }},
	} {
		sent := make(chan struct{})
		var sending sync.WaitGroup
		sending.Go(func() { defer close(sent); eachOf(t, node.Address(), len(list), phase.do) })
		most, err := peakMemory(node.PID(), sent, time.Second)
		if err != nil {
			t.Fatal(err)
		}
		sending.Wait()
		peak = max(peak, most)
		t.Logf("%d %s after %.1f s, memory %d MiB at most", len(list), phase.name, time.Since(begun).Seconds(), most>>20)
		if t.Failed() {
			t.FailNow()
		}
		if phase.name == "open" && stableOffset(t, node) != 0 {
			t.Errorf("committed records are read to %d while the first transaction is open", stableOffset(t, node))
		}
	}
	testwait.Until(t, "readers of committed records pass all of them", func() bool { return stableOffset(t, node) == 2*int64(len(list)) })
	t.Log(beside.stop(t))
	if bound := 2*base + int64(len(list))*transactionBytes + floodSlack; peak > bound {
		t.Errorf("memory %d MiB, at most %d are allowed", peak>>20, bound>>20)
	}
}

// ask sends a flexible request and decodes its answer.
func ask[R kmsg.Response](c net.Conn, version int16, req kmsg.Request) (R, error) {
	req.SetVersion(version)
	resp := req.ResponseKind().(R)
	resp.SetVersion(version)
	body, err := exchange(c, kmsg.NewRequestFormatter().AppendRequest(nil, req, 1))
	if err != nil {
		return resp, err
	}
	return resp, resp.ReadFrom(body[5:])
}

func beginTransactional(c net.Conn, id string) (*kmsg.InitProducerIDResponse, error) {
	r := kmsg.NewPtrInitProducerIDRequest()
	r.TransactionalID, r.TransactionTimeoutMillis, r.ProducerID, r.ProducerEpoch = &id, 900_000, -1, -1
	return ask[*kmsg.InitProducerIDResponse](c, 5, r)
}

func openFlooding(c net.Conn, i int) (openTransaction, error) {
	o := openTransaction{id: fmt.Sprint("flooding-", i)}
	begun, err := beginTransactional(c, o.id)
	if err != nil || begun.ErrorCode != 0 {
		return o, fmt.Errorf("begin %s: error %d, %w", o.id, begun.ErrorCode, err)
	}
	o.pid, o.epoch = begun.ProducerID, begun.ProducerEpoch
	batch := produceBatch(o.pid, o.epoch, 1<<4)
	batch.TransactionID = &o.id
	written, err := ask[*kmsg.ProduceResponse](c, 12, batch)
	if err != nil || written.Topics[0].Partitions[0].ErrorCode != 0 {
		return o, fmt.Errorf("write in %s: %+v, %w", o.id, written.Topics, err)
	}
	commit := kmsg.NewPtrTxnOffsetCommitRequest()
	p := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	p.Offset = int64(i)
	topic := kmsg.NewTxnOffsetCommitRequestTopic()
	topic.Topic, topic.Partitions = soakTopics[0], append(topic.Partitions, p)
	commit.TransactionalID, commit.Group, commit.ProducerID, commit.ProducerEpoch, commit.Generation = o.id, "flooded", o.pid, o.epoch, -1
	commit.Topics = append(commit.Topics, topic)
	offsets, err := ask[*kmsg.TxnOffsetCommitResponse](c, 5, commit)
	if err != nil || offsets.Topics[0].Partitions[0].ErrorCode != 0 {
		return o, fmt.Errorf("commit in %s: %+v, %w", o.id, offsets.Topics, err)
	}
	return o, nil
}

func endFlooding(c net.Conn, o openTransaction, commit bool) error {
	r := kmsg.NewPtrEndTxnRequest()
	r.TransactionalID, r.ProducerID, r.ProducerEpoch, r.Commit = o.id, o.pid, o.epoch, commit
	ended, err := ask[*kmsg.EndTxnResponse](c, 5, r)
	if err != nil || ended.ErrorCode != 0 {
		return fmt.Errorf("end %s: error %d, %w", o.id, ended.ErrorCode, err)
	}
	return nil
}

// awaitTransactions waits until transactional ids have a coordinator in every partition.
func awaitTransactions(t *testing.T, address string) {
	t.Helper()
	c, err := net.DialTimeout("tcp", address, testwait.Limit)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorType, find.CoordinatorKeys = 1, []string{"probe"}
	for i := range 64 {
		testwait.Until(t, "transactional ids have a coordinator", func() bool {
			if _, err := ask[*kmsg.FindCoordinatorResponse](c, 4, find); err != nil {
				t.Fatal(err)
			}
			r, err := beginTransactional(c, fmt.Sprint("probe-", i))
			if err != nil {
				t.Fatal(err)
			}
			return r.ErrorCode == 0
		})
	}
}

// stableOffset is up to where committed records can be read in the flooded partition.
func stableOffset(t *testing.T, node *kit.Node) int64 {
	t.Helper()
	c, err := net.DialTimeout("tcp", node.Address(), testwait.Limit)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	r := kmsg.NewPtrListOffsetsRequest()
	r.ReplicaID, r.IsolationLevel = -1, 1
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Timestamp = -1
	topic := kmsg.NewListOffsetsRequestTopic()
	topic.Topic, topic.Partitions = soakTopics[1], append(topic.Partitions, p)
	r.Topics = append(r.Topics, topic)
	resp, err := ask[*kmsg.ListOffsetsResponse](c, 7, r)
	if err != nil || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		t.Fatalf("%+v, %v", resp.Topics, err)
	}
	return resp.Topics[0].Partitions[0].Offset
}
