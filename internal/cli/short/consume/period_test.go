package consume_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"barnabas/client"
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

func TestAPeriodHasAllItsRecordsAndNoOthers(t *testing.T) {
	c := start(t, 3)
	c.writeSeconds(0, 1, 4, 7, 2, 5, 8, 3, 6, 9) // a copy of three partitions
	c.writeSeconds(1, 1, 2, 3, 4)
	for range 15_000 {
		c.producer.Send(t.Context(), client.ProducerRecord{Topic: "t", Partition: new(int32(2)), Timestamp: time.Unix(9, 0), Value: []byte("9")}, nil)
	}
	c.writeSeconds(2, 5)
	for args, want := range map[string]string{
		"-p 0 --since @6":                        "7 8 6 9",
		"-p 0 --since @6 -n 2":                   "7 8",
		"-p 0 --since @6 --last 3":               "8 6 9",
		"-p 0 --since @6 --until @9":             "7 8 6",
		"-p 0 --since @4 --until @7":             "4 5 6",
		"-p 0 --since @5 --until @7":             "5 6",
		"-p 0 --until @3 --last 5":               "1 2",
		"-p 0 --until @7 -n 1":                   "1",
		"-p 0 --since @4 --until @7 -n 2":        "4 5",
		"-p 0 --since @4 --until @7 --last 2":    "5 6",
		"-p 0 --since @4 --until @7 --full-scan": "4 5 6",
		"-p 0 --until @4 --offset 1":             "2 3",
		"-p 1 --since @2 --until @4":             "2 3",
		"-p 2 --since @4 --until @7":             "5",
	} {
		if stderr := c.expect(want, withTimes(args)...); stderr != "" {
			t.Errorf("%s: %s", args, stderr)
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
