package protobuf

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
func (s spelling) storedText(folded string, f form) (string, error) {
	o, err := parseOutline(folded)
	if err != nil {
		return "", err
	}
	slots := s.slots
	// With normalize.schemas the Java client, which sends text, counts no entries.
	// The clients that send a descriptor always count them.
	if f == normalized && !s.fromDescriptor {
		slots = withoutEntries(slots)
	}
	o.arrangeMaps(&o.element, slots)
	if s.hidesEdition {
		o.hideEdition()
	}
	return o.print()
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
