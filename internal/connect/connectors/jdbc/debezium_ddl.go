package jdbc

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/drivers/dbconn"
)

// A schema's parameters come from the record. Only numbers, quoted members and names from fixed lists go
// from there into a statement (invariant 1).

// columnRole is the purpose for which a column is defined.
type columnRole uint8

const (
	roleValue columnRole = iota
	roleKey
	roleAdded // to a table that may have rows
)

func (s *sink) defineDebeziumColumn(f *field, role columnRole) (string, error) {
	var sqlType string
	if my, ok := s.conn.(*mysqlConn); ok {
		sqlType = my.debeziumType(f.format, f.schema, role)
	} else {
		sqlType = s.debezium.postgresType(f.format, f.schema)
	}
	definition := s.db.Dialect.Quote(f.name) + " " + sqlType
	fallback, err := s.defaultClause(f, sqlType, role)
	if err != nil {
		return "", badRecordf("the default of field %s: %w", f.name, err)
	}
	if role == roleKey || !f.schema.Optional() {
		return definition + fallback + " NOT NULL", nil
	}
	return definition + fallback + " NULL", nil
}

// defaultClause leaves out the defaults that Debezium does, unless existing rows need them.
func (s *sink) defaultClause(f *field, sqlType string, role columnRole) (string, error) {
	name, _, _ := strings.Cut(sqlType, " ")
	large := !s.postgres() && (strings.HasSuffix(name, "TEXT") || strings.HasSuffix(name, "BLOB") || name == "JSON")
	unusual := large || f.format.class == classMap || (s.postgres() && strings.Contains(name, "BIT")) || (!s.postgres() && f.format.class == classBytes)
	if f.schema.Default().IsNull() || strings.HasSuffix(name, "SERIAL") || (unusual && role != roleAdded) {
		return "", nil
	}
	var target column
	if !s.postgres() {
		target.setMySQLType(strings.ToLower(name))
		target.variant = variantNone
	} else if name == "TEXT" {
		target.kind = kindText
	}
	value, err := s.writer.encoder.encode(f.format, f.schema.Default(), &target)
	switch {
	case err != nil:
		return "", err
	case s.postgres() && f.format.class.number() && f.format.class != classBool && isNumber(numberText(value)):
		return " DEFAULT " + numberText(value), nil
	case large:
		return " DEFAULT (" + literal(s.db.Dialect, value) + ")", nil
	case !s.postgres() && value.kind == paramText:
		return " DEFAULT " + mysqlString(string(value.bytes)), nil
	}
	return " DEFAULT " + literal(s.db.Dialect, value), nil
}

func numberText(p param) string {
	if p.kind == paramFloat {
		return string(appendFloat(nil, p.float, 64))
	}
	return p.text()
}

// mysqlString is a literal for the places that take no expression. It means the same with and without NO_BACKSLASH_ESCAPES.
func mysqlString(text string) string {
	if strings.ContainsAny(text, "\\\x00") {
		return "X'" + hex.EncodeToString([]byte(text)) + "'"
	}
	return "'" + strings.ReplaceAll(text, "'", "''") + "'"
}

// numberParameter returns 0 for a parameter that is missing or not a positive number.
func numberParameter(schema *connect.Schema, name string) int {
	text, _ := schema.Parameter(name)
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0
	}
	return max(n, 0)
}

func sourceLength(schema *connect.Schema) int { return numberParameter(schema, sourceColumn+"length") }

// sized adds a size in brackets, unless it is 0.
func sized(name string, size int) string {
	if size == 0 {
		return name
	}
	return name + "(" + strconv.Itoa(size) + ")"
}

// withFraction adds the digits that the source's column has after the seconds, or 6.
func withFraction(name string, schema *connect.Schema) string {
	digits := sourceLength(schema)
	if _, found := schema.Parameter(sourceColumn + "scale"); found {
		digits = numberParameter(schema, sourceColumn+"scale")
	}
	if digits == 0 || digits > 6 {
		digits = 6
	}
	return sized(name, digits)
}

