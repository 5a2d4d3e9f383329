package release

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
)

// retry repeats a request while its broker is down or its error is retriable, as a consumer does.
// Each attempt has a new client, so that it looks up the coordinator again.
func retry(ctx context.Context, brokers []string, request func(*kadm.Client) error) error {
	var final error // of the attempt that is not repeated
	err := testwait.Poll(ctx, func() error {
		admin, err := kadm.NewOptClient(kgo.SeedBrokers(brokers...), kgo.AlwaysRetryEOF())
		if err != nil {
			final = err
			return nil
		}
		defer admin.Close()
		err = request(admin)
		_, unreachable := errors.AsType[*net.OpError](err)
		if unreachable || kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err) {
			return err
		}
		final = err
		return nil
	})
	return errors.Join(err, final)
}

// A node that stops also closes connections that have had no response yet, as Apache Kafka does.
// Without kgo.AlwaysRetryEOF, franz-go takes that for wrong security settings and gives up.
func TestRetryReconnectsAfterAnUnansweredConnection(t *testing.T) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	check(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	const wanted = 3
	connections := 0
	var server sync.WaitGroup
	server.Go(func() {
		defer cancel()
		for connections < wanted {
			if err := closeUnanswered(listener); err != nil {
				t.Errorf("server: %v", err)
				return
			}
			connections++
		}
	})
	err = retry(ctx, []string{listener.Addr().String()}, func(admin *kadm.Client) error {
		_, err := admin.BrokerMetadata(ctx)
		return err
	})
	check(t, listener.Close())
	server.Wait()
	if connections < wanted {
		t.Errorf("gave up after %d connections: %v", connections, err)
	}
}

// closeUnanswered ends the next connection. It reads the request, because a close with unread
// bytes would reach the client as a reset.
func closeUnanswered(listener *net.TCPListener) error {
	conn, err := listener.AcceptTCP()
	if err != nil {
		return err
	}
	closeErr := conn.CloseWrite()
	_, readErr := io.Copy(io.Discard, conn)
	return errors.Join(closeErr, readErr, conn.Close())
}
