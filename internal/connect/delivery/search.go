package delivery

import (
	"slices"

	"barnabas/client"
	"barnabas/connect"
)

// search is how far the search for the refused records of a batch has come. It outlasts a call of Deliver, so a
// repeated call continues it. The zero value tries all records at once.
type search struct {
	// first is the first record that the last call has left unfinished. A call that begins with another one is about another batch.
	first *client.Record
	// cuts holds the sizes of the attempts to come, each counted from the first unfinished record. The last is the smallest.
	cuts []int
	// named is the record that the target has named in a certain refusal of several records, and namedRefusal is that
	// refusal. The record needs no attempt of its own.
	named        *client.Record
	namedRefusal *connect.Refusal
}

// size returns how many of the unfinished records the next attempt has.
func (s *search) size(unfinished int) int {
	if len(s.cuts) == 0 {
		return unfinished
	}
	return min(unfinished, s.cuts[len(s.cuts)-1])
}

// advance notes that records of the current attempt are finished.
func (s *search) advance(finished int) {
	for i := range s.cuts {
		s.cuts[i] -= finished
	}
	s.cuts = slices.DeleteFunc(s.cuts, func(size int) bool { return size <= 0 })
}

// split plans the next attempts after a refusal of several records. If the target has named a record, the records
// before it are tried first, and then that record alone. Otherwise the first half is tried.
func (s *search) split(batch []connect.Record, refusal *connect.Refusal) {
	at := slices.IndexFunc(batch, func(r connect.Record) bool { return refusal.Record != nil && r.Origin == refusal.Record.Origin })
	if at < 0 {
		s.cuts = append(s.cuts, len(batch)/2)
		return
	}
	s.cuts = append(s.cuts, at+1)
	if at > 0 {
		s.cuts = append(s.cuts, at)
	}
	if refusal.Certain {
		s.named = batch[at].Origin
		s.namedRefusal = refusal
	}
}

// knownRefusal returns the certain refusal of a batch that has only the named record, or nil.
func (s *search) knownRefusal(batch []connect.Record) *connect.Refusal {
	if len(batch) == 1 && batch[0].Origin == s.named {
		return s.namedRefusal
	}
	return nil
}
