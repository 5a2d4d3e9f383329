package cut

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// transaction is one of version 1, with the offset of its first record in each partition.
type transaction struct {
	first    map[int]kafka.Offset
	unmarked []int
	decided  bool
	aborted  bool
}

// history is a producer of version 1 that writes to some partitions, and a round that reads their ends.
type history struct {
	random *rand.Rand
	// batches has one batch for each offset of each partition.
	batches      [][][]byte
	transactions []*transaction
	// pace is the most steps that the producer takes between two requests.
	pace int
	// hasPositions is set if the first partition holds positions.
	hasPositions bool
}

func (h *history) append(partition int, control bool, r record.Record) {
	b := record.NewBuilder(record.BatchOptions{BaseOffset: h.end(partition), Transactional: true, Control: control, Producer: &record.Producer{ID: 1}})
	b.Append(r)
	h.batches[partition] = append(h.batches[partition], must(b.Build()))
}

func (h *history) end(partition int) kafka.Offset { return kafka.Offset(len(h.batches[partition])) }

func (h *history) last() *transaction { return h.transactions[len(h.transactions)-1] }

func (h *history) isCommitting() bool {
	return h.last().decided && !h.last().aborted && len(h.last().unmarked) > 0
}

// step writes a record, ends the transaction, or writes one of its markers.
func (h *history) step() {
	t := h.last()
	switch {
	case t.decided && len(t.unmarked) == 0:
		h.transactions = append(h.transactions, &transaction{first: map[int]kafka.Offset{}})
	case t.decided:
		i := h.random.IntN(len(t.unmarked))
		h.append(t.unmarked[i], true, record.EndTxnMarker{Commit: !t.aborted}.Record(0))
		t.unmarked = slices.Delete(t.unmarked, i, i+1)
	case len(t.unmarked) > 0 && h.random.IntN(3) == 0:
		t.decided = true
		t.aborted = h.random.IntN(6) == 0
	default:
		partition := h.random.IntN(len(h.batches))
		if !slices.Contains(t.unmarked, partition) {
			t.unmarked = append(t.unmarked, partition)
			t.first[partition] = h.end(partition)
		}
		h.append(partition, false, record.Record{})
	}
}

func (h *history) meanwhile() {
	for range h.random.IntN(h.pace + 1) {
		h.step()
	}
}

// read reads the ends of some partitions one after the other.
func (h *history) read(partitions int, set func(partition int, end kafka.Offset)) {
	for _, partition := range h.random.Perm(partitions) {
		h.meanwhile()
		set(partition, h.end(partition))
	}
}

// round returns the logs after a cut, the number of transactions that had ended before it, and whether it is decided.
// Only the partitions below reread take part in the later readings.
func (h *history) round(readings, reread int, listed bool) (logs []Log, acknowledged int, decided bool) {
	for h.isCommitting() {
		h.step()
	}
	acknowledged = len(h.transactions) - 1
	logs = make([]Log, len(h.batches))
	h.read(len(logs), func(i int, end kafka.Offset) { logs[i].FirstEnd = end })
	idle := map[int]bool{}
	for reading := range readings {
		h.meanwhile()
		idle[reading] = listed && !h.isCommitting()
		h.read(reread, func(i int, end kafka.Offset) { logs[i].LaterEnds = append(logs[i].LaterEnds, end) })
	}
	// A round reads the ends of positions before those of records.
	for i := range logs {
		h.meanwhile()
		logs[i].End = h.end(i)
	}
	byName := map[kafka.TopicPartition]*Log{}
	for i := range logs {
		must(logs[i].Follow(slices.Concat(h.batches[i][:logs[i].End]...)))
		byName[kafka.TopicPartition{Topic: "t", Partition: int32(i)}] = &logs[i]
	}
	logs[0].HoldsPositions = h.hasPositions
	undecided := Choose(byName, func(_ kafka.ProducerID, reading int) bool { return idle[reading] })
	return logs, acknowledged, len(undecided.Topics) == 0
}

// restores reports whether a cut has the part of a committed transaction that begins at an offset.
func (l *Log) restores(first kafka.Offset) bool {
	pending := l.Transactions()
	return first < l.End && (len(pending) == 0 || first < pending[0].First)
}

// checkExact checks that the cut has whole transactions, in order, and all that were acknowledged.
func (h *history) checkExact(logs []Log, acknowledged int) error {
	leftOut := false
	for number, t := range h.transactions {
		restored := 0
		for partition, first := range t.first {
			if logs[partition].restores(first) {
				restored++
			}
		}
		switch {
		case t.aborted:
		case restored > 0 && (restored < len(t.first) || leftOut || !t.decided):
			return fmt.Errorf("transaction %d has %d of its %d parts; an earlier one is left out: %v", number, restored, len(t.first), leftOut)
		case restored == 0 && number < acknowledged:
			return fmt.Errorf("transaction %d is missing", number)
		case restored == 0:
			leftOut = true
		}
	}
	return nil
}

func newHistory(seed uint64, partitions, pace int) *history {
	h := &history{random: rand.New(rand.NewPCG(seed, 0)), batches: make([][][]byte, partitions), pace: pace,
		transactions: []*transaction{{first: map[int]kafka.Offset{}}}}
	for range h.random.IntN(30) {
		h.step()
	}
	return h
}

func TestADecidedCutOfVersion1IsExact(t *testing.T) {
	outcomes := map[bool]int{}
	for seed := range uint64(20_000) {
		h := newHistory(seed, 3, 1+int(seed%4))
		logs, acknowledged, decided := h.round(h.random.IntN(5), 2+h.random.IntN(2), h.random.IntN(4) > 0)
		outcomes[decided]++
		if err := h.checkExact(logs, acknowledged); decided && err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	if outcomes[true] < 5000 || outcomes[false] < 1000 {
		t.Errorf("%d cuts are decided and %d are not, so the histories test too little", outcomes[true], outcomes[false])
	}
}

func TestAnUndecidedPositionComesWithItsRecords(t *testing.T) {
	for seed := range uint64(5000) {
		h := newHistory(seed, 3, 1+int(seed%4))
		h.hasPositions = true
		logs, _, _ := h.round(h.random.IntN(3), 3, false)
		for number, txn := range h.transactions {
			position, has := txn.first[0]
			for partition, first := range txn.first {
				if has && !txn.aborted && logs[0].restores(position) && !logs[partition].restores(first) {
					t.Fatalf("seed %d: transaction %d has its position, but not its part in partition %d", seed, number, partition)
				}
			}
		}
	}
}

func TestTheseCutsOfVersion1AreAlwaysDecided(t *testing.T) {
	cases := map[string]struct{ partitions, pace, readings int }{
		"a producer that pauses, also within a transaction": {partitions: 3, readings: 1},
		"a fast producer with one partition":                {partitions: 1, pace: 20},
		"a slow producer and many readings":                 {partitions: 2, pace: 1, readings: 32},
	}
	for name, c := range cases {
		for seed := range uint64(200) {
			h := newHistory(seed, c.partitions, c.pace)
			logs, acknowledged, decided := h.round(c.readings, c.partitions, true)
			if err := h.checkExact(logs, acknowledged); !decided || err != nil {
				t.Fatalf("%s, seed %d: decided: %v, %v", name, seed, decided, err)
			}
		}
	}
}
