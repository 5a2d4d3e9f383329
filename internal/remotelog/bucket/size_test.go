package bucket

import (
	"testing"

	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/objectstore/s3store"
	"barnabas/internal/objectstore/s3test"
)

func TestAnObjectOfAnotherSizeIsRefusedByEveryStore(t *testing.T) {
	s3 := must(s3store.New(s3test.Start(t).Config()))
	defer s3.Close()
	for _, store := range []objectstore.Archive{memstore.New(), objectstore.Files(t.TempDir()), s3} {
		for _, v := range []vector{plainVectors()[0], compressedVectors()[0]} {
			for _, suffix := range allSuffixes() {
				want(t, store.Put(t.Context(), v.key(suffix), objectstore.Body{v.object(suffix), []byte(" ")}, objectstore.PutOptions{}), nil)
			}
			b := New(store, v.Layout)
			m := must(b.Manifest(t.Context(), v.segment()))
			wantNamed(t, b.ReadLog(t.Context(), m, make([]byte, 10), 0), ErrDamaged, v.key(LogSuffix))
			_, err := b.ReadIndexes(t.Context(), m, ProducerSnapshot, LeaderEpochs)
			wantNamed(t, err, ErrDamaged, v.key(IndexesSuffix))
		}
	}
}
