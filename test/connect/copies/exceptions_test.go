package copies

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// exception is a way in which some features of some pairs are not copied exactly.
type exception struct {
	// row is the first cell of its row in the manual. Exceptions can share one.
	row string
	// features are names, separated by spaces.
	features string
	// pairs is a regular expression for whole names of pairs.
	pairs string

	// stops is a regular expression for the status of the failed task, which is the sink's unless stopsSource is set.
	stops       string
	stopsSource bool
	// explains is set instead of stops, and recognizes what the copy has.
	explains func(difference) bool
}

func (e *exception) isStop(failure string) bool {
	return strings.HasPrefix(failure, "its task has failed") && regexp.MustCompile(e.stops).MatchString(failure)
}

// exceptionsOf returns the first stop of a feature in a pair, or else all its differences.
func exceptionsOf(p pair, f *feature) (found []*exception) {
	for _, e := range exceptions {
		if !slices.Contains(strings.Fields(e.features), f.name) || !regexp.MustCompile("^(?:"+e.pairs+")$").MatchString(p.String()) {
			continue
		}
		if e.stops != "" {
			return []*exception{e}
		}
		found = append(found, e)
	}
	return found
}

func stopOf(p pair, f *feature) *exception {
	if found := exceptionsOf(p, f); len(found) == 1 && found[0].stops != "" {
		return found[0]
	}
	return nil
}

func becomes(want, got string) func(difference) bool {
	return func(d difference) bool { return d.want == want && d.got == got }
}

func hasMilliseconds(d difference) bool {
	if want, err := time.ParseDuration(d.want); err == nil {
		return d.got == want.Truncate(time.Millisecond).String()
	}
	want, err := time.Parse(time.RFC3339Nano, d.want)
	return err == nil && d.got == want.Truncate(time.Millisecond).Format(time.RFC3339Nano)
}

func isGreatestTime(d difference) bool {
	return d.want == "infinity" && regexp.MustCompile(`^\+?294247-01-10T`).MatchString(d.got)
}

// Parts of the names of pairs.
const (
	captured   = "(postgresql|mysql|mariadb)"
	polled     = "(poll|append)-[a-z]+"
	documents  = "(stream-)?mongodb"
	registered = "(avro|protobuf|jsonschema)"
	jdbc       = "(jdbc|debezium)-[a-z]+"
)

