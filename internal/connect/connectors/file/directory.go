package file

import (
	"context"
	"errors"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/textfile"
	"barnabas/internal/connect/convert/codec"
)

type directoryConnector struct {
	directory, topic, format, encodingName string
	include, exclude                       []string
	scanInterval, quiet, retention         time.Duration
	maxFiles, maxLine                      int
	addHeaders                             bool
	files

	delimiter           string
	columns             []string
	skipLines           int
	hasHeader, padShort bool
	// trustHeader is set if the configuration says where the header is or what it holds.
	trustHeader bool
	// idleKeys holds the keys of CSV that are set with another format.
	idleKeys []string
}

func (c *directoryConnector) Define(k *connect.Keys) {
	c.limits.DefinePath(k, &c.directory, "directory", "Directory whose files are read and followed. Subdirectories are not.").Required()
	k.String(&c.topic, "topic", "", "Topic that receives the records.").Required()
	k.String(&c.format, "format", "lines", "lines makes a string of each line, csv a struct of each row, and jsonl a value without a schema of each line.").OneOf("lines", "csv", "jsonl").Importance("HIGH")
	k.List(&c.include, "file.pattern", "*", "Names of the files to read, with the wildcards *, ? and [a-z], in any case.").Importance("HIGH").Check(checkPatterns)
	k.List(&c.exclude, "file.exclude", ".*,~$*,*~,*.tmp,*.part,*.gz,*.zst,*.xz,*.bz2", "Names of the files not to read, written as in file.pattern.").Check(checkPatterns)
	k.String(&c.encodingName, "encoding", "auto", "Encoding of the files that have no byte-order mark; auto means UTF-8. A line that is invalid in it is a bad record.").
		OneOf(append([]string{"auto"}, textfile.EncodingNames()...)...)
	k.Millis(&c.quiet, "file.quiet.ms", time.Minute, "How long a file must stay unchanged before a last line without a line ending is read. 0 suits files that are complete when they appear; -1 means never.").Min(-1)
	k.Bool(&c.addHeaders, "add.headers", false, "Whether each record gets the headers file.name and file.line.")
	k.Millis(&c.scanInterval, "scan.interval.ms", time.Second, "Time between two looks at the directory.").Min(1).Importance("LOW")
	k.Millis(&c.retention, "offset.retention.ms", time.Hour, "How long the offset of a file is kept after the file has gone.").Min(0).Importance("LOW")
	k.Int(&c.maxFiles, "max.files", 100_000, "Greatest number of entries in the directory. With more the task reports an error.").Min(1).Importance("LOW")
	k.Int(&c.maxLine, "max.line.bytes", 1<<20, "Length of the longest line or row. A longer one is a bad record under errors.tolerance.").Min(1).Max(lineLimit).Importance("LOW")
	k.Group("CSV")
	k.String(&c.delimiter, "csv.delimiter", "auto", "One ASCII character, or tab. auto obeys a line sep= and otherwise chooses among comma, semicolon, tab and |.")
	k.Bool(&c.hasHeader, "csv.header", true, "Whether the first row names the columns.")
	k.List(&c.columns, "csv.columns", "", "Names of the columns, which replace those of the header.")
	k.Int(&c.skipLines, "csv.skip.lines", 0, "Number of lines to skip at the start of each file, such as a title. Unless it is set, a file whose header looks like a title is refused.").Min(0)
	k.Bool(&c.padShort, "csv.pad.short.rows", false, "Whether a row with too few fields is filled with nulls. Otherwise it is a bad record.")
	k.Validate(func() error { return c.validateCSV(k) })
	k.Validate(checkPlatform)
}

func checkPlatform() error {
	if runtime.GOOS == "windows" {
		return connect.Invalid("directory", "this connector identifies files by their inodes, which Windows lacks; run the worker in WSL or in the container image")
	}
	return nil
}

func checkPatterns(text string) error {
	for pattern := range strings.SplitSeq(text, ",") {
		if _, err := filepath.Match(pattern, ""); err != nil || strings.Contains(pattern, "/") {
			return errors.New("each item must be a file name with the wildcards *, ? and [a-z], and no directory")
		}
	}
	return nil
}

