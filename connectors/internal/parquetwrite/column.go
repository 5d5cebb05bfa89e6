package parquetwrite

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"github.com/parquet-go/parquet-go/encoding/rle"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/penstockio/penstock/connect-api/columns"
)

// A page ends after the call that gives it so many bytes or values.
const pageBytes, pageValues = 400 << 10, 64 << 10

// Column writes the chunks of one leaf.
type Column struct {
	*Leaf
	file       *Writer
	compressor compressor

	// These are for the present chunk.
	pages                  []byte // its data pages
	dictionary             dictionary
	usesDictionary         bool // for the present page
	indexPages, plainPages int32
	values, nulls          int64
	uncompressedSize       int64
	bounds                 bounds

	// These are for the present page. It has either indexes or plain values.
	definitions, repetitions []byte
	indexes                  []int32
	plain                    []byte
	present                  int // values that are not null
}

func (c *Column) beginChunk() {
	c.pages, c.bounds = c.pages[:0], bounds{}
	c.indexPages, c.plainPages, c.values, c.nulls, c.uncompressedSize = 0, 0, 0, 0, 0

	// Before Iceberg 1.10, Spark's vectorized reader fails on UUIDs in a dictionary.
	if c.usesDictionary = c.Type != format.Boolean && !c.isUUID; c.usesDictionary {
		c.dictionary.reset()
	}
}

func (c *Column) size() int {
	return len(c.pages) + len(c.definitions) + 4*len(c.indexes) + len(c.plain) + len(c.dictionary.entries.Data)
}

// AddVector adds a vector to a leaf at the top of the schema. Its numbers must be those of [Values.Numbers].
func (c *Column) AddVector(v *columns.Vector) {
	values := c.file.dense.ofVector(v)
	if c.MaxDefinition == 0 && len(values.Definitions) > 0 {
		c.file.fail(fmt.Errorf("a row has null in the required field %s", strings.Join(c.Path, ".")))
		return
	}
	c.Add(&values)
}

// Add adds values, and does not keep them.
func (c *Column) Add(v *Values) {
	if c.usesDictionary {
		before := len(c.indexes)
		if c.indexes = c.dictionary.appendIndexes(c.indexes, v); len(c.indexes)-before < v.count() {
			c.indexes = c.indexes[:before]
			c.giveUpDictionary()
		}
	}
	if !c.usesDictionary {
		c.addPlain(v)
	}

	c.present += v.count()
	c.repetitions = append(c.repetitions, v.Repetitions...)
	if len(v.Definitions) > 0 {
		c.definitions = append(c.definitions, v.Definitions...)
	} else {
		c.definitions = appendRepeated(c.definitions, c.MaxDefinition, v.count())
	}

	if len(c.plain) >= pageBytes || len(c.definitions) >= pageValues {
		c.endPage()
	}
}

func appendRepeated(dst []byte, b byte, count int) []byte {
	dst = append(dst, make([]byte, count)...)
	if added := dst[len(dst)-count:]; count > 0 {
		added[0] = b
		for filled := 1; filled < count; filled *= 2 {
			copy(added[filled:], added[:filled])
		}
	}
	return dst
}

func (c *Column) addPlain(v *Values) {
	c.bounds.add(c.Leaf, v)
	c.plain = c.appendPlain(c.plain, v)
}

// isDictionaryUseless reports whether the chunk has hardly repeated a value so far, and no page needs its dictionary yet. The
// present page is small then, even if it becomes plain.
func (c *Column) isDictionaryUseless() bool {
	const minValuesPerEntry = 4
	entries := &c.dictionary.entries
	isSmall := func() bool { return c.dictionary.sizeOf(c.indexes) <= minValuesPerEntry*len(entries.Data) }
	return c.indexPages == 0 && len(c.indexes) <= minValuesPerEntry*entries.count() && isSmall()
}

// giveUpDictionary makes the rest of the chunk plain.
func (c *Column) giveUpDictionary() {
	if c.isDictionaryUseless() {
		values := c.dictionary.valuesAt(c.indexes)
		c.addPlain(&values)
		c.indexes = c.indexes[:0]
	} else {
		c.endPage()
	}
	c.usesDictionary = false
}

func (c *Column) endPage() {
	count := len(c.definitions)
	if count == 0 {
		return
	}
	if c.usesDictionary && c.isDictionaryUseless() {
		c.giveUpDictionary()
	}

	w := c.file
	w.page = w.appendLevels(w.appendLevels(w.page[:0], c.repetitions, c.MaxRepetition), c.definitions, c.MaxDefinition)
	header := format.DataPageHeader{
		NumValues:               int32(count),
		Encoding:                c.appendPageValues(),
		DefinitionLevelEncoding: format.RLE,
		RepetitionLevelEncoding: format.RLE,
		Statistics:              format.Statistics{NullCount: int64(count - c.present)},
	}

	var size int64
	c.pages, size = c.appendPage(c.pages, &format.PageHeader{Type: format.DataPage, DataPageHeader: thrift.New(header)}, w.page)
	c.values, c.nulls, c.uncompressedSize = c.values+int64(count), c.nulls+int64(count-c.present), c.uncompressedSize+size
	c.definitions, c.repetitions, c.indexes, c.plain, c.present = c.definitions[:0], c.repetitions[:0], c.indexes[:0], c.plain[:0], 0
}

