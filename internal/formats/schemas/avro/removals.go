package avro

import (
	"bytes"
	"slices"

	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// removalChecker compares each pair of types once. The reader is the new type.
type removalChecker struct {
	queue   []pair
	queued  map[pair]bool
	steps   int
	reasons []string
}

// Removals names the fields, types, defaults, symbols and branches of earlier that s lacks.
func (s *Schema) Removals(earlier *Schema) []string {
	c := removalChecker{queued: map[pair]bool{}}
	c.enqueue(s.root, earlier.root)
	for i := 0; i < len(c.queue) && len(c.reasons) < limits.Messages; i++ {
		if c.steps > 10*limits.CompareSteps {
			return []string{limits.TooComplex}
		}
		c.compare(c.queue[i].reader, c.queue[i].writer)
	}
	return c.reasons
}

func (c *removalChecker) enqueue(next, earlier *Node) {
	if p := (pair{reader: next, writer: earlier}); !c.queued[p] {
		c.queued[p] = true
		c.queue = append(c.queue, p)
	}
}

func (c *removalChecker) compare(next, earlier *Node) {
	c.steps += 1 + len(next.Fields) + len(next.Branches) + len(earlier.Fields) + len(earlier.Branches) + len(earlier.Symbols)
	switch {
	case earlier.Kind == Union:
		for _, branch := range earlier.Branches {
			c.enqueue(next, branch)
		}
	case next.Kind == Union:
		if i := branchFor(next, earlier); i >= 0 {
			c.enqueue(next.Branches[i], earlier)
		} else {
			c.reasons = append(c.reasons, "the type "+earlier.describe()+" in a union")
		}
	case next.Kind != earlier.Kind:
		c.reasons = append(c.reasons, "the type "+earlier.describe()+" in the place of "+next.describe())
	case next.Property("logicalType") != earlier.Property("logicalType"):
		c.reasons = append(c.reasons, "the logical type of "+earlier.describe())
	case earlier.Element != nil:
		c.enqueue(next.Element, earlier.Element)
	case earlier.Kind == Record:
		c.compareFields(next, earlier)
	case earlier.Kind == Enum:
		for _, symbol := range earlier.Symbols {
			if _, found := next.index[symbol]; !found {
				c.reasons = append(c.reasons, "symbol "+limits.Quote(symbol)+" of "+earlier.describe())
			}
		}
	}
}

func (c *removalChecker) compareFields(next, earlier *Node) {
	// Apache Avro's Java library gives a field's values to the field that has its name as an alias.
	taken := map[string]bool{}
	for _, f := range next.Fields {
		c.steps += len(f.Aliases)
		i, existed := earlier.index[f.Name]
		for _, alias := range f.Aliases {
			if _, isField := earlier.index[alias]; !isField || alias == f.Name {
				continue
			}
			if !existed || !slices.Contains(earlier.Fields[i].Aliases, alias) {
				taken[alias] = true
			}
		}
	}
	for _, f := range earlier.Fields {
		i, found := next.index[f.Name]
		switch {
		case !found || taken[f.Name]:
			c.reasons = append(c.reasons, "field "+limits.Quote(f.Name)+" of "+earlier.describe())
		case !keepsDefault(next.Fields[i], f):
			c.reasons = append(c.reasons, "the default of field "+limits.Quote(f.Name)+" of "+earlier.describe())
		default:
			c.enqueue(next.Fields[i].Type, f.Type)
		}
	}
}

func keepsDefault(next, earlier *Field) bool {
	if earlier.Default == nil || next.Default == nil {
		return earlier.Default == nil
	}
	return bytes.Equal(jsontree.Append(nil, next.Default, jsontree.Sorted), jsontree.Append(nil, earlier.Default, jsontree.Sorted))
}
