package httpsink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/convert/jsonvalue"
)

const (
	// maxSleep is the longest wait within Put. The worker does a longer one, and polls meanwhile.
	maxSleep = 5 * time.Second
	// checkpointInterval is how long a commit counts as the group's confirmation of the partitions.
	checkpointInterval = 2 * time.Second
	// maxQuoteBytes limits what an error quotes of a response.
	maxQuoteBytes = 300
)

var errSlow = errors.New("the requests for the last poll's records take long; the task continues after polling Kafka")

// sink is a running task. Only the task's goroutine uses it.
type sink struct {
	*connector
	task     connect.SinkTask
	api      *endpoint
	session  *login
	reports  *reporter
	encoder  jsonvalue.Encoder
	lastSure time.Time // when the group last confirmed the partitions

	// records are those of the unfinished Put, and queue has its batches that are not done.
	records []connect.Record
	queue   []batch
	// attempts is about the first batch of the queue.
	attempts attempts
	refused  refusals

	masker masker
	// provided holds the parts of the address and the headers that come from config providers.
	provided []string
	// warned holds the warnings that are logged only once.
	warned map[string]bool
}

// attempts is the history of a request.
type attempts struct {
	// failures counts the latest responses that had the outcome last.
	failures int
	last     outcome
	cause    error
	// renewed is set once a 401 or 403 has led to a new token.
	renewed   bool
	notBefore time.Time
}

// OpenSink implements connect.SinkConnector.
func (c *connector) OpenSink(ctx context.Context, task connect.SinkTask) (_ connect.Sink, err error) {
	s := &sink{connector: c, task: task, lastSure: c.now(), warned: map[string]bool{}}
	s.refused = refusals{limit: c.maxBadRecords, first: client.Offsets{}}
	s.encoder.NumericDecimals = c.body.decimals == "NUMERIC"
	s.provided = s.providedParts()
	c.warnAboutTLS(task.Log())
	s.api, err = c.connection.open(c.address.origin)
	if err != nil {
		return nil, err
	}
	s.session, err = c.login.open(&c.connection)
	if err != nil {
		return nil, err
	}
	s.reports, err = c.reporter.open(ctx, task)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Put implements connect.Sink.
func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	deadline := s.now().Add(s.putTime)
	if len(s.queue) == 0 { // Otherwise the worker repeats the call with the same records.
		s.take(records)
	}
	for len(s.queue) > 0 {
		if err := s.await(ctx, deadline); err != nil {
			return err
		}
		if err := s.sendFirst(ctx); err != nil {
			return err
		}
	}
	clear(s.records)
	s.records = s.records[:0]
	s.queue = nil
	return nil
}

func (s *sink) take(records []connect.Record) {
	s.records = append(s.records[:0], records...)
	s.queue = s.divide(s.records, &s.encoder)
	for i := range records {
		if r := &records[i]; s.onNull == "log" && s.skips(r) {
			s.task.Log().Info("a tombstone was skipped", "topic", r.Origin.Topic, "partition", r.Origin.Partition, "offset", r.Origin.Offset)
		}
	}
}

// await returns nil when the next request is due, or connect.Retry if the worker should poll first (invariant 5).
func (s *sink) await(ctx context.Context, deadline time.Time) error {
	now := s.now()
	wait := max(s.attempts.notBefore.Sub(now), 0)
	if wait > maxSleep || now.Add(wait).After(deadline) {
		if s.attempts.cause == nil {
			return connect.Retry(errSlow)
		}
		return connect.Retry(s.attempts.cause)
	}
	if wait > 0 {
		s.sleep(ctx, wait)
	}
	return ctx.Err()
}

// sendFirst makes one attempt at the first batch.
func (s *sink) sendFirst(ctx context.Context) error {
	b := &s.queue[0]
	if connect.IsFatal(b.fault) {
		return b.fault
	}
	if b.fault != nil {
		return s.refuse(ctx, failure{cause: b.fault})
	}
	if got, err := s.session.renew(ctx, s.now()); err != nil {
		mayPass := got.status == 0 || classifyFixed(got.status) == serverFault || errors.Is(err, errNotJSON)
		err = errors.New(s.hide(err.Error())) // it may quote a malformed response
		if mayPass {
			return s.repeat(serverFault, got, err)
		}
		return connect.Fatal(err)
	}
	out := s.request(b)
	if err := s.checkpoint(ctx); err != nil {
		return err
	}
	got, err := s.api.exchange(ctx, out)
	if err != nil {
		return s.repeat(serverFault, got, errors.New(s.hide(err.Error())))
	}
	result := s.classify(b.method, got.status)
	if result == delivered {
		s.accept(ctx, b, got)
		return nil
	}
	return s.handleFailure(ctx, result, out, got)
}

