package release

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// source is a source connector that copies numbered items from its system to a topic. Addresses
// in its configuration are environment variables and paths are relative, so that a stored
// configuration works in a later test.
type source struct {
	name, topic string
	since       string // the release that added it, if that is not the first with Connect
	config      []string
	needsServer bool
	// add puts an item into the system.
	add func(p *platform, item string)
}

// isStopped reports whether the connector is stopped in the recorded state. A running directory
// source would replace its offset as soon as it finds that the file has another inode.
func (s source) isStopped() bool { return s.needsServer || s.name == "directory" }

const bytesConverter = "value.converter=org.apache.kafka.connect.converters.ByteArrayConverter"

var (
	mirrorConfig = []string{
		"source.cluster.alias=A", "target.cluster.alias=B", "source.cluster.bootstrap.servers=${env:KAFKA}", "target.cluster.bootstrap.servers=${env:KAFKA}",
		"key.converter=org.apache.kafka.connect.converters.ByteArrayConverter", bytesConverter,
	}
	captureConfig = []string{"database.hostname=127.0.0.1", "database.user=connect", "database.password=${env:DATABASE_PASSWORD}"}
)

var sources = []source{
	{name: "file", topic: "file", config: []string{"connector.class=FileStreamSource", "file=files/lines", "topic=file"},
		add: func(p *platform, item string) { p.appendLine("lines", item) }},
	{name: "directory", topic: "directory", config: []string{"connector.class=DirectorySource", "directory=files/logs", "file.pattern=*.log", "topic=directory"},
		add: func(p *platform, item string) { p.appendLine("logs/application.log", item) }},
	{name: "mirror", topic: "A.events", add: func(p *platform, item string) { p.produce("events", item) },
		config: slices.Concat(mirrorConfig, []string{
			"connector.class=MirrorSourceConnector", "topics=events", "replication.factor=1", "offset-syncs.topic.replication.factor=1", "offset.lag.max=0",
			"sync.topic.acls.enabled=false",
		})},
	{name: "jdbc", topic: "jdbc.polled", needsServer: true, add: func(p *platform, item string) { p.insert("postgresql", "polled", item) },
		config: []string{
			"connector.class=JdbcSource", "connection.url=jdbc:postgresql://127.0.0.1:${env:POSTGRESQL}/test", "connection.user=connect",
			"connection.password=${env:DATABASE_PASSWORD}", "table.whitelist=polled", "topic.prefix=jdbc.", "poll.interval.ms=100",
			"mode=timestamp+incrementing", "incrementing.column.name=id", "timestamp.column.name=changed",
		}},
	{name: "postgresql", topic: "postgresql.public.items", needsServer: true, add: func(p *platform, item string) { p.insert("postgresql", "items", item) },
		config: slices.Concat(captureConfig, []string{
			"connector.class=PostgresConnector", "database.port=${env:POSTGRESQL}", "database.dbname=test", "topic.prefix=postgresql", "table.include.list=public.items",
		})},
	{name: "mariadb", topic: "mariadb.test.items", needsServer: true, add: func(p *platform, item string) { p.insert("mariadb", "items", item) },
		config: slices.Concat(captureConfig, []string{
			"connector.class=MariaDbConnector", "database.port=${env:MARIADB}", "database.server.id=5401", "topic.prefix=mariadb", "table.include.list=test.items",
		})},
	{name: "mysql", topic: "mysql.test.items", needsServer: true, add: func(p *platform, item string) { p.insert("mysql", "items", item) },
		config: slices.Concat(captureConfig, []string{
			"connector.class=MySqlConnector", "database.port=${env:MYSQL}", "database.server.id=5402", "topic.prefix=mysql", "table.include.list=test.items",
		})},
	{name: "mqtt", topic: "mqtt", needsServer: true, add: (*platform).publish, config: []string{
		"connector.class=MqttSourceConnector", "mqtt.server.uri=tcp://${env:MQTT}", "mqtt.username=" + kit.MosquittoUser, "mqtt.password=" + kit.MosquittoPassword,
		"mqtt.topics=sensors/+", "kafka.topic=mqtt", bytesConverter,
	}},
	{name: "datagen", topic: "datagen", since: "0.3", add: (*platform).generate, config: []string{
		"connector.class=DatagenConnector", "kafka.topic=datagen", "iterations=1", "max.interval=0", "random.seed=1",
		`schema.string={"type":"record","name":"item","fields":[{"name":"name","type":{"type":"string","arg.properties":{"prefix":"item-","iteration":{"start":1}}}}]}`,
	}},
	{name: "mongodb", topic: "mongodb.shop.items", since: "0.3", needsServer: true, add: func(p *platform, item string) { p.insertDocument("items", item) },
		config: []string{"connector.class=MongoDbConnector", "mongodb.connection.string=" + mongoURI, "topic.prefix=mongodb", "collection.include.list=shop.items"}},
	{name: "mongodb-source", topic: "shop.watched", since: "0.3", needsServer: true, add: func(p *platform, item string) { p.insertDocument("watched", item) },
		config: []string{"connector.class=MongoSourceConnector", "connection.uri=" + mongoURI, "database=shop", "collection=watched", "startup.mode=copy_existing"}},
	{name: "rabbitmq", topic: "rabbitmq", since: "0.3", needsServer: true, add: (*platform).enqueue,
		config: slices.Concat(rabbitConfig, []string{"connector.class=RabbitMQSourceConnector", "rabbitmq.queue=" + sourceQueue, "kafka.topic=rabbitmq"})},
}

