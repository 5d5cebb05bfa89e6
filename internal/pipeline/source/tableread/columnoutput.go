package tableread

import (
	"context"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/load/columnmessage"
)

// columnOutput collects the rows of a [sourcedb.ColumnScan].
//
// Most columns are decoded straight into the batch. Those that a rule reads go into vectors of one row instead. They make an encoded
// row that lacks all other columns, to which the table's projection is applied as to any change.
type columnOutput struct {
	sourcedb.ColumnOutput // what the scan sees

	member *Member
	batch  columns.Batch
	size   int // of the batch
	rows   int // that were read for it, before the filter

	inputs   columns.Batch
	inputsOf []int // the source's column for each vector of inputs
	derived  []int // the replicated columns that the projection makes
	row      sourcedb.Row
	scratch  []byte

	read *rangeRead
	ctx  context.Context
}

func newColumnOutput(m *Member, polling *Polling) *columnOutput {
	p := m.Projection
	o := &columnOutput{member: m, inputsOf: p.RuleInputs()}
	o.ColumnOutput = sourcedb.ColumnOutput{Vectors: make([]*columns.Vector, len(m.Columns)), EndRow: o.endRow, Flush: o.flush}
	typeOf := func(source int) *table.Type { return table.TypeOf(m.Columns[source].Schema.Schema) }

	o.inputs.Vectors, o.row.Ends = make([]columns.Vector, len(o.inputsOf)), make([]int, len(m.Columns))
	for i, source := range o.inputsOf {
		o.inputs.Vectors[i] = columns.NewExactVector(typeOf(source), !m.Columns[source].Schema.Optional())
		o.Vectors[source] = &o.inputs.Vectors[i]
	}

	newVector, schemas := columns.NewVector, p.Schemas()
	if !p.HasKey() || polling != nil {
		newVector = columns.NewExactVector
	}
	o.batch.Vectors = make([]columns.Vector, len(schemas))
	for i, schema := range schemas {
		if source := p.SourceOf(i); source >= 0 && o.Vectors[source] == nil {
			o.batch.Vectors[i], o.Vectors[source] = newVector(typeOf(source), !schema.Optional()), &o.batch.Vectors[i]
		} else {
			o.batch.Vectors[i], o.derived = newVector(table.TypeOf(schema), !schema.Optional()), append(o.derived, i)
		}
	}
	return o
}

// endRow is the EndRow of the scan's output.
func (o *columnOutput) endRow(isComplete bool) (isTaken bool, err error) {
	isWanted := true
	if p := o.member.Projection; len(o.derived) > 0 || p.HasFilter() {
		if isComplete = isComplete && o.encodeInputs(); isComplete {
			matches, err := p.MatchesInputs(&o.row) // the row path reports the error
			isWanted, isComplete = matches, err == nil && (!matches || o.derive())
		}
		o.inputs.Reset()
	}

	// A row that may exceed the limit once it is encoded is left to the row path, which checks its exact size.
	const maxGrowth = 4
	size := o.batch.Size()
	if !isComplete || isWanted && maxGrowth*(size-o.size) > o.read.settings.MaxRowBytes {
		o.batch.DropRow()
		return false, nil
	}

	o.read.pace.Wait(o.ctx)
	if o.rows++; !isWanted {
		o.batch.DropRow()
		return true, nil
	}

	o.batch.EndRow()
	if o.size = size; size >= load.PieceBytes {
		err = o.flush()
	}
	return true, err
}

// encodeInputs makes the row for the projection.
func (o *columnOutput) encodeInputs() (isEncoded bool) {
	data := o.row.Data[:0]
	for i, source := range o.inputsOf {
		if source > 0 {
			o.row.Ends[source-1] = len(data)
		}

		var err error
		if data, err = o.inputs.Vectors[i].AppendFieldAt(data, 0, o.member.Columns[source].Schema.Schema); err != nil {
			return false
		}
		o.row.Ends[source] = len(data)
	}

	o.row.Data = data
	return true
}

// derive appends the values that the projection makes, and reports whether their vectors have taken all.
func (o *columnOutput) derive() bool {
	for i, column := range o.derived {
		var err error
		o.scratch, err = o.member.Projection.AppendFromInputs(o.scratch[:0], &o.row, o.derived[i:i+1])
		if err != nil || !o.batch.Vectors[column].AppendField(o.scratch) {
			return false
		}
	}
	return true
}

// flush sends the rows that the output has accepted.
func (o *columnOutput) flush() error {
	defer o.reset()
	if o.batch.Rows == 0 {
		return o.read.out.AddColumns(o.rows, func(dst []byte) []byte { return dst }) // this only counts the rows
	}
	if err := o.read.hasher.addColumns(&o.batch); err != nil {
		return err
	}
	return o.read.out.AddColumns(o.rows, func(dst []byte) []byte { return columnmessage.Append(dst, &o.batch) })
}

func (o *columnOutput) reset() {
	o.batch.Reset()
	o.inputs.Reset()
	o.size, o.rows = o.batch.Size(), 0
}
