package rowbuffer

import (
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
)

// Encoder encodes the rows of a shape.
type Encoder struct {
	*replica.Table
	Shape   *shapes.Shape
	Casts   []*columntypes.Cast    // for each column; nil unless the engine converts its values
	keeper  replica.OriginalKeeper // nil if the target stores no originals
	fitters []*table.Fitter
	whole   *table.RowFitter // for the source's columns; nil if one has a cast
	byID    []int            // the indexes of the source's columns, in the order of their ids

	// The row that is being encoded has its first columns in head, and a value for each of the others.
	head        []byte
	headColumns int
	values      []connectapi.Value
	integers    [][]byte // the memory of some values
	op          [1]byte  // the same
	hashed      []byte
	originals   tablestream.Originals // those that the target stores
	lost        []lostValue           // the values that its cells do not hold

	parts map[string]*replica.Batch // without rows, by the columns that they lack
}

// NewEncoder returns the encoder for a shape. It gives the table its Columns and its Schema.
func NewEncoder(target *abilities.Target, t *replica.Table, s *shapes.Shape) (*Encoder, error) {
	casts, err := s.NewCasts()
	if err != nil {
		return nil, err
	}

	enc := &Encoder{
		Table:    t,
		Shape:    s,
		Casts:    casts,
		keeper:   target.OriginalKeeper,
		integers: make([][]byte, len(s.Columns)),
		values:   make([]connectapi.Value, len(s.Columns)),
		parts:    map[string]*replica.Batch{},
	}

	for i, stored := range s.Columns {
		c := stored.Column()
		c.IsCompact = s.IsCompact
		fitter, err := LimitsOf(target, t, c).NewFitter(t.Name.String(), c.Name, c.Type, c.IsKey)
		if err != nil {
			return nil, fmt.Errorf("column %s: %w", c.Name, err)
		}

		c.Type = table.TypeOf(fitter.Schema)
		enc.Columns, enc.fitters = append(enc.Columns, c), append(enc.fitters, fitter)
		if stored.IsOfSource() {
			enc.byID = append(enc.byID, i)
		}
	}
	slices.SortFunc(enc.byID, func(a, b int) int { return s.Columns[a].ID - s.Columns[b].ID })

	if !slices.ContainsFunc(s.SourceColumns(), shapes.Column.IsCast) {
		enc.whole = table.NewRowFitter(enc.fitters[:len(enc.byID)])
	}

	all, err := enc.part(nil)
	if err != nil {
		return nil, err
	}
	enc.Schema = all.Schema
	return enc, nil
}

// LimitsOf returns which values a column of a table can't hold.
func LimitsOf(target replica.Target, t *replica.Table, c replica.Column) table.Limits {
	_, limits := target.ColumnType(replica.Column{ID: c.ID, Name: c.Name, Type: c.Type, Role: c.Role, IsKey: c.IsKey})

	// The user has chosen the column's type. That may be a text, which holds any JSON, so the limits of the target's own JSON
	// type do not apply.
	if t.IsPrepared || c.Conversion.To != "" {
		limits.JSON = table.JSONLimits{}
	}
	return limits
}

// part returns an empty batch with all columns but some.
func (enc *Encoder) part(missing []int) (replica.Batch, error) {
	const maxParts = 256
	id := fmt.Sprint(missing)
	if b := enc.parts[id]; b != nil {
		return *b, nil
	}

	var b replica.Batch
	schema := connectapi.NewStruct("")
	for i, c := range enc.Columns {
		if !slices.Contains(missing, i) {
			b.Columns = append(b.Columns, c)
			schema.Field(c.Name, c.Type.Schema)
		}
	}

	var err error
	if b.Schema, err = schema.Build(); err != nil {
		return b, err
	}
	if len(enc.parts) >= maxParts {
		clear(enc.parts)
	}
	enc.parts[id] = &b
	return b, nil
}

// FillWith returns a [replica.Step.Fill] with a value for the column that has a role.
func (enc *Encoder) FillWith(role replica.Role, encoded []byte) (*replica.Batch, error) {
	i := enc.indexOf(role)
	c := enc.Columns[i]
	row, _, err := enc.fitters[i].Append(nil, connectapi.NewValue(enc.Shape.Columns[i].Schema.Schema, encoded))
	schema := connectapi.NewStruct("").Field(c.Name, c.Type.Schema).MustBuild()
	return &replica.Batch{Op: replica.Patch, Columns: []replica.Column{c}, Schema: schema, Rows: [][]byte{row}}, err
}

