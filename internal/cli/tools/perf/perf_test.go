package perf

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestLatenciesAreSummedUp(t *testing.T) {
	begin := time.Unix(1000, 0)
	var out strings.Builder
	s := newLatencyStats(&out, time.Second, 4, begin)
	for i := range int64(4) {
		s.add(i, 1<<20, begin, begin.Add(time.Duration(i+1)*500*time.Millisecond))
	}
	s.summary("", begin.Add(2*time.Second))
	want := `2 records sent, 2.0 records/sec (2.00 MB/sec), 750.0 ms avg latency, 1000.0 ms max latency.
2 records sent, 2.0 records/sec (2.00 MB/sec), 1750.0 ms avg latency, 2000.0 ms max latency.
4 records sent, 2.000000 records/sec (2.00 MB/sec), 1250.00 ms avg latency, 2000.00 ms max latency, 1500 ms 50th, 2000 ms 95th, 2000 ms 99th, 2000 ms 99.9th.
`
	if out.String() != want {
		t.Errorf("got\n%s", out.String())
	}
}

func TestDatesAreWrittenAsJavaWritesThem(t *testing.T) {
	at := time.Date(2026, 3, 4, 5, 6, 7, 8_000_000, time.UTC)
	for pattern, want := range map[string]string{"yyyy-MM-dd HH:mm:ss:SSS": "2026-03-04 05:06:07:008", "'at' HHmm": "at 0506"} {
		f, err := javaDateFormat(pattern)
		if err != nil || f(at) != want {
			t.Errorf("%s: %v", pattern, err)
		}
	}
	for _, bad := range []string{"G", "YYYY", "'open"} {
		if _, err := javaDateFormat(bad); err == nil {
			t.Errorf("%s is taken", bad)
		}
	}
}

func TestPayloadsAreTheSameWithTheSameSeed(t *testing.T) {
	make := func(line string) string {
		args, err := ProducerTool().Parse(strings.Fields("--topic a --throughput 1 --num-records 5 " + line))
		if err != nil {
			t.Fatal(err)
		}
		m, err := payloadOf(ProducerTool(), args, tool.IO{})
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		for i := range int64(3) {
			r := m.record("a", i)
			out.WriteString(string(r.Key) + "=" + string(r.Value) + " ")
		}
		return out.String()
	}
	if a, b := make("--record-size 9"), make("--record-size 9"); a != b || a == make("--record-size 9 --random-seed 1") {
		t.Errorf("%s, %s", a, b)
	}
	if got := make("--payload-monotonic --key-distribution range --record-key-range 2"); got != "0=0 1=1 0=2 " {
		t.Errorf("got %s", got)
	}
}

func TestPayloadFiles(t *testing.T) {
	file := filepath.Join(t.TempDir(), "payloads.txt")
	for _, c := range []struct{ text, delimiter, want string }{
		{"a;b;", ";", `["a" "b"]`},
		{"\na\n\nb\n", `\n`, `["a" "" "b"]`},
		{"a\r\nb\nc\rd\r\n", defaultPayloadDelimiter, `["a" "b" "c\rd"]`},
		{"a | b|c", ` ?\| ?`, `["a" "b" "c"]`},
		{"\ufeffa\r\nb", `\R`, `["a" "b"]`},
		{string(tooltest.EncodeUTF16("\ufeffé\nb", binary.LittleEndian)), `\n`, `["é" "b"]`},
		{"\x00\xff\nb", `\n`, `["\x00\xff" "b"]`},
		{";", ";", "has no payloads"},
		{"", ";", "has no payloads"},
		{"a", "(", "--payload-delimiter: "},
	} {
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		payloads, err := readPayloads(file, c.delimiter)
		if got := fmt.Sprintf("%q %v", payloads, err); !strings.Contains(got, c.want) {
			t.Errorf("%q at %s: %s", c.text, c.delimiter, got)
		}
	}
}

func TestToolsOnANode(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("t", 2), kafkatest.Config("message.max.bytes", "30000"), kafkatest.Config("offsets.topic.num.partitions", "1"))
	const produce, e2e = "--topic t --throughput -1 ", "--topic e --producer-acks all --num-records 3 "
	for _, c := range []struct {
		run                  func([]string, tool.IO) int
		line, stdout, stderr string
	}{
		{Producer, produce + "--num-records 2048 --record-size 512", "2048 records sent, ", ""},
		{Consumer, "--include t.* --num-records 2048 --timeout 60000", ", 1.0000, ", ""},
		{Consumer, "--topic t --num-records 1 --from-latest --timeout 1", "WARNING: Exiting before", ""},
		{Producer, produce + "--num-records 3 --record-size 40000", "0 records sent, ", "3 of 3 records were not delivered (MESSAGE_TOO_LARGE: 3)"},
		{Producer, produce + "--num-records 1 --record-size 40000 --transactional-id x", "", "1 of 1 records were not delivered"},
		{E2ELatency, e2e + "--record-size 10 --num-headers 2 --record-key-size 3", "Will create topic", ""},
		{E2ELatency, e2e + "--record-size 10", "Percentiles: ", ""},
		{E2ELatency, e2e + "--record-size 40000", "", "record 1 of 3 was not delivered"},
	} {
		stdout, stderr, exit := tooltest.CallLine(c.run, "--bootstrap-server "+node.Addr()+" "+c.line)
		if !strings.Contains(stdout, c.stdout) || !strings.Contains(stderr, c.stderr) || (exit == 0) != (c.stderr == "") {
			t.Errorf("%s: exit %d\n%s%s", c.line, exit, stdout, stderr)
		}
	}
}
