package group

import (
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// lateYes confirms after something else has happened.
type lateYes struct {
	before func()
	answer *strings.Reader
}

func (y *lateYes) Read(p []byte) (int, error) {
	if y.answer == nil {
		y.before()
		y.answer = strings.NewReader("y\n")
	}
	return y.answer.Read(p)
}

func TestAConfirmationHoldsOnlyForTheOffsetsThatWereRead(t *testing.T) {
	t.Setenv(profile.DirVariable, t.TempDir())
	t.Setenv(profile.Variable, "")
	addr := testnode.Start(t, kafkatest.Topic("t", 1), kafkatest.Topic("u", 1)).Addr()
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": addr})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = admin.Close() }()
	commit := func(topic string, offset int64) {
		if err := admin.AlterConsumerGroupOffsets(t.Context(), "g", client.Offsets{{Topic: topic}: client.At(offset)}); err != nil {
			t.Error(err)
		}
	}
	for _, c := range []struct {
		line, moved string
		refused     bool
	}{
		{"delete g", "u", true}, // It had no offset there.
		{"seek g --shift-by -10 -t t", "t", true},
		{"delete g -t t", "t", true},
		{"seek g --shift-by -10 -t t", "u", false},
		{"delete g -t t", "u", false},
	} {
		commit("t", 13)
		var out strings.Builder
		stdin := &lateYes{before: func() { commit(c.moved, int64(len(c.line))+100) }}
		exit := short.RunOnTerminal(Command(), strings.Fields(c.line+" --bootstrap-server "+addr), tool.IO{Context: t.Context(), Stdin: stdin, Stdout: &out, Stderr: &out})
		if (exit != 0) != c.refused || strings.Contains(out.String(), "has changed") != c.refused {
			t.Errorf("%s after a commit in %s: exit %d\n%s", c.line, c.moved, exit, &out)
		}
	}
}
