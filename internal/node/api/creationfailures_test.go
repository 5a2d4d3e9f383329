package api

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func TestCreationFailuresAreBounded(t *testing.T) {
	var f creationFailures
	now := time.Unix(0, 0)
	until := now.Add(time.Second)
	for i := range maxCreationFailures + 1 {
		f.add(fmt.Sprint(i), "first", until)
	}
	f.add("1", strings.Repeat("€", maxFailureBytes), until)
	if _, ok := f.find("0", now); ok || len(f.byTopic) != maxCreationFailures || f.oldest.Len() != maxCreationFailures {
		t.Errorf("%d failures are kept; the oldest among them: %t", len(f.byTopic), ok)
	}
	if reason, _ := f.find("1", now); !strings.HasSuffix(reason, "€...") || len(reason) > maxFailureBytes+3 || !utf8.ValidString(reason) {
		t.Errorf("a long reason became %q", reason)
	}
	if _, ok := f.find("2", until); ok {
		t.Error("a failure outlives its time")
	}
}
