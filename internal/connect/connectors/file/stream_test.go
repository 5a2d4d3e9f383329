package file

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func appendFile(t testing.TB, path, text string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	check(t, err)
	_, err = f.WriteString(text)
	check(t, errors.Join(err, f.Close()))
}

// streamFixture is a FileStream source with its worker.
type streamFixture struct {
	*testing.T
	connectortest.Source
	path   string
	source connect.Source
	seen   int
}

func newStream(t *testing.T) *streamFixture {
	return &streamFixture{T: t, path: filepath.Join(t.TempDir(), "in.txt")}
}

func (f *streamFixture) start() {
	config := map[string]string{"file": f.path, "topic": "lines", "batch.size": "2", "max.line.bytes": "100000"}
	source, err := f.Open(f.Context(), connectortest.New[connect.SourceConnector](f.T, Plugins(), "FileStreamSourceConnector", config))
	check(f.T, err)
	f.source = source
	f.Cleanup(func() { check(f.T, source.Close()) })
}

// expect polls until nothing more happens, and checks the new lines and the offset.
func (f *streamFixture) expect(position int64, want ...string) {
	f.Helper()
	for marks := -1; marks < len(f.Marks); {
		marks = len(f.Marks)
		check(f.T, f.Poll(f.Context(), f.source))
	}
	var got []string
	for _, r := range f.Records[f.seen:] {
		if r.Topic != "lines" || r.Value.Schema() != connect.Primitive(connect.String, false) || r.Timestamp.IsZero() {
			f.Fatalf("record %+v", r)
		}
		got = append(got, r.Value.Text())
	}
	f.seen = len(f.Records)
	f.Commit()
	stored, _ := f.Committed(connect.Position{"filename": f.path})["position"].(int64)
	if !slices.Equal(got, want) || stored != position {
		f.Fatalf("got %.80q at %d, want %.80q at %d", got, stored, want, position)
	}
}

func TestStreamSourceFollowsAndResumesByBytes(t *testing.T) {
	t.Parallel()
	f := newStream(t)
	f.Tolerate = true
	f.start()
	f.expect(0)
	appendFile(t, f.path, "a\nb\r\n\nc\rd\r")
	f.expect(8, "a", "b", "", "c")
	appendFile(t, f.path, "\né😀\nx\xff\xe2\x82y\npart")
	f.expect(24, "d", "é😀")
	f.start()
	appendFile(t, f.path, "ial\n")
	f.expect(32, "partial")
	if len(f.Rejected) != 1 || !strings.Contains(f.Rejected[0].Cause.Error(), "the line at byte 18 is not valid UTF-8") {
		t.Errorf("the rejections are %v, want the line that is not UTF-8", f.Rejected)
	}
}

func TestStreamSourceReportsAMissingFileUntilItAppears(t *testing.T) {
	f := newStream(t)
	f.start()
	f.expect(0)
	if want := "the file " + f.path + " does not exist; waiting for it"; f.Notice() != want {
		t.Errorf("the notice is %q", f.Notice())
	}
	appendFile(t, f.path, "a\n")
	f.expect(2, "a")
	if f.Notice() != "" {
		t.Errorf("the notice %q has stayed", f.Notice())
	}
}

func TestStreamSourceSkipsAByteOrderMark(t *testing.T) {
	t.Parallel()
	f := newStream(t)
	f.start()
	appendFile(t, f.path, "\uFEFFa\r\nb\r\n")
	f.expect(9, "a", "b")
}

func TestStreamSourceTakesOverApachesOffsets(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		text     string
		position int64
		want     []string
	}{
		{"one\ntwo\n", 4, []string{"two"}},
		{"one\ntwo\n", 5, []string{"wo"}},
		{"é\nüü\nnew\n", 5, []string{"üü", "new"}}, // five characters are eight bytes
		{"short\n", 99, []string{"short"}},
	} {
		f := newStream(t)
		appendFile(t, f.path, c.text)
		f.SetOffset(connect.Position{"filename": f.path}, connect.Position{"position": c.position})
		f.start()
		f.expect(int64(len(c.text)), c.want...)
	}
}

func TestStreamSourceRejectsLongLines(t *testing.T) {
	t.Parallel()
	f := newStream(t)
	longest := strings.Repeat("x", 100000)
	text := longest + "\r\n" + longest + "y\n" + strings.Repeat(longest, 20) + "\r\nlast\n"
	appendFile(t, f.path, text)
	f.start()
	if err := f.Poll(t.Context(), f.source); err == nil || !strings.Contains(err.Error(), "byte 100002 is longer than max.line.bytes") || len(f.Marks) > 0 {
		t.Fatalf("error %v, marks %v", err, f.Marks)
	}
	f.Tolerate = true
	f.Records = nil
	f.start()
	f.expect(int64(len(text)), longest, "last")
	if size := len(f.source.(*streamSource).buffer); len(f.Rejected) != 2 || size > 4*len(longest) {
		t.Errorf("%d lines rejected, with a buffer of %d bytes", len(f.Rejected), size)
	}
}

