package table

import (
	"errors"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// Fitter copies the values of one column into rows, and replaces those that are beyond its limits. It is for writers that encode
// their own rows; others return an [UnfitError].
type Fitter struct {
	// Schema is that of the copies. It has no default, and allows null unless the column is part of a key.
	Schema *connectapi.Schema

	typ       *Type
	limits    Limits
	isLimited bool
	isRelaxed bool // parts of its values may be optional only in Schema, so all are encoded again
	names     UnfitError
}

// NewFitter returns a fitter for values of a type. The names are for its conditions.
func (l Limits) NewFitter(table, column string, t *Type, isKey bool) (*Fitter, error) {
	builder := relax(t, l, "").Builder().Optional()
	if isKey {
		builder.Required()
	}

	schema, err := builder.BuildWithDefault(nil)
	names := UnfitError{Table: table, Column: column}
	if isKey && !l.OnlyShowsYears {
		names.Advice = "The column is part of the key, so rows whose keys differ only in such values become one row"
	}
	f := &Fitter{Schema: wire.Share(schema), typ: t, limits: l, isLimited: t.Contains(l.concerns), names: names}
	f.isRelaxed = (t.Kind == Array || t.Kind == Map || t.Kind == Struct) && t.Contains(l.mayNull)
	return f, err
}

// Append appends a value as a field of a struct. It returns a condition for each kind of replacement that it has made.
func (f *Fitter) Append(dst []byte, v connectapi.Value) ([]byte, []connectapi.Condition, error) {
	var conditions []connectapi.Condition
	if f.isRelaxed || f.isLimited && f.limits.AreExceededBy(f.typ, v) {
		w := rewriter{limits: f.limits, column: f.names.Column}
		if v = w.value(f.names.Column, f.typ, f.Schema, v); w.err != nil {
			return dst, nil, w.err
		}
		for _, r := range w.replaced {
			if r.excess != otherEncoding {
				conditions = append(conditions, f.names.condition(r))
			}
		}
	}

	if v.IsNull() && !f.Schema.Optional() {
		return dst, nil, errors.New("it is part of the key, and a row has null in it, or a value that the target can't hold")
	}
	dst, err := connectapi.AppendNested(dst, connectapi.NewValue(f.Schema, v.Encoded()))
	return dst, conditions, err
}

// Changes reports whether the target stores another value in the place of one, or none.
func (f *Fitter) Changes(v connectapi.Value) bool {
	if !f.isLimited {
		return false
	}

	w := rewriter{limits: f.limits}
	w.value("", f.typ, f.Schema, v)
	return slices.ContainsFunc(w.replaced, func(r replaced) bool { return r.excess != otherEncoding && r.excess != hiddenDate })
}

// IsLimited reports whether there are values that the fitter does not simply copy.
func (f *Fitter) IsLimited() bool { return f.isLimited || f.isRelaxed }

// Holds reports whether [Fitter.Append] copies a value as it is, and returns no condition.
func (f *Fitter) Holds(v connectapi.Value) bool {
	return v.IsNull() || !f.isRelaxed && !f.limits.AreExceededBy(f.typ, connectapi.NewValue(f.typ.Schema, v.Encoded()))
}

// HoldsAnInterval reports whether the fitter holds each integer, decimal or time that lies between two which it holds.
func (f *Fitter) HoldsAnInterval() bool {
	return !f.limits.RoundsJSONNumbers && f.typ.Unit != time.Nanosecond
}
