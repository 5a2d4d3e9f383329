package iceberg

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/formats/schemas/avro"
)

const (
	avroBlockSize = 256 << 10
	maxAvroBlock  = 64 << 20
)

// record is an Avro record by Iceberg's field ids, since writers differ in their names. A value is nil,
// a bool, an int64, a float64, a []byte (also for a string), a []any or a record.
type record map[int]any

func (r record) number(id int) int64 {
	n, _ := r[id].(int64)
	return n
}

func (r record) text(id int) string {
	b, _ := r[id].([]byte)
	return string(b)
}

// avroType is a type of a manifest's schema.
type avroType struct {
	kind  avro.Kind
	size  int         // of a fixed
	parts []*avroType // the fields of a record, the branches of a union, or the items of an array
	ids   []int       // of the fields
}

// parseAvroSchema reads only the layout and the field ids. It does not use avro.Parse, which rejects
// manifests that exist: PyIceberg declares a decimal or fixed type again for each field that has it.
func parseAvroSchema(text []byte) (*avroType, error) {
	var tree any
	if err := json.Unmarshal(text, &tree); err != nil {
		return nil, err
	}
	t, err := parseAvroType(tree, map[string]*avroType{})
	if err == nil && t.kind != avro.Record {
		err = errors.New("the Avro schema is not a record")
	}
	return t, err
}

// parseAvroType registers a name only when its type is complete, so no type contains itself.
func parseAvroType(tree any, named map[string]*avroType) (*avroType, error) {
	t := &avroType{}
	var parts []any
	object, _ := tree.(map[string]any)
	switch tree := tree.(type) {
	case string:
		if kind, ok := avro.PrimitiveKind(tree); ok {
			return &avroType{kind: kind}, nil
		} else if named[tree] == nil {
			return nil, fmt.Errorf("the Avro type %.50q is not supported", tree)
		}
		return named[tree], nil
	case []any:
		t.kind = avro.Union
		parts = tree
	case map[string]any:
		switch tree["type"] {
		case "record":
			t.kind = avro.Record
			fields, _ := tree["fields"].([]any)
			for _, field := range fields {
				field, _ := field.(map[string]any)
				id, _ := field["field-id"].(float64)
				parts = append(parts, field["type"])
				t.ids = append(t.ids, int(id))
			}
		case "array":
			t.kind = avro.Array
			parts = []any{tree["items"]}
		case "fixed":
			t.kind = avro.Fixed
			size, _ := tree["size"].(float64)
			t.size = int(size)
		default:
			return parseAvroType(tree["type"], named)
		}
	default:
		return nil, errors.New("the Avro schema is malformed")
	}
	for _, part := range parts {
		parsed, err := parseAvroType(part, named)
		if err != nil {
			return nil, err
		}
		t.parts = append(t.parts, parsed)
	}
	if name, ok := object["name"].(string); ok {
		named[name] = t
	}
	return t, nil
}

// append encodes v. Every union that is written is null or one other type.
func (t *avroType) append(dst []byte, v any) (_ []byte, err error) {
	if t.kind == avro.Union {
		if v == nil {
			return append(dst, 0), nil
		}
		dst = append(dst, 2)
		t = t.parts[1]
	}
	switch v := v.(type) {
	case bool:
		if t.kind == avro.Boolean {
			return avro.AppendBoolean(dst, v), nil
		}
	case int64:
		if t.kind == avro.Int || t.kind == avro.Long {
			return binary.AppendVarint(dst, v), nil
		}
	case float64:
		switch t.kind {
		case avro.Float:
			return avro.AppendFloat(dst, float32(v)), nil
		case avro.Double:
			return avro.AppendDouble(dst, v), nil
		}
	case []byte:
		if t.kind == avro.String || t.kind == avro.Bytes {
			return avro.AppendBytes(dst, v), nil
		} else if t.kind == avro.Fixed && len(v) <= t.size { // It is shorter if a decimal was widened since.
			return codec.SignExtend(dst, v, t.size), nil
		}
	case []any:
		if t.kind == avro.Array {
			if len(v) > 0 {
				dst = binary.AppendVarint(dst, int64(len(v)))
			}
			for i := 0; i < len(v) && err == nil; i++ {
				dst, err = t.parts[0].append(dst, v[i])
			}
			return append(dst, 0), err
		}
	case record:
		if t.kind == avro.Record {
			for i, field := range t.parts {
				dst, err = field.append(dst, v[t.ids[i]])
				if err != nil {
					return nil, fmt.Errorf("field %d: %w", t.ids[i], err)
				}
			}
			return dst, nil
		}
	}
	return nil, fmt.Errorf("a %T is not an Avro %s", v, t.kind)
}

// avroReader decodes records. After bad input it returns zero values.
type avroReader struct {
	avro.Reader
	steps int // how many more values it may decode; values can take no bytes
}

