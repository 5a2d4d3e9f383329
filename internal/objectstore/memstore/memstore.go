// Package memstore is an objectstore.Archive in memory, for tests and the simulation. It counts
// requests and injects faults. It has no clock and starts no goroutine.
package memstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"barnabas/internal/objectstore"
)

// Op is a kind of request.
type Op string

// The kinds of requests. Put stands for Put, PutFrom and Complete, and Get for Get and OpenRange.
const (
	Put    Op = "PUT"
	Get    Op = "GET"
	Head   Op = "HEAD"
	Delete Op = "DELETE"
	List   Op = "LIST"
	Copy   Op = "COPY"
	Abort  Op = "ABORT"
)

// Request describes a call. Key is the prefix of a List and the target of a Copy.
type Request struct {
	Op  Op
	Key string
	// Range is zero unless the call is OpenRange.
	Range objectstore.Range
}

// Fault is what happens to a request. The zero value lets it succeed.
type Fault struct {
	// Err fails the request.
	Err error
	// Applied lets a write or a deletion take effect before it fails with Err, as if the response were lost.
	Applied bool
	// Cut is the number of bytes that are missing at the end of the response to a Get.
	Cut int64
}

// Injector chooses the fault of a request. It is called under no lock, and may block to delay it.
type Injector func(ctx context.Context, r Request) Fault

// Counts are totals since the store was made. Requests includes those that failed.
type Counts struct {
	Requests map[Op]int
	// Downloaded is the size of the responses to Get, whether or not they were read to their end.
	Uploaded, Downloaded int64
}

// Store is safe for concurrent use.
type Store struct {
	mu       sync.Mutex
	objects  map[string]object // guarded by mu
	counts   Counts            // guarded by mu
	injector Injector          // guarded by mu
}

// object is never changed in place.
type object struct {
	data     []byte
	metadata map[string]string
}

// New returns an empty store.
func New() *Store {
	return &Store{objects: map[string]object{}, counts: Counts{Requests: map[Op]int{}}}
}

// Inject sets the injector of all later requests. Nil removes it.
func (s *Store) Inject(i Injector) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.injector = i
}

// Counts returns a copy of the totals.
func (s *Store) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := s.counts
	counts.Requests = maps.Clone(counts.Requests)
	return counts
}

// Keys returns the keys of all objects, in order. Like Object, Set and Remove, it is not a request.
func (s *Store) Keys() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.objects))
}

// Object returns a copy of an object, and whether it exists.
func (s *Store) Object(key string) ([]byte, bool) {
	o, err := s.lookUp(key)
	return bytes.Clone(o.data), err == nil
}

// Set creates or replaces an object, for example with a damaged one.
func (s *Store) Set(key string, data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[key] = object{data: bytes.Clone(data)}
}

// Remove removes an object.
func (s *Store) Remove(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.objects, key)
}

func (s *Store) lookUp(key string) (object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o, ok := s.objects[key]
	if !ok {
		return o, objectstore.ErrNotFound
	}
	return o, nil
}

// do counts a request, and calls apply unless a fault prevents that.
func (s *Store) do(ctx context.Context, r Request, apply func(Fault) error) error {
	check := objectstore.CheckKey
	if r.Op == List {
		check = objectstore.CheckPrefix
	}
	if err := check(r.Key); err != nil {
		return err
	}
	s.mu.Lock()
	s.counts.Requests[r.Op]++
	injector := s.injector
	s.mu.Unlock()
	var fault Fault
	if injector != nil {
		fault = injector(ctx, r)
	}
	err := ctx.Err()
	if err == nil && (fault.Err == nil || fault.Applied) {
		err = apply(fault)
	}
	if err := errors.Join(err, fault.Err); err != nil {
		return fmt.Errorf("%s %q: %w", r.Op, r.Key, err)
	}
	return nil
}

func (s *Store) store(key string, data []byte, o objectstore.PutOptions) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, exists := s.objects[key]; exists && o.IfAbsent {
		return objectstore.ErrExists
	}
	s.objects[key] = object{data: data, metadata: maps.Clone(o.Metadata)}
	s.counts.Uploaded += int64(len(data))
	return nil
}

// Put implements objectstore.Store.
func (s *Store) Put(ctx context.Context, key string, body objectstore.Body, o objectstore.PutOptions) error {
	return s.do(ctx, Request{Op: Put, Key: key}, func(Fault) error { return s.store(key, bytes.Join(body, nil), o) })
}

// PutFrom implements objectstore.Archive.
func (s *Store) PutFrom(ctx context.Context, key string, content io.ReaderAt, size int64) error {
	return s.do(ctx, Request{Op: Put, Key: key}, func(Fault) error {
		const step = 64 << 10
		data := make([]byte, size)
		for offset := int64(0); offset < size; offset += step {
			if err := objectstore.ReadContent(content, data[offset:min(offset+step, size)], offset); err != nil {
				return err
			}
		}
		return s.store(key, data, objectstore.PutOptions{})
	})
}

