package rules

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// The text of a vector leaves the pipeline for the server of a model. So its expression does not read the source's row, as that of
// add does, but the replicated one, in which all masks have been applied.

const (
	maxVectors = 8

	// maxInputBytes limits each text that an expression sees, so that a huge value does not exceed the expression's cost limit.
	maxInputBytes = 400_000

	// modelParameter is set in the elements of a vector. A target that keeps past rows then adds a column for another model.
	modelParameter = "penstock.model"
)

// vectorRule is a compiled [streamspec.VectorRule].
type vectorRule struct {
	name, modelName string
	model           streamspec.Model
	text            *expression
}

// VectorRules are the compiled vectors of a rule or a document, in the order of their names.
type VectorRules []vectorRule

// UseModels reads the value of replica.models, and compiles the vectors of the rules.
func (s *Set) UseModels(text string) (err error) {
	if strings.TrimSpace(text) != "" {
		if err := json.Unmarshal([]byte(text), &s.models); err != nil {
			return fmt.Errorf("reading %s: %w", streamspec.ModelsKey, err)
		}
	}

	for i, r := range s.rules {
		if r.vectors, err = s.CompileVectors(r.Vectors); err != nil {
			return fmt.Errorf("rule %d (match: %q): %w", i+1, r.Match, err)
		}
	}
	return nil
}

// CompileVectors checks all that does not depend on the columns of a table.
func (s *Set) CompileVectors(given map[string]streamspec.VectorRule) (compiled VectorRules, _ error) {
	if len(given) > maxVectors {
		return nil, fmt.Errorf("vectors: a table may have %d", maxVectors)
	}

	for _, name := range slices.Sorted(maps.Keys(given)) {
		v := vectorRule{name: name, modelName: given[name].Model, model: s.models[given[name].Model]}
		var err error
		switch v.text, err = compile(given[name].Text); {
		case name == "":
			err = errors.New("it needs a name")
		case v.model.Dimensions <= 0 || v.model.MaxCharacters <= 0:
			err = fmt.Errorf("there is no model %q", v.modelName)
		case err == nil && !v.text.result.IsAssignableType(cel.StringType) && v.text.result.Kind() != types.ListKind:
			err = fmt.Errorf("%q has the type %s, but must be a text or a list", v.text.text, v.text.result)
		}
		if err != nil {
			return nil, fmt.Errorf("vector %s: %w", name, err)
		}
		compiled = append(compiled, v)
	}
	return compiled, nil
}

// Vectors makes the texts for the vectors of replicated rows. It is safe for concurrent use. A nil value makes none.
type Vectors struct {
	// Identity has all that the vectors of a row depend on.
	Identity []any

	schemas []*connectapi.Schema // of the columns before the vectors
	vectors []boundVector
}

type boundVector struct {
	vectorRule
	modelID string
	inputs  []input
}

// VectorInputs describes the columns of a definition to [VectorRules.Bind].
type VectorInputs struct {
	PresentName func(name string) string // of a column that may have been renamed
	MayReveal   func(column int) bool    // reports whether a column was added from a hidden one
}

// Bind adds the columns of the vectors to a definition that is not sealed. It returns nil if there are no vectors.
func (rules VectorRules) Bind(d *tablestream.Definition, in VectorInputs) (*Vectors, error) {
	if len(rules) == 0 {
		return nil, nil
	}
	if len(d.Key) == 0 { // a delete would have to name the very floats of the row
		return nil, errors.New("vectors need a key. Give the table a primary key, or name a key in its rule")
	}

	v, columns := &Vectors{}, d.Columns
	for _, c := range columns {
		v.schemas = append(v.schemas, c.Schema.Schema)
	}
	for _, r := range rules {
		inputs, err := r.findInputs(columns, in)
		if err == nil {
			err = r.addColumns(d)
		}
		if err != nil {
			return nil, fmt.Errorf("vector %s: %w", r.name, err)
		}

		v.vectors = append(v.vectors, boundVector{r, r.model.ID(), inputs})
		v.Identity = append(v.Identity, r.name, r.text.text, r.model)
		for _, in := range inputs {
			v.Identity = append(v.Identity, in.name, columns[in.column].ID, textForm(in.typ))
		}
	}
	return v, nil
}

