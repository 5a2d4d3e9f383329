package release

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// TestConnectContinuesFromReleasedTopics starts a worker on the topics of the release. It compares
// the configuration and the offsets of every connector, and continues those that need no other
// server. The S3 and HTTP sinks write to mocks.
func TestConnectContinuesFromReleasedTopics(t *testing.T) {
	t.Parallel()
	b := binary(t)
	eachReleaseInParallel(t, platformReleases, func(t *testing.T, r release) {
		if recording() {
			t.Run("record", func(t *testing.T) {
				p := writeConnectState(t, r)
				check(t, errors.Join(p.catalog.Kill(), p.minio.Kill()))
				pack(t, r.file("connect.tar.gz"), p.dir, "data", "files")
				pack(t, r.file("lake.tar.gz"), p.dir, "lake/minio/archive", "lake/minio/warehouse", "lake/catalog.db")
			})
		}
		p := newPlatform(t, r, openDirectory(t, b, r.file("connect.tar.gz")))
		objects := p.startMockS3()
		// The mirror finds the topic of the heartbeats, and would soon commit an offset for it.
		p.startWorker(b, "offset.flush.interval.ms=3600000")
		expectKept(t, r.file("connect.txt"), p.describe())
		check(t, p.worker.Stop())
		p.startWorker(b)
		for _, s := range p.sources() {
			if !s.needsServer {
				p.continueSource(s)
			}
		}
		for _, s := range p.sinks() {
			if !s.needsServer {
				p.continueSink(s)
			}
		}
		p.continueMirror()
		p.continueS3(objects, plannedObjects)
	})
}

// TestSinksContinueFromReleasedCommits continues the recorded connectors whose servers can be put
// into their recorded state: MinIO and the Iceberg catalog from their files, and a polled table.
func TestSinksContinueFromReleasedCommits(t *testing.T) {
	needLong(t)
	b := binary(t)
	eachRelease(t, platformReleases, func(t *testing.T, r release) {
		p := newPlatform(t, r, openDirectory(t, b, r.file("connect.tar.gz")))
		unpack(t, r.file("lake.tar.gz"), p.dir)
		p.startLake()
		p.startDatabase(kit.StartPostgres)
		p.startWorker(b)
		jdbc := sources[slices.IndexFunc(sources, func(s source) bool { return s.name == "jdbc" })]
		for _, item := range items(1, 2) {
			jdbc.add(p, item)
		}
		p.continueSource(jdbc)
		p.continueS3(p.minioObjects, append([]string{uploadedObject}, plannedObjects...))
		p.continueIceberg()
	})
}

// TestConnectorsContinueAfterUpgrade lets each release write the state anew, because a replication
// slot, a binlog, an oplog and an MQTT session are too large or too tied to a server to record.
func TestConnectorsContinueAfterUpgrade(t *testing.T) {
	needLong(t)
	b := binary(t)
	eachRelease(t, platformReleases, func(t *testing.T, r release) {
		p := writeConnectState(t, r)
		check(t, p.node.Switch(b))
		check(t, p.node.Start())
		p.startWorker(b)
		for _, s := range p.sources() {
			p.continueSource(s)
		}
		for _, s := range p.sinks() {
			p.continueSink(s)
		}
		p.continueMirror()
		p.continueS3(p.minioObjects, append([]string{uploadedObject}, plannedObjects...))
		p.continueIceberg()
	})
}

// platform is a node, a worker, and the servers of its connectors.
type platform struct {
	t       *testing.T
	release release // whose connectors it has
	dir     string
	node    *kit.Node
	client  *kgo.Client
	worker  *kit.Worker
	env     map[string]string // of the worker

	databases    map[string]*kit.Database // by kind
	minio        *kit.MinIO
	catalog      *kit.IcebergCatalog
	rabbit       *amqp.Channel
	takeRequests func() string // of the mock API
}

