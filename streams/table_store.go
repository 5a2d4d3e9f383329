package streams

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/serde"
	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/task"
)

// newStoredTable adds node n for a table with a store of its own, whose changelog keys key
// encodes. open returns the table's store in a task, for the operators that update it.
func newStoredTable[K, V any](n graph.Node, spec *task.StoreSpec, key serde.Serde[K], value serde.Serde[V]) (table Table[K, V], open func(*task.Task) *tableStore[K, V]) {
	n.Stores = []*task.StoreSpec{spec}
	out := newFlow[change[K, V]](&n)
	out.require(value != nil, "the value serde of store "+spec.Name)
	sendOld := false
	// A getter takes the store without opening its subscribers, of which it may be one.
	store := func(t *task.Task) *tableStore[K, V] {
		return task.Shared(t, spec, func() *tableStore[K, V] { return newTableStore(t, spec, key, value, sendOld) })
	}
	open = func(t *task.Task) *tableStore[K, V] {
		s := store(t)
		s.emit = out.open(t)
		return s
	}
	return Table[K, V]{flow: out, key: key, value: value, own: spec, stores: n.Stores,
		lookup:  func(t *task.Task, v view) getter[K, V] { return store(t).getter(v) },
		sendOld: func() { sendOld = true }}, open
}

// tableStore is a table's store in a task, behind a cache of decoded values. An update only
// changes the cache. Flush encodes each changed value once, writes it to the store and the
// changelog, and forwards it.
type tableStore[K, V any] struct {
	task    *task.Task
	store   *task.Store
	account *task.Account
	key     *codec[K]
	value   *codec[V]
	emit    func(change[K, V])
	sendOld bool
	// mutable is true if a copy of a V can share memory that a fold changes in place.
	mutable bool
	// grows is true if the size of a V is not fixed. It is unknown until the value is encoded,
	// so each update is charged with the size of its input record.
	grows    bool
	overhead int64 // of an entry and its slot in the map

	entries map[string]*entry[V]
	dirty   []*entry[V]
	updates uint64
}

// entry is a cached key.
type entry[V any] struct {
	key       string
	value     V
	timestamp int64
	present   bool

	// stored is the encoded value in the store, or nil. It is valid only if loaded: an entry
	// that is just overwritten does not read the store.
	stored          []byte
	storedTimestamp int64
	loaded          bool

	dirty   bool
	used    bool   // since the last eviction
	update  uint64 // the number of the last update
	origin  task.Origin
	headers []client.Header
	charged int64
}

// mapSlotBytes is the memory of an entry's slot in a map that is half full.
const mapSlotBytes = 56

func newTableStore[K, V any](t *task.Task, spec *task.StoreSpec, key serde.Serde[K], value serde.Serde[V], sendOld bool) *tableStore[K, V] {
	store := t.Store(spec)
	references := []reflect.Kind{reflect.Map, reflect.Slice, reflect.Pointer, reflect.Interface}
	s := &tableStore[K, V]{task: t, store: store, sendOld: sendOld, entries: map[string]*entry[V]{},
		key: keyCodec(t, key, store.Changelog.Topic()), value: valueCodec(t, value, store.Changelog.Topic()),
		mutable: contains(reflect.TypeFor[V](), references), grows: contains(reflect.TypeFor[V](), append(references, reflect.String)),
		overhead: int64(reflect.TypeFor[entry[V]]().Size()) + mapSlotBytes}
	s.account = t.AddCache(spec, s)
	return s
}

// contains reports whether a value of type t has a part of one of the kinds.
func contains(t reflect.Type, kinds []reflect.Kind) bool {
	switch {
	case t.Kind() == reflect.Array:
		return contains(t.Elem(), kinds)
	case t.Kind() == reflect.Struct && t != reflect.TypeFor[time.Time]():
		for i := range t.NumField() {
			if contains(t.Field(i).Type, kinds) {
				return true
			}
		}
	}
	return slices.Contains(kinds, t.Kind())
}

// entry returns the cache entry of key, which may not be loaded.
func (s *tableStore[K, V]) entry(key K) *entry[V] {
	encoded := s.key.encode(key)
	e := s.entries[string(encoded)]
	if e == nil {
		e = &entry[V]{key: string(encoded)}
		s.entries[e.key] = e
		s.charge(e, 0)
	} else {
		e.used = true
	}
	return e
}

// current returns the entry of key with its latest value.
func (s *tableStore[K, V]) current(key K) *entry[V] {
	e := s.entry(key)
	if !e.loaded && !e.dirty {
		s.load(e)
		if e.present = e.stored != nil; e.present {
			e.value, e.timestamp = s.value.decodeStored(e.stored), e.storedTimestamp
		}
		s.charge(e, len(e.stored))
	}
	return e
}

func (s *tableStore[K, V]) load(e *entry[V]) {
	if e.loaded {
		return
	}
	e.loaded = true
	if local := s.store.Get(append(s.key.buf[:0], e.key...)); local != nil {
		var err error
		e.storedTimestamp, e.stored, err = task.SplitTimestamped(local)
		s.store.Check(err)
	}
}

// decodedFactor estimates the memory of a value, encoded and decoded, from its encoded size.
const decodedFactor = 3

// charge sets the memory that is accounted for e, whose value encodes to about size bytes.
func (s *tableStore[K, V]) charge(e *entry[V], size int) {
	s.setCharge(e, s.overhead+int64(len(e.key)+decodedFactor*size))
}

