package wire

import "github.com/twmb/franz-go/pkg/kmsg"

// ShareFetchPieces is FetchEncoder.Pieces for a ShareFetch response. records has the pieces of each
// partition, in the order of the response. None of them is empty.
func ShareFetchPieces(resp *kmsg.ShareFetchResponse, records [][]Piece) []Piece {
	w := fetchWriter{flexible: true, bytes: make([]byte, 0, 64+80*len(records)), pieces: make([]Piece, 0, 3)}
	w.int32(resp.ThrottleMillis)
	w.int16(resp.ErrorCode)
	w.nullableString(resp.ErrorMessage)
	w.int32(resp.AcquisitionLockTimeoutMillis)
	w.length(len(resp.Topics))
	for i := range resp.Topics {
		t := &resp.Topics[i]
		w.bytes = append(w.bytes, t.TopicID[:]...)
		w.length(len(t.Partitions))
		for j := range t.Partitions {
			w.sharePartition(&t.Partitions[j], records[j])
		}
		records = records[len(t.Partitions):]
		w.noTags()
	}
	w.length(len(resp.NodeEndpoints))
	for _, n := range resp.NodeEndpoints {
		w.int32(n.NodeID)
		w.string(n.Host)
		w.int32(n.Port)
		w.nullableString(n.Rack)
		w.noTags()
	}
	w.noTags()
	w.cut()
	return w.pieces
}

func (w *fetchWriter) sharePartition(p *kmsg.ShareFetchResponseTopicPartition, records []Piece) {
	w.int32(p.Partition)
	w.int16(p.ErrorCode)
	w.nullableString(p.ErrorMessage)
	w.int16(p.AcknowledgeErrorCode)
	w.nullableString(p.AcknowledgeErrorMessage)
	w.int32(p.CurrentLeader.LeaderID)
	w.int32(p.CurrentLeader.LeaderEpoch)
	w.noTags()
	var size int64
	for i := range records {
		size += records[i].Size()
	}
	w.length(int(size))
	if size > 0 {
		w.cut()
		w.pieces = append(w.pieces, records...)
	}
	w.length(len(p.AcquiredRecords))
	for i := range p.AcquiredRecords {
		a := &p.AcquiredRecords[i]
		w.int64(a.FirstOffset)
		w.int64(a.LastOffset)
		w.int16(a.DeliveryCount)
		w.noTags()
	}
	w.noTags()
}

func (w *fetchWriter) nullableString(s *string) {
	if s == nil {
		w.length(-1)
		return
	}
	w.string(*s)
}
