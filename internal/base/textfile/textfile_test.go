package textfile

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestEveryEncodingGivesTheSameText(t *testing.T) {
	for _, text := range []string{"", "a", "\r\n{}", "#一\nk=é😀\r\n\n日本\n", "a\n日本", "a\n\u0a15b\u0a15", "日\u0a85", "a\n攀", "\u0a15\n"} {
		all := encodings(Mark + text)
		all["no mark"] = text
		for name, data := range all {
			if got, err := Decode([]byte(data)); err != nil || string(got) != text {
				t.Errorf("%s of %q: %q, %v", name, text, got, err)
			}
		}
	}
}

func TestMarksOfConcatenatedFilesAreRemoved(t *testing.T) {
	if got, err := Decode([]byte(Mark + Mark + "a=1\n" + Mark + "b=\uFFFD\n")); err != nil || string(got) != "a=1\nb=\uFFFD\n" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestErrorsNameCauseAndLine(t *testing.T) {
	for data, want := range map[string]string{
		"a\r\nb\rc\xe9\n":               "line 3: byte 0xE9 is not valid UTF-8",
		Mark + "\uFFFD\n\xe9":           "line 2: byte 0xE9 is not valid UTF-8",
		"a=1\nb\x00=\x002\x00":          "line 2: the line contains a NUL byte",
		"{\x00}\x00":                    "line 1: the line contains a NUL byte",
		"\xff\xfea\x00\n\x00b":          "line 2: the text is not valid UTF-16LE",
		"\xfe\xff\x00a\xd8\x00\x00b":    "line 1: the text is not valid UTF-16BE",
		"\xff\xfea\x00\n\x00b=2\n":      "line 2: 8-bit text follows UTF-16",
		"\xff\xfe\x00\x00a\x00\x00\x00": "line 1: the file is UTF-32",
		"\x00\x00\xfe\xff\x00\x00\x00a": "line 1: the file is UTF-32",
	} {
		if _, err := Decode([]byte(data)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v, want %s", data, err, want)
		}
	}
}

func TestConvertLeavesDataWithoutAMarkAsItIs(t *testing.T) {
	const data = "k\x00\xe9\n" + Mark + "\x00"
	if got, err := Convert([]byte(data)); err != nil || string(got) != data {
		t.Errorf("%q, %v", got, err)
	}
}

func TestReadNamesThePath(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	if _, err := Read(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing file: %v", err)
	}
	if err := os.WriteFile(path, []byte("ab\xff"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(path); err == nil || !strings.HasPrefix(err.Error(), path+": line 1:") {
		t.Errorf("invalid text: %v", err)
	}
	if err := os.Truncate(path, MaxSize+1); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(path); err == nil || !strings.Contains(err.Error(), "larger than 64 MiB") {
		t.Errorf("large file: %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	for _, data := range encodings(Mark + "k=é😀\r\n") {
		f.Add([]byte(data))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := Decode(data)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "line ") {
				t.Fatalf("no line in %q", err)
			}
			return
		}
		if again, err := Decode(text); !utf8.Valid(text) || err != nil || !bytes.Equal(again, text) {
			t.Fatalf("%q decodes to %q, and that to %q, %v", data, text, again, err)
		}
	})
}
