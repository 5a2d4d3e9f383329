package catalog

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"barnabas/internal/formats/schemas"
)

// State replays the records of the topic. One goroutine uses it at a time.
type State struct {
	current Snapshot
	// conflicts is keyed by the id and the name of the key variant.
	conflicts index[conflictingRecord]
	// last is the position of the last record from Redpanda.
	last      position
	unsettled bool
}

// Defaults are the settings that apply while no record sets them.
type Defaults struct {
	Level Level
	// ModesAreFixed forbids changes of modes.
	ModesAreFixed bool
	// ValidateFields is the default of validateFields, and LenientSchemas the opposite of that of
	// validateNewSchemas.
	ValidateFields, LenientSchemas bool
}

// NewState returns the state of an empty topic.
func NewState(defaults Defaults) *State {
	return &State{current: Snapshot{defaults: defaults, parsed: newParseCache()}}
}

// Snapshot returns the current state, which any goroutine may read. It costs a few allocations.
func (s *State) Snapshot() *Snapshot {
	c := &s.current
	return &Snapshot{defaults: c.defaults, parsed: c.parsed,
		versions: c.versions.Copy(), byID: c.byID.Copy(), byGUID: c.byGUID.Copy(), referrers: c.referrers.Copy(),
		configs: c.configs.Copy(), modes: c.modes.Copy(), contexts: c.contexts.Copy(), maxIDs: c.maxIDs.Copy(),
		populations: c.populations.Copy(), recordedIDs: c.recordedIDs.Copy(), keyVariants: c.keyVariants.Copy(), rewrites: c.rewrites.Copy(),
		unknown: c.unknown.Copy()}
}

// Apply replays one record. After an error the record has been skipped. Records of unknown types
// are only remembered for Problems.
func (s *State) Apply(r Record) error {
	var read struct {
		key
		position
	}
	if err := json.Unmarshal(r.Key, &read); err != nil {
		return fmt.Errorf("the key is not that of a registry record: %w", err)
	}
	k := read.usual()
	if strings.Contains(k.Subject+k.Context, separator) {
		return errors.New("the key has a zero byte")
	}
	// Redpanda and Karapace also take an empty value for a deletion.
	if len(r.Value) == 0 || string(r.Value) == "null" || string(r.Value) == `""` {
		r.Value = nil
	}
	lost := false
	if read.Seq != nil && r.Value != nil {
		lost = read.collidesWith(s.last)
		if !lost {
			s.last = read.position
		}
	}
	c := &s.current
	switch k.Type {
	case keySchema, keyConfig, keyMode, keyContext:
		// A setting that has lost is repeated by its writer, and displaces nothing until then.
		return s.applyKeyVariant(keyVariant{key: k, bytes: string(r.Key), evict: lost && k.Type == keySchema}, r.Value, r.Transactional)
	case keyDeleteSubject:
		var v subjectValue
		err := replace(r.Value, func(decoded subjectValue) { v = decoded }, func() {})
		s.softDelete(k.Subject, v.Version, string(r.Key))
		return err
	case keyClearSubject:
		return replace(r.Value, func(subjectValue) { s.clearDeleted(k.Subject) }, func() {})
	case keyNoop:
		s.noteSetAside(k, r)
		if k.Context != "" {
			return replace(r.Value, func(v maxIDValue) {
				s.raiseMaxID(k.Context, v.MaxID)
				c.recordedIDs.Set(k.Context, v.MaxID)
			}, func() {})
		}
	default:
		s.noteUnknown(k, r)
	}
	return nil
}

// applyKeyVariant replays a record that sets or deletes the value of its key.
func (s *State) applyKeyVariant(p keyVariant, value []byte, transactional bool) (err error) {
	c := &s.current
	k := p.key
	var v *Version
	if k.Type == keySchema && value != nil {
		v, err = decodeVersion(k, value)
	}
	if v != nil {
		s.raiseMaxID(ContextOf(v.Subject), v.ID)
		err = s.checkID(v)
		p.bindings = []idBinding{v.idBinding()}
	}
	if p.evict {
		err = errors.New("another Redpanda node has written first")
	}
	usual := p.bytes == string(newRecord(k, nil).Key)
	if !usual {
		s.listKeyVariants(k)
	}
	if err == nil && k.Type != keySchema {
		err = s.applySetting(k, value)
	}
	if err != nil {
		p.skipped = bytes.Clone(value)
		p.reason = err.Error()
		s.noteSkipped(p)
		return err
	}
	listed := !usual || c.hasKeyVariants(k)
	contested := v != nil && s.evictConflicts(v)
	old, _ := s.forget(p)
	inherited := v != nil && c.settleOrigin(v, transactional)
	if k.Type == keySchema {
		s.applySchema(k, v)
	}
	if inherited {
		c.rewrites.Set(k.name(), k)
		s.unsettled = true
	}
	switch {
	case contested && listed:
		// A compacted topic can skip this record, and then the one that it replaces stays in effect.
		p.evict = true
		s.succeed(p, old)
	case listed && value != nil:
		c.keyVariants.Set(p.name(), p)
	}
	s.unsettled = s.unsettled || value == nil
	return nil
}

func (s *State) applySetting(k key, value []byte) error {
	c := &s.current
	switch k.Type {
	case keyConfig:
		return replace(value, func(config storedConfig) { c.configs.Set(k.Subject, &config) }, func() { c.configs.Delete(k.Subject) })
	case keyMode:
		return replace(value, func(v subjectValue) { c.modes.Set(k.Subject, v.Mode) }, func() { c.modes.Delete(k.Subject) })
	}
	return replace(value, func(contextValue) { c.contexts.Set(k.Context, true) }, func() { c.contexts.Delete(k.Context) })
}