func (r vectorRule) findInputs(columns []tablestream.Column, in VectorInputs) (inputs []input, _ error) {
	names := r.text.columns
	if r.text.usesWholeRow {
		for _, c := range columns {
			names = addTo(names, c.NameInRules())
		}
	}

	for _, name := range names {
		i := IndexInRules(columns, name)
		if i < 0 {
			i = IndexInRules(columns, in.PresentName(name))
		}

		switch {
		case i >= 0 && in.MayReveal(i):
			return nil, fmt.Errorf("its text uses %s, which has a value that was added from a masked or excluded column, so it "+
				"could reveal that column to the model. Leave it out of the text", name)
		case i >= 0:
			inputs = append(inputs, input{name: name, column: i, typ: table.TypeOf(columns[i].Schema.Schema)})
		case slices.Contains(r.text.required, name):
			return nil, fmt.Errorf("its text uses the column %s, which does not exist or is excluded. Correct the text", name)
		}
	}
	return inputs, nil
}

func indexOfColumn(columns []tablestream.Column, name string) int {
	return slices.IndexFunc(columns, func(c tablestream.Column) bool { return c.Name == name })
}

func (r vectorRule) addColumns(d *tablestream.Definition) error {
	element := connectapi.NewSchema(connectapi.TypeFloat32).Parameter(modelParameter, r.model.ID()).MustBuild()
	schemas := []*connectapi.Schema{
		connectapi.NewArray(element).Name(tablestream.FloatVectorName).
			Parameter(tablestream.DimensionsParameter, strconv.Itoa(r.model.Dimensions)).Optional().MustBuild(),
		connectapi.OptionalStringSchema,
	}

	for i, name := range []string{r.name, r.name + tablestream.DigestSuffix} {
		if indexOfColumn(d.Columns, name) >= 0 {
			return fmt.Errorf("there is a column %s already. Exclude it, or give the vector another name", name)
		}
		column := tablestream.Column{ID: "~" + name, Name: name, Schema: tablestream.Schema{Schema: schemas[i]}, IsBackfilled: true}
		d.Columns = append(d.Columns, column)
	}
	d.Vectors = append(d.Vectors, tablestream.Vector{Model: r.modelName, ModelID: r.model.ID(), Dimensions: r.model.Dimensions})
	return nil
}

// addVectors completes the result of a replicated table. Of merged tables, the first one whose rule has vectors decides.
func (s *Set) addVectors(p *Result, tables []*Table) {
	first := slices.IndexFunc(tables, func(t *Table) bool { return len(s.ruleFor(t.Name).vectors) > 0 })
	if p.Definition == nil || first < 0 {
		return
	}

	t := tables[first]
	vectors, err := s.ruleFor(t.Name).vectors.Bind(p.Definition, VectorInputs{
		PresentName: func(name string) string {
			if i := t.Find(name); i >= 0 {
				return t.Columns[i].Name
			}
			return name
		},
		MayReveal: func(column int) (reveals bool) {
			for i, projection := range p.Projections {
				reveals = reveals || s.MayReveal(tables[i], projection, column)
			}
			return reveals
		},
	})
	if err != nil {
		p.note(fmt.Errorf("table %s: %w", t.Name, err))
		return
	}

	p.Definition.Epoch, p.hidings = Digest(p.Definition.Epoch, vectors.Identity), append(p.hidings, p.Definition.Vectors)
	for _, projection := range p.Projections {
		projection.vectors = vectors
	}
}

// MayReveal reports whether a replicated column is computed from a column of its table that is masked or excluded.
func (s *Set) MayReveal(t *Table, p *Projection, column int) bool {
	computed := p.outputs[column].computed
	return computed != nil && slices.ContainsFunc(computed.inputs, func(in input) bool {
		if in.extracted != nil {
			return in.extracted.hidden != shown
		}
		return s.Hides(t, in.column)
	})
}

// HasVectors reports whether the rows end with vectors, whose texts need the values that an update has not changed.
func (p *Projection) HasVectors() bool { return p.vectors != nil }

