package textfile

import (
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

// allLines returns the lines of r, with the text of each error in the place of its line.
func allLines(r io.Reader, unmarked Encoding) (all []string) {
	for lines := NewLines(r, unmarked); ; {
		line, err := lines.Next()
		_, skipped := errors.AsType[*LineError](err)
		switch {
		case err == nil:
			all = append(all, string(line))
		case errors.Is(err, io.EOF):
			return all
		case skipped:
			all = append(all, err.Error())
		default:
			return append(all, err.Error())
		}
	}
}

func asUTF16(text string, order binary.AppendByteOrder) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

func TestLinesAreTheSameInEveryEncodingAndWithEveryEnd(t *testing.T) {
	want := []string{"a", "", "Müller 上\u0a0d 😀", "last"}
	for _, end := range []string{"\n", "\r\n", "\r"} {
		text := strings.Join(want, end)
		for _, text := range []string{text, text + end, Mark + text, Mark + text + end} {
			for unmarked, data := range encodings(text) {
				if strings.HasPrefix(text, Mark) {
					unmarked = Windows1252 // the mark overrides it
				}
				for _, r := range []io.Reader{strings.NewReader(data), iotest.OneByteReader(strings.NewReader(data))} {
					if got := allLines(r, unmarked); !slices.Equal(got, want) {
						t.Errorf("%q: got %q", data, got)
					}
				}
			}
		}
	}
}

func encodings(text string) map[Encoding]string {
	return map[Encoding]string{UTF8: text, UTF16LE: asUTF16(text, binary.LittleEndian), UTF16BE: asUTF16(text, binary.BigEndian)}
}

func TestLinesAreNeitherGuessedNorRepaired(t *testing.T) {
	for _, c := range []struct {
		unmarked   Encoding
		data, want string
	}{
		{UTF8, "k\x00one\nk\x00two\x00\n", "k\x00one|k\x00two\x00"},
		{UTF8, "\x00k\n", "\x00k"},
		{UTF8, "a\uFFFD\n" + Mark + "b", "a\uFFFD|b"},
		{UTF8, "\xff\xfe\x00\x00a\x00\x00\x00", "the file is UTF-32"},
		{UTF8, "\x00\x00\xfe\xff\x00\x00\x00a", "the file is UTF-32"},
		{UTF8, "\xff\xfe\x00\xd8\n\x00b\x00", "line 1: the text is not valid UTF-16LE|b"},
		{UTF8, "\xff\xfea\x00\n\x00echo1\n", "a|line 2: 8-bit text follows UTF-16"},
		{UTF16BE, "\x0a\x15", "\u0a15"},
		{Windows1252, "\x80\n\x81\n\xe9", "€|line 2: the text is not valid windows-1252|é"},
	} {
		matches := func(got, want string) bool {
			return got == want || (strings.Contains(want, " ") && strings.HasPrefix(got, want))
		}
		if got := allLines(strings.NewReader(c.data), c.unmarked); !slices.EqualFunc(got, strings.Split(c.want, "|"), matches) {
			t.Errorf("%q: got %q", c.data, got)
		}
	}
}

func TestAShortLineIsReturnedWithoutAnotherRead(t *testing.T) {
	line, err := NewLines(io.MultiReader(strings.NewReader("a\n"), iotest.ErrReader(errors.New("read again"))), UTF8).Next()
	if string(line) != "a" || err != nil {
		t.Errorf("got %q, %v", line, err)
	}
}

func TestAnInvalidLineIsNamedAndTheNextIsRead(t *testing.T) {
	got := allLines(strings.NewReader("one\r\nM\xfcller\r\nthree"), UTF8)
	if want := []string{"one", "line 2: byte 0xFC is not valid UTF-8; save the file as UTF-8", "three"}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestALineThatAFailedReadCutShortIsNotReturned(t *testing.T) {
	got := allLines(io.MultiReader(strings.NewReader("a\nhal"), iotest.ErrReader(errors.New("broken"))), UTF8)
	if !slices.Equal(got, []string{"a", "broken"}) {
		t.Errorf("got %q", got)
	}
}
