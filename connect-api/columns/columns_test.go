package columns_test

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/load/columnmessage"
)

// sample is a type with values that a vector takes, and some that it refuses.
type sample struct {
	schema         *connectapi.Schema
	usual, unusual []any
}

func named(physical connectapi.Type, name string) *connectapi.Schema {
	return connectapi.NewSchema(physical).Name(name).Optional().MustBuild()
}

func decimal(precision string) *connectapi.Schema {
	return connectapi.NewDecimal(2).Parameter("connect.decimal.precision", precision).Optional().MustBuild()
}

var samples = []sample{
	{named(connectapi.TypeBoolean, ""), []any{true, false}, nil},
	{named(connectapi.TypeInt64, ""), []any{int64(math.MinInt64), int64(0), int64(math.MaxInt64)}, nil},
	{named(connectapi.TypeFloat32, ""), []any{float32(-1.5), float32(math.Inf(1))}, nil},
	{named(connectapi.TypeFloat64, ""), []any{math.Copysign(0, -1), math.NaN()}, nil},
	{named(connectapi.TypeString, ""), []any{"", "Größe"}, []any{string(make([]byte, columns.MaxValueBytes+1))}},
	{named(connectapi.TypeBytes, ""), []any{[]byte{}, []byte{0xff}}, nil},
	{named(connectapi.TypeInt32, "io.debezium.time.Date"), []any{int32(-719_162), int32(2_932_896)}, []any{int32(2_932_897)}},
	{named(connectapi.TypeInt64, "io.debezium.time.Timestamp"), []any{int64(-1)}, []any{int64(9223372036825200)}},
	{named(connectapi.TypeInt64, "io.debezium.time.NanoTimestamp"), []any{int64(1)}, []any{int64(math.MaxInt64)}},
	{
		named(connectapi.TypeString, "io.debezium.time.ZonedTimestamp"),
		[]any{"0001-01-01T00:00:00Z", "1969-12-31T23:59:59.999999Z"},
		[]any{"infinity", "0000-12-31T00:00:00Z", "2026-01-01T00:00:00.0000001Z"},
	},
	{decimal("18"), []any{[]byte{0}, []byte{0x80}, []byte{0, 0x80}, bytes.Repeat([]byte{0x80}, 8)}, []any{bytes.Repeat([]byte{1}, 9)}},
	{decimal("30"), []any{bytes.Repeat([]byte{1}, 9)}, nil},
	{connectapi.NewArray(connectapi.Int32Schema).Optional().MustBuild(), []any{[]any{}, []any{int32(1), int32(2)}}, nil},
}

func appendField(t *testing.T, dst []byte, schema *connectapi.Schema, value any) []byte {
	t.Helper()
	v, err := connectapi.Encode(schema, value)
	if err == nil {
		dst, err = connectapi.AppendNested(dst, v)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dst
}

// fill returns a batch with random rows, the schemas of its columns, and the rows that it has taken.
func fill(t *testing.T, random *rand.Rand) (b *columns.Batch, schemas []*connectapi.Schema, taken []byte) {
	b = &columns.Batch{}
	var chosen []sample
	for range 1 + random.IntN(5) {
		s := samples[random.IntN(len(samples))]
		chosen, schemas = append(chosen, s), append(schemas, s.schema)
		b.Vectors = append(b.Vectors, columns.NewVector(table.TypeOf(s.schema), false))
	}

	for range random.IntN(40) {
		var row []byte
		wantUsual := true
		for _, s := range chosen {
			values := append(slices.Clone(s.usual), nil)
			if len(s.unusual) > 0 && random.IntN(10) == 0 {
				values, wantUsual = s.unusual, false
			}
			row = appendField(t, row, s.schema, values[random.IntN(len(values))])
		}

		if _, isUsual := b.AddRow(row); isUsual != wantUsual {
			t.Fatalf("the row %.100x of %v is usual: %t", row, schemas, isUsual)
		} else if isUsual {
			taken = append(taken, row...)
		}
	}
	return b, schemas, taken
}

func TestAMessageHasExactlyTheUsualRows(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		b, schemas, want := fill(t, random)
		header := random.IntN(9)
		message := columnmessage.Append(make([]byte, header), b)[header:]
		if seed%2 == 0 { // as after a socket, which may leave the vectors unaligned
			message = slices.Clone(message)
		}

		var decoded columnmessage.Decoder
		if err := decoded.Decode(message); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		got, err := decoded.AppendRows(nil, schemas)

		if err != nil || !bytes.Equal(got, want) {
			t.Fatalf("seed %d: the rows are %x (%v), want %x", seed, got, err, want)
		}
	}
}

