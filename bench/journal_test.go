package main

import (
	"errors"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"barnabas/bench/chart"
	"barnabas/bench/table"
)

func reopened(t *testing.T, file string) *journal {
	t.Helper()
	j, err := openJournal(file, "setup")
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestAnOutcomeIsReadAsItWasWritten(t *testing.T) {
	file := filepath.Join(t.TempDir(), "pairs")
	ours := outcome{readings: []reading{{what: "it", unit: "u", goal: table.Goal{RatioAtLeast: 3}, value: 0.1}},
		bare: 2, floor: completeFloor, curve: []chart.Point{{Rate: 1, Millis: 2}}, noisy: true, skipped: "why", unfinished: true}
	if err := reopened(t, file).add("w", outcome{}, ours); err != nil {
		t.Fatal(err)
	}
	if got := reopened(t, file).pairs[0].Ours.outcome(); !reflect.DeepEqual(got, ours) {
		t.Errorf("%+v, want %+v", got, ours)
	}
	if _, err := openJournal(file, "another build"); err == nil || !strings.Contains(err.Error(), "another build") {
		t.Errorf("pairs of another setup: %v", err)
	}
}

func TestARunContinuesWithThePairsThatFailed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "pairs")
	broken := errors.New("broken")
	var order []string
	fake := func(name string, err error) workload {
		return workload{name: name, life: sharedNode, run: func(s *side) (outcome, error) {
			order = append(order, name+" "+s.name)
			return outcome{}, err
		}}
	}
	both := [2]*side{{name: "A"}, {name: "B"}}
	err := runPairs(t.Context(), flags{pairs: 1}, both, []workload{fake("one", broken), fake("two", nil)}, reopened(t, file))
	if !errors.Is(err, broken) || !slices.Equal(order, []string{"one A", "two A", "two B"}) {
		t.Fatalf("%v after %v", err, order)
	}
	order = nil
	err = runPairs(t.Context(), flags{pairs: 2}, both, []workload{fake("one", nil), fake("two", nil)}, reopened(t, file))
	if err != nil || !slices.Equal(order, []string{"one A", "one B", "one A", "two A", "one B", "two B"}) {
		t.Errorf("%v after %v", err, order)
	}
}
