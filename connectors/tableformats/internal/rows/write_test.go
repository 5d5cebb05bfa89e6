package rows

import (
	"bytes"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
)

//tier:slowrace Compiling this module a second time takes minutes.

type generator struct {
	*rand.Rand
	lastID int
}

func (g *generator) field(name string, depth int) iceberg.NestedField {
	g.lastID++
	f := iceberg.NestedField{ID: g.lastID, Name: name, Required: g.IntN(3) == 0}
	primitives := []iceberg.Type{
		types.Bool, types.Int32, types.Int64, types.Float32, types.Float64, types.Date, types.Time, types.TimestampTz, types.String,
		types.Binary, types.UUID, iceberg.MustFixedTypeOf(3), iceberg.MustDecimalTypeOf(9, 2), iceberg.MustDecimalTypeOf(18, 0), iceberg.MustDecimalTypeOf(20, 0),
	}

	switch kind := g.IntN(6); {
	case depth == 0 || kind > 2:
		f.Type = primitives[g.IntN(len(primitives))]
	case kind == 0:
		f.Type = &iceberg.StructType{FieldList: []iceberg.NestedField{g.field("a", depth-1), g.field("b", depth-1)}}
	case kind == 1:
		e := g.field("", depth-1)
		f.Type = &iceberg.ListType{ElementID: e.ID, Element: e.Type, ElementRequired: e.Required}
	default:
		k, v := g.field("", 0), g.field("", depth-1)
		f.Type = &iceberg.MapType{KeyID: k.ID, KeyType: types.String, ValueID: v.ID, ValueType: v.Type, ValueRequired: v.Required}
	}
	return f
}

func (g *generator) appendFields(dst Row, fields []iceberg.NestedField) Row {
	for _, f := range fields {
		if !f.Required && g.IntN(4) == 0 {
			dst = dst.Append(nil)
		} else {
			dst = dst.Append(g.value(f.Type))
		}
	}
	return dst
}

func (g *generator) value(t iceberg.Type) []byte {
	value, n := []byte{}, g.Int64N(1000)
	switch t := t.(type) {
	case *iceberg.StructType:
		return g.appendFields(value, t.Fields())
	case iceberg.NestedType:
		for range g.IntN(3) {
			value = g.appendFields(value, t.Fields())
		}
		return value
	case iceberg.DecimalType:
		return appendDecimal(value, decimal128.FromI64(n-500))
	case iceberg.BooleanType:
		return []byte{byte(n % 2)}
	case iceberg.Float32Type, iceberg.Float64Type:
		return appendFloat(value, float64(n)/4)
	case iceberg.StringType, iceberg.BinaryType:
		return append(value, "abcdef"[:n%7]...)
	case iceberg.UUIDType:
		return bytes.Repeat([]byte{byte(n)}, 16)
	case iceberg.FixedType:
		return bytes.Repeat([]byte{byte(n)}, t.Len())
	}
	return appendInt(value, n)
}

func TestRowsAreReadAsTheyWereWritten(t *testing.T) {
	for seed := range uint64(60) {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
		layout := NewLayout(iceberg.NewSchema(0, g.field("x", 3), g.field("y", 2), g.field("z", 0)))
		written := make([]Row, []int{0, 1, 50, 10_000}[seed%4])
		for i := range written {
			written[i] = g.appendFields(nil, layout.columns)
		}

		var file bytes.Buffer
		var read []Row
		_, err := Write(&file, layout, Codecs["zstd"], func(yield func(Row, error) bool) {
			for _, row := range written {
				yield(row, nil)
			}
		})
		if err == nil {
			err = Read(t.Context(), bytes.NewReader(file.Bytes()), layout, func(_ uint32, row Row) error {
				read = append(read, slices.Clone(row))
				return nil
			})
		}

		if err != nil || !slices.EqualFunc(read, written, slices.Equal) {
			t.Fatalf("seed %d: %d rows of %d are read, or other ones (%v), with the schema %s", seed, len(read), len(written), err, layout.Schema)
		}
	}
}

