package console

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/cli/tool"
)

func TestDeprecatedOptionsAreToldInOrder(t *testing.T) {
	set := ProducerOptions()
	if err := set.Parse([]string{"--property", "a=b", "--producer.config", "f", "--producer-property", "c=d"}); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	tool.WarnDeprecated(set, tool.IO{Stdout: &out}, "%s: %s\n", "producer-property", "command-property", "property", "reader-property", "producer.config", "command-config")
	if got, want := out.String(), "producer-property: command-property\nproperty: reader-property\nproducer.config: command-config\n"; got != want {
		t.Errorf("got %s", got)
	}
}

// TestFlagsOfTheConsoleProducer: a flag that is given goes before properties, and
// these before the defaults of flags. compression.type is the flag's alone.
func TestFlagsOfTheConsoleProducer(t *testing.T) {
	file := filepath.Join(t.TempDir(), "producer.properties")
	if err := os.WriteFile(file, []byte("linger.ms=7\nacks=1\nretries=9\ncompression.type=zstd\nclient.id=me\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	set := ProducerOptions()
	if err := set.Parse([]string{"--bootstrap-server", "h:1", "--topic", "a", "--command-config", file, "--command-property", "acks=0", "--message-send-max-retries", "2", "--max-partition-memory-bytes", "99"}); err != nil {
		t.Fatal(err)
	}
	got, err := producerProperties(set)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"bootstrap.servers": "h:1", "client.id": "me", "compression.type": "none", "linger.ms": "7", "acks": "0", "retries": "2", "batch.size": "99",
		"buffer.memory": "33554432", "max.block.ms": "60000", "metadata.max.age.ms": "300000", "request.timeout.ms": "1500", "retry.backoff.ms": "100", "send.buffer.bytes": "102400"}
	if !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// show is a record as the tests below write it; null is nil.
func show(r *kgo.Record) string {
	text := func(b []byte) string {
		if b == nil {
			return "null"
		}
		return fmt.Sprintf("%q", b)
	}
	out := text(r.Key) + " " + text(r.Value)
	for _, h := range r.Headers {
		out += " " + h.Key + "=" + text(h.Value)
	}
	return out
}

func TestLinesBecomeRecords(t *testing.T) {
	const keyed, headed = "parse.key=true", "parse.headers=true"
	for _, c := range []struct {
		properties string
		in, want   string
	}{
		{"", "one\ntwo\r\n\nlast", `null "one"|null "two"|null ""|null "last"|EOF`},
		{keyed, "k\tv\n", `"k" "v"|EOF`},
		{keyed + " key.separator=:", "k:v:w\n", `"k" "v:w"|EOF`},
		{keyed, "alone\n", `No key separator found on line number 1: 'alone'`},
		{keyed + " ignore.error=true", "alone\n", `null "alone"|EOF`},
		{keyed + " null.marker=NULL", "NULL\tNULL\n", `null null|EOF`},
		{headed, "a:1,b:\tv\n", `null "v" a="1" b=""|EOF`},
		{headed + " " + keyed, "a:1\tk\tv\n", `"k" "v" a="1"|EOF`},
		{headed, "a\tv\n", `No header key separator found in pair 'a' on line number 1`},
		{headed + " null.marker=N", "N\tv\n", `null "v"|EOF`},
		{headed + " null.marker=N", "N:1\tv\n", `Header keys should not be equal to the null marker 'N' as they can't be null`},
	} {
		props, err := tool.ReadProperties("", strings.Fields(c.properties))
		if err != nil {
			t.Fatal(err)
		}
		r, err := newLineReader(strings.NewReader(c.in), "t", props)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for err == nil {
			var rec *kgo.Record
			if rec, err = r.next(); err == nil {
				got = append(got, show(rec))
			}
		}
		got = append(got, err.Error())
		if got := strings.Join(got, "|"); got != c.want {
			t.Errorf("%s %q: %s\nwant %s", c.properties, c.in, got, c.want)
		}
	}
	if _, err := newLineReader(strings.NewReader(""), "t", map[string]string{"null.marker": "\t"}); err == nil {
		t.Error("a null marker that is the key separator is taken")
	}
}

func TestConsoleProducerEndsWhileItWaitsForALine(t *testing.T) {
	in, typing := io.Pipe()
	defer typing.Close()
	reader, err := newLineReader(in, "t", nil)
	if err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() {
		ended <- consoleProducer{o: tool.IO{Context: ctx, Stdout: io.Discard}}.run(reader)
	}()
	interrupt()
	select {
	case err := <-ended:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(30 * time.Second):
		t.Error("it waits on")
	}
}
