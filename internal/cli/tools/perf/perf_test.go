package perf

import (
	"strings"
	"testing"
	"time"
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
		m, err := payloadOf(ProducerTool(), args)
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
