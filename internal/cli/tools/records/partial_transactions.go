package records

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// allOthers stands for every transaction that needs a choice and is not named.
const allOthers = "all"

// txnChoices are the operator's decisions by transaction name: txnCommitted to produce one, and
// txnUndecided to skip it.
type txnChoices map[string]txnOutcome

func parseChoices(set *options.Set) (txnChoices, error) {
	choices := txnChoices{}
	for option, outcome := range map[string]txnOutcome{"restore-transactions": txnCommitted, "skip-transactions": txnUndecided} {
		if !set.Has(option) {
			continue
		}
		for name := range strings.SplitSeq(set.Get(option), ",") {
			if other, ok := choices[name]; ok && other != outcome {
				return nil, fmt.Errorf("%q is in both --restore-transactions and --skip-transactions", name)
			}
			choices[name] = outcome
		}
	}
	return choices, nil
}

// searchOrigins looks for the rest of each partial transaction in the partition that its files
// were cut from. It returns the logs that it has read.
func searchOrigins(admin *tool.Admin, ranges []*keptRange) map[*keptRange]*survivingLog {
	logs := map[*keptRange]*survivingLog{}
	for _, r := range ranges {
		if len(r.partial) == 0 || r.origin == (client.TopicPartition{}) {
			continue
		}
		l, err := openSurvivingLog(admin, r.origin)
		if err == nil {
			err = l.findHeads(r)
		}
		if err == nil {
			err = l.findMarkers(r)
		}
		if err == nil {
			logs[r] = l
			continue
		}
		for _, t := range r.partial {
			t.head = nil
			t.logErr = err
		}
	}
	return logs
}

// headStart returns the first offset of the transaction's surviving part, which must exist.
func (t *keptTxn) headStart() kafka.Offset { return t.head[len(t.head)-1].BaseOffset }

// stillOpen reports whether the surviving part can yet become visible or hidden.
func (t *keptTxn) stillOpen() bool { return len(t.head) > 0 && t.logOutcome == txnUndecided }

// doubts says why the transaction cannot be restored whole. It is empty if it can, or if no record
// of it is left.
func (t *keptTxn) doubts(origin client.TopicPartition, servers string) (doubts []string) {
	if t.records == 0 && len(t.head) == 0 && t.logErr == nil {
		return nil
	}
	if t.logErr != nil {
		doubts = append(doubts, fmt.Sprintf("Partition %s cannot be searched for the rest of it: %v.", origin, t.logErr))
	} else if !t.begun {
		doubts = append(doubts, "Its first records may be missing.")
	}
	if t.outcome == txnUndecided {
		doubts = append(doubts, "The files do not show whether it was committed.")
	}
	if t.outcome == txnUndecided && t.logOutcome != txnUndecided {
		marker := map[txnOutcome]string{txnCommitted: "COMMIT", txnAborted: "ABORT"}[t.logOutcome]
		doubts = append(doubts, fmt.Sprintf("The producer's next marker in %s is %s, at offset %d; it can belong to a later transaction.", origin, marker, t.logMarker))
	}
	if t.stillOpen() {
		command := fmt.Sprintf("barnabas transactions --bootstrap-server %s", servers)
		partition := fmt.Sprintf("--topic %s --partition %d", origin.Topic, origin.Partition)
		doubts = append(doubts, fmt.Sprintf("Its first records are still open in %s, from offset %d, and must end before it can be restored.", origin, t.headStart()),
			"Wait for its coordinator, unless this lists it: "+command+" find-hanging "+partition+" --max-transaction-timeout 0",
			fmt.Sprintf("In that case, end it: %s abort %s --start-offset %d", command, partition, t.headStart()))
	}
	return doubts
}

// decide settles the outcome of each partial transaction, or fails with those that need the operator.
func (k *keptTransactions) decide(choices txnChoices, servers string) error {
	var report strings.Builder
	unused := maps.Clone(choices)
	delete(unused, allOthers)
	for _, r := range k.ranges {
		for _, t := range r.partial {
			doubts := t.doubts(r.origin, servers)
			if len(doubts) == 0 {
				continue
			}
			delete(unused, t.name())
			choice, chosen := choices[t.name()]
			if !chosen {
				choice, chosen = choices[allOthers]
			}
			if chosen && (choice != txnCommitted || !t.stillOpen()) {
				k.outcomes[idOf(&t.first)] = choice
				continue
			}
			fmt.Fprintf(&report, "\nTransaction %s (producer %d, %d records at offsets %d to %d of the files):\n  %s",
				t.name(), t.first.ProducerID, t.records, t.first.BaseOffset, t.last, strings.Join(doubts, "\n  "))
		}
	}
	if len(unused) > 0 {
		return tool.Plain("Nothing was produced. These are not transactions that need a choice: %q.", sorting.Keys(unused))
	}
	if report.Len() > 0 {
		return tool.WithHint(tool.Plain("Nothing was produced, because some transactions cannot be restored whole.%s", &report),
			"Add any missing files, end the open transactions, and run this command again. For the others, read the records with barnabas dump-log, "+
				"and name each in --restore-transactions or --skip-transactions.")
	}
	return nil
}

// restoreHeads produces the surviving first parts of the range's restored transactions, unless a
// COMMIT marker has made them visible where they are.
func (r *restorer) restoreHeads(kept *keptRange, l *survivingLog) error {
	missing := map[kafka.Offset]bool{}
	from := kept.start.offset
	for _, t := range kept.partial {
		if len(t.head) == 0 || r.transactions.outcomes[idOf(&t.first)] != txnCommitted {
			continue
		}
		if t.logOutcome == txnCommitted {
			r.o.Printf("Transaction %s begins at offset %d of %s. That part is committed there, and is not produced again.\n", t.name(), t.headStart(), kept.origin)
			continue
		}
		r.o.Printf("Transaction %s begins at offset %d of %s. That part is aborted there, and is produced too.\n", t.name(), t.headStart(), kept.origin)
		from = min(from, t.headStart())
		for _, h := range t.head {
			missing[h.BaseOffset] = true
		}
	}
	err := l.scan(from, kept.start.offset, func(h *record.Header, raw []byte) error {
		if !missing[h.BaseOffset] {
			return nil
		}
		delete(missing, h.BaseOffset)
		return r.restoreRecords(raw, from, txnCommitted)
	})
	if err == nil && len(missing) > 0 {
		err = errors.New("batches were removed during the run")
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", kept.origin, err)
	}
	return nil
}
