package cdctest

import (
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Replica contains the tables that result from change events. The zero value is empty and strict: a before image must
// equal the replica's row, and only an incremental snapshot may send a row that exists.
//
// DDL changes rows without events. So unless HasFixedColumns is set, two rows are compared only in the columns that have
// the same name and type in both. A replica can't follow a table that is renamed, is dropped, or gets another key.
type Replica struct {
	AllowRepeats    bool // events overwrite and delete rows without any check
	HasFixedColumns bool // no DDL has changed rows, so Compare requires the same names and values in all columns

	// HasPartialImages is for PostgreSQL. There an update may have no before image, that of a delete may have only the key,
	// and a placeholder stands for a large value that has not changed.
	HasPartialImages bool

	rows map[rowKey][]*connectapi.Struct // only a table without a key has several rows under one rowKey
}

type rowKey struct{ table, key string }

// Apply applies the change events among the records. It stops at the first one that does not fit the replica.
func (r *Replica) Apply(records ...Record) error {
	if r.rows == nil {
		r.rows = map[rowKey][]*connectapi.Struct{}
	}

	for i, record := range records {
		if err := r.apply(record); err != nil {
			return fmt.Errorf("applying record %d (op %s on %s): %w", i, record.Op(), record.Table(), err)
		}
	}
	return nil
}

func (r *Replica) apply(event Record) error {
	key := rowKey{table: event.Table(), key: FormatRow(event.Key)}
	switch event.Op() {
	case "r", "c":
		return r.insert(key, event, event.After())
	case "u":
		return r.update(key, event)
	case "d":
		return r.remove(key, event)
	case "t":
		for other := range r.rows {
			if other.table == key.table {
				delete(r.rows, other)
			}
		}
	}
	return nil
}

func (r *Replica) insert(key rowKey, event Record, row *connectapi.Struct) error {
	if event.Key == nil || len(r.rows[key]) == 0 {
		r.rows[key] = append(r.rows[key], row)
		return nil
	}

	if !r.AllowRepeats && Field(event.Value, "source", "snapshot") != "incremental" {
		return fmt.Errorf("the row %s exists already", key.key)
	}
	r.rows[key][0] = row
	return nil
}

func (r *Replica) update(key rowKey, event Record) error {
	row := event.After()
	if r.HasPartialImages && event.Key != nil && len(r.rows[key]) == 1 {
		row = withoutPlaceholders(row, r.rows[key][0])
	}

	if err := r.remove(key, event); err != nil {
		return err
	}
	return r.insert(key, event, row)
}

// withoutPlaceholders returns a copy of a row that has the values of the previous row instead of placeholders.
func withoutPlaceholders(row, previous *connectapi.Struct) *connectapi.Struct {
	merged := connectapi.NewStructValue(row.Schema())
	for _, field := range row.Schema().Fields() {
		value := row.At(field.Index)
		if old, ok := previous.Schema().Field(field.Name); ok && isPlaceholder(value) {
			value = previous.At(old.Index)
		}
		merged.SetAt(field.Index, value)
	}
	return merged
}

// isPlaceholder reports whether a text, bytes, or an array of them is Debezium's default for an unavailable value.
func isPlaceholder(value any) bool {
	const placeholder = "__debezium_unavailable_value"
	switch value := value.(type) {
	case string:
		return value == placeholder
	case []byte:
		return string(value) == placeholder
	case []any:
		return len(value) == 1 && isPlaceholder(value[0])
	}
	return false
}

func (r *Replica) remove(key rowKey, event Record) error {
	rows := r.rows[key]
	i := indexOfRow(rows, event.Before(), isSameRow)
	isPartial := r.HasPartialImages && event.Key != nil && (event.Op() == "d" || event.Before() == nil)
	switch {
	case isPartial && len(rows) == 1:
		delete(r.rows, key)
	case i >= 0:
		r.rows[key] = slices.Delete(rows, i, i+1)
	case r.AllowRepeats:
		if event.Key != nil {
			delete(r.rows, key)
		}
	case len(rows) == 1:
		return fmt.Errorf("the before image is %.300s, but the row is %.300s", FormatRow(event.Before()), FormatRow(rows[0]))
	default:
		return fmt.Errorf("the row %.300s with the key %s does not exist", FormatRow(event.Before()), key.key)
	}
	return nil
}

// Rows returns the rows of a table, in no particular order. table is named as by [Record.Table].
func (r *Replica) Rows(table string) []*connectapi.Struct {
	var all []*connectapi.Struct
	for key, rows := range r.rows {
		if key.table == table {
			all = append(all, rows...)
		}
	}
	return all
}

// Compare returns an error that shows some of the rows in which r differs from want, or nil if there are none.
func (r *Replica) Compare(want *Replica) error {
	isSame := isSameRow
	if r.HasFixedColumns {
		isSame = func(a, b *connectapi.Struct) bool { return FormatRow(a) == FormatRow(b) }
	}
	return errors.Join(r.rowsNotIn(want, "unexpected", isSame), want.rowsNotIn(r, "missing", isSame))
}

func (r *Replica) rowsNotIn(other *Replica, label string, isSame rowComparison) error {
	const maxShown = 5
	var errs []error
	for key, rows := range r.rows {
		unmatched := slices.Clone(other.rows[key])
		for _, row := range rows {
			if i := indexOfRow(unmatched, row, isSame); i >= 0 {
				unmatched = slices.Delete(unmatched, i, i+1)
			} else if len(errs) < maxShown {
				errs = append(errs, fmt.Errorf("%s row in %s: %.300s", label, key.table, FormatRow(row)))
			}
		}
	}
	return errors.Join(errs...)
}

type rowComparison func(a, b *connectapi.Struct) bool

func indexOfRow(rows []*connectapi.Struct, row *connectapi.Struct, isSame rowComparison) int {
	return slices.IndexFunc(rows, func(other *connectapi.Struct) bool { return isSame(row, other) })
}

// isSameRow reports whether two rows have the same values in the columns that they have in common.
func isSameRow(a, b *connectapi.Struct) bool {
	if a == nil || b == nil {
		return false
	}

	for _, field := range a.Schema().Fields() {
		other, ok := b.Schema().Field(field.Name)
		isCommon := ok && isSameType(field.Schema, other.Schema)
		if isCommon && !connectapi.EqualValues(a.At(field.Index), b.At(other.Index)) {
			return false
		}
	}
	return true
}

// isSameType reports whether the values of two schemas can be compared. Labels and defaults may differ.
func isSameType(a, b *connectapi.Schema) bool {
	if a.Type() == connectapi.TypeBytes { // the meaning of decimals and bits depends on parameters
		return a.Equal(b)
	}
	return a.Type() == b.Type() && a.Name() == b.Name()
}
