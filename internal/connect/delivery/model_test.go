package delivery

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/connect"
)

// model sends a topic through tasks that hand over in an orderly way, to a target with faults. A record is
// "KAFKAKEY=TARGETKEY:OFFSET", with "bad" appended if the target always refuses it, and "late" if it does so once.
type model struct {
	*rig
	random *rand.Rand
	topic  []connect.Record
	// refusing makes the target refuse everything, and down makes it unreachable. Both change only between calls.
	refusing, down bool
}

func newModel(t *testing.T, seed uint64) *model {
	m := &model{random: rand.New(rand.NewPCG(seed, 70))}
	m.rig = newRig(t, func(text string) error {
		switch {
		case m.down && m.random.IntN(3) == 0:
			return errLost
		case m.refusing, strings.HasSuffix(text, "late") && slices.Index(m.attempts, text) == len(m.attempts)-1:
			return errRefused
		}
		return refuseBad(text)
	})
	m.template.Retries = 1 + m.random.IntN(3)
	m.target.Key = func(r *connect.Record) string { return targetKey(r.Value.Text()) }
	keys := 1 + m.random.IntN(20)
	for offset := range 120 {
		text := fmt.Sprintf("%d=%d:%d", m.random.IntN(keys), m.random.IntN(keys), offset)
		if offset < 100 && m.random.IntN(12) == 0 {
			text += "bad"
		} else if offset < 100 && m.random.IntN(12) == 0 {
			text += "late"
		}
		m.topic = append(m.topic, m.records(text)...)
	}
	return m
}

func targetKey(text string) string {
	return text[strings.Index(text, "=")+1 : strings.Index(text, ":")]
}

func kafkaKey(text string) string { return text[:strings.Index(text, "=")] }

// handOver commits, and starts a successor at the committed offset.
func (m *model) handOver() {
	committed := m.committable()
	for _, r := range m.topic[:committed.Offset] {
		if text := r.Value.Text(); !slices.Contains(m.written, text) && !slices.Contains(m.letters, text) {
			m.Fatalf("the offset %d passes %s", committed.Offset, text)
		}
	}
	m.reopen(m.Config)
	m.Inherit(partition, committed, "id")
	m.read = committed.Offset
}

func (m *model) poll() (records []connect.Record, end int64) {
	end = min(m.read+int64(m.random.IntN(8)), int64(len(m.topic)))
	for _, r := range m.topic[m.read:end] {
		if !m.IsSettledByEarlierOwner(r.Origin) {
			records = append(records, r)
		}
	}
	return records, end
}

// work makes a call of Put each second.
func (m *model) work(seconds int, before func()) {
	records, end := m.poll()
	for range seconds {
		before()
		err := m.putOnce(records)
		m.now = m.now.Add(time.Second)
		switch {
		case connect.IsFatal(err) && m.refusing:
			m.handOver()
		case err != nil && !connect.IsRetry(err):
			m.Fatal(err)
		case err == nil:
			m.read = end
		}
		if m.random.IntN(40) == 0 && m.down {
			m.handOver()
		} else if connect.IsRetry(err) {
			continue
		}
		records, end = m.poll()
	}
	m.handOver()
}

func (m *model) check() error {
	var good, bad []string
	for _, r := range m.topic {
		if text := r.Value.Text(); refuseBad(text) == nil {
			good = append(good, text)
		} else {
			bad = append(bad, text)
		}
	}
	sameSet := func(a, b []string) bool {
		return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
	}
	if !sameSet(m.written, good) || !sameSet(m.letters, bad) || m.committable().Offset != int64(len(m.topic)) {
		return fmt.Errorf("the written records are %v and the dead letters %v, want %v and %v", m.written, m.letters, good, bad)
	}
	for i, later := range m.written {
		for _, earlier := range m.written[:i] {
			shares := kafkaKey(earlier) == kafkaKey(later) || targetKey(earlier) == targetKey(later)
			if shares && slices.Index(good, earlier) > slices.Index(good, later) {
				return errors.New(earlier + " has overtaken " + later)
			}
		}
	}
	return nil
}

func TestModelWritesEachGoodRecordOnceAndInTheOrderOfItsKeys(t *testing.T) {
	for seed := range uint64(150) {
		m := newModel(t, seed)
		m.work(60, func() { m.down = m.random.IntN(2) == 0 })
		m.down = false
		m.work(600, func() {})
		if err := m.check(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestModelSkipsNoGoodRecordWhenEverythingIsRefusedForAWhile(t *testing.T) {
	for seed := range uint64(150) {
		m := newModel(t, seed)
		m.work(m.random.IntN(20), func() {})
		m.refusing = true
		m.work(m.random.IntN(100), func() {})
		m.refusing = false
		m.work(600, func() {})
		if err := m.check(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// A refusal by content gets one attempt behind a bad record, so here no record is refused only once.
func TestModelWithADeadLetterQueueSettlesEveryRefusalByContent(t *testing.T) {
	for seed := range uint64(60) {
		m := newModel(t, seed)
		m.reopen(Config{Tolerant: true, HasDeadLetters: true, Limit: DefaultLimit, probeAfter: 1 + m.random.IntN(4)})
		m.template.ByContent = true
		m.latency = time.Duration(m.random.IntN(3)) * time.Second
		m.refuses = func(text string) error {
			if m.down && m.random.IntN(3) == 0 {
				return errLost
			}
			return refuseBad(text)
		}
		m.work(60, func() { m.down = m.random.IntN(2) == 0 })
		m.down = false
		m.work(600, func() {})
		if err := m.check(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}