func (s *tableStore[K, V]) setCharge(e *entry[V], bytes int64) {
	delta := bytes - e.charged
	if e.charged = bytes; e.dirty {
		s.account.Charge(delta, delta)
	} else {
		s.account.Charge(delta, 0)
	}
}

func (s *tableStore[K, V]) setDirty(e *entry[V], dirty bool) {
	switch {
	case dirty && !e.dirty:
		s.account.Charge(0, e.charged)
	case !dirty && e.dirty:
		s.account.Charge(0, -e.charged)
	}
	e.dirty = dirty
}

func (s *tableStore[K, V]) getter(v view) getter[K, V] {
	return func(key K) (value V, _ int64, _ bool) {
		e := s.current(key)
		if v == latest || !e.dirty {
			return e.value, e.timestamp, e.present
		}
		if s.load(e); e.stored != nil {
			value = s.value.decodeStored(e.stored)
		}
		return value, e.storedTimestamp, e.stored != nil
	}
}

// put sets or deletes the key of r.
func (s *tableStore[K, V]) put(r *Record[K, V]) {
	e := s.entry(r.Key)
	s.save(e)
	e.value, e.present, e.timestamp = r.Value, !r.NullValue, r.Time.UnixMilli()
	s.charge(e, max(len(e.stored), s.task.InputBytes()))
	s.updated(e, r.Headers)
}

// edit returns the entry of key for a fold to change. The caller then calls updated.
func (s *tableStore[K, V]) edit(key K) *entry[V] {
	e := s.current(key)
	s.save(e)
	if s.grows {
		s.setCharge(e, e.charged+int64(s.task.InputBytes()))
	}
	return e
}

// save makes the next change of e revertible.
func (s *tableStore[K, V]) save(e *entry[V]) {
	undo := s.task.Undo()
	if undo == nil {
		return
	}
	saved := *e
	var encoded []byte
	if s.mutable && e.present {
		encoded = slices.Clone(s.value.encode(e.value))
	}
	undo.Add(func() {
		if encoded != nil {
			saved.value = s.value.decodeStored(encoded)
		}
		s.setDirty(e, saved.dirty)
		s.setCharge(e, saved.charged)
		*e = saved
	})
}

// updated notes that e has a new value.
func (s *tableStore[K, V]) updated(e *entry[V], headers []client.Header) {
	if s.task.Failed() {
		return
	}
	e.origin, e.headers = s.task.Origin(), headers
	if !s.account.Coalesces() {
		s.emit(s.write(e))
		return
	}
	if s.task.Undo() != nil {
		// A value that cannot be stored must fail now, while its record can be skipped.
		s.store.Changelog.Accepts(len(e.key)+len(s.value.encodeOrNull(e.value, !e.present)), e.timestamp)
	}
	if !e.dirty {
		s.setDirty(e, true)
		s.dirty = append(s.dirty, e)
	}
	s.updates++
	e.update = s.updates
}

// write stores e and returns the change to forward.
func (s *tableStore[K, V]) write(e *entry[V]) (c change[K, V]) {
	if s.sendOld {
		s.load(e)
		if c.hasOld = e.stored != nil; c.hasOld {
			c.old = s.value.decodeStored(e.stored)
		}
	}
	encoded := slices.Clone(s.value.encodeOrNull(e.value, !e.present))
	key := append(s.key.buf[:0], e.key...)
	s.store.Put(key, encoded, e.timestamp)
	c.Record = Record[K, V]{Key: s.key.decodeStored(key), Value: e.value, NullValue: !e.present, Time: time.UnixMilli(e.timestamp), Headers: e.headers}
	if s.mutable && e.present && !s.task.Failed() {
		c.Value = s.value.decodeStored(encoded) // subscribers may keep it while a fold changes e.value
	}
	e.stored, e.storedTimestamp, e.loaded, e.headers = encoded, e.timestamp, true, nil
	s.setDirty(e, false)
	s.charge(e, len(encoded))
	return c
}

// Flush writes and forwards the dirty entries in the order of their last updates. So a window's
// last update arrives downstream before the update that closes the window.
func (s *tableStore[K, V]) Flush() error {
	slices.SortFunc(s.dirty, func(a, b *entry[V]) int { return cmp.Compare(a.update, b.update) })
	var (
		e       *entry[V]
		c       change[K, V]
		changed bool
	)
	write := func() {
		if !e.present {
			s.load(e)
		}
		if changed = e.present || e.stored != nil; changed {
			c = s.write(e)
		}
		s.setDirty(e, false)
	}
	forward := func() {
		if changed {
			s.emit(c)
		}
	}
	record := func() *client.Record {
		return &client.Record{Key: []byte(e.key), Value: e.stored, Headers: c.Headers, Timestamp: c.Time}
	}
	for _, e = range s.dirty {
		if !e.dirty {
			continue
		}
		if err := s.task.FlushEntry(e.origin, write, forward, record); err != nil {
			return err
		}
	}
	clear(s.dirty)
	s.dirty = s.dirty[:0]
	return nil
}

// Evict drops clean entries. Those used since the last eviction get a second chance. Go starts
// each iteration of a map at a random place, which spreads the evictions.
func (s *tableStore[K, V]) Evict() {
	target := s.account.Used() * 3 / 4
	for range 2 {
		for key, e := range s.entries {
			switch {
			case s.account.Used() <= target:
				return
			case e.dirty:
			case e.used:
				e.used = false
			default:
				s.setCharge(e, 0)
				delete(s.entries, key)
			}
		}
	}
}