// Begin implements objectstore.Store. Only the completion is a request.
func (s *Store) Begin(_ context.Context, key string, o objectstore.PutOptions) (objectstore.Upload, error) {
	if err := objectstore.CheckKey(key); err != nil {
		return nil, err
	}
	return &upload{store: s, key: key, options: o}, nil
}

type upload struct {
	store   *Store
	key     string
	options objectstore.PutOptions
	parts   objectstore.Body
}

func (u *upload) Append(_ context.Context, part objectstore.Body) error {
	u.parts = append(u.parts, bytes.Join(part, nil))
	return nil
}

func (u *upload) Complete(ctx context.Context) error {
	return u.store.Put(ctx, u.key, u.parts, u.options)
}

func (u *upload) Abort(context.Context) error {
	u.parts = nil
	return nil
}

// AbortUploads implements objectstore.Archive. An unfinished upload leaves nothing in this store.
func (s *Store) AbortUploads(ctx context.Context, key string) error {
	return s.do(ctx, Request{Op: Abort, Key: key}, func(Fault) error { return nil })
}

// respond returns the body of a response with data.
func (s *Store) respond(key string, data []byte, f Fault) io.ReadCloser {
	s.mu.Lock()
	defer s.mu.Unlock()
	sent := data[:max(0, int64(len(data))-f.Cut)]
	s.counts.Downloaded += int64(len(sent))
	return objectstore.Exactly(io.NopCloser(bytes.NewReader(sent)), key, int64(len(data)))
}

// Get implements objectstore.Store.
func (s *Store) Get(ctx context.Context, key string, limit int64) ([]byte, error) {
	var data []byte
	err := s.do(ctx, Request{Op: Get, Key: key}, func(f Fault) error {
		o, err := s.lookUp(key)
		if err != nil {
			return err
		}
		if int64(len(o.data)) > limit {
			return fmt.Errorf("%w: the object has more than %d bytes", objectstore.ErrInvalid, limit)
		}
		data, err = io.ReadAll(s.respond(key, o.data, f))
		return err
	})
	if err != nil {
		return nil, err
	}
	return data, nil
}

// OpenRange implements objectstore.Archive.
func (s *Store) OpenRange(ctx context.Context, key string, r objectstore.Range) (io.ReadCloser, error) {
	var body io.ReadCloser
	err := s.do(ctx, Request{Op: Get, Key: key, Range: r}, func(f Fault) error {
		o, err := s.lookUp(key)
		if err := errors.Join(err, r.Check()); err != nil {
			return err
		}
		if err := r.CheckObject(int64(len(o.data))); err != nil {
			return err
		}
		body = s.respond(key, o.data[r.Offset:r.End()], f)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return body, nil
}

// Head implements objectstore.Store.
func (s *Store) Head(ctx context.Context, key string) (objectstore.Info, error) {
	var info objectstore.Info
	err := s.do(ctx, Request{Op: Head, Key: key}, func(Fault) error {
		o, err := s.lookUp(key)
		info = objectstore.Info{Size: int64(len(o.data)), Metadata: maps.Clone(o.metadata)}
		return err
	})
	return info, err
}

// Delete implements objectstore.Store.
func (s *Store) Delete(ctx context.Context, key string) error {
	return s.do(ctx, Request{Op: Delete, Key: key}, func(Fault) error {
		s.Remove(key)
		return nil
	})
}

// List implements objectstore.Archive. Entries have no time.
func (s *Store) List(ctx context.Context, prefix, token string) (objectstore.Page, error) {
	var page objectstore.Page
	err := s.do(ctx, Request{Op: List, Key: prefix}, func(Fault) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		for key, o := range s.objects {
			if strings.HasPrefix(key, prefix) && key > token {
				page.Entries = append(page.Entries, objectstore.Entry{Key: key, Size: int64(len(o.data))})
			}
		}
		return nil
	})
	slices.SortFunc(page.Entries, func(a, b objectstore.Entry) int { return strings.Compare(a.Key, b.Key) })
	if len(page.Entries) > objectstore.PageSize {
		page.Entries = page.Entries[:objectstore.PageSize]
		page.Next = page.Entries[objectstore.PageSize-1].Key
	}
	return page, err
}

// Copy implements objectstore.Archive. Within one store it counts no bytes.
func (s *Store) Copy(ctx context.Context, key string, from objectstore.Source) error {
	if err := objectstore.CheckKey(from.Key); err != nil {
		return err
	}
	if from.Store != objectstore.Archive(s) {
		return objectstore.Transfer(ctx, s, key, from)
	}
	return s.do(ctx, Request{Op: Copy, Key: key}, func(Fault) error {
		o, err := s.lookUp(from.Key)
		if err != nil {
			return fmt.Errorf("%q: %w", from.Key, err)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.objects[key] = o
		return nil
	})
}

// Close implements objectstore.Store. The store stays usable.
func (s *Store) Close() {}