// replace calls set with the decoded value, or remove for a tombstone.
func replace[T any](value []byte, set func(T), remove func()) error {
	if value == nil {
		remove()
		return nil
	}
	var decoded T
	if err := json.Unmarshal(value, &decoded); err != nil {
		return fmt.Errorf("the value is malformed: %w", err)
	}
	set(decoded)
	return nil
}

// IDIn returns the context and the id that a record takes, if it is that of a schema.
func IDIn(r Record) (context string, id int32, ok bool) {
	var k key
	var v struct {
		ID int32 `json:"id"`
	}
	ok = json.Unmarshal(r.Key, &k) == nil && k.Type == keySchema && json.Unmarshal(r.Value, &v) == nil
	return ContextOf(k.Subject), v.ID, ok
}

func decodeVersion(k key, value []byte) (*Version, error) {
	v := new(Version)
	if err := json.Unmarshal(value, v); err != nil {
		return nil, fmt.Errorf("the value is malformed: %w", err)
	}
	if k.Version < 1 || v.ID < 0 {
		return nil, errors.New("the version or the id is out of range")
	}
	v.Subject = k.Subject
	v.Version = k.Version
	v.tidy()
	v.guid = v.GUID()
	// Only Karapace writes the type after the schema.
	v.sorted = v.Type == schemas.JSON && bytes.Index(value, []byte(`"schemaType":`)) > bytes.Index(value, []byte(`"schema":`))
	return v, nil
}

// checkID enforces invariant 1.
func (s *State) checkID(v *Version) error {
	holder := s.current.ByID(ContextOf(v.Subject), v.ID, "")
	switch {
	case holder == nil:
	case holder.Schema == v.Schema:
		v.Schema = holder.Schema // one copy of the text
	case !sameText(holder.Schema, v.Schema):
		return fmt.Errorf("id %d already belongs to another schema, in version %d of subject %q", v.ID, holder.Version, holder.Subject)
	}
	return nil
}

// applySchema gives a key the version v, or none if v is nil.
func (s *State) applySchema(k key, v *Version) {
	c := &s.current
	c.rewrites.Delete(k.name())
	if old, exists := c.versions.Get(versionKey(k.Subject, k.Version)); exists {
		s.evictConflicts(old)
		if v == nil || v.ID != old.ID {
			s.noteReplaced(old)
			s.unsettled = true
		}
		s.eachIndex(old, func(index *versionIndex, key string) { index.Delete(key) })
		s.count(old, -1)
	}
	if v == nil {
		return
	}
	s.index(v)
	s.count(v, 1)
	if s.evictConflicts(v) {
		c.rewrites.Set(k.name(), k)
	}
}

func (s *State) index(v *Version) {
	s.eachIndex(v, func(index *versionIndex, key string) { index.Set(key, v) })
}

// count changes the number of versions in the context of v.
func (s *State) count(v *Version, change int) {
	populations := &s.current.populations
	context := ContextOf(v.Subject)
	if n, _ := populations.Get(context); n+change == 0 {
		populations.Delete(context)
	} else {
		populations.Set(context, n+change)
	}
}

// eachIndex calls f with each key under which v is indexed.
func (s *State) eachIndex(v *Version, f func(*versionIndex, string)) {
	c := &s.current
	own := versionKey(v.Subject, v.Version)
	context := ContextOf(v.Subject)
	f(&c.versions, own)
	f(&c.byID, versionKey(context, v.ID)+own)
	f(&c.byGUID, v.guid+separator+own)
	if v.RuleSet != nil {
		// Release 0.2 hashed the text of the rules, and records can carry that GUID.
		f(&c.byGUID, formatGUID(v.digest())+separator+own)
		f(&c.byGUID, formatGUID(v.digestWith(v.RuleSet))+separator+own)
	}
	for _, r := range v.References {
		f(&c.referrers, versionKey(r.target(context), r.Version)+own)
	}
}

func (s *State) raiseMaxID(context string, id int32) {
	if id > s.current.MaxID(context) {
		s.current.maxIDs.Set(context, id)
	}
}

// softDelete replays a DELETE_SUBJECT record with the given key bytes. A version that only an
// earlier record with these bytes has deleted would be live again after compaction.
func (s *State) softDelete(subject string, upTo int32, keyBytes string) {
	for _, v := range s.current.Versions(subject, All) {
		switch {
		case v.Version <= upTo && !v.Deleted:
			deleted := *v
			deleted.Deleted = true
			deleted.deletedBy = keyBytes
			s.index(&deleted)
		case v.Version > upTo && v.deletedBy == keyBytes:
			s.current.rewrites.Set(v.key().name(), v.key())
			s.unsettled = true
		}
	}
}

func (s *State) clearDeleted(scope string) {
	for _, v := range s.current.inScope(scope, DeletedOnly) {
		s.listKeyVariants(v.key())
		s.applySchema(v.key(), nil)
	}
}

// separator ends a name in the key of an index, so that the keys with one name are adjacent.
const separator = "\x00"

// versionKey returns the key of a name and a number. Keys sort by name, then by number.
func versionKey(name string, number int32) string {
	return name + separator + string(binary.BigEndian.AppendUint32(make([]byte, 0, 4), uint32(number)))
}
