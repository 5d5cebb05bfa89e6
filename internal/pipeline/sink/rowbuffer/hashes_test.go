package rowbuffer

import (
	"crypto/sha256"
	"encoding/hex"
	"math"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
)

func TestALoadedRowHasTheHashOfItsChanges(t *testing.T) {
	optional := func(physical connectapi.Type) *connectapi.Schema {
		return connectapi.NewSchema(physical).Optional().MustBuild()
	}
	instant := connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.time.ZonedTimestamp").Optional().MustBuild()
	decimal := connectapi.NewDecimal(2).Parameter("connect.decimal.precision", "18").Optional().MustBuild()
	samples := []struct {
		id     int
		schema *connectapi.Schema
		values []any
	}{
		{1, optional(connectapi.TypeInt64), []any{nil, int64(0), int64(-65), int64(math.MinInt64), int64(math.MaxInt64)}},
		{2, optional(connectapi.TypeString), []any{nil, "", "Größe", strings.Repeat("long", 100)}},
		{3, optional(connectapi.TypeBoolean), []any{nil, true, false}},
		{4, optional(connectapi.TypeFloat64), []any{nil, 1.5}},
		{70, decimal, []any{nil, []byte{0}, []byte{0x80}, []byte{0, 0x80}, []byte{1, 2, 3}, []byte{0xff}, []byte{7}}},
		{71, instant, []any{nil, "2026-01-01T00:00:00.500000Z", "1969-12-31T23:59:59Z"}},
	}
	enc, b := &Encoder{Shape: &shapes.Shape{}}, &columns.Batch{}
	for i, s := range samples {
		enc.Shape.Columns, enc.byID = append(enc.Shape.Columns, shapes.Column{ID: s.id}), append(enc.byID, i)
		b.Vectors = append(b.Vectors, columns.NewExactVector(table.TypeOf(s.schema), false))
	}

	var ofChanges []string
	for row := range 420 { // they have all combinations
		var encoded []byte
		enc.values = nil
		for _, s := range samples {
			value, err := connectapi.Encode(s.schema, s.values[row%len(s.values)])
			if err == nil {
				encoded, err = connectapi.AppendNested(encoded, value)
			}
			if err != nil {
				t.Fatal(err)
			}
			enc.values = append(enc.values, value)
		}
		if _, isUsual := b.AddRow(encoded); !isUsual {
			t.Fatalf("the batch refuses row %d", row)
		}
		ofChanges = append(ofChanges, string(enc.hash()))
	}

	hashes := columns.NewVector(table.TypeOf(connectapi.StringSchema), false)
	enc.AppendHashes(&hashes, b)

	if hashes.Len() != len(ofChanges) {
		t.Fatalf("%d rows have %d hashes", len(ofChanges), hashes.Len())
	}
	for row, want := range ofChanges {
		if got := string(hashes.BytesAt(row)); got != want {
			t.Errorf("row %d has the hash %s in a load, and %s in a change", row, got, want)
		}
	}
}

func TestAHashIsTheFirstHalfOfASHA256(t *testing.T) {
	for size := range 200 {
		input := make([]byte, size)
		sum := sha256.Sum256(input)

		if got, want := string(appendHash(nil, input)), hex.EncodeToString(sum[:16]); got != want {
			t.Errorf("%d zeros have the hash %s, want %s", size, got, want)
		}
	}
}
