package quorum

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// cluster runs several quorums in one goroutine, on virtual time and disks. Every message
// is encoded and decoded, and takes between 0.1 and 0.1+jitter milliseconds.
type cluster struct {
	t       testing.TB
	random  *rand.Rand
	now     time.Time
	events  []event // by time
	members []*member
	voters  raft.VoterSet
	static  bool
	jitter  time.Duration
	tweak   func(*Options)
	// drop decides whether a message is lost; tamper may change a response.
	drop     func(from, to kafka.BrokerID) bool
	tamper   func(to kafka.BrokerID, resp kmsg.Response)
	sent     map[kmsg.Key]int
	leaders  map[kafka.LeaderEpoch]kafka.BrokerID
	values   []string // the longest committed history that any node has seen
	appended int
}

type event struct {
	at time.Time
	do func()
}

// member is one node. q is nil while it is down.
type member struct {
	c          *cluster
	id         kafka.BrokerID
	directory  kafka.UUID
	port       uint16
	brokerOnly bool
	before4    bool // see sendBefore4
	disk       *vfs.Mem
	log        bytes.Buffer
	q          *Quorum
	f          *follower
	woken      bool
	mayFail    bool // a fatal error takes the node down instead of failing the test
	next       time.Time
	open       map[*int]func() // breaks the connections of requests without a response
}

// newCluster starts n voters, numbered from 1.
func newCluster(t testing.TB, seed uint64, n int, configure ...func(*cluster)) *cluster {
	c := &cluster{
		t: t, random: rand.New(rand.NewPCG(seed, 1)), now: time.UnixMilli(1_795_961_430_000), jitter: time.Millisecond,
		sent: map[kmsg.Key]int{}, leaders: map[kafka.LeaderEpoch]kafka.BrokerID{},
	}
	for _, f := range configure {
		f(c)
	}
	for range n {
		m := c.newMember()
		c.voters = append(c.voters, raft.Voter{ReplicaKey: m.key(), Endpoints: endpoint(m.port), MaxKRaftVersion: 1})
	}
	for _, m := range c.members {
		m.format(c.voters)
		m.start()
	}
	return c
}

func staticVoters(c *cluster) { c.static = true }

func (c *cluster) newMember() *member {
	id := len(c.members) + 1
	m := &member{c: c, id: kafka.BrokerID(id), directory: kafka.UUID{1, byte(id)}, port: uint16(9000 + id)}
	c.members = append(c.members, m)
	return m
}

// addObserver starts a node that was formatted without voters.
func (c *cluster) addObserver(configure ...func(*member)) *member {
	m := c.newMember()
	for _, f := range configure {
		f(m)
	}
	m.format(nil)
	m.start()
	return m
}

func brokerOnly(m *member) { m.brokerOnly = true }

func (m *member) key() raft.ReplicaKey { return raft.ReplicaKey{ID: m.id, Directory: m.directory} }

func (m *member) format(voters raft.VoterSet) {
	m.disk = vfs.NewMem(nil)
	o := metalog.FormatOptions{
		FS: m.disk, ClusterID: "test", NodeID: m.id, LogDirs: []string{testDir}, MetadataDir: testDir, Controller: !m.brokerOnly,
		Levels: metalog.ServedLevels(kafka.LatestMetadataVersion), Now: m.c.Now, Random: rand.NewChaCha8([32]byte{byte(m.id)}),
	}
	if !m.c.static {
		o.KRaftVersion = 1
		o.Voters = voters
	}
	if _, err := metalog.Format(o); err != nil {
		m.c.t.Fatal(err)
	}
}

func (m *member) start() {
	c := m.c
	o := Options{
		FS: m.disk, Dir: testDir, NodeID: m.id, DirectoryID: m.directory, ClusterID: "test", BrokerOnly: m.brokerOnly, ListenerName: "CONTROLLER",
		SegmentBytes: 2000, SegmentAge: time.Hour, MaxRetention: -1,
		Transport: m, Now: c.Now, Random: c.random.Int64N, Wake: func() { m.woken = true },
		Logger: slog.New(slog.NewTextHandler(&m.log, nil)).With("node", m.id),
		Fatal:  func(err error) { c.t.Fatalf("node %d failed: %v", m.id, err) },
	}
	o.Config.FetchSnapshotMaxBytes = 300
	if !m.brokerOnly {
		o.Endpoints = endpoint(m.port)
		o.ListenPort = m.port
	}
	for _, v := range c.voters {
		if c.static {
			o.StaticVoters = append(o.StaticVoters, raft.Voter{ID: v.ID, Endpoints: v.Endpoints})
		} else {
			o.Config.BootstrapServers = append(o.Config.BootstrapServers, config.HostPort{Host: "127.0.0.1", Port: int(v.Endpoints[0].Port)})
		}
	}
	if c.tweak != nil {
		c.tweak(&o)
	}
	q, err := Open(o)
	if err != nil {
		c.t.Fatalf("node %d: %v", m.id, err)
	}
	m.q = q
	m.f = newFollower()
	m.woken = true
	m.open = map[*int]func(){}
	q.Attach(m.f)
}

