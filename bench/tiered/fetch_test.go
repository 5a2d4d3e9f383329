package main

import (
	"slices"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

func TestScanRefusesAGapARepeatAndDamage(t *testing.T) {
	batchAt := func(offset kafka.Offset) []byte {
		b := record.NewBuilder(record.BatchOptions{BaseOffset: offset})
		b.Append(record.Record{Value: []byte("value")})
		batch, err := b.Build()
		if err != nil {
			t.Fatal(err)
		}
		return batch
	}
	damaged := batchAt(1)
	damaged[len(damaged)-1] ^= 1
	for name, second := range map[string][]byte{"gap": batchAt(2), "repeat": batchAt(0), "damage": damaged} {
		s := scan{to: 10, checkCRC: true}
		if _, err := s.advance(slices.Concat(batchAt(0), second)); err == nil {
			t.Errorf("a %s passes", name)
		}
	}
	s := scan{to: 10, checkCRC: true}
	if n, err := s.advance(slices.Concat(batchAt(0), batchAt(1)[:30])); err != nil || s.from != 1 || int(n) != len(batchAt(0)) {
		t.Errorf("a response that ends inside a batch: %d bytes up to %d, %v", n, s.from, err)
	}
}
