package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/test/chaos/history"
)

// NewClient is a client of the brokers at addresses that are separated by commas.
func NewClient(addresses string, options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(addresses, ",")...), quickMetadata())...)
}

// quickMetadata lets a client find a new leader before the next fault.
func quickMetadata() kgo.Opt { return kgo.MetadataMinAge(100 * time.Millisecond) }

// payload is what a record's value says of itself.
type payload struct {
	ID     string            `json:"id"`
	Origin *history.Position `json:"origin,omitempty"`
}

func value(p payload) []byte {
	b, err := json.Marshal(p)
	if err != nil {
		panic(err)
	}
	return b
}

// seen is a record as it was read.
func seen(r *kgo.Record) (history.Record, error) {
	var p payload
	if err := json.Unmarshal(r.Value, &p); err != nil {
		return history.Record{}, fmt.Errorf("value of %s-%d@%d: %w", r.Topic, r.Partition, r.Offset, err)
	}
	return history.Record{Position: position(r), ID: p.ID, Origin: p.Origin}, nil
}

func position(r *kgo.Record) history.Position {
	return history.Position{Topic: r.Topic, Index: r.Partition, Offset: r.Offset}
}

// Sleep returns after d, or earlier if the context ends.
func Sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}
