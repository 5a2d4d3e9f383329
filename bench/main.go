package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"barnabas/bench/chart"
	"barnabas/bench/table"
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
	tuned   bool
	list    bool
	alone   bool
}

func main() {
	if dir := os.Getenv(bareVariable); dir != "" {
		fmt.Fprintln(os.Stderr, "bare server:", serveBare(dir))
		os.Exit(1)
	}
	var f flags
	flag.BoolVar(&f.quick, "quick", false, "a smoke test of a few minutes: one pair, short runs, one life of each server for most workloads; Apache isn't warm")
	flag.StringVar(&f.only, "only", "", "workloads whose name begins with one of these, separated by commas")
	flag.IntVar(&f.pairs, "pairs", 0, "pairs of runs (default 5, with -quick 1)")
	flag.StringVar(&f.dir, "dir", os.TempDir(), "where the servers' folders are made")
	flag.DurationVar(&f.settle, "settle", 0, "how long to wait before each measurement for others to leave the machine alone")
	flag.StringVar(&f.profile, "profile", "", "folder for CPU profiles of Barnabas under each load, taken after the measurement")
	flag.StringVar(&f.chart, "chart", "", "SVG file for the curves of the workloads curve-*")
	flag.StringVar(&f.results, "results", "", "file that keeps each finished pair; a later run of the same build adds the pairs that are missing, and prints all")
	flag.StringVar(&f.binary, "binary", "", "the Barnabas to run (default: built from the tree)")
	flag.StringVar(&f.against, "against", "", "another build of Barnabas to run in Apache Kafka's place")
	flag.BoolVar(&f.tuned, "tuned", false, "give Apache Kafka socket buffers of the kernel's choice, as many threads as there are processors here, and a short backoff in transactions")
	flag.BoolVar(&f.list, "list", false, "list the workloads")
	flag.BoolVar(&f.alone, "alone", false, "run Barnabas without Apache Kafka")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, f); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, f flags) (err error) {
	chosen := choose(f.only)
	if f.list || len(chosen) == 0 {
		for _, w := range workloads() {
			fmt.Printf("%-20s %s\n", w.name, w.about)
		}
		if f.list {
			return nil
		}
		return fmt.Errorf("no workload begins with %q", f.only)
	}
	if f.pairs == 0 {
		f.pairs = 5
		if f.quick {
			f.pairs = 1
		}
	}
	if err := f.prepareOutputs(); err != nil {
		return err
	}
	root, err := os.MkdirTemp(f.dir, "barnabas-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(root)) }()
	both, err := newSides(root, f)
	if err != nil {
		return err
	}
	setup, err := setupOf(both)
	if err != nil {
		return err
	}
	done, err := openJournal(f.results, setup)
	if err != nil {
		return err
	}
	results := table.Table{Theirs: both[0].name, Ours: both[1].name, NoGoals: f.against != "", Alone: f.alone}
	curves := chart.Chart{Theirs: both[0].name, Ours: both[1].name}
	began := time.Now()
	runErr := untilInterrupted(ctx, func() error { return runPairs(ctx, f, both, chosen, done) })
	done.report(chosen, &results, &curves)
	fmt.Printf("%s\ncommand: go run . %s\nseconds: %.0f\n\n", machine(), strings.Join(os.Args[1:], " "), time.Since(began).Seconds())
	if f.chart != "" && !curves.Empty() {
		runErr = errors.Join(runErr, os.WriteFile(f.chart, curves.SVG(), 0o644))
	}
	return errors.Join(runErr, results.Print(os.Stdout), curves.Print(os.Stdout, milliseconds(tolerable)))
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
	if f.profile == "" {
		return nil
	}
	return os.MkdirAll(f.profile, 0o755)
}

// runPairs goes through all workloads once per pair, so that the pairs of a
// workload are spread over the whole time.
// A workload that fails does not stop the others.
func runPairs(ctx context.Context, f flags, both [2]*side, chosen []workload, done *journal) (err error) {
	for pair := range f.pairs {
		for _, group := range groups(done.lacking(chosen, pair+1), f.quick) {
			if ctx.Err() != nil {
				return err
			}
			err = errors.Join(err, runPair(ctx, both, group, pair, done))
		}
	}
	return err
}

// runPair runs a group on one side, and what it has finished on the other.
func runPair(ctx context.Context, both [2]*side, group []workload, pair int, done *journal) error {
	group, theirs, err := both[0].runGroup(ctx, group, pair)
	ours := theirs
	if both[1] != both[0] {
		var ourErr error
		group, ours, ourErr = both[1].runGroup(ctx, group, pair)
		err = errors.Join(err, ourErr)
	}
	for _, w := range group {
		err = errors.Join(err, done.add(w.name, theirs[w.name], ours[w.name]))
	}
	return err
}

// groups says which workloads share one life of a server.
func groups(chosen []workload, quick bool) [][]workload {
	var all [][]workload
	for _, w := range chosen {
		at := slices.IndexFunc(all, func(group []workload) bool {
			return (w.life != ownLife && w.life == group[0].life) || (quick && w.shares && group[0].shares)
		})
		if at < 0 {
			at = len(all)
			all = append(all, nil)
		}
		all[at] = append(all[at], w)
	}
	return all
}

func processors() string {
	model := "unknown processor"
	if b, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		if _, rest, ok := strings.Cut(string(b), "model name\t: "); ok {
			model, _, _ = strings.Cut(rest, "\n")
		}
		model = fmt.Sprintf("%d x %s", strings.Count(string(b), "processor\t:"), model)
	}
	return model
}

// machine says what the figures were measured on.
func machine() string {
	kernel, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if err != nil {
		kernel = []byte("unknown")
	}
	congestion, err := os.ReadFile("/proc/sys/net/ipv4/tcp_congestion_control")
	if err != nil {
		congestion = []byte("unknown")
	}
	return fmt.Sprintf("machine: %s, Linux %s, loopback TCP with %s, %s",
		processors(), strings.TrimSpace(string(kernel)), strings.TrimSpace(string(congestion)), time.Now().Format(time.DateOnly))
}

// choose returns the workloads whose names begin with one of a list.
func choose(only string) []workload {
	var chosen []workload
	for _, w := range workloads() {
		for prefix := range strings.SplitSeq(only, ",") {
			if strings.HasPrefix(w.name, prefix) {
				chosen = append(chosen, w)
				break
			}
		}
	}
	return chosen
}

func logf(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%s "+format+"\n", append([]any{time.Now().Format(time.TimeOnly)}, args...)...)
}

// copyDir copies a folder of files.
func copyDir(from, to string) error {
	return os.CopyFS(to, os.DirFS(filepath.Clean(from)))
}
