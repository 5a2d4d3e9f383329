package clickhouse

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/clickhouse/rowbinary"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/connect/convert/unavailable"
)

// The columns that a change event fills in addition to its row.
const versionColumn, deletedColumn = "_version", "is_deleted"

// eventState is the part of a rowWriter that serves change events.
type eventState struct {
	versions versions
	// placeholders holds the columns for which the current record has Debezium's placeholder.
	placeholders []*column
	// overwritten holds the columns for which the current row has a value of its own, which the sink's replaces.
	overwritten []*column
	// trial finds out whether a value fits, without touching the flags of the row's encoder.
	trial       rowbinary.Encoder
	trialBuffer []byte
}

// isEvent recognizes Debezium's envelope, with or without a schema.
func isEvent(v connect.Value) bool {
	if _, found := v.Get("op"); !found {
		return false
	}
	source, _ := v.Get("source")
	_, hasBefore := v.Get("before")
	_, hasAfter := v.Get("after")
	named := codec.IsEnvelope(v.Schema())
	return (hasBefore || hasAfter) && (named || source.Type() >= connect.Map)
}

func textField(v connect.Value, name string) string {
	if field, _ := v.Get(name); field.Type() == connect.String {
		return field.Text()
	}
	return ""
}

func intField(v connect.Value, name string) (n int64, found bool) {
	field, _ := v.Get(name)
	if field.IsNull() || field.Type() > connect.Int64 {
		return 0, false
	}
	return field.Int(), true
}

// rowOfEvent returns the new row, or for a delete the old one, of which the key may be all that is known.
func rowOfEvent(r *connect.Record, event connect.Value) connect.Value {
	if !strings.EqualFold(textField(event, "op"), "d") {
		after, _ := event.Get("after")
		return after
	}
	if before, _ := event.Get("before"); !before.IsNull() {
		return before
	}
	return r.Key
}

// wantsRowOf reports whether the table is made for the row inside an event, and not for its envelope (invariant 6).
func (w *rowWriter) wantsRowOf(event connect.Value) bool {
	if w.table.has("after") || w.table.has("before") {
		return false
	}
	row := rowOfEvent(w.record, event)
	return slices.ContainsFunc(w.table.columns, func(c column) bool {
		_, inRow := row.Get(c.name)
		_, inEnvelope := event.Get(c.name)
		return inRow && !inEnvelope
	})
}

// bindEvent fills the cells from a change event.
func (w *rowWriter) bindEvent(event connect.Value) error {
	op := strings.ToLower(textField(event, "op"))
	switch op {
	case "t":
		return w.reportTruncation(event)
	case "", "m":
		return noRow("the event is a message, which has no row")
	}
	row := rowOfEvent(w.record, event)
	if row.IsNull() || row.Type() < connect.Map {
		return errors.New("the change event has no row as a struct or a map")
	}
	if err := w.bind(row); err != nil {
		return err
	}
	if err := w.adaptCells(op); err != nil {
		return err
	}
	if i := w.table.columnOf(versionColumn); i >= 0 {
		version, found := w.versions.of(w.record, event, op)
		if !found {
			w.task.WarnOnce("change events have no known log position, so their _version is 0: they replace only rows that have none either")
		}
		w.setOwnColumn(i, version)
	}
	i := w.table.columnOf(deletedColumn)
	switch {
	case i >= 0 && op == "d":
		w.setOwnColumn(i, connect.Int8Value(1))
	case i >= 0:
		w.setOwnColumn(i, connect.Int8Value(0))
	case op == "d":
		return connect.Fatal(fmt.Errorf("%v has no column is_deleted, so a delete would be stored as a live row; "+
			"use ReplacingMergeTree(_version, is_deleted)", w.table.name))
	}
	return nil
}

// setOwnColumn fills versionColumn or deletedColumn.
func (w *rowWriter) setOwnColumn(i int, v connect.Value) {
	if !w.cells[i].value.IsNull() {
		w.overwritten = append(w.overwritten, &w.table.columns[i])
	}
	w.cells[i] = cell{value: v, present: true}
}

// reportOverwritten counts a record whose source table has a column with the name of one that the sink fills.
func (w *rowWriter) reportOverwritten() {
	for _, c := range w.overwritten {
		w.task.NoteAltered(w.record, fmt.Sprintf("the source's value for the column %q of %v is lost, because the sink fills a column of that name itself; "+
			"rename that column at the source, or leave it out with column.exclude.list", c.name, w.table.name))
	}
}

// reportTruncation logs each truncation with the statement that applies it, and returns a noRow if it may be dropped.
// The sink does not run it: other partitions may still have earlier events, and other topics may fill the same table.
func (w *rowWriter) reportTruncation(event connect.Value) error {
	args := []any{"topic", w.record.Topic, "table", w.table.name.String()}
	version, found := w.versions.of(w.record, event, "t")
	if found && w.table.has(versionColumn) {
		args = append(args, "statement", fmt.Sprintf("DELETE FROM %v WHERE %s < %s", w.table.name, versionColumn, versionText(version)))
	}
	if err := w.truncations.Check(); err != nil {
		return fmt.Errorf("%v: %w; see barnabas manual %s#truncations", w.table.name, err, recipePage)
	}
	w.task.Log().Warn("the source's table was truncated, and its copy keeps the old rows; see barnabas manual "+recipePage+"#truncations", args...)
	return noRow("the event is a truncation, which the connector does not apply")
}

