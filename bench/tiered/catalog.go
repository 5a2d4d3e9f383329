package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/bench/proc"
	"barnabas/bench/table"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/catalog"
)

// startCost is that of a start, up to the first remote read.
type startCost struct {
	seconds float64
	// memory is private memory, which includes garbage. heap is what a collection leaves.
	memory, heap int64
}

func (t *trial) catalog() error {
	segments := scaled(1_000_000)
	b, err := t.startBroker(t.server, tiering(t.minio.URL, "catalog/"))
	if err != nil {
		return err
	}
	// Each log is uploaded last, so a read of it proves that all records before have been replayed.
	var starts []startCost
	var written int64
	for i, size := range []int64{0, segments / 10, segments} {
		if err := b.writeMetadata(written, size); err != nil {
			return err
		}
		written = size
		l, err := b.writeRemote([...]string{"empty", "tenth", "whole"}[i], 1, 0)
		if err != nil {
			return err
		}
		start, err := b.timeStart(l)
		if err != nil {
			return err
		}
		starts = append(starts, start)
	}
	topic, err := b.find(remotelog.MetadataTopic)
	if err != nil {
		return err
	}
	bare, err := t.measure(b, func() (int64, error) {
		return scan{log: topic, to: topic.end, fetchBytes: fetchBytes, checkCRC: true}.run(b.Address())
	})
	if err != nil {
		return err
	}
	empty := starts[0]
	tenth := starts[1]
	whole := starts[2]
	millions := float64(segments) / 1e6
	t.add(figure{what: "start, to fetching the metadata topic", unit: "s/million", goal: table.Goal{OursAtMost: 10},
		bound: bare.Wall.Seconds() / millions, ours: whole.seconds / millions, noisy: noisy(bare)})
	t.add(figure{what: "live heap, to the size of the records", unit: "bytes/segment", goal: table.Goal{OursAtMost: 200},
		bound: float64(bare.bytes) / float64(segments), ours: float64(whole.heap-empty.heap) / float64(segments)})
	t.add(figure{what: "private memory right after the start, to the same", unit: "bytes/segment", goal: table.Goal{OursAtMost: 200},
		bound: float64(bare.bytes) / float64(segments), ours: float64(whole.memory-empty.memory) / float64(segments)})
	t.add(figure{what: "start, to a tenth of the segments", unit: "s", goal: atMost(12), bound: tenth.seconds, ours: whole.seconds})
	t.add(figure{what: "private memory, to a tenth of the segments", unit: "MB", goal: atMost(12), bound: megabytes(tenth.memory), ours: megabytes(whole.memory)})
	return nil
}

func (b *broker) timeStart(l *topic) (startCost, error) {
	if err := b.Stop(); err != nil {
		return startCost{}, err
	}
	began := time.Now()
	if err := b.start(); err != nil {
		return startCost{}, err
	}
	_, err := scan{log: l, to: 1, fetchBytes: batchBytes}.run(b.Address())
	seconds := since(began)
	memory, memoryErr := proc.ReadMemory(b.PID())
	heap, heapErr := b.liveHeap()
	return startCost{seconds: seconds, memory: memory.Anon, heap: heap}, errors.Join(err, memoryErr, heapErr)
}

// liveHeap makes the broker collect its garbage, and returns the bytes that remain.
func (b *broker) liveHeap() (bytes int64, err error) {
	response, err := http.Get("http://" + b.Admin + "/debug/pprof/heap?gc=1&debug=1")
	if err != nil {
		return 0, err
	}
	text, err := io.ReadAll(response.Body)
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "# HeapAlloc = ")
	_, err = fmt.Sscan(rest, &bytes)
	return bytes, err
}

// writeMetadata records the uploads numbered [from, to). They belong to 100 partitions of a topic that
// the cluster does not have, so the broker keeps them in its catalog and never looks for their objects.
func (b *broker) writeMetadata(from, to int64) error {
	const partitions, records, group = 100, 100_000, 10_000
	random := rand.New(rand.NewPCG(uint64(from), 1))
	now := time.Now().UnixMilli()
	var pending []*kgo.Record
	for i := from; i < to; i++ {
		start := kafka.Offset(i / partitions * records)
		s := remotelog.Segment{
			Partition: kafka.TopicIDPartition{ID: kafka.UUID{1}, Topic: "orders", Partition: int32(i % partitions)},
			Start:     start, Last: start + records - 1, MaxTimestamp: now, EventTimestamp: now, Broker: 1,
			Epochs: []kafka.EpochStart{{Start: start}}, Size: 100e6, TxnIndexEmpty: true,
		}
		binary.BigEndian.PutUint64(s.ID[:], random.Uint64())
		binary.BigEndian.PutUint64(s.ID[8:], random.Uint64())
		started, startedErr := catalog.EncodeSegment(s)
		s.State = remotelog.CopyFinished
		finished, err := catalog.EncodeUpdate(s)
		if err := errors.Join(startedErr, err); err != nil {
			return err
		}
		pending = append(pending, &kgo.Record{Topic: remotelog.MetadataTopic, Value: started}, &kgo.Record{Topic: remotelog.MetadataTopic, Value: finished})
		if len(pending) >= group || i == to-1 {
			if err := b.client.ProduceSync(context.Background(), pending...).FirstErr(); err != nil {
				return err
			}
			pending = pending[:0]
		}
	}
	return nil
}
