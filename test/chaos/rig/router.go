package rig

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"
)

// Rule disturbs the packets that hosts in From send to hosts in To.
type Rule struct {
	From, To []int
	// Both applies the rule to the opposite direction too.
	Both bool
	// Port, unless zero, limits the rule to TCP packets with this destination port.
	Port int
	// Loss is the share of packets that are dropped. 1 cuts the link.
	Loss float64
	// Reset is the share of TCP packets that are dropped and answered with a reset.
	// 1 also refuses every new connection.
	Reset float64
	// Reject drops every packet and responds with this ICMP message, as a firewall does.
	Reject Rejection
	// Delay holds each packet back, and Jitter up to so much longer, which reorders them.
	Delay, Jitter time.Duration

	packets int // guarded by Router.mu; how many the rule has disturbed
}

func (r *Rule) matches(from, to int) bool {
	return (slices.Contains(r.From, from) && slices.Contains(r.To, to)) ||
		(r.Both && slices.Contains(r.From, to) && slices.Contains(r.To, from))
}

// Router connects this process, as host 0, and further hosts. It stands in for tc netem,
// which not every kernel has.
type Router struct {
	namespaces []*namespace // by host; nil for host 0
	links      []*os.File   // by host
	forwarding sync.WaitGroup

	mu     sync.Mutex
	rng    *rand.Rand // guarded by mu
	rules  []*Rule    // guarded by mu
	places []int      // guarded by mu; by host, see Place
}

// NewRouter creates the hosts 1 to hosts. The seed drives loss, resets and jitter.
func NewRouter(hosts int, seed uint64) (*Router, error) {
	if !isolated() {
		return nil, errNotIsolated
	}
	own, err := openTUN(0)
	if err != nil {
		return nil, err
	}
	r := &Router{namespaces: []*namespace{nil}, links: []*os.File{own}, places: []int{0}, rng: rand.New(rand.NewPCG(seed, 0))}
	for host := 1; host <= hosts; host++ {
		if err := r.addHost(host); err != nil {
			return nil, errors.Join(err, r.Close())
		}
	}
	for host := range r.links {
		r.forwarding.Go(func() { r.forward(host) })
	}
	return r, nil
}

func (r *Router) addHost(host int) error {
	ns, err := newNamespace()
	if err != nil {
		return err
	}
	r.namespaces = append(r.namespaces, ns)
	r.places = append(r.places, host)
	return ns.do(func() error {
		link, err := openTUN(host)
		if err == nil {
			r.links = append(r.links, link)
		}
		return err
	})
}

// Close removes all links.
func (r *Router) Close() (err error) {
	for _, link := range r.links {
		err = errors.Join(err, link.Close())
	}
	for _, ns := range r.namespaces[1:] {
		close(ns.calls)
	}
	r.forwarding.Wait()
	return err
}

// Add applies a rule, on top of the others, until remove is called. remove returns the
// number of packets that the rule has disturbed.
func (r *Router) Add(rule Rule) (remove func() int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rules = append(r.rules, &rule)
	return func() int {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.rules = slices.DeleteFunc(r.rules, func(other *Rule) bool { return other == &rule })
		return rule.packets
	}
}

// packetAction is what the rules do to one packet.
type packetAction struct {
	drop, reset bool
	reject      Rejection
	delay       time.Duration
}

func (r *Router) judge(from, to, port int) (v packetAction) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rule := range r.rules {
		if !rule.matches(from, to) || (rule.Port != 0 && rule.Port != port) {
			continue
		}
		drop := r.rng.Float64() < rule.Loss
		reset := r.rng.Float64() < rule.Reset
		delay := rule.Delay + time.Duration(r.rng.Float64()*float64(rule.Jitter))
		if drop || reset || rule.Reject != 0 || delay > 0 {
			rule.packets++
		}
		v = packetAction{drop: v.drop || drop, reset: v.reset || reset, reject: cmp.Or(v.reject, rule.Reject), delay: v.delay + delay}
	}
	return v
}

// forward handles the packets of one host until its link is closed.
func (r *Router) forward(from int) {
	buffer := make([]byte, mtu)
	for {
		n, err := r.links[from].Read(buffer)
		if err != nil {
			return
		}
		packet := buffer[:n]
		if n < ipHeaderBytes || packet[0]>>4 != 4 {
			continue
		}
		to := r.hostAt(int(packet[19]) - addressOffset)
		if to < 0 {
			continue
		}
		switch v := r.judge(from, to, destinationPort(packet)); {
		case v.drop:
		case v.reject != 0:
			if message := rejectionOf(packet, v.reject); message != nil {
				r.deliver(from, message)
			}
		case v.reset:
			if reset := resetFor(packet); reset != nil {
				r.deliver(from, reset)
			}
		case v.delay > 0:
			held := slices.Clone(packet)
			time.AfterFunc(v.delay, func() { r.deliver(to, held) })
		default:
			r.deliver(to, packet)
		}
	}
}

// destinationPort returns the destination port of a TCP packet, or 0.
func destinationPort(packet []byte) int {
	at := int(packet[0]&0x0f)*4 + 2
	if packet[9] != protocolTCP || len(packet) < at+2 {
		return 0
	}
	return int(binary.BigEndian.Uint16(packet[at:]))
}

func (r *Router) deliver(to int, packet []byte) {
	_, _ = r.links[to].Write(packet) // a failed write is a lost packet
}
