package protobuf

import "slices"

// The Java client cannot parse an "edition" statement. It prints a file of an
// edition without one, with the labels of proto2, and with its features as options.

// hasFeatures reports whether any declaration has the option "features".
func (o *outline) hasFeatures() (found bool) {
	o.walk("", func(e *element, _ string) { found = found || e.option("features") != nil })
	return found
}

// restoreEdition converts the Java client's spelling of an edition to protoc's,
// and reports whether the file had that spelling.
func (o *outline) restoreEdition() bool {
	if o.syntax != "" || o.edition != "" || !o.hasFeatures() {
		return false
	}
	o.edition = "2023"
	o.options = slices.DeleteFunc(o.options, func(f option) bool {
		return f.is("features") && f.value.kind == messageConstant && len(f.value.members) == 0
	})
	o.walk("", func(e *element, _ string) {
		if e.kind != fieldElement || e.label == "repeated" {
			return
		}
		if e.label == "required" && e.option("features") == nil {
			e.options = append(e.options, option{path: []string{"features", "field_presence"}, value: constant{text: "LEGACY_REQUIRED"}})
		}
		e.label = ""
	})
	return true
}

// hideEdition is the inverse of restoreEdition.
func (o *outline) hideEdition() {
	if o.edition == "" {
		return
	}
	o.edition = ""
	if !o.hasFeatures() {
		o.options = append(o.options, option{path: []string{"features"}, value: constant{kind: messageConstant}})
	}
	o.walk("", func(e *element, _ string) {
		for _, f := range e.all(fieldElement) {
			if f.label == "" && f.key == "" && e.kind != oneofElement {
				f.label = "optional"
			}
		}
	})
}
