package mysql

import (
	"regexp"
	"slices"
	"strings"

	"barnabas/test/connect/generated/script"
)

// ForDebezium is a Dialect without the inputs that Debezium stops at or misreads.
type ForDebezium struct {
	Dialect
	// Database is the name of the database in which the script runs.
	Database string
	// Avoided counts how often each rule has applied.
	Avoided script.Counts
}

var (
	misreadType = regexp.MustCompile(`(?i)^REAL|^INET|^\w*CHAR.* (BYTE|SET binary)$`)
	// fatalDefault matches a type and a default, as in a column's definition.
	fatalDefault  = regexp.MustCompile(`(?i)^TIME(\(\d\))? DEFAULT (\d+|'1 02:00:00')$|^TIMESTAMP.* DEFAULT (\d+|'2001-02-03')$|DEFAULT \(REPEAT`)
	bits          = regexp.MustCompile(`^BIT`)
	filledDecimal = regexp.MustCompile(`(?i)^(DEC|NUMERIC|FIXED).* ZEROFILL`)
	yearZero      = regexp.MustCompile(`^(0|'0000')$`)

	backtick      = regexp.MustCompile("``")
	keyword       = regexp.MustCompile(`CONSTRAINT always`)
	exchange      = regexp.MustCompile(`(?s)RENAME COLUMN .*RENAME COLUMN `)
	databaseName  = regexp.MustCompile(`^(ALTER (?:DATABASE|SCHEMA)) `)
	alteredSet    = regexp.MustCompile(`(?is)^(.*ALTER TABLE.*)DEFAULT (?:CHARACTER SET|CHARSET|COLLATE) '?\w+'?(?: COLLATE \w+)?`)
	float4        = regexp.MustCompile(` FLOAT4\b`)
	binaryLabels  = regexp.MustCompile(`('\) CHARACTER SET utf8mb4) BINARY`)
	emptyHex      = regexp.MustCompile(`DEFAULT X''`)
	onlyCollation = regexp.MustCompile(`^(.*?)COLLATE ((\w+?)_\w+)$`)
)

// avoids reports whether a text matches a pattern, and counts that under a rule.
func (d ForDebezium) avoids(rule script.Rule, pattern *regexp.Regexp, text string) bool {
	found := pattern.MatchString(text)
	if found {
		d.Avoided[rule]++
	}
	return found
}

// Type implements script.Dialect.
func (d ForDebezium) Type(r *random, use script.Use) script.Type {
	t := d.Dialect.Type(r, use)
	for d.avoidsType(t, use) {
		t = d.Dialect.Type(r, use)
	}
	if d.MariaDB && t.SQL == "YEAR" {
		t.Value = d.without(script.DebeziumSnapshot, yearZero, "", t.Value)
		t.Default = d.without(script.DebeziumSnapshot, yearZero, "", t.Default)
	}
	return d.withoutFatalDefaults(t)
}

func (d ForDebezium) avoidsType(t script.Type, use script.Use) bool {
	return d.avoids(script.DebeziumType, misreadType, t.SQL) ||
		(use == script.Key && d.avoids(script.DebeziumSnapshot, bits, t.SQL)) ||
		(!d.MariaDB && d.avoids(script.DebeziumSnapshot, filledDecimal, t.SQL))
}

// Retype implements script.Dialect.
func (d ForDebezium) Retype(r *random, from script.Type) (to script.Type, found bool) {
	to, found = d.Dialect.Retype(r, from)
	return d.withoutFatalDefaults(to), found
}

func (d ForDebezium) withoutFatalDefaults(t script.Type) script.Type {
	if t.Default != nil {
		t.Default = d.without(script.DebeziumFatalDefault, fatalDefault, t.SQL+" DEFAULT ", t.Default)
	}
	return t
}

// without returns a function that draws until the expression, after a prefix, does not match a pattern.
func (d ForDebezium) without(rule script.Rule, pattern *regexp.Regexp, prefix string, draw func(*random) string) func(*random) string {
	return func(r *random) string {
		value := draw(r)
		for d.avoids(rule, pattern, prefix+value) {
			value = draw(r)
		}
		return value
	}
}

// TableOptions implements script.Dialect.
func (d ForDebezium) TableOptions(r *random, t *script.Table) {
	d.Dialect.TableOptions(r, t)
	if !strings.Contains(t.Options, "CHARACTER SET") && d.avoids(script.DebeziumTableCharset, onlyCollation, t.Options) {
		t.Options = onlyCollation.ReplaceAllString(t.Options, "${1}CHARSET $3 COLLATE $2")
	}
}

// Quote implements script.Dialect. Like all statements of the dialect, it leaves out the backticks in a name.
func (d ForDebezium) Quote(name string) string {
	return d.Dialect.Quote(strings.ReplaceAll(name, "`", ""))
}

// Create implements script.Dialect.
func (d ForDebezium) Create(t script.Table) []string { return d.rewrite(d.Dialect.Create(t)) }

// Alter implements script.Dialect.
func (d ForDebezium) Alter(m script.Migration) []string { return d.rewrite(d.Dialect.Alter(m)) }

// Swap implements script.Dialect.
func (d ForDebezium) Swap(table, shadow, retired string) []string {
	return d.rewrite(d.Dialect.Swap(table, shadow, retired))
}

func (d ForDebezium) rewrite(statements []string) []string {
	statements = slices.DeleteFunc(statements, func(s string) bool { return d.avoids(script.DebeziumExchange, exchange, s) })
	for i := range statements {
		replace := func(rule script.Rule, pattern *regexp.Regexp, replacement string) {
			if d.avoids(rule, pattern, statements[i]) {
				statements[i] = pattern.ReplaceAllString(statements[i], replacement)
			}
		}
		replace(script.NamedDatabase, databaseName, "$1 "+d.Database+" ")
		replace(script.DebeziumNames, backtick, "")
		replace(script.DebeziumNames, keyword, "CONSTRAINT `always`")
		replace(script.DebeziumTableCharset, alteredSet, "${1}ENGINE=InnoDB")
		replace(script.DebeziumFloat4, float4, " FLOAT")
		replace(script.DebeziumBinaryLabels, binaryLabels, "$1 COLLATE utf8mb4_bin")
		if d.MariaDB {
			replace(script.DebeziumEmptyHex, emptyHex, "DEFAULT ''")
		}
	}
	return statements
}
