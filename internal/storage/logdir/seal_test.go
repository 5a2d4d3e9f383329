package logdir

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

// sealedDir is a directory with meta.properties, on a file system that has extended attributes.
func sealedDir(t *testing.T) (vfs.FS, string, Meta) {
	fsys := vfs.NewOS(vfs.NewGate(1))
	dir := t.TempDir()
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
		if got, _ := ReadMeta(fsys, dir); err != nil || restored != c.restored || (restored && got != want) {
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
		want    SealStatus
		entries int
	}{{"9000", Restored, 200}, {"9x00", Damaged, 0}} {
		if err := WriteCheckpoint(fsys, dir, LogStartOffsets, offsets); err != nil {
			t.Fatal(err)
		}
		overwrite(t, filepath.Join(dir, string(LogStartOffsets)), replacing("1000", c.digits))
		status, err := RestoreCheckpoint(fsys, dir, LogStartOffsets)
		if got, _ := ReadCheckpoint(fsys, dir, LogStartOffsets); err != nil || status != c.want || len(got) != c.entries || !covers(offsets, got) {
			t.Errorf("%s: status %d, %d entries, %v", c.digits, status, len(got), err)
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
		status, err := RestoreCheckpoint(fsys, dir, LogStartOffsets)
		got, _ := ReadCheckpoint(fsys, dir, LogStartOffsets)
		if first := got[kafka.TopicPartition{Topic: "orders"}]; err != nil || status != Unchanged || first != 1000 {
			t.Errorf("%d partitions: status %d, offset %d, %v", partitions, status, first, err)
		}
	}
}

func TestScrubNeedsNoSeal(t *testing.T) {
	fsys := vfs.NewMem(nil)
	want := map[kafka.TopicPartition]kafka.Offset{{Topic: "a"}: 5}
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

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestACleanShutdownIsRevokedByAnyChangeAfterIt(t *testing.T) {
	replace := func(t *testing.T, path string) {
		text, err := os.ReadFile(path)
		noError(t, err)
		noError(t, os.Remove(path))
		noError(t, os.WriteFile(path, text, 0o644))
	}
	inPlace := func(old, new string) func(*testing.T, string) {
		return func(t *testing.T, path string) { overwrite(t, path, replacing(old, new)) }
	}
	for name, c := range map[string]struct {
		file    string
		change  func(*testing.T, string)
		revoked bool
	}{
		"nothing":                   {CleanShutdownFile, inPlace("", ""), false},
		"a mark without a seal":     {CleanShutdownFile, replace, false},
		"an older mark":             {CleanShutdownFile, inPlace("57", "12"), true},
		"a mark one bit older":      {CleanShutdownFile, inPlace("57", "56"), true},
		"a damaged mark":            {CleanShutdownFile, inPlace("{", "z"), true},
		"an overwritten checkpoint": {string(HighWatermarks), inPlace("1000", "100"), true},
		"a replaced checkpoint":     {string(HighWatermarks), replace, true},
	} {
		t.Run(name, func(t *testing.T) {
			fsys, dir, _ := sealedDir(t)
			noError(t, CreateCheckpoints(fsys, dir))
			for _, c := range []Checkpoint{RecoveryPoints, HighWatermarks} {
				noError(t, WriteCheckpoint(fsys, dir, c, map[kafka.TopicPartition]kafka.Offset{{Topic: "t"}: 1000}))
			}
			noError(t, WriteCleanShutdown(fsys, dir, 57))
			c.change(t, filepath.Join(dir, c.file))
			changed, err := RevokeCleanShutdown(fsys, dir)
			noError(t, err)
			mark, err := ReadCleanShutdown(fsys, dir)
			if err != nil || mark.Clean == c.revoked || (changed == c.file) != c.revoked {
				t.Errorf("changed %q, mark %+v, %v", changed, mark, err)
			}
		})
	}
}

// A lower offset stays, since an older copy of the file could have it.
func TestNoFlippedBitRaisesAnOffset(t *testing.T) {
	fsys, dir, _ := sealedDir(t)
	path := filepath.Join(dir, string(LogStartOffsets))
	tp := kafka.TopicPartition{Topic: "t"}
	const text = "0\n1\nt 0 35\n"
	for bit := range 8 * len(text) {
		noError(t, WriteSealed(fsys, path, []byte(text)))
		flipped := []byte(text)
		flipped[bit/8] ^= 1 << (bit % 8)
		overwrite(t, path, func([]byte) []byte { return flipped })
		want := kafka.Offset(35)
		if stored, err := parseCheckpoint("", string(flipped)); err == nil && stored[tp] > 0 {
			want = min(want, stored[tp])
		}
		_, err := RestoreCheckpoint(fsys, dir, LogStartOffsets)
		noError(t, err)
		if got, err := ReadCheckpoint(fsys, dir, LogStartOffsets); err != nil || got[tp] != want || len(got) != 1 {
			t.Errorf("%q became %v, %v", flipped, got, err)
		}
	}
}

func TestAFaultyEditOfACheckpointIsNotUndone(t *testing.T) {
	fsys, dir, _ := sealedDir(t)
	noError(t, WriteCheckpoint(fsys, dir, LogStartOffsets, map[kafka.TopicPartition]kafka.Offset{{Topic: "t"}: 1000}))
	overwrite(t, filepath.Join(dir, string(LogStartOffsets)), replacing("t 0 1000\n", "")) // the count stays 1
	status, err := RestoreCheckpoint(fsys, dir, LogStartOffsets)
	if got, _ := ReadCheckpoint(fsys, dir, LogStartOffsets); err != nil || status != Damaged || len(got) > 0 {
		t.Errorf("status %d, %v, %v", status, got, err)
	}
}

func TestAnEditedDirectoryIDIsNeverUndone(t *testing.T) {
	for id, accepted := range map[string]bool{"B": true, "C": false, "?": false} { // 2 bits, 1 bit, invalid
		fsys, dir, before := sealedDir(t)
		path := filepath.Join(dir, MetaFile)
		overwrite(t, path, replacing("directory.id=A", "directory.id="+id))
		restored, err := RestoreMeta(fsys, dir, before.NodeID)
		if text, _ := os.ReadFile(path); restored || (err == nil) != accepted || !bytes.Contains(text, []byte("directory.id="+id)) {
			t.Errorf("%s: restored %v, %v, %q", id, restored, err, text)
		}
	}
}

func TestRestoreBringsBackNoOtherValue(t *testing.T) {
	parse := func(text []byte) (int, error) { return strconv.Atoi(strings.TrimSpace(string(text))) }
	for stored, want := range map[string]SealStatus{"45\n": Unchanged, "4u\n": Restored, "45\v": Restored, "44\n": Damaged, "9\n": Damaged, "": Damaged} {
		fsys, dir, _ := sealedDir(t)
		path := filepath.Join(dir, "state")
		noError(t, WriteSealed(fsys, path, []byte("45\n")))
		overwrite(t, path, func([]byte) []byte { return []byte(stored) })
		status, sealed, err := Restore(fsys, path, parse)
		if err != nil || status != want || (want == Damaged && *sealed != 45) {
			t.Errorf("%q: status %d, %v", stored, status, err)
		}
		// A crash before the caller has acted must not hide the mismatch.
		if again, _, err := Restore(fsys, path, parse); err != nil || (again == Damaged) != (want == Damaged) {
			t.Errorf("%q: then status %d, %v", stored, again, err)
		}
	}
}

func TestScrubLeavesTheIdentityOfAnotherVolume(t *testing.T) {
	fsys, dir, other := sealedDir(t)
	own := other
	own.DirectoryID[5]++
	rewritten, err := ScrubMeta(fsys, dir, own, time.Unix(0, 0))
	if got, _ := ReadMeta(fsys, dir); rewritten || err == nil || got != other {
		t.Errorf("rewritten %v, %+v, %v", rewritten, got, err)
	}
}
