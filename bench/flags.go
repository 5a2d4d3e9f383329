package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

type flags struct {
	quick   bool
	only    string
	pairs   int
	dir     string
	settle  time.Duration
	profile string
	chart   string
	results string
	binary  string
	against string
	// againstSource is the source tree of against.
	againstSource string
	tuned         bool
	list          bool
	alone         bool
	// arguments are those that follow the flags.
	arguments []string
}

func parseFlags() flags {
	var f flags
	flag.BoolVar(&f.quick, "quick", false, "a smoke test of a few minutes: one pair, short runs, one life of each server for most workloads; Apache Kafka is not warm")
	flag.StringVar(&f.only, "only", "", "workloads whose name begins with one of these, separated by commas; $ matches the end of a name")
	flag.IntVar(&f.pairs, "pairs", 0, "pairs of runs (default 5, with -quick 1)")
	flag.StringVar(&f.dir, "dir", os.TempDir(), "where the servers' directories are made")
	flag.DurationVar(&f.settle, "settle", 0, "how long to wait before each measurement for others to leave the machine alone")
	flag.StringVar(&f.profile, "profile", "", "directory for CPU profiles of Barnabas under each load, taken after the measurement")
	flag.StringVar(&f.chart, "chart", "", "SVG file for the curves of the workloads curve-*")
	flag.StringVar(&f.results, "results", "", "file that keeps each finished pair; a later run of the same build adds the pairs that are missing, and prints all")
	flag.StringVar(&f.binary, "binary", "", "the Barnabas to run (default: built from the tree)")
	flag.StringVar(&f.against, "against", "", "another build of Barnabas to run in Apache Kafka's place")
	flag.StringVar(&f.againstSource, "against-source", "", "the source tree of -against, whose package client that side uses in sick-client (default: this tree)")
	flag.BoolVar(&f.tuned, "tuned", false, "give Apache Kafka socket buffers of the kernel's choice, as many threads as there are processors here, and a short backoff in transactions")
	flag.BoolVar(&f.list, "list", false, "list the workloads")
	flag.BoolVar(&f.alone, "alone", false, "run Barnabas without Apache Kafka")
	flag.Parse()
	f.arguments = flag.Args()
	return f
}

// check refuses what a run would otherwise ignore.
func (f flags) check() error {
	if len(f.arguments) > 0 {
		return fmt.Errorf("unexpected argument %q; name workloads with -only", f.arguments[0])
	}
	if f.againstSource != "" && f.against == "" {
		return errors.New("-against-source needs -against")
	}
	if f.pairs < 0 {
		return fmt.Errorf("-pairs %d is negative", f.pairs)
	}
	for prefix := range strings.SplitSeq(f.only, ",") {
		if prefix == "" && f.only != "" {
			return fmt.Errorf("-only %q has an empty name", f.only)
		}
		if len(choose(prefix)) == 0 {
			return fmt.Errorf("-only: no workload begins with %q; -list shows them", prefix)
		}
	}
	isCurve := func(w workload) bool { return strings.HasPrefix(w.name, "curve-") }
	if f.chart != "" && !slices.ContainsFunc(choose(f.only), isCurve) {
		return errors.New("-chart needs one of the workloads curve-*")
	}
	return nil
}

// prepareOutputs makes the directories of the files that a run writes, so that a mistake in a path
// does not cost a measurement.
func (f flags) prepareOutputs() error {
	for _, file := range []string{f.results, f.chart} {
		if file == "" {
			continue
		}
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return err
		}
	}
	for _, dir := range []string{f.profile, f.dir} {
		if dir == "" {
			continue
		}
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
	}
	return nil
}

// choose returns the workloads whose names begin with one of a list. A "$" matches the end of a name.
func choose(only string) []workload {
	var chosen []workload
	for _, w := range workloads() {
		for prefix := range strings.SplitSeq(only, ",") {
			if strings.HasPrefix(w.name+"$", prefix) {
				chosen = append(chosen, w)
				break
			}
		}
	}
	return chosen
}
