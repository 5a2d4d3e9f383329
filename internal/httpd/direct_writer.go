package httpd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"time"
)

type connKey struct{}

// halfCloser is a TCP or TLS connection.
type halfCloser interface {
	io.Writer
	CloseWrite() error
}

// withConn is the http.Server's ConnContext hook.
func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(withGatherConn(ctx, c), connKey{}, c)
}

// directWriter writes the last response of an HTTP/1.1 connection, in chunks, past net/http.
//
// If a request has an Expect header, net/http cannot send the response's headers while a read of the body
// waits, because both take the body's lock. A client that waits for the response would wait in vain.
type directWriter struct {
	http.ResponseWriter
	conn   halfCloser
	out    *bufio.Writer // keeps its first error for Flush
	chunks io.Writer
}

func newDirectWriter(r *Request) *directWriter {
	conn := r.Context().Value(connKey{}).(halfCloser)
	out := bufio.NewWriter(conn)
	return &directWriter{ResponseWriter: r.writer, conn: conn, out: out, chunks: httputil.NewChunkedWriter(out)}
}

// Unwrap lets an http.ResponseController set the deadlines.
func (w *directWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *directWriter) WriteHeader(status int) {
	header := w.Header().Clone()
	header.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	header.Set("Transfer-Encoding", "chunked")
	_, _ = fmt.Fprintf(w.out, "HTTP/1.1 %d %s\r\n", status, http.StatusText(status))
	_ = header.Write(w.out)
	_, _ = w.out.WriteString("\r\n")
}

func (w *directWriter) Write(p []byte) (int, error) { return w.chunks.Write(p) }

func (w *directWriter) FlushError() error { return w.out.Flush() }

// end completes the response. It closes the connection for writing, so that net/http cannot add its own.
func (w *directWriter) end() error {
	_, _ = w.out.WriteString("0\r\n\r\n")
	return errors.Join(w.out.Flush(), w.conn.CloseWrite())
}
