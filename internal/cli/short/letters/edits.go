package letters

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"

	"barnabas/client"
	"barnabas/internal/base/textfile"
	"barnabas/internal/cli/short"
	"barnabas/internal/clientkit/deadletters"
	"barnabas/internal/clientkit/recordline"
	"barnabas/internal/clientkit/topicfit"
	"barnabas/internal/formats/registryclient"
)

// maxEditBytes limits the file of --edits.
const maxEditBytes = 512 << 20

type position struct {
	partition int32
	offset    int64
}

// edit is a line of --edits.
type edit struct {
	number int
	text   []byte
	// timestamp, if not nil, tells the letter from another at its offset.
	timestamp *int64
	found     bool
}

type edits map[position]*edit

func readEdits(c *short.Call) (edits, error) {
	text, err := readFile(c, c.Get("edits"))
	if err != nil {
		return nil, short.WithExit(short.ExitUsage, fmt.Errorf("--edits: %w", err))
	}
	all := edits{}
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if err := all.add(c.Args[0], number, bytes.TrimSpace(line)); err != nil {
			return nil, fmt.Errorf("nothing was returned: line %d: %w", number, err)
		}
	}
	return all, nil
}

func readFile(c *short.Call, name string) ([]byte, error) {
	input := c.Stdin
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer func() { _ = file.Close() }() // it was only read
		input = file
	}
	data, err := io.ReadAll(io.LimitReader(input, maxEditBytes+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxEditBytes {
		return nil, fmt.Errorf("it has more than %d MiB", maxEditBytes>>20)
	}
	return textfile.Decode(data)
}

func (all edits) add(topic string, number int, text []byte) error {
	if len(text) == 0 {
		return nil
	}
	var line struct {
		Topic             string
		Partition         *int32
		Offset, Timestamp *int64
	}
	if err := json.Unmarshal(text, &line); err != nil {
		return fmt.Errorf("it is not a record on one line, as jq -c writes it: %w", err)
	}
	if line.Topic != topic || line.Partition == nil || line.Offset == nil {
		return fmt.Errorf("it must keep the topic, partition and offset of its letter in %s", topic)
	}
	at := position{partition: *line.Partition, offset: *line.Offset}
	if other := all[at]; other != nil {
		return fmt.Errorf("line %d has the same letter", other.number)
	}
	all[at] = &edit{number: number, text: text, timestamp: line.Timestamp}
	return nil
}

// match reports whether a line is about a letter, and notes that.
func (all edits) match(letter *client.Record) bool {
	e := all[position{partition: letter.Partition, offset: letter.Offset}]
	if e == nil || (e.timestamp != nil && *e.timestamp != letter.Timestamp.UnixMilli()) {
		return false
	}
	e.found = true
	return true
}

func (all edits) checkFound(topic string) error {
	var first *edit
	for _, e := range all {
		if !e.found && (first == nil || e.number < first.number) {
			first = e
		}
	}
	if first != nil {
		return short.NotFoundf("nothing was returned: line %d: %s has no letter with that partition, offset and timestamp", first.number, topic)
	}
	return nil
}

// apply gives each letter its edit, encoded for its origin.
func (all edits) apply(c *short.Call, clients deadletters.Clients, letters []deadletters.Letter) error {
	if all == nil {
		return nil
	}
	definitions, err := recordline.ReadDefinitions(c.All("proto"))
	if err != nil {
		return short.WithExit(short.ExitUsage, fmt.Errorf("--proto: %w", err))
	}
	encoders := map[string]*encoder{}
	for i, letter := range letters {
		origin := deadletters.OriginTopic(letter.Record)
		if origin == "" {
			continue // the plan refuses it
		}
		if encoders[origin] == nil {
			recent, _ := topicfit.ReadSample(c.Context, clients.Conn.Engine, origin)
			encoders[origin] = &encoder{
				reader:  &recordline.Reader{Topic: origin, Registry: clients.Registry, Definitions: definitions},
				schemas: topicfit.ReadSchemas(c.Context, clients.Registry, origin, recent),
			}
		}
		e := all[position{partition: letter.Record.Partition, offset: letter.Record.Offset}]
		record, err := encoders[origin].encode(c, e.text)
		if err != nil {
			return fmt.Errorf("nothing was returned: line %d, for %s: %w", e.number, origin, err)
		}
		letters[i].Edit = &record
	}
	return nil
}

// encoder encodes lines for one origin.
type encoder struct {
	reader  *recordline.Reader
	schemas topicfit.Schemas
}

// encode uses the schemas that a line names, and the origin's where it names none.
func (e *encoder) encode(c *short.Call, line []byte) (client.ProducerRecord, error) {
	e.reader.Key.Schema = recordline.Auto
	e.reader.Value.Schema = cmp.Or(c.Get("schema"), recordline.Auto)
	record, err := e.reader.Record(c.Context, line)
	if err != nil || e.reader.Registry == nil {
		return record, err
	}
	if e.schemas.Key.IsMissingFrom(registryclient.Place{Key: true, Headers: record.Headers}, record.Key) {
		e.reader.Key.Schema = choiceOf(e.schemas.Key)
	}
	if e.reader.Value.Schema == recordline.Auto && e.schemas.Value.IsMissingFrom(registryclient.Place{Headers: record.Headers}, record.Value) {
		e.reader.Value.Schema = choiceOf(e.schemas.Value)
	}
	return e.reader.Record(c.Context, line)
}

func choiceOf(schema topicfit.Schema) string {
	if schema.Recent.ID != 0 {
		return strconv.Itoa(int(schema.Recent.ID))
	}
	return recordline.Latest
}
