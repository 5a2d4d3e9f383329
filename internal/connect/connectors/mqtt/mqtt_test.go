package mqtt

import (
	"bufio"
	"bytes"
	"fmt"
	"maps"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/eclipse/paho.mqtt.golang/packets"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/connectors/connectortest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func configure(more map[string]string) (*connector, error) {
	p := map[string]string{"mqtt.server.uri": "tcp://127.0.0.1:1", "mqtt.topics": "a/#"}
	c := new(connector)
	maps.Copy(p, more)
	return c, connect.Configure(c, p).Err()
}

func message(id uint16, qos byte, payload string) *packets.PublishPacket {
	return &packets.PublishPacket{MessageType: packets.Publish, Qos: qos, TopicName: "a/b", MessageID: id, Payload: []byte(payload)}
}

// broker is the other end of a task's connection.
type broker struct {
	t *testing.T
	net.Conn
	source connect.Source
	login  *packets.ConnectPacket
}

func open(t *testing.T, worker *connectortest.Source, config map[string]string) *broker {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer func() { _ = listener.Close() }()
	config["mqtt.server.uri"] = "tcp://" + listener.Addr().String()
	c, err := configure(config)
	must(t, err)
	accepted := make(chan net.Conn, 1)
	go func() {
		conn, err := listener.Accept()
		if err == nil {
			_, _ = conn.Write([]byte{packets.Connack << 4, 2, 1, 0})
		}
		accepted <- conn
	}()
	b := &broker{t: t}
	b.source, err = worker.Open(t.Context(), c)
	must(t, err)
	b.Conn = <-accepted
	must(t, b.SetDeadline(time.Now().Add(testwait.Limit)))
	t.Cleanup(func() {
		_ = b.Close()
		_ = b.source.Close()
	})
	b.login = b.expect("*packets.ConnectPacket 0").(*packets.ConnectPacket)
	return b
}

// expect reads packets, apart from pings, and compares their types and ids.
func (b *broker) expect(all ...string) (last packets.ControlPacket) {
	b.t.Helper()
	for len(all) > 0 {
		p, err := packets.ReadPacket(b)
		must(b.t, err)
		if _, ping := p.(*packets.PingreqPacket); ping {
			continue
		}
		if got := fmt.Sprintf("%T %d", p, p.Details().MessageID); got != all[0] {
			b.t.Fatalf("got %s, want %s", got, all[0])
		}
		all = all[1:]
		last = p
	}
	return last
}

func (b *broker) send(all ...packets.ControlPacket) {
	for _, p := range all {
		must(b.t, p.Write(b))
	}
}

// held is a batch whose records the test delivers.
type held struct {
	connect.Batch
	deliver []func(client.RecordMetadata)
}

func (h *held) AddThen(_ *connect.Record, done func(client.RecordMetadata)) error {
	h.deliver = append(h.deliver, done)
	return nil
}

// pollUntil polls the task into batch until done reports true.
func (b *broker) pollUntil(batch *held, done func() bool) {
	b.t.Helper()
	for ctx := testwait.Context(b.t); !done(); {
		if ctx.Err() != nil {
			b.t.Fatalf("timed out after %d messages", len(batch.deliver))
		}
		must(b.t, b.source.Poll(b.t.Context(), batch))
	}
}

func TestAcknowledgementsFollowKafkaInOrder(t *testing.T) {
	b := open(t, new(connectortest.Source), map[string]string{})
	b.expect("*packets.SubscribePacket 1")
	b.send(message(7, 1, "a"), message(5, 2, "b"), message(6, 1, "c"))
	var batch held
	b.pollUntil(&batch, func() bool { return len(batch.deliver) >= 3 })
	// The response to PUBREL shows that nothing was written before it.
	expectNothing := func() {
		b.send(&packets.PubrelPacket{MessageType: packets.Pubrel, Qos: 1, MessageID: 99})
		must(t, b.source.Poll(t.Context(), &batch))
		b.expect("*packets.PubcompPacket 99")
	}
	batch.deliver[2](client.RecordMetadata{})
	expectNothing()
	expectNothing()
	batch.deliver[0](client.RecordMetadata{})
	b.expect("*packets.PubackPacket 7")
	expectNothing()
	batch.deliver[1](client.RecordMetadata{})
	b.expect("*packets.PubrecPacket 5", "*packets.PubackPacket 6")
}

