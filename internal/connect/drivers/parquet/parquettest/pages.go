package parquettest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"math/bits"
	"slices"
	"strconv"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// cell is one value of a column.
type cell struct {
	text      string
	startsRow bool
}

// readChunk returns the cells of a column in one row group.
func (c column) readChunk(file []byte, chunk format.ColumnMetaData) ([]cell, error) {
	start := chunk.DataPageOffset
	if chunk.DictionaryPageOffset > 0 {
		start = chunk.DictionaryPageOffset
	}
	pages := bytes.NewBuffer(file[start : start+chunk.TotalCompressedSize])
	var dictionary []string
	var cells []cell
	for pages.Len() > 0 {
		header, page, err := nextPage(pages, chunk.Codec)
		if err != nil {
			return nil, err
		}
		if header.Type == format.DictionaryPage {
			dictionary = c.readPlain(page, chunk.Type, int(header.DictionaryPageHeader.V.NumValues))
		} else {
			cells = append(cells, c.readDataPage(page, header.DataPageHeader.V, chunk.Type, dictionary)...)
		}
	}
	return cells, nil
}

// nextPage reads the header of a page, and its uncompressed content.
func nextPage(pages *bytes.Buffer, codec format.CompressionCodec) (header format.PageHeader, page *bytes.Buffer, err error) {
	if err := thrift.NewDecoder(new(thrift.CompactProtocol).NewReader(pages)).Decode(&header); err != nil {
		return header, nil, err
	}
	data := pages.Next(int(header.CompressedPageSize))
	if int32(crc32.ChecksumIEEE(data)) != header.CRC {
		return header, nil, errors.New("a page has a wrong checksum")
	}
	switch codec {
	case format.Uncompressed:
	case format.Snappy:
		data, err = s2.Decode(nil, data)
	case format.Zstd:
		data, err = zstd.DecodeTo(nil, data)
	default:
		err = fmt.Errorf("this reader lacks the codec %v", codec)
	}
	return header, bytes.NewBuffer(data), err
}

func (c column) readDataPage(page *bytes.Buffer, header format.DataPageHeader, kind format.Type, dictionary []string) []cell {
	cells := make([]cell, header.NumValues)
	repetitions := readLevels(page, c.maxRepetition, len(cells))
	definitions := readLevels(page, c.maxDefinition, len(cells))
	present := 0
	for _, level := range definitions {
		if level == c.maxDefinition {
			present++
		}
	}
	var values []string
	if header.Encoding == format.RLEDictionary {
		width := int(page.Next(1)[0])
		for _, index := range readHybrid(page.Bytes(), width, present) {
			values = append(values, dictionary[index])
		}
	} else {
		values = c.readPlain(page, kind, present)
	}
	for i := range cells {
		cells[i] = cell{text: Null, startsRow: repetitions[i] == 0}
		if definitions[i] == c.maxDefinition {
			cells[i].text = values[0]
			values = values[1:]
		}
	}
	return cells
}

// readLevels reads definition or repetition levels. They are left out if all must be zero.
func readLevels(page *bytes.Buffer, highest, count int) []int {
	if highest == 0 {
		return make([]int, count)
	}
	size := binary.LittleEndian.Uint32(page.Next(4))
	return readHybrid(page.Next(int(size)), bits.Len(uint(highest)), count)
}

// readHybrid decodes a mix of runs of one value and of bit-packed groups of eight values.
func readHybrid(data []byte, width, count int) (values []int) {
	for len(values) < count {
		header, headerSize := binary.Uvarint(data)
		if headerSize <= 0 {
			panic("parquettest: a page has too few levels or indexes")
		}
		data = data[headerSize:]
		length := int(header >> 1)
		isRun := header&1 == 0
		if isRun {
			values = append(values, slices.Repeat([]int{packedValue(data, width, 0)}, length)...)
			data = data[(width+7)/8:]
			continue
		}
		for i := range 8 * length {
			values = append(values, packedValue(data, width, i))
		}
		data = data[length*width:]
	}
	return values[:count]
}

// packedValue returns one of the values in data, which have width bits each, the lowest bit first.
func packedValue(data []byte, width, index int) (value int) {
	for bit := range width {
		at := index*width + bit
		value |= int(data[at/8]>>(at%8)&1) << bit
	}
	return value
}

func (c column) readPlain(page *bytes.Buffer, kind format.Type, count int) []string {
	next32 := func() uint32 { return binary.LittleEndian.Uint32(page.Next(4)) }
	next64 := func() uint64 { return binary.LittleEndian.Uint64(page.Next(8)) }
	values := make([]string, count)
	for i := range values {
		switch kind {
		case format.Boolean:
			values[i] = strconv.FormatBool(packedValue(page.Bytes(), 1, i) == 1)
		case format.Int32:
			values[i] = fmt.Sprint(int32(next32()))
		case format.Int64:
			values[i] = fmt.Sprint(int64(next64()))
		case format.Float:
			values[i] = strconv.FormatFloat(float64(math.Float32frombits(next32())), 'g', -1, 32)
		case format.Double:
			values[i] = strconv.FormatFloat(math.Float64frombits(next64()), 'g', -1, 64)
		case format.ByteArray:
			values[i] = string(page.Next(int(next32())))
		default:
			values[i] = string(page.Next(c.length))
		}
	}
	return values
}
