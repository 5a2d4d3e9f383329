package restore

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

func lossOf(from, to kafka.Offset) journal.Loss {
	return journal.Loss{From: from, To: to, Objects: []string{"pack"}}
}

func TestLossesThatTouchAreJoined(t *testing.T) {
	unknown := lossOf(20, 25)
	unknown.AbortsUnknown = true
	for want, losses := range map[string][]journal.Loss{
		"0-5 false, 10-20 false, 21-30 false, ": {lossOf(10, 20), lossOf(21, 30), lossOf(0, 5)},
		"5-20 false, ":                          {lossOf(10, 20), lossOf(5, 10)},
		"10-25 true, ":                          {lossOf(10, 20), unknown},
		"20-30 true, ":                          {unknown, lossOf(22, 30)},
	} {
		var d damage
		for _, l := range losses {
			d.add(l)
		}
		got := ""
		for _, r := range d.lost[0] {
			got += fmt.Sprintf("%d-%d %t, ", r.From, r.To, r.AbortsUnknown)
		}
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestDamageIsRefusedUnlessTheOperatorHasAcceptedIt(t *testing.T) {
	const lost = "loss: lacks the offsets 20 to 29 of partition 0, because the object pack"
	allowed := func(p *Plan, _ *Topic) { p.options.AllowGaps = true }
	testReports(t, func(_ *testing.T, p *Plan, orders *Topic) {
		orders.damage.add(lossOf(20, 30))
		p.planDamage(orders)
	}, map[string]planCase{
		"by default":        {change: unchanged, want: []string{"problem: add --allow-gaps"}},
		"with --allow-gaps": {change: allowed, want: []string{lost}},
		"in an earlier run": {change: func(_ *Plan, orders *Topic) { orders.createdEarlier = true }, want: []string{lost}},
		"compacted":         {change: both(allowed, func(_ *Plan, orders *Topic) { orders.configs["cleanup.policy"] = "compact" }), want: []string{"loss: has an older value"}},
		"of a registry":     {change: both(allowed, func(_ *Plan, orders *Topic) { orders.saved.Role = state.Schemas }), want: []string{"loss: Schemas that were registered"}},
		"with the aborts": {want: []string{"loss: restored as if it had committed"},
			change: both(allowed, func(_ *Plan, orders *Topic) {
				orders.damage.set(0, []lostRange{{From: 20, To: 30, AbortsUnknown: true}})
			})},
	})
}

func TestThePlanFindsAMissingObjectUnlessAnEarlierRunMayHaveReadIt(t *testing.T) {
	b, _, _ := restoretest.ThreePoints(t)
	b.LosePack(2)
	p := choose(t, newPlan(b, Options{}))
	orders := p.Topics[0]
	users := p.Topics[1]
	users.createdEarlier = true
	check(t, p.findDamage(t.Context()))
	if orders.damage.offsets() != 1 || users.damage.offsets() != 0 {
		t.Errorf("orders lacks %v, and users %v", orders.damage.lost, users.damage.lost)
	}
}

func TestAnExecutionSkipsOnlyWhatIsRecordedAsSkipped(t *testing.T) {
	errCounted := errors.New("counted")
	for name, c := range map[string]struct {
		lostPack  int
		skipped   []lostRange
		allowGaps bool
		want      []kafka.Offset
		err       string
	}{
		"an intact backup":           {want: []kafka.Offset{0, 1, 2}},
		"an object that is put back": {skipped: []lostRange{{From: 1, To: 2}}, want: []kafka.Offset{0, 2}},
		"the recorded loss":          {lostPack: 2, skipped: []lostRange{{From: 1, To: 2}}, want: []kafka.Offset{0, 2}},
		"a loss above it":            {lostPack: 2, skipped: []lostRange{{From: 0, To: 1}}, err: "add --allow-gaps"},
		"a loss below it":            {lostPack: 2, skipped: []lostRange{{From: 2, To: 3}}, err: "add --allow-gaps"},
		"a loss that is not allowed": {lostPack: 2, allowGaps: true, err: errCounted.Error()},
	} {
		b, id, _ := restoretest.ThreePoints(t)
		if c.lostPack > 0 {
			b.LosePack(c.lostPack)
		}
		e := &execution{Plan: choose(t, newPlan(b, Options{Topics: []string{"orders"}, AllowGaps: c.allowGaps}))}
		if c.skipped != nil {
			e.Topics[0].skipped.set(0, c.skipped)
		}
		var got []kafka.Offset
		err := e.readCopied(t.Context(), e.Topics, map[state.PartitionID]kafka.Offset{{Topic: id}: 0}, func(state.PartitionID) error { return errCounted },
			func(_ state.PartitionID, batches []byte) error {
				return archive.EachRecord(batches, func(r *record.Record) error {
					got = append(got, r.Offset)
					return nil
				})
			})
		if c.err != "" && !strings.Contains(fmt.Sprint(err), c.err) {
			t.Errorf("%s: the error is %v", name, err)
		}
		if c.err == "" && (err != nil || !slices.Equal(got, c.want) || len(e.Losses) != len(c.skipped)) {
			t.Errorf("%s: got %v and %v, with the losses %q", name, got, err, e.Losses)
		}
	}
}

func TestSkippedRangesThatDoNotFitAreJoinedAndNotDropped(t *testing.T) {
	for count, joined := range map[kafka.Offset]bool{10: false, 1000: true} {
		var ranges skippedRanges
		for i := range count {
			ranges.Lost = append(ranges.Lost, lostRange{From: 2 * i, To: 2*i + 1})
		}
		text, err := ranges.encode()
		check(t, err)
		var got skippedRanges
		check(t, json.Unmarshal(text, &got))
		if len(text) > maxOffsetMetadataSize || got.Joined != joined || got.Lost[len(got.Lost)-1].To != 2*count-1 {
			t.Errorf("%d ranges give %s", count, text)
		}
	}
}
