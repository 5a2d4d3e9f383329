package catalog

import "strings"

// One key can have several variants in the topic: registries differ in the order of its JSON members and
// in its magic number, and Redpanda adds a sequence number to each. Replay treats them as one key, and
// compaction as different keys. Suppose that Redpanda wrote a version, and this registry deletes it with a
// tombstone under the usual key only. Compaction would in time remove the tombstone and keep Redpanda's
// record, so the version would return. This file tracks the variants, so that each gets its tombstone.

// keyVariant is the last record in the topic with certain key bytes, which is not a tombstone. Variants
// are listed only for keys that have had an unusual one or a skipped record. They take no more memory than
// the compacted topic: a tombstone removes one, and a later record replaces it.
type keyVariant struct {
	key   key
	bytes string
	// bindings has the id that the record takes, if it is that of a schema. A skipped record also has
	// those of the records before it with the same bytes, up to maxBindings.
	bindings []idBinding
	// skipped is the value of the record if replay has skipped it, and reason says why.
	skipped []byte
	reason  string
	// evict is true if compaction can change the state as long as the record is in the topic.
	evict bool
}

const maxBindings = 8

// idBinding is the schema text that a record gives to an id.
type idBinding struct {
	id   string // the versionKey of the context and the id
	text string
}

// conflictingRecord is a record that is not in effect, with the binding that it would make if it were.
type conflictingRecord struct {
	idBinding
	variant string // by name
}

func (v *Version) idBinding() idBinding {
	return idBinding{id: versionKey(ContextOf(v.Subject), v.ID), text: v.Schema}
}

// name identifies a key in all its variants. No name is a prefix of another.
func (k key) name() string {
	return versionKey(k.Type+separator+k.Subject+k.Context, k.Version)
}

func (p keyVariant) name() string { return p.key.name() + p.bytes }

// withPrefix returns the values of the entries whose keys have a prefix.
func withPrefix[V any](entries *index[V], prefix string) (found []V) {
	entries.Ascend(prefix, func(name string, value V) bool {
		if !strings.HasPrefix(name, prefix) {
			return false
		}
		found = append(found, value)
		return true
	})
	return found
}

// hasKeyVariants reports whether the variants of a key are listed.
func (s *Snapshot) hasKeyVariants(k key) (listed bool) {
	prefix := k.name()
	s.keyVariants.Ascend(prefix, func(name string, _ keyVariant) bool {
		listed = strings.HasPrefix(name, prefix)
		return false
	})
	return listed
}

// valueOf returns the value of a record that gives a key its present state, or nil if it has none.
func (s *Snapshot) valueOf(k key) any {
	switch k.Type {
	case keySchema:
		if v, set := s.versions.Get(versionKey(k.Subject, k.Version)); set {
			return v
		}
	case keyConfig:
		if c, set := s.configs.Get(k.Subject); set {
			return c.members
		}
	case keyMode:
		if mode, set := s.modes.Get(k.Subject); set {
			return subjectValue{Subject: k.Subject, Mode: mode}
		}
	case keyContext:
		if _, set := s.contexts.Get(k.Context); set {
			return contextValue{Tenant: defaultTenant, Context: k.Context}
		}
	}
	return nil
}

// tombstones returns the records that delete a key in every variant that the topic has.
func (s *Snapshot) tombstones(k key) []Record {
	usual := newRecord(k, nil)
	var records []Record
	for _, p := range withPrefix(&s.keyVariants, k.name()) {
		if p.skipped != nil {
			records = append(records, Record{Key: newRecord(key{Type: keyNoop, Skipped: p.bytes}, nil).Key, Value: p.skipped})
		}
		if p.bytes != string(usual.Key) {
			records = append(records, Record{Key: []byte(p.bytes)})
		}
	}
	return append(records, usual)
}

// listKeyVariants starts the list of a key's variants. Without a list, a key that has a value has its
// usual variant only.
func (s *State) listKeyVariants(k key) {
	c := &s.current
	value := c.valueOf(k)
	if value == nil || c.hasKeyVariants(k) {
		return
	}
	p := keyVariant{key: k, bytes: string(newRecord(k, nil).Key)}
	if v, ok := value.(*Version); ok {
		p.bindings = []idBinding{v.idBinding()}
	}
	c.keyVariants.Set(p.name(), p)
}

// forget removes a variant whose record a later one replaces, and returns it.
func (s *State) forget(p keyVariant) (old keyVariant, listed bool) {
	old, listed = s.current.keyVariants.Delete(p.name())
	for _, c := range old.bindings {
		s.conflicts.Delete(c.id + old.name())
	}
	return old, listed
}

// noteSkipped lists a record that has had no effect. Compaction would still let it replace an
// earlier record with the same bytes.
func (s *State) noteSkipped(p keyVariant) {
	s.listKeyVariants(p.key)
	old, listed := s.forget(p)
	p.evict = p.evict || old.evict || (listed && old.skipped == nil)
	s.succeed(p, old)
}

// succeed lists a variant as a conflicting record, with the bindings of the record that it may fail to
// replace.
func (s *State) succeed(p, old keyVariant) {
	p.bindings = append(p.bindings, old.bindings[:min(len(old.bindings), maxBindings-1)]...)
	s.current.keyVariants.Set(p.name(), p)
	s.addConflicts(p)
	s.unsettled = true
}

func (s *State) addConflicts(p keyVariant) {
	for _, c := range p.bindings {
		name := c.id + p.name()
		if other, exists := s.conflicts.Get(name); exists && other.text != c.text {
			c.text = "" // differs from every schema
		}
		s.conflicts.Set(name, conflictingRecord{idBinding: c, variant: p.name()})
	}
}

// noteReplaced lists the records that gave a version its id as conflicting, when it no longer has that id.
func (s *State) noteReplaced(old *Version) {
	for _, p := range withPrefix(&s.current.keyVariants, old.key().name()) {
		s.addConflicts(p)
	}
}

// evictConflicts marks the records that give another text to the id of v, and reports whether there are
// any.
//
// The first record with an id wins. Suppose that v has id 7, a later record with id 7 and another text was
// skipped, and v is then written again to soft-delete it. Compaction removes the first record of v, so the
// skipped one would come first and take the id.
func (s *State) evictConflicts(v *Version) (found bool) {
	own := v.idBinding()
	for _, r := range withPrefix(&s.conflicts, own.id) {
		if !sameText(r.text, own.text) {
			p, _ := s.current.keyVariants.Get(r.variant)
			p.evict = true
			s.current.keyVariants.Set(p.name(), p)
			s.unsettled = true
			found = true
		}
	}
	return found
}