// accept finishes the first batch, which has been delivered.
func (s *sink) accept(ctx context.Context, b *batch, got response) {
	if s.reports.results.name != "" {
		s.reports.reportResults(ctx, s.records, b.items, s.hideInBody(got.body, nil))
	}
	if classifyFixed(got.status) == delivered {
		s.refused.reset()
	} else { // A delete has found nothing, as it would at a wrong address.
		s.warnOnce("a DELETE request has found nothing, which counts as delivered; if the resource exists, check http.api.url")
		s.refused.hold(&s.records[b.items[0].index])
	}
	s.advance()
}

func (s *sink) warnOnce(message string) {
	if !s.warned[message] {
		s.warned[message] = true
		s.task.Log().Warn(message)
	}
}

// checkFormat warns if Java's text of a struct or a map is declared to be JSON.
func (s *sink) checkFormat(b *batch, contentType string) {
	kind := s.records[b.items[0].index].Value.Type()
	if (kind == connect.Struct || kind == connect.Map) && s.body.format == "string" && len(s.body.replacements) == 0 && strings.Contains(contentType, "json") {
		s.warnOnce("the Content-Type is JSON, but a struct or a map is sent as text such as {a=1}; set request.body.format=json")
	}
}

func (s *sink) request(b *batch) request {
	out := request{method: b.method, target: b.target, header: headerOf(b.headers)}
	if b.method != http.MethodDelete {
		out.body = s.body.join(b.items)
		s.checkFormat(b, out.header.Get("Content-Type"))
		if out.header["Content-Type"] == nil {
			out.header.Set("Content-Type", s.body.contentType())
		}
	}
	if s.session.scheme != "" {
		out.header.Set("Authorization", s.session.scheme+" "+s.session.credentials)
	}
	return out
}

// handleFailure decides what follows a response that is no success.
func (s *sink) handleFailure(ctx context.Context, result outcome, out request, got response) error {
	content := s.hideInBody(got.body, s.address.secrets())
	cause := s.api.describe(got.status)
	if content != "" {
		cause = fmt.Errorf("%w: %q", cause, content[:min(len(content), maxQuoteBytes)])
	}
	if refusesLogin(got.status) && s.session.discardToken() && !s.attempts.renewed {
		s.attempts.renewed = true
		s.postpone(got, 0, cause)
		return nil
	}
	if result == recordFault && len(s.queue[0].items) > 1 {
		s.split()
		s.postpone(got, 0, cause)
		return nil
	}
	if s.retries.repeats(got.status) && (result == serverFault || s.attempts.failuresOf(result) < s.retries.limit) {
		return s.repeat(result, got, cause)
	}
	if result != recordFault {
		return connect.Fatal(cause)
	}
	payload := s.masker.hide(string(out.body), s.credentials()) // batch.prefix may have a token
	payload = payload[:min(len(payload), maxResponseBytes)]
	err := s.refuse(ctx, failure{cause: cause, status: got.status, server: s.api.name, payload: payload, content: content})
	s.postpone(got, 0, cause)
	return err
}

func (a *attempts) failuresOf(result outcome) int {
	if a.last != result {
		return 0
	}
	return a.failures
}

// repeat schedules another attempt. Beyond max.retries it returns connect.Retry, which shows the cause in the task's status.
func (s *sink) repeat(result outcome, got response, cause error) error {
	a := &s.attempts
	a.failures = a.failuresOf(result) + 1
	a.last = result
	s.postpone(got, s.retries.delay(a.failures), cause)
	if a.failures == 1 {
		s.task.Log().Warn("a request failed and will be repeated", "error", cause)
	}
	if a.failures > s.retries.limit {
		return connect.Retry(cause)
	}
	return nil
}