// allBut returns the indexes of the columns that are neither part of the key nor have one of some roles.
func (enc *Encoder) allBut(roles ...replica.Role) (indexes []int) {
	for i, c := range enc.Columns {
		if !c.IsKey && !slices.Contains(roles, c.Role) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// clearRow begins a row in which all is null.
func (enc *Encoder) clearRow() {
	enc.head, enc.headColumns, enc.originals, enc.lost = enc.head[:0], 0, enc.originals[:0], enc.lost[:0]
	clear(enc.values)
}

// copyRow is like readRow, but faster. It may leave the source's columns out of values.
func (enc *Encoder) copyRow(in *connectapi.Reader) {
	if len(enc.Shape.SourceKey) > 0 {
		enc.copyUnhashedRow(in)
	} else {
		enc.readRow(in)
	}
}

// copyUnhashedRow is copyRow for a row that needs no hash.
func (enc *Encoder) copyUnhashedRow(in *connectapi.Reader) {
	if enc.whole == nil {
		enc.readRow(in)
		return
	}

	if head, rest, isUsual := enc.whole.Append(enc.head[:0], in.Rest()); isUsual {
		enc.head, enc.headColumns, enc.originals, enc.lost = head, len(enc.byID), enc.originals[:0], enc.lost[:0]
		clear(enc.values[enc.headColumns:])
		in.Advance(in.Len() - len(rest))
		return
	}
	enc.readRow(in)
}

// readRow begins a row with the values of the source's columns.
func (enc *Encoder) readRow(in *connectapi.Reader) {
	enc.clearRow()
	for i := range enc.byID {
		enc.values[i] = in.Value(enc.Shape.Columns[i].Schema.Schema)
	}
}

// readKey begins a row with the values of the source's key.
func (enc *Encoder) readKey(in *connectapi.Reader) {
	enc.clearRow()
	for _, i := range enc.Shape.SourceKey {
		enc.values[i] = in.Value(enc.Shape.Columns[i].Schema.Schema)
	}
}

// set sets the row's column with a role, if there is one.
func (enc *Encoder) set(role replica.Role, encoded []byte) {
	if i := enc.indexOf(role); i != none {
		enc.values[i] = connectapi.NewValue(enc.Shape.Columns[i].Schema.Schema, encoded)
	}
}

// setInt is like set for an integer.
func (enc *Encoder) setInt(role replica.Role, n int64) {
	if i := enc.indexOf(role); i != none {
		enc.integers[i] = connectapi.AppendInt(enc.integers[i][:0], n)
		enc.values[i] = connectapi.NewValue(enc.Shape.Columns[i].Schema.Schema, enc.integers[i])
	}
}

func (enc *Encoder) indexOf(role replica.Role) int {
	for i := len(enc.Columns) - 1; i >= len(enc.byID); i-- {
		if enc.Columns[i].Role == role {
			return i
		}
	}
	return none
}

// appendRow appends the row. Afterwards lost has all values that its cells do not hold.
func (enc *Encoder) appendRow(dst []byte) ([]byte, error) {
	return enc.appendFrom(append(dst, enc.head...), enc.headColumns)
}

// appendFrom is like appendRow for the columns from an index on, which must not be in head.
func (enc *Encoder) appendFrom(dst []byte, first int) (_ []byte, err error) {
	for i := first; i < len(enc.fitters) && err == nil; i++ {
		dst, err = enc.appendField(dst, i)
	}
	return append(dst, enc.originals...), err
}

// appendFields appends for each column the field of one of two rows from appendRow. pick returns its index, or none.
func (enc *Encoder) appendFields(dst []byte, rows [][]byte, pick func(column int) int) []byte {
	var readers [2]connectapi.Reader
	for i, row := range rows {
		readers[i].Reset(row)
	}

	for column, c := range enc.Columns {
		picked := pick(column)
		for i, row := range rows {
			start := readers[i].Offset()
			if readers[i].Skip(c.Type.Schema); i == picked {
				dst = append(dst, row[start:readers[i].Offset()]...)
			}
		}
	}

	if readers[0].Len()+readers[1].Len() == 0 {
		return dst
	}
	return enc.appendPickedOriginals(dst, [2]tablestream.Originals{readers[0].Rest(), readers[1].Rest()}, pick)
}

// appendWithout appends a row without some columns.
func (enc *Encoder) appendWithout(dst, row []byte, missing []int) []byte {
	return enc.appendFields(dst, [][]byte{row}, func(column int) int {
		if _, isMissing := slices.BinarySearch(missing, column); isMissing {
			return none
		}
		return 0
	})
}

// none is the index of no row or column.
const none = -1

// SourceCount returns the number of the source's columns, which are first.
func (enc *Encoder) SourceCount() int { return len(enc.byID) }
