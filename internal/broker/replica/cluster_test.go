package replica

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testrun"
	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
	"barnabas/internal/base/wheel"
	"barnabas/internal/broker/replica/fetcher"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/commitlog"
)

// cluster is several Managers that replicate from each other over pipes, in a synctest
// bubble. The test is their controller.
type cluster struct {
	t       *testing.T
	config  *config.Broker
	manual  bool    // the test drives the fetchers
	remote  *Remote // of brokers that start; nil without tiered storage
	img     *image.Image
	members []*member // broker id - 1

	mu     sync.Mutex
	alters []pendingAlter // guarded by mu
	// tamper may change a response on its way from a leader; guarded by mu.
	tamper func(*kmsg.FetchResponse)
	served sync.WaitGroup
}

type pendingAlter struct {
	q    *kmsg.AlterPartitionRequest
	done func(*kmsg.AlterPartitionResponse, error)
}

// member is a broker of a cluster.
type member struct {
	id      kafka.BrokerID
	disk    *vfs.Mem
	wrap    func(vfs.FS) vfs.FS // may be nil
	applied *image.Image
	logs    testwait.Log
	killed  atomic.Bool // its disk fails on purpose

	// Written under cluster.mu; m is nil while the broker is down.
	m     *Manager
	conns []net.Conn
	halt  func()
}

// inCluster runs a test with n brokers that are not started yet.
func inCluster(t *testing.T, n int, overrides []string, test func(*cluster)) {
	c, _, err := config.Load(config.Options{Environ: []string{"HOME=/home"}, Overrides: slices.Concat(testrun.NodeSettings(), []string{"log.dirs=/data"}, overrides)})
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		cl := &cluster{t: t, config: c, img: image.Empty()}
		level := metarec.NewFeatureLevelRecord()
		level.Name = kafka.FeatureMetadataVersion
		level.FeatureLevel = int16(kafka.LatestMetadataVersion)
		cl.commit(level)
		for i := range n {
			b := &member{id: kafka.BrokerID(i + 1), disk: vfs.NewMem(time.Now)}
			cl.must(errors.Join(b.disk.MkdirAll("/data"), b.disk.SyncDir("/")))
			cl.members = append(cl.members, b)
		}
		defer func() {
			for _, b := range cl.members {
				if b.m != nil {
					cl.stop(b.id)
				}
				if t.Failed() {
					t.Logf("broker %d logged:\n%s", b.id, b.logs.String())
				}
			}
			cl.served.Wait()
		}()
		test(cl)
	})
}

// inRunningCluster runs a test with n started brokers and a topic "a" of one partition,
// which broker 1 leads and all have.
func inRunningCluster(t *testing.T, n int, settings []string, test func(*cluster)) {
	inCluster(t, n, []string{"log.initial.task.delay.ms=1000", "log.retention.check.interval.ms=1000", "log.cleaner.backoff.ms=1000"}, func(c *cluster) {
		for _, b := range c.members {
			c.start(b.id)
		}
		c.create("a", 1, settings...)
		test(c)
	})
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) member(id kafka.BrokerID) *member { return c.members[id-1] }

// commit changes the metadata without telling any broker.
func (c *cluster) commit(records ...metarec.Message) {
	b := image.NewBuilder(c.img)
	for _, r := range records {
		c.must(b.Replay(r))
	}
	c.img, _ = b.Build(image.Position{Offset: c.img.Position.Offset + 1})
}

// publish brings brokers up to date, by default all that run.
func (c *cluster) publish(ids ...kafka.BrokerID) {
	for _, b := range c.members {
		if b.m != nil && (len(ids) == 0 || slices.Contains(ids, b.id)) {
			b.m.Apply(image.Diff(b.applied, c.img))
			b.applied = c.img
		}
	}
	synctest.Wait()
}

func (c *cluster) create(name string, partitions int, settings ...string) {
	c.commit(c.topic(name, partitions, settings...)...)
	c.publish()
}

// topic gives the records of a topic that broker 1 leads and all brokers have.
func (c *cluster) topic(name string, partitions int, settings ...string) []metarec.Message {
	records := topicRecords(name, partitions, settings...)
	for _, r := range records {
		if p, ok := r.(*metarec.PartitionRecord); ok {
			p.Replicas = nil
			p.Directories = nil
			for _, b := range c.members {
				p.Replicas = append(p.Replicas, b.id)
				p.Directories = append(p.Directories, kafka.DirectoryUnassigned)
			}
			p.Isr = p.Replicas
		}
	}
	return records
}

func (c *cluster) registration() *image.Partition { return c.img.Topics.Partition(topicID("a"), 0) }

