package runner

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func draw(t *testing.T, o Options, count int) (drawn []round) {
	t.Helper()
	rounds, err := drawRounds(o)
	if err != nil {
		t.Fatal(err)
	}
	for r := range rounds {
		drawn = append(drawn, r)
		if len(drawn) == count {
			break
		}
	}
	return drawn
}

func TestSeedDecidesTheRounds(t *testing.T) {
	text := func(seed uint64) (s string) {
		for _, r := range draw(t, Options{Seed: seed, Flush: true}, 50) {
			s += fmt.Sprintln(r, r.order, r.atController, r.faults[0].hold, r.faults[0].seed)
		}
		return s
	}
	if first := text(1); first != text(1) || first == text(2) {
		t.Error("the rounds do not depend on the seed alone")
	}
}

func TestEveryKindIsDrawnEarly(t *testing.T) {
	onlyScripted := []string{"all-disks-full-running", "hung-disk-kill", foreignPartition, slowPowerCut}
	for seed := range uint64(20) {
		missing := slices.DeleteFunc(Kinds(), func(name string) bool { return slices.Contains(onlyScripted, name) })
		for _, r := range draw(t, Options{Seed: seed, Flush: true, Relays: true, Tiered: true, Lasting: true}, 75) {
			missing = slices.DeleteFunc(missing, func(name string) bool { return slices.Contains(strings.Split(r.String(), "+"), name) })
		}
		if len(missing) > 0 {
			t.Errorf("seed %d never draws %v", seed, missing)
		}
	}
}

func TestLastingFaultsAreOwedOnceAndKeepTheShortRounds(t *testing.T) {
	var short, owed, want []string
	for _, r := range draw(t, Options{Seed: 1, Skip: []string{"hung-disk"}, Lasting: true}, 100) {
		switch {
		case !r.isLasting():
			short = append(short, r.String())
		case r.owed:
			owed = append(owed, r.String())
		}
	}
	for _, k := range allKinds() {
		if k.lasting && k.cards > 0 && k.name != "hung-disk" {
			want = append(want, k.name)
		}
	}
	if !slices.Equal(slices.Sorted(slices.Values(owed)), slices.Sorted(slices.Values(want))) {
		t.Errorf("the run owes %v, want %v", owed, want)
	}
	for i, r := range draw(t, Options{Seed: 1}, len(short)) {
		if r.String() != short[i] {
			t.Fatalf("short round %d is %s, and %s without lasting faults", i, short[i], r)
		}
	}
}

func TestBudget(t *testing.T) {
	for _, c := range []struct {
		script        string
		flush, wantOK bool
	}{
		{"power-cut-all+split", true, true},
		{"power-cut-all", false, false},
		{"kill-all", false, true},
		{"power-cut+kill+eio-disk", true, true},
		{"power-cut+kill", false, false},
		{"power-cut+freeze+isolate", false, true},
		{"wipe+kill", true, false},
		{"flip-segment+flip-index", true, false},
		{"kill-all+freeze", true, false},
		{"last-leader-replace-disk+reject", false, true},
		{"last-leader-replace-disk+kill", true, false},
		{"all-disks-full,live-removal-all", false, true},
		{"long-absence+loss", true, false},
		{"remove-partition+kill", true, false},
		{"restore-backup+cancel-reassignment", true, false},
	} {
		if _, err := scriptedRounds(Options{Script: c.script, Flush: c.flush}); (err == nil) != c.wantOK {
			t.Errorf("%s with flush %t: got %v", c.script, c.flush, err)
		}
	}
}

func TestDrawnRoundsKeepTheBudget(t *testing.T) {
	for _, flush := range []bool{false, true} {
		for _, r := range draw(t, Options{Seed: 1, Flush: flush, Skip: []string{"flip-*index"}}, 500) {
			if _, err := scriptedRounds(Options{Script: r.String(), Flush: flush}); err != nil || strings.Contains(r.String(), "index") {
				t.Fatalf("flush %t: drew %s: %v", flush, r, err)
			}
		}
	}
}
