package produce_test

import (
	"strings"
	"testing"

	"barnabas/internal/cli/short"
	"barnabas/internal/cli/short/produce"
)

// expectWarning runs a command that must succeed with one warning, which has all the texts, or with none.
func (c cluster) expectWarning(input, args string, texts ...string) {
	c.Helper()
	_, stderr, exit := c.run(produce.Command(), input, strings.Fields(args)...)
	matches := exit == 0 && strings.Count(stderr, "\n") == min(len(texts), 1)
	for _, text := range texts {
		text, absent := strings.CutPrefix(text, "!")
		matches = matches && strings.Contains(stderr, text) != absent
	}
	if !matches {
		c.Errorf("%.60q | produce %s: exit %d, want %q\n%s", input, args, exit, texts, stderr)
	}
}

// expectRefusal runs a command that must store nothing, and say all the texts.
func (c cluster) expectRefusal(input, args string, texts ...string) {
	c.Helper()
	stdout, stderr, exit := c.run(produce.Command(), input, strings.Fields(args)...)
	matches := exit == 1 && strings.HasPrefix(stdout, "Stored 0 ")
	for _, text := range texts {
		matches = matches && strings.Contains(stderr, text)
	}
	if !matches {
		c.Errorf("%.60q | produce %s: exit %d, want %q\n%s%s", input, args, exit, texts, stdout, stderr)
	}
}

func TestAHeaderIsNotSplitAtADoubtfulPlaceInSilence(t *testing.T) {
	c := start(t)
	for i, test := range []struct {
		args, name, value string
	}{
		{args: "-H trace:abc== --header-separator :", name: "trace", value: "abc=="},
		{args: "-H ns:name=value --header-separator =", name: "ns:name", value: "value"},
		{args: "-H url=http://h/?a=b", name: "url", value: "http://h/?a=b"},
		{args: "-H time:12:30", name: "time", value: "12:30"},
		{args: "-H :path=/", name: ":path", value: "/"},
	} {
		c.expectWarning("v\n", "t "+test.args)
		if got := c.read("t", i+1)[i].Headers[0]; got.Key != test.name || string(got.Value) != test.value {
			t.Errorf("%s: stored %q with the value %q", test.args, got.Key, got.Value)
		}
	}
	for _, args := range [][]string{{"-H", "trace:abc=="}, {"-H", "ns:name=value"}, {"-H", "a=b", "--header-separator", ":"}, {"-H", "a=b", "--header-separator", ""}, {"-H", "a"}} {
		if _, stderr, exit := c.run(produce.Command(), "v", append(args, "t")...); exit != short.ExitUsage {
			t.Errorf("%q: exit %d, %s", args, exit, stderr)
		}
	}
}

func TestTheWordNullIsQuestionedWhereTombstonesAreExpected(t *testing.T) {
	c := start(t)
	c.expectRefusal("a:null\nb:1\n", "t -K : -Z", "Without -Z", "-o json")
	c.expectWarning("a:null\n", "t -K :")
	c.expectWarning("a:\nb:nullable\n", "t -K : -Z")
}
