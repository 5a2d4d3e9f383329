package cdc

import (
	"cmp"
	"errors"
	"slices"

	"barnabas/connect"
)

// ErrDropped reports that the configuration asks to drop the whole change.
var ErrDropped = errors.New("the change is dropped")

// OmitsDelete reports whether nothing of a delete would reach Kafka, because skipped.operations lists deletes or the
// transforms drop its event and its tombstone. Such a delete needs no correct key. It emits and counts nothing.
func (e *Emitter) OmitsDelete(t *Table, before []connect.Value) bool {
	if e.config.Skips("d") {
		return true
	}
	e.scratch.Reset()
	ev := event{op: "d", key: t.keyOf(&e.scratch, before), before: t.valueOf(&e.scratch, before)}
	if !e.task.FiltersOut(&connect.Record{Topic: t.topic, Key: ev.key, Value: e.envelopeOf(t, &ev, connect.Value{}), Headers: e.ContextHeaders()}) {
		return false
	}
	return !e.config.tombstones || e.task.FiltersOut(&connect.Record{Topic: t.topic, Key: ev.key, Headers: e.ContextHeaders()})
}

// StopsAtBadEvents reports whether event.processing.failure.handling.mode is fail.
func (c *Config) StopsAtBadEvents() bool { return c.onBadEvent == "fail" }

// Unusable applies event.processing.failure.handling.mode to a change of which no correct event can be
// made. It returns the cause as a fatal error, or ErrDropped. The cause must not quote a value.
func (e *Emitter) Unusable(t *Table, cause error) error {
	switch {
	case e.config.onBadEvent == "fail":
		return connect.Fatal(cause)
	case e.config.onBadEvent == "warn" && !e.Replaying:
		e.log.Warn("a change is dropped", "cause", cause.Error())
	}
	return cmp.Or(e.Skip(t.ID, cause), ErrDropped)
}

// Skip counts a change that gets no event because a failure handling mode tolerates it. The table is
// the zero value if it is not known.
func (e *Emitter) Skip(id TableID, cause error) error {
	if e.Replaying {
		return nil
	}
	var record connect.Record
	if id.Name != "" {
		record.Topic = e.config.topic(id)
	}
	return e.task.Skip(e.lifetime, &record, cause)
}

// MessageKey returns those of a table's columns that message.key.columns names.
func (c *Config) MessageKey(id TableID, columns []string) (key []string, err error) {
	for _, rule := range c.keys {
		for _, column := range columns {
			matches, err := rule.match(id.String() + "." + column)
			if err != nil {
				return nil, err
			}
			if matches && !slices.Contains(key, column) {
				key = append(key, column)
			}
		}
	}
	return key, nil
}

// SelectsColumn reports whether the include and exclude lists keep a column in events.
func (c *Config) SelectsColumn(id TableID, column string) (bool, error) {
	return c.columns.selects(id.String() + "." + column)
}
