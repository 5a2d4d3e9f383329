package console

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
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
func show(r client.ProducerRecord) string {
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
		{"", "a\rb\r\rc\r", `null "a"|null "b"|null ""|null "c"|EOF`},
		{keyed, "\ufeffk\tv\n\t\n", `"k" "v"|"" ""|EOF`},
		{headed + ` headers.separator=\|`, "a:1|b:2|\tv\n", `null "v" a="1" b="2"|EOF`},
		{headed + " ignore.error=true", "a\tv\nalone\n", `null "v" a=null|null "alone"|EOF`},
		{"null.marker=", "\n", `null null|EOF`},
		{keyed, "k\tv\n", `"k" "v"|EOF`},
		{keyed + " key.separator=:", "k:v:w\n", `"k" "v:w"|EOF`},
		{keyed, "alone\n", `No key separator found on line number 1: 'alone'`},
		{keyed + " ignore.error=true", "alone\n", `null "alone"|EOF`},
		{keyed + " null.marker=NULL", "NULL\tNULL\n", `null null|EOF`},
		{headed, "a:1,b:\tv\n", `null "v" a="1" b=""|EOF`},
		{headed + " " + keyed, "a:1\tk\tv\n", `"k" "v" a="1"|EOF`},
		{headed, "a\tv\n", `No header key separator found in pair 'a' on line number 1`},
		{headed + " null.marker=N", "N\tv\n", `null "v"|EOF`},
		{headed + " null.marker=N", "N:1\tv\n", `Header keys should not be equal to the null marker 'N' as they can't be null (line number 1)`},
	} {
		props, err := tool.ReadProperties("", strings.Fields(c.properties))
		if err != nil {
			t.Fatal(err)
		}
		r, err := newLineReader(tool.IO{Context: t.Context(), Stdin: iotest.OneByteReader(strings.NewReader(c.in))}, "t", props)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for err == nil {
			var rec client.ProducerRecord
			rec, err = r.next()
			if err == nil {
				got = append(got, show(rec))
			}
		}
		got = append(got, err.Error())
		if got := strings.Join(got, "|"); got != c.want {
			t.Errorf("%s %q: %s\nwant %s", c.properties, c.in, got, c.want)
		}
	}
	for name, value := range map[string]string{"null.marker": "\t", "headers.delimiter": ",", "headers.separator": "("} {
		if _, err := newLineReader(tool.IO{}, "t", map[string]string{name: value}); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s=%q: %v", name, value, err)
		}
	}
}

func TestALineThatAReadErrorCutsShortIsNotSent(t *testing.T) {
	s := newLineScanner(t.Context(), io.MultiReader(strings.NewReader("whole\npart"), iotest.ErrReader(io.ErrClosedPipe)))
	if line, err := s.next(); string(line) != "whole" || err != nil {
		t.Errorf("%q, %v", line, err)
	}
	if line, err := s.next(); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("%q, %v", line, err)
	}
}

func FuzzLines(f *testing.F) {
	f.Add("a\r\nb\r\rc\n\nd")
	f.Fuzz(func(t *testing.T, text string) {
		want := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
		if want != "" && !strings.HasSuffix(want, "\n") {
			want += "\n"
		}
		var got []byte
		s := newLineScanner(t.Context(), strings.NewReader(text))
		for line, err := s.next(); err == nil; line, err = s.next() {
			got = append(append(got, line...), '\n')
		}
		if string(got) != want {
			t.Errorf("%q, want %q", got, want)
		}
	})
}

// blockedInput interrupts the tool when it is read, and then blocks until the test ends.
type blockedInput struct {
	interrupt func()
	until     <-chan struct{}
}

func (b blockedInput) Read([]byte) (int, error) {
	b.interrupt()
	<-b.until
	return 0, io.EOF
}