// change commits a new ISR of a-0, and a new leader epoch unless leader is keepLeader.
func (c *cluster) change(leader kafka.BrokerID, isr ...kafka.BrokerID) {
	r := metarec.NewPartitionChangeRecord()
	r.TopicID = topicID("a")
	r.PartitionID = 0
	r.Leader = leader
	r.Isr = isr
	c.commit(r)
}

const keepLeader kafka.BrokerID = -2

// start registers a broker anew and opens its Manager.
func (c *cluster) start(id kafka.BrokerID) {
	b := c.member(id)
	r := metarec.NewRegisterBrokerRecord()
	r.BrokerID = id
	r.BrokerEpoch = kafka.BrokerEpoch(c.img.Position.Offset + 1)
	r.Fenced = false
	r.EndPoints = []metarec.BrokerEndpoint{{Name: "CLIENTS", Host: "elsewhere", Port: 1}, {Name: "REPLICAS", Host: "broker", Port: uint16(id)}}
	c.commit(r)
	timers := wheel.New(time.Millisecond, time.Now())
	stop := make(chan struct{})
	stopped := make(chan struct{})
	go func() { timers.Run(time.Now, stop); close(stopped) }()
	var disk vfs.FS = b.disk
	if b.wrap != nil {
		disk = b.wrap(disk)
	}
	others := &node{enlist: func(e Enlistment, answer func([]kafka.ErrorCode)) { answer(allCodes(e, kafka.ErrNone)) }}
	m, err := Open(Options{
		ID: id, Config: c.config, Files: vfs.NewCache(100, nil), Wheel: timers, Now: time.Now,
		Dirs:   []DirOptions{{Path: "/data", ID: kafka.UUID{0: 0xd, 15: byte(id)}, FS: disk}},
		Random: &lockedReader{r: rand.NewChaCha8([32]byte{byte(id), byte(r.BrokerEpoch)})}, Log: slog.New(slog.NewTextHandler(&b.logs, nil)),
		Controller: c, BrokerEpoch: func() kafka.BrokerEpoch { return r.BrokerEpoch }, Membership: others, Transactions: others,
		Fatal: func(err error) {
			if !b.killed.Load() {
				c.t.Errorf("broker %d: %v", id, err)
			}
		},
		Peer: peer.Options{Dial: c.dial}, InterBrokerListener: "REPLICAS", ClusterID: "test", ManualFetchers: c.manual, Remote: c.remote,
	})
	c.must(err)
	c.mu.Lock()
	b.m = m
	b.applied = image.Empty()
	b.halt = func() { m.Close(r.BrokerEpoch); close(stop); <-stopped }
	c.mu.Unlock()
	c.publish(id)
	<-m.Recovered()
}

// stop shuts a broker down cleanly.
func (c *cluster) stop(id kafka.BrokerID) {
	b := c.member(id)
	c.mu.Lock()
	conns := b.conns
	b.m = nil
	b.conns = nil
	c.mu.Unlock()
	for _, conn := range conns {
		c.must(conn.Close())
	}
	b.halt()
}

// crash stops a broker, which then has the given disk.
func (c *cluster) crash(id kafka.BrokerID, left *vfs.Mem) {
	c.stop(id)
	c.member(id).disk = left
}

// kill ends a broker's process: its disk keeps what was written, synced or not.
func (c *cluster) kill(id kafka.BrokerID) {
	b := c.member(id)
	b.killed.Store(true)
	b.disk.Inject(func(vfs.Op) vfs.Fault { return vfs.Fault{Err: syscall.EIO} })
	c.stop(id)
	b.disk.Inject(nil)
	b.killed.Store(false)
}

func (c *cluster) fence(id kafka.BrokerID) {
	r := metarec.NewFenceBrokerRecord()
	r.ID = id
	r.Epoch = c.img.Cluster.Broker(id).Epoch
	c.commit(r)
}

func (c *cluster) setTamper(tamper func(*kmsg.FetchResponse)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tamper = tamper
}

// appendAsFollower hands a broker a committed batch of n records, as its fetcher would.
func (c *cluster) appendAsFollower(id kafka.BrokerID, n int) {
	b := record.Batch(batch(n, nil))
	b.SetBaseOffset(c.snapshot(id).LogEnd())
	b.SetLeaderEpoch(0)
	_, err := c.partition(id).following.Append(fetcher.Fetched{Records: b, HighWatermark: b.NextOffset()})
	c.must(err)
	synctest.Wait()
}

// AlterPartition implements Controller.
func (c *cluster) AlterPartition(q *kmsg.AlterPartitionRequest, done func(*kmsg.AlterPartitionResponse, error)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.alters = append(c.alters, pendingAlter{q: q, done: done})
}

