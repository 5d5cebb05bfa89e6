package table

import (
	"cmp"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// maxCachedSchemas bounds each cache that goes by schemas. Records without a schema can have any number of them.
const maxCachedSchemas = 1024

// replaced is a value that was replaced.
type replaced struct {
	*excess
	path   string // of its field
	isNull bool
}

// replacer rewrites the values of changes so that they are within limits.
type replacer struct {
	plans map[planKey]*replacePlan
}

type planKey struct {
	schema *connectapi.Schema
	column string
	limits Limits
}

// replacePlan is the same for all values of a schema, so that sinks see the same schemas again.
type replacePlan struct {
	typ     *Type
	relaxed *connectapi.Schema // is optional wherever a value can become null
}

// fit replaces the values of a change that an error is about, and returns those of its row, or of its key if it has no row. It
// returns none if the change can't be helped.
func (r *replacer) fit(c *Change, e *UnfitError) []replaced {
	row, inRow := r.rewrite(c.Row, e)
	before, inBefore := r.rewrite(c.Before, e)
	key, inKey := r.rewrite(c.Key, e)

	if e.KeepsKey {
		key, inKey = c.Key, nil
	}
	if slices.ContainsFunc(inKey, func(v replaced) bool { return v.isNull }) { // I3
		return nil
	}

	c.Row, c.Before, c.Key = row, before, key
	switch {
	case inRow != nil:
		return inRow
	case inKey != nil:
		return inKey
	}
	return inBefore
}

// rewrite returns a value that is within the limits, and what was replaced in it.
func (r *replacer) rewrite(v connectapi.Value, e *UnfitError) (connectapi.Value, []replaced) {
	if v.IsNull() || v.Schema() == nil {
		return v, nil
	}
	plan := r.planFor(planKey{v.Schema(), e.Column, e.Limits})

	w := rewriter{limits: e.Limits, column: e.Column}
	rewritten := w.value("", plan.typ, v.Schema(), v)
	if w.needsOptional {
		w = rewriter{limits: e.Limits, column: e.Column}
		rewritten = w.value("", plan.typ, plan.relaxed, v)
	}

	if w.err != nil || w.needsOptional || w.replaced == nil {
		return v, nil
	}
	return rewritten, w.replaced
}

func (r *replacer) planFor(key planKey) *replacePlan {
	if plan := r.plans[key]; plan != nil {
		return plan
	}
	if r.plans == nil || len(r.plans) >= maxCachedSchemas {
		r.plans = map[planKey]*replacePlan{}
	}

	plan := &replacePlan{typ: TypeOf(key.schema)}
	plan.relaxed = relax(plan.typ, key.limits, key.column)
	r.plans[key] = plan
	return plan
}

// relax returns a schema that is optional wherever a value can become null. If column is not empty, only that field changes.
func relax(t *Type, limits Limits, column string) *connectapi.Schema {
	var builder *connectapi.Builder
	switch {
	case !t.Contains(limits.mayNull):
		return t.Schema
	case t.Kind == Array:
		builder = connectapi.NewArray(relax(t.Elem, limits, ""))
	case t.Kind == Map:
		builder = connectapi.NewMap(t.Key.Schema, relax(t.Elem, limits, ""))
	case t.Kind == Struct:
		builder = connectapi.NewStruct("")
		for _, f := range t.Fields {
			if column != "" && f.Name != column {
				builder.Field(f.Name, f.Type.Schema)
			} else {
				builder.Field(f.Name, relax(f.Type, limits, ""))
			}
		}
	default:
		return t.Schema.AsOptional()
	}

	builder.Name(t.Schema.Name()).Version(t.Schema.Version()).Doc(t.Schema.Doc())
	for _, p := range t.Schema.Parameters() {
		builder.Parameter(p.Key, p.Value)
	}
	if t.Schema.Optional() {
		builder.Optional()
	}

	relaxed, err := builder.Build()
	if err != nil { // it has passed a limit of schemas, so the record fails
		return t.Schema
	}
	return relaxed
}

// rewriter encodes one value again.
type rewriter struct {
	limits Limits
	column string

	replaced      []replaced
	needsOptional bool // a required value has become null
	err           error
}

// value returns a value with the schema out, which differs from its own at most in what is optional.
func (w *rewriter) value(path string, t *Type, out *connectapi.Schema, v connectapi.Value) connectapi.Value {
	switch {
	case v.IsNull():
		return connectapi.NewValue(out, nil)
	case t.Kind == Struct:
		return connectapi.NewValue(out, w.appendStruct([]byte{}, path, t, out, v))
	case t.Kind == Array, t.Kind == Map:
		return connectapi.NewValue(out, w.appendElements(nil, path, t, out, v))
	}

	how, encoded := w.limits.replacement(t, v)
	if how == nil {
		return connectapi.NewValue(out, v.Encoded())
	}

	found := replaced{how, cmp.Or(path, w.column, "value"), encoded == nil}
	if !slices.Contains(w.replaced, found) {
		w.replaced = append(w.replaced, found)
	}
	w.needsOptional = w.needsOptional || found.isNull && !out.Optional()
	return connectapi.NewValue(out, encoded)
}

func (w *rewriter) appendStruct(dst []byte, path string, t *Type, out *connectapi.Schema, v connectapi.Value) []byte {
	in := v.Reader()
	for i, f := range t.Fields {
		switch field := in.Value(f.Type.Schema); {
		case path != "":
			dst = w.append(dst, w.value(path+"."+f.Name, f.Type, out.Fields()[i].Schema, field))
		case w.column == "" || w.column == f.Name:
			dst = w.append(dst, w.value(f.Name, f.Type, out.Fields()[i].Schema, field))
		default:
			dst = w.append(dst, field)
		}
	}

	w.err = cmp.Or(in.Err(), w.err)
	return dst
}

func (w *rewriter) appendElements(dst []byte, path string, t *Type, out *connectapi.Schema, v connectapi.Value) []byte {
	in := v.Reader()
	for count := in.Block(t.Schema); count > 0; count = in.Block(t.Schema) {
		dst = connectapi.AppendBlock(dst, count)
		for range count {
			if t.Kind == Map {
				dst = w.append(dst, w.value(path, t.Key, out.Keys(), in.Value(t.Key.Schema)))
			}
			dst = w.append(dst, w.value(path, t.Elem, out.Elem(), in.Value(t.Elem.Schema)))
		}
	}

	w.err = cmp.Or(in.Err(), w.err)
	return connectapi.AppendEnd(dst)
}

func (w *rewriter) append(dst []byte, v connectapi.Value) []byte {
	dst, err := connectapi.AppendNested(dst, v)
	w.err = cmp.Or(w.err, err)
	return dst
}

// AreExceededBy reports whether a value of a type, or one within it, is beyond the limits.
func (l Limits) AreExceededBy(t *Type, v connectapi.Value) bool {
	if v.IsNull() {
		return false
	}
	if t.Kind != Struct && t.Kind != Array && t.Kind != Map {
		how, _ := l.replacement(t, v)
		return how != nil
	}

	w := rewriter{limits: l}
	w.value("", t, t.Schema, v)
	return w.replaced != nil
}
