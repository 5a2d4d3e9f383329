package main

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/minio/minio-go/v7/pkg/signer"

	"barnabas/test/kit"
)

const (
	bucketName = "logs"
	// bufferSize is what the bare client reads and writes at a time.
	bufferSize = 256 << 10
)

// store is the bare client. It computes no digest and does not look at the data.
type store struct {
	url    string
	client *http.Client
}

func newStore(endpoint string) *store {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return bulkConn{Conn: conn}, err
	}
	transport := &http.Transport{DialContext: dial, MaxIdleConnsPerHost: 16, DisableCompression: true}
	return &store{url: endpoint + "/" + bucketName + "/", client: &http.Client{Transport: transport, Timeout: kit.Patience}}
}

// bulkConn sends a body with one read and one write for each buffer.
type bulkConn struct{ net.Conn }

func (c bulkConn) ReadFrom(r io.Reader) (int64, error) {
	return io.CopyBuffer(struct{ io.Writer }{c.Conn}, r, make([]byte, bufferSize))
}

// request is sent by do. Read consumes the body of a successful response.
type request struct {
	method, key string
	header      map[string]string
	body        *io.SectionReader
	read        func(io.Reader) error
}

func (s *store) do(r request) (err error) {
	out, err := http.NewRequest(r.method, s.url+r.key, nil)
	if err != nil {
		return err
	}
	if r.body != nil {
		out.Body = io.NopCloser(r.body)
		out.ContentLength = r.body.Size()
	}
	out.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	for name, value := range r.header {
		out.Header.Set(name, value)
	}
	response, err := s.client.Do(signer.SignV4(*out, kit.MinIOAccessKey, kit.MinIOSecretKey, "", kit.MinIORegion))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, response.Body.Close()) }()
	if response.StatusCode/100 == 2 && r.read != nil {
		return r.read(response.Body)
	}
	text, err := io.ReadAll(response.Body)
	if response.StatusCode/100 != 2 || strings.Contains(string(text), "<Error>") {
		return fmt.Errorf("%s %s: %s: %s", r.method, r.key, response.Status, text)
	}
	return err
}

type object struct {
	Key  string
	Size int64
}

// list returns the objects with a prefix and a suffix, in order.
func (s *store) list(prefix, suffix string) ([]object, error) {
	var found []object
	for query := (url.Values{"list-type": {"2"}, "prefix": {prefix}}); ; {
		var page struct {
			Contents              []object
			NextContinuationToken string
		}
		decode := func(body io.Reader) error { return xml.NewDecoder(body).Decode(&page) }
		if err := s.do(request{method: http.MethodGet, key: "?" + query.Encode(), read: decode}); err != nil {
			return nil, err
		}
		for _, o := range page.Contents {
			if strings.HasSuffix(o.Key, suffix) {
				found = append(found, o)
			}
		}
		if page.NextContinuationToken == "" {
			break
		}
		query.Set("continuation-token", page.NextContinuationToken)
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("the bucket has no %s*%s", prefix, suffix)
	}
	return found, nil
}

func sizeOf(objects []object) (bytes int64) {
	for _, o := range objects {
		bytes += o.Size
	}
	return bytes
}

// readRanges downloads objects in ranges of 8 MiB over four connections.
func (s *store) readRanges(objects []object) (int64, error) {
	const rangeSize, connections = 8 << 20, 4
	var buffers sync.Pool
	var requests []request
	for _, o := range objects {
		for first := int64(0); first < o.Size; first += rangeSize {
			size := min(rangeSize, o.Size-first)
			discard := func(body io.Reader) error {
				buffer, ok := buffers.Get().(*[bufferSize]byte)
				if !ok {
					buffer = new([bufferSize]byte)
				}
				defer buffers.Put(buffer)
				n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, body, buffer[:])
				if err == nil && n != size {
					err = fmt.Errorf("%s: %d bytes instead of %d", o.Key, n, size)
				}
				return err
			}
			header := map[string]string{"Range": fmt.Sprintf("bytes=%d-%d", first, first+size-1)}
			requests = append(requests, request{method: http.MethodGet, key: o.Key, header: header, read: discard})
		}
	}
	return sizeOf(objects), inParallel(connections, len(requests), func(i int) error { return s.do(requests[i]) })
}

// copyAll copies objects inside the store, as many at a time as a restore does.
func (s *store) copyAll(objects []object, prefix string) (int64, error) {
	return sizeOf(objects), inParallel(16, len(objects), func(i int) error {
		header := map[string]string{"X-Amz-Copy-Source": bucketName + "/" + objects[i].Key}
		return s.do(request{method: http.MethodPut, key: prefix + objects[i].Key, header: header})
	})
}

// inParallel calls do with each number below count. A worker ends at its first error.
func inParallel(workers, count int, do func(i int) error) error {
	next := make(chan int, count)
	for i := range count {
		next <- i
	}
	close(next)
	errs := make(chan error, workers)
	var all sync.WaitGroup
	for range workers {
		all.Go(func() {
			for i := range next {
				if err := do(i); err != nil {
					errs <- err
					return
				}
			}
		})
	}
	all.Wait()
	close(errs)
	return <-errs
}