func newPlatform(t *testing.T, r release, node *kit.Node) *platform {
	closed := freeAddress(t)
	_, port, _ := strings.Cut(closed, ":")
	p := &platform{
		t: t, release: r, dir: node.Dir, node: node, client: newClient(t, node.Address()),
		databases: map[string]*kit.Database{},
		// A server that the test does not start is a closed loopback port.
		env: map[string]string{
			"KAFKA": node.Address(), "POSTGRESQL": port, "MARIADB": port, "MYSQL": port, "DATABASE_PASSWORD": "none",
			"MQTT": closed, "MONGODB": closed, "RABBITMQ": closed, "S3": "http://" + closed, "CATALOG": "http://" + closed,
		},
	}
	p.startMockAPI()
	return p
}

// startWorker runs the worker in the node's directory, because the file connectors have relative paths.
func (p *platform) startWorker(b *kit.Barnabas, properties ...string) {
	options := kit.WorkerOptions{Bootstrap: p.node.Address(), Dir: p.dir, Env: kit.NoAWSLookups(), Properties: []string{
		"config.providers=env", "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider",
		"key.converter.schemas.enable=false", "value.converter.schemas.enable=false", "session.timeout.ms=30000",
	}}
	options.Properties = append(options.Properties, properties...)
	for name, value := range p.env {
		options.Env = append(options.Env, name+"="+value)
	}
	var err error
	p.worker, err = kit.StartWorker(p.t, b, p.t.TempDir(), options)
	check(p.t, err)
}

// writeConnectState runs every connector of a release against its server, and stops the worker and the
// node. Each of sources and sinks has then copied two items. The other servers keep running.
func writeConnectState(t *testing.T, r release) *platform {
	b := r.binary(t)
	p := newPlatform(t, r, startNewNode(t, b))
	check(t, os.MkdirAll(filepath.Join(p.dir, "files", "logs"), 0o755))
	for _, topic := range []string{"events", "s3", "iceberg"} {
		createTopic(t, kadm.NewClient(p.client), topic, 1)
	}
	p.startDatabase(kit.StartPostgres)
	p.startDatabase(kit.StartMariaDB)
	p.startDatabase(kit.StartMySQL)
	p.startLake("archive", "warehouse")
	mosquitto, err := kit.StartMosquitto(t, t.TempDir())
	check(t, err)
	p.env["MQTT"] = mosquitto.Addr
	if r.has("0.3") {
		p.startMongoDB()
		p.startRabbitMQ()
	}
	p.startWorker(b)
	for _, s := range p.sources() {
		p.beginSource(s)
	}
	for _, s := range p.sinks() {
		p.beginSink(s)
	}
	commitOffset(t, p.client, "readers", "events", 2)
	for name, config := range otherConnectors {
		p.put(name, config)
	}
	p.awaitOffset("heartbeat")
	p.awaitOffset("checkpoint")
	p.beginIceberg()
	p.beginS3()
	check(t, p.worker.Stop())
	check(t, p.node.Stop())
	check(t, p.minio.Start())
	return p
}

func (p *platform) put(name string, settings []string) {
	config := map[string]string{}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		config[key] = value
	}
	check(p.t, p.worker.Put(name, config))
	check(p.t, p.worker.WaitState(name, "RUNNING", 1))
}

func (p *platform) stop(name string) {
	check(p.t, p.worker.Set(name, "stop"))
	check(p.t, p.worker.WaitState(name, "STOPPED", 0))
}

func (p *platform) resume(name string) {
	check(p.t, p.worker.Set(name, "resume"))
	check(p.t, p.worker.WaitState(name, "RUNNING", 1))
}

func (p *platform) awaitOffset(name string) {
	testwait.NoError(p.t, "a connector's offset", func() error {
		var stored struct{ Offsets []any }
		err := p.worker.Do("GET /connectors/"+name+"/offsets", nil, &stored)
		if err == nil && len(stored.Offsets) == 0 {
			err = fmt.Errorf("%s has no offset", name)
		}
		return err
	})
}