// decimalSize returns the precision and scale of a Decimal. Without a precision it has 38 digits.
func decimalSize(schema *connect.Schema) (precision, scale int) {
	precision = numberParameter(schema, "connect.decimal.precision")
	if precision == 0 {
		precision = 38
	}
	if schema.Scale() < 0 {
		return precision - schema.Scale(), 0
	}
	return max(precision, schema.Scale()), schema.Scale()
}

// characterType returns CHAR or VARCHAR with the length of the source's column, or "" for other types.
func characterType(schema *connect.Schema) (name string, length int) {
	switch sourceType(schema) {
	case "CHAR", "CHARACTER", "BPCHAR", "NCHAR":
		return "CHAR", max(sourceLength(schema), 1)
	case "VARCHAR", "VARCHAR2", "CHARACTER VARYING", "NVARCHAR", "NVARCHAR2":
		return "VARCHAR", sourceLength(schema)
	}
	return "", 0
}

func (m *debeziumMapping) postgresType(f format, schema *connect.Schema) string {
	source := sourceType(schema)
	switch f.class {
	case classText:
		return postgresTextType(schema)
	case classInt:
		if source == "OID" || (slices.Contains([]string{"SMALLSERIAL", "SERIAL", "BIGSERIAL"}, source) && !schema.Optional()) {
			return source
		}
	case classUnsigned:
		return "DECIMAL(20,0)"
	case classBool:
		if source == "BIT" || source == "VARBIT" {
			return "BIT"
		}
	case classFloat32, classFloat64:
		if source == "MONEY" {
			return source
		}
	case classDecimal:
		if precision, scale := decimalSize(schema); precision <= 1000 && scale != unlimitedScale {
			return fmt.Sprintf("DECIMAL(%d,%d)", precision, scale)
		}
	case classBits:
		if f.bits > 0 && f.bits <= 1<<16 && source == "VARBIT" {
			return sized("VARBIT", f.bits)
		} else if f.bits > 0 && f.bits <= 1<<16 {
			return sized("BIT", f.bits)
		}
	case classTime, classTimestamp, classZonedTimestamp:
		return withFraction(postgresType(f, schema), schema)
	case classISODate, classISOTime, classISOTimestamp:
		return "TEXT"
	case classGeometry:
		if slices.Contains([]string{"BOX", "LSEG", "PATH", "POLYGON"}, source) && schema.FieldIndex("extensions") >= 0 {
			return source
		}
		return dbconn.Postgres.Quote(m.postgisNamespace, strings.ToLower(strings.TrimPrefix(schema.Name(), "io.debezium.data.geometry.")))
	case classMap, classHstoreJSON:
		if f.class == classMap && schema.Values().Type() != connect.String {
			return "JSON"
		}
		return "HSTORE"
	case classVector:
		if schema.Values().Type() == connect.Float32 && source != "VECTOR" {
			return sized("HALFVEC", sourceLength(schema))
		}
		return sized("VECTOR", sourceLength(schema))
	case classSparseVector:
		return sized("SPARSEVEC", sourceLength(schema))
	case classArray:
		return m.postgresType(*f.element, schema.Values()) + "[]"
	}
	return postgresType(f, schema)
}

func postgresTextType(schema *connect.Schema) string {
	const longestVarchar = 10 << 20
	source := sourceType(schema)
	switch name := strings.TrimPrefix(schema.Name(), "io.debezium."); name {
	case "data.Json":
		if source == "JSONB" {
			return source
		}
		return "JSON"
	case "data.Uuid", "data.Xml", "data.Ltree", "data.Tsvector":
		return strings.ToUpper(strings.TrimPrefix(name, "data."))
	case "time.ZonedTime":
		return withFraction("TIMETZ", schema)
	}
	switch source {
	case "CITEXT", "CIDR", "INET", "MACADDR", "MONEY", "XML", "INT4RANGE", "INT8RANGE", "NUMRANGE", "TSRANGE", "TSTZRANGE", "DATERANGE":
		return source
	}
	if name, length := characterType(schema); length > 0 && length <= longestVarchar {
		return sized(name, length)
	}
	return "TEXT"
}

