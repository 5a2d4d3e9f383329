package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/record"
	"barnabas/test/kit"
)

// scan reads the offsets [from, to) of a log on a connection of its own, one Fetch at a time. It repeats
// a Fetch that is empty or has a retriable error, and fails if an offset is missing.
type scan struct {
	log        *topic
	from, to   int64
	fetchBytes int32
	checkCRC   bool
}

// run returns the size of the batches that it has read.
func (s scan) run(address string) (bytes int64, err error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	if err := conn.SetDeadline(time.Now().Add(kit.Patience)); err != nil {
		return 0, err
	}
	f := fetcher{conn: conn}
	for s.from < s.to {
		batches, err := f.fetch(s)
		if kerr.IsRetriable(err) {
			time.Sleep(10 * time.Millisecond)
			continue
		}
		if err != nil {
			return 0, fmt.Errorf("fetch %s at %d: %w", s.log.name, s.from, err)
		}
		n, err := s.advance(batches)
		if err != nil {
			return 0, fmt.Errorf("%s at %d: %w", s.log.name, s.from, err)
		}
		bytes += n
	}
	return bytes, nil
}

// advance moves past the whole batches of a response.
func (s *scan) advance(batches []byte) (bytes int64, err error) {
	for len(batches) > 0 && s.from < s.to {
		batch, rest, err := record.Next(batches)
		if errors.Is(err, record.ErrShort) {
			break
		}
		if err == nil && s.checkCRC {
			err = batch.CheckCRC()
		}
		if err != nil {
			return 0, err
		}
		if int64(batch.BaseOffset()) > s.from || int64(batch.LastOffset()) < s.from {
			return 0, fmt.Errorf("the next batch has the offsets %d to %d", batch.BaseOffset(), batch.LastOffset())
		}
		s.from = int64(batch.NextOffset())
		bytes += int64(len(batch))
		batches = rest
	}
	return bytes, nil
}

type fetcher struct {
	conn   net.Conn
	buffer []byte
}

// fetch returns batches that are valid until the next call.
func (f *fetcher) fetch(s scan) ([]byte, error) {
	const version, responseHeader = 17, 5
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset = s.from
	partition.PartitionMaxBytes = s.fetchBytes
	request := kmsg.NewPtrFetchRequest()
	request.Version = version
	request.MaxWaitMillis = 500
	request.MinBytes = 1
	request.SessionEpoch = -1
	request.Topics = []kmsg.FetchRequestTopic{{TopicID: s.log.ID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	f.buffer = kmsg.NewRequestFormatter().AppendRequest(f.buffer[:0], request, 1)
	if _, err := f.conn.Write(f.buffer); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(f.conn, f.buffer[:4]); err != nil {
		return nil, err
	}
	size := int(binary.BigEndian.Uint32(f.buffer))
	f.buffer = slices.Grow(f.buffer[:0], size)[:size]
	if _, err := io.ReadFull(f.conn, f.buffer); err != nil {
		return nil, err
	}
	response := kmsg.FetchResponse{Version: version}
	if err := response.ReadFrom(f.buffer[responseHeader:]); err != nil {
		return nil, err
	}
	if len(response.Topics) == 0 {
		return nil, kerr.ErrorForCode(response.ErrorCode)
	}
	result := response.Topics[0].Partitions[0]
	return result.RecordBatches, kerr.ErrorForCode(result.ErrorCode)
}
