package redis

import (
	"context"
	"encoding/hex"
	"hash/maphash"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// CheckColumns finds nothing, since the server has no definitions.
func (t *target) CheckColumns(context.Context, *replica.Table, []replica.Column) error { return nil }

// NoteDetails implements [replica.Scanner].
func (t *target) NoteDetails(_ context.Context, _ *replica.Table, columns []replica.Column) error {
	for i, c := range columns {
		kept := table.KeepsAll
		if t.isJSON() && c.Type.Kind == table.JSON {
			kept = table.KeepsAllButSpaces
		}
		columns[i].Type = c.Type.WithDetails(kept)
	}
	return nil
}

func (t *target) Scan(
	ctx context.Context, described *replica.Table, columns []replica.Column, f *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	var texts tablescan.Row
	seed, seen := maphash.MakeSeed(), map[uint64]struct{}{} // so that a key that comes twice is no surplus row
	space := t.keyspaceOf(described)
	read := func(keys []string) error {
		rows, err := t.readRows(ctx, keys)
		for i := 0; err == nil && i < len(rows); i++ {
			hash := maphash.String(seed, keys[i])
			if _, isRepeated := seen[hash]; isRepeated || !space.has(rows[i]) {
				continue
			}
			seen[hash] = struct{}{}

			texts.Reset()
			for _, c := range columns {
				if text, isSet := rows[i][c.Name]; isSet {
					texts.Add(t.appendCanonical(texts.Buffer(), c.Type, []byte(text)))
				} else {
					texts.AddNull()
				}
			}
			err = emit(&texts)
		}
		return err
	}

	wanted := described.KeysFor(columns, f)
	if wanted == nil {
		return t.eachPage(ctx, space.withAllKeys(), read)
	}
	keys := make([]string, len(wanted))
	for i, texts := range wanted {
		keys[i] = keyOfTexts(space.prefix, texts)
	}
	return read(keys)
}

// keyOfTexts returns the key of a replica's row for the canonical texts of its key's columns.
func keyOfTexts(prefix string, texts []string) string {
	r, columns := &row{}, make([]int, len(texts))
	for i, text := range texts {
		r.fields = append(r.fields, field{typ: table.TypeOf(connectapi.StringSchema)})
		r.values, columns[i] = append(r.values, connectapi.NewValue(connectapi.StringSchema, append([]byte{}, text...))), i
	}
	return r.key(prefix, ":", columns)
}

func (t *target) appendCanonical(dst []byte, typ *table.Type, text []byte) []byte {
	switch {
	case t.isJSON() && typ.Kind != table.JSON:
		return tablescan.AppendJSON(dst, typ, text)
	case typ.Kind == table.Bytes:
		return hex.AppendEncode(dst, text)
	}
	return tablescan.AppendText(dst, typ, text)
}