func TestShortcutsGiveTheRowsOfExactConverters(t *testing.T) {
	integer := func(physical connectapi.Type, name string) *connectapi.Builder {
		return connectapi.NewSchema(physical).Name(name)
	}
	decimal := func(precision string) *connectapi.Builder {
		return connectapi.NewDecimal(2).Parameter("connect.decimal.precision", precision)
	}
	decimals := []any{[]byte{0}, []byte{0xff}, []byte{0x27, 0x0f}, []byte{0x27, 0x10}, bytes.Repeat([]byte{0x80}, 8), bytes.Repeat([]byte{1}, 9)}

	for _, c := range []struct {
		schema *connectapi.Builder
		values []any
	}{
		{integer(connectapi.TypeInt32, ""), []any{int32(math.MinInt32), int32(-1), int32(math.MaxInt32)}},
		{integer(connectapi.TypeInt64, ""), []any{int64(math.MinInt64), int64(0), int64(math.MaxInt64)}},
		{integer(connectapi.TypeInt32, "io.debezium.time.Date"), []any{int32(-719_162), int32(-1), int32(2_932_896)}},
		{integer(connectapi.TypeInt64, "io.debezium.time.Timestamp"), []any{int64(-1), int64(1) << 45, int64(1) << 50}},
		{integer(connectapi.TypeInt64, "io.debezium.time.MicroTimestamp"), []any{int64(-1), int64(1) << 60}},
		{integer(connectapi.TypeInt64, "io.debezium.time.NanoTimestamp"), []any{int64(1)}},
		{integer(connectapi.TypeInt64, "io.debezium.time.MicroTime"), []any{int64(1)}},
		{decimal("4"), decimals},
		{decimal("18"), decimals},
		{connectapi.NewSchema(connectapi.TypeBoolean), []any{true, false}},
		{connectapi.NewSchema(connectapi.TypeBytes), []any{[]byte{}, []byte{0xff}}},
		{connectapi.NewArray(connectapi.Int32Schema), []any{[]any{}, []any{int32(1), int32(2)}}},
		{integer(connectapi.TypeString, "io.debezium.time.ZonedTimestamp"), []any{
			"2026-01-31T10:00:00Z", "1969-12-31T23:59:59.999999Z", "2026-01-31T10:00:00.5+02:00", "2026-02-30T10:00:00Z", "",
		}},
		{decimal("30"), decimals},
		{decimal("60"), decimals},
		{connectapi.NewSchema(connectapi.TypeFloat64), []any{math.NaN(), -1.5}},
		{connectapi.NewSchema(connectapi.TypeString), []any{"", "Größe", string(bytes.Repeat([]byte("x"), 300))}},
	} {
		schema := c.schema.Optional().MustBuild()
		var converter RowConverter
		converter.Add("c", table.TypeOf(schema))
		converter.AddMissing()

		for _, value := range append(c.values, nil) {
			v, err := connectapi.Encode(schema, value)
			if err != nil {
				t.Fatal(err)
			}
			encoded, _ := connectapi.AppendNested(nil, v)

			got, err := converter.Append(nil, encoded)

			want, wantErr := ExactConverter("c", table.TypeOf(schema))(nil, v)
			if (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(got, Row(want).Append(nil)) {
				t.Errorf("%v of %s gives %x (%v), want %x (%v)", value, schema, got, err, want, wantErr)
			}

			loaded, _, err := loadAndRead(t, schema, [][]byte{encoded})
			if (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(loaded[0], want) {
				t.Errorf("%v of %s is loaded as %x (%v), want %x (%v)", value, schema, loaded, err, want, wantErr)
			}

			for _, got := range byColumns(t, schema, encoded) {
				if (got == nil) != (wantErr != nil) || got != nil && !bytes.Equal(got, want) {
					t.Errorf("%v of %s comes from a vector as %x, want %x (%v)", value, schema, got, want, wantErr)
				}
			}
		}
	}
}

// byColumns returns what Writer.AddColumns and RowConverter.EachRow make of a struct with one field, with nil for an error. It returns
// nothing if no vector takes the value.
func byColumns(t *testing.T, schema *connectapi.Schema, encoded []byte) []Row {
	b := &columns.Batch{Vectors: []columns.Vector{columns.NewVector(table.TypeOf(schema), false)}}
	if _, isUsual := b.AddRow(encoded); !isUsual {
		return nil
	}

	rows := make([]Row, 2)
	read, _, _ := writeAndRead(t, schema, func(w *Writer, converter *RowConverter) error {
		_ = converter.EachRow(b, func(row Row) error {
			rows[1] = slices.Clone(row)
			return nil
		})
		return w.AddColumns(converter, b)
	})
	copy(rows[:1], read)
	return rows
}

// loadAndRead writes encoded structs with one field by Writer.AddEncoded, and returns the rows and the footer of the file.
func loadAndRead(t *testing.T, schema *connectapi.Schema, structs [][]byte) ([]Row, *metadata.FileMetaData, error) {
	return writeAndRead(t, schema, func(w *Writer, converter *RowConverter) error { return w.AddEncoded(converter, structs) })
}

func writeAndRead(
	t *testing.T, schema *connectapi.Schema, add func(*Writer, *RowConverter) error,
) (read []Row, footer *metadata.FileMetaData, err error) {
	var converter RowConverter
	converter.Add("c", table.TypeOf(schema))
	lastID := 1
	column := ExactType(table.TypeOf(schema), func() int { lastID++; return lastID })
	layout := NewLayout(iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "c", Type: column}))

	var file bytes.Buffer
	w, err := NewWriter(&file, layout, Codecs["zstd"])
	if err == nil {
		err = add(w, &converter)
	}
	if err == nil {
		footer, err = w.Finish()
	}
	if err != nil {
		return nil, nil, err
	}

	err = Read(t.Context(), bytes.NewReader(file.Bytes()), layout, func(_ uint32, row Row) error {
		read = append(read, slices.Clone(row))
		return nil
	})
	return read, footer, err
}

