package file

import (
	"cmp"
	"encoding/binary"
	"encoding/csv"
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"barnabas/connect"
)

func wide(text string, order binary.AppendByteOrder) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

// readFile returns the records and the rejections of a file that is written in pieces, with a
// restart after each.
func readFile(t testing.TB, pieces []string, config ...string) (records, rejections []string) {
	f := newDirectory(t, config...)
	f.Tolerate = true
	for _, piece := range pieces {
		f.add("in", piece)
		f.restart(1)
		check(t, f.run(time.Second))
	}
	check(t, f.run(time.Minute))
	for _, r := range f.Rejected {
		rejections = append(rejections, strings.TrimPrefix(r.Cause.Error(), f.path("in")+", "))
	}
	return f.values(), slices.Compact(rejections)
}

func TestCSVAsSpreadsheetsSaveIt(t *testing.T) {
	const plain = "id,name,note\n1,Zoë,\"a, \"\"b\"\"\"\n2,€,\n"
	semicolons := "id;name;note\n1;Zoë;\"a, \"\"b\"\"\"\n2;€;\n"
	tabs := "id\tname\tnote\r\n1\tZoë\ta, \"b\"\r\n2\t€\t\r\n"
	want := []string{`Struct{id=1,name=Zoë,note=a, "b"}`, "Struct{id=2,name=€}"}
	for name, text := range map[string]string{
		"plain": plain, "mark": "\uFEFF" + plain, "CRLF": strings.ReplaceAll(plain, "\n", "\r\n"), "CR": strings.ReplaceAll(plain, "\n", "\r"),
		"no last newline": strings.TrimSuffix(plain, "\n"), "semicolons": semicolons, "sep": "\uFEFFsep=;\r\n" + semicolons, "tabs": tabs,
		"UTF-16LE": wide("\uFEFF"+tabs, binary.LittleEndian), "UTF-16BE": wide("\uFEFF"+plain, binary.BigEndian),
		"UTF-16BE without a mark": wide(plain, binary.BigEndian),
		"Windows-1252":            strings.NewReplacer("ë", "\xeb", "€", "\x80").Replace(semicolons),
		"empty rows":              "\n,,\n" + plain + ",,\n\n\"\",\"\",\"\"\n \n\x1a",
		"empty columns":           strings.ReplaceAll(plain, "\n", ",,\n"), "zeros": plain + "\x00\x00\x00",
		"quotes and spaces": "\"id\", \"name\" , note \n\"1\",\"Zoë\", \"a, \"\"b\"\"\"\n\"2\",\"€\",\"\"\n",
		"concatenated":      "\uFEFF" + strings.Replace(plain, "2,", "\uFEFFid,name,note\n2,", 1),
	} {
		encoding := cmp.Or(map[string]string{"UTF-16BE without a mark": "UTF-16BE", "Windows-1252": "windows-1252"}[name], "auto")
		var bytewise []string
		for i := range len(text) {
			bytewise = append(bytewise, text[i:i+1])
		}
		for _, pieces := range [][]string{{text}, bytewise} {
			if got, rejected := readFile(t, pieces, "format", "csv", "encoding", encoding); !slices.Equal(got, want) || len(rejected) > 0 {
				t.Errorf("%s in %d pieces: got %q, rejected %q", name, len(pieces), got, rejected)
			}
		}
	}
}

