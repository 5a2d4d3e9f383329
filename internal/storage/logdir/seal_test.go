package logdir

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kafka"
)

// sealedDir is a directory with meta.properties, on a file system that has extended attributes.
func sealedDir(t *testing.T) (vfs.FS, string, Meta) {
	fsys, dir := vfs.NewOS(vfs.NewGate(1)), t.TempDir()
	meta := Meta{Version: 1, ClusterID: "AAAAAAAAAAAAAAAAAAAAZA", NodeID: 1, DirectoryID: kafka.UUID{1, 2}}
	if err := WriteMeta(fsys, dir, meta, time.Unix(0, 0)); err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(filepath.Join(dir, MetaFile))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	if getAttribute(int(f.Fd()), sealAttribute, 2000) == nil {
		t.Skip("the file system has no extended attributes")
	}
	return fsys, dir, meta
}

// overwrite changes a file in place and returns what it had.
func overwrite(t *testing.T, path string, change func([]byte) []byte) []byte {
	before, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, change(bytes.Clone(before)), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	return before
}

func replacing(old, new string) func([]byte) []byte {
	return func(b []byte) []byte { return bytes.Replace(b, []byte(old), []byte(new), 1) }
}

func TestRestoreMetaTellsDamageFromAnEdit(t *testing.T) {
	for name, c := range map[string]struct {
		change   func([]byte) []byte
		node     kafka.BrokerID
		restored bool
	}{
		"a bit of the cluster id": {replacing("AAZA", "ACZA"), 1, true},
		"a bit of the node id":    {replacing("node.id=1", "node.id=3"), 1, true},
		"emptied":                 {func([]byte) []byte { return nil }, 1, true},
		"renumbered":              {replacing("node.id=1", "node.id=3"), 3, false},
		"another cluster id":      {replacing("AAAAAAAA", "x7Qp_z0k"), 1, false},
		"a comment":               {replacing("#", "# mine"), 1, false},
	} {
		fsys, dir, want := sealedDir(t)
		overwrite(t, filepath.Join(dir, MetaFile), c.change)
		restored, err := RestoreMeta(fsys, dir, c.node)
		if got, _ := ReadMeta(fsys, dir); err != nil || restored != c.restored || restored && got != want {
			t.Errorf("%s: restored %v, %+v, %v", name, restored, got, err)
		}
	}
}

func TestALargeCheckpointIsRestoredOrEmptied(t *testing.T) {
	fsys, dir, _ := sealedDir(t)
	offsets := map[kafka.TopicPartition]kafka.Offset{}
	for i := range 200 {
		offsets[kafka.TopicPartition{Topic: fmt.Sprint("topic", i)}] = 1000
	}
	for _, c := range []struct {
		digits  string
		want    Verdict
		entries int
	}{{"9000", Restored, 200}, {"9x00", Damaged, 0}} {
		if err := WriteCheckpoint(fsys, dir, LogStartOffsets, offsets); err != nil {
			t.Fatal(err)
		}
		overwrite(t, filepath.Join(dir, string(LogStartOffsets)), replacing("1000", c.digits))
		verdict, err := RestoreCheckpoint(fsys, dir, LogStartOffsets)
		if got, _ := ReadCheckpoint(fsys, dir, LogStartOffsets); err != nil || verdict != c.want || len(got) != c.entries || !covers(offsets, got) {
			t.Errorf("%s: verdict %d, %d entries, %v", c.digits, verdict, len(got), err)
		}
	}
}

func TestAnOffsetThatWasEditedInPlaceStays(t *testing.T) {
	for _, partitions := range []int32{1, 200} {
		fsys, dir, _ := sealedDir(t)
		offsets := map[kafka.TopicPartition]kafka.Offset{}
		for i := range partitions {
			offsets[kafka.TopicPartition{Topic: "orders", Partition: i}] = 2000
		}
		if err := WriteCheckpoint(fsys, dir, LogStartOffsets, offsets); err != nil {
			t.Fatal(err)
		}
		overwrite(t, filepath.Join(dir, string(LogStartOffsets)), replacing("2000", "1000"))
		verdict, err := RestoreCheckpoint(fsys, dir, LogStartOffsets)
		got, _ := ReadCheckpoint(fsys, dir, LogStartOffsets)
		if first := got[kafka.TopicPartition{Topic: "orders"}]; err != nil || verdict != Unchanged || first != 1000 {
			t.Errorf("%d partitions: verdict %d, offset %d, %v", partitions, verdict, first, err)
		}
	}
}

func TestScrubNeedsNoSeal(t *testing.T) {
	fsys, want := vfs.NewMem(nil), map[kafka.TopicPartition]kafka.Offset{{Topic: "a"}: 5}
	if err := fsys.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	if err := vfs.WriteFile(fsys, "d/"+string(HighWatermarks), []byte("0\n1\na 0 7\n")); err != nil {
		t.Fatal(err)
	}
	for _, expected := range []bool{true, false} {
		if rewritten, err := ScrubCheckpoint(fsys, "d", HighWatermarks, want); err != nil || rewritten != expected {
			t.Errorf("rewritten %v, want %v: %v", rewritten, expected, err)
		}
	}
}

func TestFlippedBitFindsEveryBit(t *testing.T) {
	data := []byte("0\n1\norders 0 12345\n")
	want := crc32c(data)
	for bit := range 8 * len(data) {
		data[bit/8] ^= 1 << (bit % 8)
		if got, ok := FlippedBit(data, want); !ok || got != bit {
			t.Errorf("bit %d: found %d, %v", bit, got, ok)
		}
		data[bit/8] ^= 1 << (bit % 8)
	}
}
