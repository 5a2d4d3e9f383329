package restore

import (
	"bytes"
	"slices"
	"testing"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
)

// Each subset of the indexes is lost or damaged. The segments overlap, and an epoch begins with the last.
func TestRebuiltIndexesAgreeWithTheLostOnes(t *testing.T) {
	log := sourceLog{epochs: []kafka.EpochStart{{}, {Epoch: 2, Start: 5}, {Epoch: 3, Start: 12}}, events: "a1ab.cB.b2AbC.Ba"}
	for lost := 1; lost < 32; lost++ {
		s := newSource(t)
		var want []inspect.SegmentEnd
		stems := []string{s.upload(log, 0, 4), s.upload(log, 4, 8), s.upload(log, 6, 12), s.upload(log, 12, 16)}
		intact := s.plan(state.Partition{}, "")
		for i, piece := range intact.pieces {
			end, err := intact.readEnd(t.Context(), piece.sourceSegment)
			check(t, err)
			want = append(want, end)
			if data, _ := s.store.Object(stems[i] + ".indexes"); lost>>i&1 == 1 && lost >= 16 {
				s.store.Set(stems[i]+".indexes", bytes.Repeat([]byte{7}, len(data)))
			} else if lost>>i&1 == 1 {
				s.store.Remove(stems[i] + ".indexes")
			}
		}
		p := s.plan(state.Partition{}, "")
		s.want(p, "#1 0-4, #2 4-8, #3 6-12, #4 12-16, [16-17 a@15]")
		for i, piece := range p.pieces {
			if lost >= 16 && piece.rebuilt == nil && piece.manifest.IndexSize(bucket.TxnIndex) == 0 {
				continue // nothing has needed these indexes
			}
			got, err := p.readEnd(t.Context(), piece.sourceSegment)
			check(t, err)
			if !slices.Equal(got.Aborted, want[i].Aborted) || !slices.Equal(got.Epochs, want[i].Epochs) || !bytes.Equal(encodeSnapshot(got.Open, 0), encodeSnapshot(want[i].Open, 0)) {
				t.Errorf("loss %b, segment %d: got %v, want %v", lost, i, got, want[i])
			}
		}
		// When b is aborted at 6, the transaction of a is open since 2.
		if x := p.pieces[1].rebuilt; x != nil && !bytes.Equal(x.Txn, appendFields([]byte{0, 0}, 2, 3, 6, 2)) {
			t.Errorf("loss %b: transaction index %x", lost, x.Txn)
		}
	}
}

func TestIndexesAreNotRebuiltFromIncompleteEvidence(t *testing.T) {
	s := newSource(t)
	log := sourceLog{epochs: []kafka.EpochStart{{}}, events: "a.......aA.."}
	s.upload(log, 0, 4)
	s.store.Remove(s.upload(log, 8, 12) + ".indexes")
	p := s.plan(backupOf(log, 12), "")
	s.want(p, "#1 0-4, [4-5 a@0]")
	wantText(t, p.gaps, ".indexes", "a transaction is open before an earlier gap")

	s = newSource(t)
	s.upload(plain(), 0, 10)
	s.store.Remove(s.upload(plain(kafka.EpochStart{Epoch: 1, Start: 6}), 8, 12) + ".indexes")
	wantText(t, s.plan(state.Partition{}, "").gaps, "which history it continues")
}

// The rebuilt snapshot has the transaction at 2, and the last segment aborts it from 0.
func TestATransactionOfARebuiltSegmentDoesNotEndEarlyInAGap(t *testing.T) {
	s := newSource(t)
	log := sourceLog{epochs: []kafka.EpochStart{{}}, events: "a.a.....aA.."}
	s.store.Remove(s.upload(log, 2, 4) + ".indexes")
	s.upload(log, 8, 12)
	s.want(s.plan(state.Partition{}, ""), "#1 2-4, #2 8-12, [4-8], [12-13]")
}
