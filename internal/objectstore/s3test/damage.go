package s3test

import (
	"bytes"
	"io"
	"net/http"
	"sync/atomic"
)

// Damage flips one bit in the bodies of some uploads, as a faulty network does.
type Damage struct {
	// First and Last select the damaged PUT requests. The first one has the number 1.
	First, Last int

	uploads atomic.Int64
}

// Uploads returns the number of PUT requests so far.
func (d *Damage) Uploads() int { return int(d.uploads.Load()) }

// Intercept is an Interceptor.
func (d *Damage) Intercept(w http.ResponseWriter, r *http.Request, server http.HandlerFunc) {
	if r.Method != http.MethodPut {
		server(w, r)
		return
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		Fail(w, http.StatusBadRequest, "IncompleteBody")
		return
	}
	if number := int(d.uploads.Add(1)); number >= d.First && number <= d.Last && len(body) > 0 {
		body[len(body)/2] ^= 1
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	server(w, r)
}