// decideAlters responds to the proposals for a-0 as the controller would.
func (c *cluster) decideAlters() {
	c.mu.Lock()
	alters := c.alters
	c.alters = nil
	c.mu.Unlock()
	for _, a := range alters {
		p := a.q.Topics[0].Partitions[0]
		now := c.registration()
		code := kafka.ErrNone
		var isr []kafka.BrokerID
		for _, x := range p.NewEpochISR {
			id := kafka.BrokerID(x.BrokerID)
			isr = append(isr, id)
			if c.member(id).m == nil || (x.BrokerEpoch >= 0 && kafka.BrokerEpoch(x.BrokerEpoch) != c.img.Cluster.Broker(id).Epoch) {
				code = kafka.ErrIneligibleReplica
			}
		}
		if kafka.PartitionEpoch(p.PartitionEpoch) != now.PartitionEpoch {
			code = kafka.ErrInvalidUpdateVersion
		}
		if code == kafka.ErrNone {
			c.change(keepLeader, isr...)
		}
		a.done(alteredAs(a.q, code), nil)
	}
	synctest.Wait()
}

// run lets time pass with a controller that responds at once.
func (c *cluster) run(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(min(50*time.Millisecond, d))
		synctest.Wait()
		before := c.img
		c.decideAlters()
		if c.img != before {
			c.publish()
		}
	}
}

func (c *cluster) dial(_ context.Context, address string) (net.Conn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.members {
		if m := b.m; m != nil && address == fmt.Sprintf("broker:%d", b.id) {
			client, server := net.Pipe()
			b.conns = append(b.conns, server)
			c.served.Go(func() { c.serve(m, server) })
			return client, nil
		}
	}
	return nil, syscall.ECONNREFUSED
}

// serve is a broker's side of a connection from a fetcher.
func (c *cluster) serve(m *Manager, conn net.Conn) {
	closed := make(chan struct{})
	frames := make(chan []byte, 1)
	c.served.Go(func() {
		defer close(closed)
		for size := make([]byte, 4); ; {
			if _, err := io.ReadFull(conn, size); err != nil {
				return
			}
			frame := make([]byte, binary.BigEndian.Uint32(size))
			if _, err := io.ReadFull(conn, frame); err != nil {
				return
			}
			frames <- frame
		}
	})
	defer func() { _ = conn.Close() }()
	for {
		select {
		case <-closed:
			return
		case frame := <-frames:
			if out := c.respond(m, frame, closed); out == nil {
				return
			} else if _, err := conn.Write(out); err != nil {
				return
			}
		}
	}
}

// respond turns the frame of a request into that of its response, or nil for none.
func (c *cluster) respond(m *Manager, frame []byte, closed <-chan struct{}) []byte {
	request := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame)))
	request.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
	clientID := max(0, int(int16(binary.BigEndian.Uint16(frame[8:]))))
	if err := request.ReadFrom(frame[11+clientID:]); err != nil {
		c.t.Error(err)
		return nil
	}
	out := append(append(make([]byte, 4), frame[4:8]...), 0)
	var response kmsg.Response
	switch q := request.(type) {
	case *kmsg.ApiVersionsRequest:
		out = out[:8] // its header has no tags
		response = &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: 1, MaxVersion: 18}, {ApiKey: 2, MaxVersion: 11}, {ApiKey: 23, MaxVersion: 4}}}
	case *kmsg.ListOffsetsRequest:
		response = listOffsetsAt(m, q)
	case *kmsg.OffsetForLeaderEpochRequest:
		response = epochEndsAt(m, q)
	case *kmsg.FetchRequest:
		f := fetchAt(m, q)
		select {
		case <-closed:
			return nil
		case <-f.done:
		}
		r, err := withRecords(f.answer)
		if err != nil {
			return nil
		}
		c.mu.Lock()
		response = r
		if c.tamper != nil {
			c.tamper(r)
		}
		c.mu.Unlock()
	}
	response.SetVersion(request.GetVersion())
	out = response.AppendTo(out)
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	return out
}

func fetchAt(m *Manager, q *kmsg.FetchRequest) *fetched {
	f := &fetched{done: make(chan struct{})}
	f.Request = q
	f.Caller = f
	f.ClusterID = "test"
	f.MayCompare = true
	m.Fetch(&f.Fetch)
	return f
}

// withRecords reads the slices of an answer, as the server does when it sends them.
func withRecords(a *FetchAnswer) (*kmsg.FetchResponse, error) {
	defer a.Release()
	i := 0
	for _, t := range a.Response.Topics {
		for j := range t.Partitions {
			if s := a.Records[i]; s.Length > 0 {
				t.Partitions[j].RecordBatches = make([]byte, s.Length)
				if _, err := s.File.ReadAt(t.Partitions[j].RecordBatches, s.Position); err != nil {
					return nil, err
				}
			}
			i++
		}
	}
	return &a.Response, nil
}