// crash is a power cut whose connections are reset, as after kill -9.
func (m *member) crash() {
	m.disk = m.disk.Crash()
	m.q = nil
	ids := make([]*int, 0, len(m.open))
	for id := range m.open {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, func(a, b *int) int { return *a - *b })
	for _, id := range ids {
		m.open[id]()
	}
}

func (c *cluster) Now() time.Time { return c.now }

// transmit runs do after a message's delay, unless the message is dropped.
func (c *cluster) transmit(from, to kafka.BrokerID, do func()) {
	if c.drop != nil && c.drop(from, to) {
		return
	}
	at := c.now.Add(100*time.Microsecond + time.Duration(c.random.Int64N(int64(c.jitter))))
	i := len(c.events)
	for i > 0 && c.events[i-1].at.After(at) {
		i--
	}
	c.events = slices.Insert(c.events, i, event{at: at, do: do})
}

func (m *member) Close() {}

func (m *member) Send(address string, req kmsg.Request, _ time.Duration, done func(kmsg.Response, error)) {
	c := m.c
	c.sent[kmsg.Key(req.Key())]++
	at := slices.IndexFunc(c.members, func(to *member) bool { return endpoint(to.port)[0].Address() == address })
	if at < 0 {
		c.transmit(m.id, m.id, func() { done(nil, syscall.ECONNREFUSED) })
		return
	}
	to := c.members[at]
	if !m.sendBefore4(to, req, done) {
		return
	}
	c.transmit(m.id, to.id, func() {
		fail := func(err error) { c.transmit(to.id, m.id, func() { done(nil, err) }) }
		if to.q == nil {
			fail(syscall.ECONNREFUSED)
			return
		}
		id := new(c.random.Int())
		to.open[id] = func() { fail(syscall.ECONNRESET) }
		to.handle(req, func(resp kmsg.Response) {
			delete(to.open, id)
			if c.tamper != nil {
				c.tamper(m.id, resp)
			}
			c.transmit(to.id, m.id, func() { done(resp, nil) })
		})
	})
}

// handle passes a request through its wire format to the node, and the response back.
func (m *member) handle(req kmsg.Request, reply func(kmsg.Response)) {
	decoded := kmsg.RequestForKey(req.Key())
	decoded.SetVersion(req.GetVersion())
	if err := decoded.ReadFrom(req.AppendTo(nil)); err != nil {
		m.c.t.Fatal(err)
	}
	if req.Key() == int16(kmsg.ApiVersions) {
		reply(&kmsg.ApiVersionsResponse{SupportedFeatures: []kmsg.ApiVersionsResponseSupportedFeature{{Name: "kraft.version", MaxVersion: 1}}})
		return
	}
	m.q.Handle(decoded, "CONTROLLER", func(resp kmsg.Response) {
		out := req.ResponseKind()
		if err := out.ReadFrom(resp.AppendTo(nil)); err != nil {
			m.c.t.Fatal(err)
		}
		reply(out)
	})
}

// ask sends a request to the node and runs the cluster until it responds.
func (m *member) ask(req kmsg.Request) (resp kmsg.Response) {
	m.c.t.Helper()
	m.handle(req, func(r kmsg.Response) { resp = r })
	m.c.await("a response", time.Minute, func() bool { return resp != nil })
	return resp
}

// change asks the node to add or remove a voter.
func (m *member) change(kind raft.Kind, v *member) kafka.ErrorCode {
	m.c.t.Helper()
	r := raft.Request{Kind: kind, From: raft.Voter{ReplicaKey: v.key(), Endpoints: endpoint(v.port)}, Wait: 5 * time.Second, AckWhenCommitted: true}
	return decodeResponse(m.ask(encodeRequest(r, "test")), "CONTROLLER").Err
}

// runUntil runs the cluster until done is true or limit has passed, and reports which.
func (c *cluster) runUntil(limit time.Duration, done func() bool) bool {
	end := c.now.Add(limit)
	for spins := 0; ; spins++ {
		next := end
		for _, m := range c.members {
			if m.q != nil && (m.woken || (!m.next.IsZero() && !m.next.After(c.now))) {
				m.step()
			}
			if m.q != nil && m.woken {
				next = c.now
			} else if m.q != nil && !m.next.IsZero() && m.next.Before(next) {
				next = m.next
			}
		}
		if done() {
			return true
		}
		before := c.now
		switch {
		case len(c.events) > 0 && !c.events[0].at.After(next):
			e := c.events[0]
			c.now = e.at
			c.events = c.events[1:]
			e.do()
		case !c.now.Before(end):
			return false
		case next.After(c.now):
			c.now = next
		}
		if c.now.After(before) {
			spins = 0
		} else if spins > 10_000 {
			c.t.Fatalf("a node keeps asking for a step without time passing\n%s", c)
		}
	}
}

