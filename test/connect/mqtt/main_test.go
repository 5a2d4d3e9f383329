package mqtt

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/eclipse/paho.mqtt.golang/packets"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

var barnabas *kit.Barnabas

func TestMain(m *testing.M) {
	slog.SetDefault(slog.New(slog.DiscardHandler)) // the clients warn about each killed broker
	dir, err := os.MkdirTemp("", "connect-mqtt-")
	if err == nil {
		barnabas, err = kit.BuildBarnabas(dir)
	}
	exit := 1
	if err == nil {
		exit = m.Run()
	} else {
		fmt.Fprintln(os.Stderr, err)
	}
	_ = os.RemoveAll(dir)
	os.Exit(exit)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// rig is Mosquitto, a Kafka node and a worker.
type rig struct {
	t         *testing.T
	mosquitto *kit.Mosquitto
	kafka     *kit.Node
	worker    *kit.Worker
	consumer  *client.Consumer
}

func newRig(t *testing.T, workerProperties []string, mosquittoLines ...string) *rig {
	r := &rig{t: t}
	var err error
	r.mosquitto, err = kit.StartMosquitto(t, t.TempDir(), mosquittoLines...)
	check(t, err)
	r.kafka, err = kit.NewNode(barnabas, filepath.Join(t.TempDir(), "node"), "group.min.session.timeout.ms=1000", "offsets.topic.num.partitions=1", "num.partitions=3")
	check(t, err)
	r.kafka.EndWith(t)
	check(t, r.kafka.Start())
	r.worker, err = kit.StartWorker(t, barnabas, t.TempDir(), kit.WorkerOptions{Bootstrap: r.kafka.Address(), Properties: append(workerProperties,
		"session.timeout.ms=1500", "heartbeat.interval.ms=200", "key.converter=StringConverter", "value.converter=ByteArrayConverter")})
	check(t, err)
	r.consumer, err = client.NewConsumer(client.Properties{"bootstrap.servers": r.kafka.Address(), "auto.offset.reset": "earliest", "isolation.level": "read_committed", "metadata.max.age.ms": "200"})
	check(t, err)
	t.Cleanup(func() { _ = r.consumer.Close() })
	check(t, r.consumer.Assign(client.TopicPartition{Topic: "mqtt"}, client.TopicPartition{Topic: "mqtt", Partition: 1}, client.TopicPartition{Topic: "mqtt", Partition: 2}))
	return r
}

func (r *rig) put(name string, pairs ...string) {
	config := map[string]string{"connector.class": "io.confluent.connect.mqtt.MqttSourceConnector", "mqtt.server.uri": "tcp://" + r.mosquitto.Addr,
		"mqtt.username": kit.MosquittoUser, "mqtt.password": kit.MosquittoPassword, "mqtt.topics": "sensors/+"}
	for pair := range slices.Chunk(pairs, 2) {
		config[pair[0]] = pair[1]
	}
	check(r.t, r.worker.Put(name, config))
}

// subscribe creates a connector and waits for its offset, which it stores after SUBACK.
func (r *rig) subscribe(name string, pairs ...string) {
	r.put(name, pairs...)
	testwait.Until(r.t, "the offset of "+name, func() bool {
		var stored struct{ Offsets []any }
		check(r.t, r.worker.Do("GET /connectors/"+name+"/offsets", nil, &stored))
		return len(stored.Offsets) > 0
	})
}

// read visits new records until done holds.
func (r *rig) read(visit func(*client.Record), done func() bool) {
	r.t.Helper()
	testwait.Until(r.t, "records", func() bool {
		for more := true; more; {
			records, err := r.consumer.TryPoll()
			check(r.t, err)
			more = false
			for record := range records.All() {
				visit(record)
				more = true
			}
			if done() {
				return true
			}
		}
		return false
	})
}

type message struct{ topic, payload string }

// publish returns when Mosquitto has accepted all messages. The quality of service is 1 or 2.
func (r *rig) publish(qos byte, messages ...message) {
	conn, err := net.Dial("tcp", r.mosquitto.Addr)
	check(r.t, err)
	defer func() { _ = conn.Close() }()
	check(r.t, conn.SetDeadline(time.Now().Add(testwait.Limit)))
	exchange := func(p packets.ControlPacket) {
		check(r.t, p.Write(conn))
		_, err := packets.ReadPacket(conn)
		check(r.t, err)
	}
	exchange(&packets.ConnectPacket{MessageType: packets.Connect, ProtocolName: "MQTT", ProtocolVersion: 4, CleanSession: true,
		ClientIdentifier: "publisher", UsernameFlag: true, Username: kit.MosquittoUser, PasswordFlag: true, Password: []byte(kit.MosquittoPassword)})
	for _, m := range messages {
		exchange(&packets.PublishPacket{MessageType: packets.Publish, Qos: qos, MessageID: 1, TopicName: m.topic, Payload: []byte(m.payload)})
		if qos == 2 {
			exchange(&packets.PubrelPacket{MessageType: packets.Pubrel, Qos: 1, MessageID: 1})
		}
	}
}

// writeIdentity writes a key and its self-signed certificate for 127.0.0.1 to one file.
func writeIdentity(t *testing.T) string {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test"}, IPAddresses: []net.IP{{127, 0, 0, 1}},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	check(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	check(t, err)
	file := filepath.Join(t.TempDir(), "identity.pem")
	check(t, os.WriteFile(file, append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})...), 0o600))
	return file
}