func TestFormatsAndBadRecords(t *testing.T) {
	long := strings.Repeat("x", 3*windowSize)
	for _, c := range []struct{ config, text, want, rejected string }{
		{"format csv", ",a,a,a_2,,b,\n1,2,3,4,5,6,\n1,2,3,4,5,6,7\n", "Struct{column_1=1,a=2,a_3=3,a_2=4,column_5=5,b=6}|Struct{column_1=1,a=2,a_3=3,a_2=4,column_5=5,b=6,column_7=7}", ""},
		{"format csv", "a,\"b\nc\"\n1,\"x\r\ny\"\n1\n1,2,3\n\"1\"x,2\n\"open,2\n5,6\n", "Struct{a=1,b\nc=x\r\ny}|Struct{a=5,b\nc=6}", "line 5: the row has 1 fields|line 6: the row has 3 fields|line 7: text follows|line 8: a quoted field is not closed"},
		{"format csv csv.pad.short.rows true", "a,b\n1\n", "Struct{a=1}", ""},
		{"format csv", "name;price, net\nx;1\n", "Struct{name=x,price, net=1}", ""},
		{"format csv", "name;price, net\nx;1,5\n", "", "line 1: the file is skipped: the delimiter could be"},
		{"format csv csv.delimiter tab", "a,b\tc\n1,2\t3\n", "Struct{a,b=1,2,c=3}", ""},
		{"format csv", "Report\n\na;b\n1;2\n", "", "line 1: the file is skipped: the header names few"},
		{"format csv", "Report,\n,\na,b\n1,2\n", "", "line 1: the file is skipped: the header names few"},
		{"format csv", "Who,,What,\na,b,c,d\n1,2,3,4\n", "", "line 1: the file is skipped: the header names few"},
		{"format csv csv.skip.lines 0", "a,\n1,2\n3,4\n", "Struct{a=1,column_2=2}|Struct{a=3,column_2=4}", ""},
		{"format csv", ",a\n1,2\n3,4\n", "Struct{column_1=1,a=2}|Struct{column_1=3,a=4}", ""},
		{"format csv", "a, b, c\n1, 2, \" 3\"\n", "Struct{a=1,b=2,c= 3}", ""},
		{"format csv", "a,b\n1, 2\n", "Struct{a=1,b= 2}", ""},
		{"format jsonl", "[\n1,\n2\n]\n", "", "line 1: the file is one JSON document"},
		{"format csv csv.skip.lines 1", "Report\n\na;b\n1;2\n", "Struct{a=1,b=2}", ""},
		{"format csv", "name\nname\n\"x, y\"\n", "Struct{name=name}|Struct{name=x, y}", ""},
		{"format csv csv.header false", "1;2\n3;4\n", "Struct{column_1=1,column_2=2}|Struct{column_1=3,column_2=4}", ""},
		{"format csv csv.columns x,y", "a,b\n1,2\n", "Struct{x=1,y=2}", ""},
		{"format csv", "PK\x03\x04rest\n\nmore\n", "", "line 1: the file is a ZIP archive or a workbook"},
		{"format csv max.line.bytes 9", "a,b\n\"1,2\n3,4\n5,6\n7,8\n", "Struct{a=3,b=4}|Struct{a=5,b=6}|Struct{a=7,b=8}", "line 2: a quoted field is not closed within"},
		{"format jsonl", "\uFEFF{\"a\":1}\r\n\r\n[2]\n{\"a\":\n3 4\n\"é\"", "{a=1}|[2]|é", "line 4: the line is not one JSON value|line 5: the line is not one JSON value"},
		{"encoding UTF-8", "a\n\xe9\nb\x00c\nd\n", "a|d", "line 2: the line is not valid UTF-8|line 3: the line contains a NUL"},
		{"encoding windows-1252", "Ã©\n", "ÃƒÂ©", ""},
		{"encoding windows-1252", "\xe9\n\x81\nb\n", "é|b", "line 2: the line is not valid windows-1252"},
		{"encoding windows-1252", "\uFEFFé\n", "é", ""},
		{"encoding UTF-16BE", wide("\uFEFFé\uFFFD\n", binary.LittleEndian), "é\uFFFD", ""},
		{"encoding UTF-8", "k\x00v\nb\n", "b", "line 1: the line contains a NUL"},
		{"", "a\n\xe9\nb\n", "a|b", "line 2: the line is not valid UTF-8; save the file as UTF-8 or change the key encoding"},
		{"format csv", "caf\xe9,b\n1,2\n", "", "line 1: the file is skipped: the line is not valid UTF-8"},
		{"", wide("a\nb\n", binary.LittleEndian), "", "line 1: the file starts with a NUL"},
		{"", wide("a\nb\n", binary.BigEndian), "", "line 1: the file starts with a NUL"},
		{"", "\x00\x00\x00a\x00\x00\x00\n", "", "line 1: the file starts with a NUL"},
		{"", "\xff\xfe\x00\x00a\x00\x00\x00\n\x00\x00\x00", "", "line 1: the file is UTF-32"},
		{"", wide("\uFEFFa😀\n", binary.LittleEndian) + "\x00\xd8" + wide("\nb\n", binary.LittleEndian) + "echo1\n", "a😀|b", "line 2: the line is not valid UTF-16|line 4: 8-bit text follows"},
		{"", "a\n" + long + "\nb\n", "a|" + long + "|b", ""},
		{"max.line.bytes 3", "abc\r\nabcd\n" + long + "\r\n\xff\x00x\nb\n", "abc|b", "line 2: the line is longer|line 3: the line is longer|line 4: the line contains"},
		{"max.line.bytes 3", strings.Repeat("\x00", 2*windowSize) + "a\n", "a", ""},
	} {
		got, rejected := readFile(t, []string{c.text}, strings.Fields(c.config)...)
		want := strings.FieldsFunc(c.rejected, func(r rune) bool { return r == '|' })
		if strings.Join(got, "|") != c.want || !slices.EqualFunc(rejected, want, strings.HasPrefix) {
			t.Errorf("%s, %.60q: got %.80q, rejected %q", c.config, c.text, got, rejected)
		}
	}
}

