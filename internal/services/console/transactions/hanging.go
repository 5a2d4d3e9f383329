package transactions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

const (
	// maxSearched bounds the partitions of one search, and maxHanging its results.
	maxSearched = 50000
	maxHanging  = 500
	// defaultIdleMinutes is the default of transaction.max.timeout.ms.
	defaultIdleMinutes = 15
)

var errNoLeader = errors.New("there is no leader")

// Hanging is a transaction that is open in a partition and that no coordinator knows.
type Hanging struct {
	Topic       string `json:"topic" openapi:"required"`
	Partition   int32  `json:"partition" openapi:"required"`
	ProducerID  int64  `json:"producerId" openapi:"required"`
	FirstOffset int64  `json:"firstOffset" openapi:"required"`
	IdleMs      int64  `json:"idleMs"`
}

// Search is the result of a search for hanging transactions.
type Search struct {
	backend.Partial
	Rows     []Hanging `json:"rows"`
	Searched int       `json:"searched"` // partitions
	// Skipped counts partitions that have no leader or that the user may not read.
	Skipped int `json:"skipped"`
	// Unconfirmed is set if the rows may be live transactions. They cannot be aborted then, and Partial says why.
	Unconfirmed bool `json:"unconfirmed"`
}

// findHanging takes the parameters topic and minutes, the least time since the producer's last record.
func findHanging(r *backend.Request) (any, error) {
	minutes, err := r.QueryInt("minutes", defaultIdleMinutes)
	if err != nil {
		return nil, err
	}
	partitions, leaderless, err := partitionsToSearch(r, r.Query("topic"))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), 3*leaderTimeout)
	defer cancel()
	producers, err := r.Admin.DescribeProducers(ctx, partitions...)
	var failed []error
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		failed = joined.Unwrap()
	}
	if _, ofPartitions := errors.AsType[*client.ResourceError](err); err != nil && !ofPartitions {
		return nil, err
	}
	cause := cmp.Or(cmp.Or(failed...), errNoLeader)
	open, err := findSuspects(r, slices.DeleteFunc(producers, func(p client.ProducerState) bool {
		return p.TransactionStart < 0 || time.Since(p.LastTimestamp).Minutes() < float64(minutes)
	}))
	found := Search{Rows: []Hanging{}, Searched: len(partitions) - len(failed), Skipped: leaderless + len(failed)}
	if found.Skipped > 0 {
		found.Lacks("the producers of "+phrase.Counted(found.Skipped, "partition"), cause)
	}
	if open.doubt != nil && len(open.producers) > 0 {
		found.Unconfirmed = true
		found.Lacks("all that the coordinators know", open.doubt)
	}
	if len(open.producers) > maxHanging {
		found.Lacks(fmt.Sprintf("more than %d of %d transactions", maxHanging, len(open.producers)), errors.New("that is the limit of one search"))
	}
	for _, p := range open.producers[:min(len(open.producers), maxHanging)] {
		found.Rows = append(found.Rows, Hanging{
			Topic:       p.Topic,
			Partition:   p.Partition,
			ProducerID:  p.ProducerID,
			FirstOffset: p.TransactionStart,
			IdleMs:      time.Since(p.LastTimestamp).Milliseconds(),
		})
	}
	return found, err
}

func partitionsToSearch(r *backend.Request, topic string) (partitions []client.TopicPartition, leaderless int, err error) {
	metadata, err := backend.Metadata(r)
	if err != nil {
		return nil, 0, err
	}
	for _, t := range metadata.Topics {
		if topic != "" && topic != *t.Topic {
			continue
		}
		for _, p := range t.Partitions {
			if p.Leader < 0 {
				leaderless++
			} else {
				partitions = append(partitions, client.TopicPartition{Topic: *t.Topic, Partition: p.Partition})
			}
		}
	}
	switch {
	case topic != "" && len(partitions)+leaderless == 0:
		return nil, 0, httpd.Errorf(404, "There is no topic %q.", topic)
	case len(partitions) > maxSearched:
		return nil, 0, httpd.Errorf(400, "A search covers at most %d partitions. Name a topic.", maxSearched)
	}
	return partitions, leaderless, nil
}

// abortHanging checks again that no coordinator knows the transaction: a marker in one partition
// of a live transaction would break its atomicity.
func abortHanging(r *backend.Request, h Hanging) (any, error) {
	r.Resource = "TOPIC:" + h.Topic
	producers, err := r.Admin.DescribeProducers(r.Context(), client.TopicPartition{Topic: h.Topic, Partition: h.Partition})
	if err != nil {
		return nil, err
	}
	open, err := findSuspects(r, slices.DeleteFunc(producers, func(p client.ProducerState) bool {
		return p.ProducerID != h.ProducerID || p.TransactionStart != h.FirstOffset || p.TransactionStart < 0
	}))
	if err != nil {
		return nil, err
	}
	if len(open.producers) == 0 {
		return nil, httpd.Errorf(409, "The transaction does not hang: it has ended, or its coordinator knows it. Nothing was written.")
	}
	if open.doubt != nil {
		return nil, httpd.Errorf(409, "The transaction may be live, so nothing was written. %v", backend.HTTPError(open.doubt))
	}
	return nil, r.Admin.AbortTransaction(r.Context(), open.producers[0])
}