// Stops of sources come first, because their records reach no sink.
var exceptions = []*exception{
	{row: "NaN in a decimal", features: "decimal_nan", pairs: ".*", stops: "decimal_nan.*NaN", stopsSource: true},
	{row: "A null in an array", features: "null_element", pairs: "postgresql/protobuf/.*", stops: "repeated Protobuf field cannot hold null", stopsSource: true},
	{row: "An added column", features: "added_column added_text added_with_default", pairs: "(" + captured + "|" + polled + "|stream-mongodb)/jsonschema/.*",
		stops: "incompatible with an earlier schema", stopsSource: true},
	{row: "`BIGINT UNSIGNED` from 2^63 on", features: "unsigned_integer", pairs: "(mysql|mariadb)/.*", stops: "bigint.unsigned.handling.mode=precise", stopsSource: true},
	{row: "A value outside Connect's types", features: "zero_date long_time endless_time unsigned_integer", pairs: polled + "/.*",
		stops: "Connect's (types|Time) cannot hold|does not fit INT64", stopsSource: true},
	{row: "A field whose type varies", features: "number_with_default numbers", pairs: "stream-mongodb/" + registered + "/.*",
		stops: "incompatible with an earlier schema", stopsSource: true},
	{row: "A field whose type varies", features: "mixed_numbers", pairs: "stream-mongodb/protobuf/.*", stops: "incompatible with an earlier schema", stopsSource: true},
	{row: "A dropped collection", features: "truncations", pairs: "stream-mongodb/.*", stops: "documentKey._id: it is missing", stopsSource: true},

	{row: "A truncation", features: "truncations", pairs: captured + "/.*/(jdbc-.*|clickhouse|iceberg|mongodb|opensearch)", stops: "truncate.handling.mode"},
	{row: "A dropped collection", features: "truncations", pairs: "mongodb/.*", stops: "truncate.handling.mode"},
	{row: "A tombstone", features: "deletes", pairs: "stream-mongodb/.*/clickhouse", stops: "behavior.on.null.values"},
	{row: "An array or a nested document", features: "numbers null_array null_element", pairs: "(postgresql|" + documents + ")/.*-mariadb", stops: "no column type for ARRAY"},
	{row: "An array or a nested document", features: "nested_document", pairs: ".*/" + jdbc, stops: "no column type for STRUCT"},
	{row: "NaN or infinity in a float", features: "float_nan", pairs: ".*/(.*-mariadb|opensearch)", stops: "cannot store NaN|failed to parse field .float_nan"},
	{row: "A fraction after a whole number", features: "mixed_numbers", pairs: ".*/(" + jdbc + "|iceberg)", stops: "may have derived.*errors.rounding"},
	{row: "A decimal with too many digits", features: "wide_decimal", pairs: ".*/(iceberg|mongodb)", stops: `does not fit (decimal\(38|the 34 digits)`},
	{row: "A time outside its column's range", features: "endless_time", pairs: "postgresql/.*-mariadb", stops: "does not fit column endless_time"},
	{row: "A time outside its column's range", features: "endless_time", pairs: "postgresql/.*/clickhouse", stops: `"endless_time" .* out of the type's range`},
	{row: "A time outside its column's range", features: "far_zoned_time", pairs: "postgresql/.*/debezium-mariadb", stops: "does not fit column far_zoned_time"},
	{row: "A time outside its column's range", features: "long_time", pairs: captured + "/.*-postgresql", stops: "does not fit column long_time"},
	{row: "A dropped `NOT NULL` column", features: "dropped_required", pairs: ".*/(json|avro|jsonschema)/" + jdbc, stops: `column "dropped_required" .* violates not-null|'dropped_required' doesn't have a default`},
	{row: "An added `NOT NULL` column", features: "added_with_default", pairs: polled + "/json/" + jdbc, stops: "the field is required and has no default"},

	{row: "Removed rows", features: "deletes changed_keys truncations", pairs: "poll-.*", explains: becomes(noRow, oneRow)},
	{row: "A removed field", features: "removed_field", pairs: ".*/" + jdbc, explains: becomes(nullText, `"kept"`)},
	{row: "An added column with a default", features: "added_with_default", pairs: ".*/(clickhouse|iceberg|mongodb|opensearch)|" + polled + "/(avro|protobuf)/.*",
		explains: becomes("7", nullText)},
	{row: "A null array", features: "null_array", pairs: "postgresql/(protobuf/.*|.*/clickhouse)", explains: becomes(nullText, "[]")},
	{row: "Microseconds", features: "time_of_day local_time zoned_time", pairs: polled + "/.*", explains: hasMilliseconds},
	{row: "A zero date", features: "zero_date", pairs: captured + "/.*", explains: becomes("0000-00-00", nullText)},
	{row: "An infinite timestamp", features: "endless_time", pairs: "postgresql/.*/(iceberg|mongodb|opensearch)", explains: isGreatestTime},
	{row: "Months in an `interval`", features: "period", pairs: "postgresql/.*", explains: becomes("1 mon", "730h30m0s")},
}

func TestExceptionsAreTheRowsOfTheManual(t *testing.T) {
	page, err := os.ReadFile("../../../docs/connect/exact-copies.md")
	check(t, err)
	_, tables, _ := strings.Cut(string(page), "\n## Stops\n")
	stops, differences, _ := strings.Cut(tables, "\n## Differences\n")
	used := map[*exception]bool{}
	for _, p := range allPairs() {
		for _, f := range features {
			for _, e := range exceptionsOf(p, f) {
				used[e] = used[e] || f.isIn(p.source)
			}
		}
	}
	var stopRows, differenceRows []string
	for _, e := range exceptions {
		if !used[e] {
			t.Errorf("no pair has the exception %q for %s", e.row, e.features)
		}
		if e.stops != "" {
			stopRows = append(stopRows, e.row)
		} else {
			differenceRows = append(differenceRows, e.row)
		}
	}
	expectRows(t, stops, stopRows)
	expectRows(t, differences, differenceRows)
}

// expectRows compares with the first cells of a section's table.
func expectRows(t *testing.T, section string, want []string) {
	t.Helper()
	var got []string
	for _, cell := range regexp.MustCompile(`(?m)^\| (.*?) \|`).FindAllStringSubmatch(section, -1) {
		if cell[1] != "Case" {
			got = append(got, cell[1])
		}
	}
	slices.Sort(got)
	want = slices.Compact(slices.Sorted(slices.Values(want)))
	if !slices.Equal(got, want) {
		t.Errorf("the manual has the rows\n%s\nand the test has\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
