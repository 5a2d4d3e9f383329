package backup

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// tick is the pause of the writers between two steps.
	tick = 20 * time.Millisecond
	// lineBytes is the size of each line of the connectors' file.
	lineBytes = 16
)

// load is the applications that run in the test's process.
type load struct {
	*site
	// ctx ends with a kill. writing and reading also end when the writers or the readers are to finish their steps.
	ctx, writing, reading      context.Context
	cancel, endSteps, endReads context.CancelFunc
	writers, readers           sync.WaitGroup
}

func (s *site) startLoad() *load {
	l := &load{site: s}
	l.ctx, l.cancel = context.WithCancel(s.t.Context())
	l.writing, l.endSteps = context.WithCancel(l.ctx)
	l.reading, l.endReads = context.WithCancel(l.ctx)
	s.t.Cleanup(l.kill)
	l.writers.Go(func() { l.supervise(l.writing, l.produceLines) })
	l.writers.Go(func() { l.supervise(l.writing, l.produceOrders) })
	l.writers.Go(func() { l.transact("quick", 0) })
	l.writers.Go(func() { l.transact("slow", 2*s.interval) })
	l.writers.Go(l.appendToFile)
	l.readers.Go(func() {
		l.supervise(l.reading, l.copyLines, kgo.ConsumerGroup(copierGroup), kgo.ConsumeTopics(linesTopic), kgo.DisableAutoCommit(),
			kgo.ConsumeResetOffset(kgo.NoResetOffset().AtStart()), kgo.HeartbeatInterval(500*time.Millisecond),
			kgo.SessionTimeout(cmp.Or(s.copierSession, 6*time.Second)))
	})
	return l
}

// finishWriting returns when the writers have ended their transactions and have their acknowledgements.
func (l *load) finishWriting() {
	l.endSteps()
	l.writers.Wait()
}

// finishReading returns when the group has committed what it has copied, and its member has left.
func (l *load) finishReading() {
	l.endReads()
	l.readers.Wait()
}

// kill ends all clients without another request.
func (l *load) kill() {
	l.cancel()
	l.writers.Wait()
	l.readers.Wait()
}

// supervise runs an application until ctx ends. After an error it starts again with a new client.
func (l *load) supervise(ctx context.Context, run func(*kgo.Client) error, options ...kgo.Opt) {
	for ctx.Err() == nil {
		client, err := l.newClient(l.ctx, options...)
		if err != nil {
			l.t.Error(err)
			return
		}
		if err := run(client); err != nil && l.ctx.Err() == nil {
			l.t.Logf("a client starts again: %v", err)
		}
		client.Close()
		sleep(ctx, tick)
	}
}

// sleep reports whether the time has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// produceLines does not wait for its acknowledgements, so a partition without a leader does not stop the others.
func (l *load) produceLines(client *kgo.Client) error {
	rng := rand.New(rand.NewPCG(*seed, 1))
	for sleep(l.writing, tick) {
		for range 10 {
			line := fmt.Sprintf("w%d w%d %s", rng.IntN(20), rng.IntN(500), strings.Repeat(" ", rng.IntN(1000)))
			l.ledger.send(l.ctx, client, &entry{topic: linesTopic, value: line})
		}
	}
	return client.Flush(l.ctx)
}

// copyLines writes the key of each line to another topic, and then commits its offset.
func (l *load) copyLines(client *kgo.Client) error {
	for sleep(l.reading, tick) {
		fetches := client.PollFetches(l.reading)
		fetches.EachError(func(_ string, partition int32, err error) {
			if _, truncated := errors.AsType[*kgo.ErrDataLoss](err); truncated || errors.Is(err, kerr.OffsetOutOfRange) {
				l.t.Errorf("the group cannot continue in partition %d: %v", partition, err)
			}
		})
		lines := fetches.Records()
		var copies []*entry
		for _, line := range lines {
			copies = append(copies, &entry{topic: copiesTopic, value: string(line.Key)})
		}
		if err := l.ledger.sendAll(l.ctx, client, copies); err != nil {
			return err
		}
		_ = client.CommitRecords(l.ctx, lines...) // The next commit replaces one that has failed.
	}
	return nil
}

