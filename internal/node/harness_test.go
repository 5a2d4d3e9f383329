package node

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"barnabas/internal/base/testrun"
	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
	"barnabas/internal/config"
	"barnabas/internal/node/adminhttp"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	testrun.Tune()
	goleak.VerifyTestMain(m)
}

// limitMillis is the timeout of a request that a test does not expect to reach.
const limitMillis = int32(testwait.Limit / time.Millisecond)

// autoCreate is the setting of a test that needs automatic topic creation, or shows that it does not happen.
const autoCreate = "auto.create.topics.enable=true"

// fixture is a running node with its log.
type fixture struct {
	*Node
	t   *testing.T
	log *testwait.Log
	// mayFail allows stop to tell of an error: the test has broken the disk.
	mayFail bool
}

// options are those of a node with its data in dir and free ports.
func options(t *testing.T, dir string, overrides ...string) (Options, *testwait.Log) {
	t.Helper()
	o := slices.Concat(testrun.NodeSettings(),
		[]string{"log.dirs=" + dir, "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0", "barnabas.admin.listener=127.0.0.1:0"}, overrides)
	c, _, err := config.Load(config.Options{Environ: []string{"HOME=" + dir}, Overrides: o})
	if err != nil {
		t.Fatal(err)
	}
	log := &testwait.Log{}
	return Options{Config: c, AutoFormat: true, Log: slog.New(slog.NewTextHandler(log, nil)), Level: new(slog.LevelVar)}, log
}

// launch starts a node and does not wait.
func launch(t *testing.T, o Options, log *testwait.Log) *fixture {
	t.Helper()
	n, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{Node: n, t: t, log: log}
	t.Cleanup(func() {
		f.stop()
		if t.Failed() {
			t.Logf("log of the node:\n%s", log)
		}
	})
	return f
}

// start starts a node and waits until clients are let in.
func start(t *testing.T, dir string, overrides ...string) *fixture {
	t.Helper()
	o, log := options(t, dir, overrides...)
	f := launch(t, o, log)
	f.awaitServing()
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

// stop stops the node cleanly; it may be called again.
func (f *fixture) stop() {
	f.t.Helper()
	if err := f.Stop(testwait.Context(f.t)); err != nil && !f.mayFail {
		f.t.Error(err)
	}
}

// crashed is a copy of the node's folder as a kill would leave it now.
func (f *fixture) crashed(dir string) string {
	f.t.Helper()
	to := filepath.Join(f.t.TempDir(), "crashed")
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		f.t.Fatal(err)
	}
	return to
}

func (f *fixture) address() string { return f.Address("PLAINTEXT").String() }

// client is a client of the node until the test ends or close is called.
func (f *fixture) client(more ...kgo.Opt) (c *kgo.Client, closeClient func()) {
	f.t.Helper()
	c, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(f.address())}, more...)...)
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(c.Close)
	return c, c.Close
}

func (f *fixture) create(topic string, partitions int32, configs map[string]*string) {
	f.t.Helper()
	c, done := f.client()
	defer done()
	if _, err := kadm.NewClient(c).CreateTopic(testwait.Context(f.t), partitions, 1, configs, topic); err != nil {
		f.t.Fatal(err)
	}
}

// produce writes records "first" to "first+n-1" to a topic, one after another over
// its partitions.
func (f *fixture) produce(topic string, first, n int) {
	f.t.Helper()
	c, done := f.client(kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	defer done()
	var records []*kgo.Record
	for i := range n {
		records = append(records, kgo.StringRecord(fmt.Sprint(first+i)))
	}
	if err := c.ProduceSync(testwait.Context(f.t), records...).FirstErr(); err != nil {
		f.t.Fatal(err)
	}
}

// consume reads n records of a topic from its start and checks that they are "0" to
// "n-1", each once.
func (f *fixture) consume(topic string, n int) {
	f.t.Helper()
	c, done := f.client(kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer done()
	seen := map[string]int{}
	for got := 0; got < n; {
		fetches := c.PollFetches(testwait.Context(f.t))
		if err := fetches.Err(); err != nil {
			f.t.Fatal(err)
		}
		fetches.EachRecord(func(r *kgo.Record) { seen[string(r.Value)]++; got++ })
	}
	for i := range n {
		if seen[fmt.Sprint(i)] != 1 {
			f.t.Fatalf("record %d came %d times", i, seen[fmt.Sprint(i)])
		}
	}
}

// get reads a page of the admin listener.
func (f *fixture) get(path string) (status int, body string) {
	f.t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: testwait.Limit}
	resp, err := client.Get("http://" + f.AdminAddress().String() + path)
	if err != nil {
		f.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		f.t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

func (f *fixture) ready() (status int, r adminhttp.Readiness) {
	f.t.Helper()
	status, body := f.get("/readyz")
	if err := json.Unmarshal([]byte(body), &r); err != nil {
		f.t.Fatal(err)
	}
	return status, r
}

// hold keeps a node from opening the log of a partition until release is called. Defer
// that, too: a node does not stop before.
func hold(o *Options, partition string) (release func()) {
	released := make(chan struct{})
	o.NewFS = func() vfs.FS { return &heldFS{ownFS(), partition + string(filepath.Separator) + "0", released} }
	return sync.OnceFunc(func() { close(released) })
}

// heldFS lets nobody open a file whose path contains a word until release closes.
type heldFS struct {
	vfs.FS
	word    string
	release chan struct{}
}

func (h *heldFS) Open(path string, mode vfs.Mode) (vfs.File, error) {
	if strings.Contains(path, h.word) {
		<-h.release
	}
	return h.FS.Open(path, mode)
}
