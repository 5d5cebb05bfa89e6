package tabletarget

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// These bound the rows that a scan collects before they are put.
const maxCopiedBytes, maxSweptBytes = 4 << 20, 32 << 20

// errEnough ends a scan early.
var errEnough = errors.New("the scan has found enough rows")

// scan scans the table until emit returns errEnough.
func (s rowStore) scan(ctx context.Context, emit func(Fields) error) error {
	if err := s.reader.Scan(ctx, s.described, emit); !errors.Is(err, errEnough) {
		return err
	}
	return nil
}

// scanKeys is like scan, but reads only the rows with some keys, unless those are nil.
func (s rowStore) scanKeys(ctx context.Context, keys [][]string, emit func(Fields) error) error {
	if keys == nil {
		return s.scan(ctx, emit)
	}

	for some := range slices.Chunk(keys, s.traits.BatchRows) {
		joined := make([]string, len(some))
		for i, texts := range some {
			joined[i] = joinKey(texts)
		}
		rows, err := s.reader.Get(ctx, s.described, joined)
		if err != nil {
			return err
		}
		for _, fields := range rows {
			if err := emit(fields); err != nil {
				return err
			}
		}
	}
	return nil
}

// rowOf returns a scanned row without the fields that are null or no columns, and about its size in memory.
func (s rowStore) rowOf(scanned Fields) (_ Row, size int) {
	const fieldOverhead = 64
	row := Row{Key: s.keyOf(scanned), Fields: Fields{}}
	for _, c := range s.table.Columns {
		if field := scanned[c.Name]; !s.isNull(c, field) {
			row.Fields[c.Name], size = field, size+len(field)+fieldOverhead
		}
	}
	return row, size
}

// textOf returns the text of the column with a role, or "" if the row has none.
func (s rowStore) textOf(fields Fields, role replica.Role) string {
	if c := s.table.ColumnWith(role); c != nil {
		return string(s.appendText(nil, *c, fields[c.Name]))
	}
	return ""
}

func (s rowStore) putAll(ctx context.Context, to Table, rows []Row) error {
	for some := range slices.Chunk(rows, s.traits.BatchRows) {
		if err := s.target.Put(ctx, to, some); err != nil {
			return err
		}
	}
	return nil
}

// find implements [replica.Target.Find]. Without a Reader it finds nothing, and the engine resyncs the table.
func (s rowStore) find(ctx context.Context, wanted map[string]int) (map[string][]int64, error) {
	found, incomplete := map[string][]int64{}, len(wanted)
	if s.reader == nil {
		return found, nil
	}

	return found, s.scan(ctx, func(fields Fields) error {
		hash := s.textOf(fields, replica.RoleHash)
		if len(found[hash]) >= wanted[hash] || s.textOf(fields, replica.RoleDeleted) == "true" {
			return nil
		}
		id, err := strconv.ParseInt(s.textOf(fields, replica.RoleID), 10, 64)
		if err != nil {
			return fmt.Errorf("reading the number of a row: %w", err)
		}

		if found[hash] = append(found[hash], id); len(found[hash]) == wanted[hash] {
			incomplete--
		}
		if incomplete == 0 {
			return errEnough
		}
		return nil
	})
}

// sweep implements [replica.Target.Sweep]. A write could move rows past a running scan, so it writes only between scans.
func (s rowStore) sweep(ctx context.Context, step *replica.Step, generation int64) error {
	if s.reader == nil {
		return errors.New("the mode soft_delete needs a target that can read rows")
	}

	current, deleted := strconv.FormatInt(generation, 10), s.table.ColumnWith(replica.RoleDeleted).Name
	for {
		var rows []Row
		total := 0
		err := s.scan(ctx, func(fields Fields) error {
			if s.textOf(fields, replica.RoleGeneration) == current || s.textOf(fields, replica.RoleDeleted) == "true" {
				return nil
			}

			row, size := s.rowOf(fields)
			row.Fields[deleted] = json.RawMessage("true")
			for c, v := range step.Fills() {
				row.Fields[c.Name] = strconv.AppendQuote(nil, string(v.Encoded()))
			}
			if rows, total = append(rows, row), total+size; total >= maxSweptBytes {
				return errEnough
			}
			return nil
		})
		if err != nil {
			return err
		}
		if err := s.putAll(ctx, s.described, rows); err != nil || total < maxSweptBytes {
			return err
		}
	}
}

// copyTo puts all rows into another table.
func (s rowStore) copyTo(ctx context.Context, to Table) error {
	var rows []Row
	total := 0
	err := s.scan(ctx, func(fields Fields) (err error) {
		row, size := s.rowOf(fields)
		if rows, total = append(rows, row), total+size; total >= maxCopiedBytes {
			rows, total, err = nil, 0, s.putAll(ctx, to, rows)
		}
		return err
	})
	if err != nil {
		return err
	}
	return s.putAll(ctx, to, rows)
}

// scanningAdapter is the [replica.Scanner] for a [Reader].
type scanningAdapter struct{ *adapter }

var _ interface {
	replica.Loader
	replica.Scanner
} = (*scanningAdapter)(nil)

// CheckColumns does nothing. A column that somebody has removed shows as rows that differ.
func (scanningAdapter) CheckColumns(context.Context, *replica.Table, []replica.Column) error {
	return nil
}

// NoteDetails implements [replica.Scanner].
func (a scanningAdapter) NoteDetails(_ context.Context, _ *replica.Table, columns []replica.Column) error {
	for i, c := range columns {
		columns[i].Type = c.Type.WithDetails(a.traits.keptDetails(c.Type))
	}
	return nil
}

// keptDetails returns the details of a column that are written as strings or integers, and those that the traits name.
func (t Traits) keptDetails(column *table.Type) table.Details {
	kept := t.Details | table.KeepsSRID
	if t.DecimalsAsText {
		kept |= table.KeepsScale
	}
	if isEmbedded := t.EmbedsJSON && column.Kind == table.JSON || column.IsJSONText(); !isEmbedded {
		kept |= table.KeepsJSONText
	}
	return kept
}

func (a scanningAdapter) Scan(
	ctx context.Context, t *replica.Table, columns []replica.Column, f *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	var row tablescan.Row
	s := a.rowsOf(t)
	return s.scanKeys(ctx, t.KeysFor(columns, f), func(fields Fields) error {
		row.Reset()
		for _, c := range columns {
			if field := fields[c.Name]; s.isNull(c, field) {
				row.AddNull()
			} else {
				row.Add(s.appendText(row.Buffer(), c, field))
			}
		}
		return emit(&row)
	})
}
