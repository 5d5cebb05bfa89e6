package targetrows

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// ConverterOf returns the converter that makes rows with some columns from those of a batch. It reports for each of the columns
// whether the batch has it.
func ConverterOf(columns []replica.Column, b *replica.Batch) (converter *rows.RowConverter, isGiven []bool) {
	converter, isGiven = &rows.RowConverter{}, make([]bool, len(columns))
	given := b.Columns
	for i, c := range columns {
		if isGiven[i] = len(given) > 0 && given[0].ID == c.ID; isGiven[i] {
			converter.Add(c.Name, c.Type)
			given = given[1:]
		} else {
			converter.AddMissing()
		}
	}
	return converter, isGiven
}

// Filler returns a function that gives a row of a step's table the values of [replica.Step.Fill]. It is nil if there are none.
func Filler(s *replica.Step) (func(rows.Row) rows.Row, error) {
	if s.Fill == nil {
		return nil, nil
	}

	converter, isGiven := ConverterOf(s.Table.Columns, s.Fill)
	values, err := converter.Append(nil, s.Fill.Rows[0])
	if err != nil {
		return nil, fmt.Errorf("%w: %w", replica.ErrNeedsLoad, err)
	}
	return func(row rows.Row) rows.Row { return values.Complete(row, isGiven) }, nil
}

var isTrue = []byte{1}

// Sweeper returns a function for [replica.Target.Sweep]. That returns a marked or stamped row, or nil if the row stays as it is.
func Sweeper(s *replica.Step, generation int64) (func(rows.Row) rows.Row, error) {
	t := s.Table
	indexOf := func(role replica.Role) int {
		return slices.IndexFunc(t.Columns, func(c replica.Column) bool { return c.Role == role })
	}
	deletedAt, generationAt, stampAt := indexOf(replica.RoleDeleted), indexOf(replica.RoleGeneration), indexOf(replica.RoleSyncedAt)

	var mark rows.Row
	isGiven := make([]bool, len(t.Columns))
	for i := range t.Columns {
		mark, isGiven[i] = mark.Append(isTrue), i == deletedAt
	}
	needsMark := func(row rows.Row) bool {
		of := row.Field(generationAt)
		return (of == nil || rows.Int(of) != generation) && !bytes.Equal(row.Field(deletedAt), isTrue)
	}

	isInScope := InScope(s, t.Columns)
	stamp, err := Filler(s)
	return func(row rows.Row) rows.Row {
		if deletedAt >= 0 && needsMark(row) && isInScope(row) {
			row = mark.Complete(row, isGiven)
		} else if stamp == nil || row.Field(stampAt) != nil {
			return nil
		}

		if stamp != nil {
			row = stamp(row)
		}
		return row
	}, err
}

// Finder collects the result of [replica.Target.Find].
type Finder struct {
	Columns []replica.Column // that are to be read
	Found   map[string][]int64

	wanted map[string]int
}

// NewFinder returns a finder that has seen no row.
func NewFinder(t *replica.Table, wanted map[string]int) *Finder {
	columns := []replica.Column{*t.ColumnWith(replica.RoleHash), *t.ColumnWith(replica.RoleID)}
	if deleted := t.ColumnWith(replica.RoleDeleted); deleted != nil {
		columns = append(columns, *deleted)
	}
	return &Finder{Columns: columns, Found: map[string][]int64{}, wanted: wanted}
}

// Visit looks at a row with the finder's columns.
func (f *Finder) Visit(row rows.Row) {
	hash := row.Field(0)
	if len(f.Found[string(hash)]) < f.wanted[string(hash)] && (len(f.Columns) == 2 || !bytes.Equal(row.Field(2), isTrue)) {
		f.Found[string(hash)] = append(f.Found[string(hash)], rows.Int(row.Field(1)))
	}
}

// Texts makes the canonical texts of rows with some columns.
type Texts struct {
	texts []rows.TextFunc
	row   tablescan.Row
}

// NewTexts returns the texts for some columns.
func NewTexts(columns []replica.Column) *Texts {
	t := &Texts{}
	for _, c := range columns {
		t.texts = append(t.texts, rows.CanonicalText(c.Type))
	}
	return t
}

// Of returns the texts of a row. They are valid until the next call.
func (t *Texts) Of(fields rows.Row) *tablescan.Row {
	t.row.Reset()
	for _, appendText := range t.texts {
		var value []byte
		if value, fields = fields.Next(); value == nil {
			t.row.AddNull()
		} else {
			t.row.Add(appendText(t.row.Buffer(), value))
		}
	}
	return &t.row
}
