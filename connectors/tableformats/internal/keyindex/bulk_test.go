package keyindex

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

//tier:slowrace Compiling this module a second time takes minutes.

// numbers is a file with the keys from first on, in descending order.
type numbers struct{ first, count int64 }

func (f numbers) FilePath() string { return fmt.Sprint(f.first, "+", f.count) }
func (f numbers) Count() int64     { return f.count }

func tableOf(deleted map[numbers][]uint32, files ...numbers) *Table[numbers] {
	t := &Table[numbers]{
		ID:      "numbers",
		Files:   map[string]numbers{},
		Deleted: func(f numbers) *roaring.Bitmap { return roaring.BitmapOf(deleted[f]...) },
		ReadKeys: func(_ context.Context, f numbers, visit func(uint32, rows.Row) error) error {
			var key rows.Row
			for position := range f.count {
				key = key[:0].AppendInt(f.first + f.count - 1 - position)
				if err := visit(uint32(position), key); err != nil {
					return err
				}
			}
			return nil
		},
	}
	for _, f := range files {
		t.Files[f.FilePath()], t.Rows = f, t.Rows+f.count
	}
	return t
}

func TestKeysThatComeInBulkJoinThePlacesThatTheIndexHas(t *testing.T) {
	root := t.TempDir()
	expect := func(table *Table[numbers], key int64, want ...string) {
		t.Helper()
		s, err := Open(root, "test")
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()

		var got []string
		index, err := Follow(t.Context(), s, table, func(int64) {})
		if err == nil {
			err = index.Find([]string{string(rows.Row{}.AppendInt(key))}, func(_ string, at PlaceIn[numbers]) {
				got = append(got, fmt.Sprint(at.File.FilePath(), "@", at.Position))
			})
		}
		if slices.Sort(got); err != nil || !slices.Equal(got, want) {
			t.Errorf("key %d is at %q, want %q: %v", key, got, want, err)
		}
	}
	small, large, overlapping := numbers{0, 10}, numbers{0, minBulkRows}, numbers{5, minBulkRows}

	expect(tableOf(nil, small), 7, "0+10@2")
	expect(tableOf(nil, small, large, overlapping), 7, "0+10@2", "0+200000@199992", "5+200000@199997")
	expect(tableOf(nil, small, large, overlapping), minBulkRows+4, "5+200000@0")
	expect(tableOf(map[numbers][]uint32{large: {minBulkRows - 1}}, small, large), 0, "0+10@9")
}

// BenchmarkBuild measures how fast the index of a table is built from nothing, without reading any file.
func BenchmarkBuild(b *testing.B) {
	const count = 5_000_000
	for b.Loop() {
		s, err := Open(b.TempDir(), "test")
		if err == nil {
			_, err = Follow(b.Context(), s, tableOf(nil, numbers{0, count}), func(int64) {})
		}
		if err != nil || s.Close() != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(count*b.N)/b.Elapsed().Seconds(), "keys/s")
}