// Append appends the vectors' fields to an encoded row, which is dst[start:]. The row has any value in its unavailable columns.
func (v *Vectors) Append(dst []byte, start int, unavailable []int) []byte {
	if v == nil {
		return dst
	}

	in, values := connectapi.NewReader(dst[start:]), make([]connectapi.Value, len(v.schemas))
	for i, schema := range v.schemas {
		values[i] = in.Value(schema)
	}
	for _, vector := range v.vectors {
		dst = vector.textOf(values, unavailable).Append(dst)
	}
	return dst
}

func (v boundVector) textOf(values []connectapi.Value, unavailable []int) tablestream.VectorText {
	row := &evaluator{values: make(map[string]any, len(v.inputs))}
	for _, in := range v.inputs {
		if slices.Contains(unavailable, in.column) {
			return tablestream.VectorText{State: tablestream.TextUnavailable}
		}
		row.values[in.name] = textValueOf(in.typ, values[in.column])
	}

	result, _, err := v.text.program.Eval(row)
	lines := textLines{maxBytes: utf8.UTFMax * v.model.MaxCharacters}
	if err != nil || !lines.add(result) {
		return tablestream.VectorText{State: tablestream.TextFailed}
	}

	text, state := strings.ToValidUTF8(lines.String(), "\uFFFD"), tablestream.TextWhole
	if short := firstCharacters(text, v.model.MaxCharacters); len(short) < len(text) {
		text, state = short, tablestream.TextShortened
	}
	if strings.TrimSpace(text) == "" {
		return tablestream.VectorText{}
	}
	return tablestream.VectorText{State: state, Hash: streamformat.HashText(v.modelID, text), Text: text}
}

// textLines makes the text for the result of an expression. A list gives a line for each element that is not empty. That takes the
// place of CEL's function join, which expressions may not use because its result has no limit.
type textLines struct {
	strings.Builder
	maxBytes int // after which further elements are left out
	elements int
}

// add reports whether a value has a text.
func (l *textLines) add(value ref.Val) bool {
	const maxElements = 1_000_000 // a list may have another one many times
	if list, isList := value.(traits.Lister); isList {
		for elements := list.Iterator(); elements.HasNext() == types.True && l.Len() <= l.maxBytes; {
			if l.elements++; l.elements > maxElements || !l.add(elements.Next()) {
				return false
			}
		}
		return true
	}
	if value == types.NullValue {
		return true
	}

	text, isText := value.ConvertToType(types.StringType).(types.String)
	if text != "" && l.Len() > 0 {
		l.WriteByte('\n')
	}
	l.WriteString(string(text))
	return isText
}

func firstCharacters(text string, count int) string {
	if len(text) <= count {
		return text
	}
	for i := range text {
		if count--; count < 0 {
			return text[:i]
		}
	}
	return text
}

// textValueOf is like valueOf, but knows embedded rows, and has an empty text, list or row in the place of null.
func textValueOf(t *table.Type, value connectapi.Value) ref.Val {
	switch {
	case t.Kind == table.Array:
		var elements []ref.Val
		if !value.IsNull() {
			in := value.Reader()
			for count := in.Block(t.Schema); count > 0; count = in.Block(t.Schema) {
				for range count {
					elements = append(elements, textValueOf(t.Elem, in.Value(t.Elem.Schema)))
				}
			}
		}
		return types.NewRefValList(types.DefaultTypeAdapter, elements)

	case t.Schema.Name() == tablestream.EmbeddedName:
		in, fields := value.Reader(), map[string]any{}
		for i, f := range t.Schema.Fields() {
			var field connectapi.Value
			if !value.IsNull() {
				field = in.Value(f.Schema)
			}
			fields[f.Name] = textValueOf(t.Fields[i].Type, field)
		}
		return types.NewStringInterfaceMap(types.DefaultTypeAdapter, fields)

	case value.IsNull():
		return types.String("")
	}

	result := valueOf(t, value)
	if text, isText := result.(types.String); isText && len(text) > maxInputBytes {
		return text[:maxInputBytes]
	}
	return result
}