// appendPageValues appends the values of the present page to the file's page, and returns their encoding.
func (c *Column) appendPageValues() format.Encoding {
	w := c.file
	if !c.usesDictionary {
		if c.plainPages++; c.Type == format.Boolean {
			w.page = appendBits(w.page, c.plain)
		} else {
			w.page = append(w.page, c.plain...)
		}
		return format.Plain
	}

	encoding := rle.Encoding{BitWidth: max(bits.Len(uint(c.dictionary.entries.count()-1)), 1)}
	w.page = append(w.page, byte(encoding.BitWidth))

	// DuckDB unpacks the rest of a run slowly once one of its vectors has ended within a byte, so the runs are short.
	const indexesPerRun = 480
	for run := range slices.Chunk(c.indexes, indexesPerRun) {
		encoded, err := encoding.EncodeInt32(w.levels, run)
		w.fail(err)
		w.page, w.levels = append(w.page, encoded...), encoded
	}
	c.indexPages++
	return format.RLEDictionary
}

// appendLevels appends the levels of a page with their length, unless they can only be 0.
func (w *Writer) appendLevels(dst, levels []byte, highest byte) []byte {
	if highest == 0 {
		return dst
	}

	var err error
	encoding := rle.Encoding{BitWidth: bits.Len8(highest)}
	w.levels, err = encoding.EncodeLevels(w.levels, levels)
	w.fail(err)
	return append(binary.LittleEndian.AppendUint32(dst, uint32(len(w.levels))), w.levels...)
}

// endChunk writes the present chunk, and returns its description.
func (c *Column) endChunk() format.ColumnMetaData {
	c.endPage()
	w, start := c.file, c.file.written
	m := format.ColumnMetaData{
		Type:         c.Type,
		Encoding:     []format.Encoding{format.Plain, format.RLE},
		PathInSchema: c.Path,
		Codec:        format.CompressionCodec(w.codec),
		NumValues:    c.values,
		Statistics:   format.Statistics{NullCount: c.nulls},
	}
	countPages := func(t format.PageType, encoding format.Encoding, count int32) {
		if count > 0 {
			m.EncodingStats = append(m.EncodingStats, format.PageEncodingStats{PageType: t, Encoding: encoding, Count: count})
		}
	}

	if c.indexPages > 0 {
		m.DictionaryPageOffset, m.Encoding = start, append(m.Encoding, format.RLEDictionary)
		countPages(format.DictionaryPage, format.Plain, 1)
		c.writeDictionary()
	}
	countPages(format.DataPage, format.RLEDictionary, c.indexPages)
	countPages(format.DataPage, format.Plain, c.plainPages)

	m.DataPageOffset = w.written
	w.write(c.pages)
	m.TotalUncompressedSize, m.TotalCompressedSize = c.uncompressedSize, w.written-start
	c.bounds.setIn(&m.Statistics, c.Leaf)

	c.beginChunk()
	return m
}

func (c *Column) writeDictionary() {
	w, entries := c.file, &c.dictionary.entries
	c.bounds.add(c.Leaf, entries)

	header := format.DictionaryPageHeader{NumValues: int32(entries.count()), Encoding: format.Plain}
	w.page = c.appendPlain(w.page[:0], entries)
	page, size := c.appendPage(nil, &format.PageHeader{Type: format.DictionaryPage, DictionaryPageHeader: thrift.New(header)}, w.page)
	c.uncompressedSize += size
	w.write(page)
}

// appendPage appends a page with its header, in which it sets the sizes. It also returns the size of both before compression.
func (c *Column) appendPage(dst []byte, header *format.PageHeader, page []byte) (_ []byte, uncompressedSize int64) {
	w := c.file
	numberBytes := 0
	if c.Type == format.Int64 && header.Type == format.DataPage {
		numberBytes = len(c.plain)
	}
	compressed, err := c.compressor.compress(w, page, numberBytes)
	w.compressed = compressed
	w.fail(err)

	header.UncompressedPageSize, header.CompressedPageSize = int32(len(page)), int32(len(w.compressed))
	encoded, err := thrift.Marshal(new(thrift.CompactProtocol), header)
	w.fail(err)
	return append(append(dst, encoded...), w.compressed...), int64(len(encoded) + len(page))
}