func (c *directoryConnector) validateCSV(k *connect.Keys) error {
	if c.format != "csv" {
		c.hasHeader = false
		c.skipLines = 0
		c.columns = nil
		for _, key := range []string{"csv.delimiter", "csv.header", "csv.columns", "csv.skip.lines", "csv.pad.short.rows"} {
			if _, set := k.Lookup(key); set {
				c.idleKeys = append(c.idleKeys, key)
			}
		}
		return nil
	}
	_, c.trustHeader = k.Lookup("csv.skip.lines")
	c.trustHeader = c.trustHeader || len(c.columns) > 0
	if written, _ := k.Lookup("csv.delimiter"); written == "\t" || written == " " {
		c.delimiter = written
	} else if strings.EqualFold(c.delimiter, "tab") || c.delimiter == `\t` {
		c.delimiter = "\t"
	}
	if c.delimiter != "auto" && (len(c.delimiter) != 1 || c.delimiter == `"`) {
		return connect.Invalid("csv.delimiter", "it must be auto, tab, or one ASCII character that is not a quote")
	}
	return nil
}

// selects reports whether a file is to be read from its start.
func (c *directoryConnector) selects(name string) bool {
	matches := func(pattern string) bool {
		ok, _ := filepath.Match(strings.ToLower(pattern), strings.ToLower(name)) // Define has checked the patterns
		return ok
	}
	return slices.ContainsFunc(c.include, matches) && !slices.ContainsFunc(c.exclude, matches)
}

func (c *directoryConnector) ExactlyOnce() bool { return true }

// Plan gives all tasks the same configuration. Each finds its files by invariant 2.
func (c *directoryConnector) Plan(_ context.Context, maxTasks int) (connect.Plan, error) {
	return connect.Plan{Tasks: slices.Repeat([]map[string]string{{}}, maxTasks)}, nil
}

func (c *directoryConnector) OpenSource(_ context.Context, task connect.SourceTask) (connect.Source, error) {
	s := &directorySource{directoryConnector: c, task: task, now: time.Now, files: map[fileID]*listedFile{}, losses: 1}
	if len(c.idleKeys) > 0 {
		task.WarnOnce("keys have no effect without format=csv", "keys", c.idleKeys)
	}
	s.reader.buffer = make([]byte, windowSize)
	s.reader.json.Changes = &codec.Changes{Warn: func(codec.Change, string) {}, Count: s.reader.noteChange}
	s.reader.schemas = map[string]*connect.Schema{}
	for _, partition := range task.CommittedPartitions() {
		offset := task.Committed(partition)
		if offset == nil {
			continue
		}
		cursor, err := parseCursor(partition, offset)
		if err != nil {
			return nil, connect.Fatal(err)
		}
		if s.owns(cursor.signature) {
			s.lost = append(s.lost, cursor)
		}
	}
	return s, nil
}

type directorySource struct {
	*directoryConnector
	task connect.SourceTask
	now  func() time.Time

	files map[fileID]*listedFile
	// lost holds the cursors that have no file, and losses counts how often one was added.
	lost   []*cursor
	losses int
	// queue holds the files with something to read, the least recently modified first.
	queue   []*listedFile
	scanned time.Time
	reader  readBuffers
}

func (s *directorySource) owns(signature uint32) bool {
	id, count := s.task.ID()
	return int(signature%uint32(count)) == id
}

func (s *directorySource) Poll(ctx context.Context, batch connect.Batch) error {
	wait := s.scanInterval - s.now().Sub(s.scanned)
	if wait > 0 && len(s.queue) == 0 {
		retry.Sleep(ctx, min(wait, 500*time.Millisecond))
		return nil
	}
	if wait <= 0 {
		if err := s.scan(ctx, batch); err != nil {
			return err
		}
		s.scanned = s.now()
	}
	if len(s.queue) == 0 {
		return nil
	}
	more, err := s.read(ctx, batch, s.queue[0])
	if !more {
		s.queue[0].layout = nil
		s.queue = s.queue[1:]
	}
	return err
}

func (s *directorySource) Close() error { return nil }
