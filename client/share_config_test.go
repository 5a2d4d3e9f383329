package client_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
)

// offlineShare are the properties of a share consumer that never connects.
func offlineShare(pairs ...string) client.Properties {
	return and(client.Properties{"bootstrap.servers": "127.0.0.1:1", "group.id": "g"}, pairs...)
}

func TestShareConsumerRefusesWhatItCannotHonor(t *testing.T) {
	for name, value := range map[string]string{
		"group.id":                   "",
		"auto.offset.reset":          "earliest",
		"isolation.level":            "read_committed",
		"enable.auto.commit":         "true",
		"group.protocol":             "consumer",
		"session.timeout.ms":         "10000",
		"share.acknowledgement.mode": "implicit",
		"share.acquire.mode":         "all",
		"max.poll.interval.ms":       "soon",
		"security.protocol":          "TLS",
	} {
		_, err := client.NewShareConsumer(offlineShare(name, value))
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s=%s: got %v, want an error that names the property", name, value, err)
		}
	}
	for name, option := range map[string]kgo.Opt{
		"ShareGroup":          kgo.ShareGroup("s"),
		"FetchIsolationLevel": kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		"ConsumeResetOffset":  kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	} {
		_, err := client.NewShareConsumer(offlineShare(), client.EngineOption(option))
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: got %v, want an error that names the option", name, err)
		}
	}
}

func TestShareConsumerNamesWhatHasNoEffect(t *testing.T) {
	var log logBuffer
	properties := offlineShare("max.partition.fetch.bytes", "1", "acks", "1", "share.acquire.mode", "record_limit", "share.acknowledgement.mode", "explicit")
	c, err := client.NewShareConsumer(properties, log.option(), client.ReportProgress(), client.EngineOption(kgo.MaxConcurrentFetches(1)))
	noFailure(t, err)
	noFailure(t, c.Close())
	for name, want := range map[string]int{"max.partition.fetch.bytes": 1, "acks": 1, "ReportProgress": 1, "MaxConcurrentFetches": 1, "share.a": 0, "group.id": 0} {
		if got := log.count(name); got != want {
			t.Errorf("the log names %s %d times, want %d", name, got, want)
		}
	}
}

func TestShareConsumerCallsOutOfOrder(t *testing.T) {
	c, err := client.NewShareConsumer(offlineShare())
	noFailure(t, err)
	_, unsubscribed := c.Poll(t.Context())
	for _, err := range []error{unsubscribed, c.Subscribe([]string{""}), new(client.ShareRecord).Accept(), c.Commit(t.Context(), new(client.ShareRecord))} {
		if !errors.Is(err, client.ErrIllegalState) {
			t.Errorf("got %v, want ErrIllegalState", err)
		}
	}
	noFailure(t, c.Commit(t.Context()), c.Close(), c.Close())
	_, closed := c.Poll(t.Context())
	for _, err := range []error{closed, c.Subscribe([]string{"t"}), c.Commit(t.Context())} {
		if !errors.Is(err, client.ErrClosed) {
			t.Errorf("got %v, want ErrClosed", err)
		}
	}
}
