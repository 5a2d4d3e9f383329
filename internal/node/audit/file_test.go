package audit

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func openFile(t *testing.T, content string, maxBytes int64) (io.Writer, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "audit.log")
	must(t, os.WriteFile(path, []byte(content), 0o600))
	out, err := openOutput(path, maxBytes)
	must(t, err)
	t.Cleanup(func() { must(t, out.Close()) })
	return out, path
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeLine(t *testing.T, out io.Writer, line any) {
	t.Helper()
	_, err := fmt.Fprintln(out, line)
	must(t, err)
}

func expectContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s holds %q, want %q (%v)", filepath.Base(path), got, want, err)
	}
}

func TestRotationKeepsNineFiles(t *testing.T) {
	out, path := openFile(t, "", 1)
	for i := range 12 {
		writeLine(t, out, i)
	}
	expectContent(t, path, "11\n")
	expectContent(t, path+".1", "10\n")
	expectContent(t, path+".9", "2\n")
	if all, _ := filepath.Glob(path + "*"); len(all) != 10 {
		t.Error(all)
	}
}

func TestAFileThatIsMovedOrRemovedIsOpenedAgain(t *testing.T) {
	out, path := openFile(t, "", -1)
	writeLine(t, out, "a")
	writeLine(t, out, "b")
	must(t, os.Rename(path, path+".old"))
	must(t, os.WriteFile(path, nil, 0o600))
	writeLine(t, out, "c")
	expectContent(t, path+".old", "a\nb\n")
	expectContent(t, path, "c\n")
	must(t, os.RemoveAll(filepath.Dir(path)))
	if n, err := out.Write([]byte("d\n")); n != 0 || err == nil {
		t.Fatalf("%d bytes went to a removed file (%v)", n, err)
	}
	must(t, os.Mkdir(filepath.Dir(path), 0o700))
	writeLine(t, out, "d")
	expectContent(t, path, "d\n")
}

func TestALineThatACrashCutOffDoesNotSpoilTheNext(t *testing.T) {
	out, path := openFile(t, "a\n{\"ti", -1)
	writeLine(t, out, "b")
	expectContent(t, path, "a\n{\"ti\nb\n")
}

func TestALineIsNotSplitBetweenFiles(t *testing.T) {
	out, path := openFile(t, "", 1)
	_, err := out.(*file).append([]byte("first ha")) // as a full disk leaves it
	must(t, err)
	writeLine(t, out, "lf\nsecond")
	expectContent(t, path+".1", "first half\n")
	expectContent(t, path, "second\n")
}
