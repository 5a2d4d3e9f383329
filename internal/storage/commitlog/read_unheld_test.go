package commitlog

import (
	"bytes"
	"errors"
	"testing"

	"barnabas/internal/base/vfs"
)

func TestSliceBeyondTheLendingLimitHoldsNoFile(t *testing.T) {
	fx := newFixture(t)
	fx.append(batch(3, 1000))
	request := ReadRequest{UpTo: 3, MaxBytes: 1 << 20, ForResponse: true}
	want := read(t, fx.log.Snapshot(), request)
	fx.env.Files.LimitLending(0)
	slice, err := fx.log.Snapshot().Read(request)
	must(t, err)
	defer slice.Release()

	fx.log.active().dropFiles() // as an eviction does
	got := make([]byte, slice.Length)
	if _, err := slice.File.ReadAt(got, slice.Position); err != nil || !bytes.Equal(got, want) {
		t.Errorf("after an eviction: %x, %v", got, err)
	}
	_, err = fx.log.TruncateFullyAndStartAt(0, 1000)
	must(t, err)
	fx.append(batch(3, 2000))
	if _, err := slice.File.ReadAt(got, slice.Position); !errors.Is(err, vfs.ErrRevoked) {
		t.Errorf("after another segment has taken the name: %v", err)
	}
}
