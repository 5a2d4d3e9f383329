package main

import (
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"barnabas/bench/barestore"
)

const bucketName = "logs"

// store is the bare client.
type store struct{ *barestore.Client }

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
		if err := s.Do(barestore.Request{Method: http.MethodGet, Key: "?" + query.Encode(), Read: decode}); err != nil {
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
	var requests []barestore.Request
	for _, o := range objects {
		for first := int64(0); first < o.Size; first += rangeSize {
			size := min(rangeSize, o.Size-first)
			discard := func(body io.Reader) error {
				buffer, ok := buffers.Get().(*[barestore.BufferSize]byte)
				if !ok {
					buffer = new([barestore.BufferSize]byte)
				}
				defer buffers.Put(buffer)
				n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, body, buffer[:])
				if err == nil && n != size {
					err = fmt.Errorf("%s: %d bytes instead of %d", o.Key, n, size)
				}
				return err
			}
			header := map[string]string{"Range": fmt.Sprintf("bytes=%d-%d", first, first+size-1)}
			requests = append(requests, barestore.Request{Method: http.MethodGet, Key: o.Key, Header: header, Read: discard})
		}
	}
	return sizeOf(objects), s.doAll(connections, requests)
}

// copyAll copies objects inside the store, as many at a time as a restore does.
func (s *store) copyAll(objects []object, prefix string) (int64, error) {
	var requests []barestore.Request
	for _, o := range objects {
		header := map[string]string{"X-Amz-Copy-Source": bucketName + "/" + o.Key}
		requests = append(requests, barestore.Request{Method: http.MethodPut, Key: prefix + o.Key, Header: header})
	}
	return sizeOf(objects), s.doAll(16, requests)
}

func (s *store) doAll(connections int, requests []barestore.Request) error {
	var running errgroup.Group
	running.SetLimit(connections)
	for _, r := range requests {
		running.Go(func() error { return s.Do(r) })
	}
	return running.Wait()
}