// sources returns those that the release has.
func (p *platform) sources() []source {
	return slices.DeleteFunc(slices.Clone(sources), func(s source) bool { return !p.release.has(s.since) })
}

// generate raises the limit of the Datagen connector to an item. It is created with the limit of the first.
func (p *platform) generate(item string) {
	if number := strings.TrimPrefix(item, "item-"); number != "1" {
		check(p.t, p.worker.Do("PATCH /connectors/datagen/config", map[string]string{"iterations": number}, nil))
	}
}

// otherConnectors are the sources that copy no items, and the sinks that have tests of their own.
var otherConnectors = map[string][]string{
	"heartbeat": slices.Concat(mirrorConfig, []string{"connector.class=MirrorHeartbeatConnector", "heartbeats.topic.replication.factor=1"}),
	"checkpoint": slices.Concat(mirrorConfig, []string{
		"connector.class=MirrorCheckpointConnector", "topics=events", "groups=readers", "checkpoints.topic.replication.factor=1", "emit.checkpoints.interval.seconds=1",
	}),
	"s3": {
		"connector.class=S3SinkConnector", "topics=s3", "store.url=${env:S3}", "s3.bucket.name=archive", "s3.region=" + kit.MinIORegion,
		"aws.access.key.id=" + kit.MinIOAccessKey, "aws.secret.access.key=" + kit.MinIOSecretKey,
		"format.class=io.confluent.connect.s3.format.json.JsonFormat", "flush.size=3",
	},
	"iceberg": {
		"connector.class=IcebergSinkConnector", "topics=iceberg", "iceberg.catalog.uri=${env:CATALOG}", "iceberg.catalog.s3.endpoint=${env:S3}",
		"iceberg.catalog.s3.access-key-id=" + kit.MinIOAccessKey, "iceberg.catalog.s3.secret-access-key=" + kit.MinIOSecretKey,
		"iceberg.tables=shop.items", "iceberg.tables.auto-create-enabled=true", "iceberg.control.commit.interval-ms=200",
	},
}

func (p *platform) appendLine(name, line string) {
	f, err := os.OpenFile(filepath.Join(p.dir, "files", name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	check(p.t, err)
	_, err = fmt.Fprintln(f, line)
	check(p.t, err)
	check(p.t, f.Close())
}

func (p *platform) produce(topic, item string) {
	check(p.t, p.client.ProduceSync(p.t.Context(), &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, `{"name":%q}`, item)}).FirstErr())
}

func (p *platform) startDatabase(start func(kit.Test, ...string) (*kit.Database, error)) {
	db, err := start(p.t)
	check(p.t, err)
	const columns = " (id int PRIMARY KEY, name text, changed timestamp NOT NULL DEFAULT '2020-01-01 00:00:00');"
	_, err = db.SQL(db.Name, "CREATE TABLE items"+columns+"CREATE TABLE polled"+columns)
	check(p.t, err)
	p.databases[db.Kind] = db
	p.env[strings.ToUpper(db.Kind)] = fmt.Sprint(db.Port)
	p.env["DATABASE_PASSWORD"] = db.Password
}

func (p *platform) insert(kind, table, item string) {
	db := p.databases[kind]
	_, err := db.SQL(db.Name, fmt.Sprintf("INSERT INTO %s (id, name) VALUES (%s, '%s')", table, strings.TrimPrefix(item, "item-"), item))
	check(p.t, err)
}

// startLake starts MinIO and the Iceberg catalog, with their data in the directory lake.
func (p *platform) startLake(newBuckets ...string) {
	dir := filepath.Join(p.dir, "lake")
	var err error
	p.minio, err = kit.StartMinIO(p.t, dir, newBuckets...)
	check(p.t, err)
	p.catalog, err = kit.StartIcebergCatalog(p.t, dir, "s3://warehouse", p.minio)
	check(p.t, err)
	p.env["S3"] = p.minio.URL
	p.env["CATALOG"] = p.catalog.URL
}

// publish sends an MQTT 3.1.1 message with QoS 1 and waits for its acknowledgement.
func (p *platform) publish(item string) {
	text := func(s string) string { return string([]byte{0, byte(len(s))}) + s }
	conn, err := net.Dial("tcp", p.env["MQTT"])
	check(p.t, err)
	check(p.t, conn.SetDeadline(time.Now().Add(testwait.Limit)))
	for _, packet := range []struct {
		header         byte
		body, response string // the body has fewer than 128 bytes
	}{
		{header: 0x10, body: text("MQTT") + "\x04\xc2\x00\x00" + text("sensor") + text(kit.MosquittoUser) + text(kit.MosquittoPassword), response: "\x20\x02\x00\x00"},
		{header: 0x32, body: text("sensors/1") + "\x00\x01" + item, response: "\x40\x02\x00\x01"},
	} {
		_, err := conn.Write(append([]byte{packet.header, byte(len(packet.body))}, packet.body...))
		check(p.t, err)
		response := make([]byte, len(packet.response))
		_, err = io.ReadFull(conn, response)
		check(p.t, err)
		if string(response) != packet.response {
			p.t.Fatalf("Mosquitto responds with %x; want %x", response, packet.response)
		}
	}
	check(p.t, conn.Close())
}
