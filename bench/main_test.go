package main

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"barnabas/bench/chart"
	"barnabas/bench/table"
)

func TestQuickRunsShareOneLife(t *testing.T) {
	names := func(groups [][]workload) (s []string) {
		for _, g := range groups {
			var in []string
			for _, w := range g {
				in = append(in, w.name)
			}
			s = append(s, strings.Join(in, "+"))
		}
		return s
	}
	ws := []workload{{name: "a"}, {name: "b", shares: true}, {name: "c", shares: true}, {name: "d"}, {name: "e", shares: true}}
	if got := names(groups(ws, true)); !slices.Equal(got, []string{"a", "b+c+e", "d"}) {
		t.Error(got)
	}
	if got := names(groups(ws, false)); !slices.Equal(got, []string{"a", "b", "c", "d", "e"}) {
		t.Error(got)
	}
}

func TestOnlyChoosesByBeginning(t *testing.T) {
	var names []string
	for _, w := range choose("swap-k,produce-16k,transactions$") {
		names = append(names, w.name)
	}
	if !slices.Equal(names, []string{"produce-16k-acks1", "produce-16k-all", "transactions", "swap-killed"}) {
		t.Error(names)
	}
	if n := len(choose("")); n != len(workloads()) {
		t.Errorf("%d of %d workloads without -only", n, len(workloads()))
	}
}

func TestGoldenFoldersAreThere(t *testing.T) {
	for _, variant := range []swap{"clean", "killed"} {
		if n, err := variant.partitions(); err != nil || n < 10 {
			t.Errorf("%s: %d partitions, %v", variant, n, err)
		}
	}
}

// TestEachPairGoesToTheTable runs workloads that need no server.
func TestEachPairGoesToTheTable(t *testing.T) {
	var order []string
	fake := func(name string, value map[string]float64) workload {
		return workload{name: name, run: func(s *side) (outcome, error) {
			order = append(order, name+" "+s.name)
			return outcome{readings: []reading{{what: "it", unit: "u", value: value[s.name]}}}, nil
		}}
	}
	both := [2]*side{{name: "A"}, {name: "B"}}
	ws := []workload{fake("one", map[string]float64{"A": 4, "B": 2}), fake("two", map[string]float64{"A": 1, "B": 3})}
	results := table.Table{Theirs: "A", Ours: "B"}
	var done journal
	if err := runPairs(context.Background(), flags{pairs: 2}, both, ws, &done); err != nil {
		t.Fatal(err)
	}
	done.report(ws, &results, &chart.Chart{})
	want := []string{"one A", "one B", "two A", "two B", "one A", "one B", "two A", "two B"}
	if !slices.Equal(order, want) {
		t.Error(order)
	}
	var out bytes.Buffer
	if err := results.Print(&out); err != nil {
		t.Fatal(err)
	}
	for _, cells := range []string{"| one      | it   | 4.00 | 2.00 | 0.50  |", "| two      | it   | 1.00 | 3.00 | 3.00  |"} {
		if !strings.Contains(out.String(), cells) {
			t.Errorf("no %q in\n%s", cells, out.String())
		}
	}
}

func TestWorkloadsOfOneLifeShareTheirServers(t *testing.T) {
	got := groups([]workload{{name: "a", life: sharedCluster}, {name: "b", life: sharedNode}, {name: "c", life: sharedCluster}}, false)
	if len(got) != 2 || len(got[0]) != 2 || got[0][1].name != "c" {
		t.Errorf("%v", got)
	}
}

func TestAnOutputThatCannotBeWrittenFailsBeforeAnyServerStarts(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	below := filepath.Join(file, "below")
	for _, f := range []flags{{results: below}, {chart: below}, {profile: below}} {
		f.dir = t.TempDir()
		f.alone = true
		f.binary = "no-such-server"
		if err := run(t.Context(), f); !errors.Is(err, syscall.ENOTDIR) {
			t.Errorf("%+v: %v", f, err)
		}
	}
}

func TestTheDirectoriesOfOutputsAreMade(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := (flags{results: "a/b/pairs", chart: "c/curves.svg", profile: "d/e", dir: "f"}).prepareOutputs(); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"a/b/pairs", "c/curves.svg", "d/e/profile", "f/node"} {
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Error(err)
		}
	}
}

func TestFlagsThatWouldBeIgnoredAreRefused(t *testing.T) {
	for want, f := range map[string]flags{
		`"nosuch"`:       {only: "start,nosuch"},
		"empty name":     {only: "start,"},
		"-pairs -1":      {pairs: -1},
		`"produce"`:      {arguments: []string{"produce"}},
		"needs -against": {againstSource: ".."},
		"-chart":         {only: "start", chart: "curves.svg"},
	} {
		f.alone = true
		f.binary = "no-such-server"
		if err := run(t.Context(), f); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %s", err, want)
		}
	}
}
