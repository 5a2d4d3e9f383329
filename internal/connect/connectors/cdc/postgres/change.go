package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
)

// minCommitSize is the least size of a commit record. A sink may order the changes that were made before the preceding
// commit within so many bytes after it, so a change in that range shares their position.
const minCommitSize = 46

func (s *stream) table(oid uint32) (*loggedTable, error) {
	if t := s.logged[oid]; t != nil {
		return t, nil
	}
	return nil, fmt.Errorf("the server has sent a change of the table with the OID %d without describing it", oid)
}

// describe builds the relation of a table. The log has the names and types of the columns as
// they were; the catalog adds the rest as it is now.
func (s *stream) describe(ctx context.Context, t *loggedTable) error {
	now, err := s.presentDefinition(ctx, t)
	if err != nil {
		return err
	}
	t.unsent, err = s.findUnsentKey(ctx, t, now)
	if err != nil {
		return err
	}
	key, err := s.loggedKey(ctx, t, now)
	if err != nil {
		return err
	}
	attributes := slices.Clone(t.attributes)
	for i := range attributes {
		a := &attributes[i]
		at := slices.IndexFunc(now.attributes, func(c attribute) bool { return c.name == a.name })
		if at >= 0 {
			a.presentTypeOID = now.attributes[at].typeOID
		}
		if at >= 0 && now.oid == int64(t.oid) {
			current := now.attributes[at]
			a.required = current.required
			a.comment = current.comment
			if current.typeOID == a.typeOID {
				a.expression = current.expression
			}
		}
		a.required = a.required || (t.identity != 'f' && slices.Contains(t.identifying, a.name))
	}
	t.relation, err = s.newRelation(ctx, s.catalog, t.id, attributes, key)
	return err
}

// relax makes the columns optional that are NOT NULL now and were null at the time of a change.
func (s *stream) relax(ctx context.Context, t *loggedTable, cells []cell) (err error) {
	var attributes []attribute
	for i, c := range cells {
		if c.kind == cellNull && t.relation.attributes[i].required {
			if attributes == nil {
				attributes = slices.Clone(t.relation.attributes)
			}
			attributes[i].required = false
		}
	}
	if attributes != nil {
		t.relation, err = s.newRelation(ctx, s.catalog, t.id, attributes, t.relation.key)
	}
	return err
}

// row handles an insert, an update or a delete.
func (s *stream) row(ctx context.Context, b connect.Batch, kind byte, at lsn, d *decoder) error {
	t, err := s.table(d.uint32())
	if err != nil {
		return err
	}
	switch kind {
	case 'I':
		s.step("INSERT", at)
	case 'U':
		s.step("UPDATE", at)
	default:
		s.step("DELETE", at)
	}
	if !t.captured {
		s.noteSkipped(t)
	}
	s.emitter.SharesPosition = at < s.lastCommit+minCommitSize
	counted := s.Transactions() || s.emitter.SharesPosition
	if !t.captured || (s.emitter.Replaying && !counted) {
		return nil
	}
	if !t.entered && !s.emitter.Replaying {
		if err := s.enterTable(ctx, b, t, at); err != nil {
			return err
		}
	}
	defer s.emitter.ForgetAltered()
	var whole bool
	s.before, s.after, whole = d.change(s.before[:0], s.after[:0], len(t.attributes))
	if d.err != nil {
		return d.err
	}
	if len(t.attributes) > 0 && (kind == 'D') != (len(s.after) == 0) {
		return errMessage
	}
	incomplete := false
	for i := range s.after {
		if s.after[i].kind == cellUnchanged && len(s.before) > 0 && s.before[i].kind == cellText {
			s.after[i] = s.before[i]
		}
		incomplete = incomplete || s.after[i].kind == cellUnchanged
	}
	s.unavailable = s.unavailable[:0]
	s.emitter.StandIns = cdc.StandIns{}
	if incomplete {
		t, err = s.completeRow(ctx, t, kind)
		if err != nil {
			return err
		}
		for _, c := range s.after {
			s.unavailable = append(s.unavailable, c.kind == cellUnchanged)
		}
	}
	before, after, err := s.convert(ctx, t, whole)
	if err != nil {
		return err
	}
	if t.unsent.column != "" {
		if err := s.checkUnsentKey(t, kind, before, at); err != nil {
			return err
		}
	}
	if len(s.before) > 0 {
		err = s.checkOldKey(ctx, t, whole, before, at)
		if kind == 'U' && errors.Is(err, cdc.ErrDropped) {
			before = nil // the new row has its key
		} else if err != nil {
			return err
		}
	}
	s.changed = t
	s.prepare(t.id, at)
	switch kind {
	case 'I':
		return s.emitter.Create(b, t.relation.Table, after)
	case 'U':
		return s.emitter.UpdatePartial(b, t.relation.Table, before, after, s.unavailable)
	}
	return s.emitter.Delete(b, t.relation.Table, before)
}

