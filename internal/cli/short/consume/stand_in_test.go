package consume_test

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/client"
)

func TestTheFirstStandInInAPipeIsRefusedOrGetsAWarning(t *testing.T) {
	c := start(t, 1)
	text := []byte("text")
	for _, test := range []struct {
		record                  client.ProducerRecord
		option, stdout, warning string
		refused                 bool
	}{
		{record: client.ProducerRecord{Key: text}, option: "--template=%k:%v", stdout: "text:null", warning: "a value that is null"},
		{record: client.ProducerRecord{Value: text}, option: "--template=%k:%v", stdout: "null:text", warning: "a key that is null"},
		{record: client.ProducerRecord{Value: []byte{255}}, stdout: "ff", warning: "hex digits", refused: true},
		{record: client.ProducerRecord{}, stdout: "null", warning: "the word null", refused: true},
		{record: client.ProducerRecord{Value: []byte{255}}, option: "--value-format=hex", stdout: "ff", warning: "hex digits"},
		{record: client.ProducerRecord{Value: []byte("a\nb")}, stdout: `a\nb`, warning: "line ends"},
		{record: client.ProducerRecord{Value: []byte("{\n}")}, stdout: `{}`, warning: "line ends"},
		{record: client.ProducerRecord{Value: []byte("\x1b[31merror")}, stdout: `\u001B[31merror`, warning: "control codes"},
		{record: client.ProducerRecord{Value: []byte("\x81\xa1a\x01")}, stdout: `{"a":1}`, warning: "decoded from msgpack"},
		{record: client.ProducerRecord{Value: []byte{7}}, option: "--value-format=integer", stdout: "7", warning: "decimal number"},
		{record: client.ProducerRecord{Value: []byte{}}, stdout: "", warning: "blank line"},
		{record: client.ProducerRecord{Value: []byte(" \t")}, stdout: " \t", warning: "blank line"},
		{record: client.ProducerRecord{Headers: []client.Header{{Key: "h"}}}, option: "--template=%h", stdout: "h=null", warning: "a header that is null"},

		{record: client.ProducerRecord{Key: []byte{255}, Value: []byte("null")}, stdout: "null"},
		{record: client.ProducerRecord{Value: []byte("Müller\t\\n")}, stdout: "Müller\t\\n"},
		{record: client.ProducerRecord{Key: text, Value: []byte{}}, option: "--template=%k:%v", stdout: "text:"},
	} {
		test.record.Topic = "t"
		first := must(c.producer.SendSync(t.Context(), test.record)).Offset
		must(c.producer.SendSync(t.Context(), test.record))
		if test.refused {
			stdout, stderr, exit := c.run("t", "--last", "2")
			if stdout != "" || exit != 1 || !strings.Contains(stderr, fmt.Sprintf("before offset %d ", first)) || !strings.Contains(stderr, "-o text") {
				t.Errorf("%q: exit %d: %s%s", test.stdout, exit, stdout, stderr)
			}
			test.option = "--output=text"
		}
		stdout, stderr, exit := c.run(strings.Fields("t --last 2 " + test.option)...)
		if want := strings.Repeat(test.stdout+"\n", 2); stdout != want || exit != 0 {
			t.Errorf("exit %d, got %q, want %q", exit, stdout, want)
		}
		if test.warning == "" {
			if stderr != "" {
				t.Errorf("%q has the warning %q", stdout, stderr)
			}
			continue
		}
		for _, want := range []string{fmt.Sprintf("Offset %d of partition 0", first), test.warning, "-o json", "\n"} {
			if strings.Count(stderr, want) != 1 {
				t.Errorf("%q: the warning %q does not have %q once", stdout, stderr, want)
			}
		}
	}
	for _, option := range []string{"--output=json", "--output=raw", "--template=%o", "--filter=offset==26"} {
		if _, stderr, exit := c.run("t", option); stderr != "" || exit != 0 {
			t.Errorf("%s: exit %d: %s", option, exit, stderr)
		}
	}
}

func TestAGroupDoesNotCommitARecordThatItRefuses(t *testing.T) {
	c := start(t, 1)
	for _, value := range []string{"a", "\x00\x00\x00\x00\x01a", "b"} {
		c.write(0, 1, value)
	}
	for group, option := range map[string]string{"placeholder": "--max=9", "filter": `--filter=value=="a"`} {
		if stdout, stderr, exit := c.run("t", "-g", group, option); stdout != "a\n" || exit != 1 || !strings.Contains(stderr, "before offset 1 ") {
			t.Errorf("%s: exit %d: %s%s", group, exit, stdout, stderr)
		}
		c.expect("000000000161 b", "-g", group, "-o", "text")
	}
}
