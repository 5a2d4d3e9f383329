// Command streams compares package streams with Kafka Streams on one Barnabas broker.
//
// Each application runs in a process of its own, on the same input.
// Its output is compared with a model. README.md describes each row.
//
// Files:
//
//	main.go          flags and the order of runs
//	workloads.go     the inputs and their expected results
//	topics.go        writing the input and checking the output
//	process.go       running and measuring one application
//	latency.go       the workload whose input arrives while the application runs
//	worker.go        the applications in Go
//	StreamsApp.java  the same applications in Java
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"barnabas/bench/table"
	"barnabas/test/kit"
)

var (
	only        = flag.String("only", "", "workloads to run: wordcount, windows, join, join-json, lookup-latency (default: all)")
	sideNames   = flag.String("sides", "go,java", "sides to run; the table needs both")
	phases      = flag.String("phases", "process,restore,keys", "phases to run; restore needs process")
	quick       = flag.Bool("quick", false, "a tenth of the records and keys; the JVM is not warm")
	pairs       = flag.Int("pairs", 1, "runs of each side")
	records     = flag.Int("records", 0, "records for each workload, beside one for each key (default: the workload's)")
	keys        = flag.Int("keys", 500_000, "distinct keys")
	partitions  = flag.Int("partitions", 4, "partitions of each topic")
	threads     = flag.Int("threads", 1, "num.stream.threads of both sides")
	valueBytes  = flag.Int("value-bytes", 100, "size of a table value in the join workload")
	compression = flag.String("compression", "none", "compression.type of the input")
	budget      = flag.Int("budget", 0, "memory.budget.bytes in MiB (default: that of the package)")
	jvmFlags    = flag.String("jvm", "", "flags for the JVM, such as -Xmx256m (default: none)")
	binaryFile  = flag.String("binary", "", "the Barnabas to run (default: built from the tree)")
	otherBuild  = flag.String("other", "", "another build of this program, whose Go applications run in place of the side java")
	profile     = flag.String("profile", "", "directory for CPU and heap profiles of the Go side")
	worker      = flag.Bool("worker", false, "internal: be the Go application")
)

const (
	mebibyte = 1 << 20
	// defaultBudget is the default of memory.budget.bytes in MiB.
	defaultBudget = 128
	// noisyCPUs is the load of other processes from which a run counts as noisy.
	noisyCPUs = 0.3
)

func main() {
	flag.Parse()
	run := compare
	if *worker {
		run = work
	}
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "streams:", err)
		os.Exit(1)
	}
}

func listed(list, name string) bool { return slices.Contains(strings.Split(list, ","), name) }

func checkList(flagName, list string, known ...string) error {
	for name := range strings.SplitSeq(list, ",") {
		if !slices.Contains(known, name) {
			return fmt.Errorf("-%s: %q is not one of %s", flagName, name, strings.Join(known, ", "))
		}
	}
	return nil
}

func checkFlags() error {
	var names []string
	for _, w := range workloads {
		names = append(names, w.name)
	}
	if *only == "" {
		*only = strings.Join(names, ",")
	}
	if min(*pairs, *keys/10, *partitions, *threads, *valueBytes, *records+1, *budget+1) < 1 {
		return errors.New("-keys must be at least 10, and the other numbers positive")
	}
	if listed(*phases, "restore") && !listed(*phases, "process") {
		return errors.New("-phases: restore needs process")
	}
	return errors.Join(checkList("only", *only, names...), checkList("sides", *sideNames, "go", "java"),
		checkList("phases", *phases, "process", "restore", "keys"))
}

// comparison is the state of one invocation.
type comparison struct {
	root   string
	server kit.Server
	sides  []side
	table  table.Table
}