func TestStreamSourceFollowsRotation(t *testing.T) {
	t.Parallel()
	f := newStream(t)
	appendFile(t, f.path, "first\n")
	f.start()
	f.expect(6, "first")
	check(t, os.WriteFile(f.path, []byte("cut\n"), 0o600))
	f.expect(4, "cut")
	check(t, os.Rename(f.path, f.path+".1"))
	appendFile(t, f.path+".1", "late\n")
	appendFile(t, f.path, "a new and longer file\n")
	f.expect(22, "late", "a new and longer file")
	appendFile(t, f.path+".tmp", "a new and longer file\nedited\n")
	check(t, os.Rename(f.path+".tmp", f.path))
	f.expect(29, "edited")
	appendFile(t, f.path, "unfinished")
	f.expect(29)
	check(t, os.WriteFile(f.path, []byte("cut\n"), 0o600))
	f.expect(4, "cut")
	if len(f.Dropped) != 1 {
		t.Errorf("the dropped records are %v, want the unfinished line", f.Dropped)
	}
}

func TestStreamSourceReadsAPipeWithoutOffsets(t *testing.T) {
	t.Parallel()
	var worker connectortest.Source
	c := connectortest.New[connect.SourceConnector](t, Plugins(), "FileStreamSourceConnector", map[string]string{"topic": "t"}).(*streamSourceConnector)
	source := &streamSource{streamSourceConnector: c, buffer: make([]byte, 16), input: readInBackground(t.Context(), strings.NewReader(strings.Repeat("line\n", 40000)))}
	check(t, worker.PollUntil(t.Context(), source, func() bool { return len(worker.Records) == 40000 }))
	if c.ExactlyOnce() || len(worker.Marks) > 0 || slices.ContainsFunc(worker.Records, func(r connect.Record) bool { return r.Value.Text() != "line" }) {
		t.Errorf("exactly-once %v, %d marks, or a wrong line", c.ExactlyOnce(), len(worker.Marks))
	}
}

// countingBatch counts records and keeps nothing.
type countingBatch struct {
	connect.Batch
	records int
}

func (b *countingBatch) Add(*connect.Record) error        { b.records++; return nil }
func (b *countingBatch) Mark(_, _ connect.Position) error { return nil }

func TestStreamSourceAllocatesNothingPerLine(t *testing.T) {
	f := newStream(t)
	appendFile(t, f.path, strings.Repeat("a line of a log file, with some text\n", 20000))
	f.start()
	f.source.(*streamSource).batchSize = 2000
	var batch countingBatch
	if n := testing.AllocsPerRun(9, func() { check(t, f.source.Poll(context.Background(), &batch)) }); n > 5 || batch.records != 20000 {
		t.Errorf("%v allocations for each 2000 of %d lines", n, batch.records)
	}
}

func TestStreamSinkAppendsLines(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out.txt")
	appendFile(t, path, "torn")
	partition := client.TopicPartition{Topic: "t"}
	worker := connectortest.Sink{Assigned: []client.TopicPartition{partition}}
	sink, err := worker.Open(t.Context(), connectortest.New[connect.SinkConnector](t, Plugins(), "FileStreamSinkConnector", map[string]string{"file": path}))
	check(t, err)
	row := connect.MustSchema(connect.SchemaSpec{Type: connect.Struct, Fields: []connect.Field{{Name: "id", Schema: connect.Primitive(connect.Int32, false)}}})
	for i, v := range []connect.Value{connect.StringValue("é"), {}, connect.BytesValue([]byte("raw")), connect.StructValue(row, []connect.Value{connect.Int32Value(7)})} {
		check(t, worker.Put(t.Context(), sink, connectortest.Record("t", 0, int64(i), connect.Value{}, v)))
	}
	check(t, worker.Stop(t.Context(), sink))
	if got, err := os.ReadFile(path); string(got) != "torn\né\nnull\nraw\nStruct{id=7}\n" || worker.Offsets[partition].Offset != 4 {
		t.Errorf("file %q, %v; offsets %v", got, err, worker.Offsets)
	}
}

func TestStreamSinkWritesOnlyWhileItOwnsItsPartitions(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out.txt")
	appendFile(t, path, "torn")
	var worker connectortest.Sink
	sink, err := worker.Open(t.Context(), connectortest.New[connect.SinkConnector](t, Plugins(), "FileStreamSinkConnector", map[string]string{"file": path}))
	check(t, err)
	records := []connect.Record{connectortest.Record("t", 0, 0, connect.Value{}, connect.StringValue("x"))}
	worker.Lost.Store(true)
	if err := sink.Put(t.Context(), records); !errors.Is(err, connectortest.ErrLost) {
		t.Errorf("Put returned %v", err)
	}
	worker.Lost.Store(false)
	check(t, errors.Join(sink.Put(t.Context(), records), sink.Close()))
	if got, err := os.ReadFile(path); string(got) != "torn\nx\n" {
		t.Errorf("the file has %q, %v", got, err)
	}
}

func TestStreamSinkReportsAFullDisk(t *testing.T) {
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip("needs /dev/full")
	}
	var worker connectortest.Sink
	sink, err := worker.Open(t.Context(), connectortest.New[connect.SinkConnector](t, Plugins(), "FileStreamSinkConnector", map[string]string{"file": "/dev/full"}))
	check(t, err)
	if err := worker.Put(t.Context(), sink, connectortest.Record("t", 0, 0, connect.Value{}, connect.StringValue("x"))); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v", err)
	}
	check(t, sink.Close())
}
