package objectstore

import (
	"context"
	"io"
	"slices"
)

// Transfer is a Copy that downloads the source while it uploads it.
func Transfer(ctx context.Context, to Archive, key string, from Source) error {
	d := &download{ctx: ctx, from: from}
	defer d.close()
	return to.PutFrom(ctx, key, d, from.Size)
}

// download reads an object with one request, as long as each read continues the one before.
type download struct {
	ctx      context.Context
	from     Source
	body     io.ReadCloser // nil before the first read
	position int64
	// kept has the bytes of the range keptPart.
	kept     []byte
	keptPart Range
}

// maxKeptPart is the greatest size in bytes of a part that is kept in memory. A larger one is downloaded twice.
const maxKeptPart = 64 << 20

// Preview keeps the part, so that it is downloaded once.
func (d *download) Preview(digest io.Writer, part Range) error {
	if part.Length > maxKeptPart {
		return CopyContent(digest, d, part)
	}
	if part != d.keptPart {
		d.keptPart = Range{}
		d.kept = slices.Grow(d.kept[:0], int(part.Length))[:part.Length]
		if err := ReadContent(d, d.kept, part.Offset); err != nil {
			return err
		}
		d.keptPart = part
	}
	_, err := digest.Write(d.kept)
	return err
}

func (d *download) ReadAt(p []byte, offset int64) (int, error) {
	if d.keptPart.Contains(offset, len(p)) {
		return copy(p, d.kept[offset-d.keptPart.Offset:]), nil
	}
	if d.body == nil || offset != d.position {
		d.close()
		body, err := d.from.Store.OpenRange(d.ctx, d.from.Key, Range{Offset: offset, Length: d.from.Size - offset})
		if err != nil {
			return 0, err
		}
		d.body = body
	}
	n, err := io.ReadFull(d.body, p)
	d.position = offset + int64(n)
	return n, err
}

func (d *download) close() {
	if d.body != nil {
		_ = d.body.Close() // Reads have reported all that concerns the content.
		d.body = nil
	}
}
