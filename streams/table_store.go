package streams

import (
	"cmp"
	"math"
	"reflect"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/serde"
	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/state"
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
	// keepsStored is true if entries keep their encoded values, because old values are needed.
	keepsStored bool
	// mutable is true if a copy of a V can share memory that a fold changes in place.
	mutable bool
	// factor estimates the memory that a V refers to from its encoded size; 0 if it refers to none.
	// That size is unknown until the value is encoded, so each update is charged with the size of
	// its input record.
	factor   int
	overhead int // of an entry and its bucket

	entries entryTable[V]
	filter  *windowFilter // nil unless the keys are windows
	// dirty has one element for each entry whose value the store lacks, at entry.update minus one.
	// Such an entry is never evicted. Flush empties dirty before each commit.
	dirty []update[V]
	// updates numbers the updates, so that Flush can forward them in order.
	updates uint64
	encoded []byte // the value that was written last, until the next is encoded
}

// storedValue is what the store has for a key.
type storedValue struct {
	encoded   []byte // nil if it has nothing
	timestamp int64
}

// update is the last update of a dirty entry.
type update[V any] struct {
	entry   *entry[V] // nil if the update was reverted
	number  uint64
	origin  task.Origin
	headers []client.Header
}

// The memory of the parts of the cache, in bytes.
const (
	mapSlotBytes = 56  // in a map that is half full
	bucketBytes  = 16  // in a table that is half full
	updateBytes  = 128 // in a list that is half full
	storedBytes  = 48
	headerBytes  = 56
	// referenceFactor is the factor of a type with maps, slices or pointers.
	referenceFactor = 4
)

// allocated returns about the memory that an object of n bytes takes.
func allocated(n int) int { return (n + n/16 + 15) &^ 15 }

