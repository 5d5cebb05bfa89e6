package rowbuffer

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// KeyOf returns the canonical texts of the key in a row of one of the encoder's batches.
func (enc *Encoder) KeyOf(b *replica.Batch, row []byte) tablescan.Tuple {
	texts, in := make([][]byte, len(enc.Key)), connectapi.NewReader(row)
	for i, found := 0, 0; i < len(b.Columns) && found < len(texts); i++ {
		c := &b.Columns[i]
		if value := in.Value(c.Type.Schema); c.IsKey {
			place := slices.IndexFunc(enc.Key, func(column int) bool { return enc.Columns[column].ID == c.ID })
			texts[place], found = tablescan.AppendValue([]byte{}, c.Type, value), found+1
		}
	}
	return tablescan.TupleOf(texts...)
}

// HashOf returns the column with RoleHash in a row of a batch, or "" if the batch has none.
func HashOf(b *replica.Batch, row []byte) string {
	in := connectapi.NewReader(row)
	for _, c := range b.Columns {
		if value := in.Value(c.Type.Schema); c.Role == replica.RoleHash {
			return string(value.Encoded())
		}
	}
	return ""
}

// DeletesFor returns the batch that deletes some refused rows.
func (enc *Encoder) DeletesFor(refused []replica.RefusedRow) (*replica.Batch, error) {
	deletes, err := enc.part(enc.allBut())
	deletes.Op = replica.Delete

	for _, r := range refused {
		key, in := []byte(nil), connectapi.NewReader(r.Row)
		for _, c := range r.Batch.Columns {
			field := in.Rest()
			if in.Value(c.Type.Schema); c.IsKey {
				key = append(key, field[:len(field)-in.Len()]...)
			}
		}
		deletes.Rows = append(deletes.Rows, key)
	}
	return &deletes, err
}

// HasSourceKey reports whether [Encoder.KeyOf] returns keys as the source has them.
func (enc *Encoder) HasSourceKey() bool {
	isCast := func(column int) bool { return enc.Shape.HasCasts() && enc.Casts[column] != nil }
	return len(enc.Shape.SourceKey) > 0 && !slices.ContainsFunc(enc.Shape.SourceKey, isCast)
}
