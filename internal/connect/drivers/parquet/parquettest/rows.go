package parquettest

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

const (
	// Null is the text of a null, and of an empty list or map.
	Null = "<null>"
	// KeepVariable is the environment variable that names a directory, in which Rows keeps a copy of each file.
	KeepVariable = "PARQUETTEST_KEEP"

	magic       = "PAR1"
	trailerSize = 4 + len(magic) // the length of the footer, and the magic bytes
)

// Rows returns the rows of a file. A row has the values of its columns as text, in the order of the
// schema, and a column inside a list or a map gives one value for each element. Offsets and sizes that
// are out of range cause a panic.
func Rows(file []byte) ([][]string, error) {
	if dir := os.Getenv(KeepVariable); dir != "" {
		name := fmt.Sprintf("%x.parquet", sha256.Sum256(file))
		if err := os.WriteFile(filepath.Join(dir, name), file, 0o600); err != nil {
			return nil, err
		}
	}
	footer, err := readFooter(file)
	if err != nil {
		return nil, err
	}
	columns, _ := leaves(footer.Schema, column{})
	var rows [][]string
	for _, group := range footer.RowGroups {
		groupRows := make([][]string, group.NumRows)
		for i, c := range columns {
			cells, err := c.readChunk(file, group.Columns[i].MetaData)
			if err != nil {
				return nil, fmt.Errorf("column %d: %w", i, err)
			}
			row := -1
			for _, cell := range cells {
				if cell.startsRow {
					row++
				}
				groupRows[row] = append(groupRows[row], cell.text)
			}
			if row+1 != len(groupRows) {
				return nil, fmt.Errorf("column %d has %d rows in a group of %d", i, row+1, len(groupRows))
			}
		}
		rows = append(rows, groupRows...)
	}
	if int64(len(rows)) != footer.NumRows {
		return nil, fmt.Errorf("the file has %d rows, and its footer says %d", len(rows), footer.NumRows)
	}
	return rows, nil
}

func readFooter(file []byte) (footer format.FileMetaData, err error) {
	if !bytes.HasPrefix(file, []byte(magic)) || !bytes.HasSuffix(file, []byte(magic)) {
		return footer, errors.New("the file lacks Parquet's magic bytes")
	}
	end := len(file) - trailerSize
	start := end - int(binary.LittleEndian.Uint32(file[end:]))
	err = thrift.Unmarshal(new(thrift.CompactProtocol), file[start:end], &footer)
	return footer, err
}

// column is a leaf of the schema.
type column struct {
	maxDefinition, maxRepetition int // the highest levels
	length                       int // of a fixed-length byte array
}

// leaves returns the columns of the first element of a schema, whose elements are in depth-first order,
// and the elements that follow its children. The argument c has the levels of that element.
func leaves(elements []format.SchemaElement, c column) (columns []column, rest []format.SchemaElement) {
	rest = elements[1:]
	if elements[0].Type.Valid {
		c.length = int(elements[0].TypeLength.V)
		return []column{c}, rest
	}
	for range elements[0].NumChildren.V {
		child := c
		switch rest[0].RepetitionType.V {
		case format.Repeated:
			child.maxRepetition++
			child.maxDefinition++
		case format.Optional:
			child.maxDefinition++
		}
		var found []column
		found, rest = leaves(rest, child)
		columns = append(columns, found...)
	}
	return columns, rest
}
