package tabletarget

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// rowStore writes and reads the rows of one table.
type rowStore struct {
	target    Target
	reader    Reader // nil if the target is none
	traits    Traits
	table     *replica.Table
	described Table
}

func (a *adapter) rowsOf(t *replica.Table) rowStore {
	return rowStore{
		target:    a.target,
		reader:    a.reader,
		traits:    a.traits,
		table:     t,
		described: a.describe(t),
	}
}

func (s rowStore) write(ctx context.Context, b *replica.Batch) error {
	for encoded := range slices.Chunk(b.Rows, s.traits.BatchRows) {
		rows, err := s.decode(b.Columns, encoded)
		switch {
		case err != nil:
			err = Reject(err)
		case b.Op == replica.Delete:
			err = s.target.Delete(ctx, s.described, keysOf(rows))
		case b.Op == replica.Patch:
			err = s.patch(ctx, b.Columns, rows)
		default:
			err = s.target.Put(ctx, s.described, rows)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s rowStore) decode(columns []replica.Column, encoded [][]byte) (rows []Row, err error) {
	var encoders []*table.JSONEncoder
	for _, c := range columns {
		options := table.JSONOptions{DecimalsAsText: s.traits.DecimalsAsText, EmbedsJSON: s.isEmbedded(c)}
		if c.Type.Kind == table.Bits { // base64 can look like binary digits, and two keys could then get the same text
			options.Override = asText
		}
		encoders = append(encoders, table.NewJSONEncoder(c.Type, options))
	}

	for _, row := range encoded {
		in, fields := connectapi.NewReader(row), make(Fields, len(columns)+1)
		for i, c := range columns {
			if v := in.Value(c.Type.Schema); !v.IsNull() {
				fields[c.Name], err = encoders[i].Append(nil, v)
			}
			if err = cmp.Or(in.Err(), err); err != nil {
				return nil, fmt.Errorf("column %s: %w", c.Name, err)
			}
		}
		rows = append(rows, Row{Key: s.keyOf(fields), Fields: fields})
	}
	return rows, nil
}

// asText writes the values of a type as strings with their texts, which must need no escapes.
func asText(_ string, t *table.Type) table.AppendFunc {
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		dst, err := t.AppendText(append(dst, '"'), v)
		return append(dst, '"'), err
	}
}

func (s rowStore) isEmbedded(c replica.Column) bool {
	return s.traits.EmbedsJSON && c.Type.Kind == table.JSON
}

// isNull reports whether a field that the target has returned stands for null. A JSON column may have the value null.
func (s rowStore) isNull(c replica.Column, field []byte) bool {
	return len(field) == 0 || string(field) == "null" && !s.isEmbedded(c)
}

// appendText appends the canonical text of a field that is not null.
func (s rowStore) appendText(dst []byte, c replica.Column, field []byte) []byte {
	if s.isEmbedded(c) {
		return tablescan.AppendText(dst, c.Type, field)
	}
	return tablescan.AppendJSON(dst, c.Type, field)
}

var keyEscaper = strings.NewReplacer(`\`, `\\`, `,`, `\,`)

// keyOf returns the [Row.Key] for some fields. Targets store it, so it must never change.
func (s rowStore) keyOf(fields Fields) string {
	var parts []string
	for _, i := range s.table.Key {
		c := s.table.Columns[i]
		parts = append(parts, string(s.appendText(nil, c, fields[c.Name])))
	}
	return joinKey(parts)
}

// joinKey returns the [Row.Key] for the canonical texts of its columns.
func joinKey(texts []string) string {
	if len(texts) == 1 {
		return texts[0]
	}

	parts := make([]string, len(texts))
	for i, text := range texts {
		parts[i] = keyEscaper.Replace(text)
	}
	return strings.Join(parts, ",")
}

func keysOf(rows []Row) []string {
	keys := make([]string, len(rows))
	for i, row := range rows {
		keys[i] = row.Key
	}
	return keys
}

// patch puts rows that have only some columns, with their stored values in the others.
func (s rowStore) patch(ctx context.Context, given []replica.Column, rows []Row) error {
	if s.reader == nil {
		return fmt.Errorf("%w: an update lacks its unchanged TOAST values, and the source could not fetch them. "+
			"To avoid these resyncs, set REPLICA IDENTITY FULL in PostgreSQL, or binlog_row_image=FULL in MySQL",
			replica.ErrNeedsLoad)
	}
	stored, err := s.reader.Get(ctx, s.described, keysOf(rows))
	if err != nil {
		return err
	}

	for _, c := range s.table.Columns {
		if slices.ContainsFunc(given, func(other replica.Column) bool { return other.ID == c.ID }) {
			continue
		}
		for _, row := range rows {
			if field := stored[row.Key][c.Name]; !s.isNull(c, field) {
				row.Fields[c.Name] = field
			}
		}
	}
	return s.target.Put(ctx, s.described, rows)
}