// Releases up to 0.5 took the encoding of these files from their content. The offsets are those that they stored after the
// first line, so the signature is that of the text for UTF-16 and UTF-32, and that of the bytes otherwise.
func TestAFileWhoseEncodingWasGuessedStopsAndResumesWithTheKey(t *testing.T) {
	for _, c := range []struct{ first, second, signed, refusal, encoding string }{
		{"caf\xe9\n", "\xe9\n", "caf\xe9", "line 2: the line is not valid UTF-8", "windows-1252"},
		{"a\x00\n\x00", "\xe9\x00\n\x00", "a", "set the key encoding", "UTF-16LE"},
		{"\x00a\x00\n", "\x00\xe9\x00\n", "a", "set the key encoding", "UTF-16BE"},
		{"\xff\xfea\x00\n\x00", "\xe9\x00\n\x00", "\uFEFFa", "", "auto"},
		{"\xff\xfe\x00\x00a\x00\x00\x00\n\x00\x00\x00", "\xe9\x00\x00\x00\n\x00\x00\x00", "\uFEFFa", "the file is UTF-32", ""},
	} {
		f := newDirectory(t)
		f.add("in", c.first+c.second)
		info, err := os.Stat(f.path("in"))
		check(t, err)
		sum := crc32.ChecksumIEEE([]byte(c.first))
		identity := fmt.Sprintf("%x-%x-%x-%x-%x", inodeOf(info), creationTime(f.path("in")), crc32.ChecksumIEEE([]byte(c.signed)), sum, sum)
		f.SetOffset(connect.Position{"id": "old"}, connect.Position{"file": "in", "position": int64(len(c.first)), "line": int64(1), "identity": identity})
		f.restart(1)
		if c.refusal != "" {
			if err := f.run(time.Second); err == nil || !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("%q: error %v", c.first, err)
			}
		}
		if c.refusal != "" && c.encoding != "windows-1252" {
			// A task that tolerates the file keeps its offset beyond offset.retention.ms.
			f.Tolerate = true
			f.restart(1)
			f.expect(time.Second)
			f.expect(2 * time.Hour)
		}
		if c.encoding != "" {
			f.config["encoding"] = c.encoding
			f.restart(1)
			f.expect(time.Second, "é")
		}
	}
}

func TestABadRowStopsTheTaskBeforeItsOffset(t *testing.T) {
	f := newDirectory(t, "format", "csv")
	f.add("in.csv", "a,b\n1,2\n1,2,3\n")
	if err := f.run(time.Second); err == nil || !strings.Contains(err.Error(), "in.csv, line 3:") || len(f.Marks) > 0 {
		t.Errorf("error %v, marks %v", err, f.Marks)
	}
}

func TestDirectoryAllocatesNothingPerRow(t *testing.T) {
	for format, row := range map[string]string{"lines": "some text\n", "csv": "1,\"a \"\"b\"\"\",\xe9\n"} {
		f := newDirectory(t, "format", format, "add.headers", "true", "encoding", map[string]string{"lines": "auto", "csv": "windows-1252"}[format])
		f.add("in", "a,b,c\n"+strings.Repeat(row, 100_000))
		var batch countingBatch
		if n := testing.AllocsPerRun(2, func() { check(t, f.tasks[0].Poll(t.Context(), &batch)) }); n > 50 || batch.records < 40_000 {
			t.Errorf("%s: %v allocations for a third of %d records", format, n, batch.records)
		}
	}
}

// FuzzSplitRow compares the splitter with the standard library, on what that accepts.
func FuzzSplitRow(f *testing.F) {
	f.Add("a,\"b\n\"\"c\",,\"\"\nnext")
	f.Fuzz(func(t *testing.T, text string) {
		var s rowSplitter
		end, err := s.split([]byte(text), ',', true)
		want, strictErr := csv.NewReader(strings.NewReader(text)).Read()
		if strictErr != nil || strings.Contains(text, "\r") || text[0] == '\n' {
			return
		}
		if err != nil || end > len(text) || fmt.Sprintf("%q", s.fields) != fmt.Sprintf("%q", want) {
			t.Errorf("got %q, %v; want %q", s.fields, err, want)
		}
	})
}

// FuzzReadInPieces checks that the records do not depend on when the file is read.
func FuzzReadInPieces(f *testing.F) {
	f.Add("sep=;\r\na;b\r\n1;\"x\r\ny\"\r\n;\r\n\"3", uint8(17), uint8(1))
	f.Add(wide("\uFEFF{}\r\n\"😀\"\r\n", binary.LittleEndian), uint8(15), uint8(2))
	f.Add("one\r\n\x00\x00a line that is longer than the limit allows\r\n\r\n\xe9", uint8(44), uint8(0))
	f.Fuzz(func(t *testing.T, text string, cut, format uint8) {
		config := []string{"format", []string{"lines", "csv", "jsonl"}[format%3], "max.line.bytes", "32"}
		at := min(int(cut), len(text))
		whole, rejected := readFile(t, []string{text}, config...)
		if slices.ContainsFunc(whole, func(s string) bool { return !utf8.ValidString(s) }) {
			t.Errorf("invalid UTF-8 in %q", whole)
		}
		// What is wrong with a whole file may show only after its first rows.
		if len(rejected) > 0 && strings.Contains(rejected[0], ": the file ") {
			return
		}
		if parts, _ := readFile(t, []string{text[:at], text[at:]}, config...); !slices.Equal(whole, parts) {
			t.Errorf("at once %q, in pieces %q", whole, parts)
		}
	})
}
