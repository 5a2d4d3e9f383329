package apiv3

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"barnabas/client"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
)

const (
	// maxInFlight bounds the records of a stream whose reports have not been written.
	maxInFlight = 1000
	// maxEntries bounds the records of a batch.
	maxEntries = 10_000
	// recordBytes is the memory of a record in flight, beside its key and value.
	recordBytes = 800
	// acceptTimeout bounds the wait for room in the producer's buffer, for a whole batch.
	acceptTimeout = 30 * time.Second
)

// written describes a record that Kafka has acknowledged.
type written struct {
	ClusterID string `json:"cluster_id"`
	partitionKey
	Offset    int64       `json:"offset"`
	Timestamp string      `json:"timestamp"`
	Key       *dataReport `json:"key,omitempty"`
	Value     *dataReport `json:"value,omitempty"`
}

// produceReport is the outcome of one record in a stream. Its code is 200 if written is set.
type produceReport struct {
	Code    int    `json:"error_code" openapi:"required"`
	Message string `json:"message,omitempty"`
	*written
}

type batchRequest struct {
	Entries []struct {
		ID string `json:"id" openapi:"required"`
		produceRequest
	} `json:"entries" openapi:"required" member:"content"`
}

var (
	batchBody = backend.BodyOf[batchRequest](backend.CodeUnknownMember)
	// In a stream, Confluent's proxy reports an unknown member like any malformed record.
	streamedBody = backend.BodyOf[produceRequest](400)
)

type batchSuccess struct {
	ID string `json:"id"`
	written
}

type batchFailure struct {
	ID string `json:"id"`
	httpd.Error
}

type batchResponse struct {
	Successes []batchSuccess `json:"successes"`
	Failures  []batchFailure `json:"failures"`
}

func (c call) send(ctx context.Context, d *delivery) {
	if d.err != nil {
		close(d.done)
		return
	}
	c.Producer.Send(ctx, d.record, func(m client.RecordMetadata, err error) {
		if err != nil {
			c.NoteFailure(&d.record, err)
		}
		d.record = client.ProducerRecord{}
		d.result = m
		d.err = err
		close(d.done)
	})
}

// report waits for a record's outcome.
func (c call) report(ctx context.Context, d *delivery) (produceReport, error) {
	select {
	case <-d.done:
	case <-ctx.Done():
		return produceReport{}, ctx.Err()
	}
	if d.err != nil {
		failure := backend.Translate(d.err, codeTopicNotFound)
		return produceReport{Code: failure.Code, Message: failure.Message}, nil
	}
	return produceReport{Code: 200, written: &written{
		ClusterID:    c.cluster,
		partitionKey: partitionKey(d.result.TopicPartition),
		Offset:       d.result.Offset,
		Timestamp:    d.result.Timestamp.UTC().Format("2006-01-02T15:04:05.000Z"),
		Key:          d.key,
		Value:        d.value,
	}}, nil
}

func (c call) produceBatch() (any, error) {
	body, err := c.ReadBody()
	var ids []string
	var deliveries []*delivery
	if err == nil {
		err = batchBody.WithTree(c.Request, body, func(tree jsontree.Value) (err error) {
			// This can create the topic, which a refused body must not.
			if _, err := c.Target(c.Context(), c.PathValue("topic_name"), 0); err != nil {
				return err
			}
			ids, deliveries, err = c.encodeEntries(tree.Get("entries"))
			return err
		})
	}
	if err != nil {
		return nil, err
	}
	reports, err := c.deliver(deliveries)
	if err != nil {
		return nil, err
	}
	response := batchResponse{Successes: []batchSuccess{}, Failures: []batchFailure{}}
	for i, report := range reports {
		if report.written != nil {
			response.Successes = append(response.Successes, batchSuccess{ID: ids[i], written: *report.written})
		} else {
			response.Failures = append(response.Failures, batchFailure{ID: ids[i], Code: report.Code, Message: report.Message})
		}
	}
	return response, nil
}

func (c call) encodeEntries(entries jsontree.Value) (ids []string, deliveries []*delivery, err error) {
	const codeInvalidBatch = 42208
	if entries.Kind() != jsontree.Array || entries.Len() == 0 || entries.Len() > maxEntries {
		return nil, nil, httpd.Errorf(codeInvalidBatch, "The request must have 1 to %d entries.", maxEntries)
	}
	if err := c.Reserve(int64(entries.Len()) * recordBytes); err != nil {
		return nil, nil, err
	}
	seen := map[string]bool{}
	for i, entry := range entries.Items() {
		id, _ := backend.Text(entry, "id") // anything but a string gives ""
		if id == "" || seen[id] {
			return nil, nil, httpd.Errorf(codeInvalidBatch, "Entry %d needs an id that is a string and unique in the batch.", i)
		}
		ids = append(ids, id)
		seen[id] = true
	}
	var encoder backend.Encoder
	for _, entry := range entries.Items() {
		deliveries = append(deliveries, c.encode(&encoder, entry))
	}
	return ids, deliveries, nil
}

