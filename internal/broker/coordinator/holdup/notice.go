package holdup

import (
	"cmp"
	"fmt"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/broker/coordinator/txn"
	"barnabas/internal/protocol/kafka"
)

// AtOnce is how many notices Observe gives at a time.
const AtOnce = 5

// Notice is a transaction of which somebody is to be told.
type Notice struct {
	Row
	// Partitions is how many it holds up, if it is under way. One that hangs has to be
	// ended in each partition, so each is told of.
	Partitions int
}

// Notices are what is to be told.
type Notices struct {
	List []Notice // the oldest first
	Left int      // how many there were no more room for; they are not told later
}

// tell chooses those that are due and not told of, and notes that they are.
func (w *Watch) tell() Notices {
	var due []Row
	told, held := map[string]bool{}, map[string]int{}
	for _, r := range w.rows {
		if r.Knowledge == UnderWay {
			held[r.Transaction.ID]++
			told[r.Transaction.ID] = told[r.Transaction.ID] || r.told
		}
		if !r.told && r.due(w.now) {
			due = append(due, r)
		}
	}
	sorting.SortFunc(due, func(a, b Row) int {
		return cmp.Or(a.Since.Compare(b.Since), a.TopicPartition.Compare(b.TopicPartition))
	})
	var out Notices
	for _, r := range due {
		r.told = true
		w.rows[r.TopicPartition] = r
		n := Notice{Row: r, Partitions: 1}
		if id := r.Transaction.ID; r.Knowledge == UnderWay {
			if told[id] {
				continue
			}
			told[id], n.Partitions = true, held[id]
		}
		if len(out.List) == AtOnce {
			out.Left++
			continue
		}
		out.List = append(out.List, n)
	}
	return out
}

// Endable says whether an operator can end it: not if its end is decided and its markers
// are on their way.
func (r *Row) Endable() bool {
	return r.Knowledge == Unknown || r.Knowledge == UnderWay && r.Transaction.State == txn.Ongoing
}

// Command is the command line that ends the transaction. A coordinator that has it under
// way must end it itself: a marker in one partition alone would tear it.
func (r *Row) Command(bootstrap string) string {
	tool := "barnabas transactions --bootstrap-server " + bootstrap
	if r.Knowledge == UnderWay {
		return tool + " forceTerminateTransaction --transactionalId " + quoted(r.Transaction.ID)
	}
	return fmt.Sprintf("%s abort --topic %s --partition %d --start-offset %d", tool, r.Topic, r.Partition, r.Start)
}

// FindHanging is the command line that lists the transactions that hang on a broker.
func FindHanging(bootstrap string, broker kafka.BrokerID) string {
	return fmt.Sprintf("barnabas transactions --bootstrap-server %s find-hanging --broker-id %d", bootstrap, broker)
}

// quoted is a word for a shell: ids are what clients choose.
func quoted(word string) string {
	plain := func(c rune) bool {
		return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.ContainsRune("._-/:@", c)
	}
	if word != "" && strings.IndexFunc(word, func(c rune) bool { return !plain(c) }) < 0 {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
