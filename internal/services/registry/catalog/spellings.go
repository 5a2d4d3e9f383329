package catalog

import (
	"strings"

	"github.com/tidwall/btree"
)

// A key has several spellings: registries differ in the order of its members and in its magic
// number, and Redpanda adds a sequence number to each. Replay treats them as one key, and
// compaction as different keys. This file keeps track of the difference.

// spelling is the last record in the topic with certain key bytes, which is not a tombstone.
// Spellings are listed only for keys that have had an unusual one or a skipped record. They take no
// more memory than the compacted topic: a tombstone removes one, and a later record replaces it.
type spelling struct {
	key   key
	bytes string
	// claims has the id that the record takes, if it is that of a schema. A skipped record also has
	// those of the records before it with the same bytes, up to maxClaims.
	claims []claim
	// skipped is the value of the record if replay has skipped it, and reason says why.
	skipped []byte
	reason  string
	// evict is true if compaction can change the state as long as the record is in the topic.
	evict bool
}

const maxClaims = 8

// claim is the text that a record gives to an id.
type claim struct {
	id   string // the versionKey of the context and the id
	text string
}

// rival is a claim of a record that is not in effect.
type rival struct {
	claim
	spelling string // by name
}

func (v *Version) claim() claim {
	return claim{id: versionKey(ContextOf(v.Subject), v.ID), text: v.Schema}
}

// name identifies a key in all its spellings. No name is a prefix of another.
func (k key) name() string {
	return versionKey(k.Type+separator+k.Subject+k.Context, k.Version)
}

func (p spelling) name() string { return p.key.name() + p.bytes }

// withPrefix returns the values of the entries whose keys have a prefix.
func withPrefix[V any](index *btree.Map[string, V], prefix string) (found []V) {
	index.Ascend(prefix, func(name string, value V) bool {
		if !strings.HasPrefix(name, prefix) {
			return false
		}
		found = append(found, value)
		return true
	})
	return found
}

// hasSpellings reports whether the spellings of a key are listed.
func (s *Snapshot) hasSpellings(k key) (listed bool) {
	prefix := k.name()
	s.spellings.Ascend(prefix, func(name string, _ spelling) bool {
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

// tombstones returns the records that delete a key in every spelling that the topic has.
func (s *Snapshot) tombstones(k key) []Record {
	usual := newRecord(k, nil)
	var records []Record
	for _, p := range withPrefix(&s.spellings, k.name()) {
		if p.skipped != nil {
			records = append(records, Record{Key: newRecord(key{Type: keyNoop, Skipped: p.bytes}, nil).Key, Value: p.skipped})
		}
		if p.bytes != string(usual.Key) {
			records = append(records, Record{Key: []byte(p.bytes)})
		}
	}
	return append(records, usual)
}

// listSpellings starts the list of a key's spellings. Without a list, a key that has a value has
// its usual spelling only.
func (s *State) listSpellings(k key) {
	c := &s.current
	value := c.valueOf(k)
	if value == nil || c.hasSpellings(k) {
		return
	}
	p := spelling{key: k, bytes: string(newRecord(k, nil).Key)}
	if v, ok := value.(*Version); ok {
		p.claims = []claim{v.claim()}
	}
	c.spellings.Set(p.name(), p)
}

// forget removes a spelling whose record a later one replaces, and returns it.
func (s *State) forget(p spelling) (old spelling, listed bool) {
	old, listed = s.current.spellings.Delete(p.name())
	for _, c := range old.claims {
		s.rivals.Delete(c.id + old.name())
	}
	return old, listed
}

// noteSkipped lists a record that has had no effect. Compaction would still let it replace an
// earlier record with the same bytes.
func (s *State) noteSkipped(p spelling) {
	s.listSpellings(p.key)
	old, listed := s.forget(p)
	p.evict = p.evict || old.evict || (listed && old.skipped == nil)
	s.succeed(p, old)
}

// succeed lists a spelling as a rival, with the claims of the record that it may fail to replace.
func (s *State) succeed(p, old spelling) {
	p.claims = append(p.claims, old.claims[:min(len(old.claims), maxClaims-1)]...)
	s.current.spellings.Set(p.name(), p)
	s.addRivals(p)
	s.unsettled = true
}

func (s *State) addRivals(p spelling) {
	for _, c := range p.claims {
		name := c.id + p.name()
		if other, exists := s.rivals.Get(name); exists && other.text != c.text {
			c.text = "" // differs from every schema
		}
		s.rivals.Set(name, rival{claim: c, spelling: p.name()})
	}
}

// noteReplaced makes rivals of the records that gave a version its id, when it no longer has it.
func (s *State) noteReplaced(old *Version) {
	for _, p := range withPrefix(&s.current.spellings, old.key().name()) {
		s.addRivals(p)
	}
}

// evictRivals marks the records that give another text to the id of v, and reports whether there
// are any. The first record with an id wins, so compaction can make one of them the winner once a
// record of v comes after it.
func (s *State) evictRivals(v *Version) (found bool) {
	own := v.claim()
	for _, r := range withPrefix(&s.rivals, own.id) {
		if !sameText(r.text, own.text) {
			p, _ := s.current.spellings.Get(r.spelling)
			p.evict = true
			s.current.spellings.Set(p.name(), p)
			s.unsettled = true
			found = true
		}
	}
	return found
}
