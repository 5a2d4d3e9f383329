package wire

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestShareFetchPiecesAreWhatKmsgWrites(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	text := func() *string { return []*string{nil, new(""), new("a message")}[r.IntN(3)] }
	for range 200 {
		resp := &kmsg.ShareFetchResponse{
			Version: 1 + int16(r.IntN(2)), ThrottleMillis: r.Int32(), ErrorCode: int16(r.IntN(99)), ErrorMessage: text(), AcquisitionLockTimeoutMillis: r.Int32(),
		}
		var records [][]Piece
		for i := range r.IntN(3) {
			topic := kmsg.ShareFetchResponseTopic{TopicID: [16]byte{byte(i), 7}}
			for range r.IntN(3) {
				p := kmsg.ShareFetchResponseTopicPartition{
					Partition: r.Int32(), ErrorCode: 3, ErrorMessage: text(), AcknowledgeErrorCode: 121, AcknowledgeErrorMessage: text(),
					CurrentLeader: kmsg.ShareFetchResponseTopicPartitionCurrentLeader{LeaderID: r.Int32(), LeaderEpoch: r.Int32()},
					Records:       []byte{},
				}
				var pieces []Piece
				for j := range r.IntN(3) {
					pieces = append(pieces, Piece{Bytes: bytes.Repeat([]byte{byte(j)}, 1+r.IntN(300))})
					p.Records = append(p.Records, pieces[j].Bytes...)
					p.AcquiredRecords = append(p.AcquiredRecords,
						kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{FirstOffset: r.Int64(), LastOffset: r.Int64(), DeliveryCount: int16(j)})
				}
				records = append(records, pieces)
				topic.Partitions = append(topic.Partitions, p)
			}
			resp.Topics = append(resp.Topics, topic)
			resp.NodeEndpoints = append(resp.NodeEndpoints, kmsg.ShareFetchResponseNodeEndpoint{NodeID: r.Int32(), Host: "host", Port: 9092, Rack: text()})
		}
		var got []byte
		for _, piece := range ShareFetchPieces(resp, records) {
			got = append(got, piece.Bytes...)
		}
		if want := resp.AppendTo(nil); !bytes.Equal(got, want) {
			t.Fatalf("%+v:\n got %x\nwant %x", resp, got, want)
		}
	}
}
