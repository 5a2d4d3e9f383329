package client_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"go.uber.org/goleak"

	"barnabas/client"
	"barnabas/internal/base/testrun"
	"barnabas/internal/base/testwait"
	"barnabas/kafkatest"
)

func TestMain(m *testing.M) {
	testrun.Tune()
	// The clock of the backtracking regular expression engine stops by itself after a while.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/dlclark/regexp2/v2.runClock"))
}

// longTimeoutMs is longer than any wait of a test. With it, the expiry of a session, a lock or a
// transaction cannot stand in for a request that the client has failed to send.
const longTimeoutMs = "600000"

// maxLinger is the greatest linger.ms that franz-go accepts.
const maxLinger = time.Minute

// beforeMaxLinger returns a context that ends before a batch has lingered for maxLinger.
func beforeMaxLinger(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), maxLinger-5*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// with are properties of a client of the node.
func with(node *kafkatest.Node, pairs ...string) client.Properties {
	p := client.Properties{"bootstrap.servers": node.Addr()}
	for i := 0; i < len(pairs); i += 2 {
		p[pairs[i]] = pairs[i+1]
	}
	return p
}

func newProducer(t testing.TB, p client.Properties) *client.Producer {
	t.Helper()
	producer, err := client.NewProducer(p)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { producer.Close() })
	return producer
}

// write writes values to a topic, one after the other.
func write(t testing.TB, node *kafkatest.Node, topic string, values ...string) {
	t.Helper()
	producer := newProducer(t, with(node))
	for i, v := range values {
		producer.Send(testwait.Context(t), client.ProducerRecord{Topic: topic, Partition: new(int32(0)), Key: []byte(fmt.Sprint(i)), Value: []byte(v)}, nil)
	}
	if err := producer.Close(); err != nil {
		t.Fatal(err)
	}
}

// errorIs fails the test unless err is as wanted.
func errorIs(t testing.TB, err error, is func(error) bool, what string) {
	t.Helper()
	if err == nil || !is(err) {
		t.Fatalf("want %s, got %v", what, err)
	}
}

func newAdmin(t testing.TB, node *kafkatest.Node) *client.Admin {
	t.Helper()
	admin, err := client.NewAdmin(with(node))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { admin.Close() })
	return admin
}