func (c *mysqlConn) debeziumType(f format, schema *connect.Schema, role columnRole) string {
	source := sourceType(schema)
	if isUnsignedBigint(schema) && f.class != classText {
		return "BIGINT UNSIGNED"
	}
	switch f.class {
	case classText, classISODate, classISOTime, classISOTimestamp:
		return c.debeziumTextType(schema, role)
	case classInt:
		switch {
		case schema.Name() == "io.debezium.time.Year":
			return "YEAR"
		case source == "BOOLEAN":
			return source
		case source == "TINYINT" || source == "MEDIUMINT" || source == "INTEGER":
			return sized(source, min(sourceLength(schema), 255))
		}
	case classBool:
		return "BOOLEAN"
	case classDecimal:
		precision, scale := decimalSize(schema)
		return fmt.Sprintf("DECIMAL(%d,%d)", min(precision, 65), min(scale, 30))
	case classBytes:
		return mysqlBytesType(schema, role)
	case classBits:
		if f.bits > 0 && f.bits <= 64 {
			return sized("BIT", f.bits)
		}
	case classTime, classZonedTime:
		return withFraction("TIME", schema)
	case classDuration:
		return "BIGINT"
	case classTimestamp:
		return withFraction("DATETIME", schema)
	case classZonedTimestamp:
		return withFraction("TIMESTAMP", schema)
	case classMap:
		return "JSON"
	case classVector:
		if c.conn.MariaDB && sourceLength(schema) == 0 { // it has no default length
			return "VECTOR(2048)"
		}
		return sized("VECTOR", sourceLength(schema))
	}
	return mysqlType(f, schema)
}

func mysqlBytesType(schema *connect.Schema, role columnRole) string {
	const longestKey, longestVarbinary = 1024, 65535
	source := sourceType(schema)
	switch length := sourceLength(schema); {
	case role == roleKey && (length == 0 || length > longestKey):
		return sized("VARBINARY", longestKey)
	case role != roleKey && (source == "TINYBLOB" || source == "BLOB" || source == "MEDIUMBLOB"):
		return source
	case length > 0 && length <= longestVarbinary:
		return sized("VARBINARY", length)
	}
	return "LONGBLOB"
}

func (c *mysqlConn) debeziumTextType(schema *connect.Schema, role columnRole) string {
	const longestKey, longestChar, longestVarchar = 255, 255, 16383
	allowed, _ := schema.Parameter("allowed")
	name, length := characterType(schema)
	switch {
	case schema.Name() == "io.debezium.data.Enum" && allowed != "":
		return "ENUM(" + mysqlMembers(allowed) + ")"
	case schema.Name() == "io.debezium.data.EnumSet" && allowed != "":
		return "SET(" + mysqlMembers(allowed) + ")"
	case role == roleKey && (length == 0 || length > longestKey):
		return sized("VARCHAR", longestKey) + " COLLATE " + c.exactCollation()
	case role == roleKey:
		return sized(name, length) + " COLLATE " + c.exactCollation()
	case schema.Name() == "io.debezium.data.Json" && !c.conn.MariaDB:
		return "JSON"
	case length == 0 || length > longestVarchar:
		return "LONGTEXT"
	case length > longestChar:
		return sized("VARCHAR", length)
	}
	return sized(name, length)
}

// mysqlMembers quotes the members of an ENUM or SET. In the list, a backslash precedes a comma within a member.
func mysqlMembers(allowed string) string {
	var members []string
	var member string
	for part := range strings.SplitSeq(allowed, ",") {
		if start, continues := strings.CutSuffix(part, `\`); continues {
			member += start + ","
			continue
		}
		members = append(members, mysqlString(member+part))
		member = ""
	}
	if member != "" {
		members = append(members, mysqlString(strings.TrimSuffix(member, ",")+`\`))
	}
	return strings.Join(members, ",")
}
