package keyindex

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// Place is where a row of an Iceberg table is.
type Place = PlaceIn[*tables.File]

// IcebergTable describes an Iceberg table with these contents. key has the columns of the key.
func IcebergTable(t *tables.Table, contents *tables.Contents, key *rows.Layout) *Table[*tables.File] {
	return &Table[*tables.File]{
		ID:          fmt.Sprint(t.Metadata().TableUUID(), " ", t.Branch, key.IDs()),
		Rows:        contents.Rows(),
		Snapshot:    t.HeadID(),
		HasAncestor: t.HasAncestor,
		Files:       contents.Data,
		Deleted:     contents.Deleted,
		ReadAhead:   t.ReadAhead,
		MayHaveAny: func(f *tables.File, keys []string) bool {
			return slices.ContainsFunc(keys, boundsOf(f, key).mayContain)
		},
		ReadKeys: func(ctx context.Context, f *tables.File, visit func(uint32, rows.Row) error) error {
			return t.Read(ctx, f, key, visit)
		},
		ReadKeysLater: func(ctx context.Context, f *tables.File, visit func(uint32, rows.Row) error) error {
			recent, err := t.Recent(ctx) // the storage of t ends with the context of its commit
			if err != nil {
				return err
			}
			return recent.Read(ctx, f, key, visit)
		},
	}
}

// keyBounds has the results of [tables.BoundsOf] for each column of a key.
type keyBounds []struct{ low, high any }

func boundsOf(f *tables.File, key *rows.Layout) keyBounds {
	bounds := make(keyBounds, key.Schema.NumFields())
	for i := range bounds {
		bounds[i].low, bounds[i].high = tables.BoundsOf(f, key.Schema.Field(i))
	}
	return bounds
}

// mayContain reports false if one field of a key lies outside its bounds.
func (b keyBounds) mayContain(key string) bool {
	rest := rows.Row(key)
	for _, column := range b {
		var value []byte
		value, rest = rest.Next()
		if value != nil && isOutside(value, column.low, column.high) {
			return false
		}
	}
	return true
}

func isOutside(value []byte, low, high any) bool {
	switch low := low.(type) {
	case int64:
		high, isKnown := high.(int64)
		return isKnown && (rows.Int(value) < low || rows.Int(value) > high)
	case string:
		high, isKnown := high.(string)
		isAbove := string(value) > high && !strings.HasPrefix(string(value), high) // a bound may be cut short
		return isKnown && (string(value) < low || isAbove)
	}
	return false
}