// adaptCells applies what differs for the values of a change event.
func (w *rowWriter) adaptCells(op string) error {
	for i := range w.cells {
		c := &w.table.columns[i]
		if op == "d" && c.isKey {
			if err := w.completeKey(c, &w.cells[i]); err != nil {
				return err
			}
		}
		v := w.cells[i].value
		if op != "d" && unavailable.Is(v, w.placeholder) {
			if op == "u" && w.table.merges {
				return fmt.Errorf("the update has a placeholder for the column %q, which would replace the real value; %s", c.name, placeholderAdvice)
			}
			w.placeholders = append(w.placeholders, c)
		}
		if v.Type() == connect.Bytes && v.Logical() == connect.NoLogical && !v.IsNull() { // as ClickHouse's own connector stores them
			w.cells[i].value = connect.StringValue(hex.EncodeToString(v.Bytes()))
		}
		if op == "d" && !c.isKey && !w.keepsOldValue(c, w.cells[i].value) {
			w.cells[i] = cell{}
		}
	}
	return nil
}

// completeKey checks a delete's value for a column of the sorting key. One that the old row lacks is taken from the record's key.
func (w *rowWriter) completeKey(c *column, old *cell) error {
	if v, inKey := w.record.Key.Get(c.name); inKey && !old.present {
		*old = cell{value: v, present: true}
	}
	isNullValue := old.present && c.kind.Kind == rowbinary.Nullable
	if old.value.IsNull() && !c.hasDefault && !isNullValue {
		return fmt.Errorf("the delete has no value for the column %q, which is in the sorting key of %v; %s", c.name, w.table.name, identityAdvice)
	}
	if w.mayBeFiller(c.name, old.value) {
		w.task.WarnOnce(fmt.Sprintf("a delete may lack the old value of the column %q, which is in the sorting key of %v, "+
			"and then leaves its row in place; %s", c.name, w.table.name, identityAdvice))
	}
	return nil
}

// keepsOldValue reports whether a delete stores its value for a column outside the sorting key. Otherwise the column
// gets its default, because a delete needs only its key (invariant 10).
//
// Where the log lacks the old row, Debezium fills required fields with an empty text or a zero, which a UUID or an enum
// does not take. A value that fits is kept, since it may be real, and the table may be partitioned by it.
func (w *rowWriter) keepsOldValue(c *column, v connect.Value) bool {
	switch {
	case v.IsNull():
		return false
	case v.Type() == connect.String && v.Text() == "":
		return c.kind.Contains(rowbinary.String)
	case w.formatOf(w.record.Value) != binaryRows:
		return w.trial.Check(c.kind, v) == nil
	}
	w.trial.TimeFormat = c.timeFormat
	w.trial.Calendar = w.encoder.Calendar
	encoded, err := w.trial.Append(w.trialBuffer[:0], c.kind, v)
	if err == nil {
		w.trialBuffer = encoded
	}
	return err == nil
}

// findPlaceholders notes the placeholders in a row that is not a change event, as ExtractNewRecordState leaves it.
func (w *rowWriter) findPlaceholders() {
	for i := range w.cells {
		if unavailable.Is(w.cells[i].value, w.placeholder) {
			w.placeholders = append(w.placeholders, &w.table.columns[i])
		}
	}
}

// reportPlaceholders counts a record that is stored with a placeholder. ClickHouse's own connector stores it too.
func (w *rowWriter) reportPlaceholders() {
	for _, c := range w.placeholders {
		w.task.NoteAltered(w.record, fmt.Sprintf("the column %q of %v gets Debezium's placeholder instead of a large value; "+
			"set REPLICA IDENTITY FULL at the source, and take a snapshot by signal", c.name, w.table.name))
	}
}

const recipePage = "connect/postgresql-to-clickhouse"

// placeholderAdvice has three steps, because the first does not change the events that are already in the topic.
const placeholderAdvice = "set REPLICA IDENTITY FULL at the source, skip the updates that are already in the topic with errors.tolerance=all, " +
	"and restore their rows with a snapshot by signal; see barnabas manual " + recipePage + "#large-values"

const identityAdvice = "on PostgreSQL, set REPLICA IDENTITY FULL for the source's table"

// mayBeFiller reports whether an old value may be what Debezium puts into a required field that the log lacks.
func (w *rowWriter) mayBeFiller(column string, v connect.Value) bool {
	if _, inKey := w.record.Key.Get(column); inKey {
		return false
	}
	return v.IsNull() || (v.Type() == connect.String && v.Text() == "") || (v.Type() <= connect.Int64 && v.Int() == 0)
}