func newTableStore[K, V any](t *task.Task, spec *task.StoreSpec, key serde.Serde[K], value serde.Serde[V], sendOld bool) *tableStore[K, V] {
	store := t.Store(spec)
	valueType := reflect.TypeFor[V]()
	s := &tableStore[K, V]{task: t, store: store, sendOld: sendOld, keepsStored: sendOld,
		key: keyCodec(t, key, store.Changelog.Topic()), value: valueCodec(t, value, store.Changelog.Topic()),
		mutable:  contains(valueType, []reflect.Kind{reflect.Map, reflect.Slice, reflect.Pointer, reflect.Interface}),
		overhead: (int(reflect.TypeFor[entry[V]]().Size())+15)&^15 + bucketBytes}
	switch {
	case valueType == reflect.TypeFor[[]byte](), !s.mutable && contains(valueType, []reflect.Kind{reflect.String}):
		s.factor = 1
	case s.mutable:
		s.factor = referenceFactor
	}
	if layout, windowed := store.Layout.(*state.Segmented); windowed {
		s.filter = newWindowFilter(layout)
	}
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

// entry returns the cache entry of key, whose value may not be known.
func (s *tableStore[K, V]) entry(key K) *entry[V] {
	e, added := s.entries.get(s.key.encode(key))
	if added {
		s.charge(e, 0)
	}
	return e
}

// current returns the entry of key with its latest value.
func (s *tableStore[K, V]) current(key K) *entry[V] {
	e := s.entry(key)
	if !e.known && s.filter != nil && s.filter.excludes(e.key, e.hash) {
		e.known = true
		if s.keepsStored {
			e.stored = new(storedValue)
			s.addCharge(e, storedBytes)
		}
	}
	if !e.known {
		stored := s.load(e)
		e.known = true
		e.present = stored.encoded != nil
		if e.present {
			e.value = s.value.decodeStored(stored.encoded)
			e.timestamp = stored.timestamp
		}
		s.charge(e, len(stored.encoded))
	}
	return e
}

// load returns what the store has for the key of e.
func (s *tableStore[K, V]) load(e *entry[V]) (stored storedValue) {
	if e.stored != nil {
		return *e.stored
	}
	if local := s.store.Get(append(s.key.buf[:0], e.key...)); local != nil {
		var err error
		stored.timestamp, stored.encoded, err = task.SplitTimestamped(local)
		s.store.Check(err)
	}
	if s.keepsStored {
		e.stored = new(stored)
		s.addCharge(e, storedBytes+len(stored.encoded))
	}
	return stored
}

// charge sets the memory that is accounted for e, whose value encodes to about size bytes.
func (s *tableStore[K, V]) charge(e *entry[V], size int) {
	bytes := s.overhead + allocated(len(e.key)) + allocated(s.factor*size)
	if e.stored != nil {
		bytes += storedBytes + allocated(len(e.stored.encoded))
	}
	if e.update != 0 {
		bytes += updateBytes + sizeOfHeaders(s.dirty[e.update-1].headers)
	}
	s.addCharge(e, bytes-int(e.charged))
}

func (s *tableStore[K, V]) addCharge(e *entry[V], bytes int) {
	delta := min(int64(bytes), math.MaxInt32-int64(e.charged))
	e.charged += int32(delta)
	if e.update != 0 {
		s.account.Charge(delta, delta)
	} else {
		s.account.Charge(delta, 0)
	}
}

// setUpdate sets e.update, which makes the entry dirty or clean.
func (s *tableStore[K, V]) setUpdate(e *entry[V], update int32) {
	switch {
	case update != 0 && e.update == 0:
		s.account.Charge(0, int64(e.charged))
		s.account.AddDirty(1)
	case update == 0 && e.update != 0:
		s.account.Charge(0, -int64(e.charged))
		s.account.AddDirty(-1)
	}
	e.update = update
}

func (s *tableStore[K, V]) getter(v view) getter[K, V] {
	s.keepsStored = s.keepsStored || v == forwarded
	return func(key K) (value V, _ int64, _ bool) {
		e := s.current(key)
		if v == latest || e.update == 0 {
			return e.value, e.timestamp, e.present
		}
		stored := s.load(e)
		if stored.encoded != nil {
			value = s.value.decodeStored(stored.encoded)
		}
		return value, stored.timestamp, stored.encoded != nil
	}
}

// put sets or deletes the key of r. It does not read the store.
func (s *tableStore[K, V]) put(r *Record[K, V]) {
	e := s.entry(r.Key)
	s.save(e)
	e.value = r.Value
	e.known = true
	e.present = !r.NullValue
	e.timestamp = r.Time.UnixMilli()
	s.charge(e, s.task.InputBytes())
	s.updated(e, r.Headers)
}

// edit returns the entry of key for a fold to change. The caller then calls updated.
func (s *tableStore[K, V]) edit(key K) *entry[V] {
	e := s.current(key)
	s.save(e)
	if s.factor > 0 {
		s.addCharge(e, s.task.InputBytes())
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
	var last update[V]
	if e.update != 0 {
		last = s.dirty[e.update-1]
	}
	var encoded []byte
	if s.mutable && e.present {
		encoded = slices.Clone(s.value.encode(e.value))
	}
	undo.Add(func() {
		if encoded != nil {
			saved.value = s.value.decodeStored(encoded)
		}
		if e.update != 0 {
			s.dirty[e.update-1] = last
		}
		s.setUpdate(e, saved.update)
		s.addCharge(e, int(saved.charged-e.charged))
		saved.next = e.next
		*e = saved
	})
}

// updated notes that e has a new value.
func (s *tableStore[K, V]) updated(e *entry[V], headers []client.Header) {
	if s.task.Failed() {
		return
	}
	if !s.account.Coalesces() {
		s.emit(s.write(e, headers))
		return
	}
	if s.task.Undo() != nil {
		// A value that cannot be stored must fail now, while its record can be skipped.
		s.store.Changelog.Accepts(len(e.key)+len(s.value.encodeOrNull(e.value, !e.present)), e.timestamp)
	}
	if e.update == 0 {
		if len(s.dirty) == cap(s.dirty) {
			s.dirty = slices.Grow(s.dirty, len(s.dirty)) // append would copy a long list four times as often
		}
		s.dirty = append(s.dirty, update[V]{entry: e})
		s.setUpdate(e, int32(len(s.dirty)))
		s.addCharge(e, updateBytes)
	}
	u := &s.dirty[e.update-1]
	if len(headers)+len(u.headers) > 0 {
		s.addCharge(e, sizeOfHeaders(headers)-sizeOfHeaders(u.headers))
		u.headers = cloneHeaders(headers)
	}
	s.updates++
	u.number = s.updates
	u.origin = s.task.Origin()
}

func sizeOfHeaders(headers []client.Header) (bytes int) {
	for _, h := range headers {
		bytes += headerBytes + len(h.Key) + len(h.Value)
	}
	return bytes
}

// cloneHeaders copies headers, whose values would otherwise keep a whole fetch response in memory.
func cloneHeaders(headers []client.Header) []client.Header {
	headers = slices.Clone(headers)
	for i := range headers {
		headers[i].Value = slices.Clone(headers[i].Value)
	}
	return headers
}

// write stores e and returns the change to forward.
func (s *tableStore[K, V]) write(e *entry[V], headers []client.Header) (c change[K, V]) {
	if s.sendOld {
		if old := s.load(e).encoded; old != nil {
			c.old = s.value.decodeStored(old)
			c.hasOld = true
		}
	}
	s.encoded = s.value.encodeOrNull(e.value, !e.present)
	key := append(s.key.buf[:0], e.key...)
	s.store.Put(key, s.encoded, e.timestamp)
	c.Record = Record[K, V]{Key: s.key.decodeStored(key), Value: e.value, NullValue: !e.present, Time: time.UnixMilli(e.timestamp), Headers: headers}
	if s.mutable && e.present && !s.task.Failed() {
		c.Value = s.value.decodeStored(s.encoded) // subscribers may keep it while a fold changes e.value
	}
	if s.keepsStored {
		e.stored = &storedValue{encoded: slices.Clone(s.encoded), timestamp: e.timestamp}
	}
	s.setUpdate(e, 0)
	s.charge(e, len(s.encoded))
	return c
}

// Flush writes and forwards the dirty entries in the order of their last updates. So a window's
// last update arrives downstream before the update that closes the window. Downstream operators
// may read the table meanwhile, but none updates it.
func (s *tableStore[K, V]) Flush() error {
	order := make([]int32, 0, len(s.dirty))
	for i := range s.dirty {
		if s.dirty[i].entry != nil {
			order = append(order, int32(i))
		}
	}
	slices.SortFunc(order, func(a, b int32) int { return cmp.Compare(s.dirty[a].number, s.dirty[b].number) })
	var (
		u       *update[V]
		c       change[K, V]
		changed bool
	)
	write := func() {
		changed = u.entry.present || s.load(u.entry).encoded != nil
		if changed {
			c = s.write(u.entry, u.headers)
		} else {
			s.setUpdate(u.entry, 0)
			s.charge(u.entry, 0)
		}
	}
	forward := func() {
		if changed {
			s.emit(c)
		}
	}
	record := func() *client.Record {
		return &client.Record{Key: []byte(u.entry.key), Value: slices.Clone(s.encoded), Headers: c.Headers, Timestamp: c.Time}
	}
	for _, i := range order {
		u = &s.dirty[i]
		if err := s.task.FlushEntry(u.origin, write, forward, record); err != nil {
			return err
		}
	}
	s.dirty = nil // only dirty entries are charged for it
	return nil
}

// Evict drops a sixteenth of the cache, as far as it is clean.
func (s *tableStore[K, V]) Evict() {
	used := s.account.Used()
	if s.filter == nil {
		s.account.Charge(-s.entries.evict(used/16+1, func(*entry[V]) {}), 0)
		return
	}
	before := s.filter.bytes()
	freed := s.entries.evict(used/16+1, func(e *entry[V]) {
		if e.present {
			s.filter.add(e.key, e.hash, used)
		}
	})
	if s.filter.bytes() > used/4 { // other tables have taken over the cache
		s.filter.reset()
	}
	s.account.Charge(s.filter.bytes()-before-freed, 0)
}
