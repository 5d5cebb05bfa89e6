package rules

import (
	"bytes"
	"errors"
	"fmt"
	"hash"
	"slices"

	"cel.dev/cel-go/common/types"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Projection turns the rows of a source table into those of a replicated table. It is not safe for concurrent use.
type Projection struct {
	Warnings         []connectapi.Condition // about its expressions, whatever the rows are
	ConvertsBooleans bool                   // an expression uses MySQL's BOOLEAN as a boolean

	outputs []output
	key     []int // indexes of outputs
	where   *evaluator
	vectors *Vectors // their columns follow the outputs
	mac     hash.Hash
	text    []byte // reused

	setsNull       bool // see failures.go
	sendsOriginals bool
	isKeyEnforced  bool // the source keeps the key unique, which it does not for a key that a rule names

	runs []int // see findRuns; the outputs are complete before the first row
}

// output makes the values of one replicated column.
type output struct {
	tablestream.Column

	constant  []byte     // an encoded field; nil if the values come from the row
	computed  *evaluator // nil if they come from one column
	extracted *extractor // nil unless they come from the JSON in that column

	source   int
	from     *table.Type
	isHashed bool
	isNulled bool
	isText   bool // it gets the text of the value
}

func (o *output) readsColumn() bool {
	return o.constant == nil && o.computed == nil && o.extracted == nil
}

// needsSource reports whether the values are those of the column source, or are extracted from it.
func (o *output) needsSource() bool {
	return o.readsColumn() || o.extracted != nil && o.source >= 0
}

// isUnchanged reports whether the fields of a column that is read keep their bytes.
func (o *output) isUnchanged() bool {
	return !o.isText && o.Schema.Optional() == o.from.Schema.Optional()
}

var null = connectapi.AppendNull(nil)

// NeedsWholeRows reports whether an update can't be sent without the values that it has not changed.
func (p *Projection) NeedsWholeRows() bool {
	isComputed := func(o output) bool { return o.computed != nil }
	return len(p.key) == 0 || p.where != nil || slices.ContainsFunc(p.outputs, isComputed)
}

// HasKey reports whether the replicated table has a key.
func (p *Projection) HasKey() bool {
	return len(p.key) > 0
}

// SourceOf returns the index of the source's column whose values a replicated column has unchanged, or -1.
func (p *Projection) SourceOf(column int) int {
	if column >= len(p.outputs) {
		return -1
	}
	if o := &p.outputs[column]; o.readsColumn() && !o.isText {
		return o.source
	}
	return -1
}

// PlainSources returns the source's column that each replicated one is a copy of. If the rules do more than leave columns out, it
// returns what they do instead.
func (p *Projection) PlainSources() (sources []int, obstacle string) {
	switch {
	case p.where != nil:
		return nil, "its rule has where"
	case p.HasVectors():
		return nil, "it has embeddings"
	}

	for i := range p.outputs {
		switch o := &p.outputs[i]; {
		case p.IsMasked(i):
			return nil, "its rule masks column " + o.Name
		case o.computed != nil:
			return nil, "its rule adds column " + o.Name
		case o.extracted != nil:
			return nil, "its rule extracts column " + o.Name
		case p.SourceOf(i) < 0:
			return nil, "it merges tables"
		default:
			sources = append(sources, o.source)
		}
	}
	return sources, ""
}

// RuleInputs returns the source's columns that the filter, the masks and the new columns read, in ascending order.
func (p *Projection) RuleInputs() (inputs []int) {
	add := func(e *evaluator) {
		for i := 0; e != nil && i < len(e.inputs); i++ {
			if column := e.inputs[i].column; column >= 0 {
				inputs = append(inputs, column)
			}
		}
	}

	add(p.where)
	for i := range p.outputs {
		o := &p.outputs[i]
		if add(o.computed); o.needsSource() && p.SourceOf(i) < 0 {
			inputs = append(inputs, o.source)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(inputs)))
}

// Schemas returns the schemas of the replicated columns, without those of embeddings.
func (p *Projection) Schemas() (schemas []*connectapi.Schema) {
	for i := range p.outputs {
		schemas = append(schemas, p.outputs[i].Schema.Schema)
	}
	return schemas
}

// Inputs returns the source's columns that some replicated ones are made of. It reports false if there may be more, since one is
// computed.
func (p *Projection) Inputs(columns []int) (inputs []int, isComplete bool) {
	for _, i := range columns {
		if o := &p.outputs[i]; o.computed != nil {
			return nil, false
		} else if o.needsSource() {
			inputs = append(inputs, o.source)
		}
	}
	return inputs, true
}

// HasFilter reports whether some rows may not match.
func (p *Projection) HasFilter() bool {
	return p.where != nil
}

// Matches reports whether a row passes the filter.
func (p *Projection) Matches(row *sourcedb.Row) (bool, error) {
	matches, err := p.MatchesInputs(row)
	if err != nil {
		return false, p.withRow(err, row)
	}
	return matches, nil
}

// MatchesInputs is like Matches for a row that has only its [Projection.RuleInputs]. Its error does not name the row.
func (p *Projection) MatchesInputs(row *sourcedb.Row) (bool, error) {
	if p.where == nil {
		return true, nil
	}

	result, err := p.where.evaluate(row)
	if err == nil && result == types.NullValue && len(row.Originals) > 0 {
		result, err = p.where.evaluateWithOriginals(row)
	}
	if err == nil && result.Type() != types.BoolType && result != types.NullValue {
		err = p.where.fail("its result is neither true nor false")
	}
	return result == types.True, p.unlessAllowed(err)
}

// MayHaveMatched is like Matches for the old row of a change. If the filter fails on that, a target may have its key, so a change
// that corrects the row is no failure.
func (p *Projection) MayHaveMatched(old *sourcedb.Row) (bool, error) {
	matches, err := p.Matches(old)
	if err != nil && p.HasKey() {
		return true, nil
	}
	return matches, err
}

// MayRepeatKeys reports whether only a rule names the key, so that the database allows several rows with one.
func (p *Projection) MayRepeatKeys() bool { return p.HasKey() && !p.isKeyEnforced }

// HaveEqualKeys reports whether two rows have the same key.
func (p *Projection) HaveEqualKeys(a, b *sourcedb.Row) bool {
	for _, i := range p.key {
		if o := &p.outputs[i]; o.readsColumn() && !bytes.Equal(a.Value(o.source), b.Value(o.source)) {
			return false
		}
	}
	return len(a.Originals)+len(b.Originals) == 0 || bytes.Equal(p.AppendKeyIdentity(nil, a), p.AppendKeyIdentity(nil, b))
}

// LacksKey reports whether a value of a row's key is unavailable.
func (p *Projection) LacksKey(row *sourcedb.Row) bool {
	return len(row.Unavailable) > 0 && slices.ContainsFunc(p.key, func(i int) bool {
		return p.outputs[i].readsColumn() && slices.Contains(row.Unavailable, p.outputs[i].source)
	})
}

// AppendUnavailable appends the indexes of the replicated columns whose values a row lacks.
func (p *Projection) AppendUnavailable(dst []int, row *sourcedb.Row) []int {
	if len(row.Unavailable) == 0 {
		return dst
	}

	for i := range p.outputs {
		if o := &p.outputs[i]; o.needsSource() && slices.Contains(row.Unavailable, o.source) {
			dst = append(dst, i)
		}
	}
	return dst
}

// AppendUnchanged appends the indexes of the replicated columns that have the same large value in two whole rows.
// It appends none if the key may have duplicates. A target may then hold the duplicate, and would keep its large values.
func (p *Projection) AppendUnchanged(dst []int, before, after *sourcedb.Row) []int {
	if !p.isKeyEnforced {
		return dst
	}

	// Two values with originals may differ although their fields are equal.
	if len(after.Data) < streamformat.MinUnchangedBytes || len(before.Originals)+len(after.Originals) > 0 {
		return dst
	}

	for i := range p.outputs {
		source := p.SourceOf(i)
		if source < 0 {
			continue
		}
		if value := after.Value(source); len(value) >= streamformat.MinUnchangedBytes && bytes.Equal(value, before.Value(source)) {
			dst = append(dst, i)
		}
	}
	return dst
}

// AppendRow appends the replicated row as an encoded struct.
func (p *Projection) AppendRow(dst []byte, row *sourcedb.Row) (_ []byte, err error) {
	if p.runs == nil {
		p.runs = p.findRuns()
	}

	start := len(dst)
	for i := 0; i < len(p.outputs) && err == nil; {
		o, run := &p.outputs[i], p.runs[i]
		if run == 0 {
			dst, err = p.appendField(dst, o, row)
			i++
			continue
		}

		end := row.Ends[o.source+run-1]
		dst = append(dst, row.Data[row.Ends[o.source]-len(row.Value(o.source)):end]...)
		i += run
	}
	if err != nil {
		return dst, p.withRow(err, row)
	}

	if p.vectors != nil {
		dst = p.vectors.Append(dst, start, p.AppendUnavailable(nil, row))
	}
	return dst, nil
}

// findRuns returns for each output how many, from it on, are successive fields of the source as they are.
func (p *Projection) findRuns() []int {
	runs := make([]int, len(p.outputs))
	for i, o := range slices.Backward(p.outputs) {
		if !o.readsColumn() || !o.isUnchanged() {
			continue
		}
		if runs[i] = 1; i+1 < len(runs) && p.outputs[i+1].source == o.source+1 {
			runs[i] += runs[i+1]
		}
	}
	return runs
}

// AppendKey appends the key of the replicated row as an encoded struct.
func (p *Projection) AppendKey(dst []byte, row *sourcedb.Row) ([]byte, error) {
	return p.AppendColumns(dst, row, p.key)
}

// AppendColumns appends some columns of the replicated row as an encoded struct.
func (p *Projection) AppendColumns(dst []byte, row *sourcedb.Row, columns []int) ([]byte, error) {
	dst, err := p.AppendFromInputs(dst, row, columns)
	if err != nil {
		return dst, p.withRow(err, row)
	}
	return dst, nil
}

// AppendFromInputs is like AppendColumns for a row that has only its [Projection.RuleInputs]. Its error does not name the row.
func (p *Projection) AppendFromInputs(dst []byte, row *sourcedb.Row, columns []int) (_ []byte, err error) {
	for i := 0; i < len(columns) && err == nil; i++ {
		dst, err = p.appendField(dst, &p.outputs[columns[i]], row)
	}
	return dst, err
}

func (p *Projection) appendField(dst []byte, o *output, row *sourcedb.Row) (_ []byte, err error) {
	switch {
	case o.constant != nil:
		return append(dst, o.constant...), nil
	case o.computed != nil:
		dst, err = o.computed.appendResult(dst, o.Schema.Schema, row)
		return dst, p.unlessAllowed(err)
	}

	field, err := input{column: o.source, extracted: o.extracted}.fieldIn(row)
	if err != nil {
		return dst, err
	}
	if o.isUnchanged() {
		return append(dst, field...), nil
	}

	reader, isOptional := connectapi.NewReader(field), o.Schema.Optional()
	if o.from.Schema.Optional() && !reader.Union() {
		if original, _ := p.keyOriginal(o, row); original.Loss != "" {
			return appendStandIn(dst, o.Schema.Schema), nil
		}
		if !isOptional {
			return dst, fmt.Errorf("a row has null, or a value that can't be sent, in the column %s of its key. Give that row "+
				"another value, or leave it out with where in the table's rule", o.Name)
		}
		return connectapi.AppendNull(dst), nil
	}

	if isOptional {
		dst = connectapi.AppendNotNull(dst)
	}
	if !o.isText {
		return append(dst, reader.Rest()...), nil
	}
	return p.appendText(dst, o, field)
}

// appendText appends the text of a field that is not null, or the hash of that.
func (p *Projection) appendText(dst []byte, o *output, field []byte) (_ []byte, err error) {
	reader := connectapi.NewReader(field)
	value := reader.Value(o.from.Schema)
	if p.text, err = o.from.AppendText(p.text[:0], value); errors.Is(err, table.ErrNotFinite) {
		options := table.JSONOptions{EmbedsJSON: true, Override: quoteUnlessFinite}
		p.text, err = table.NewJSONEncoder(o.from, options).Append(p.text[:0], value)
	}
	if err != nil {
		return dst, fmt.Errorf("a value of column %s has no text", o.Name) // the error may quote it
	}

	if o.isHashed {
		return p.appendHashMask(dst), nil
	}
	return connectapi.AppendBytes(dst, p.text), nil
}

// quoteUnlessFinite writes NaN and the infinities within an array as strings, since JSON has no such numbers.
func quoteUnlessFinite(_ string, t *table.Type) table.AppendFunc {
	if t.Kind != table.Float32 && t.Kind != table.Float64 {
		return nil
	}

	usual := table.NewJSONEncoder(t, table.JSONOptions{})
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		if f, _ := v.Float64(); table.IsFinite(f) {
			return usual.Append(dst, v)
		}
		dst, err := t.AppendText(append(dst, '"'), v)
		return append(dst, '"'), err
	}
}