// step steps the node and checks that an epoch has one leader, that only committed records are
// delivered, and that the log has one history.
func (m *member) step() {
	c := m.c
	seen := len(m.f.all)
	m.woken = false
	var err error
	m.next, err = m.q.Step()
	if err != nil && m.mayFail {
		m.q = nil
		return
	} else if err != nil {
		c.t.Fatalf("node %d: %v", m.id, err)
	}
	if s := m.q.Status(); s.Role == raft.Leader {
		if other, ok := c.leaders[s.Epoch]; ok && other != m.id {
			c.t.Fatalf("nodes %d and %d both lead epoch %d", other, m.id, s.Epoch)
		}
		c.leaders[s.Epoch] = m.id
	}
	if hw := m.q.Status().HighWatermark; m.f.end() > max(hw, 0) {
		c.t.Fatalf("node %d has delivered records up to offset %d with a high watermark of %d", m.id, m.f.end(), hw)
	}
	if all := m.f.all; len(all) != seen {
		if hasPrefix(all, c.values) {
			c.values = slices.Clone(all)
		} else if !hasPrefix(c.values, all) {
			c.t.Fatalf("node %d has committed another history\n%s", m.id, c)
		}
	}
}

func (c *cluster) run(d time.Duration) { c.runUntil(d, func() bool { return false }) }

func (c *cluster) await(what string, limit time.Duration, done func() bool) {
	c.t.Helper()
	if !c.runUntil(limit, done) {
		c.t.Fatalf("no %s within %s\n%s", what, limit, c)
	}
}

// leads reports whether the node's listener was last told that it leads.
func (m *member) leads() bool {
	return m.q != nil && len(m.f.changes) > 0 && m.f.changes[len(m.f.changes)-1].IsLeader
}

// awaitLeader waits for a leader other than those named.
func (c *cluster) awaitLeader(limit time.Duration, not ...*member) (leader *member) {
	c.t.Helper()
	c.await("leader", limit, func() bool {
		at := slices.IndexFunc(c.members, func(m *member) bool { return m.leads() && !slices.Contains(not, m) })
		if at >= 0 {
			leader = c.members[at]
		}
		return at >= 0
	})
	return leader
}

// write appends n new records, each a batch, without waiting.
func (m *member) write(n int) error {
	for range n {
		m.c.appended++
		if _, err := m.q.Append(m.q.Status().Epoch, [][]byte{configFrame(m.c.t, m.c.appended)}, metalog.Atomic); err != nil {
			return err
		}
	}
	return nil
}

// commit appends n records and waits until the node and the others named have them.
func (m *member) commit(n int, others ...*member) {
	m.c.t.Helper()
	if err := m.write(n); err != nil {
		m.c.t.Fatalf("node %d: %v", m.id, err)
	}
	want := string(configFrame(m.c.t, m.c.appended))
	m.c.await("commit", 5*time.Second, func() bool {
		return !slices.ContainsFunc(append(slices.Clone(others), m), func(o *member) bool { return !slices.Contains(o.f.all, want) })
	})
}

// snapshot writes a snapshot of what the node has committed; retention then cuts its log.
func (m *member) snapshot() {
	if len(m.f.batches) == 0 {
		return
	}
	last := m.f.batches[len(m.f.batches)-1]
	if last.NextOffset() <= m.q.Status().LogStart {
		return
	}
	w, err := m.q.CreateSnapshot(metalog.SnapshotID{EndOffset: last.NextOffset(), Epoch: last.LeaderEpoch()}, m.c.now.UnixMilli())
	if errors.Is(err, metalog.ErrSnapshotExists) {
		return
	}
	if err != nil {
		m.c.t.Fatal(err)
	}
	var frames [][]byte
	for _, v := range m.f.all {
		frames = append(frames, []byte(v))
	}
	if err := errors.Join(w.Append(frames), w.Finish()); err != nil {
		m.c.t.Fatal(err)
	}
}

// others lists the running nodes but those named.
func (c *cluster) others(not ...*member) []*member {
	return slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool { return m.q == nil || slices.Contains(not, m) })
}

// isolate drops all messages to and from the node.
func (c *cluster) isolate(m *member) {
	c.drop = func(from, to kafka.BrokerID) bool { return from == m.id || to == m.id }
}

func (c *cluster) String() string {
	var b strings.Builder
	for _, m := range c.members {
		if m.q != nil {
			fmt.Fprintf(&b, "node %d: %+v\n", m.id, m.q.Status())
		}
		log := m.log.String()
		b.WriteString(log[max(0, len(log)-1500):])
	}
	return b.String()
}
