// Package ports finds loopback ports for the nodes of local clusters.
//
// Such nodes need their ports before they start, and keep them while they are down. Reserved ports
// are therefore below the range that systems give to outgoing connections (32768 and up on Linux,
// 49152 and up elsewhere).
package ports

import (
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
)

const (
	firstPort = 10_000
	portCount = 10_000
	attempts  = 1000
)

// Check returns an error if a TCP address cannot be bound now.
func Check(address string) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	return l.Close()
}

// Reservations holds a UDP socket for each TCP port that it has given out. That keeps other
// Reservations, in any process, from choosing the port while nothing listens on it. The zero
// value is ready for use by one goroutine.
type Reservations struct{ markers []net.PacketConn }

// Reserve returns a free address of 127.0.0.1, which stays reserved until Release.
func (r *Reservations) Reserve() (at netip.AddrPort, err error) {
	for range attempts {
		at = netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(firstPort+rand.IntN(portCount)))
		err = r.reserve(at)
		if err == nil {
			return at, nil
		}
	}
	return netip.AddrPort{}, err
}

func (r *Reservations) reserve(at netip.AddrPort) error {
	address := at.String()
	marker, err := net.ListenPacket("udp", address)
	if err != nil {
		return err
	}
	if err := CheckHold(at); err != nil {
		return errors.Join(err, marker.Close())
	}
	if err := Check(address); err != nil {
		return errors.Join(err, marker.Close())
	}
	r.markers = append(r.markers, marker)
	return nil
}

// Release ends all reservations.
func (r *Reservations) Release() error {
	var errs []error
	for _, marker := range r.markers {
		errs = append(errs, marker.Close())
	}
	r.markers = nil
	return errors.Join(errs...)
}
