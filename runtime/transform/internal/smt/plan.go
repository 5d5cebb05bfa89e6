package smt

import (
	"cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Conversion appends what a value becomes, encoded as a whole. The value has a schema and is not null.
type Conversion func(dst []byte, v connectapi.Value) ([]byte, error)

// Plan turns the structs of one schema into those of another, in one pass over their bytes.
type Plan struct {
	from, to *connectapi.Schema
	steps    []step

	result, converted Buffer
}

type action int

const (
	copyFields action = iota
	skipFields
	convertField
	addField
)

type step struct {
	action     action
	first, end int // the indexes of the fields that are read

	// The rest is for convertField and addField.
	target  connectapi.Field
	convert Conversion // nil: the value stays as it is
	nulls   NullConfig
}

// Planner makes a [Plan]. Each call adds a field to the new struct. The fields of the old one must be named in their
// order, and those that are not named are dropped.
type Planner struct {
	// NullConfig applies to the fields that are named from now on.
	NullConfig

	// Schema builds the new schema. It begins as [Basics] of the old one.
	Schema *connectapi.Builder

	from  *connectapi.Schema
	steps []step
	next  int // the index of the first field that no step reads
}

// NewPlanner returns a planner for the structs of a schema.
func NewPlanner(from *connectapi.Schema, nulls NullConfig) *Planner {
	return &Planner{NullConfig: nulls, Schema: Basics(from, connectapi.NewStruct("")), from: from}
}

// Fields returns the fields of the old struct.
func (p *Planner) Fields() []connectapi.Field { return p.from.Fields() }

// KeepOptional makes the new struct optional if the old one is.
func (p *Planner) KeepOptional() { OptionalLike(p.from, p.Schema) }

// Copy keeps fields. The caller may have changed their names.
func (p *Planner) Copy(fields ...connectapi.Field) {
	for _, f := range fields {
		if p.ReplacesNulls && f.Schema.Optional() && f.Schema.HasDefault() {
			p.Convert(f, f.Schema, nil)
			continue
		}

		p.advanceTo(f)
		p.Schema.Field(f.Name, f.Schema)
		if last := len(p.steps) - 1; last >= 0 && p.steps[last].action == copyFields {
			p.steps[last].end++
		} else {
			p.steps = append(p.steps, step{action: copyFields, first: f.Index, end: f.Index + 1})
		}
	}
}

// Convert keeps a field with another value and schema. Null is not converted.
func (p *Planner) Convert(f connectapi.Field, to *connectapi.Schema, convert Conversion) {
	p.advanceTo(f)
	p.Schema.Field(f.Name, to)
	p.steps = append(p.steps, step{
		action:  convertField,
		first:   f.Index,
		target:  connectapi.Field{Name: f.Name, Schema: to},
		convert: convert,
		nulls:   p.NullConfig,
	})
}

// Add adds a field whose value is given to [Plan.Apply].
func (p *Planner) Add(name string, s *connectapi.Schema) {
	p.Schema.Field(name, s)
	p.steps = append(p.steps, step{action: addField, target: connectapi.Field{Name: name, Schema: s}})
}

// advanceTo drops the fields before the one that is read next.
func (p *Planner) advanceTo(f connectapi.Field) {
	if f.Index > p.next {
		p.steps = append(p.steps, step{action: skipFields, first: p.next, end: f.Index})
	}
	p.next = f.Index + 1
}

// Build returns the plan.
func (p *Planner) Build() (*Plan, error) {
	if err := RequireStruct(p.from); err != nil {
		return nil, err
	}
	to, err := p.Schema.Build()
	if err != nil {
		return nil, err
	}
	return &Plan{from: p.from, to: to, steps: p.steps}, nil
}

// MemorySize implements [Sized]. The plan may be nil. The old schema is left out, since it is the plan's key in a cache.
func (p *Plan) MemorySize() int {
	if p == nil {
		return 0
	}
	return p.to.MemorySize() + 2*maxKeptBuffer
}

// Apply returns the new struct, which is valid until the next call. added has the values of the added fields, each
// encoded as a whole. A struct that is null stays null.
func (p *Plan) Apply(v connectapi.Value, added ...[]byte) (connectapi.Value, error) {
	isSameBytes := len(p.steps) == 1 && p.copiesRest(&p.steps[0])
	if isSameBytes || v.IsNull() {
		return connectapi.NewValue(p.to, v.Encoded()), nil
	}

	data, err := p.append(p.result.Take(), v, added)
	return connectapi.NewValue(p.to, p.result.Keep(data)), err
}

// Append is the [Conversion] of a plan that adds no fields.
func (p *Plan) Append(dst []byte, v connectapi.Value) ([]byte, error) {
	return p.append(dst, v, nil)
}

// copiesRest reports whether a step copies up to the end of the struct, so that its fields need not be looked at.
func (p *Plan) copiesRest(s *step) bool {
	return s.action == copyFields && s.end == len(p.from.Fields())
}

func (p *Plan) append(dst []byte, v connectapi.Value, added [][]byte) (_ []byte, err error) {
	from := len(v.Encoded())
	for _, field := range added { // they may all be the same part of the record
		from = max(from, len(field))
	}

	r := v.Reader()
	for i := range p.steps {
		switch s := &p.steps[i]; s.action {
		case copyFields:
			fields := r.Rest()
			if !p.copiesRest(s) {
				r.SkipFields(p.from, s.first, s.end)
				fields = fields[:len(fields)-r.Len()]
			}
			dst = append(dst, fields...)

		case skipFields:
			r.SkipFields(p.from, s.first, s.end)

		case convertField:
			dst, err = p.appendConverted(dst, s, r.Value(p.from.Fields()[s.first].Schema), from)

		case addField:
			dst, err = AppendField(dst, connectapi.NewValue(s.target.Schema, added[0]), from)
			added = added[1:]
		}

		if err != nil {
			return nil, FieldError(p.steps[i].target.Name, cmp.Or(r.Err(), err))
		}
	}
	return dst, r.Err()
}

func (p *Plan) appendConverted(dst []byte, s *step, v connectapi.Value, from int) ([]byte, error) {
	if v.IsNull() {
		v = s.nulls.Replace(v)
	}

	data := v.Encoded()
	if data != nil && s.convert != nil {
		converted, err := s.convert(p.converted.Take(), v)
		if err != nil {
			return nil, err
		}
		data = p.converted.Keep(converted)
	}
	return AppendField(dst, connectapi.NewValue(s.target.Schema, data), from)
}