// transact runs transactions over two topics, each open for up to a time, and aborts every fourth.
func (l *load) transact(id string, longest time.Duration) {
	rng := rand.New(rand.NewPCG(*seed, uint64(longest)))
	l.supervise(l.writing, func(client *kgo.Client) error {
		for sleep(l.writing, tick) {
			end := kgo.TransactionEndTry(rng.IntN(4) > 0)
			if err := l.transfer(client, time.Duration(rng.Int64N(int64(longest)+1)), end); err != nil {
				return fmt.Errorf("transactional id %s: %w", id, err)
			}
		}
		return nil
	}, kgo.TransactionalID(id))
}

func (l *load) transfer(client *kgo.Client, pause time.Duration, end kgo.TransactionEndTry) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	txn := &transaction{size: 4}
	if err := l.ledger.sendAll(l.ctx, client, []*entry{{topic: debitsTopic, transaction: txn}, {topic: debitsTopic, transaction: txn}}); err != nil {
		return err
	}
	sleep(l.writing, pause)
	if err := l.ledger.sendAll(l.ctx, client, []*entry{{topic: creditsTopic, transaction: txn}, {topic: creditsTopic, transaction: txn}}); err != nil {
		return err
	}
	if end == kgo.TryAbort {
		return client.EndTransaction(l.ctx, end)
	}
	l.ledger.update(func() { txn.committing = true })
	if err := client.EndTransaction(l.ctx, end); err != nil {
		return err
	}
	l.ledger.update(func() { txn.committed = time.Now() })
	return nil
}

// schemaOf returns the schema of an order, whose only field holds its own name.
func schemaOf(field string) string {
	return `{"type":"record","name":"Order","fields":[{"name":"` + field + `","type":"string","default":""}]}`
}

// decodeOrder reads a value in the registry's framing.
func decodeOrder(value string) (schemaID int, field string) {
	return int(binary.BigEndian.Uint32([]byte(value[1:5]))), value[6:]
}

// produceOrders registers a new schema for each record. No id may be issued twice, because a restore
// skips more ids than this takes between two rounds.
func (l *load) produceOrders(client *kgo.Client) error {
	for sleep(l.writing, 5*tick) {
		field := fmt.Sprint("f", time.Now().UnixNano())
		status, response, err := l.registry.Call("POST /subjects/orders-value/versions", "", fmt.Sprintf(`{"schema":%q}`, schemaOf(field)))
		if err != nil || status >= http.StatusInternalServerError {
			continue
		}
		var registered struct{ ID int }
		if status != http.StatusOK || json.Unmarshal([]byte(response), &registered) != nil {
			l.t.Errorf("register a schema: %d %s", status, response)
			continue
		}
		l.ledger.update(func() {
			if registered.ID <= l.ledger.highestSchemaID {
				l.t.Errorf("a new schema has id %d, but %d was issued before", registered.ID, l.ledger.highestSchemaID)
			}
			l.ledger.highestSchemaID = max(l.ledger.highestSchemaID, registered.ID)
		})
		value := binary.BigEndian.AppendUint32([]byte{0}, uint32(registered.ID))
		value = binary.AppendVarint(value, int64(len(field)))
		l.ledger.send(l.ctx, client, &entry{topic: ordersTopic, value: string(value) + field})
	}
	return client.Flush(l.ctx)
}

// appendToFile adds lines that hold their own numbers.
func (l *load) appendToFile() {
	file, err := os.OpenFile(l.inputFile, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		l.t.Error(err)
		return
	}
	for err == nil && sleep(l.writing, tick) {
		_, err = fmt.Fprintf(file, "%0*d\n", lineBytes-1, l.fileLines)
		l.fileLines++
	}
	if err := errors.Join(err, file.Close()); err != nil {
		l.t.Error(err)
	}
}
