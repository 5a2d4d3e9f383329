package produce_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/short/consume"
	"barnabas/internal/cli/short/produce"
	"barnabas/internal/cli/tool"
)

// pipeline runs consume with its output in a pipe, and returns its exit code and standard error.
func (c cluster) pipeline(args string, read func(io.Reader)) string {
	reader, writer, err := os.Pipe()
	check(err)
	ended := make(chan string, 1)
	go func() {
		var stderr strings.Builder
		exit := short.Run(consume.Command(), strings.Fields(args+" -b "+c.address), tool.IO{Context: c.Context(), Stdout: writer, Stderr: &stderr})
		check(writer.Close())
		ended <- fmt.Sprintf("exit %d: %s", exit, &stderr)
	}()
	read(reader)
	check(reader.Close())
	return testwait.Receive(c.T, "the end of consume", ended)
}

// copyThroughPipe returns the exit codes and the messages of both commands.
func (c cluster) copyThroughPipe(from, to string) (consumed, produced string) {
	consumed = c.pipeline(from, func(input io.Reader) {
		var output strings.Builder
		ctx, cancel := context.WithTimeout(c.Context(), testwait.Limit)
		defer cancel()
		exit := short.Run(produce.Command(), strings.Fields(to+" -b "+c.address), tool.IO{Context: ctx, Stdin: input, Stdout: &output, Stderr: &output})
		produced = fmt.Sprintf("exit %d: %s", exit, &output)
	})
	return consumed, produced
}

func TestAGroupCommitsOnlyWhatProduceHasStored(t *testing.T) {
	c := start(t)
	c.createTopic("table", 1, "cleanup.policy=compact")
	c.succeed(produce.Command(), keyedLines(2049, "v"), "t", "-K", ":")
	c.succeed(produce.Command(), "keyless", "t")
	for i, test := range []struct {
		from, to, want string
		left           int
	}{
		{from: "-o json", to: "copy", want: "exit 0: Stored 2050 "},
		{to: "copy", want: "exit 0: Stored 2050 "},
		{from: "-n 50", to: "table", want: "must not commit", left: 2050},
		{to: "table", want: "stopped before line ", left: 2050},
		{from: "-n 1", to: "copy -K :", want: "no key separator", left: 2050},
		{to: "copy -i raw", want: "Stored 0 ", left: 2050},
		{from: "-o raw", to: "copy", left: 2050},
	} {
		group := fmt.Sprint("g", i)
		consumed, produced := c.copyThroughPipe("t -g "+group+" "+test.from, test.to)
		left := strings.Count(c.succeed(consume.Command(), "", "t", "-g", group), "\n")
		if left != test.left || !strings.Contains(produced, test.want) {
			t.Errorf("%+v: %d records are left\nconsume: %s\nproduce: %.300s", test, left, consumed, produced)
		}
	}
	// The last poll has the line that fails. Its size depends on the topic's batches.
	_, produced := c.copyThroughPipe("t -g last -o json", "table")
	left := c.succeed(consume.Command(), "", "t", "-g", "last")
	if !strings.Contains(produced, "line 2050: INVALID_RECORD") || !strings.HasSuffix(left, "keyless\n") || strings.Count(left, "\n") > 1000 {
		t.Errorf("%d records are left: %s", strings.Count(left, "\n"), produced)
	}
	if _, produced := c.copyThroughPipe("t -n 50", "table"); !strings.Contains(produced, "50 lines failed") || strings.Contains(produced, "stopped") {
		t.Errorf("without a group: %s", produced)
	}
}

func TestEscapesStopOnlyAPipeToProduce(t *testing.T) {
	c := start(t)
	c.write(client.ProducerRecord{Topic: "t", Value: []byte("ERROR a\nb")}, client.ProducerRecord{Topic: "t", Value: []byte("ERROR c\r")})
	var text []byte
	consumed := c.pipeline("t", func(input io.Reader) { text = must(io.ReadAll(input)) })
	if strings.Count(string(text), "ERROR") != 2 || !strings.HasPrefix(consumed, "exit 0") || strings.Count(consumed, "line ends") != 1 {
		t.Errorf("%s%s", consumed, text)
	}
	consumed, produced := c.copyThroughPipe("t", "copy")
	if !strings.HasPrefix(consumed, "exit 1") || !strings.Contains(consumed, "before offset 0 ") || !strings.Contains(produced, "Stored 0 ") {
		t.Errorf("%s%s", consumed, produced)
	}
}

func TestAFollowerOfAQuietTopicEndsWithItsReader(t *testing.T) {
	c := start(t)
	c.succeed(produce.Command(), "a", "t")
	consumed := c.pipeline("t -g g --follow -o raw", func(input io.Reader) { must(io.ReadFull(input, make([]byte, 1))) })
	if consumed != "exit 1: " { // as after a write to a closed pipe
		t.Error(consumed)
	}
	c.succeed(produce.Command(), "b", "t")
	c.pipeline("t -g g --follow --filter false", func(io.Reader) {})
	if left := c.succeed(consume.Command(), "", "t", "-g", "g"); left != "b\n" {
		t.Errorf("the group has %q left", left)
	}
}