// describe lists the configuration and the offsets of each connector. The offsets of a sink come
// with their metadata, which holds the plan of the S3 sink and the topic id of the Iceberg sink.
func (p *platform) describe() (facts []string) {
	names := slices.Collect(maps.Keys(otherConnectors))
	for _, s := range p.sources() {
		names = append(names, s.name)
	}
	for _, s := range p.sinks() {
		names = append(names, s.name)
	}
	slices.Sort(names)
	worker := &kit.Service{URL: p.worker.URL}
	for _, name := range names {
		for _, part := range []string{"config", "offsets"} {
			facts = append(facts, jsonFacts(p.t, name+" "+part, request(p.t, worker, "GET /connectors/"+name+"/"+part, ""))...)
		}
	}
	for _, sink := range []string{"iceberg", "s3"} {
		testwait.NoError(p.t, "a sink's committed offset", func() error {
			o, err := p.sinkOffset(sink)
			if err == nil {
				facts = append(facts, fmt.Sprintf("%s committed %d %q", sink, o.At, o.Metadata))
			}
			return err
		})
	}
	return facts
}

// sinkOffset returns the committed offset of a sink, whose topic has its name.
func (p *platform) sinkOffset(sink string) (kadm.Offset, error) {
	offsets, err := kadm.NewClient(p.client).FetchOffsets(p.t.Context(), "connect-"+sink)
	o, found := offsets.Lookup(sink, 0)
	if err == nil && !found {
		err = fmt.Errorf("%s has no offset", sink)
	}
	return o.Offset, errors.Join(err, o.Err)
}

func (p *platform) awaitSinkOffset(sink string, done func(kadm.Offset) bool) {
	p.t.Helper()
	testwait.NoError(p.t, "a sink's progress", func() error {
		o, err := p.sinkOffset(sink)
		if err == nil && !done(o) {
			err = fmt.Errorf("%s is at %+v", sink, o)
		}
		return err
	})
}

var itemName = regexp.MustCompile(`item-[0-9]+`)

func items(first, last int) (names []string) {
	for i := first; i <= last; i++ {
		names = append(names, fmt.Sprint("item-", i))
	}
	return names
}

// expectItems waits for an item in a topic. The topic must have each one up to it, once and in order.
func (p *platform) expectItems(topic string, last int) {
	p.t.Helper()
	itemsOf := func(values []string) []string { return itemName.FindAllString(strings.Join(values, " "), -1) }
	want := items(1, last)
	got := itemsOf(awaitValues(p.t, p.client, topic, func(values []string) bool { return slices.Contains(itemsOf(values), want[last-1]) }))
	if !slices.Equal(got, want) {
		p.t.Fatalf("%s has %q; want %q", topic, got, want)
	}
}

// beginSource copies one item that exists before the connector, and one that comes later.
func (p *platform) beginSource(s source) {
	if s.name == "mqtt" { // a broker keeps messages only for a subscription
		p.put(s.name, s.config)
		p.awaitOffset(s.name)
	}
	s.add(p, "item-1")
	p.put(s.name, s.config)
	p.expectItems(s.topic, 1)
	s.add(p, "item-2")
	p.expectItems(s.topic, 2)
	if s.name != "rabbitmq" { // a queue has no position
		p.awaitOffset(s.name)
	}
	if s.isStopped() {
		p.stop(s.name)
	}
}

// continueSource requires that a source neither repeats the release's items nor skips one that
// came while it was stopped.
func (p *platform) continueSource(s source) {
	s.add(p, "item-3")
	if s.isStopped() {
		p.resume(s.name)
	}
	p.expectItems(s.topic, 3)
	s.add(p, "item-4")
	p.expectItems(s.topic, 4)
}

// continueMirror requires new heartbeats, and a checkpoint that translates a new offset.
func (p *platform) continueMirror() {
	before := len(awaitValues(p.t, p.client, "heartbeats", func([]string) bool { return true }))
	commitOffset(p.t, p.client, "readers", "events", 4)
	// A checkpoint has a version of 2 bytes, then the offsets in the source and in the target.
	const offset = "\x00\x00\x00\x00\x00\x00\x00\x04"
	awaitValues(p.t, p.client, "A.checkpoints.internal", func(values []string) bool {
		return slices.ContainsFunc(values, func(v string) bool { return strings.HasPrefix(v, "\x00\x00"+offset+offset) })
	})
	awaitValues(p.t, p.client, "heartbeats", func(values []string) bool { return len(values) > before })
}

