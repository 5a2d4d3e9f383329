package mysql

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"

	"barnabas/test/connect/generated/script"
)

// Quote implements script.Dialect.
func (Dialect) Quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// TableOptions implements script.Dialect.
func (Dialect) TableOptions(r *random, t *script.Table) {
	t.Options = script.Pick(r, "", "", " ENGINE=InnoDB", " ENGINE = InnoDB, ROW_FORMAT=DYNAMIC", " AUTO_INCREMENT=7 COMMENT='it''s (a) table'", " /*!50100 STATS_PERSISTENT 0 */")
	if r.OneIn(2) {
		t.Options += script.Pick(r, " ", " DEFAULT ") + script.Pick(r, defaultCharsets...)
	}
}

// writer chooses among the spellings of the statements for one table.
type writer struct {
	Dialect
	*random
	// plain is set for a copy, which gets no DDL beyond what it needs.
	plain bool
}

// writerFor returns a writer whose choices follow from the table.
func (d Dialect) writerFor(t script.Table) writer {
	var text strings.Builder
	text.WriteString(t.Name + t.Options)
	for _, c := range t.Columns {
		text.WriteString(c.Name + c.Type.SQL + c.Default)
	}
	return writer{Dialect: d, random: script.NewRandom(uint64(crc32.ChecksumIEEE([]byte(text.String())))), plain: t.Name == t.Copy}
}

func (w writer) pick(choices ...string) string { return script.Pick(w.random, choices...) }

var plainName = regexp.MustCompile(`^[a-z_]+\d+$`)

// name quotes a name if it has to, and otherwise sometimes.
func (w writer) name(name string) string {
	if plainName.MatchString(name) && w.OneIn(2) {
		return name
	}
	return w.Quote(name)
}

// column returns the definition of a column of a table.
func (w writer) column(c script.Column) string {
	var attributes []string
	switch {
	case c.NotNull:
		attributes = append(attributes, w.pick(" NOT NULL", " not null"))
	case c.Type.Generated:
	case c.Default == "":
		attributes = append(attributes, w.pick("", " NULL", " DEFAULT NULL", " NULL DEFAULT NULL"))
	}
	if c.Default != "" {
		attributes = append(attributes, " DEFAULT "+c.Default)
	}
	if !c.NotNull && !w.plain && w.OneIn(10) {
		attributes = append(attributes, " INVISIBLE")
	}
	if w.OneIn(8) {
		attributes = append(attributes, w.pick(" COMMENT 'a, b) NOT NULL'", ` COMMENT 'it\'s größe'`, " /* DEFAULT 1, */", " -- FIRST\n"))
	}
	w.Shuffle(len(attributes), func(i, j int) { attributes[i], attributes[j] = attributes[j], attributes[i] })
	return w.name(c.Name) + " " + c.Type.SQL + strings.Join(attributes, "")
}

// needsPrefix reports whether an index can hold only the start of a column.
func needsPrefix(c script.Column) bool {
	name, _, _ := parseType(c.Type)
	return strings.HasSuffix(name, "TEXT") || strings.HasSuffix(name, "BLOB") || name == "LONG"
}

// keyParts returns the list of a table's key columns in an index.
func (w writer) keyParts(t script.Table) string {
	var parts []string
	for _, name := range t.Key {
		part := w.name(name)
		if needsPrefix(t.Columns[slices.IndexFunc(t.Columns, func(c script.Column) bool { return c.Name == name })]) {
			part += "(20)"
		}
		parts = append(parts, part+w.pick("", "", "", " ASC", " DESC"))
	}
	return "(" + strings.Join(parts, ", ") + ")"
}

// key returns the clause that declares a table's key. A unique key has the name uk.
func (w writer) key(t script.Table) string {
	if t.KeyKind == script.UniqueKey {
		return w.pick("UNIQUE KEY uk ", "UNIQUE INDEX `uk` USING BTREE ", "CONSTRAINT uk UNIQUE ") + w.keyParts(t)
	}
	return w.pick("PRIMARY KEY ", "primary key", "CONSTRAINT pk PRIMARY KEY ", "CONSTRAINT PRIMARY KEY USING BTREE ") + w.keyParts(t)
}

// definition returns what follows the name in CREATE TABLE.
func (w writer) definition(t script.Table) string {
	var items []string
	declared := t.KeyKind == script.NoKey
	for _, c := range t.Columns {
		item := w.column(c)
		if t.KeyKind == script.PrimaryKey && slices.Equal(t.Key, []string{c.Name}) && !needsPrefix(c) && w.OneIn(2) {
			item += w.pick(" PRIMARY KEY", " KEY")
			declared = true
		}
		items = append(items, item)
	}
	if !declared {
		items = append(items, w.key(t))
	}
	if !w.plain && w.OneIn(4) {
		items = append(items, w.pick("KEY "+w.keyParts(t), "INDEX "+w.keyParts(t)+" COMMENT 'PRIMARY KEY (x)'"))
	}
	return " (\n  " + strings.Join(items, ",\n  ") + "\n)" + t.Options
}

// Create implements script.Dialect.
func (d Dialect) Create(t script.Table) (statements []string) {
	w := d.writerFor(t)
	create := w.pick("CREATE TABLE ", "create table ", "CREATE TABLE IF NOT EXISTS ", "/* a tool */ CREATE TABLE ") + w.name(t.Name)
	if w.plain {
		return []string{create + w.definition(t)}
	}
	if w.OneIn(4) {
		statements = append(statements, w.alterDatabase())
	}
	switch w.IntN(6) {
	case 0:
		return append(statements, "CREATE TABLE _model"+w.definition(t), create+w.pick(" LIKE _model", " (LIKE `_model`)"), "DROP TABLE _model")
	case 1:
		var required []string
		for _, c := range t.Columns {
			if c.NotNull {
				required = append(required, w.name(c.Name))
			}
		}
		fill := " AS SELECT " + strings.Join(required, ", ") + " FROM _model"
		return append(statements, "CREATE TABLE _model"+w.definition(t), create+w.definition(t)+fill, "DROP TABLE IF EXISTS _model")
	}
	return append(statements, create+w.definition(t))
}

func (w writer) alterDatabase() string {
	return w.pick("ALTER DATABASE DEFAULT ", "ALTER SCHEMA DEFAULT ") + w.pick(defaultCharsets...)
}

// Swap implements script.Dialect.
func (d Dialect) Swap(table, shadow, retired string) []string {
	return []string{fmt.Sprintf("rename /* gh-ost */ table %s to %s, %s to %[1]s", d.Quote(table), d.Quote(retired), d.Quote(shadow))}
}
