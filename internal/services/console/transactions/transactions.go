// Package transactions serves the console's pages about open and hanging transactions.
package transactions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/services/console/backend"
)

const (
	// maxSorted is the most transactions that are sorted by age. More are sorted by id, so that
	// only one page has to be described.
	maxSorted = 5000
	// leaderTimeout bounds the wait for the leaders of a transaction's partitions.
	leaderTimeout = 3 * time.Second
)

// Routes returns the routes below /api/transactions.
func Routes() []backend.Route {
	return []backend.Route{
		{Method: "GET", Path: "/api/transactions", Summary: "List open transactions, or with all=true all transactional ids", Response: backend.Paged[Transaction]{}, Handle: list,
			Params: backend.PageParams(httpd.Param{Name: "q", Type: "string"}, httpd.Param{Name: "topic", Type: "string", Description: "Only the open transactions that include this topic."},
				httpd.Param{Name: "all", Type: "boolean"})},
		{Method: "GET", Path: "/api/transactions/describe", Summary: "Describe the transactional id in the parameter id", Response: Transaction{}, Handle: describe,
			Params: []httpd.Param{{Name: "id", Type: "string", Required: true}}},
		{Method: "POST", Path: "/api/transactions/abort", Summary: "Abort a transaction and fence its producer", Change: "AbortTransaction", Body: Abort{}, Handle: backend.WithBody(abort)},
		{Method: "GET", Path: "/api/transactions/hanging", Summary: "Search for hanging transactions", Response: Search{}, Handle: findHanging,
			Params: []httpd.Param{{Name: "topic", Type: "string"}, {Name: "minutes", Type: "integer", Description: "The least time since the producer's last record."}}},
		{Method: "POST", Path: "/api/transactions/hanging/abort", Summary: "Abort a hanging transaction", Change: "AbortHangingTransaction", Body: Hanging{}, Handle: backend.WithBody(abortHanging)},
	}
}

// Transaction is the state of a transactional id.
type Transaction struct {
	backend.Partial
	ID             string `json:"id"`
	State          string `json:"state"`
	ProducerID     int64  `json:"producerId"`
	ProducerEpoch  int16  `json:"producerEpoch"`
	Coordinator    int32  `json:"coordinator"`
	TimeoutMs      int64  `json:"timeoutMs"`
	StartedMs      int64  `json:"startedMs"` // 0 unless a transaction is open
	OpenMs         int64  `json:"openMs"`
	PartitionCount int    `json:"partitionCount"`
	// Partitions is left out of a list.
	Partitions []Partition `json:"partitions,omitempty"`
	// Basis identifies the transaction among those of its id.
	Basis backend.Basis `json:"basis"`

	topics []string
}

// Partition is a partition in a transaction. The offsets are null if the transaction has no record
// there, or the user may not read the topic.
type Partition struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	FirstOffset *int64 `json:"firstOffset"`
	End         *int64 `json:"end"`
}

func openStates() []string {
	return []string{"Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"}
}

func transactionOf(d client.TransactionDescription) Transaction {
	t := Transaction{ID: d.TransactionalID, State: d.State, ProducerID: d.ProducerID, ProducerEpoch: d.ProducerEpoch,
		Coordinator: d.Coordinator, TimeoutMs: d.Timeout.Milliseconds(), PartitionCount: len(d.Partitions)}
	t.Basis = backend.BasisOf([]any{d.ProducerID, d.ProducerEpoch, d.State, d.Started.UnixMilli()})
	for _, p := range d.Partitions {
		t.topics = append(t.topics, p.Topic)
	}
	if !d.Started.IsZero() && slices.Contains(openStates(), d.State) {
		t.StartedMs = d.Started.UnixMilli()
		t.OpenMs = max(0, time.Since(d.Started).Milliseconds())
	}
	return t
}

// list takes the parameters q (part of an id), topic, all, offset and limit. The oldest comes first.
func list(r *backend.Request) (any, error) {
	var missing backend.Partial
	ids, err := listIDs(r, &missing)
	if err != nil {
		return nil, err
	}
	topic := r.Query("topic")
	if len(ids) > maxSorted && topic == "" {
		page, err := backend.Page(r, ids)
		if err != nil {
			return nil, err
		}
		rows := describeAll(r, page.Rows, &missing)
		return backend.Paged[Transaction]{Partial: missing, Rows: rows, Total: page.Total}, nil
	}
	if len(ids) > maxSorted {
		missing.Lacks(fmt.Sprintf("the topics of %d transactions", len(ids)-maxSorted), errors.New("there are too many; search for a part of the id"))
		ids = ids[:maxSorted]
	}
	rows := slices.DeleteFunc(describeAll(r, ids, &missing), func(t Transaction) bool { return topic != "" && !slices.Contains(t.topics, topic) })
	sorting.SortStableFunc(rows, func(a, b Transaction) int { return cmp.Compare(uint64(a.StartedMs-1), uint64(b.StartedMs-1)) }) // 0 last
	page, err := backend.Page(r, rows)
	page.Partial = missing
	return page, err
}

