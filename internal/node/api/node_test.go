package api_test

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"testing"
	"time"

	"barnabas/internal/base/testrun"
	"barnabas/internal/base/testwait"
	"barnabas/internal/config"
	"barnabas/internal/node"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/wire"
	"barnabas/internal/security"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// limitMillis is the timeout of a request that a test does not expect to reach.
const limitMillis = int32(testwait.Limit / time.Millisecond)

// autoCreate is the setting of a test that needs automatic topic creation, or shows that it does not happen.
const autoCreate = "auto.create.topics.enable=true"

// fixture is a node in this process.
type fixture struct {
	*node.Node
	t *testing.T
}

// start starts a node with an empty folder and waits until it serves.
func start(t *testing.T, authorizer security.Authorizer, overrides ...string) *fixture {
	t.Helper()
	f := launch(t, t.TempDir(), func(o *node.Options) {
		if authorizer != nil {
			o.InterceptAuthorizer = func(security.Authorizer) security.Authorizer { return authorizer }
		}
	}, overrides...)
	f.awaitServing()
	return f
}

// launch starts a node on a folder and does not wait.
func launch(t *testing.T, dir string, with func(*node.Options), overrides ...string) *fixture {
	t.Helper()
	c, _, err := config.Load(config.Options{Environ: []string{"HOME=" + dir}, Overrides: slices.Concat(testrun.NodeSettings(), []string{
		"log.dirs=" + dir, "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0", "barnabas.admin.listener=none"}, overrides)})
	if err != nil {
		t.Fatal(err)
	}
	o := node.Options{Config: c, AutoFormat: true, Log: slog.New(slog.DiscardHandler), Level: new(slog.LevelVar)}
	with(&o)
	n, err := node.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{n, t}
	t.Cleanup(f.stop)
	return f
}

func (f *fixture) awaitServing() {
	f.t.Helper()
	select {
	case <-f.Serving():
	case <-f.Failed():
		f.t.Fatal(f.Failure())
	case <-time.After(testwait.Limit):
		f.t.Fatal("not serving")
	}
}

// stop stops the node; it may be called again.
func (f *fixture) stop() {
	f.t.Helper()
	if err := f.Stop(testwait.Context(f.t)); err != nil {
		f.t.Error(err)
	}
}

// conn is a connection that shows the bytes of answers.
type conn struct {
	net.Conn
	t        *testing.T
	clientID string // by default "test"
}

func dial(t *testing.T, to netip.AddrPort) *conn {
	t.Helper()
	c, err := net.DialTimeout("tcp", to.String(), testwait.Limit)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return &conn{Conn: c, t: t}
}

// conn opens a connection to a listener.
func (f *fixture) conn(listener string) *conn {
	f.t.Helper()
	return dial(f.t, f.Address(listener))
}

// exchange sends req and gives the answer, and its bytes without the header.
func (c *conn) exchange(req kmsg.Request) (kmsg.Response, []byte) {
	c.t.Helper()
	resp, b, err := c.try(req)
	if err != nil {
		c.t.Fatalf("%s %d: %v", kmsg.NameForKey(req.Key()), req.GetVersion(), err)
	}
	return resp, b
}

// try is exchange on a connection that may end.
func (c *conn) try(req kmsg.Request) (kmsg.Response, []byte, error) {
	const correlation = 4711
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID(cmp.Or(c.clientID, "test"))).AppendRequest(nil, req, correlation)
	if _, err := c.Write(frame); err != nil {
		return nil, nil, err
	}
	if err := c.SetReadDeadline(time.Now().Add(testwait.Limit)); err != nil {
		return nil, nil, err
	}
	var length [4]byte
	if _, err := io.ReadFull(c, length[:]); err != nil {
		return nil, nil, err
	}
	b := make([]byte, binary.BigEndian.Uint32(length[:]))
	if _, err := io.ReadFull(c, b); err != nil {
		return nil, nil, err
	}
	header := wire.AppendResponseHeader(nil, req.Key(), req.GetVersion(), correlation)
	if len(b) < len(header) || string(b[:len(header)]) != string(header) {
		return nil, nil, fmt.Errorf("header of %x, want %x", b, header)
	}
	b = b[len(header):]
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	return resp, b, resp.ReadFrom(b)
}

// ask is exchange for who does not care about bytes.
func ask[R kmsg.Response](c *conn, req kmsg.Request) R {
	c.t.Helper()
	resp, _ := c.exchange(req)
	return resp.(R)
}

// at sets the version of a request.
func at[R kmsg.Request](version int16, req R) R {
	req.SetVersion(version)
	return req
}

// create makes a topic and waits until it can be used.
func (c *conn) create(name string, partitions int32) kafka.UUID {
	c.t.Helper()
	r := at(7, kmsg.NewPtrCreateTopicsRequest())
	r.TimeoutMillis = limitMillis
	rt := kmsg.NewCreateTopicsRequestTopic()
	rt.Topic, rt.NumPartitions, rt.ReplicationFactor = name, partitions, 1
	r.Topics = append(r.Topics, rt)
	resp := ask[*kmsg.CreateTopicsResponse](c, r)
	if len(resp.Topics) != 1 || resp.Topics[0].ErrorCode != 0 {
		c.t.Fatalf("create %s: %+v", name, resp.Topics)
	}
	return resp.Topics[0].TopicID
}

// metadata asks for topics by name.
func metadata(version int16, names ...string) *kmsg.MetadataRequest {
	r := at(version, kmsg.NewPtrMetadataRequest())
	r.Topics = []kmsg.MetadataRequestTopic{}
	for i := range names {
		r.Topics = append(r.Topics, kmsg.MetadataRequestTopic{Topic: &names[i]})
	}
	return r
}

// awaitEnd waits until the node ends the connection, without an answer.
func (c *conn) awaitEnd() {
	c.t.Helper()
	if err := c.SetReadDeadline(time.Now().Add(testwait.Limit)); err != nil {
		c.t.Fatal(err)
	}
	if n, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		c.t.Errorf("%d bytes, %v; the connection should end", n, err)
	}
}

func addrPort(host string, port uint16) netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddr(host), port)
}
