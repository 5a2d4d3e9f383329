package quickstart

// object is a JSON object: a type, a field or an option.
type object map[string]any

// Instants in milliseconds, and days, since 1970.
const (
	start2024 = 1_704_067_200_000
	start2025 = 1_735_689_600_000
	firstDay  = start2024 / 86_400_000
	lastDay   = start2025 / 86_400_000
)

// record returns a record type. A name without a dot is in the namespace of the enclosing record.
//
//go:noinline
func record(name string, fields ...object) object {
	return object{"type": "record", "name": name, "fields": fields}
}

// field returns a field. Its type is an object or the name of a primitive.
//
//go:noinline
func field(name string, of any) object { return object{"name": name, "type": of} }

// with sets a property of a type.
func (o object) with(key string, value any) object {
	o[key] = value
	return o
}

func (o object) annotated(name string, value any) object {
	return o.with("arg.properties", object{name: value})
}

// rows restricts a type to count values, so that the fields of a row stay together.
//
//go:noinline
func (o object) rows(count int, row func(i int) any) object {
	values := make([]any, count)
	for i := range values {
		values[i] = row(i)
	}
	return o.annotated("options", values)
}

//go:noinline
func typed(name string) object { return object{"type": name} }

// between returns a number that is at least low and below high.
//
//go:noinline
func between(name string, low, high any) object {
	return typed(name).annotated("range", object{"min": low, "max": high})
}

func counting(name string, start, step int64) object {
	return typed(name).annotated("iteration", object{"start": start, "step": step})
}

func matching(regex string) object { return typed("string").annotated("regex", regex) }

func oneOf(texts ...string) object { return typed("string").annotated("options", texts) }

// oneOfFirst returns a string that is one of text(0) to text(count-1).
func oneOfFirst(count int, text func(i int) string) object {
	return typed("string").rows(count, func(i int) any { return text(i) })
}

// clock returns a timestamp that advances with each record.
func clock(stepMs int64) object {
	return counting("long", start2025, stepMs).with("logicalType", "timestamp-millis")
}

func day() object { return between("int", firstDay, lastDay).with("logicalType", "date") }

// cycle returns the choice for row i.
func cycle(i int, choices ...string) string { return choices[i%len(choices)] }

// scatter returns a number that is at least low and below high, and looks unrelated to that of row i+1.
func scatter(i, low, high int) int {
	mixed := uint64(i+1) * 0x9E3779B97F4A7C15
	mixed = (mixed ^ mixed>>29) * uint64(2*high+1) * 0xD6E8FEB86659FD93
	return low + int(mixed>>33)%(high-low)
}
