package quorum

import (
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Limits of what other nodes can make this one keep.
const (
	maxQueuedRequests = 10_000
	maxHeldFetches    = 10_000 // a fetch beyond them is completed at once
	maxHold           = 30 * time.Second
)

// responseLimit bounds the bytes of one response. A first batch is sent whole anyway.
func responseLimit(asked int) int { return min(max(asked, 1), metalog.MaxBatchBytes) }

// incoming is a request of another node that has no response yet.
type incoming struct {
	msg      kmsg.Request
	listener string
	reply    func(kmsg.Response) // nil once it was called

	request raft.Request
	until   time.Time // when a held fetch is completed anyway
}

func (in *incoming) send(resp kmsg.Response) {
	if reply := in.reply; reply != nil {
		in.reply = nil
		reply(resp)
	}
}

func (in *incoming) respond(r raft.Response) { in.send(encodeResponse(in.msg, r, in.listener)) }

func (in *incoming) refuse(code kafka.ErrorCode) { in.send(ErrorResponse(in.msg, code)) }

// Handle serves Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch, FetchSnapshot,
// DescribeQuorum, AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter. listener is the name
// of the one that the request came to. Handle does not block. It calls reply exactly
// once, usually from the loop, so reply must not block either.
func (q *Quorum) Handle(req kmsg.Request, listener string, reply func(kmsg.Response)) {
	in := &incoming{msg: req, listener: listener, reply: reply}
	q.mu.Lock()
	queued := q.stopped == nil && len(q.requests) < maxQueuedRequests
	if queued {
		q.requests = append(q.requests, in)
	}
	q.mu.Unlock()
	if !queued {
		in.refuse(kafka.ErrBrokerNotAvailable)
		return
	}
	q.signal()
}

// serveRequests serves the requests that are queued now.
func (q *Quorum) serveRequests() error {
	q.mu.Lock()
	requests := q.requests
	q.requests = nil
	q.mu.Unlock()
	for i, in := range requests {
		err := q.serve(in)
		if err == nil {
			err = q.settle()
		}
		if err != nil {
			for _, in := range requests[i:] {
				in.refuse(kafka.ErrBrokerNotAvailable)
			}
			return err
		}
	}
	return nil
}

func (q *Quorum) serve(in *incoming) error {
	now := q.opts.Now()
	if req, ok := in.msg.(*kmsg.DescribeQuorumRequest); ok {
		in.send(q.describe(req, now))
		return nil
	}
	r, clusterID, ok := decodeRequest(in.msg)
	in.request = r
	switch {
	case clusterID != nil && *clusterID != q.opts.ClusterID:
		q.logRejected(in, kafka.ErrInconsistentClusterID, "cluster_id", fmt.Sprintf("%.64s", *clusterID))
		in.refuse(kafka.ErrInconsistentClusterID)
		return nil
	case !ok:
		q.logRejected(in, kafka.ErrInvalidRequest)
		in.refuse(kafka.ErrInvalidRequest)
		return nil
	case r.Kind == raft.AddVoter || r.Kind == raft.RemoveVoter:
		q.lastToken++
		q.changes[q.lastToken] = in
		q.machine.ChangeVoters(now, q.lastToken, r)
		return nil
	}
	if r.HighWatermark == math.MaxInt64 {
		// Before Fetch v18 the sender does not say which high watermark it knows.
		in.request.HighWatermark = q.machine.HighWatermark()
	}
	resp := q.machine.Handle(now, r)
	if err := q.applyAll(); err != nil {
		return err
	}
	if r.Kind == raft.FetchSnapshot && resp.Err == kafka.ErrNone {
		q.readChunkInto(&resp, r)
	}
	q.logRejected(in, resp.Err)
	if r.Kind != raft.Fetch {
		in.respond(resp)
		return nil
	}
	in.until = now.Add(min(r.Wait, maxHold))
	if r.Wait > 0 && len(q.held) < maxHeldFetches && !q.hasNews(in, resp) {
		q.held = append(q.held, in)
		return nil
	}
	q.completeFetch(in, resp)
	return nil
}

// logRejected logs a request that is refused for what it says. A stale epoch is normal
// after an election or a restart, so it is no warning.
func (q *Quorum) logRejected(in *incoming, code kafka.ErrorCode, args ...any) {
	level := slog.LevelWarn
	switch code {
	case kafka.ErrNone, kafka.ErrNotLeaderOrFollower, kafka.ErrRequestTimedOut, kafka.ErrBrokerNotAvailable:
		return
	case kafka.ErrFencedLeaderEpoch, kafka.ErrUnknownLeaderEpoch, kafka.ErrSnapshotNotFound:
		level = slog.LevelInfo
	}
	name := kmsg.NameForKey(in.msg.Key())
	q.logLimited(level, "rejected a quorum request", name+code.String(), append([]any{"request", name, "error", code.String(),
		"sender", in.request.From.String(), "request_epoch", in.request.Epoch, "epoch", q.machine.Epoch()}, args...)...)
}

// hasNews reports whether a fetch would return anything that its sender does not know.
func (q *Quorum) hasNews(in *incoming, resp raft.Response) bool {
	return !resp.ServesRecords() || in.request.Position.Offset < q.log.LogEnd() || in.request.HighWatermark < resp.HighWatermark
}

// completeFetch adds the records to a response and sends it. A failed read may be a lack
// of file descriptors, so it is not fatal; if it persists, the voters elect another leader.
func (q *Quorum) completeFetch(in *incoming, resp raft.Response) {
	if from, end := in.request.Position.Offset, q.log.LogEnd(); resp.ServesRecords() && from < end {
		raw, err := q.log.ReadVerified(from, responseLimit(in.request.MaxBytes))
		if err != nil {
			q.logLimited(slog.LevelError, "the metadata log cannot be read for a replica", "", "offset", from, "replica", in.request.From.ID, "error", err)
			resp.Err = kafka.ErrUnknownServerError
		}
		resp.Bytes = raw
	}
	out := encodeResponse(in.msg, resp, in.listener).(*kmsg.FetchResponse)
	out.Topics[0].Partitions[0].LogStartOffset = int64(q.log.LogStart())
	in.send(out)
}

// releaseFetches completes the held fetches that have news or have waited long enough.
func (q *Quorum) releaseFetches() {
	if len(q.held) == 0 {
		return
	}
	now := q.opts.Now()
	state := heldState{role: q.machine.Role(), epoch: q.machine.Epoch(), end: q.log.LogEnd(), highWatermark: q.machine.HighWatermark()}
	changed := state != q.heldAt
	q.heldAt = state
	for _, in := range q.held {
		expired := !now.Before(in.until)
		if !changed && !expired {
			continue
		}
		if resp := q.machine.FetchResult(in.request); expired || q.hasNews(in, resp) {
			q.completeFetch(in, resp)
		}
	}
	q.held = slices.DeleteFunc(q.held, func(in *incoming) bool { return in.reply == nil })
}

// heldState is what held fetches wait to change.
type heldState struct {
	role               raft.Role
	epoch              kafka.LeaderEpoch
	end, highWatermark kafka.Offset
}

// heldUntil returns the earlier of next and the time at which a held fetch expires.
func (q *Quorum) heldUntil(next time.Time) time.Time {
	for _, in := range q.held {
		if next.IsZero() || in.until.Before(next) {
			next = in.until
		}
	}
	return next
}

// refuseWaiting responds to every request that is left when the quorum ends.
func (q *Quorum) refuseWaiting() {
	q.mu.Lock()
	waiting := slices.Concat(q.held, q.requests)
	q.requests = nil
	q.inbox = nil
	q.mu.Unlock()
	for _, token := range sorting.Keys(q.changes) {
		waiting = append(waiting, q.changes[token])
	}
	q.held = nil
	for _, in := range waiting {
		in.refuse(kafka.ErrBrokerNotAvailable)
	}
}
