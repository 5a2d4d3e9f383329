package produce_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/internal/cli/short/consume"
	"barnabas/internal/cli/short/produce"
)

// noise returns text that does not compress to less than half its size.
func noise(size int) string {
	data := make([]byte, size/2)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // it never fails
	return fmt.Sprintf("%x", data)
}

func TestARefusedLineIsNamedAndTheOthersAreStoredInOrder(t *testing.T) {
	type refused struct{ line, cause string }
	keyless := refused{line: `{"value":0}`, cause: "INVALID_RECORD: it has no key"}
	bad := map[int]refused{
		1: keyless, 501: keyless, 502: keyless, 3500: keyless, 4500: keyless, 5000: keyless,
		1200: {line: `{"key":"k","value":"` + noise(20_000) + `"}`, cause: "MESSAGE_TOO_LARGE: a record of 20001 bytes"},
		2900: {line: `{"key":"k","value":0,"timestamp":1000}`, cause: "INVALID_TIMESTAMP: its timestamp, 1970-01-01T00:00:01Z,"},
	}
	var input strings.Builder
	want := map[string][]string{}
	for number := 1; number <= 5000; number++ {
		line := bad[number].line
		if line == "" {
			key := fmt.Sprint("k", number%7)
			line = fmt.Sprintf(`{"key":%q,"value":%d}`, key, number)
			want[key] = append(want[key], strconv.Itoa(number))
		}
		input.WriteString(line + "\n")
	}
	for _, properties := range []string{"", "-X acks=1", "-X enable.idempotence=false -X max.in.flight.requests.per.connection=5"} {
		t.Run(properties, func(t *testing.T) {
			c := start(t)
			c.createTopic("strict", 3, "cleanup.policy=compact", "max.message.bytes=4000", fmt.Sprint("message.timestamp.before.max.ms=", time.Hour.Milliseconds()))
			stdout, stderr, exit := c.run(produce.Command(), input.String(), append(strings.Fields(properties), "strict", "-i", "json")...)
			named := regexp.MustCompile(`(?m)^line \d+: `).FindAllString(stderr, -1)
			if exit != 1 || !strings.HasPrefix(stdout, "Stored 4992 records") || len(named) != len(bad) {
				t.Fatalf("exit %d: %s%s", exit, stdout, stderr)
			}
			for number, r := range bad {
				if !strings.Contains(stderr, fmt.Sprintf("line %d: %s", number, r.cause)) {
					t.Errorf("line %d is not named with %q:\n%s", number, r.cause, stderr)
				}
			}
			got := map[string][]string{}
			for line := range strings.Lines(c.succeed(consume.Command(), "", "strict", "--template", "%k %v")) {
				key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
				got[key] = append(got[key], value)
			}
			for key, values := range want {
				if !slices.Equal(got[key], values) {
					t.Errorf("the key %s has %d values, want %d in the order of their lines", key, len(got[key]), len(values))
				}
			}
		})
	}
}

func TestInputThatIsRefusedAsAWholeIsGivenUpEarly(t *testing.T) {
	stdout, stderr, exit := start(t, "cleanup.policy=compact").run(produce.Command(), strings.Repeat("v\n", 10_000), "t")
	match := regexp.MustCompile(`failed too: 101-(\d+)\n(?s:.*)stopped before line (\d+)`).FindStringSubmatch(stderr)
	if exit != 1 || stdout != "Stored 0 records in t.\n" || match == nil {
		t.Fatalf("exit %d: %s%s", exit, stdout, stderr)
	}
	if last := must(strconv.Atoi(match[1])); last > 2200 || match[2] != strconv.Itoa(last+1) {
		t.Errorf("the last line that failed is %d, and the first that was not sent is %s", last, match[2])
	}
}

func TestAcksOfZeroDoesNotHideARefusal(t *testing.T) {
	c := start(t, "cleanup.policy=compact")
	stdout, stderr, exit := c.run(produce.Command(), "v", "t", "-X", "acks=0")
	if exit != 1 || stdout != "Stored 0 records in t.\n" || !strings.Contains(stderr, "line 1: ") {
		t.Errorf("exit %d: %s%s", exit, stdout, stderr)
	}
	c.expectWarning("v", "t -k a -X acks=0 -X max.in.flight.requests.per.connection=10", "acks=0 is replaced")
}

func TestARecordThatFitsOnlyWhenCompressedIsCopied(t *testing.T) {
	c := start(t, "max.message.bytes=50000")
	// The second value repeats itself at a distance that gzip does not see.
	values := []string{strings.Repeat("x", 200_000), strings.Repeat(noise(40_000), 5), "small"}
	c.succeed(produce.Command(), strings.Join(values, "\n"), "t", "-X", "compression.type=zstd")
	c.succeed(produce.Command(), c.succeed(consume.Command(), "", "t", "-o", "json"), "copy")
	for i, r := range c.records("copy", len(values)) {
		const gzip, zstd, none = 1, 4, 0
		if want := []uint8{gzip, zstd, none}[i]; string(r.Value) != values[i] || r.Attrs.CompressionType() != want {
			t.Errorf("record %d has %d bytes and the codec %d, want %d and %d", i, len(r.Value), r.Attrs.CompressionType(), len(values[i]), want)
		}
	}
	if _, stderr, exit := c.run(produce.Command(), noise(200_000), "t"); exit != 1 || !strings.Contains(stderr, "compression.type") {
		t.Errorf("exit %d: %s", exit, stderr)
	}
}

// With small requests, the next batches are ready while the broker is still refusing one.
func TestNoLineOvertakesARefusedOneWithoutIdempotence(t *testing.T) {
	c := start(t, "cleanup.policy=compact")
	var input, want strings.Builder
	for number := 1; number <= 10_000; number++ {
		if number%500 == 250 {
			input.WriteString(`{"value":0}` + "\n")
			continue
		}
		fmt.Fprintf(&input, `{"key":"k","value":%d}`+"\n", number)
		fmt.Fprintln(&want, number)
	}
	stdout, _, _ := c.run(produce.Command(), input.String(), "t", "-i", "json", "-X", "acks=1", "-X", "max.request.size=600", "-X", "max.in.flight.requests.per.connection=5")
	if got := c.succeed(consume.Command(), "", "t"); got != want.String() {
		t.Errorf("the topic has %d records, want 9980 in order. %s", strings.Count(got, "\n"), stdout)
	}
}
