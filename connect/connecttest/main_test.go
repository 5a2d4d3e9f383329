package connecttest

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/base/testrun"
)

func TestMain(m *testing.M) {
	testrun.Tune()
	m.Run()
}

// expectCaught plays a case, and checks that it reports a broken rule with the given words.
func expectCaught(t *testing.T, cases []testCase, name, want string) {
	t.Parallel()
	r := newRun(t)
	r.lateness = 0
	reported := "no broken rule"
	r.fatalf = func(format string, args ...any) {
		reported = fmt.Sprintf(format, args...)
		runtime.Goexit()
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		cases[slices.IndexFunc(cases, func(c testCase) bool { return c.name() == name })].play(r)
	}()
	<-done
	if !strings.Contains(reported, want) {
		t.Errorf("%s has found %s, want %q", name, reported, want)
	}
}