// convert parses s.before and s.after. The server does not announce a new label of an enum, so
// a row that has one is parsed a second time with the types read again.
func (s *stream) convert(ctx context.Context, t *loggedTable, whole bool) (before, after []connect.Value, err error) {
	for {
		forgotten := s.types.refresh()
		if forgotten {
			t.relation = nil
			for _, other := range s.logged {
				other.relation = nil
				other.reduced = nil
			}
		}
		if t.relation == nil {
			err = s.describe(ctx, t)
		}
		if err == nil {
			err = s.relax(ctx, t, s.after)
		}
		if err == nil && whole {
			err = s.relax(ctx, t, s.before)
		}
		s.scratch.Reset()
		if err == nil && len(s.before) > 0 {
			before, err = t.relation.convert(s.emitter, &s.scratch, s.before)
		}
		if err == nil && len(s.after) == len(t.attributes) {
			after, err = t.relation.convert(s.emitter, &s.scratch, s.after)
		}
		if err != nil || !s.types.stale {
			return before, after, err
		}
	}
}

func (s *stream) truncate(ctx context.Context, b connect.Batch, at lsn, d *decoder) error {
	n := d.uint32()
	d.byte() // the options
	for ; n > 0 && d.err == nil; n-- {
		t, err := s.table(d.uint32())
		if err == nil && t.captured {
			s.step("TRUNCATE", at)
			err = s.emitTruncation(ctx, b, t, at)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *stream) emitTruncation(ctx context.Context, b connect.Batch, t *loggedTable, at lsn) error {
	if t.relation == nil {
		if err := s.describe(ctx, t); err != nil {
			return err
		}
	}
	s.prepare(t.id, at)
	return s.emitter.Truncate(b, t.relation.Table)
}

// message handles a call of pg_logical_emit_message.
func (s *stream) message(b connect.Batch, at lsn, d *decoder) error {
	transactional := d.byte()&1 != 0
	d.lsn()
	prefix := d.text()
	content := d.take(int(int32(d.uint32())))
	if d.err != nil {
		return d.err
	}
	if transactional {
		s.step("MESSAGE", at)
	} else {
		// The LSN is the end of the message's record, so a task that starts there does not get it again.
		s.position.commit = max(s.position.commit, at)
		s.lastCommit = at
		s.emitter.Source.Time = time.Now()
	}
	if selected, err := s.selectsMessage(prefix); !selected {
		return err
	}
	spec, encode := s.BinaryType()
	if s.messageKey == nil {
		const name = "io.debezium.connector.postgresql.Message"
		spec.Optional = true
		s.messageKey = cdc.NamedStruct(name+"Key", cdc.Optional("prefix", connect.String))
		s.messageBlock = cdc.NamedStruct(name, cdc.Optional("prefix", connect.String), connect.Field{Name: "content", Schema: connect.MustSchema(spec)})
		s.messageValue = cdc.NamedStruct(name+"Value", cdc.Required("op", connect.String), cdc.Optional("ts_ms", connect.Int64),
			connect.Field{Name: "source", Schema: s.emitter.SourceSchema()}, connect.Field{Name: "transaction", Schema: s.emitter.TransactionSchema()},
			connect.Field{Name: "message", Schema: s.messageBlock})
	}
	s.prepare(cdc.TableID{}, at)
	m := &s.scratch
	m.Reset()
	return s.emitter.Add(b, connect.Record{Topic: s.TopicPrefix + ".message", Key: m.Struct(s.messageKey, connect.StringValue(prefix)),
		Value: m.Struct(s.messageValue, connect.StringValue("m"), connect.Int64Value(time.Now().UnixMilli()), s.emitter.SourceValue(m, ""),
			s.emitter.TransactionBlock(m, "LOGICAL_DECODING_MESSAGE"), m.Struct(s.messageBlock, connect.StringValue(prefix), encode(m, content)))})
}
