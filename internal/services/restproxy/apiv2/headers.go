package apiv2

import (
	"errors"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
)

// headerBytes is the memory of a header, beside its name and value.
const headerBytes = 48

// recordHeader only describes a header. Karapace calls its name "name", and Strimzi's bridge "key".
// It is an alias because a further named type would renumber components of the OpenAPI document.
type recordHeader = struct {
	Name  string `json:"name" unless:"key"`
	Key   string `json:"key" unless:"name"`
	Value []byte `json:"value" member:"content"`
}

// readHeaders sets the headers of all entries.
func (b *batch) readHeaders(reserve func(bytes int64) error, records jsontree.Value) error {
	count := 0
	for _, record := range records.Items() {
		count += record.Get("headers").Len()
	}
	if err := reserve(int64(count) * headerBytes); err != nil {
		return err
	}
	// The list grows only once, because the entries would keep each of its earlier arrays.
	b.headers = slices.Grow(b.headers, count)
	var previous []client.Header
	for i, record := range records.Items() {
		headers := record.Get("headers")
		if backend.IsNull(headers) {
			continue
		}
		start := len(b.headers)
		if err := b.addHeaders(headers, previous); err != nil {
			return httpd.Errorf(422, `The headers of record %d must be a list like [{"name":"trace","value":"YQ=="}]: %v.`, i, err)
		}
		previous = b.headers[start:len(b.headers):len(b.headers)]
		b.entries[i].record.Headers = previous
	}
	return nil
}

// addHeaders appends one record's headers to b.headers. They are a list with values in base64, or an
// object with values as text. Names that the previous record has in the same place are not copied again.
func (b *batch) addHeaders(headers jsontree.Value, previous []client.Header) error {
	start := len(b.headers)
	add := func(name string, value []byte) {
		if i := len(b.headers) - start; i < len(previous) && previous[i].Key == name {
			name = previous[i].Key
		} else {
			name = strings.Clone(name)
		}
		b.headers = append(b.headers, client.Header{Key: name, Value: value})
	}
	isOneHeader := headerName(headers).Kind() == jsontree.String && headers.Get("value").Kind() != jsontree.Absent
	if isOneHeader || (headers.Kind() != jsontree.Array && headers.Kind() != jsontree.Object) {
		return errors.New("they are not in a list")
	}
	for _, header := range headers.Items() {
		name := headerName(header)
		if name.Kind() != jsontree.String {
			return errors.New("a header has no name")
		}
		value, err := b.encoder.Encode(backend.Binary, nil, header.Get("value"))
		if err != nil {
			return errors.New("a value is not base64")
		}
		add(name.Text(), value)
	}
	for name, text := range headers.Members() {
		format := backend.JSON
		if text.Kind() == jsontree.String {
			format = backend.String
		}
		value, err := b.encoder.Encode(format, nil, text)
		if err != nil {
			return err
		}
		add(name, value)
	}
	return nil
}

func headerName(header jsontree.Value) jsontree.Value {
	if name := header.Get("name"); !backend.IsNull(name) {
		return name
	}
	return header.Get("key")
}