func TestAnInterruptWhileWaitingForInputDeliversWhatWasRead(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("t", 1))
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	in := io.MultiReader(strings.NewReader("a\nunfinished"), blockedInput{interrupt: interrupt, until: t.Context().Done()})
	if exit := Producer(arguments(node, "--topic t --timeout 60000"), tool.IO{Context: ctx, Stdin: in, Stderr: t.Output()}); exit != 0 {
		t.Errorf("exit %d", exit)
	}
	mustProduce(t, node, "--topic t", "b\n")
	if got := mustConsume(t, node, "--topic t --partition 0 --from-beginning --max-messages 2"); got != "a\nb\n" {
		t.Errorf("%q", got)
	}
}

func arguments(node *kafkatest.Node, line string) []string {
	return append([]string{"--bootstrap-server", node.Addr()}, strings.Fields(line)...)
}

// run calls a tool, and interrupts it if it hangs.
func run(t *testing.T, command func([]string, tool.IO) int, node *kafkatest.Node, line, input string, stdout io.Writer) (stderr string, exit int) {
	ctx := testwait.Context(t)
	var errs strings.Builder
	exit = command(arguments(node, line), tool.IO{Context: ctx, Stdin: strings.NewReader(input), Stdout: stdout, Stderr: &errs})
	return errs.String(), exit
}

func mustProduce(t *testing.T, node *kafkatest.Node, line, input string) {
	t.Helper()
	if stderr, exit := run(t, Producer, node, line+" --request-timeout-ms 30000", input, io.Discard); exit != 0 {
		t.Fatalf("%s: exit %d\n%s", line, exit, stderr)
	}
}

// numberedLines returns lines of the given width.
func numberedLines(count, width int) string {
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, "%0*d\n", width, i)
	}
	return text.String()
}

func TestAllLinesArriveUnderSmallSizeLimits(t *testing.T) {
	t.Parallel()
	// The producer creates each topic by writing to it, as it does for most users.
	node := testnode.Start(t, testnode.AutoCreateTopics(), kafkatest.Config("message.max.bytes", "100000"), kafkatest.Config("offsets.topic.num.partitions", "1"))
	for topic, c := range map[string]struct {
		options      string
		count, width int
	}{
		"short":          {"", 5000, 100},
		"large-requests": {"--command-property max.request.size=10485760", 2000, 1000},
		"above-batch":    {"--batch-size 100", 3, 50_000},
	} {
		input := numberedLines(c.count, c.width)
		mustProduce(t, node, "--topic "+topic+" "+c.options, input)
		if got := mustConsume(t, node, fmt.Sprintf("--topic %s --partition 0 --from-beginning --max-messages %d", topic, c.count)); got != input {
			t.Errorf("%s: %d of %d bytes", topic, len(got), len(input))
		}
	}
}

func TestUndeliveredLinesAreReported(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("t", 1), kafkatest.Config("message.max.bytes", "30000"))
	large := "a\n" + numberedLines(1, 40_000) + "b\n"
	for _, c := range []struct {
		line, input string
		want        []string
	}{
		{"--topic t", large, []string{"Cannot deliver line 2: ", "1 of 3 records were not delivered (MESSAGE_TOO_LARGE: 1).\nHint: A record must fit"}},
		{"--topic t --sync", large, []string{"Stopped at line 2", "1 of 2 records"}},
		{"--topic t --command-property max.request.size=1000", numberedLines(30, 2000), []string{"line 10: ", "only counted.\n30 of 30 records"}},
		{"--topic nosuch --max-block-ms 100", "a\nb\n", []string{"nosuch", "2 of 2 records"}},
		{"--topic a+b", "a\n", []string{"INVALID_TOPIC_EXCEPTION: 1", "Hint: A topic name"}},
		{"--topic t --reader-property parse.key=true --reader-property schema.registry.url=u", "alone\n", []string{"no effect: schema.registry.url", "need barnabas consume or barnabas produce"}},
		{"--topic t --reader-property parse.key=true --reader-property parse.keys=true", "k\tv\nalone\n", []string{"no effect: parse.keys", "line number 2", "were not sent"}},
	} {
		stderr, exit := run(t, Producer, node, c.line+" --request-timeout-ms 30000", c.input, io.Discard)
		for _, want := range c.want {
			if exit != 1 || !strings.Contains(stderr, want) {
				t.Errorf("%s: exit %d, want %q\n%s", c.line, exit, want, stderr)
			}
		}
	}
}
