package builtin

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/convert"
	"barnabas/internal/connect/localfs"
)

const (
	jdbcKeys        = "connection.url=jdbc:postgresql://127.0.0.1:PORT/d connection.user=u "
	captureKeys     = "database.hostname=127.0.0.1 database.port=PORT database.user=u database.password=p topic.prefix=t "
	mongoURI        = "mongodb://127.0.0.1:PORT/?serverSelectionTimeoutMS=200"
	rabbitKeys      = "rabbitmq.host=127.0.0.1:PORT "
	postgresCapture = "io.debezium.connector.postgresql.PostgresConnector"
	mysqlCapture    = "io.debezium.connector.mysql.MySqlConnector"
	mongoCapture    = "io.debezium.connector.mongodb.MongoDbConnector"
	mongoSink       = "com.mongodb.kafka.connect.MongoSinkConnector"
	jdbcSink        = "io.confluent.connect.jdbc.JdbcSinkConnector"
	httpSink        = "io.confluent.connect.http.HttpSinkConnector"
	s3Sink          = "io.confluent.connect.s3.S3SinkConnector"
	clickHouse      = "com.clickhouse.kafka.connect.ClickHouseSinkConnector"
	fileSource      = "org.apache.kafka.connect.file.FileStreamSourceConnector"
	fileSink        = "org.apache.kafka.connect.file.FileStreamSinkConnector"
)

// ordinary has a configuration that an owner may use for each connector class. PORT is that of a server on loopback.
var ordinary = map[string]string{
	"io.confluent.connect.jdbc.JdbcSourceConnector": jdbcKeys + "mode=bulk query=q topic.prefix=t",
	"io.debezium.connector.jdbc.JdbcSinkConnector":  "connection.url=jdbc:mysql://127.0.0.1:PORT/d connection.username=u",
	jdbcSink:        jdbcKeys,
	postgresCapture: captureKeys + "database.dbname=d",
	mysqlCapture:    captureKeys + "database.server.id=1",
	"io.debezium.connector.mariadb.MariaDbConnector": captureKeys + "database.server.id=1",
	mongoCapture: "topic.prefix=t mongodb.connection.string=" + mongoURI,
	mongoSink:    "database=d connection.uri=" + mongoURI,
	"com.mongodb.kafka.connect.MongoSourceConnector": "connection.uri=" + mongoURI,
	httpSink: "http.api.url=http://127.0.0.1:PORT/ max.retries=0",
	s3Sink: "s3.bucket.name=bucket store.url=http://127.0.0.1:PORT aws.access.key.id=a aws.secret.access.key=s flush.size=1 s3.part.retries=0 " +
		"format.class=io.confluent.connect.s3.format.json.JsonFormat",
	"org.apache.iceberg.connect.IcebergSinkConnector":               "iceberg.tables=a.b iceberg.catalog.uri=http://127.0.0.1:PORT",
	"io.confluent.connect.elasticsearch.ElasticsearchSinkConnector": "connection.url=https://127.0.0.1:PORT",
	clickHouse: "hostname=127.0.0.1 port=PORT",
	"io.confluent.connect.mqtt.MqttSourceConnector":            "mqtt.server.uri=ssl://127.0.0.1:PORT mqtt.topics=t",
	"io.confluent.connect.rabbitmq.RabbitMQSourceConnector":    rabbitKeys + "rabbitmq.queue=q kafka.topic=t",
	"io.confluent.connect.rabbitmq.sink.RabbitMQSinkConnector": rabbitKeys + "rabbitmq.exchange=e rabbitmq.routing.key=k rabbitmq.delivery.mode=PERSISTENT",
	"io.confluent.kafka.connect.datagen.DatagenConnector":      "kafka.topic=t quickstart=users",
	"barnabas.connect.file.DirectorySourceConnector":           "directory=. topic=t",
	fileSource: "file=f topic=t",
	fileSink:   "file=f",
}

var errOutside = errors.New("it is outside the owner's directory")

func newLimits(t *testing.T) *confine.Limits {
	t.Helper()
	return &confine.Limits{Owner: "team", Files: localfs.Home(t.TempDir(), errOutside)}
}

// configure returns a class with its ordinary configuration and further keys, each written as NAME=VALUE.
func configure(t *testing.T, class string, limits *confine.Limits, port, further string) (connect.Configurable, connect.Configuration) {
	t.Helper()
	properties := map[string]string{"name": "c"}
	for pair := range strings.FieldsSeq(strings.ReplaceAll(ordinary[class]+" "+further, "PORT", port)) {
		name, value, _ := strings.Cut(pair, "=")
		properties[name] = value
	}
	for _, plugin := range All() {
		if plugin.Name != class {
			continue
		}
		instance := plugin.New()
		if limits != nil {
			instance.(confine.Plugin).Confine(limits)
		}
		return instance, connect.Configure(instance, properties)
	}
	t.Fatalf("no class is named %s", class)
	return nil, connect.Configuration{}
}

