package eventtime

import (
	"bytes"
	"time"
)

// sendingSlack is how long before its arrival a record with a correct timestamp can have been sent. It
// allows for a producer that lingers, or commits, for 100 ms.
const sendingSlack = 250 * time.Millisecond

// precedes reports whether the records of a were seen no later than a round in which the partition of other did not
// have its records yet.
func (a *arrival) precedes(other *arrival) bool { return !a.seen.After(other.after) }

// lookupBeforeDeletion returns the input to take instead of in, which is usually in itself.
//
// Suppose that a live record arrives and waits for the ends of its tables. Meanwhile a deletion of its row arrives with
// an older timestamp. By timestamps the deletion would go first, and the record would lose a row that existed when it
// was sent. So if the head of in is such a deletion, the result is the stream of that record.
func (in *Input) lookupBeforeDeletion() *Input {
	t := in.task
	if !t.liveness.byArrival || in.records[0].Value != nil {
		return in
	}
	for _, stream := range t.inputs {
		hasLookup := stream.decoded && stream.Level >= in.Level && stream.looksUp(in)
		if hasLookup && in.deletesRowOf(stream) && t.admit(stream) == stream {
			return stream
		}
	}
	return in
}

// deletesRowOf reports whether the head of in, a direct input, is a tombstone for the key of a stream's head, and has
// arrived after that head.
func (in *Input) deletesRowOf(stream *Input) bool {
	row := in.records[0]
	if row.Value != nil || in.upstream != nil || !bytes.Equal(row.Key, stream.records[0].Key) {
		return false
	}
	rowArrival := in.headArrival()
	recordArrival := stream.headArrival()
	return rowArrival != nil && recordArrival != nil && recordArrival.precedes(rowArrival)
}

// earlierRows returns a table of in whose head was sent before the head of in, or nil. In live input such a row goes
// first, whatever its timestamp (invariant 4).
func (in *Input) earlierRows() *Input {
	t := in.task
	if !t.liveness.byArrival {
		return nil
	}
	for _, tb := range in.tables {
		sentFirst := tb.decoded && tb.Level >= in.Level && tb.sentBefore(in)
		if sentFirst && t.admit(tb.Input) == tb.Input {
			return tb.Input
		}
	}
	return nil
}

// sentBefore reports whether the first row of a table counts as sent before the first record of a stream.
func (tb table) sentBefore(stream *Input) bool {
	rowArrival := tb.headArrival()
	recordArrival := stream.headArrival()
	if rowArrival == nil || recordArrival == nil {
		return false
	}
	if rowArrival.precedes(recordArrival) {
		return true
	}
	if tb.deletesRowOf(stream) {
		return false
	}
	// The two arrived together. A record's own timestamp says when it was sent, even if its event time is in the value.
	row := tb.records[0]
	record := stream.records[0]
	rowAge := rowArrival.seen.Sub(row.Timestamp)
	current := rowArrival.seen.UnixMilli()-tb.headTime <= maxLiveLag.Milliseconds()
	if row.Timestamp.Before(record.Timestamp) || (row.Timestamp.Equal(record.Timestamp) && current) {
		return true
	}
	// By their timestamps the record comes first, but its producer's clock may be slow. Always taking the
	// row first would be wrong too: a record that is sent just before an update of its row would get the
	// new row. So the row moves ahead only on one of two signs:
	//
	//   - The stream is steadily behind the table, and the row is older once that difference is taken
	//     out.
	//   - The record is over twice as old as the row, plus sendingSlack. Beside a row that took 10 ms to
	//     arrive, a record that looks 400 ms old is not explained by the network or by batching.
	//
	// Neither sign moves a deletion ahead, because that could cost a result.
	sentAt := record.Timestamp.Add(stream.arrivals.ages.behind(&tb.arrivals.ages))
	recordAge := recordArrival.earliest.Sub(sentAt)
	olderWithoutSkew := row.Timestamp.Before(sentAt)
	recordLooksTooOld := recordAge-sendingSlack > rowAge+max(rowAge, 0)
	disagree := rowAge <= maxLiveLag && (olderWithoutSkew || recordLooksTooOld)
	return disagree && row.Offset < tb.listedEnd && row.Value != nil
}
