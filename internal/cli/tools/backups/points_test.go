package backups

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest"
)

// runOffline is site.run for a command without a cluster.
func runOffline(t *testing.T, line string, exit int, texts ...string) string {
	t.Helper()
	stdout, stderr, got := tooltest.Call(Run, strings.Fields(line)...)
	if got != exit {
		t.Fatalf("%s: exit code %d, want %d\n%s%s", line, got, exit, stdout, stderr)
	}
	for _, text := range texts {
		if !strings.Contains(stdout+stderr, text) {
			t.Errorf("%s: the output lacks %q\n%s%s", line, text, stdout, stderr)
		}
	}
	return stdout
}

func listPoints(t *testing.T, args ...string) (l listing) {
	t.Helper()
	check(t, json.Unmarshal([]byte(runOffline(t, "restore-points -o json "+strings.Join(args, " "), 0)), &l))
	return l
}

func TestPointsAndDeletedTopicsAreListedWithoutACluster(t *testing.T) {
	t.Parallel()
	s := startSite(t)
	s.create("table", 1, "cleanup.policy=compact")
	s.create("other", 1)
	s.copyAll()
	s.send(s.producer(nil), "table", "a")
	last := s.copyAll().Number
	check(t, s.Admin.DeleteTopics(t.Context(), "table"))
	testwait.Until(t, "the deletion", func() bool { return len(s.copyAll().Deleted) == 1 })
	s.wantUnchanged()

	service := filepath.Join(t.TempDir(), "backup.properties")
	check(t, os.WriteFile(service, []byte("bootstrap.servers=unused\nstore=file://"+s.dir), 0o600))
	for _, from := range []string{s.config, service, "file://" + s.dir} {
		l := listPoints(t, "--from", from)
		if l.Count < 3 || l.Oldest.Number != 1 || l.Points != nil || len(l.Deleted) != 1 || l.Deleted[0].Name != "table" || l.Deleted[0].LastPoint < last {
			t.Errorf("%s: %+v", from, l)
		}
	}
	runOffline(t, "restore-points --from "+service, 0, "Oldest: 1 of 20", "Deleted topics", "table")
	second := listPoints(t, "--from", service, "--since", "1h").Points[1]
	l := listPoints(t, "--from", service, "--until", formatTime(second.Time))
	if len(l.Points) != 2 || l.Newest.Number != second.Number || len(l.Deleted) > 0 {
		t.Errorf("up to point %v: %+v", second, l)
	}
	runOffline(t, "restore-points --until 1h --from "+service, 0, "has 0 restore points")
}

func TestTwoWeeksOfPointsFitOnAScreen(t *testing.T) {
	l := newListing("s3://b/")
	at := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for n := int64(1); n <= 240_000; n++ {
		p := point{Number: n, Time: at}
		if n%1000 >= 500 && n%1000 < 510 {
			p.Lacks = []string{"topic a", "topic b"}
		}
		l.add(p)
		at = at.Add(5 * time.Second)
		if n == 7 {
			at = at.Add(3 * time.Hour)
		} else if n%2000 == 1 {
			at = at.Add(minGap)
		}
	}
	var out strings.Builder
	l.print(&session{Stdout: &out})
	for _, want := range []string{"240000 restore points", "\n7 of 2027-01-01T00:02:30.000Z", "3h0m5s", "101 more", "\n239500 of", "\t239509 of", "topic a (and 1 more)", "220 more"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q", want)
		}
	}
	if t.Failed() || strings.Count(out.String(), "\n") > 60 {
		t.Error(out.String())
	}
}

func TestAPrintedTimeSelectsItsPoint(t *testing.T) {
	now := time.Date(2027, 1, 2, 12, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]string{
		"90m": "09:30:00", "2027-01-02T08:00:00Z": "08:00:00", "2027-01-02T08:00:00-01:00": "09:00:00", "2027-01-02 08:00": "07:00:00", "2027-01-02T08:00:30": "07:00:30",
	} {
		if got, err := tool.ParseTime(text, now); err != nil || formatTime(got) != fmt.Sprintf("2027-01-02T%s.000Z", want) {
			t.Errorf("%s is %v, %v", text, got, err)
		}
	}
	if got, err := tool.ParseTime("2d12h", now); err != nil || now.Sub(got) != 60*time.Hour {
		t.Errorf("2d12h is %v, %v", got, err)
	}
	ended := now.Add(1500 * time.Microsecond)
	if got := must(tool.ParseTime(formatTime(ended), now)); got.Before(ended) || got.Sub(ended) >= time.Millisecond {
		t.Errorf("%v is printed as %v", ended, got)
	}
}

func TestMistakesOfTheCommandsWithoutACluster(t *testing.T) {
	empty := t.TempDir()
	for _, command := range []string{"restore-points", "verify-backup"} {
		runOffline(t, command, 1, `"[from]"`)
		runOffline(t, command+" --from file://"+empty, 1, "no backup")
		runOffline(t, command+" --from file://"+empty+"/absent", 1, empty+"/absent")
		runOffline(t, command+" --from "+empty, 1, "file:///PATH")
	}
	runOffline(t, "restore-points --since yesterday --from file://"+empty, 1, `--since: "yesterday" is neither`)
	runOffline(t, "restore-points --since 1h --until 2h --from file://"+empty, 1, "--until is before --since")
}