func TestOwnersMayUseEveryClassButMirrorMakers(t *testing.T) {
	for _, plugin := range All()[len(convert.Plugins()):] {
		instance := plugin.New()
		_, declared := instance.(confine.Plugin)
		if isMirror := strings.Contains(plugin.Name, ".mirror."); declared == isMirror {
			t.Errorf("%s implements confine.Plugin: %t", plugin.Name, declared)
		}
		_, isSource := instance.(connect.SourceConnector)
		_, isSink := instance.(connect.SinkConnector)
		if !declared || (!isSource && !isSink) {
			continue
		}
		if ordinary[plugin.Name] == "" {
			t.Errorf("%s has no ordinary configuration in this test", plugin.Name)
		} else if _, c := configure(t, plugin.Name, newLimits(t), "1", ""); c.Err() != nil {
			t.Errorf("%s: %v", plugin.Name, c.Err())
		}
	}
}

func writeCanary(t *testing.T) string {
	t.Helper()
	canary := filepath.Join(t.TempDir(), "canary")
	if err := os.WriteFile(canary, []byte("canary\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return canary
}

func TestEveryPathKeyStaysInTheOwnersDirectory(t *testing.T) {
	isPath := regexp.MustCompile(`(^|\.)(file|filename|directory|location|path|truststore|keystore|sslrootcert|sslcert|sslkey)$`)
	canary := writeCanary(t)
	limits := newLimits(t)
	found := 0
	for class := range ordinary {
		_, all := configure(t, class, nil, "1", "")
		for _, key := range all.Definitions {
			if key.NoEffect || key.Refused || key.Type != "STRING" || !isPath.MatchString(key.Name) {
				continue
			}
			found++
			if _, c := configure(t, class, limits, "1", key.Name+"="+canary); len(c.Errors) != 1 || c.Errors[0].Key != key.Name || !strings.Contains(c.Errors[0].Message, errOutside.Error()) {
				t.Errorf("%s with the worker's file in %s: %v", class, key.Name, c.Err())
			}
			if _, c := configure(t, class, limits, "1", key.Name+"=own"); c.Err() != nil {
				t.Errorf("%s with the owner's file in %s: %v", class, key.Name, c.Err())
			}
		}
	}
	if found < 20 {
		t.Errorf("only %d keys were tried", found)
	}
}

// Each configuration is only validated, and is valid without an owner.
func TestAnOwnerGetsNothingOfTheWorker(t *testing.T) {
	const (
		outside  = "outside the owner's directory"
		signals  = "signal.enabled.channels=kafka signal.kafka.bootstrap.servers=127.0.0.1:1 signal.consumer."
		history  = "schema.history.internal.kafka.topic=h schema.history.internal.consumer."
		reporter = "reporter.bootstrap.servers=127.0.0.1:1 reporter."
		mongoAWS = "127.0.0.1:1/?authMechanism=MONGODB-AWS"
	)
	canary := writeCanary(t)
	for _, c := range []struct{ class, keys, want string }{
		{jdbcSink, "connection.url=jdbc:postgresql://h/d?sslrootcert=CANARY", outside},
		{jdbcSink, "connection.sslcert=CANARY", outside},
		{jdbcSink, "connection.sslkey=CANARY", outside},
		{jdbcSink, "connection.url=jdbc:mysql://h/d?clientCertificateKeyStoreUrl=file:CANARY", outside},
		{mysqlCapture, "database.ssl.mode=required driver.trustCertificateKeyStoreUrl=file:CANARY", outside},
		{postgresCapture, "driver.sslkey=CANARY", outside},
		{clickHouse, "jdbcConnectionProperties=sslrootcert=CANARY", outside},
		{clickHouse, "jdbcConnectionProperties=sslcert=CANARY", outside},
		{clickHouse, "jdbcConnectionProperties=sslkey=CANARY", outside},
		{httpSink, "https.ssl.keystore.location=CANARY", outside},
		{httpSink, reporter + "ssl.keystore.location=CANARY", outside},
		{httpSink, reporter + "admin.ssl.keystore.location=CANARY", outside},
		{mongoSink, "connection.uri=mongodb://h/?tlsCAFile=CANARY", outside},
		{mongoCapture, "mongodb.connection.string=mongodb://h/?tlsCertificateKeyFile=CANARY", outside},
		{mongoSink, "connection.uri=mongodb://mongod.sock", "Unix socket"},
		{mongoSink, "connection.uri=mongodb://" + mongoAWS, "AWS credentials"},
		{mongoCapture, "mongodb.user=a mongodb.connection.string=mongodb://" + mongoAWS, "AWS credentials"},
		{mongoSink, "connection.uri=mongodb://a:s@" + mongoAWS, ""},
		{mongoCapture, "mongodb.user=a mongodb.password=s mongodb.connection.string=mongodb://" + mongoAWS, ""},
		{mongoSink, "connection.uri=mongodb://h/?authMechanism=mongodb-oidc&authMechanismProperties=ENVIRONMENT:k8s", "MONGODB-OIDC"},
		{postgresCapture, signals + "config.providers=env", "config providers"},
		{mongoCapture, signals + "security.protocol=sasl_ssl", "mechanism"},
		{mysqlCapture, signals + "security.protocol=SASL_SSL signal.consumer.sasl.mechanism=AWS_MSK_IAM", "mechanism"},
		{mysqlCapture, signals + "security.protocol=SASL_SSL signal.consumer.sasl.mechanism=SCRAM-SHA-512", ""},
		{mysqlCapture, history + "ssl.truststore.location=CANARY", outside},
		{mysqlCapture, history + "security.protocol=SASL_SSL schema.history.internal.consumer.sasl.mechanism=OAUTHBEARER", "mechanism"},
		{s3Sink, "aws.access.key.id= aws.secret.access.key=", "AWS credentials"},
		{s3Sink, "aws.access.key.id= aws.secret.access.key= s3.credentials.provider.class=com.amazonaws.auth.EnvironmentVariableCredentialsProvider", "variables"},
		{fileSource, "file=", "standard input"},
		{fileSink, "file=", "standard input or output"},
	} {
		keys := strings.ReplaceAll(c.keys, "CANARY", canary)
		if _, unowned := configure(t, c.class, nil, "1", keys); unowned.Err() != nil {
			t.Errorf("%s without an owner: %v", c.keys, unowned.Err())
		}
		_, owned := configure(t, c.class, newLimits(t), "1", keys)
		if err := owned.Err(); (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", c.keys, err, c.want)
		}
	}
}

// run opens a connector and makes it do its first work.
func run(ctx context.Context, instance connect.Configurable) error {
	if connector, ok := instance.(connect.SourceConnector); ok {
		worker := new(connectortest.Source)
		if planner, ok := instance.(connect.Planner); ok {
			if _, err := planner.Plan(ctx, 1); err != nil {
				return err
			}
		}
		source, err := worker.Open(ctx, connector)
		if err != nil {
			return err
		}
		return errors.Join(worker.Poll(ctx, source), source.Close())
	}
	worker := &connectortest.Sink{Assigned: []client.TopicPartition{{Topic: "t"}}}
	sink, err := worker.Open(ctx, instance.(connect.SinkConnector))
	if err != nil {
		return err
	}
	value := connect.MapValue(nil, []connect.Value{connect.StringValue("a"), connect.StringValue("b")})
	if err := worker.Put(ctx, sink, connectortest.Record("t", 0, 0, connect.StringValue("k"), value)); err != nil {
		return errors.Join(err, sink.Close())
	}
	return worker.Stop(ctx, sink)
}

// dialOnce runs a class until a server on loopback has its first connection, and reports whether it had one.
func dialOnce(t *testing.T, class string, limits *confine.Limits) (reached bool, err error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var accepted atomic.Bool
	done := make(chan error)
	go func() {
		conn, err := listener.Accept()
		if err != nil {
			done <- nil
			return
		}
		accepted.Store(true)
		cancel()
		done <- conn.Close()
	}()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	instance, _ := configure(t, class, limits, port, "")
	err = run(ctx, instance)
	if err := errors.Join(listener.Close(), <-done); err != nil {
		t.Fatal(err)
	}
	return accepted.Load(), err
}

// Loopback stands for the addresses of metadata services, so that a class without the check reaches only the test.
func TestEveryConnectorChecksWhatItDials(t *testing.T) {
	for class, keys := range ordinary {
		if !strings.Contains(keys, "PORT") {
			continue
		}
		t.Run(class, func(t *testing.T) {
			t.Parallel()
			limits := newLimits(t)
			if reached, err := dialOnce(t, class, limits); !reached {
				t.Errorf("an allowed address was not dialed: %v", err)
			}
			limits = newLimits(t)
			limits.Forbidden = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
			if reached, err := dialOnce(t, class, limits); reached || err == nil || !strings.Contains(err.Error(), confine.ErrAddress.Error()) {
				t.Errorf("a forbidden address was dialed: %t, with the error %v", reached, err)
			}
		})
	}
}

func TestRelativePathsAreInTheOwnersDirectory(t *testing.T) {
	limits := newLimits(t)
	sink, _ := configure(t, fileSink, limits, "", "")
	if err := run(t.Context(), sink); err != nil {
		t.Fatal(err)
	}
	if data, err := os.ReadFile(limits.Files.Absolute("f")); string(data) != "{a=b}\n" {
		t.Fatalf("the sink wrote %q, %v", data, err)
	}
	for _, class := range []string{fileSource, "barnabas.connect.file.DirectorySourceConnector"} {
		instance, _ := configure(t, class, limits, "", "")
		worker := new(connectortest.Source)
		source, err := worker.Open(t.Context(), instance.(connect.SourceConnector))
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(worker.PollUntil(t.Context(), source, func() bool { return len(worker.Records) > 0 }), source.Close()); err != nil {
			t.Errorf("%s: %v", class, err)
		}
	}
}
