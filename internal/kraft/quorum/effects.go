package quorum

import (
	"errors"
	"log/slog"

	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// applyAll carries out the machine's effects, and those that they cause.
func (q *Quorum) applyAll() error {
	for effects := q.machine.Effects(); len(effects) > 0; effects = q.machine.Effects() {
		if err := q.apply(effects); err != nil {
			return err
		}
	}
	return q.storeRecovery()
}

// apply carries effects out in order.
func (q *Quorum) apply(effects []raft.Effect) error {
	if err := q.storeRecovery(); err != nil {
		return err
	}
	for i, e := range effects {
		var err error
		switch e := e.(type) {
		case raft.Persist:
			// The last of adjacent ones is enough (R1 of package raft): a sole voter
			// reaches leadership with one write instead of two or three.
			if i+1 < len(effects) {
				if _, again := effects[i+1].(raft.Persist); again {
					continue
				}
			}
			err = q.voter.Persist(e.State, q.log.Membership())
		case raft.Send:
			q.send(e)
		case raft.Reply:
			q.changes[e.Token].respond(e.Response)
			delete(q.changes, e.Token)
		case raft.AppendEpochStart:
			records := []metarec.ControlRecord{metalog.LeaderChangeRecord(e)}
			if e.WithVoters {
				records = append(records, metalog.KRaftVersionRecord(e.KRaftVersion), metalog.VotersRecord(e.VoterSet))
			}
			err = q.appendControl(records...)
		case raft.AppendVoters:
			err = q.appendControl(metalog.VotersRecord(e.Voters))
		case raft.Replicate:
			err = q.replicate(e.Batches)
		case raft.Truncate:
			err = q.log.Truncate(e.Offset, q.machine.LeaderID())
		case raft.StoreSnapshot:
			err = q.storeSnapshot(e)
		case raft.CompareBatch:
			err = q.compareCommittedBatch(e.Batches)
		case raft.OtherHistory:
			err = q.otherHistory(e)
		case raft.RenewDirectory:
			err = q.renewDirectory()
		case raft.Warn:
			q.logLimited(slog.LevelWarn, e.Message, "", "detail", e.Detail)
			q.problem = e.Message + ": " + e.Detail
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// send hands a request to the transport, whose callback queues the outcome.
func (q *Quorum) send(e raft.Send) {
	q.transport.Send(e.Address, encodeRequest(e.Request, q.opts.ClusterID), e.Timeout, func(resp kmsg.Response, err error) {
		q.submit(func() error {
			if err == nil {
				q.machine.Receive(q.opts.Now(), e.ID, decodeResponse(resp, q.opts.ListenerName))
				return nil
			}
			if errors.Is(err, peer.ErrUnsupportedVersion) {
				q.logLimited(slog.LevelInfo, "a node of the metadata quorum runs an older release", e.Address, "address", e.Address, "detail", err)
				q.machine.Fail(q.opts.Now(), e.ID, raft.Unsupported)
				return nil
			}
			q.logLimited(slog.LevelInfo, "a node of the metadata quorum does not respond", e.Address, "address", e.Address, "error", err)
			why := raft.Broken
			if peer.Refused(err) {
				why = raft.Refused
			}
			q.machine.Fail(q.opts.Now(), e.ID, why)
			return nil
		})
	})
}
