package apiv2

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
)

const (
	eventStream = "text/event-stream"
	// keepAliveInterval is how often an idle stream sends a comment, and looks for new partitions.
	keepAliveInterval = 15 * time.Second
	// maxStreamPartitions keeps an event's id within the limit for request headers.
	maxStreamPartitions = 1000
)

// tail is a stream of a topic's records. An event's id lists the next offset of every partition,
// so the id of the last event received is all that a client needs to resume.
type tail struct {
	*API
	topic    string
	formats  [2]backend.Format
	consumer *client.Consumer
	next     []int64
	stream   httpd.Stream
	buf      []byte
}

func (a *API) streamEvents(r *httpd.Request) (_ any, err error) {
	r.ContentType = "application/json" // of an error
	if !strings.Contains(r.Header.Get("Accept"), eventStream) {
		return nil, httpd.Errorf(406, "The response never ends, so the request must have the header Accept: %s.", eventStream)
	}
	t := &tail{API: a, topic: r.PathValue("topic")}
	var keyErr, valueErr error
	t.formats[1], valueErr = backend.ParseFormat(cmp.Or(r.Query("format"), string(backend.Binary)))
	t.formats[0], keyErr = backend.ParseFormat(cmp.Or(r.Query("key_format"), string(t.formats[1])))
	if err := cmp.Or(valueErr, keyErr); err != nil {
		return nil, httpd.Errorf(400, "Invalid query: %v.", err)
	}
	t.next, err = parseEventID(r.Header.Get("Last-Event-ID"))
	if err != nil {
		return nil, err
	}
	from := cmp.Or(r.Query("from"), "latest")
	if from != "latest" && from != "earliest" {
		return nil, httpd.Errorf(400, "Invalid query: from must be latest or earliest.")
	}
	t.consumer, err = a.openConsumer(client.Properties{"auto.offset.reset": "earliest"})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(r.Stopping(), cancel)()
	defer func() { _ = a.closeConsumer(context.Background(), t.consumer) }() // without a group there is nothing to lose
	if err := t.assign(ctx, from == "latest" && t.next == nil, true); err != nil {
		return nil, err
	}
	t.stream, err = r.Stream(eventStream)
	if err == nil {
		t.run(ctx)
	}
	return nil, nil
}

func parseEventID(id string) (next []int64, err error) {
	for text := range strings.FieldsFuncSeq(id, func(c rune) bool { return c == ',' }) {
		offset, err := strconv.ParseUint(text, 10, 63)
		if err != nil {
			return nil, httpd.Errorf(400, "The Last-Event-ID is not one that this stream has sent.")
		}
		next = append(next, int64(offset))
	}
	return next, nil
}

// assign reads all partitions. One without a known offset starts at its end or at its beginning.
func (t *tail) assign(ctx context.Context, atEnd, first bool) error {
	topic, err := t.Topic(ctx, t.topic)
	switch n := len(topic.Partitions); {
	case err != nil:
		return err
	case n > maxStreamPartitions:
		return httpd.Errorf(422, "An event stream supports at most %d partitions.", maxStreamPartitions)
	case n < len(t.next):
		return httpd.Errorf(400, "The Last-Event-ID has more partitions than the topic.")
	case n == len(t.next) && !first:
		return nil
	}
	partitions := make([]client.TopicPartition, len(topic.Partitions))
	for i, p := range topic.Partitions {
		partitions[i] = p.TopicPartition
	}
	bounds := t.consumer.BeginningOffsets
	if atEnd {
		bounds = t.consumer.EndOffsets
	}
	if fresh := partitions[len(t.next):]; len(fresh) > 0 {
		starts, err := bounds(ctx, fresh...)
		if err != nil {
			return err
		}
		for _, p := range fresh {
			t.next = append(t.next, starts[p])
		}
	}
	err = t.consumer.Assign(partitions...)
	for i, p := range partitions {
		err = errors.Join(err, t.consumer.Seek(p, t.next[i]))
	}
	return err
}

// run sends events until the client leaves, the server stops, the caller is revoked or Kafka fails. The client then
// reconnects with the last id.
func (t *tail) run(ctx context.Context) {
	t.appendID() // lets a client resume that has received no record yet
	for checked := time.Now(); t.flush() == nil; {
		polling, cancel := context.WithDeadline(ctx, checked.Add(keepAliveInterval))
		records, err := t.consumer.Poll(polling)
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			t.buf = append(t.buf, ":\n\n"...)
			checked = time.Now()
			err = t.assign(ctx, false, false)
		}
		for r := range records.All() {
			if err == nil {
				err = t.appendEvent(ctx, r)
			}
		}
		if revoked := backend.Revocation(ctx); revoked != nil {
			err = revoked
		} else if ctx.Err() != nil {
			return
		}
		if err != nil {
			t.appendError(err)
			t.buf = append(t.buf, '\n')
			_ = t.flush() // the stream ends either way
			return
		}
	}
}

// appendEvent adds a record's event. One that cannot be converted becomes an event of the type
// "failure", and the stream goes on, unless its schema could not be fetched.
func (t *tail) appendEvent(ctx context.Context, r *client.Record) error {
	event, err := t.appendRecord(ctx, append(t.buf, "data: "...), t.formats, r)
	switch {
	case registryclient.IsLookupFailure(err):
		return err
	case err != nil:
		t.appendError(err)
	default:
		t.buf = append(strconv.AppendInt(append(event, `,"timestamp":`...), r.Timestamp.UnixMilli(), 10), "}\n"...)
	}
	t.next[r.Partition] = r.Offset + 1
	t.appendID()
	if len(t.buf) > 64<<10 {
		return t.flush()
	}
	return nil
}

func (t *tail) appendError(err error) {
	encoded, _ := httpd.EncodeJSON(backend.Translate(err, codeTopicNotFound)) // a number and a string always encode
	t.buf = append(append(append(t.buf, "event: failure\ndata: "...), encoded...), '\n')
}

// appendID ends an event.
func (t *tail) appendID() {
	t.buf = append(t.buf, "id: "...)
	for _, offset := range t.next {
		t.buf = append(strconv.AppendInt(t.buf, offset, 10), ',')
	}
	t.buf = append(t.buf[:len(t.buf)-1], "\n\n"...)
}

func (t *tail) flush() error {
	_, err := t.stream.Write(t.buf)
	t.buf = t.buf[:0]
	return errors.Join(err, t.stream.Flush())
}
