package parquet

import (
	"encoding/binary"
	"slices"
	"unsafe"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"barnabas/internal/base/sorting"
)

const (
	magic = "PAR1"
	// checkEvery is the number of added bytes after which a Writer looks for full pages and measures itself.
	checkEvery = 8 << 10
)

// Writer builds one file. It does no I/O: FlushRowGroup and Close return the next bytes of the file,
// in pieces that then belong to the caller. After an error the Writer is unusable.
type Writer struct {
	schema     *Schema
	compressor *Compressor
	chunks     []chunk
	groups     []format.RowGroup
	stats      []Stats // of the groups

	rows, groupRows     int64
	offset              int64 // the number of bytes that were returned
	measured, unchecked int
	compressed          int64 // in the open row group, when it was measured
}

// NewWriter starts a file.
func NewWriter(s *Schema, c *Compressor) *Writer {
	w := &Writer{schema: s, compressor: c, chunks: make([]chunk, len(s.columns))}
	for i := range w.chunks {
		w.chunks[i].Column = &s.columns[i]
	}
	w.measure()
	return w
}

// Write copies a row that was encoded for the Writer's schema.
func (w *Writer) Write(row *Row) error {
	for i := range row.Cells {
		cell := &row.Cells[i]
		w.chunks[cell.Column].add(cell)
		w.unchecked += 8 + len(cell.Bytes)
	}
	w.rows++
	w.groupRows++
	if w.unchecked < checkEvery && w.groupRows&(w.groupRows-1) != 0 { // Small files are measured as they double.
		return nil
	}
	for i := range w.chunks {
		if c := &w.chunks[i]; c.full() {
			if err := c.endPage(w.compressor); err != nil {
				return err
			}
		}
	}
	w.measure()
	return nil
}

func (w *Writer) measure() {
	perColumn := int(unsafe.Sizeof(chunk{})) + len(w.groups)*int(unsafe.Sizeof(format.ColumnChunk{}))
	w.measured = len(w.chunks) * perColumn
	w.unchecked = 0
	w.compressed = 0
	for i := range w.chunks {
		w.measured += w.chunks[i].memory()
		w.compressed += w.chunks[i].Size
	}
}

// Rows returns the number of rows in the file.
func (w *Writer) Rows() int64 { return w.rows }

// Buffered returns an estimate of the bytes of memory that the Writer holds.
func (w *Writer) Buffered() int { return w.measured + w.unchecked }

// Pending returns a lower bound of the bytes that FlushRowGroup would return.
func (w *Writer) Pending() int64 { return w.compressed }

// Size returns a lower bound of the file's size, which is exact after Close.
func (w *Writer) Size() int64 { return w.offset + w.compressed }

// FlushRowGroup ends the open row group and releases its memory.
func (w *Writer) FlushRowGroup() (pieces [][]byte, err error) {
	if w.offset == 0 {
		pieces = append(pieces, []byte(magic))
		w.offset = int64(len(magic))
		w.stats = make([]Stats, len(w.chunks))
		for i := range w.stats {
			w.stats[i].Column = w.chunks[i].Column
		}
	}
	if w.groupRows == 0 {
		return pieces, nil
	}
	group := format.RowGroup{NumRows: w.groupRows, FileOffset: w.offset, Ordinal: int16(len(w.groups))}
	for i := range w.chunks {
		c := &w.chunks[i]
		column, err := c.end(w.compressor, w.offset)
		if err != nil {
			return nil, err
		}
		pieces = append(pieces, c.pages...)
		w.offset = w.offset + c.Size
		group.Columns = append(group.Columns, column)
		group.TotalByteSize = group.TotalByteSize + c.uncompressed
		w.stats[i].merge(&c.Stats)
		*c = chunk{Column: c.Column}
	}
	group.TotalCompressedSize = w.offset - group.FileOffset
	w.groups = append(w.groups, group)
	w.groupRows = 0
	w.measure()
	return pieces, nil
}

// Close returns the rest of the file. Its footer has the given key-value metadata.
func (w *Writer) Close(metadata map[string]string) ([][]byte, error) {
	pieces, err := w.FlushRowGroup()
	if err != nil {
		return nil, err
	}
	m := format.FileMetaData{Version: 1, Schema: w.schema.elements, NumRows: w.rows, RowGroups: w.groups,
		// Apache's readers ignore the bounds of strings unless they can parse this.
		CreatedBy:    "barnabas version 1.0.0 (build 1)",
		ColumnOrders: slices.Repeat([]format.ColumnOrder{{Value: &format.TypeDefinedOrder{}}}, len(w.chunks))}
	for _, key := range sorting.Keys(metadata) {
		m.KeyValueMetadata = append(m.KeyValueMetadata, format.KeyValue{Key: key, Value: metadata[key]})
	}
	footer, err := thrift.Marshal(new(thrift.CompactProtocol), &m)
	if err != nil {
		return nil, err
	}
	footer = append(binary.LittleEndian.AppendUint32(footer, uint32(len(footer))), magic...)
	w.offset += int64(len(footer))
	return append(pieces, footer), nil
}

// Stats returns the statistics of each column, after Close.
func (w *Writer) Stats() []Stats { return w.stats }

// RowGroupOffsets returns the positions of the row groups in the file.
func (w *Writer) RowGroupOffsets() (offsets []int64) {
	for _, g := range w.groups {
		offsets = append(offsets, g.FileOffset)
	}
	return offsets
}