// each calls item for the items of an array or a map.
func (r *avroReader) each(item func()) {
	for n := r.BlockCount(); n > 0; n = r.BlockCount() {
		for ; n > 0 && r.Err == nil; n-- {
			item()
		}
	}
}

func (r *avroReader) value(t *avroType) any {
	r.steps--
	if r.steps < 0 || r.Err != nil {
		r.Fail(errBadAvro)
		return nil
	}
	switch t.kind {
	case avro.Boolean:
		return r.Byte() != 0
	case avro.Int, avro.Long:
		return r.Long()
	case avro.Float:
		return float64(r.Float())
	case avro.Double:
		return r.Double()
	case avro.String, avro.Bytes:
		return r.Bytes()
	case avro.Fixed:
		return r.Fixed(int64(t.size))
	case avro.Union:
		if branch := r.Long(); branch >= 0 && branch < int64(len(t.parts)) {
			return r.value(t.parts[branch])
		}
		r.Fail(errBadAvro)
	case avro.Array:
		items := []any{}
		r.each(func() { items = append(items, r.value(t.parts[0])) })
		return items
	case avro.Record:
		fields := make(record, len(t.parts))
		for i, field := range t.parts {
			if v := r.value(field); v != nil {
				fields[t.ids[i]] = v
			}
		}
		return fields
	}
	return nil
}

var errBadAvro = errors.New("the Avro file is damaged")

// readAvroFile calls visit for each record of an object container file.
func readAvroFile(data []byte, visit func(record) error) error {
	data, ok := bytes.CutPrefix(data, []byte(avro.Magic))
	file := avroReader{Data: data}
	header := map[string][]byte{}
	file.each(func() {
		key := string(file.Bytes())
		header[key] = file.Bytes()
	})
	marker := file.Fixed(16)
	if !ok || file.Err != nil {
		return errBadAvro
	}
	schema, err := parseAvroSchema(header["avro.schema"])
	if err != nil {
		return err
	}
	for len(file.Data) > 0 {
		count := file.Long()
		compressed := file.Bytes()
		if !bytes.Equal(file.Fixed(16), marker) || file.Err != nil {
			return errBadAvro
		}
		plain, err := decompressAvro(string(header["avro.codec"]), compressed)
		if err != nil {
			return err
		}
		block := avroReader{Data: plain, steps: 4 * len(plain)}
		for ; count > 0; count-- {
			r, _ := block.value(schema).(record)
			if block.Err != nil {
				return errBadAvro
			}
			if err := visit(r); err != nil {
				return err
			}
		}
	}
	return nil
}

func decompressAvro(codec string, block []byte) ([]byte, error) {
	var reader io.Reader
	switch codec {
	case "", "null":
		return block, nil
	case "deflate":
		reader = flate.NewReader(bytes.NewReader(block))
	case "zstandard":
		decoder, err := zstd.NewReader(bytes.NewReader(block), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxAvroBlock))
		if err != nil {
			return nil, err
		}
		defer decoder.Close()
		reader = decoder
	case "snappy": // A checksum follows.
		if n, err := s2.DecodedLen(block); err != nil || n > maxAvroBlock || len(block) < 4 {
			return nil, errBadAvro
		}
		return s2.Decode(nil, block[:len(block)-4])
	default:
		return nil, fmt.Errorf("the Avro codec %.50q is not supported", codec)
	}
	plain, err := io.ReadAll(io.LimitReader(reader, maxAvroBlock+1))
	if len(plain) > maxAvroBlock {
		return nil, fmt.Errorf("an Avro block has more than %d bytes", maxAvroBlock)
	}
	return plain, err
}

// avroWriter builds an object container file in memory.
type avroWriter struct {
	schema      *avroType
	marker      []byte
	file, block []byte
	count       int64 // of the records in block
}

func newAvroWriter(schema string, metadata map[string]string) (*avroWriter, error) {
	t, err := parseAvroSchema([]byte(schema))
	w := &avroWriter{schema: t, marker: []byte(rand.Text()[:16])}
	metadata["avro.schema"] = schema
	metadata["avro.codec"] = "deflate"
	var entries []string
	for _, key := range sorting.Keys(metadata) {
		entries = append(entries, key, metadata[key])
	}
	w.file = append(avro.FileHeader(entries...), w.marker...)
	return w, err
}

func (w *avroWriter) add(r record) (err error) {
	w.block, err = w.schema.append(w.block, r)
	if err != nil {
		return err
	}
	w.count++
	if len(w.block) >= avroBlockSize {
		return w.flush()
	}
	return nil
}

// flush completes w.file.
func (w *avroWriter) flush() error {
	if w.count == 0 {
		return nil
	}
	var compressed bytes.Buffer
	if err := flate.StatelessDeflate(&compressed, w.block, true, nil); err != nil {
		return err
	}
	w.file = append(avro.AppendBytes(binary.AppendVarint(w.file, w.count), compressed.Bytes()), w.marker...)
	w.block = w.block[:0]
	w.count = 0
	return nil
}
