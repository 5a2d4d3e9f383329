package objectstore

import (
	"context"
	"io"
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
}

func (d *download) ReadAt(p []byte, offset int64) (int, error) {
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
