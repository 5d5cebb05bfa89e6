package parquetwrite

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newWriterFor(t *testing.T, out io.Writer, node parquet.Node, codec Codec) *Writer {
	t.Helper()
	var empty bytes.Buffer
	must(t, parquet.NewGenericWriter[any](&empty, parquet.NewSchema("record", parquet.Group{"c": node})).Close())
	schema, err := SchemaOf(empty.Bytes())
	must(t, err)
	return NewWriter(out, schema, codec, "1.0.0")
}

// kinds has a node for each physical type, and a function that makes its value for a number.
var kinds = []struct {
	node  parquet.Node
	value func(n int64) parquet.Value
}{
	{parquet.Leaf(parquet.BooleanType), func(n int64) parquet.Value { return parquet.BooleanValue(n%3 == 0) }},
	{parquet.Int(32), func(n int64) parquet.Value { return parquet.Int32Value(int32(n)) }},
	{parquet.Int(64), func(n int64) parquet.Value { return parquet.Int64Value(n << 40) }},
	{parquet.Leaf(parquet.FloatType), func(n int64) parquet.Value { return parquet.FloatValue(float32(n) / 4) }},
	{parquet.Leaf(parquet.DoubleType), func(n int64) parquet.Value { return parquet.DoubleValue(float64(n) / 4) }},
	{parquet.String(), func(n int64) parquet.Value {
		return parquet.ByteArrayValue([]byte(strings.Repeat(strconv.FormatInt(n, 36)+"é", int(n&3))))
	}},
	{parquet.Decimal(0, 6, parquet.FixedLenByteArrayType(3)), func(n int64) parquet.Value {
		return parquet.FixedLenByteArrayValue([]byte{byte(n >> 16), byte(n >> 8), byte(n)})
	}},
}

func appendValue(v *Values, value parquet.Value) {
	if value.IsNull() {
		v.Definitions = append(v.Definitions, 0)
		return
	}

	switch v.Definitions = append(v.Definitions, 1); value.Kind() {
	case parquet.ByteArray, parquet.FixedLenByteArray:
		v.AppendBytes(value.ByteArray())
	case parquet.Int32:
		v.Numbers = append(v.Numbers, int64(value.Int32()))
	default:
		v.Numbers = append(v.Numbers, value.Int64())
	}
}

func readChunk(t *testing.T, chunk parquet.ColumnChunk) (all []parquet.Value) {
	t.Helper()
	reader := parquet.NewColumnChunkValueReader(chunk)
	defer func() { must(t, reader.Close()) }()

	for buffer := make([]parquet.Value, 1000); ; {
		n, err := reader.ReadValues(buffer)
		for _, v := range buffer[:n] {
			all = append(all, v.Clone())
		}
		if errors.Is(err, io.EOF) {
			return all
		}
		must(t, err)
	}
}

// TestALibraryReadsTheValuesAndTheirBounds varies the number of distinct values within each chunk, so that dictionaries are kept,
// given up early, and given up late.
func TestALibraryReadsTheValuesAndTheirBounds(t *testing.T) {
	for seed := range uint64(28) {
		random, kind := rand.New(rand.NewPCG(seed, 0)), kinds[int(seed)%len(kinds)]
		pick := func(numbers ...int) int { return numbers[random.IntN(len(numbers))] }
		var file bytes.Buffer
		w := newWriterFor(t, &file, parquet.Optional(kind.node), []Codec{Zstd, Snappy, Gzip, Uncompressed}[seed%4])

		groups := make([][]parquet.Value, 2)
		for i := range groups {
			for range 1 + random.IntN(4) {
				var values Values
				rows, distinct, nullPercent := pick(1, 9, 3000, pageValues), pick(1, 5, 4000, 200_000), pick(0, 0, 30, 100)
				for range rows {
					value := kind.value(random.Int64N(int64(distinct)) - int64(distinct/2))
					if random.IntN(100) < nullPercent {
						value = parquet.NullValue()
					}
					appendValue(&values, value)
					groups[i] = append(groups[i], value)
				}
				w.Columns[0].Add(&values)
				must(t, w.EndRows(rows))
			}
			must(t, w.EndGroup())
		}
		_, err := w.Close()
		must(t, err)

		read, err := parquet.OpenFile(bytes.NewReader(file.Bytes()), int64(file.Len()))
		must(t, err)
		for i, want := range groups {
			if got := readChunk(t, read.RowGroups()[i].ColumnChunks()[0]); !slices.EqualFunc(got, want, parquet.Equal) {
				t.Fatalf("seed %d: group %d has %d values of %d, or other ones", seed, i, len(got), len(want))
			}
			if s := read.Metadata().RowGroups[i].Columns[0].MetaData.Statistics; !areStatisticsOf(s, want, kind.node.Type()) {
				t.Fatalf("seed %d: group %d has the statistics %+v", seed, i, s)
			}
		}
	}
}

