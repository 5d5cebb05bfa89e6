package encoding

import (
	"fmt"
	"slices"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/testenv/orders"
)

// sample returns an encoded value with a column of each kind.
func sample(t testing.TB) connectapi.Value {
	t.Helper()
	named := func(physical connectapi.Type, name string) *connectapi.Schema {
		return connectapi.NewSchema(physical).Name("io.debezium." + name).Optional().MustBuild()
	}
	variable := connectapi.NewStruct("io.debezium.data.VariableScaleDecimal").Optional().
		Field("scale", connectapi.Int32Schema).Field("value", connectapi.BytesSchema).MustBuild()
	inner := connectapi.NewStruct("").Optional().Field("flag", connectapi.BooleanSchema).Field("f", connectapi.Float32Schema).MustBuild()

	schema := connectapi.NewStruct("").
		Field("id", connectapi.Int64Schema).
		Field("small", connectapi.Int16Schema).
		Field("ratio", connectapi.OptionalFloat64Schema).
		Field("text", connectapi.OptionalStringSchema).
		Field("bytes", connectapi.BytesSchema).
		Field("price", connectapi.NewDecimal(2).MustBuild()).
		Field("number", variable).
		Field("day", named(connectapi.TypeInt32, "time.Date")).
		Field("clock", named(connectapi.TypeInt64, "time.MicroTime")).
		Field("at", named(connectapi.TypeInt64, "time.Timestamp")).
		Field("list", connectapi.NewArray(connectapi.NewArray(inner).MustBuild()).MustBuild()).
		Field("map", connectapi.NewMap(connectapi.StringSchema, connectapi.OptionalInt32Schema).MustBuild()).
		MustBuild()

	v, err := connectapi.Encode(schema, map[string]any{
		"id": int64(1), "small": int16(2), "ratio": 0.5, "text": "a", "bytes": []byte{1}, "price": []byte{3},
		"number": map[string]any{"scale": int32(1), "value": []byte{4}},
		"day":    int32(5), "clock": int64(6), "at": int64(7),
		"list": []any{[]any{map[string]any{"flag": true, "f": float32(1)}, nil}, []any{}},
		"map":  map[string]any{"k": int32(8)},
	})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestStagingAllocatesNothingOnceItsMemoryHasGrown(t *testing.T) {
	v := sample(t)
	l, err := newLayout(v.Schema(), false)
	if err != nil {
		t.Fatal(err)
	}
	rows, origin := newParquetRows(l), &connectapi.Origin{Topic: "t"}
	stage := func() {
		for range 1000 {
			if err := rows.add(v, origin); err != nil {
				t.Fatal(err)
			}
		}
		rows.reset()
	}

	stage()
	if n := testing.AllocsPerRun(10, stage); n > 10 {
		t.Fatalf("%v allocations for 1000 rows", n)
	}
}

// FuzzRows checks that a row is staged in all columns or in none.
func FuzzRows(f *testing.F) {
	seed := sample(f)
	schema := seed.Schema()
	f.Add(seed.Encoded())
	f.Add(seed.Encoded()[:20])
	f.Add([]byte{})
	l, err := newLayout(schema, false)
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		w := newParquetRows(l)
		for i := range 2 {
			before := len(w.columns[0])
			r := &connectapi.Record{Topic: "t", Value: connectapi.NewValue(schema, b), Original: connectapi.Origin{Topic: "t", Offset: int64(i)}}
			err := w.add(r.Value, &r.Original)
			if err == nil != (w.count == i+1) {
				t.Fatalf("%d rows after %v", w.count, err)
			}
			for c := range w.columns {
				starts := 0
				for _, v := range w.values(c) {
					if v.RepetitionLevel() == 0 {
						starts++
					}
				}
				if starts != w.count || before > len(w.columns[0]) {
					t.Fatalf("column %d holds %d rows of %d", c, starts, w.count)
				}
			}
			if err != nil {
				return
			}
		}
	})
}

// FuzzBulkRows checks that the shortcuts for the rows of a load stage the same values, and refuse the same rows.
func FuzzBulkRows(f *testing.F) {
	nested := sample(f).Encoded()
	for _, seed := range [][]byte{nested, nested[:20], orders.Row(1), orders.Row(99_999), orders.Row(-12), {}} {
		f.Add(seed)
		for i := range seed {
			for _, changed := range []byte{0, 1, 0x7f, 0xff} {
				f.Add(slices.Concat(seed[:i], []byte{changed}, seed[i+1:]))
			}
		}
	}

	var layouts []*Layout
	for _, schema := range []*connectapi.Schema{sample(f).Schema(), orders.Table().Schema} {
		l, err := newLayout(schema, true)
		if err != nil {
			f.Fatal(err)
		}
		layouts = append(layouts, l)
	}

	f.Fuzz(func(t *testing.T, row []byte) {
		for _, l := range layouts {
			got, want := newParquetRows(l), newParquetRows(l)

			err, wantErr := got.addStruct(row), want.add(connectapi.NewValue(l.schema, row), &connectapi.Origin{})

			if (err == nil) != (wantErr == nil) {
				t.Fatalf("%x gives the error %v, want %v", row, err, wantErr)
			}
			for leaf := 0; leaf < l.leaves && err == nil; leaf++ {
				if a, b := fmt.Sprintf("%+v", got.columns[leaf]), fmt.Sprintf("%+v", want.columns[leaf]); a != b {
					t.Fatalf("%x gives %s, want %s", row, a, b)
				}
			}
		}
	})
}