func TestReadingStopsWhileKafkaIsBehind(t *testing.T) {
	b := open(t, new(connectortest.Source), map[string]string{})
	var flood bytes.Buffer
	for id := range uint16(2 * maxOwed) {
		must(t, message(id+1, 1, "x").Write(&flood))
	}
	go func() { _, _ = flood.WriteTo(b) }()
	var batch held
	before := -1
	b.pollUntil(&batch, func() bool {
		stopped := len(batch.deliver) >= maxOwed-1 && len(batch.deliver) == before
		before = len(batch.deliver)
		return stopped
	})
	if n := len(batch.deliver); n > maxOwed+pollPackets {
		t.Errorf("%d messages were read", n)
	}
}

func TestRemovedFilterIsUnsubscribed(t *testing.T) {
	worker := new(connectortest.Source)
	worker.SetOffset(connect.Position{"client_id": "id"}, connect.Position{"topics": "old/+,a/#"})
	b := open(t, worker, map[string]string{"mqtt.client.id": "id"})
	if got := b.expect("*packets.UnsubscribePacket 2").(*packets.UnsubscribePacket).Topics; fmt.Sprint(got) != "[old/+]" {
		t.Errorf("unsubscribed from %v", got)
	}
	b.expect("*packets.SubscribePacket 1")
	b.send(&packets.SubackPacket{MessageType: packets.Suback, MessageID: 1, ReturnCodes: []byte{1}})
	must(t, worker.PollUntil(t.Context(), b.source, func() bool { return worker.Committed(connect.Position{"client_id": "id"})["topics"] == "a/#" }))
}

func TestFailuresNameTheirCause(t *testing.T) {
	for want, test := range map[string]struct {
		input []byte
		fatal bool
	}{
		`refuses the subscription to "a/#"`: {[]byte{packets.Suback << 4, 3, 0, 1, 0x80}, true},
		"malformed":                         {[]byte{packets.Publish << 4, 255, 255, 255, 255, 1}, false},
		"unexpected":                        {[]byte{packets.Disconnect << 4, 0}, false},
		"no response to pings":              {nil, false},
	} {
		worker := new(connectortest.Source)
		b := open(t, worker, map[string]string{"mqtt.keepalive.interval.seconds": "1"})
		_, err := b.Write(test.input)
		must(t, err)
		err = worker.PollUntil(t.Context(), b.source, func() bool { return false })
		if !strings.Contains(err.Error(), want) || connect.IsFatal(err) != test.fatal {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestInvalidConfigurations(t *testing.T) {
	for line, want := range map[string]string{
		"mqtt.server.uri=ws://h":            "ws:// is not supported",
		"mqtt.server.uri=h:1883":            "tcp://HOST:PORT",
		"mqtt.server.uri=tcp://u:hunter2@h": "mqtt.username",
		"mqtt.ssl.trust.store.path=/ca.pem": "does not use TLS",
		"mqtt.topics=a/#/b":                 "not a topic filter",
		"mqtt.topics=a+":                    "not a topic filter",
		"mqtt.topics=,":                     "no topic",
		"mqtt.qos=3":                        "no more than 2",
	} {
		key, value, _ := strings.Cut(line, "=")
		if _, err := configure(map[string]string{key: value}); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestPasswordWithoutAUserIsNotSent(t *testing.T) {
	b := open(t, new(connectortest.Source), map[string]string{"mqtt.password": "hunter2"})
	if b.login.PasswordFlag || len(b.login.Password) > 0 {
		t.Error("the task has sent a password without a user name, which MQTT forbids")
	}
}

func FuzzReadPacket(f *testing.F) {
	for _, p := range []packets.ControlPacket{message(1, 1, "x"), message(0, 0, strings.Repeat("x", 99)), message(2, 2, strings.Repeat("x", 200))} {
		var b bytes.Buffer
		must(f, p.Write(&b))
		f.Add(b.Bytes())
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		packet, skipped, err := readPacket(bufio.NewReader(bytes.NewReader(input)), 64)
		if p, ok := packet.(*packets.PublishPacket); err == nil && ok && (len(p.Payload) > 64 || (skipped > 0 && len(p.Payload) > 0)) {
			t.Errorf("a payload of %d bytes was read", len(p.Payload))
		}
	})
}
