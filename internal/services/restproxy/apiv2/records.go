package apiv2

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"barnabas/client"
	"barnabas/internal/base/jsonstring"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
)

const (
	// moreWait is how long a read that has records waits for those of other partitions.
	moreWait = 20 * time.Millisecond
	// autoCommitInterval is the default of auto.commit.interval.ms.
	autoCommitInterval = 5 * time.Second
	// entryBytes is about the JSON around a key and a value.
	entryBytes = 100
)

// consumedRecord only describes the JSON that appendRecord writes.
type consumedRecord struct {
	Topic     string          `json:"topic"`
	Key       json.RawMessage `json:"key"`
	Value     json.RawMessage `json:"value"`
	Partition int32           `json:"partition"`
	Offset    int64           `json:"offset"`
}

// appendRecord appends a record's JSON without its closing brace. On an error it returns dst.
func (a *API) appendRecord(ctx context.Context, dst []byte, formats [2]backend.Format, r *client.Record) ([]byte, error) {
	out := jsonstring.Append(append(dst, `{"topic":`...), r.Topic)
	for part, data := range [2][]byte{r.Key, r.Value} {
		var err error
		name := parts()[part]
		out = append(append(append(out, `,"`...), name...), `":`...)
		out, err = a.AppendJSON(ctx, out, formats[part], registryclient.Place{Topic: r.Topic, Key: part == 0, Headers: r.Headers}, data)
		if errors.Is(err, registryclient.ErrUnavailable) {
			return dst, err
		}
		if err != nil {
			// The response is the first error; the second lets the caller classify it.
			return dst, errors.Join(httpd.Errorf(codeConversion, "The %s at topic %s, partition %d, offset %d cannot be read as %s: %v.",
				name, r.Topic, r.Partition, r.Offset, formats[part], err), err)
		}
	}
	out = strconv.AppendInt(append(out, `,"partition":`...), int64(r.Partition), 10)
	return strconv.AppendInt(append(out, `,"offset":`...), r.Offset, 10), nil
}

// reading is a response that is being filled.
type reading struct {
	*instance
	request *httpd.Request
	body    []byte
	count   int
	room    int64 // for keys and values
	// first and next have, by partition, the first offset in the response and the one after the last.
	first, next client.Offsets
}

func (in *instance) read(r *httpd.Request) (any, error) {
	own := mediaTypeOf(in.format)
	r.ContentType = r.Accepted(own, contentType, "application/vnd.kafka+json", "application/json")
	if r.ContentType == "" {
		r.ContentType = contentType
		return nil, httpd.Errorf(codeFormatMismatch, "The consumer's format is %s, so the Accept header must be %s.", in.format, own)
	}
	waitMs, waitErr := r.QueryInt("timeout", -1)
	room, roomErr := r.QueryInt("max_bytes", -1)
	if err := errors.Join(waitErr, roomErr); err != nil {
		return nil, err
	}
	wait := in.wait
	if waitMs >= 0 {
		wait = time.Duration(min(waitMs, maxWait.Milliseconds())) * time.Millisecond
	}
	if room <= 0 || room > in.api.config.MaxBytes {
		room = in.api.config.MaxBytes
	}
	// This request shows that the previous response has arrived.
	if time.Since(in.lastCommit) >= autoCommitInterval {
		in.commitDelivered(r.Context())
	}
	g := &reading{instance: in, request: r, body: []byte("["), room: room, first: client.Offsets{}, next: client.Offsets{}}
	err := g.fill(wait)
	if gone := r.Context().Err(); gone != nil {
		return nil, errors.Join(gone, g.rewind(g.first))
	}
	if g.count == 0 && err != nil {
		return nil, err
	}
	// An error after some records comes again with the next request.
	assigned := in.consumer.Assignment()
	maps.DeleteFunc(g.next, func(p client.TopicPartition, _ client.OffsetAndMetadata) bool { return !slices.Contains(assigned, p) })
	maps.Copy(in.delivered, g.next)
	return httpd.Raw{Body: append(g.body, ']')}, nil
}

// fill polls until the response is full, the time is up, or no more records are at hand.
func (g *reading) fill(wait time.Duration) error {
	ctx, cancel := context.WithTimeout(g.request.Context(), max(wait, moreWait))
	defer cancel()
	defer context.AfterFunc(g.request.Stopping(), cancel)()
	for polling := ctx; ; {
		records, err := g.consumer.Poll(polling)
		if err != nil && polling.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		if full, err := g.add(records); full || err != nil {
			return err
		}
		var stop context.CancelFunc
		polling, stop = context.WithTimeout(ctx, moreWait)
		defer stop()
	}
}

// add appends records while they fit, and moves the consumer back to those that do not. The first
// record always fits, so that a large one cannot block the partition.
func (g *reading) add(records client.Records) (full bool, err error) {
	rest := client.Offsets{}
	for r := range records.All() {
		p := client.TopicPartition{Topic: r.Topic, Partition: r.Partition}
		size := int64(len(r.Key) + len(r.Value))
		if !full {
			full = g.count > 0 && (size > g.room || int64(len(g.body)) > 2*g.api.config.MaxBytes)
		}
		if !full {
			err = g.append(r, size)
			full = err != nil
		}
		if _, noted := rest[p]; full && !noted {
			rest[p] = client.At(r.Offset)
		}
		if _, noted := g.first[p]; !full && !noted {
			g.first[p] = client.At(r.Offset)
		}
		if !full {
			g.next[p] = client.At(r.Offset + 1)
		}
	}
	return full, errors.Join(err, g.rewind(rest))
}

func (g *reading) append(r *client.Record, size int64) error {
	if err := g.request.Reserve(2*size + entryBytes); err != nil {
		return err
	}
	body := g.body
	if g.count > 0 {
		body = append(body, ',')
	}
	body, err := g.api.appendRecord(g.request.Context(), body, [2]backend.Format{g.format, g.format}, r)
	if err == nil {
		g.body = append(body, '}')
		g.room = g.room - size
		g.count = g.count + 1
	}
	return err
}

// rewind seeks those of the partitions that are still assigned.
func (g *reading) rewind(to client.Offsets) (err error) {
	for _, p := range g.consumer.Assignment() {
		if at, moved := to[p]; moved {
			err = errors.Join(err, g.consumer.Seek(p, at.Offset))
		}
	}
	return err
}