func compare() (err error) {
	if *profile != "" {
		if err := os.MkdirAll(*profile, 0o755); err != nil {
			return err
		}
	}
	if err := checkFlags(); err != nil {
		return err
	}
	c := &comparison{server: &kit.Barnabas{Binary: *binaryFile}, table: table.Table{Theirs: "Kafka Streams", Ours: "streams"}}
	if *otherBuild != "" {
		c.table.Theirs = filepath.Base(*otherBuild)
		c.table.NoGoals = true
	}
	c.root, err = os.MkdirTemp("", "barnabas-streams-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(c.root)) }()
	if *binaryFile == "" {
		c.server, err = kit.BuildBarnabas(c.root)
		if err != nil {
			return err
		}
	}
	c.sides, err = prepareSides(c.root)
	if err != nil {
		return err
	}
	for range *pairs {
		for _, w := range workloads {
			if !listed(*only, w.name) {
				continue
			}
			if err := c.runWorkload(w); err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
		}
	}
	if len(c.sides) < 2 {
		return nil
	}
	return c.table.Print(os.Stdout)
}

func (c *comparison) runWorkload(w workload) error {
	keyCount := *keys
	if *records > 0 {
		w.records = *records
	}
	if *quick {
		w.records = w.records / 10
		keyCount = keyCount / 10
	}
	if w.live {
		w.records = max(w.records, 1)
		return c.compareLatency(w)
	}
	var javaPeak float64
	if listed(*phases, "process") {
		err := c.withInput(w, keyCount, func(in *input) (err error) {
			javaPeak, err = c.processAndRestore(in)
			return err
		})
		if err != nil {
			return err
		}
	}
	if !listed(*phases, "keys") || !listed(*sideNames, "go") {
		return nil
	}
	w.records /= 8
	return c.withInput(w, 10*keyCount, func(in *input) error {
		r, err := c.sides[0].run(in, in.newOutput("keys"), in.total)
		if err != nil {
			return err
		}
		r.printProcessing(w.name + ", 10x keys, go")
		limit := float64(*budget)
		if limit == 0 {
			limit = defaultBudget
		}
		c.table.Add(table.Row{Workload: w.name, What: "peak RSS, only ours with 10x keys", Unit: "MiB", Goal: table.Goal{OursAtMost: limit}}, javaPeak, r.peak, false)
		return nil
	})
}

// withInput calls use with a new broker that holds the input of a workload.
func (c *comparison) withInput(w workload, keyCount int, use func(*input) error) (err error) {
	node, err := kit.NewNode(c.server, filepath.Join(c.root, "node"), "group.initial.rebalance.delay.ms=0", "log.cleaner.enable=false")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, node.Stop(), os.RemoveAll(node.Dir)) }()
	if err := node.Start(); err != nil {
		return err
	}
	in, err := newInput(node, w, keyCount)
	if err != nil {
		return err
	}
	return use(in)
}

// processAndRestore runs each side on the input. Then each restores the changelog that the first
// side wrote, and shows on some more input that the restored state is right.
func (c *comparison) processAndRestore(in *input) (lastPeak float64, err error) {
	var outputs []*output
	var results []result
	for _, s := range c.sides {
		out := in.newOutput(s.name)
		r, err := s.run(in, out, in.total)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", s.name, err)
		}
		r.printProcessing(in.name + ", " + s.name)
		outputs = append(outputs, out)
		results = append(results, r)
		lastPeak = r.peak
	}
	add := func(what, unit string, goal table.Goal, of func(result) float64) {
		if len(results) == 2 {
			c.table.Add(table.Row{Workload: in.name, What: what, Unit: unit, Goal: goal}, of(results[1]), of(results[0]),
				max(results[0].foreign, results[1].foreign) > noisyCPUs)
		}
	}
	add("records per CPU second", "1000/s", table.Goal{RatioAtLeast: 2}, func(r result) float64 { return r.perCPU / 1000 })
	add("the same, second half", "1000/s", table.Goal{RatioAtLeast: 2}, func(r result) float64 { return r.warmPerCPU / 1000 })
	add("records per second, second half", "1000/s", table.Goal{}, func(r result) float64 { return r.warmPerSecond / 1000 })
	add("broker CPU", "s", table.Goal{}, func(r result) float64 { return r.brokerCPU })
	add("peak RSS", "MiB", table.Goal{RatioAtMost: 0.25}, func(r result) float64 { return r.peak })
	add("first output", "ms", table.Goal{RatioAtMost: 0.1}, func(r result) float64 { return r.firstOutputMs })
	if !listed(*phases, "restore") {
		return lastPeak, nil
	}
	for i, s := range c.sides {
		results[i], err = s.restore(in, outputs[0])
		if err != nil {
			return 0, fmt.Errorf("%s, restoring: %w", s.name, err)
		}
		results[i].printRestoration(in.name + ", " + s.name)
	}
	add("restore rate", "1000/s", table.Goal{RatioAtLeast: 1}, func(r result) float64 { return r.restoredPerSecond / 1000 })
	return lastPeak, nil
}
