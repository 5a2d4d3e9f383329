package client_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/security/credentials/login"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// The application overwrites each value in its callback, as a buffer pool would. Records expire
// while their leader is replaced, and none that is stored may have another one's bytes.
func TestCVE_2026_35554_ReleasedBuffersAreNotSent(t *testing.T) {
	t.Parallel() // it mostly waits
	cluster := testnode.StartCluster(t, 3, kafkatest.Topic("a", 1, "min.insync.replicas=2"), kafkatest.Topic("b", 1))
	ctx := testwait.Context(t)
	leader := cluster.Leader("a", 0)
	first := leader%3 + 1
	second := (leader+1)%3 + 1
	producer := newProducer(t, with(cluster.Node(first), "delivery.timeout.ms", "1500", "request.timeout.ms", "1000"))
	value := func(topic string, key []byte) []byte { return bytes.Repeat(append([]byte(topic), key...), 50) }
	sent := 0
	// send returns how many of 200 more records have failed.
	send := func() (failed int) {
		outcomes := make(chan error, 200)
		for range cap(outcomes) {
			sent++
			topic := "ab"[sent%2:][:1]
			key := fmt.Append(nil, sent)
			buffer := value(topic, key)
			producer.Send(ctx, client.ProducerRecord{Topic: topic, Key: key, Value: buffer}, func(_ client.RecordMetadata, err error) {
				clear(buffer)
				outcomes <- err
			})
		}
		for range cap(outcomes) {
			if <-outcomes != nil {
				failed++
			}
		}
		return failed
	}
	sendUntilDelivered := func() {
		for send() > 0 && ctx.Err() == nil {
		}
	}
	sendUntilDelivered()
	if err := errors.Join(cluster.Node(leader).Crash(), cluster.Node(second).Crash()); err != nil {
		t.Fatal(err)
	}
	if send() == 0 {
		t.Error("no record has expired")
	}
	if err := cluster.Node(second).Restart(); err != nil {
		t.Fatal(err)
	}
	sendUntilDelivered()
	reader, err := kgo.NewClient(kgo.SeedBrokers(cluster.Node(first).Addr()), kgo.ConsumeTopics("a", "b"))
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	for ends := 0; ends < 2; {
		for r := range reader.PollFetches(ctx).RecordsAll() {
			if !bytes.Equal(r.Value, value(r.Topic, r.Key)) {
				t.Fatalf("record %s of topic %s is %q", r.Key, r.Topic, r.Value)
			}
			if key := string(r.Key); key == fmt.Sprint(sent) || key == fmt.Sprint(sent-1) {
				ends++
			}
		}
		if ctx.Err() != nil {
			t.Fatal("the last records were not read")
		}
	}
}

func TestResponseLengthIsBounded(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			_, _ = c.Write(binary.BigEndian.AppendUint32(nil, 101<<20))
			_, _ = io.Copy(io.Discard, c)
			_ = c.Close()
		}
	}()
	engine, _, err := client.New(client.ForAdmin, client.Properties{"bootstrap.servers": listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	if err := engine.Ping(testwait.Context(t)); !strings.Contains(fmt.Sprint(err), "invalid large response size") {
		t.Errorf("got %v", err)
	}
}

func TestSCRAMIterationsOfABrokerAreBounded(t *testing.T) {
	mechanism, err := login.FromProperties(map[string]string{"sasl.mechanism": "SCRAM-SHA-256", "sasl.jaas.config": jaas.ScramModule + " required username=u password=p;"})
	if err != nil {
		t.Fatal(err)
	}
	for iterations, accepted := range map[int]bool{4095: false, 4096: true, 1<<20 + 1: false} {
		session, first, err := mechanism.Authenticate(t.Context(), "localhost")
		if err != nil {
			t.Fatal(err)
		}
		_, nonce, _ := strings.Cut(string(first), ",r=")
		if _, _, err := session.Challenge(fmt.Appendf(nil, "r=%sx,s=c2FsdA==,i=%d", nonce, iterations)); (err == nil) != accepted {
			t.Errorf("%d iterations: %v", iterations, err)
		}
	}
}