func TestTextsKeepTheirValuesAndBoundsAsTheirDictionaryGrows(t *testing.T) {
	for _, distinct := range []int{1, 5, 4096, 4097, 20_000} {
		const count = 150_000
		var structs [][]byte
		var want []Row
		var texts []string
		for i := range count {
			if i%7 == 3 || 60_000 < i && i < 70_000 {
				structs, want = append(structs, connectapi.AppendNull(nil)), append(want, Row{}.Append(nil))
				continue
			}
			text := strconv.Itoa(i % (1 + distinct*(i/30_000)/4) % distinct) // some batches bring new values, and most do not
			structs = append(structs, connectapi.AppendString(connectapi.AppendNotNull(nil), text))
			want, texts = append(want, Row{}.Append([]byte(text))), append(texts, text)
		}

		got, footer, err := loadAndRead(t, connectapi.NewSchema(connectapi.TypeString).Optional().MustBuild(), structs)

		if err != nil || !slices.EqualFunc(got, want, slices.Equal) {
			t.Fatalf("with %d texts, other rows are read (%v)", distinct, err)
		}
		s := footer.RowGroups[0].Columns[0].MetaData.Statistics
		hasBounds := string(s.MinValue) == slices.Min(texts) && string(s.MaxValue) == slices.Max(texts)
		if !hasBounds || s.GetNullCount() != int64(count-len(texts)) {
			t.Errorf("with %d texts, the bounds are %s and %s, with %d nulls", distinct, s.MinValue, s.MaxValue, s.GetNullCount())
		}
	}
}

func TestLoadedRowsThatAreMalformedAreRejected(t *testing.T) {
	text := func(s string) []byte { return connectapi.AppendString(connectapi.AppendNotNull(nil), s) }
	for name, structs := range map[string][][]byte{
		"no UTF-8":                {text("a\xff")},
		"a character in two rows": {text("a\xc3"), text("\xb6b")},
		"a text that is cut":      {text("abc")[:3]},
		"no field":                {{}},
	} {
		_, _, err := loadAndRead(t, connectapi.NewSchema(connectapi.TypeString).Optional().MustBuild(), structs)

		if !table.IsRejection(err) {
			t.Errorf("%s: got %v, want a rejection", name, err)
		}
	}
}

func TestNullInARequiredFieldIsRefused(t *testing.T) {
	list := &iceberg.ListType{ElementID: 2, Element: types.String, ElementRequired: true}
	layout := NewLayout(iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "tags", Type: list}))
	row := Row{}.Append(Row{}.Append([]byte("a")).Append(nil))

	_, err := Write(io.Discard, layout, Codecs["zstd"], func(yield func(Row, error) bool) { yield(row, nil) })

	if err == nil || !strings.Contains(err.Error(), "tags") {
		t.Errorf("got %v, want an error that names the column", err)
	}
}
