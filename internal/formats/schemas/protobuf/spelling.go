package protobuf

import (
	"slices"
	"strings"
)

// spelling is what a schema's source says and its folded text does not.
type spelling struct {
	slots          []slot
	fromDescriptor bool
	hidesEdition   bool
}

func readSpelling(source, folded string) (spelling, error) {
	_, err := decodeDescriptor(source)
	s := spelling{fromDescriptor: err == nil}
	var o *outline
	if !s.fromDescriptor {
		o, err = parseOutline(source)
	}
	if s.fromDescriptor || err != nil {
		o, err = parseOutline(folded)
	}
	if err != nil {
		return s, err
	}
	s.slots = o.foldMaps("")
	s.hidesEdition = s.fromDescriptor || o.restoreEdition()
	if s.fromDescriptor {
		markExplicit(s.slots)
	}
	return s, nil
}

// storedText converts a folded text to the one that the registry stores.
func (s spelling) storedText(folded string, slots []slot) (string, error) {
	o, err := parseOutline(folded)
	if err != nil {
		return "", err
	}
	o.arrangeMaps(&o.element, slots)
	if s.hidesEdition {
		o.hideEdition()
	}
	return o.print()
}

func hasWrittenEntry(slots []slot) bool {
	return slices.ContainsFunc(slots, func(s slot) bool { return (s.name == "" && !s.implicit) || hasWrittenEntry(s.nested) })
}

func withoutEntries(slots []slot) (messages []slot) {
	for _, s := range slots {
		if s.name != "" {
			s.nested = withoutEntries(s.nested)
			messages = append(messages, s)
		}
	}
	return messages
}

// RepairExponents removes the plus sign from numbers such as 1e+30. Earlier
// releases stored it, and the Java client cannot parse it.
func RepairExponents(text string) string {
	if !strings.Contains(text, "e+") {
		return text
	}
	if _, err := decodeDescriptor(text); err == nil {
		return text
	}
	var out strings.Builder
	for text != "" {
		token := text[:tokenLength(text)]
		out.WriteString(token)
		text = text[len(token):]
		if token[0] >= '0' && token[0] <= '9' && strings.HasSuffix(token, "e") {
			text = strings.TrimPrefix(text, "+")
		}
	}
	return out.String()
}

// HasEarlierLayout reports whether text is what release 0.2 stored for s, or what is served for that.
func (s *Schema) HasEarlierLayout(text string) bool {
	text, _ = CutEarlierMark(text)
	return slices.ContainsFunc(s.folded[:], func(folded string) bool { return text == folded || text == RepairExponents(folded) })
}
