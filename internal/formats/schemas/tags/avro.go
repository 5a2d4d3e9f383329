package tags

import (
	"strings"

	"barnabas/internal/formats/schemas/jsontree"
)

func readAvro(o *outline, text string) error {
	d, err := parseDocument(o, text)
	if err != nil {
		return err
	}
	for _, field := range d.root.Get("fields").Items() {
		o.topLevel = append(o.topLevel, field.Get("name").Text())
	}
	d.visitAvro(d.root, "")
	return nil
}

func (d *document) visitAvro(schema jsontree.Value, namespace string) {
	for _, branch := range schema.Items() {
		d.visitAvro(branch, namespace)
	}
	switch jsontree.StringOf(schema.Get("type")) {
	case "array":
		d.visitAvro(schema.Get("items"), namespace)
	case "map":
		d.visitAvro(schema.Get("values"), namespace)
	case "record", "error":
		d.visitRecord(schema, namespace)
	}
}

func (d *document) visitRecord(record jsontree.Value, namespace string) {
	name := record.Get("name").Text()
	if dot := strings.LastIndexByte(name, '.'); dot >= 0 {
		namespace = name[:dot]
		name = name[dot+1:]
	} else if own := record.Get("namespace"); own.Kind() == jsontree.String {
		namespace = own.Text()
	}
	add := func(kind Kind, path string, object jsontree.Value) {
		d.add(Entity{Path: strings.TrimPrefix(namespace+"."+path, "."), Kind: kind}, d.placeOf(object))
		d.alias(Entity{Path: path, Kind: kind}, d.placeOf(object))
	}
	add(Record, name, record)
	for _, field := range record.Get("fields").Items() {
		if d.full() {
			return
		}
		add(Field, name+"."+field.Get("name").Text(), field)
		d.visitAvro(field.Get("type"), namespace)
	}
}
