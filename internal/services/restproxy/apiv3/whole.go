package apiv3

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
)

// streamWait is how long a body without an announced length may take to end before it counts as a stream.
const streamWait = time.Second

// deliver writes the records of a request that has arrived whole, or none if one has an error. It returns their
// reports, and sets the response's status if one has failed.
func (c call) deliver(deliveries []*delivery) ([]produceReport, error) {
	var checked, sent backend.Outcome
	for _, d := range deliveries {
		checked = checked.With(d.err)
	}
	var withheld error
	if checked.Refusal() != 0 {
		withheld = backend.Withheld()
	}
	accepting, cancel := context.WithTimeout(c.Context(), acceptTimeout)
	defer cancel()
	for _, d := range deliveries {
		if d.err == nil {
			d.err = withheld
		}
		c.send(accepting, d)
	}
	reports := make([]produceReport, len(deliveries))
	for i, d := range deliveries {
		var err error
		reports[i], err = c.report(c.Context(), d)
		if err != nil {
			return nil, err
		}
		sent = sent.With(d.err)
	}
	c.Status = sent.Failure()
	if withheld != nil {
		c.Status = checked.Refusal()
	}
	return reports, nil
}

// produceRecords treats a body as a stream only if it cannot be held whole: it has no announced length and does not
// end within streamWait, or is above the limit of a body, or has more records than a batch. A stream's status is sent
// before its records are checked.
func (c call) produceRecords() (any, error) {
	if _, err := c.Target(c.Context(), c.PathValue("topic_name"), 0); err != nil {
		return nil, err
	}
	held, err := c.HoldBody(streamWait)
	if err != nil {
		return nil, err
	}
	defer held.Close()
	body, isWhole := held.Whole()
	if !isWhole {
		return nil, c.produceStream(held)
	}
	if len(body) == 0 {
		return nil, httpd.Errorf(422, "The request needs a JSON body.")
	}
	records := &splitter{request: c.Request, in: bufio.NewReader(bytes.NewReader(body))}
	var encoder backend.Encoder
	var deliveries []*delivery
	for more := true; more; {
		text, err := records.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if len(deliveries) == maxEntries {
			return nil, c.produceStream(held)
		}
		if err := c.Reserve(recordBytes); err != nil {
			return nil, err
		}
		more = err == nil
		deliveries = append(deliveries, c.encodeText(&encoder, text, err))
	}
	return c.respondWithReports(deliveries)
}

// respondWithReports has the body that a stream of the same records would have.
func (c call) respondWithReports(deliveries []*delivery) (any, error) {
	reports, err := c.deliver(deliveries)
	if err != nil {
		return nil, err
	}
	response := httpd.Raw{ContentType: contentType}
	for _, report := range reports {
		encoded, err := httpd.EncodeJSON(report)
		if err != nil {
			return nil, err
		}
		response.Body = append(append(response.Body, encoded...), "\r\n"...)
	}
	return response, nil
}
