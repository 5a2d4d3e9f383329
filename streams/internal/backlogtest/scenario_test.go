package backlogtest

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/streams"
	"barnabas/streams/streamstest"
)

// scenario is a topology with a model of its results.
type scenario struct {
	topology func(hooks) *streams.Builder
	// input returns records whose timestamps agree with the order of sending, and their results up to end.
	input func(*rand.Rand) (records []client.ProducerRecord, want map[string]int, end time.Time)
	// stream is the topic that can get a record with a wrong timestamp, and slow the one whose producer can be behind.
	stream, slow string
	// reach is how far from a record's timestamp those of its results can be.
	reach time.Duration
	// spanning has the keys of the results whose windows span the whole input, and so include any wrong timestamp.
	spanning []string
	// punctuates is true if a task with a source has a stream-time punctuator, so that a filter comes too late.
	punctuates bool
	// tolerated has the results of a backlog with a slow producer that differ from those of its timestamps alone,
	// because a lookup after a repartition finds a later row.
	tolerated map[string]string
	// racing starts the results of a lookup after a repartition whose row is updated within slowBy before the record.
	// With live input from a slow producer they have the old or the new row; see docs/design/event-time.md.
	racing     string
	partitions int32 // 0 for 3
}

// scenarios has those of all tests with a model, by name.
var scenarios = map[string]scenario{
	"day": {topology: topology, partitions: partitions, stream: "visits", slow: "payments", reach: 3 * time.Minute,
		spanning: []string{"hour", "pairs", "session"},
		input: func(random *rand.Rand) ([]client.ProducerRecord, map[string]int, time.Time) {
			d := newBusyMinutes(random)
			return d.records, d.results(), d.end
		}},
}

func (s scenario) partitionCount() int32 { return cmp.Or(s.partitions, 3) }

func scenarioNames() []string { return slices.Sorted(maps.Keys(scenarios)) }

// clock is the fault of a producer's clock.
type clock string

const (
	correct clock = "correct clocks"
	// dropped adds a record that is up to a year ahead, and a filter that drops it.
	dropped clock = "a dropped record ahead"
	// ahead adds a record that is ahead by the scenario's reach, and that nothing drops.
	ahead clock = "a record ahead"
	// behind takes slowBy from the timestamps of one topic.
	behind clock = "a producer behind"

	slowBy = 2 * time.Second
)

var clocks = []clock{correct, dropped, ahead, behind}

// sending is a record with the time at which it is sent.
type sending struct {
	client.ProducerRecord
	at time.Time
}

// trial is the input of one run of a scenario, with its expected results.
type trial struct {
	hooks
	input []sending
	// want has the results that count.
	want map[string]int
	// counts reports whether a result is certain.
	counts func(*client.Record) bool
	// racing is that of the scenario, if its results race in this trial.
	racing string
}

// inOrderOfSending sorts records by the greatest timestamp that their topic has reached.
func inOrderOfSending(records []client.ProducerRecord) (sent []sending) {
	reached := map[string]time.Time{}
	for _, r := range records {
		if r.Timestamp.After(reached[r.Topic]) {
			reached[r.Topic] = r.Timestamp
		}
		sent = append(sent, sending{ProducerRecord: r, at: reached[r.Topic]})
	}
	slices.SortStableFunc(sent, func(a, b sending) int { return a.at.Compare(b.at) })
	return sent
}

