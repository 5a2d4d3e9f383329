// Command faultrun runs a Barnabas cluster under network, process and disk faults, and
// prints what it tried and found. It needs root. See docs/design/fault-runner.md.
//
//	go run ./cmd/faultrun -seed 1 -duration 20m
//
// The exit code is 0 without findings, 1 with findings, and 2 if the run itself failed.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"barnabas/test/chaos/rig"
	"barnabas/test/chaos/runner"
	"barnabas/test/kit"
)

const (
	exitFindings = 1
	exitFailed   = 2
)

func main() {
	o := runner.Options{Log: os.Stdout}
	flag.Uint64Var(&o.Seed, "seed", 1, "seed of the faults")
	flag.DurationVar(&o.Duration, "duration", time.Minute, "for how long faults are drawn")
	flag.StringVar(&o.Script, "script", "", "rounds to run instead, such as kill+loss,power-cut-all; the kinds are "+strings.Join(runner.Kinds(), ", "))
	flag.IntVar(&o.PowerCuts, "power-cuts", 0, "instead of other faults, so many power cuts of all nodes, on slow disks and under a heavier load")
	flag.StringVar(&o.Healthy, "healthy", "", "instead of faults, a strain that must move no leader: pauses, busy or delay; implies -default-timeouts")
	flag.Func("skip", "`kinds` that are not drawn, such as wipe,flip-*", func(list string) error {
		o.Skip = append(o.Skip, strings.Split(list, ",")...)
		return nil
	})
	flag.BoolVar(&o.Flush, "flush", true, "set log.flush.interval.messages=1; without it, one node at a time loses power")
	flag.BoolVar(&o.IgnoreBudget, "ignore-budget", false, "allow a script that loses records, to test the checks")
	flag.DurationVar(&o.WritableWithin, "writable-within", 0, "how soon after healing the cluster must accept writes (default: 15s, or 45s with -default-timeouts)")
	flag.IntVar(&o.Replicas, "replicas", 3, "replicas of each partition, 2 or 3")
	flag.IntVar(&o.LogDirs, "log-dirs", 1, "log directories of each node, 1 or 2, each on its own disk")
	flag.BoolVar(&o.Unclean, "unclean", false, "add a topic with unclean elections, and check them")
	elr := flag.Bool("elr", true, "keep eligible leader replicas on")
	flag.BoolVar(&o.DefaultTimeouts, "default-timeouts", false, "keep the server's default timeouts, and make the faults longer")
	flag.BoolVar(&o.Relays, "relays", false, "put a TCP relay in front of each node's listeners")
	flag.BoolVar(&o.Tiered, "tiered", false, "tier the topics to MinIO behind a proxy that fails")
	flag.BoolVar(&o.Lasting, "lasting", false, "also draw faults that last a minute or more, each at least once")
	flag.StringVar(&o.Dir, "dir", "", "new directory for the nodes' logs (default: a temporary one, kept only after findings)")
	flag.Parse()
	if flag.NArg() > 0 {
		flag.Usage()
		os.Exit(exitFailed)
	}
	o.WithoutELR = !*elr
	o.DefaultTimeouts = o.DefaultTimeouts || o.Healthy != ""
	if o.Tiered { // there is no network after rig.Isolate
		if _, err := kit.InstallMinIO(); err != nil {
			fmt.Fprintln(os.Stderr, "faultrun:", err)
			os.Exit(exitFailed)
		}
	}
	code, err := rig.Isolate(func() int { return run(o) })
	if err != nil {
		fmt.Fprintln(os.Stderr, "faultrun:", err)
		code = exitFailed
	}
	os.Exit(code)
}

func run(o runner.Options) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	temporary := o.Dir == ""
	var report *runner.Report
	err := prepare(&o)
	if err == nil {
		fmt.Printf("seed %d, flush %t, %s, logs in %s\n", o.Seed, o.Flush, o.Modes, o.Dir)
		report, err = runner.Run(ctx, o)
	}
	if report != nil {
		fmt.Print("\n", report)
	}
	if err == nil && len(report.Findings) > 0 {
		fmt.Println("Logs and data are in", o.Dir)
		return exitFindings
	}
	if err == nil && temporary {
		err = os.RemoveAll(o.Dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "faultrun:", err)
		return exitFailed
	}
	return 0
}

// prepare creates the directory, and builds the binary unless KIT_BARNABAS names one.
func prepare(o *runner.Options) (err error) {
	if o.Dir == "" {
		o.Dir, err = os.MkdirTemp("", "faultrun")
	} else {
		o.Dir, err = filepath.Abs(o.Dir)
		if err == nil {
			err = os.Mkdir(o.Dir, 0o755)
		}
	}
	if err != nil {
		return err
	}
	server, err := kit.BuildBarnabas(o.Dir)
	if err != nil {
		return errors.Join(err, errors.New("there is no network here, so run go mod download in the repository first"))
	}
	o.Binary = server.Binary
	return nil
}
