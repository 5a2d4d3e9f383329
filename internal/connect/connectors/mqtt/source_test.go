package mqtt

import (
	"strings"
	"testing"

	"github.com/eclipse/paho.mqtt.golang/packets"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
)

func TestOversizedMessageIsAcknowledgedOnlyIfItIsSkipped(t *testing.T) {
	for _, tolerate := range []bool{false, true} {
		worker := new(connectortest.Source)
		worker.Tolerate = tolerate
		b := open(t, worker, map[string]string{"mqtt.max.message.bytes": "2000"})
		b.expect("*packets.SubscribePacket 1")
		b.send(message(7, 1, strings.Repeat("x", 3000)))
		err := worker.PollUntil(t.Context(), b.source, func() bool { return len(worker.Rejected) > 0 })
		if connect.IsFatal(err) == tolerate || len(worker.Records) > 0 {
			t.Fatalf("tolerance %v: %v and %d records", tolerate, err, len(worker.Records))
		}
		if tolerate {
			b.expect("*packets.PubackPacket 7")
			continue
		}
		// The responses to two PUBRELs show that nothing was written before or between them.
		for range 2 {
			b.send(&packets.PubrelPacket{MessageType: packets.Pubrel, Qos: 1, MessageID: 99})
			must(t, worker.Poll(t.Context(), b.source))
			b.expect("*packets.PubcompPacket 99")
		}
	}
}

// The worker would repeat a connect.Retry on the same task, and give up after a connect.Fatal.
func TestLostConnectionAsksForANewTask(t *testing.T) {
	worker := new(connectortest.Source)
	b := open(t, worker, map[string]string{})
	must(t, b.Close())
	err := worker.PollUntil(t.Context(), b.source, func() bool { return false })
	if !strings.Contains(err.Error(), "is lost") || connect.IsRetry(err) || connect.IsFatal(err) {
		t.Errorf("got %v; retry %v, fatal %v", err, connect.IsRetry(err), connect.IsFatal(err))
	}
}

func TestMessageBecomesARecordAndIsAcknowledgedByItsID(t *testing.T) {
	worker := new(connectortest.Source)
	b := open(t, worker, map[string]string{"mqtt.qos": "2"})
	if got := b.expect("*packets.SubscribePacket 1").(*packets.SubscribePacket).Qoss; string(got) != "\x02" {
		t.Errorf("subscribed with the QoS %v", got)
	}
	b.send(message(0, 0, "x"), message(0x1234, 1, ""), message(0xffff, 2, "\x00\xff"))
	must(t, worker.PollUntil(t.Context(), b.source, func() bool { return len(worker.Records) >= 3 }))
	for i, want := range []string{"x", "", "\x00\xff"} {
		if r := worker.Records[i]; r.Key.Text() != "a/b" || r.Value.IsNull() || r.Value.Text() != want {
			t.Errorf("record %d has the key %q and the value %q", i, r.Key.Text(), r.Value.Text())
		}
	}
	worker.Commit()
	b.expect("*packets.PubackPacket 4660", "*packets.PubrecPacket 65535")
}