func TestADamagedMessageIsRefusedOrCanBeRead(t *testing.T) {
	for seed := range uint64(1000) {
		random := rand.New(rand.NewPCG(seed, 1))
		b, schemas, _ := fill(t, random)
		message := columnmessage.Append(nil, b)

		var decoded columnmessage.Decoder
		if cut := message[:random.IntN(len(message))]; decoded.Decode(cut) == nil {
			t.Fatalf("seed %d: a message that is cut is accepted", seed)
		}
		message[random.IntN(len(message))] = byte(random.Uint32())
		if decoded.Decode(message) == nil {
			_, _ = decoded.AppendRows(nil, schemas) // it must not panic
		}
	}
}

func TestATextIsRefusedWhereverItsInvalidByteIs(t *testing.T) {
	v := columns.NewVector(table.TypeOf(connectapi.StringSchema), true)
	for size := range 140 {
		for at := range size {
			text := bytes.Repeat([]byte("a"), size)
			if text[at] = 0x80; v.AppendText(text) {
				t.Errorf("%q is taken", text)
			}
		}
	}
}

func TestADecimalTextNeedsTheScaleOfItsColumn(t *testing.T) {
	for text, want := range map[string]string{
		"0.00": "[0]", "-12.50": "[-1250]", "0000000000000000000001.50": "[150]", "9999999999999999.99": "[999999999999999999]",
		"": "[]", "1": "[]", "1.5": "[]", "1.500": "[]", "NaN": "[]", "1.2.50": "[]", "1e1.50": "[]", "99999999999999999.99": "[]",
	} {
		v := columns.NewVector(table.TypeOf(decimal("18")), false)

		isTaken := v.AppendDecimal([]byte(text))

		if got := fmt.Sprint(v.Numbers); got != want || isTaken != (want != "[]") {
			t.Errorf("%q gives %s and %t, want %s", text, got, isTaken, want)
		}
	}
}

func TestAVectorFitsOnlyIfEachValueDoes(t *testing.T) {
	date := table.TypeOf(named(connectapi.TypeInt32, "io.debezium.time.Date"))
	fitter, err := table.Limits{MinYear: 1900, MaxYear: 2299}.NewFitter("t", "c", date, false)
	if err != nil {
		t.Fatal(err)
	}

	const firstDay, lastDay = -25_567, 120_529
	for day, want := range map[int64]bool{firstDay - 1: false, firstDay: true, lastDay: true, lastDay + 1: false} {
		v := columns.Vector{Form: columns.Integer, Numbers: []int64{5, day, 7}}
		if v.Fits(fitter) != want {
			t.Errorf("day %d fits: %t", day, !want)
		}
	}
}

func TestAVectorOfTextsDoesNotFitIfOneHasNUL(t *testing.T) {
	text := table.TypeOf(connectapi.StringSchema)
	fitter, err := table.Limits{NoNULCharacters: true}.NewFitter("t", "c", text, false)
	if err != nil {
		t.Fatal(err)
	}

	v := columns.NewVector(text, false)
	for i, value := range []string{"", "a", "b\x00", "c"} {
		if v.AppendText([]byte(value)); v.Fits(fitter) != (i < 2) {
			t.Errorf("after %q, the vector fits: %t", value, i >= 2)
		}
	}
}

func ExampleBatch() {
	b := columns.Batch{Vectors: []columns.Vector{
		columns.NewVector(table.TypeOf(connectapi.Int64Schema), true),
		columns.NewVector(table.TypeOf(connectapi.OptionalStringSchema), false),
	}}

	for id, name := range []string{"first", "not UTF-8: \xff", "third"} {
		if b.Vectors[0].AppendNumber(int64(id)); b.Vectors[1].AppendText([]byte(name)) {
			b.EndRow()
		} else {
			b.DropRow() // the source sends it as an encoded row
		}
	}

	fmt.Println(b.Vectors[0].Numbers, string(b.Vectors[1].BytesAt(1)))
	// Output: [0 2] third
}