func (p *platform) produceItems(topic string, first, last int) {
	for _, item := range items(first, last) {
		p.produce(topic, item)
	}
}

func (p *platform) beginIceberg() {
	p.produceItems("iceberg", 1, 3)
	p.awaitSinkOffset("iceberg", func(o kadm.Offset) bool { return o.At == 3 })
	p.stop("iceberg")
}

// continueIceberg deletes the sink's group first. Only the offsets in the table can then keep it
// from writing the release's records again.
func (p *platform) continueIceberg() {
	_, err := kadm.NewClient(p.client).DeleteGroup(p.t.Context(), "connect-iceberg")
	check(p.t, err)
	p.produceItems("iceberg", 4, 5)
	p.resume("iceberg")
	p.awaitSinkOffset("iceberg", func(o kadm.Offset) bool { return o.At == 5 })
	rows, err := p.catalog.Rows("shop.items", "")
	check(p.t, err)
	got := itemName.FindAllString(fmt.Sprintf("%s", rows), -1)
	slices.Sort(got)
	if !slices.Equal(got, items(1, 5)) {
		p.t.Fatalf("the table has %q; want %q", got, items(1, 5))
	}
}

// The release has uploaded one object, and has committed the plan of a second.
const uploadedObject = "s3+0+0000000000.json [item-1 item-2 item-3]"

var plannedObjects = []string{"s3+0+0000000003.json [item-4 item-5 item-6]", "s3+0+0000000006.json [item-7 item-8 item-9 item-10]"}

// beginS3 leaves MinIO down, because a task that is stopping still tries to finish its upload.
func (p *platform) beginS3() {
	p.produceItems("s3", 1, 3)
	p.awaitSinkOffset("s3", func(o kadm.Offset) bool { return o.At == 3 })
	check(p.t, p.minio.Kill())
	p.produceItems("s3", 4, 6)
	p.awaitSinkOffset("s3", func(o kadm.Offset) bool { return strings.Contains(o.Metadata, " 6@") })
	p.stop("s3")
}

// continueS3 raises flush.size. Only the release's plan can then end the next object after three records.
func (p *platform) continueS3(objects func() []string, want []string) {
	p.produceItems("s3", 7, 10)
	check(p.t, p.worker.Do("PATCH /connectors/s3/config", map[string]string{"flush.size": "4"}, nil))
	p.resume("s3")
	p.awaitSinkOffset("s3", func(o kadm.Offset) bool { return o.At >= 7 }) // 10 with the plan, and 7 without
	expectLines(p.t, objects(), want)
}

func describeObject(key string, content []byte) string {
	return fmt.Sprint(path.Base(key), " ", itemName.FindAllString(string(content), -1))
}

// minioObjects reads MinIO's files. It stores a small object inside the object's xl.meta.
func (p *platform) minioObjects() (objects []string) {
	bucket := os.DirFS(filepath.Join(p.dir, "lake", "minio", "archive"))
	files, err := fs.Glob(bucket, "topics/s3/*/*/xl.meta")
	check(p.t, err)
	for _, file := range files {
		content, err := fs.ReadFile(bucket, file)
		check(p.t, err)
		objects = append(objects, describeObject(path.Dir(file), content))
	}
	return objects
}

// startMockS3 starts a server that accepts uploads, and returns a function that lists them.
// It sends no ETag, which the release did not need.
func (p *platform) startMockS3() func() []string {
	var mu sync.Mutex
	objects := map[string]string{}      // guarded by mu
	headers := map[string]http.Header{} // guarded by mu; of each upload
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		content, err := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		uploaded, found := headers[r.URL.Path]
		switch {
		case err == nil && r.Method == http.MethodPut:
			objects[r.URL.Path] = describeObject(r.URL.Path, content)
			headers[r.URL.Path] = r.Header.Clone()
		case found && r.Method == http.MethodHead:
			for name, values := range uploaded {
				if name == "Content-Length" || strings.HasPrefix(name, "X-Amz-Meta-") {
					w.Header()[name] = values
				}
			}
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	p.t.Cleanup(server.Close)
	p.env["S3"] = server.URL
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Sorted(maps.Values(objects))
	}
}
