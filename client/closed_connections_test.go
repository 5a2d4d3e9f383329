package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// loseResponse lets the node handle the next request of a kind, calls then, and closes the connection.
func (p *tap) loseResponse(key kmsg.Key, then func()) {
	p.once(key, func(_ kmsg.Request, forward func() kmsg.Response) kmsg.Response {
		forward()
		then()
		return nil
	})
}

func (p *tap) beginOutage() { p.outage.Store(12) }

// failingDialer connects to a tap, after it has failed a number of times.
type failingDialer struct {
	tap      *tap
	err      error
	failures atomic.Int32
}

func (d *failingDialer) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	if d.failures.Add(-1) >= 0 {
		return nil, d.err
	}
	return new(net.Dialer).DialContext(ctx, network, d.tap.listener.Addr().String())
}

func (p *tap) plainClient(d *failingDialer) *kgo.Client {
	d.tap = p
	engine, _, err := client.New(client.ForProducer, p.properties(nil), kgo.Dialer(d.dial))
	noFailure(p.t, err)
	p.t.Cleanup(engine.Close)
	return engine
}

// logBuffer collects the warnings of a client.
type logBuffer struct{ testwait.Log }

func (b *logBuffer) count(text string) int {
	return strings.Count(b.String(), text)
}

func (b *logBuffer) option() client.Option {
	return client.Logger(slog.New(slog.NewTextHandler(b, nil)))
}

func TestProducerRetriesWhileAProxyClosesConnections(t *testing.T) {
	t.Parallel()
	for _, lost := range []kmsg.Key{kmsg.InitProducerID, kmsg.Produce} {
		node := testnode.Start(t, kafkatest.Topic("a", 1))
		proxy := newTap(t, node)
		producer := proxy.producer()
		proxy.loseResponse(lost, proxy.beginOutage)
		noFailure(t, sendOne(t, producer, "1"), sendOne(t, producer, "2"))
		expectEqual(t, "records after a lost response to "+lost.Name(), committedValues(t, node, 2), "12")
	}
}

func TestPlainClientRetriesClosedConnectionsOnlyAfterAResponse(t *testing.T) {
	t.Parallel()
	proxy := newTap(t, testnode.Start(t))
	handshake := &failingDialer{err: io.EOF} // what a TLS dialer returns
	engine := proxy.plainClient(handshake)
	request := func() error {
		_, err := kmsg.NewPtrMetadataRequest().RequestWith(testwait.Context(t), engine)
		return err
	}
	wantHint := func(hint string) {
		t.Helper()
		errorIs(t, request(), func(err error) bool { return strings.Contains(fmt.Sprint(err), hint) }, hint)
	}
	handshake.failures.Store(1000)
	wantHint("is TLS misconfigured")
	handshake.failures.Store(0)
	proxy.outage.Store(1000)
	wantHint("is TLS missing?")
	proxy.outage.Store(0)
	proxy.handle(kmsg.Metadata, func(kmsg.Request, func() kmsg.Response) kmsg.Response { return nil })
	wantHint("is SASL missing?")
	wantHint("is SASL missing?") // the response to ApiVersions does not count
	proxy.handle(kmsg.Metadata, nil)
	noFailure(t, request())

	proxy.beginOutage()
	noFailure(t, request())
	proxy.loseResponse(kmsg.Metadata, func() { proxy.loseResponse(kmsg.Metadata, func() {}) })
	noFailure(t, request())
	proxy.loseResponse(kmsg.Metadata, func() { handshake.failures.Store(2) })
	if err := request(); err != nil && strings.Contains(err.Error(), "is TLS") { // it may fail like a refused connection
		t.Errorf("a closed handshake is blamed on the settings: %v", err)
	}
}

func TestEndOfTransactionIsRepeatedUntilItsOutcomeIsKnown(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	proxy := newTap(t, node)
	dialer := &failingDialer{tap: proxy, err: errors.New("an error that franz-go does not retry")}
	producer, err := client.NewProducer(proxy.properties([]string{"transactional.id", "t"}), new(logBuffer).option(), client.EngineOption(kgo.Dialer(dialer.dial)))
	noFailure(t, err)
	defer func() { noFailure(t, producer.Close()) }()
	noFailure(t, producer.InitTransactions(testwait.Context(t)))
	errWork := errors.New("the work failed")
	for _, fault := range []func(){proxy.beginOutage, func() { dialer.failures.Store(2) }} {
		proxy.loseResponse(kmsg.EndTxn, fault)
		err := producer.InTransaction(testwait.Context(t), func() error { return errors.Join(sendOne(t, producer, "x"), errWork) })
		expectEqual(t, "the error of an aborted transaction", fmt.Sprint(err), errWork.Error())
		proxy.loseResponse(kmsg.EndTxn, fault)
		noFailure(t, producer.InTransaction(testwait.Context(t), func() error { return sendOne(t, producer, "v") }))
	}
	expectEqual(t, "committed records", committedValues(t, node, 2), "vv")
}

func TestFailedEndOfTransactionIsAbortableOnlyIfTheCoordinatorSaysSo(t *testing.T) {
	t.Parallel()
	proxy := newTap(t, testnode.Start(t, kafkatest.Topic("a", 1)))
	reject := func(code *kerr.Error) {
		proxy.once(kmsg.EndTxn, responding(func(r *kmsg.EndTxnResponse) { r.ErrorCode = code.Code }))
	}
	begin := func(id string) *client.Producer {
		producer := proxy.producer("transactional.id", id)
		noFailure(t, producer.InitTransactions(testwait.Context(t)), producer.BeginTransaction(), sendOne(t, producer, "v"))
		return producer
	}

	producer := begin("login")
	proxy.loseResponse(kmsg.EndTxn, func() { reject(kerr.SaslAuthenticationFailed) })
	errorIs(t, producer.CommitTransaction(testwait.Context(t)), client.IsFatal, "fatal: the first attempt has committed")

	producer = begin("commit")
	reject(kerr.TransactionAbortable)
	errorIs(t, producer.CommitTransaction(testwait.Context(t)), client.IsAbortable, "abortable")
	noFailure(t, producer.AbortTransaction(testwait.Context(t)), producer.BeginTransaction())

	producer = begin("abort")
	reject(kerr.InvalidRequest)
	errorIs(t, producer.AbortTransaction(testwait.Context(t)), client.IsFatal, "fatal: another abort would fail too")
}

func TestRepeatedConnectionWarningsAreLimited(t *testing.T) {
	t.Parallel()
	proxy := newTap(t, testnode.Start(t))
	dialer := &failingDialer{tap: proxy, err: &net.OpError{Op: "dial", Err: errors.New("refused")}}
	dialer.failures.Store(5)
	log := new(logBuffer)
	admin, err := client.NewAdmin(proxy.properties(nil), log.option(), client.EngineOption(kgo.Dialer(dialer.dial)))
	noFailure(t, err)
	defer func() { noFailure(t, admin.Close()) }()
	testwait.Until(t, "a response", func() bool {
		_, err := admin.Engine().BrokerMetadata(testwait.Context(t))
		return err == nil
	})
	if n := log.count("unable to open connection"); n < 1 || n > 2 { // two if the machine stalls
		t.Errorf("%d warnings about 5 refused connections", n)
	}
}
