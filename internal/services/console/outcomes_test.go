package console

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/httpd"
)

func succeed() (any, error) { return "done", nil }

func TestAKeyRunsOnceAndItsRepetitionWaitsForTheResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var o outcomes
		runs := 0
		release := make(chan struct{})
		results := make(chan error, 2)
		for range 2 {
			go func() {
				_, err := o.runOnce(t.Context(), "k", "POST /a", func() (any, error) {
					runs++
					<-release
					return nil, httpd.Errorf(412, "changed")
				})
				results <- err
			}()
		}
		synctest.Wait()
		if got := o.lookUp("k", ""); got.State != stateRunning || len(results) != 0 {
			t.Errorf("while it runs: %+v, and %d responses", got, len(results))
		}
		close(release)
		for range 2 {
			if err := <-results; !httpd.HasStatus(err, 412) {
				t.Errorf("got %v", err)
			}
		}
		if got := o.lookUp("k", ""); runs != 1 || got.Status != 412 || !strings.Contains(string(got.Response), "changed") {
			t.Errorf("%d runs with the outcome %+v", runs, got)
		}
		if _, err := o.runOnce(t.Context(), "k", "POST /b", succeed); !httpd.HasStatus(err, 422) {
			t.Errorf("the key of another request: %v", err)
		}
	})
}

func TestOnlyACompleteRecordSaysThatAChangeWasNotReceived(t *testing.T) {
	for name, c := range map[string]struct {
		after func(*outcomes)
		want  string
	}{
		"kept":      {func(*outcomes) {}, stateFinished},
		"restarted": {func(o *outcomes) { *o = outcomes{} }, stateUnknown},
		"too many": {func(o *outcomes) {
			for i := range maxOutcomes {
				o.lookUp(strconv.Itoa(i), "")
			}
		}, stateUnknown},
		"too large": {func(o *outcomes) {
			_, _ = o.runOnce(t.Context(), "large", "r", func() (any, error) { return strings.Repeat("x", maxOutcomeBytes), nil })
		}, stateUnknown},
		"too old": {func(o *outcomes) {
			o.entries[0].began = time.Now().Add(-maxOutcomeAge - time.Second)
			o.lookUp("other", "")
		}, stateUnknown},
	} {
		o := new(outcomes)
		mark := o.mark()
		_, _ = o.runOnce(t.Context(), "sent", "r", succeed)
		c.after(o)
		later := o.mark()
		if got := o.lookUp("sent", mark).State; got != c.want {
			t.Errorf("%s: the state is %s, want %s", name, got, c.want)
		}
		if got := o.lookUp("lost", later).State; got != stateNotReceived {
			t.Errorf("%s: a later change that never arrived has the state %s", name, got)
		}
		if _, err := o.runOnce(t.Context(), "lost", "r", succeed); !httpd.HasStatus(err, 409) {
			t.Errorf("%s: its late arrival: %v", name, err)
		}
	}
}

func TestRunningChangesAreBoundedAndNeverForgotten(t *testing.T) {
	var o outcomes
	for i := range maxRunningChanges {
		if _, _, err := o.begin("running"+strconv.Itoa(i), "r"); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := o.runOnce(t.Context(), "one more", "r", succeed); !httpd.HasStatus(err, 429) {
		t.Errorf("got %v", err)
	}
	for i := range maxOutcomes {
		o.lookUp(strconv.Itoa(i), "")
	}
	if got := o.lookUp("running0", ""); got.State != stateRunning || len(o.entries) != maxOutcomes {
		t.Errorf("%+v among %d entries", got, len(o.entries))
	}
}

func TestAResourceHasOneTurnAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all turns
		take := func(resource string) (func(), error) { return all.take(context.Background(), resource, time.Second) }
		release, _ := take("a")
		if _, err := take("b"); err != nil {
			t.Errorf("another resource: %v", err)
		}
		if _, err := take("a"); !httpd.HasStatus(err, 409) {
			t.Errorf("a turn that is not released: %v", err)
		}
		time.AfterFunc(time.Second/2, release)
		if _, err := take("a"); err != nil {
			t.Errorf("after the release: %v", err)
		}
	})
}
