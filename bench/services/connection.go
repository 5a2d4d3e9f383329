package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
)

// caller repeats one HTTP request on a connection of its own, as load generators such as wrk do.
// It shares the cores with what it measures, and net/http's client takes about as much CPU time
// as a server.
type caller struct {
	conn    net.Conn
	reader  *bufio.Reader
	request []byte
	body    bytes.Buffer
	check   func(body []byte) bool
}

// callers returns a function that connects a caller. The request is a POST if it has a body.
func callers(url, contentType string, body []byte, check func(body []byte) bool) func() (worker, error) {
	return func() (worker, error) {
		request, err := http.NewRequest(http.MethodGet, url, bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		if body != nil {
			request.Method = http.MethodPost
			request.Header.Set("Content-Type", contentType)
		}
		if password, given := request.URL.User.Password(); given {
			request.SetBasicAuth(request.URL.User.Username(), password)
		}
		var encoded bytes.Buffer
		if err := request.Write(&encoded); err != nil {
			return nil, err
		}
		conn, err := net.Dial("tcp", request.URL.Host)
		if err != nil {
			return nil, err
		}
		return &caller{conn: conn, reader: bufio.NewReaderSize(conn, 64<<10), request: encoded.Bytes(), check: check}, nil
	}
}

func (c *caller) call() error {
	if _, err := c.conn.Write(c.request); err != nil {
		return err
	}
	r, err := http.ReadResponse(c.reader, nil)
	if err != nil {
		return err
	}
	c.body.Reset()
	_, err = c.body.ReadFrom(r.Body)
	err = errors.Join(err, r.Body.Close())
	if err == nil && (r.StatusCode != http.StatusOK || !c.check(c.body.Bytes())) {
		err = fmt.Errorf("unexpected response: %s %s", r.Status, &c.body)
	}
	return err
}

func (c *caller) Close() error { return c.conn.Close() }
