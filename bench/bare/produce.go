package bare

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"barnabas/internal/base/posix"
)

const (
	readBytes = 256 << 10
	// writeBytes bounds a write, since larger ones cost more per byte on Linux.
	writeBytes = 256 << 10
	// reserveBytes is the step in which a server that syncs allocates blocks.
	reserveBytes = 16 << 20
	// trailer is the tagged fields of a partition, a topic and a message.
	trailer = 3
)

// produce serves requests of size bytes each. arrived is what has been read.
func (s *server) produce(c net.Conn, first *kmsg.ProduceRequest, arrived []byte, size int) (err error) {
	topic := first.Topics[0]
	p, err := s.partition(topic.TopicID, topic.Partitions[0].Partition)
	if err != nil {
		return err
	}
	var peers []string
	if first.Acks == -1 {
		peers = s.Peers
	}
	followers, err := dialFollowers(peers, arrived)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, followers.close()) }()
	records := topic.Partitions[0].Records
	p.batch = int64(len(records))
	p.batchCount = int64(binary.BigEndian.Uint32(records[57:]))
	response := &kmsg.ProduceResponse{Version: first.Version, Topics: []kmsg.ProduceResponseTopic{{
		TopicID: topic.TopicID, Partitions: []kmsg.ProduceResponseTopicPartition{kmsg.NewProduceResponseTopicPartition()}}}}
	one := frame(arrived, response)
	buffer := make([]byte, max(readBytes, size, len(arrived)))
	responses := bytes.Repeat(one, len(buffer)/size)
	table := crc32.MakeTable(crc32.Castagnoli)
	var batches [][]byte
	for have := copy(buffer, arrived); ; {
		batches = batches[:0]
		for end := size; end <= have; end += size {
			batch := buffer[end-trailer-len(records) : end-trailer]
			if crc32.Checksum(batch[21:], table) != binary.BigEndian.Uint32(batch[17:]) {
				return errors.New("a batch has a wrong CRC")
			}
			binary.BigEndian.PutUint64(batch, uint64(p.end))
			p.end += p.batchCount
			batches = append(batches, batch)
		}
		if len(batches) > 0 {
			answered := responses[:len(batches)*len(one)]
			if err := errors.Join(followers.send(buffer[:len(batches)*size], size), s.store(p, batches), followers.await(answered)); err != nil {
				return err
			}
			if _, err := c.Write(answered); err != nil {
				return err
			}
			have = copy(buffer, buffer[len(batches)*size:have])
		}
		n, err := c.Read(buffer[have:])
		if err != nil {
			return err
		}
		have += n
	}
}

// store writes batches, and syncs them if the options say so. A sync is cheaper if it has no blocks to allocate.
func (s *server) store(p *partition, batches [][]byte) error {
	if !s.Sync {
		return p.write(batches)
	}
	fd := int(p.file.Fd())
	if p.size >= p.reserved {
		p.reserved = p.size + reserveBytes
		if err := unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, p.size, reserveBytes); err != nil {
			return err
		}
	}
	return errors.Join(p.write(batches), posix.Fdatasync(fd))
}

func (p *partition) write(batches [][]byte) error {
	if p.batch <= writeBytes {
		n, err := unix.Pwritev(int(p.file.Fd()), batches, p.size)
		p.size += int64(n)
		if err == nil && int64(n) != p.batch*int64(len(batches)) {
			err = io.ErrShortWrite
		}
		return err
	}
	for rest := batches[0]; len(rest) > 0; { // the buffer holds one such batch
		n, err := p.file.WriteAt(rest[:min(len(rest), writeBytes)], p.size)
		if err != nil {
			return err
		}
		p.size = p.size + int64(n)
		rest = rest[n:]
	}
	return nil
}
