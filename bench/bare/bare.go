// Package bare is the least that a server can do for the loads of package load, to show how far
// a broker is from the cost of the system calls themselves.
//
// For Produce it reads what the socket has, checks each batch's CRC, writes the batches with one
// pwritev and sends prepared responses with one write. For Fetch it sends a prepared header and
// calls sendfile. It decodes only the first request of a connection and expects the others to have
// the same layout. It has no index, no limits and no errors, and its Fetch responses lack their last
// three bytes, which would take another system call. To measure what they cost, it can also send
// complete responses, with pread and one write; no way with sendfile was cheaper at 16 KiB.
//
// With peers it replicates: it writes the requests with acks=all to each peer as they are, and responds
// when each has checked and stored them. Kafka's followers pull instead, which takes more messages.
// With syncs, the leader syncs while its peers do, and requests that arrive meanwhile share the next sync.
package bare

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// partition is a file of batches that all have one size. One connection at a time uses it.
type partition struct {
	file              *os.File
	size, end         int64 // bytes and next offset
	reserved          int64 // blocks are allocated up to here
	batch, batchCount int64 // bytes and records of each batch
}

// Options configure a server.
type Options struct {
	Dir      string   // of its files
	Complete bool     // Fetch responses have their last bytes
	Sync     bool     // batches are synced before the response
	Peers    []string // addresses of the servers that get a copy
}

type server struct {
	Options
	mu         sync.Mutex
	partitions map[string]*partition
}

// Serve serves the listener until a connection fails.
func Serve(l net.Listener, o Options) error {
	s := &server{Options: o, partitions: map[string]*partition{}}
	failed := make(chan error, 1)
	for {
		c, err := l.Accept()
		if err != nil {
			select {
			case err = <-failed:
			default:
			}
			return err
		}
		go func() {
			if err := errors.Join(s.serve(c.(*net.TCPConn)), c.Close()); err != nil && !errors.Is(err, io.EOF) {
				select {
				case failed <- errors.Join(err, l.Close()):
				default:
				}
			}
		}()
	}
}

func (s *server) serve(c *net.TCPConn) error {
	in := bufio.NewReaderSize(c, 16)
	length, err := in.Peek(4)
	if err != nil {
		return err
	}
	first := make([]byte, 4+binary.BigEndian.Uint32(length))
	if _, err := io.ReadFull(in, first); err != nil {
		return err
	}
	key := int16(binary.BigEndian.Uint16(first[4:]))
	version := int16(binary.BigEndian.Uint16(first[6:]))
	request := kmsg.RequestForKey(key)
	request.SetVersion(version)
	if err := request.ReadFrom(first[bodyAt(first):]); err != nil {
		return err
	}
	rest, _ := in.Peek(in.Buffered()) // cannot fail
	switch r := request.(type) {
	case *kmsg.ProduceRequest:
		return s.produce(c, r, append(first, rest...), len(first))
	case *kmsg.FetchRequest:
		return s.fetch(c, r, first)
	}
	return fmt.Errorf("request %s is not served", kmsg.NameForKey(key))
}

// bodyAt returns the position after a request's client id and tags.
func bodyAt(request []byte) int { return 14 + int(binary.BigEndian.Uint16(request[12:])) + 1 }

func (s *server) partition(topic [16]byte, index int32) (*partition, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := fmt.Sprintf("%x-%d", topic, index)
	if p := s.partitions[name]; p != nil {
		return p, nil
	}
	file, err := os.Create(filepath.Join(s.Dir, name))
	if err != nil {
		return nil, err
	}
	s.partitions[name] = &partition{file: file}
	return s.partitions[name], nil
}

// frame returns a response with its length and header. All requests of a load have one correlation id.
func frame(request []byte, response kmsg.Response) []byte {
	b := append(make([]byte, 4), request[8:12]...)
	b = response.AppendTo(append(b, 0))
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	return b
}
