package objectstore

import (
	"errors"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// uploadWithSyncs writes the object a/b/k, and fails the sync with the number failAt. It returns
// what was synced, each with the content that a reader of the object saw at that time.
func uploadWithSyncs(t *testing.T, dir string, o PutOptions, failAt int) (synced []string, err error) {
	u, err := Files(dir).begin("a/b/k", o, func(f *os.File) error {
		name := "." + strings.TrimPrefix(f.Name(), dir)
		if strings.HasSuffix(name, ".tmp") {
			content, err := os.ReadFile(f.Name())
			if err != nil {
				return err
			}
			name = "file with " + string(content)
		}
		visible, _ := Files(dir).Get(t.Context(), "a/b/k", 100)
		synced = append(synced, name+":"+string(visible))
		if len(synced) == failAt {
			return syscall.EIO
		}
		return nil
	})
	if err != nil {
		return synced, err
	}
	err = errors.Join(u.Append(t.Context(), Body{[]byte("x"), []byte("y")}), u.Complete(t.Context()))
	return synced, err
}

func TestFileIsDurableBeforeItIsVisibleAndItsNameBeforeItIsComplete(t *testing.T) {
	want := []string{".:", "./a:", "file with xy:", "./a/b:xy"}
	for _, o := range []PutOptions{{}, {IfAbsent: true}} {
		if got, err := uploadWithSyncs(t, t.TempDir(), o, 0); err != nil || !slices.Equal(got, want) {
			t.Errorf("synced %q, want %q (%v)", got, want, err)
		}
		for failAt := 1; failAt <= len(want); failAt++ {
			dir := t.TempDir()
			if _, err := uploadWithSyncs(t, dir, o, failAt); !errors.Is(err, syscall.EIO) {
				t.Errorf("sync %d has failed, and the upload returned %v", failAt, err)
			}
			if _, err := Files(dir).Head(t.Context(), "a/b/k"); err == nil && failAt < len(want) {
				t.Errorf("sync %d has failed, and the object exists", failAt)
			}
		}
	}
}

func TestFailedUploadKeepsTheEarlierFile(t *testing.T) {
	files := Files(t.TempDir())
	ctx := t.Context()
	if err := files.Put(ctx, "k", Body{[]byte("old")}, PutOptions{}); err != nil {
		t.Fatal(err)
	}
	u, err := files.Begin(ctx, "k", PutOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if err := u.(*fileUpload).file.Close(); err != nil {
		t.Fatal(err)
	}
	if u.Append(ctx, Body{[]byte("new")}) == nil || u.Complete(ctx) == nil || u.Abort(ctx) != nil {
		t.Error("a write to a closed file has succeeded, or it cannot be aborted")
	}
	if got, err := files.Get(ctx, "k", 100); string(got) != "old" {
		t.Errorf("the object is %q (%v)", got, err)
	}
}

func TestDifferentTextsHaveDifferentValidSegments(t *testing.T) {
	long := strings.Repeat("é", maxSegment)
	seen := map[string]string{}
	for _, text := range []string{"", "%", ".", "..", "%2E", "/", "%2F", "\\", "\x00", "\xff", "\xfe", long + "a", long + "b"} {
		segment := Segment(text)
		if other, taken := seen[segment]; taken || CheckKey(segment) != nil || strings.Contains(segment, "/") {
			t.Errorf("%q has the segment %q, which is invalid or also that of %q", text, segment, other)
		}
		seen[segment] = text
	}
}
