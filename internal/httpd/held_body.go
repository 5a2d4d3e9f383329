package httpd

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"time"
)

// heldBlockBytes is the unit in which a body of unknown length is reserved, read and released.
const heldBlockBytes = 4 << 10

// HeldBody is a request's body that has either arrived whole or must be read as a stream. Only the handler's
// goroutine may use it, and must close it.
//
// An expired read deadline breaks a body of net/http for good. So the wait for a body's end has a timer, and
// leaves its last read running.
type HeldBody struct {
	r *Request
	// blocks have arrived and have not been read. Their capacity is reserved. After Read has taken one from
	// here to unread, it is not.
	blocks  [][]byte
	unread  []byte
	pending chan bodyRead // not nil while a read into the last block runs
	err     error         // of the last read
	direct  *directWriter // nil unless the stream bypasses net/http
}

type bodyRead struct {
	n   int
	err error
}

// HoldBody reads the body unless it is a stream. A stream is larger than MaxBodyBytes, or has no announced length
// and does not end within wait. The errors are those of ReadBody.
func (r *Request) HoldBody(wait time.Duration) (*HeldBody, error) {
	if err := r.checkEncoding(); err != nil {
		return nil, err
	}
	h := &HeldBody{r: r}
	switch {
	case r.ContentLength > r.MaxBodyBytes():
		return h, nil
	case r.ContentLength >= 0:
		body, err := r.ReadBody()
		if err != nil {
			return nil, err
		}
		return &HeldBody{r: r, unread: body, err: io.EOF}, nil
	}
	if err := h.await(wait); err != nil {
		// Otherwise net/http reads on in the body before it responds.
		r.SetHeader("Connection", "close")
		return nil, err
	}
	return h, nil
}

// await reads until the body ends, is too large, or wait has passed. No read runs after an error.
func (h *HeldBody) await(wait time.Duration) error {
	config := &h.r.server.config
	// A stream needs memory for its first items while it still holds these bytes.
	limit := min(config.MaxBodyBytes, config.MaxBufferedBytes/2)
	if err := http.NewResponseController(h.r.writer).SetReadDeadline(time.Now().Add(wait + config.IdleTimeout)); err != nil {
		return err
	}
	h.r.sendContinue()
	timer := time.NewTimer(wait)
	defer timer.Stop()
	var held int64
	for h.err == nil && held <= limit {
		if err := h.startRead(min(heldBlockBytes, limit+1-held)); err != nil {
			return err
		}
		select {
		case read := <-h.pending:
			h.finishRead(read)
			held += int64(read.n)
		case <-timer.C:
			return nil
		}
	}
	switch {
	case held > limit:
		return nil
	case !errors.Is(h.err, io.EOF):
		return bodyError(h.err)
	}
	// From here on, the request is charged what it would be with an announced length.
	h.unread = bytes.Join(h.blocks, nil)
	spare := h.blocks[len(h.blocks)-1]
	h.blocks = nil
	return h.r.Reserve(int64(len(spare) - cap(spare)))
}

// startRead reads into the last block, or into a new one of blockBytes if that is full.
func (h *HeldBody) startRead(blockBytes int64) error {
	if n := len(h.blocks); n == 0 || len(h.blocks[n-1]) == cap(h.blocks[n-1]) {
		if err := h.r.Reserve(blockBytes); err != nil {
			return err
		}
		h.blocks = append(h.blocks, make([]byte, 0, blockBytes))
	}
	last := h.blocks[len(h.blocks)-1]
	body := h.r.Body
	done := make(chan bodyRead, 1)
	h.pending = done
	go func() {
		n, err := body.Read(last[len(last):cap(last)])
		done <- bodyRead{n: n, err: err}
	}()
	return nil
}

func (h *HeldBody) finishRead(read bodyRead) {
	last := &h.blocks[len(h.blocks)-1]
	*last = (*last)[:len(*last)+read.n]
	h.err = read.err
	h.pending = nil
}

// Whole returns the body unless it is a stream. It must be called before Read.
func (h *HeldBody) Whole() (body []byte, ok bool) {
	return h.unread, h.err != nil && len(h.blocks) == 0
}

// Stream is Request.Stream for a request whose body is then read from h.
func (h *HeldBody) Stream(contentType string) (Stream, error) {
	if h.pending != nil && h.r.ProtoMajor == 1 && h.r.Header.Get("Expect") != "" {
		h.direct = newDirectWriter(h.r)
		h.r.writer = h.direct
	}
	return h.r.Stream(contentType)
}

// Read reads the body from its first byte, as Stream.Read does, and releases the memory of what was held.
func (h *HeldBody) Read(p []byte) (int, error) {
	for len(h.unread) == 0 {
		switch {
		case len(h.blocks) == 0 && h.err != nil:
			return 0, h.err
		case len(h.blocks) == 0:
			return Stream{h.r}.Read(p)
		case len(h.blocks) > 1 || h.pending == nil:
			h.unread = h.blocks[0]
			h.blocks[0] = nil
			h.blocks = h.blocks[1:]
			_ = h.r.Reserve(-int64(cap(h.unread))) // returning memory cannot fail
		case len(h.blocks[0]) > 0:
			// The running read writes only after these bytes.
			h.unread = h.blocks[0]
			h.blocks[0] = h.unread[len(h.unread):]
			_ = h.r.Reserve(-int64(len(h.unread)))
		default:
			h.finishRead(<-h.pending)
		}
	}
	n := copy(p, h.unread)
	h.unread = h.unread[n:]
	return n, nil
}

// Close ends a read that still runs. Nothing may be written to the stream afterwards.
func (h *HeldBody) Close() {
	if h.pending != nil {
		Stream{h.r}.InterruptRead()
		h.finishRead(<-h.pending)
	}
	if h.direct != nil {
		// These fail only if the client is gone. The first renews the deadline.
		_ = h.r.write(nil)
		_ = h.direct.end()
	}
}
