package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"sync"

	"barnabas/bench/chart"
	"barnabas/bench/table"
	"barnabas/test/kit"
)

// journal has the pairs that are finished. With a file, they outlast a run that is interrupted.
type journal struct {
	file  string // one pair in each line; "" for none
	setup string

	mu    sync.Mutex // an interrupted run is reported while its workload goes on
	pairs []storedPair
}

type storedPair struct {
	// Setup is what must be equal for pairs to share a table.
	Setup        string
	Workload     string
	Theirs, Ours storedOutcome
}

type storedOutcome struct {
	Readings   []storedReading
	Bare       float64       `json:",omitzero"`
	Floor      floor         `json:",omitzero"`
	Curve      []chart.Point `json:",omitzero"`
	Noisy      bool          `json:",omitzero"`
	Skipped    string        `json:",omitzero"`
	Unfinished bool          `json:",omitzero"`
}

type storedReading struct {
	What, Unit string
	Goal       table.Goal `json:",omitzero"`
	Value      float64
}

func store(o outcome) storedOutcome {
	s := storedOutcome{Bare: o.bare, Floor: o.floor, Curve: o.curve, Noisy: o.noisy, Skipped: o.skipped, Unfinished: o.unfinished}
	for _, r := range o.readings {
		s.Readings = append(s.Readings, storedReading{What: r.what, Unit: r.unit, Goal: r.goal, Value: r.value})
	}
	return s
}

func (s storedOutcome) outcome() outcome {
	o := outcome{bare: s.Bare, floor: s.Floor, curve: s.Curve, noisy: s.Noisy, skipped: s.Skipped, unfinished: s.Unfinished}
	for _, r := range s.Readings {
		o.readings = append(o.readings, reading{what: r.What, unit: r.Unit, goal: r.Goal, value: r.Value})
	}
	return o
}

// setupOf names the builds, the size of the loads and the processors.
func setupOf(both [2]*side) (string, error) {
	var setup strings.Builder
	setup.WriteString(processors())
	if both[1].quick {
		setup.WriteString(", quick")
	}
	for _, s := range both {
		setup.WriteString(", " + s.name)
		build, ok := s.server.(*kit.Barnabas)
		if !ok {
			continue
		}
		path, err := exec.LookPath(build.Binary)
		if err != nil {
			return "", err
		}
		binary, err := os.ReadFile(path)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&setup, " %.6x", sha256.Sum256(binary))
	}
	return setup.String(), nil
}

// openJournal reads the pairs of file, if it exists. It refuses those of another setup.
func openJournal(file, setup string) (*journal, error) {
	j := &journal{file: file, setup: setup}
	if file == "" {
		return j, nil
	}
	lines, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range bytes.Lines(lines) {
		var p storedPair
		if err := json.Unmarshal(line, &p); err != nil {
			return nil, fmt.Errorf("%s, line %d: %w", file, len(j.pairs)+1, err)
		}
		if p.Setup != setup {
			return nil, fmt.Errorf("%s has pairs of %q, and this run is of %q", file, p.Setup, setup)
		}
		j.pairs = append(j.pairs, p)
	}
	return j, nil
}

func (j *journal) add(workload string, theirs, ours outcome) error {
	p := storedPair{Setup: j.setup, Workload: workload, Theirs: store(theirs), Ours: store(ours)}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.pairs = append(j.pairs, p)
	if j.file == "" {
		return nil
	}
	line, err := json.Marshal(p)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(j.file, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(append(line, '\n'))
	return errors.Join(err, f.Close())
}

func (j *journal) pairsOf(w workload) (pairs []storedPair) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, p := range j.pairs {
		if p.Workload == w.name {
			pairs = append(pairs, p)
		}
	}
	return pairs
}

// lacking returns the workloads that have fewer pairs than that.
func (j *journal) lacking(chosen []workload, pairs int) (lacking []workload) {
	for _, w := range chosen {
		if len(j.pairsOf(w)) < pairs {
			lacking = append(lacking, w)
		}
	}
	return lacking
}

// report adds every pair of the chosen workloads to the table and the chart.
func (j *journal) report(chosen []workload, results *table.Table, curves *chart.Chart) {
	for _, w := range chosen {
		for _, p := range j.pairsOf(w) {
			w.addTo(results, p.Theirs.outcome(), p.Ours.outcome())
			if p.Ours.Curve != nil {
				curves.Add(w.about, p.Theirs.Curve, p.Ours.Curve)
			}
		}
	}
}
