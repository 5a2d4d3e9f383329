package consume_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/short"
)

// writeSeconds writes records whose values are their timestamps in seconds.
func (c cluster) writeSeconds(partition int32, seconds ...int64) {
	for _, s := range seconds {
		c.write(partition, 1000*s, fmt.Sprint(s))
	}
}

// withTimes splits a command line, in which @N is the time N seconds after the epoch.
func withTimes(line string) []string {
	args := strings.Fields(line)
	for i, arg := range args {
		if seconds, ok := strings.CutPrefix(arg, "@"); ok {
			args[i] = time.Unix(0, 0).Add(must(time.ParseDuration(seconds + "s"))).UTC().Format(time.RFC3339)
		}
	}
	return args
}

func TestAPeriodHasOnlyItsRecordsAndWarnsOfDisorder(t *testing.T) {
	c := start(t, 2)
	c.writeSeconds(0, 1, 4, 7, 2, 5, 8, 3, 6, 9) // a copy of three partitions
	c.writeSeconds(1, 1, 2, 3, 4)
	const leftOut, missing = "are left out", "--full-scan finds"
	for _, test := range []struct{ args, stdout, warning string }{
		{args: "-p 0 --since @6", stdout: "7 8 6 9", warning: leftOut},
		{args: "-p 0 --since @6 -n 2", stdout: "7 8", warning: leftOut},
		{args: "-p 0 --since @6 --last 3", stdout: "8 6 9", warning: leftOut},
		{args: "-p 0 --since @6 --until @9", stdout: "7 8 6", warning: missing},
		// The offsets of these periods have nothing unusual, or no records at all.
		{args: "-p 0 --since @4 --until @7", stdout: "4", warning: missing},
		{args: "-p 0 --since @5 --until @7", stdout: "", warning: missing},
		{args: "-p 0 --until @3 --last 5", stdout: "1", warning: missing},
		{args: "-p 0 --until @7 -n 1", stdout: "1"},

		{args: "-p 0 --since @4 --until @7 --full-scan", stdout: "4 5 6"},
		{args: "-p 0 --since @4 --until @7 --full-scan -n 2", stdout: "4 5"},
		{args: "-p 0 --since @4 --until @7 --full-scan --last 2", stdout: "5 6"},
		{args: "-p 0 --until @4 --offset 1 --full-scan", stdout: "2 3"},
		{args: "-p 1 --since @2 --until @4", stdout: "2 3"},
	} {
		stderr := c.expect(test.stdout, withTimes(test.args)...)
		warnings := min(len(test.warning), 1)
		if strings.Count(stderr, "partition 0 are not in order") != warnings || strings.Count(stderr, "\n") != warnings || !strings.Contains(stderr, test.warning) {
			t.Errorf("%s: the warning is %q, want %q", test.args, stderr, test.warning)
		}
	}
	for _, args := range []string{"t --full-scan", "t --full-scan --until @4 -g g"} {
		if _, stderr, exit := c.run(withTimes(args)...); exit != short.ExitUsage || !strings.Contains(stderr, "--full-scan") {
			t.Errorf("%s: exit %d: %s", args, exit, stderr)
		}
	}
}

func TestAGroupContinuesAfterAPeriodWithoutAGap(t *testing.T) {
	c := start(t, 1)
	c.writeSeconds(0, 1, 4, 2, 5)
	c.expect("1", withTimes("-g g --until @3")...)
	c.expect("4 2 5", "-g", "g")
}

// lateWriter writes an old and a new record to the topic for each write.
type lateWriter struct {
	cluster
	strings.Builder
}

func (w *lateWriter) Write(p []byte) (int, error) {
	w.writeSeconds(0, 3, 8)
	return w.Builder.Write(p)
}

func TestRecordsThatArriveWhileFollowingAreNotComparedWithThePeriod(t *testing.T) {
	for _, options := range []string{"", "--full-scan", "--last 1"} {
		c := start(t, 1)
		c.writeSeconds(0, 1, 7, 2)
		out := &lateWriter{cluster: c}
		stderr, exit := c.runTo(testwait.Context(t), out, withTimes("t --since @5 -f -n 2 "+options)...)
		if exit != 0 || out.String() != "7\n3\n" {
			t.Fatalf("%s: exit %d, %q: %s", options, exit, out.String(), stderr)
		}
	}
}
