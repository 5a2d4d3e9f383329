package bare

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"
)

// fetch serves requests that differ from the first one, whose bytes are in request, only in their offset and session.
func (s *server) fetch(c *net.TCPConn, first *kmsg.FetchRequest, request []byte) error {
	topic := first.Topics[0]
	asked := first.Topics[0].Partitions[0]
	p, err := s.partition(topic.TopicID, asked.Partition)
	if err != nil {
		return err
	}
	if p.size == 0 {
		return errors.New("a fetch of an empty partition")
	}
	offsetAt := bytes.Index(request, topic.TopicID[:]) + 16 + 1 + 4 + 4 // topic id, partitions, index, leader epoch
	response := &kmsg.FetchResponse{Version: first.Version, Topics: []kmsg.FetchResponseTopic{{
		TopicID: topic.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{kmsg.NewFetchResponseTopicPartition()}}}}
	header := frame(request, response)
	fixed := len(header) - trailer - 1 // up to the length of the records
	most := max(1, int64(asked.PartitionMaxBytes)/p.batch) * p.batch
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	out := &sender{file: int(p.file.Fd())}
	send := out.send
	whole := make([]byte, 0, int(most)+2*len(header))
	for {
		out.position = int64(binary.BigEndian.Uint64(request[offsetAt:])) / p.batchCount * p.batch
		out.left = min(most, p.size-out.position)
		header = binary.AppendUvarint(header[:fixed], uint64(out.left+1))
		if s.Complete {
			whole = append(whole[:0], header...)[:len(header)+int(out.left)+trailer]
			err = p.sendWhole(c, whole, len(header), out.position)
		} else {
			binary.BigEndian.PutUint32(header, uint32(int64(len(header))-4+out.left))
			out.header = header
			err = errors.Join(raw.Write(send), out.err)
		}
		if err != nil {
			return err
		}
		if _, err := io.ReadFull(c, request); err != nil {
			return err
		}
	}
}

// sendWhole completes a response that has its header, and sends it with one write.
func (p *partition) sendWhole(c net.Conn, response []byte, header int, position int64) error {
	binary.BigEndian.PutUint32(response, uint32(len(response)-4))
	clear(response[len(response)-trailer:])
	if _, err := p.file.ReadAt(response[header:len(response)-trailer], position); err != nil {
		return err
	}
	_, err := c.Write(response)
	return err
}

// sender is a response on its way: a header, then a range of a file.
type sender struct {
	header         []byte
	file           int
	position, left int64
	err            error
}

// send returns false while the socket is full.
func (s *sender) send(socket uintptr) bool {
	for s.left > 0 {
		var n int
		var err error
		if len(s.header) > 0 {
			n, err = unix.SendmsgN(int(socket), s.header, nil, nil, unix.MSG_MORE)
			s.header = s.header[max(n, 0):]
		} else {
			n, err = unix.Sendfile(int(socket), s.file, &s.position, int(s.left))
			s.left -= int64(max(n, 0))
		}
		if err == unix.EAGAIN {
			return false
		}
		if err != nil && err != unix.EINTR {
			s.err = err
			break
		}
	}
	return true
}
