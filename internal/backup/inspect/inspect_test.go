package inspect

import (
	"slices"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/logstate"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

func TestAHistoryIsReadBackward(t *testing.T) {
	type response = kafka.EpochStart // an epoch and its end
	for name, c := range map[string]struct {
		responses []response
		want      []kafka.EpochStart
	}{
		"an empty newest epoch":       {[]response{{Epoch: 7, Start: 50}, {Epoch: 4, Start: 50}, {Epoch: 0, Start: 20}}, []kafka.EpochStart{{Epoch: 0, Start: 10}, {Epoch: 4, Start: 20}, {Epoch: 7, Start: 50}}},
		"down to the log start":       {[]response{{Epoch: 7, Start: 50}, {Epoch: 6, Start: 10}}, []kafka.EpochStart{{Epoch: 7, Start: 10}}},
		"no epoch at the log start":   {[]response{{Epoch: 7, Start: 50}, {Epoch: 6, Start: 30}, {Epoch: 5, Start: 30}}, []kafka.EpochStart{{Epoch: 7, Start: 30}}},
		"a leader that knows nothing": {[]response{{Epoch: -1, Start: -1}}, nil},
	} {
		p := Position{LogStart: 10}
		for i, r := range c.responses {
			if more := p.prependEpoch(r.Epoch, r.Start); more != (i < len(c.responses)-1) {
				t.Errorf("%s: response %d: more = %v", name, i, more)
			}
		}
		if !slices.Equal(p.Epochs, c.want) {
			t.Errorf("%s: got %v", name, p.Epochs)
		}
	}
}

func FuzzDecodeIndexes(f *testing.F) {
	f.Add([]byte("0\n2\n0 0\n3 10\n"), []byte{0, 1, 0x48, 0x67, 0x4b, 0xc7, 0, 0, 0, 0}, make([]byte, logstate.AbortedTxnSize))
	f.Fuzz(func(t *testing.T, epochs, snapshot, txn []byte) {
		end, err := DecodeIndexes(&bucket.Manifest{}, remotelog.Indexes{LeaderEpochs: epochs, ProducerSnapshot: snapshot, Txn: txn})
		if err != nil && !IsUnusable(err) {
			t.Errorf("an error of no class: %v", err)
		}
		if err == nil && len(end.Aborted)*logstate.AbortedTxnSize != len(txn) {
			t.Errorf("%d entries in %d bytes", len(end.Aborted), len(txn))
		}
	})
}
