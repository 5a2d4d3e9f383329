package httpd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Error is an error response.
type Error struct {
	// Code is an HTTP status, or a status followed by two more digits, such as 40401.
	Code    int    `json:"error_code" openapi:"required"`
	Message string `json:"message" openapi:"required"`
}

// maxMessageBytes bounds a message, which may quote the request.
const maxMessageBytes = 8 << 10

// Errorf returns an Error.
func Errorf(code int, format string, args ...any) *Error {
	message := fmt.Sprintf(format, args...)
	if len(message) > maxMessageBytes {
		message = message[:maxMessageBytes] + "..."
	}
	return &Error{Code: code, Message: message}
}

func (e *Error) Error() string { return e.Message }

// Status returns the error's HTTP status.
func (e *Error) Status() int {
	if e.Code >= 10000 {
		return e.Code / 100
	}
	return e.Code
}

// Raw is a response body that is already encoded. An empty ContentType is the request's.
type Raw struct {
	ContentType string
	Body        []byte
	// Sent, if set, is called when the server no longer needs Body.
	Sent func()
}

// EncodeJSON returns the JSON of v without escapes for HTML, and without a final newline.
func EncodeJSON(v any) ([]byte, error) {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

// SetHeader sets a header of the response.
func (r *Request) SetHeader(name, value string) { r.writer.Header().Set(name, value) }

// SetCookie adds a cookie to the response.
func (r *Request) SetCookie(cookie *http.Cookie) { http.SetCookie(r.writer, cookie) }

// statusClientGone is logged, as nginx does, when the client has left before the response.
const statusClientGone = 499

// respond sends the result of a handler, unless the response has begun.
func (r *Request) respond(result any, err error) {
	if r.sent != 0 {
		if failure, ok := errors.AsType[*Error](err); ok {
			r.failure = failure.Code
		} else if err != nil {
			r.failure = http.StatusInternalServerError
		}
		return
	}
	status := r.Status
	raw := Raw{}
	if status == 0 && r.route != nil {
		status = r.route.successStatus()
	}
	if encoded, ok := result.(Raw); ok {
		raw = encoded
		if raw.Sent != nil {
			defer raw.Sent()
		}
	} else if result != nil && err == nil {
		raw.Body, err = EncodeJSON(result)
	}
	if err != nil {
		failure := r.asError(err)
		r.failure = failure.Code
		status = failure.Status()
		raw = Raw{}
		raw.Body, _ = EncodeJSON(failure) // a number and a string always encode
	}
	if raw.ContentType == "" && raw.Body != nil {
		raw.ContentType = r.ContentType
	}
	r.send(status, raw.ContentType, raw.Body)
}

func (r *Request) asError(err error) *Error {
	if failure, ok := errors.AsType[*Error](err); ok {
		return failure
	}
	if errors.Is(err, context.Canceled) && r.Context().Err() != nil {
		return Errorf(statusClientGone, "The client has closed the connection.")
	}
	r.server.log.Error("a request failed", "method", r.Method, "path", r.URL.EscapedPath(), "error", err)
	return Errorf(500, "Internal error: %v", err)
}

func (r *Request) writeHeader(status int, contentType string) {
	header := r.writer.Header()
	if status == http.StatusUnauthorized {
		r.SetHeader("WWW-Authenticate", cmp.Or(header.Get("WWW-Authenticate"), r.server.challenge, Challenge))
	}
	if contentType != "" {
		header["Content-Type"] = []string{contentType}
		header["X-Content-Type-Options"] = []string{"nosniff"}
	}
	r.sent = status
	r.writer.WriteHeader(status)
}

// send writes a whole response.
func (r *Request) send(status int, contentType string, body []byte) {
	if len(body) > 0 {
		r.writer.Header()["Content-Length"] = []string{strconv.Itoa(len(body))}
	}
	r.writeHeader(status, contentType)
	r.writeWhole(body)
}

// writeChunk is how much a client must read within Config.ClientTimeout.
const writeChunk = 256 << 10

func (r *Request) write(b []byte) error {
	controller := http.NewResponseController(r.writer)
	for {
		err := controller.SetWriteDeadline(time.Now().Add(r.server.config.ClientTimeout))
		if err != nil || len(b) == 0 {
			return err
		}
		n, err := r.writer.Write(b[:min(len(b), writeChunk)])
		r.written = r.written + n
		b = b[n:]
		if err != nil || len(b) == 0 {
			return err
		}
	}
}

// Stream is a response that is written piece by piece, possibly while the request is still
// being read. One goroutine may read it while another writes.
type Stream struct{ r *Request }

// Stream sends the status 200 and the headers at once.
func (r *Request) Stream(contentType string) (Stream, error) {
	controller := http.NewResponseController(r.writer)
	if err := controller.EnableFullDuplex(); err != nil {
		return Stream{}, err
	}
	if r.ContentLength != 0 {
		r.sendContinue()
		// The connection is not reused, because the handler may leave a part of the body unread.
		r.writer.Header().Set("Connection", "close")
	}
	r.writer.Header().Set("Cache-Control", "no-cache")
	r.writeHeader(http.StatusOK, contentType)
	s := Stream{r}
	return s, s.Flush()
}

// sendContinue sends the status 100 once, if the client waits for it.
func (r *Request) sendContinue() {
	if !r.continued && strings.EqualFold(r.Header.Get("Expect"), "100-continue") {
		r.writer.WriteHeader(http.StatusContinue)
		r.continued = true
	}
}

// Read reads the request's body. It waits for at most Config.IdleTimeout.
func (s Stream) Read(p []byte) (int, error) {
	if err := http.NewResponseController(s.r.writer).SetReadDeadline(time.Now().Add(s.r.server.config.IdleTimeout)); err != nil {
		return 0, err
	}
	return s.r.Body.Read(p)
}

// InterruptRead makes a Read that is waiting fail.
func (s Stream) InterruptRead() {
	_ = http.NewResponseController(s.r.writer).SetReadDeadline(time.Now()) // it fails only for a closed connection
}

// Write adds to the response.
func (s Stream) Write(p []byte) (int, error) {
	before := s.r.written
	err := s.r.write(p)
	return s.r.written - before, err
}

// Flush sends what has been written.
func (s Stream) Flush() error {
	if err := s.r.write(nil); err != nil {
		return err
	}
	return http.NewResponseController(s.r.writer).Flush()
}

// HasStatus reports whether err is an *Error with one of the HTTP statuses.
func HasStatus(err error, statuses ...int) bool {
	failure, ok := errors.AsType[*Error](err)
	return ok && slices.Contains(statuses, failure.Status())
}
