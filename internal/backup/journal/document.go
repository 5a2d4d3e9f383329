package journal

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"

	"barnabas/internal/objectstore"
)

const (
	version = 1
	// maxDocumentSize limits a document, before and after decompression.
	maxDocumentSize = 1 << 30
)

var (
	castagnoli  = crc32.MakeTable(crc32.Castagnoli)
	errChecksum = errors.New("the checksum is wrong")
	errVersion  = errors.New("use a release of Barnabas that knows its format")
)

// The tables of gzip are much larger than most documents.
var (
	compressors   = sync.Pool{New: newCompressor}
	decompressors = sync.Pool{New: func() any { return new(gzip.Reader) }}
)

func newCompressor() any {
	w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // Only an invalid level fails.
	return w
}

func checksum(data []byte) uint32 { return crc32.Checksum(data, castagnoli) }

// document is an entry, a span, or the index of a pack or of a chapter.
type document interface {
	formatVersion() *int
	// check refuses values that a reader could not use safely.
	check() error
}

// versioned begins every document.
type versioned struct {
	Version int `json:"version"`
}

func (v *versioned) formatVersion() *int { return &v.Version }

func encode(d document) ([]byte, error) {
	*d.formatVersion() = version
	text, err := json.Marshal(d)
	if err != nil {
		return nil, err
	}
	if len(text) > maxDocumentSize {
		return nil, fmt.Errorf("a document of the journal has %d bytes, and the limit is %d", len(text), maxDocumentSize)
	}
	var compressed bytes.Buffer
	w := compressors.Get().(*gzip.Writer)
	defer compressors.Put(w)
	w.Reset(&compressed)
	_, err = w.Write(text)
	err = errors.Join(err, w.Close())
	return compressed.Bytes(), err
}

func decode(data []byte, d document) error {
	r := decompressors.Get().(*gzip.Reader)
	defer decompressors.Put(r)
	if err := r.Reset(bytes.NewReader(data)); err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(r, maxDocumentSize+1))
	if err != nil {
		return err
	}
	if len(text) > maxDocumentSize {
		return fmt.Errorf("it has more than %d bytes", maxDocumentSize)
	}
	err = json.Unmarshal(text, d)
	// The fields of another version may have other types, which is no damage.
	switch found := *d.formatVersion(); {
	case found > version:
		return fmt.Errorf("it has version %d: %w", found, errVersion)
	case err != nil:
		return err
	case found != version:
		return errors.New("it has no version")
	}
	return d.check()
}

// decode decodes a document of the object with a name.
func (o *objects) decode(name string, data []byte, d document) error {
	err := decode(data, d)
	switch {
	case errors.Is(err, errVersion):
		return fmt.Errorf("%q: %w", o.key(name), err)
	case err != nil:
		return o.damaged(name, err)
	}
	return nil
}

// reference names an object that ends with a document, its index. The index has the checksums of
// the bytes before it.
type reference struct {
	Name      string `json:"name"`
	Size      int64  `json:"size"`
	IndexSize int64  `json:"indexSize"`
	IndexCRC  uint32 `json:"indexCrc"`
}

func (r reference) bodySize() int64 { return r.Size - r.IndexSize }

func (r reference) checkIn(dir string) error {
	found, _ := parseName(r.Name)
	if found != dir || r.IndexSize <= 0 || r.IndexSize > min(r.Size, maxDocumentSize) {
		return fmt.Errorf("its reference to %.100q is invalid", r.Name)
	}
	return nil
}

// write stores a body and its index as one object.
//
// The store checks each upload by its Content-MD5. If an S3 store confirms the CRC-32C of a first upload, as Amazon
// S3 and MinIO do, PreferCRC lets later objects carry only that, which saves CPU time.
func (o *objects) write(ctx context.Context, name string, body objectstore.Body, index document) (reference, error) {
	data, err := encode(index)
	if err != nil {
		return reference{}, err
	}
	body = append(body, data)
	r := reference{Name: name, Size: body.Size(), IndexSize: int64(len(data)), IndexCRC: checksum(data)}
	return r, o.put(ctx, name, body, objectstore.PutOptions{PreferCRC: true})
}

// smallObject is the size up to which an object is downloaded whole, because a second request would cost more than
// the bytes that are not needed.
const smallObject = 64 << 10

// readIndex decodes the index of an object. If the object is small, it also returns the body.
func (o *objects) readIndex(ctx context.Context, r reference, index document) (body []byte, err error) {
	offset := r.bodySize()
	if r.Size <= smallObject {
		offset = 0
	}
	data := make([]byte, r.Size-offset)
	if err := o.readAt(ctx, r.Name, r.Size, data, offset); err != nil {
		return nil, err
	}
	split := r.bodySize() - offset
	if checksum(data[split:]) != r.IndexCRC {
		return nil, o.damaged(r.Name, errChecksum)
	}
	return data[:split], o.decode(r.Name, data[split:], index)
}