func TestAFileTellsSparkItsCalendar(t *testing.T) {
	var file bytes.Buffer
	_, err := newWriterFor(t, &file, parquet.Date(), Zstd).Close()
	must(t, err)

	read, err := parquet.OpenFile(bytes.NewReader(file.Bytes()), int64(file.Len()))
	must(t, err)

	if version, _ := read.Lookup("org.apache.spark.version"); version < "3.0.0" { // as Spark compares it
		t.Errorf("the file names the version %q", version)
	}
}

func areStatisticsOf(s format.Statistics, all []parquet.Value, typ parquet.Type) bool {
	present := slices.DeleteFunc(slices.Clone(all), parquet.Value.IsNull)
	if s.NullCount != int64(len(all)-len(present)) {
		return false
	}
	if len(present) == 0 {
		return s.MinValue == nil && s.MaxValue == nil
	}

	compare := typ.Compare
	if typ.Kind() == parquet.FixedLenByteArray {
		signed := func(b []byte) int { return int(int8(b[0]))<<16 | int(b[1])<<8 | int(b[2]) }
		compare = func(a, b parquet.Value) int { return signed(a.ByteArray()) - signed(b.ByteArray()) }
	}
	return compare(typ.Kind().Value(s.MinValue), slices.MinFunc(present, compare)) == 0 &&
		compare(typ.Kind().Value(s.MaxValue), slices.MaxFunc(present, compare)) == 0
}

func TestBoundsHoldForAllValuesOrAreLeftOut(t *testing.T) {
	double, text := parquet.DoubleValue, func(s string) parquet.Value { return parquet.ByteArrayValue([]byte(s)) }
	for name, c := range map[string]struct {
		node      parquet.Node
		values    []parquet.Value
		low, high []byte
	}{
		"NaN":           {parquet.Leaf(parquet.DoubleType), []parquet.Value{double(1), double(math.NaN()), double(2)}, nil, nil},
		"zero":          {parquet.Leaf(parquet.DoubleType), []parquet.Value{double(0)}, double(math.Copysign(0, -1)).Bytes(), make([]byte, 8)},
		"a long text":   {parquet.String(), []parquet.Value{text("a"), text(strings.Repeat("z", 5000))}, nil, nil},
		"an empty text": {parquet.String(), []parquet.Value{text(""), text("a")}, []byte{}, []byte("a")},
	} {
		w := newWriterFor(t, io.Discard, parquet.Optional(c.node), Zstd)
		var values Values
		for _, v := range c.values {
			appendValue(&values, v)
		}

		w.Columns[0].Add(&values)
		must(t, errors.Join(w.EndRows(len(c.values)), w.EndGroup()))

		s := w.footer.RowGroups[0].Columns[0].MetaData.Statistics
		if !bytes.Equal(s.MinValue, c.low) || !bytes.Equal(s.MaxValue, c.high) || (s.MinValue == nil) != (c.low == nil) {
			t.Errorf("with %s, the bounds are %.20x and %.20x", name, s.MinValue, s.MaxValue)
		}
	}
}

// randomPage returns some bytes, followed by numbers whose size changes now and then.
func randomPage(random *rand.Rand) (page []byte, numberBytes int) {
	distinct := []int{1, 2, 16, 256}[random.IntN(4)]
	for range []int{1, 11, 2000, blockBytes, blockBytes + 1}[random.IntN(5)] {
		page = append(page, byte(random.IntN(distinct)))
	}

	for range random.IntN(4) {
		base, shift := random.Uint64()>>random.IntN(64), random.IntN(65)
		for range []int{1, 63, 64, 65, 127, 128, 192, 20_000}[random.IntN(8)] {
			page, numberBytes = binary.LittleEndian.AppendUint64(page, base+random.Uint64()>>shift), numberBytes+wordBytes
		}
	}
	return page, numberBytes
}

func TestALibraryReadsFramesThatWereMadeWithoutASearch(t *testing.T) {
	decoder, err := zstd.NewReader(nil)
	must(t, err)
	defer decoder.Close()

	var w frameWriter
	for seed := range uint64(500) {
		page, numberBytes := randomPage(rand.New(rand.NewPCG(seed, 0)))

		got, err := decoder.DecodeAll(w.append(nil, page, numberBytes), nil)

		if err != nil || !bytes.Equal(got, page) {
			t.Fatalf("seed %d: %d bytes of %d are read, or other ones (%v)", seed, len(got), len(page), err)
		}
	}
}

func TestNumbersTakeOnlyTheirChangingBytes(t *testing.T) {
	const count = 50_000
	var page []byte
	for random := rand.New(rand.NewPCG(1, 0)); len(page) < count*wordBytes; {
		page = binary.LittleEndian.AppendUint64(page, 7<<40+random.Uint64N(1<<24))
	}

	if frame := new(frameWriter).append(nil, page, len(page)); len(frame) > 3*count+matchOffset+200 {
		t.Errorf("the frame has %d bytes", len(frame))
	}
}
