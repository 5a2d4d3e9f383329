package jdbc

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"

	"barnabas/connect"
	"barnabas/internal/connect/drivers/mysqlconn"
)

// classFor returns how a value is written to a column. Confluent's sink makes columns for the
// primitives of Debezium's logical types, and such a column gets the value unchanged. It makes no
// text column for a number, so there a date or time is written as readable text.
func (f format) classFor(v connect.Value, target column) class {
	if !f.debezium {
		return f.class
	}
	switch t := v.Type(); {
	case t <= connect.Int64 && target.kind.number():
		return classInt
	case t == connect.String && target.kind == kindText:
		return classText
	case t == connect.Bytes && (target.kind == kindBytes || target.kind == kindHexBytes):
		return classBytes
	}
	return f.class
}

// fixedScale reports whether the server rounds a number to the column's scale.
func (c column) fixedScale() bool {
	return c.kind.integer() || (c.kind == kindDecimal && c.precision > 0)
}

// fitNumber refuses a number that the server would round, as both do without an error. For an integer
// column it drops a fraction of zeros, which PostgreSQL does not read. Text that is not a number
// without an exponent is left to the server, and so is the range.
func fitNumber(p param, target column) (param, error) {
	if !target.fixedScale() {
		return p, nil
	}
	whole, fraction, _ := bytes.Cut(p.bytes, []byte("."))
	if !allDigits(bytes.TrimLeft(whole, "+-")) || !allDigits(fraction) {
		return p, nil
	}
	if len(bytes.TrimRight(fraction, "0")) > max(target.scale, 0) {
		return param{}, fmt.Errorf("the column would round the number to %d digits after the point", max(target.scale, 0))
	}
	if target.scale < 0 && len(bytes.Trim(whole[max(len(whole)+target.scale, 0):], "+-0")) > 0 {
		return param{}, fmt.Errorf("the column would round the last %d digits of the number", -target.scale)
	}
	if target.kind.integer() && len(whole) > 0 {
		p.bytes = whole
	}
	return p, nil
}

func allDigits(text []byte) bool {
	for _, b := range text {
		if b-'0' > 9 {
			return false
		}
	}
	return true
}

// checkFraction refuses microseconds that a column for times or timestamps would round.
func checkFraction(micros int64, target column) error {
	if target.scale >= 6 || (target.kind != kindTime && !target.kind.timestamp()) {
		return nil
	}
	if micros%int64(math.Pow10(6-target.scale)) != 0 {
		return fmt.Errorf("the column would round the seconds to %d digits after the point", target.scale)
	}
	return nil
}

// checkInstant refuses a timestamp of which the column would keep only a part.
func checkInstant(t time.Time, target column) error {
	if target.kind != kindDate {
		return checkFraction(int64(t.Nanosecond()/1000), target)
	}
	if hour, minute, second := t.Clock(); hour+minute+second+t.Nanosecond() > 0 {
		return errors.New("the column would drop the time of day")
	}
	return nil
}

// misfit is the error for a value that cannot be written to the field's column.
func (f *field) misfit(cause error) error {
	valueType := f.schema.Type().String()
	if f.schema.Name() != "" {
		valueType = f.schema.Name()
	}
	return badRecordf("field %s of type %s does not fit column %s: %w", f.name, valueType, f.column.name, cause)
}

// nameField adds the field and its column to the server's error for a row, if the error shows which it is.
func (w *statementWriter) nameField(r row, err error) error {
	pg, fromPostgres := errors.AsType[*pgconn.PgError](err)
	my, fromMySQL := errors.AsType[*mysqlconn.Error](err)
	for i := range r.plan.fields {
		f := &r.plan.fields[i]
		if fromMySQL && (strings.Contains(my.Message, "column '"+f.column.name+"'") || strings.Contains(my.Message, "`"+f.column.name+"` at row")) {
			return f.misfit(err)
		}
		if !fromPostgres {
			continue
		}
		value := f.of(r.record)
		if w.defaults {
			value = value.OrDefault()
		}
		p, failure := w.encoder.encode(f.format, value, f.column)
		if failure == nil && p.kind != paramNull && isAbout(pg, new(postgresConn).encode([]param{p})[0], f.column) {
			return f.misfit(err)
		}
	}
	return err
}

// isAbout reports whether an error is about a value in a column. PostgreSQL's data errors name no column.
func isAbout(e *pgconn.PgError, value []byte, c column) bool {
	const tooLong, outOfRange = "22001", "22003"
	switch {
	case c.kind == kindText:
		return e.Code == tooLong && c.precision > 0 && utf8.RuneCount(bytes.TrimRight(value, " ")) > c.precision
	case c.kind == kindDecimal && e.Code == outOfRange:
		whole, _, _ := bytes.Cut(bytes.TrimLeft(value, "+-0"), []byte("."))
		return c.precision > 0 && len(whole) > c.precision-c.scale
	}
	// Another column may have the same value, so an integer column must also be of the type that the error names.
	typeName := map[kind]string{kindInt16: "smallint", kindInt32: "integer", kindInt64: "bigint"}[c.kind]
	return strings.HasPrefix(e.Code, "22") && strings.Contains(e.Message, `"`+string(value)+`"`) && strings.Contains(e.Message, typeName)
}