// listIDs returns the ids that match the request, sorted. Only an open transaction has topics.
func listIDs(r *backend.Request, missing *backend.Partial) ([]string, error) {
	var filter client.TransactionFilter
	if !r.Flag("all") || r.Query("topic") != "" {
		filter.States = openStates()
	}
	metadata, err := backend.Metadata(r)
	if err != nil {
		return nil, err
	}
	missing.LacksCoordinators(metadata, kafka.TransactionStateTopic, "transactions")
	listed, err := r.Admin.ListTransactions(r.Context(), filter)
	if err != nil && len(listed) == 0 {
		return nil, err
	} else if err != nil {
		missing.Lacks("the transactions of some brokers", err)
	}
	ids := []string{}
	for _, l := range listed {
		if strings.Contains(strings.ToLower(l.TransactionalID), strings.ToLower(r.Query("q"))) {
			ids = append(ids, l.TransactionalID)
		}
	}
	sorting.Sort(ids)
	return ids, nil
}

func describeAll(r *backend.Request, ids []string, missing *backend.Partial) []Transaction {
	described, err := r.Admin.DescribeTransactions(r.Context(), ids...)
	rows := []Transaction{}
	for _, id := range ids {
		if d, ok := described[id]; ok {
			rows = append(rows, transactionOf(d))
		}
	}
	if err := adminops.ErrorOtherThan(err, kerr.TransactionalIDNotFound); err != nil {
		missing.Lacks(phrase.Counted(len(ids)-len(rows), "transaction"), err)
	}
	return rows
}

func describeOne(r *backend.Request, id string) (client.TransactionDescription, error) {
	described, err := r.Admin.DescribeTransactions(r.Context(), id)
	if err != nil && adminops.ErrorOtherThan(err, kerr.TransactionalIDNotFound) == nil {
		err = httpd.Errorf(404, "There is no transactional id %q. An unused id expires after transactional.id.expiration.ms.", id)
	}
	return described[id], err
}

func describe(r *backend.Request) (any, error) {
	d, err := describeOne(r, r.Query("id"))
	if err != nil {
		return nil, err
	}
	t := transactionOf(d)
	ctx, cancel := context.WithTimeout(r.Context(), leaderTimeout)
	defer cancel()
	producers, err := r.Admin.DescribeProducers(ctx, d.Partitions...)
	if err != nil {
		t.Lacks("the first offset in some partitions", adminops.ErrorOtherThan(err))
	}
	ends, err := r.Admin.ListOffsets(ctx, client.LatestOffset, d.Partitions...)
	if err != nil {
		t.Lacks("the end of some partitions", adminops.ErrorOtherThan(err))
	}
	firsts := map[client.TopicPartition]*int64{}
	for _, p := range producers {
		if p.ProducerID == d.ProducerID && p.TransactionStart >= 0 {
			firsts[p.TopicPartition] = &p.TransactionStart
		}
	}
	for _, p := range d.Partitions {
		row := Partition{Topic: p.Topic, Partition: p.Partition, FirstOffset: firsts[p], End: backend.Optional(ends, p)}
		t.Partitions = append(t.Partitions, row)
	}
	return t, nil
}

// Abort names the transaction that the user saw. If it has ended, the producer is left alone.
type Abort struct {
	ID        string `json:"id" openapi:"required"`
	StartedMs int64  `json:"startedMs" openapi:"required"`
}

func abort(r *backend.Request, body Abort) (any, error) {
	r.Resource = "TRANSACTIONAL_ID:" + body.ID
	d, err := describeOne(r, body.ID)
	if err != nil {
		return nil, err
	}
	if err := r.Require(transactionOf(d).Basis, "The transaction of "+body.ID); err != nil {
		return nil, err
	}
	if d.State != "Ongoing" || d.Started.UnixMilli() != body.StartedMs {
		return nil, httpd.Errorf(409, "The transaction has ended in the meantime. Its producer was not fenced.")
	}
	return nil, r.Admin.FenceProducers(r.Context(), body.ID)
}