// encodeText reads a record that a splitter has returned with err.
func (c call) encodeText(encoder *backend.Encoder, text []byte, err error) *delivery {
	d := &delivery{done: make(chan struct{})}
	if err == nil {
		err = streamedBody.WithTree(c.Request, text, func(tree jsontree.Value) error {
			d = c.encode(encoder, tree)
			return d.err
		})
	}
	d.err = err
	return d
}

// produceStream reads records and writes their reports at the same time, in the same order.
func (c call) produceStream(body *httpd.HeldBody) error {
	if c.Stopping().Err() != nil { // the stream would have status 200 and no report
		return httpd.Errorf(503, "The proxy is stopping, and has written no record of this request.")
	}
	stream, err := body.Stream(contentType)
	if err != nil {
		return err
	}
	// The request's own context also ends when a read times out, and reports are still due then.
	ctx, cancel := context.WithCancel(context.WithoutCancel(c.Context()))
	defer cancel()
	defer context.AfterFunc(c.Context(), func() {
		if backend.Revocation(c.Context()) != nil {
			stream.InterruptRead()
		}
	})()
	deliveries := make(chan *delivery, maxInFlight)
	var reporting sync.WaitGroup
	reporting.Go(func() {
		defer cancel()
		c.writeReports(ctx, stream, deliveries)
	})
	defer reporting.Wait()
	defer close(deliveries)
	var encoder backend.Encoder
	records := &splitter{request: c.Request, in: bufio.NewReader(body)}
	for more := true; more && c.Stopping().Err() == nil; {
		text, err := records.next()
		err = cmp.Or(backend.Revocation(c.Context()), err)
		if errors.Is(err, io.EOF) {
			break
		}
		more = err == nil
		d := c.encodeText(&encoder, text, err)
		c.send(ctx, d)
		select {
		case deliveries <- d:
		case <-ctx.Done():
			more = false
		}
	}
	return nil
}

// writeReports returns when all reports are written or the client is gone.
func (c call) writeReports(ctx context.Context, stream httpd.Stream, deliveries <-chan *delivery) {
	for d := range deliveries {
		select {
		case <-d.done:
		default:
			if stream.Flush() != nil {
				return
			}
		}
		report, err := c.report(ctx, d)
		encoded, encodeErr := httpd.EncodeJSON(report)
		err = errors.Join(err, encodeErr)
		if err == nil {
			_, err = stream.Write(append(encoded, "\r\n"...))
		}
		if err != nil || (len(deliveries) == 0 && stream.Flush() != nil) {
			return
		}
	}
}

// splitter cuts a stream into JSON objects without parsing them, so that one that is malformed
// inside does not end the stream. A jsontext.Decoder cannot go on after a syntax error.
type splitter struct {
	request *httpd.Request
	in      *bufio.Reader
	text    []byte
}

// next returns the next object, which is valid until the following call. After an error, which is
// io.EOF at the end, the rest of the stream cannot be read.
func (s *splitter) next() ([]byte, error) {
	s.text = s.text[:0]
	depth := 0
	inString := false
	escaped := false
	for {
		b, err := s.in.ReadByte()
		switch {
		case err != nil && len(s.text) == 0 && (errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded)):
			return nil, io.EOF
		case err != nil:
			return nil, httpd.Errorf(400, "Malformed JSON: the stream ends or pauses for too long inside a record.")
		case len(s.text) == 0 && (b == ' ' || b == '\t' || b == '\r' || b == '\n'):
			continue
		case len(s.text) == 0 && b != '{':
			return nil, httpd.Errorf(400, "Malformed JSON: expected the start of an object.")
		case escaped:
			escaped = false
		case inString:
			escaped = b == '\\'
			inString = b != '"'
		case b == '"':
			inString = true
		case b == '{' || b == '[':
			depth++
		case b == '}' || b == ']':
			depth--
		}
		if err := s.add(b); err != nil || depth == 0 {
			return s.text, err
		}
	}
}

func (s *splitter) add(b byte) error {
	if limit := s.request.MaxBodyBytes(); int64(len(s.text)) >= limit {
		return httpd.Errorf(413, "A record is larger than %d bytes (max.request.body.bytes).", limit)
	}
	if len(s.text) == cap(s.text) {
		more := max(len(s.text), 4<<10)
		if err := s.request.Reserve(int64(more)); err != nil {
			return err
		}
		s.text = slices.Grow(s.text, more)
	}
	s.text = append(s.text, b)
	return nil
}
