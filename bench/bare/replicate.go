package bare

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
)

// followers are the connections over which one producer's requests are copied to the other servers.
// They get the requests themselves with acks=1, which they do not pass on.
type followers struct {
	conns []net.Conn
	// acksAt is where a request has its acks.
	acksAt int
}

func dialFollowers(addresses []string, request []byte) (*followers, error) {
	f := &followers{acksAt: bodyAt(request) + 1} // after the null transactional id
	for _, address := range addresses {
		c, err := net.Dial("tcp", address)
		if err != nil {
			return nil, errors.Join(err, f.close())
		}
		f.conns = append(f.conns, c)
	}
	return f, nil
}

// send passes on whole requests of size bytes each, with one write to each follower.
func (f *followers) send(requests []byte, size int) error {
	for at := 0; at < len(requests); at += size {
		binary.BigEndian.PutUint16(requests[at+f.acksAt:], 1)
	}
	for _, c := range f.conns {
		if _, err := c.Write(requests); err != nil {
			return err
		}
	}
	return nil
}

// await reads each follower's responses, which are the same bytes as those that it is given.
func (f *followers) await(responses []byte) error {
	for _, c := range f.conns {
		if _, err := io.ReadFull(c, responses); err != nil {
			return err
		}
	}
	return nil
}

func (f *followers) close() (err error) {
	for _, c := range f.conns {
		err = errors.Join(err, c.Close())
	}
	return err
}
