package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// asCommand is the environment variable that makes the test binary act as the command.
const asCommand = "FAULTRUN_AS_COMMAND"

func TestMain(m *testing.M) {
	if os.Getenv(asCommand) != "" {
		main()
	}
	os.Exit(m.Run())
}

// faultrun runs the command. Without root, loop devices or /dev/net/tun it fails the test.
// A busy machine can stall all nodes for 15 s, so the tests allow longer.
func faultrun(t *testing.T, wantCode int, args ...string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "run")
	cmd := exec.CommandContext(t.Context(), os.Args[0], append(args, "-dir", dir, "-writable-within", "2m")...)
	cmd.Env = append(os.Environ(), asCommand+"=1")
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if cmd.ProcessState.ExitCode() != wantCode {
		logs, _ := filepath.Glob(filepath.Join(dir, "*", "server.log"))
		for _, file := range logs {
			if log, err := os.ReadFile(file); err == nil {
				t.Logf("%s:\n%s", file, log[max(0, len(log)-8000):])
			}
		}
		t.Fatalf("got %v, want exit code %d", err, wantCode)
	}
	return string(out)
}

func TestScriptedFaultsLoseNothing(t *testing.T) {
	const script = "one-way-cut+kill+delay,power-cut-all+loss,full-disk+freeze+reset"
	out := faultrun(t, 0, "-seed", "1", "-script", script)
	for _, kind := range strings.FieldsFunc(script, func(r rune) bool { return r == '+' || r == ',' }) {
		if !regexp.MustCompile(`(?m)^  ` + kind + ` +1$`).MatchString(out) {
			t.Errorf("the summary does not count %s", kind)
		}
	}
	_, summary, _ := strings.Cut(out, "\nChecked:\n") // each check is also printed when it ends
	if strings.Count(summary, ": 0 anomalies") != 4 || !strings.Contains(summary, "equal replicas") {
		t.Error("the summary lacks a final check")
	}
}

// Without flush.messages=1, a power cut of all nodes loses acknowledged records. This shows
// that the power cut is real, that the checks see the loss, and that the cluster reports it.
func TestPlantedLossIsFound(t *testing.T) {
	out := faultrun(t, exitFindings, "-seed", "1", "-script", "power-cut-all", "-flush=false", "-ignore-budget")
	if !regexp.MustCompile(`FINDING: lost: .* was acknowledged at `).MatchString(out) {
		t.Error("no lost record is reported")
	}
	if !regexp.MustCompile(`checked the losses of \d+ partitions are logged`).MatchString(out) {
		t.Error("the nodes and doctor do not report the loss")
	}
}

// The cuts of -power-cuts take unsynced records and offsets, and the checks see both.
func TestPlantedLossOnSlowDisksIsFound(t *testing.T) {
	out := faultrun(t, exitFindings, "-seed", "1", "-power-cuts", "1", "-flush=false", "-ignore-budget")
	for _, anomaly := range []string{"lost", "inconsistent offsets"} {
		if !strings.Contains(out, "FINDING: "+anomaly+": ") {
			t.Errorf("the anomaly %q is not reported", anomaly)
		}
	}
}

func TestBadScriptsAreRefused(t *testing.T) {
	for want, args := range map[string][]string{
		"unknown kind":           {"-script", "earthquake"},
		"only one node may stop": {"-script", "power-cut+kill", "-flush=false"},
		"needs -relays":          {"-script", "relay-restart"},
		"needs -tiered":          {"-script", "bucket-hang"},
		"round to itself":        {"-script", "hung-disk+loss"},
		"pauses, busy or delay":  {"-healthy", "earthquake"},
		"excludes -script":       {"-power-cuts", "1", "-script", "kill"},
		"2 or 3 replicas":        {"-replicas", "1"},
		"no kind of fault":       {"-skip", "earthquake"},
	} {
		if out := faultrun(t, exitFailed, args...); !strings.Contains(out, want) {
			t.Errorf("%v: the error does not say %q", args, want)
		}
	}
}