// newTrial takes the results of a faulty clock from one partition that gets one record at a time. That is how Kafka
// Streams processes live input, as the differential tests show. A backlog has only the order of its timestamps.
func (s scenario) newTrial(t *testing.T, random *rand.Rand, fault clock, live bool) trial {
	records, want, end := s.input(random)
	run := trial{input: inOrderOfSending(records), want: want, counts: func(r *client.Record) bool { return !r.Timestamp.After(end) },
		filters: fault == dropped}
	if fault == dropped && s.punctuates {
		fault = ahead
	}
	switch fault {
	case dropped:
		topic := []string{s.stream, run.input[random.IntN(len(run.input))].Topic}[random.IntN(2)]
		if !slices.Contains([]string{"right", "payments"}, topic) {
			topic = s.stream
		}
		run.addWrong(random, topic, []time.Duration{10 * time.Minute, 365 * 24 * time.Hour}[random.IntN(2)], end)
	case ahead:
		correctInput := slices.Clone(run.input)
		sentAt := run.addWrong(random, s.stream, s.reach, end)
		run.counts = func(r *client.Record) bool {
			apart := r.Timestamp.Before(sentAt.Add(-s.reach)) || r.Timestamp.After(sentAt.Add(2*s.reach))
			return apart && !r.Timestamp.After(end) && !slices.Contains(s.spanning, string(r.Key))
		}
		run.want = s.oneAtATime(t, correctInput, run.counts)
	case behind:
		records = nil
		for i, r := range run.input {
			if r.Topic == s.slow {
				run.input[i].Timestamp = r.Timestamp.Add(-slowBy)
			}
			records = append(records, run.input[i].ProducerRecord)
		}
		if !live {
			run.input = inOrderOfSending(rowsFirst(records))
		}
		run.want = s.oneAtATime(t, run.input, run.counts)
		for without, with := range s.tolerated {
			if !live {
				run.want[with] += run.want[without]
				delete(run.want, without)
			}
		}
	}
	if len(run.want) == 0 {
		t.Fatal("the trial expects no result")
	}
	return run
}

// rowsFirst puts the topic right before the others, since a table comes first among equal timestamps.
func rowsFirst(records []client.ProducerRecord) []client.ProducerRecord {
	isRow := func(r client.ProducerRecord) bool { return r.Topic == "right" }
	rows := slices.DeleteFunc(slices.Clone(records), func(r client.ProducerRecord) bool { return !isRow(r) })
	return append(rows, slices.DeleteFunc(records, isRow)...)
}

// addWrong adds a record that is ahead to the first half of the input, and returns when it is sent.
func (run *trial) addWrong(random *rand.Rand, topic string, by time.Duration, end time.Time) time.Time {
	i := random.IntN(slices.IndexFunc(run.input, func(r sending) bool { return !r.at.Before(end.Add(-time.Minute)) }) / 2)
	sentAt := run.input[i].at
	wrong := client.ProducerRecord{Topic: topic, Key: fmt.Append(nil, "wrong", random.IntN(9)), Value: []byte("wrong"), Timestamp: sentAt.Add(by),
		Headers: []client.Header{{Key: wrongHeader}}}
	run.input = slices.Insert(run.input, i, sending{ProducerRecord: wrong, at: sentAt})
	return sentAt
}

func (s scenario) oneAtATime(t *testing.T, input []sending, counts func(*client.Record) bool) map[string]int {
	d := streamstest.New(t, s.topology(hooks{}), nil, streams.Logger(slog.New(slog.DiscardHandler)))
	for _, r := range input {
		r.Partition = nil
		if err := d.SendRaw(r.ProducerRecord); err != nil {
			t.Fatal(err)
		}
	}
	return countLines(d.ReadRaw("out"), counts)
}

func countLines(records []*client.Record, counts func(*client.Record) bool) map[string]int {
	lines := map[string]int{}
	for _, r := range records {
		if counts(r) {
			lines[string(r.Value)]++
		}
	}
	return lines
}

// difference returns the lines that a has more often than b.
func difference(a, b map[string]int) (lines []string) {
	for line, n := range a {
		if n > b[line] {
			lines = append(lines, line)
		}
	}
	slices.Sort(lines)
	return lines
}

func expectLines(t *testing.T, got, want map[string]int) {
	t.Helper()
	missing := difference(want, got)
	extra := difference(got, want)
	if len(missing)+len(extra) > 0 {
		t.Fatalf("%d of %d results are missing, such as %q, and %d are unexpected, such as %q",
			len(missing), len(want), missing[:min(len(missing), 3)], len(extra), extra[:min(len(extra), 3)])
	}
}

func TestOneRecordAtATimeGivesTheResultsOfEachModel(t *testing.T) {
	for name, s := range scenarios {
		t.Run(name, func(t *testing.T) {
			run := s.newTrial(t, rand.New(rand.NewPCG(1, 0)), correct, true)
			expectLines(t, s.oneAtATime(t, run.input, run.counts), run.want)
		})
	}
}
