package tiered

import (
	"bytes"
	"slices"
	"testing"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
)

// Each subset of the indexes is lost or damaged. The segments overlap, and an epoch begins with the last.
func TestRebuiltIndexesAgreeWithTheLostOnes(t *testing.T) {
	log := restoretest.SourceLog{Epochs: []kafka.EpochStart{{}, {Epoch: 2, Start: 5}, {Epoch: 3, Start: 12}}, Events: "a1ab.cB.b2AbC.Ba"}
	for lost := 1; lost < 32; lost++ {
		s := restoretest.NewSource(t)
		var want []inspect.SegmentEnd
		stems := []string{s.Upload(log, 0, 4), s.Upload(log, 4, 8), s.Upload(log, 6, 12), s.Upload(log, 12, 16)}
		intact := planOf(s, state.Partition{}, "")
		for i, piece := range intact.pieces {
			end, err := intact.readEnd(t.Context(), piece.Segment)
			check(t, err)
			want = append(want, end)
			if data, _ := s.Store.Object(stems[i] + ".indexes"); lost>>i&1 == 1 && lost >= 16 {
				s.Store.Set(stems[i]+".indexes", bytes.Repeat([]byte{7}, len(data)))
			} else if lost>>i&1 == 1 {
				s.Store.Remove(stems[i] + ".indexes")
			}
		}
		p := planOf(s, state.Partition{}, "")
		wantPlan(s, p, "#1 0-4, #2 4-8, #3 6-12, #4 12-16, [16-17 a@15]")
		for i, piece := range p.pieces {
			if lost >= 16 && piece.rebuilt == nil && piece.manifest.IndexSize(bucket.TxnIndex) == 0 {
				continue // nothing has needed these indexes
			}
			got, err := p.readEnd(t.Context(), piece.Segment)
			check(t, err)
			if !slices.Equal(got.Aborted, want[i].Aborted) || !slices.Equal(got.Epochs, want[i].Epochs) || !bytes.Equal(encodeSnapshot(got.Open, 0), encodeSnapshot(want[i].Open, 0)) {
				t.Errorf("loss %b, segment %d: got %v, want %v", lost, i, got, want[i])
			}
		}
		// When b is aborted at 6, the transaction of a is open since 2.
		if x := p.pieces[1].rebuilt; x != nil && !bytes.Equal(x.Txn, restoretest.AppendFields([]byte{0, 0}, 2, 3, 6, 2)) {
			t.Errorf("loss %b: transaction index %x", lost, x.Txn)
		}
	}
}

func TestIndexesAreNotRebuiltFromIncompleteEvidence(t *testing.T) {
	s := restoretest.NewSource(t)
	log := restoretest.SourceLog{Epochs: []kafka.EpochStart{{}}, Events: "a.......aA.."}
	s.Upload(log, 0, 4)
	s.Store.Remove(s.Upload(log, 8, 12) + ".indexes")
	p := planOf(s, restoretest.BackupOf(log, 12), "")
	wantPlan(s, p, "#1 0-4, [4-5 a@0]")
	restoretest.WantText(t, p.Gaps, ".indexes", "a transaction is open before an earlier gap")

	s = restoretest.NewSource(t)
	s.Upload(restoretest.Plain(), 0, 10)
	s.Store.Remove(s.Upload(restoretest.Plain(kafka.EpochStart{Epoch: 1, Start: 6}), 8, 12) + ".indexes")
	restoretest.WantText(t, planOf(s, state.Partition{}, "").Gaps, "which history it continues")
}

// The rebuilt snapshot has the transaction at 2, and the last segment aborts it from 0.
func TestATransactionOfARebuiltSegmentDoesNotEndEarlyInAGap(t *testing.T) {
	s := restoretest.NewSource(t)
	log := restoretest.SourceLog{Epochs: []kafka.EpochStart{{}}, Events: "a.a.....aA.."}
	s.Store.Remove(s.Upload(log, 2, 4) + ".indexes")
	s.Upload(log, 8, 12)
	wantPlan(s, planOf(s, state.Partition{}, ""), "#1 2-4, #2 8-12, [4-8], [12-13]")
}