func listOffsetsAt(m *Manager, q *kmsg.ListOffsetsRequest) *kmsg.ListOffsetsResponse {
	r := kmsg.NewPtrListOffsetsResponse()
	for _, t := range q.Topics {
		out := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for i := range t.Partitions {
			out.Partitions = append(out.Partitions, m.ListOffsets(t.Topic, kafka.BrokerID(q.ReplicaID), kafka.ReadUncommitted, &t.Partitions[i]))
		}
		r.Topics = append(r.Topics, out)
	}
	return r
}

func epochEndsAt(m *Manager, q *kmsg.OffsetForLeaderEpochRequest) *kmsg.OffsetForLeaderEpochResponse {
	r := kmsg.NewPtrOffsetForLeaderEpochResponse()
	for _, t := range q.Topics {
		out := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for i := range t.Partitions {
			out.Partitions = append(out.Partitions, m.OffsetForLeaderEpoch(t.Topic, &t.Partitions[i]))
		}
		r.Topics = append(r.Topics, out)
	}
	return r
}

// send produces to a broker without waiting for the response.
func (c *cluster) send(id kafka.BrokerID, acks int16, puts ...put) *produced {
	p := newProduce(acks, 30*time.Second, puts...)
	c.member(id).m.Produce([]*Produce{&p.Produce})
	synctest.Wait()
	return p
}

// produce appends a batch to a-0 and waits for its acknowledgement.
func (c *cluster) produce(id kafka.BrokerID, acks int16, records []byte) {
	c.t.Helper()
	p := c.send(id, acks, put{topic: "a", partition: 0, records: records})
	p.wait(c.t)
	if p.code(0) != kafka.ErrNone {
		c.t.Fatalf("produce to broker %d: %v", id, p.code(0))
	}
}

func (c *cluster) partition(id kafka.BrokerID) *Partition { return c.member(id).m.Partition("a", 0) }

func (c *cluster) snapshot(id kafka.BrokerID) *commitlog.Snapshot {
	return c.partition(id).role.Load().log.Snapshot()
}

// batches reads a broker's replica of a-0.
func (c *cluster) batches(id kafka.BrokerID) (all []record.Batch) {
	s := c.snapshot(id)
	for o := s.LogStart(); o < s.LogEnd(); {
		slice, err := s.Read(commitlog.ReadRequest{From: o, UpTo: s.LogEnd(), MaxBytes: 1 << 30})
		c.must(err)
		if slice.Length == 0 {
			break
		}
		raw := make([]byte, slice.Length)
		_, err = slice.File.ReadAt(raw, slice.Position)
		slice.Release()
		for c.must(err); len(raw) > 0; {
			var b record.Batch
			b, raw, err = record.Next(raw)
			c.must(err)
			all = append(all, b)
			o = b.NextOffset()
		}
	}
	return all
}

// show describes a replica: the log start, each batch as epoch:first..last, and the high
// watermark.
func (c *cluster) show(id kafka.BrokerID) string {
	s := c.snapshot(id)
	out := []string{fmt.Sprintf("start=%d", s.LogStart())}
	for _, b := range c.batches(id) {
		out = append(out, fmt.Sprintf("%d:%d..%d", b.LeaderEpoch(), b.BaseOffset(), b.LastOffset()))
	}
	return fmt.Sprintf("%s hw=%d", strings.Join(out, " "), s.HighWatermark())
}

// expectReplicas checks that the running brokers have the same bytes, and what show says
// of them.
func (c *cluster) expectReplicas(want string) {
	c.t.Helper()
	var first []record.Batch
	for _, b := range c.members {
		if b.m == nil {
			continue
		}
		batches := c.batches(b.id)
		if got := c.show(b.id); got != want {
			c.t.Fatalf("broker %d has %s, want %s", b.id, got, want)
		}
		if first == nil {
			first = batches
		}
		if !slices.EqualFunc(first, batches, func(a, b record.Batch) bool { return bytes.Equal(a, b) }) {
			c.t.Fatalf("broker %d has other bytes than the first", b.id)
		}
	}
}

func (c *cluster) expectLogged(id kafka.BrokerID, n int, text string) {
	c.t.Helper()
	synctest.Wait()
	if got := strings.Count(c.member(id).logs.String(), text); got != n {
		c.t.Fatalf("broker %d logged %q %d times, want %d", id, text, got, n)
	}
}