// postpone delays the next request by a back-off or by the response's Retry-After, whichever is longer.
func (s *sink) postpone(got response, backoff time.Duration, cause error) {
	now := s.now()
	if wait := max(backoff, s.retries.retryAfter(got.header, now)); wait > 0 {
		s.attempts.notBefore = now.Add(wait)
		s.attempts.cause = cause
	}
}

// split replaces the first batch by its halves, to find the records that the server refuses.
func (s *sink) split() {
	first := &s.queue[0]
	half := len(first.items) / 2
	second := batch{route: first.route, items: first.items[half:]}
	first.items = first.items[:half]
	s.queue = slices.Insert(s.queue, 1, second)
	s.attempts = attempts{}
}

// advance removes the first batch, which is done.
func (s *sink) advance() {
	s.queue[0] = batch{}
	s.queue = s.queue[1:]
	s.attempts = attempts{}
}

// dropCounter is the worker's private hook for records that a sink skips without Task.Reject.
type dropCounter interface {
	NoteDropped(record *connect.Record, cause error)
}

// refuse treats the only record of the first batch as behavior.on.error says. With errors.tolerance=all
// the worker always gets it, so that it reaches the dead letter queue.
func (s *sink) refuse(ctx context.Context, f failure) error {
	r := &s.records[s.queue[0].items[0].index]
	if !errors.Is(f.cause, errTombstone) {
		if err := s.refused.add(r, f.cause); err != nil {
			return errors.Join(err, s.commit(ctx))
		}
	}
	s.reports.reportError(ctx, r, f)
	if s.onError == "log" {
		s.task.Log().Warn("a record was not delivered", "topic", r.Origin.Topic, "partition", r.Origin.Partition, "offset", r.Origin.Offset, "error", f.cause)
	}
	if s.onError == "fail" || s.tolerant {
		if err := s.task.Reject(ctx, r, f.cause); err != nil {
			return errors.Join(err, s.commit(ctx)) // so that a restart begins with this record
		}
	} else if counter, ok := s.task.(dropCounter); ok {
		counter.NoteDropped(r, f.cause)
	}
	s.advance()
	return nil
}

// progress returns, for the partitions of the unfinished Put, the offset of the first record that is not done.
// It is never after an offset that s.refused holds.
func (s *sink) progress() client.Offsets {
	offsets := client.Offsets{}
	for _, r := range s.records {
		offsets[partitionOf(r.Origin)] = client.At(r.Origin.Offset + 1)
	}
	maps.Copy(offsets, s.refused.first)
	for _, b := range s.queue {
		for _, one := range b.items {
			origin := s.records[one.index].Origin
			if partition := partitionOf(origin); origin.Offset < offsets[partition].Offset {
				offsets[partition] = client.At(origin.Offset)
			}
		}
	}
	return offsets
}

func partitionOf(r *client.Record) client.TopicPartition {
	return client.TopicPartition{Topic: r.Topic, Partition: r.Partition}
}

// checkpoint commits if the last commit is old. The commit fails in a task that has lost its partitions,
// which would otherwise overwrite what its successor has sent (invariant 6).
func (s *sink) checkpoint(ctx context.Context) error {
	if s.now().Sub(s.lastSure) < checkpointInterval {
		return nil
	}
	if err := s.reports.flush(ctx); err != nil {
		return err
	}
	began := s.now()
	if err := s.task.Commit(ctx, s.progress()); err != nil {
		return connect.Retry(err) // The worker's next poll completes a rebalance, or closes the sink.
	}
	s.lastSure = began
	return nil
}

// commit commits what is done.
func (s *sink) commit(ctx context.Context) error {
	if err := s.reports.flush(ctx); err != nil {
		return err
	}
	return s.task.Commit(ctx, s.progress())
}

// Flush implements connect.Sink. It includes the progress of an unfinished Put, or it would undo a checkpoint.
func (s *sink) Flush(ctx context.Context, read client.Offsets) (client.Offsets, error) {
	if err := s.reports.flush(ctx); err != nil {
		return nil, err
	}
	durable := client.Offsets{}
	maps.Copy(durable, read)
	maps.Copy(durable, s.progress())
	return durable, nil
}

// Close implements connect.Sink.
func (s *sink) Close() error {
	s.reports.close()
	s.api.client.CloseIdleConnections()
	if s.session.issuer != nil {
		s.session.issuer.client.CloseIdleConnections()
	}
	return nil
}
