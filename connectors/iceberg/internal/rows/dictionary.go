package rows

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/metadata"
)

// The library allocates memory for each text that it looks up in a dictionary, and compares each with the column's bounds. For a
// column with few distinct values, such as a status, that takes longer than compressing it. So a leaf keeps a copy of such a
// dictionary. If the copy has all values of a batch, the library only gets their indexes, and the distinct values for its
// statistics. Any other batch goes to the library as it is, which numbers its new values in the order of their first use.

// maxKnownValues bounds the copy of a dictionary.
const maxKnownValues = 1024

// dictionary is the copy for one column of one row group.
type dictionary struct {
	indexes  map[string]int32
	isUsed   []bool // by index, in the present batch
	isTooBig bool
}

// dictionaryEncoder is what the library's encoder of a column has while it uses a dictionary.
type dictionaryEncoder interface {
	NumEntries() int
	AddRawSize(int64)
}

// writeKnown writes the values of a leaf as indexes, and reports whether it has. If not, the caller must write the values.
func (l *leaf) writeKnown(w *file.ByteArrayColumnChunkWriter, a *arrays) (isWritten bool, err error) {
	encoder, hasDictionary := w.CurrentEncoder().(dictionaryEncoder)
	statistics, hasStatistics := w.PageStatistics().(*metadata.ByteArrayStatistics)
	isFlat := !l.isRepeated && w.Descr().MaxDefinitionLevel() <= 1
	hasCopy := hasDictionary && !l.known.isTooBig && encoder.NumEntries() == len(l.known.isUsed)
	if !hasCopy || !hasStatistics || !isFlat || len(l.ends) == 0 {
		return false, nil
	}

	// A page may end only after the batch, or its statistics would be wrong.
	count := max(len(l.definitions), len(l.ends))
	if int64(count) > w.Properties().WriteBatchSize() || !l.lookUp(a) {
		return false, nil
	}

	statistics.Update(a.variable, int64(count-len(l.ends)))
	statistics.IncNumValues(int64(len(l.ends) - len(a.variable)))
	encoder.AddRawSize(int64(len(l.ends) * arrow.Int32SizeBytes)) // by which the page ends

	indexes := l.spaced(a, count)
	defer indexes.Release()
	return true, w.WriteDictIndices(indexes, l.definitions, nil)
}

// lookUp reports whether the dictionary has all values, and adds those that it lacks. It leaves their indexes in a.indexes,
// and the distinct values in a.variable.
func (l *leaf) lookUp(a *arrays) (hasAll bool) {
	d, start := &l.known, 0
	if d.indexes == nil {
		d.indexes = map[string]int32{}
	}
	before := len(d.isUsed)
	clear(d.isUsed)
	a.indexes, a.variable = a.indexes[:0], a.variable[:0]

	for _, end := range l.ends {
		value := l.bytes[start:end:end]
		index, isKnown := d.indexes[string(value)]
		if !isKnown {
			if len(d.isUsed) == maxKnownValues || len(value) > dictionaryBytes/maxKnownValues {
				*d = dictionary{isTooBig: true}
				return false
			}
			index = int32(len(d.isUsed))
			d.indexes[string(value)], d.isUsed = index, append(d.isUsed, false)
		}

		if !d.isUsed[index] {
			d.isUsed[index], a.variable = true, append(a.variable, parquet.ByteArray(value))
		}
		a.indexes, start = append(a.indexes, index), end
	}
	return len(d.isUsed) == before
}

// spaced returns a.indexes as an Arrow array with so many elements, in which nulls take a place too.
func (l *leaf) spaced(a *arrays, count int) arrow.Array {
	var validity *memory.Buffer
	if next := len(l.ends); next < count {
		validity = memory.NewBufferBytes(make([]byte, bitutil.BytesForBits(int64(count))))
		a.indexes = append(a.indexes, make([]int32, count-next)...)
		for i := count - 1; i >= 0; i-- {
			if l.definitions[i] > 0 {
				next--
				a.indexes[i] = a.indexes[next]
				bitutil.SetBit(validity.Bytes(), i)
			}
		}
	}

	buffers := []*memory.Buffer{validity, memory.NewBufferBytes(arrow.Int32Traits.CastToBytes(a.indexes))}
	data := array.NewData(arrow.PrimitiveTypes.Int32, count, buffers, nil, count-len(l.ends), 0)
	defer data.Release()
	return array.NewInt32Data(data)
}
