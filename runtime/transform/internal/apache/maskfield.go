package apache

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/javatext"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type maskFieldConfig struct {
	Fields      []string `connect:"fields,required,selects" doc:"Names of the fields."`
	Replacement string   `connect:"replacement,importance=low" doc:"The new value of strings and numbers. Without it, fields become zero, false or empty."`
	smt.NullConfig
	smt.Charged
}

type maskField struct {
	smt.Logger

	part   smt.Part
	cfg    maskFieldConfig
	editor *smt.Editor
}

func newMaskField(part smt.Part, cfg maskFieldConfig) (smt.Transform, error) {
	t := &maskField{part: part, cfg: cfg}
	t.editor = smt.NewEditor(cfg.Account, part, cfg.NullConfig, t).Watch("fields", cfg.Fields)
	return t, nil
}

// Warning says which fields are not masked, because they are missing.
func (t *maskField) Warning() string { return t.editor.Warning() }

func (t *maskField) Apply(r *smt.Record) (keep bool, err error) {
	v := t.part.Of(r)
	if v.IsNull() {
		return false, smt.ErrNull
	}

	masked, err := t.editor.Change(*v)
	*v = connectapi.NewValue(v.Schema(), masked.Encoded())
	return true, err
}

func (t *maskField) PlanStruct(p *smt.Planner) error {
	if !slices.ContainsFunc(p.Fields(), func(f connectapi.Field) bool { return slices.Contains(t.cfg.Fields, f.Name) }) {
		t.Log(slog.LevelWarn, "nothing is masked in some records: they have none of the fields at their top", "fields", t.cfg.Fields)
	}

	for _, f := range p.Fields() {
		if !slices.Contains(t.cfg.Fields, f.Name) {
			p.Copy(f)
			continue
		}

		mask, err := t.mask(f.Schema) // the error only matters for a value that is not null
		p.Convert(f, f.Schema, func(dst []byte, _ connectapi.Value) ([]byte, error) { return append(dst, mask...), err })
	}
	return nil
}

func (t *maskField) EditObject(o *smt.Object) error {
	for _, name := range t.cfg.Fields {
		mask, err := t.maskOfJSON(o.Get(name))
		if err != nil {
			return smt.FieldError(name, err)
		}
		if err := o.Set(name, mask); err != nil {
			return err
		}
	}
	return nil
}

func (t *maskField) maskOfJSON(v connectapi.Value) (connectapi.Value, error) {
	switch {
	case v.IsNull():
		return v, nil
	case t.cfg.Replacement == "" && v.Encoded()[0] == '{':
		return smt.JSON([]byte("{}")), nil
	case t.cfg.Replacement == "" && v.Encoded()[0] == '[':
		return smt.JSON([]byte("[]")), nil
	}

	typed, err := smt.Typed(v)
	if err != nil {
		return v, err
	}
	mask, err := t.mask(typed.Schema())
	return connectapi.NewValue(typed.Schema(), mask), err
}

// mask returns what replaces the values of a schema, encoded as a whole.
func (t *maskField) mask(s *connectapi.Schema) ([]byte, error) {
	isNumber := (s.Type() <= connectapi.TypeFloat64 && !javatext.IsTime(s)) || isDecimal(s)
	switch {
	case s.Type() == connectapi.TypeString:
		return []byte(t.cfg.Replacement), nil
	case isNumber:
		return numberMask(s, cmp.Or(t.cfg.Replacement, "0"))
	case t.cfg.Replacement != "":
		return nil, fmt.Errorf("only strings and numbers can have a replacement, and this is %s", s)
	case s.Type() == connectapi.TypeBytes, s.Type() == connectapi.TypeStruct:
		return nil, fmt.Errorf("the type %s can't be masked; drop the field with ReplaceField", s.Type())
	}
	return []byte{0}, nil // false, the time 0, and an empty array or map are all encoded like this
}

func numberMask(s *connectapi.Schema, replacement string) ([]byte, error) {
	number, err := connectapi.ParseDecimal(replacement)
	if err != nil {
		return nil, fmt.Errorf("it is a number, but the replacement %s is not", replacement)
	}
	if isDecimal(s) {
		return connectapi.Append(nil, s, number)
	}

	decimal, err := connectapi.Encode(connectapi.NewDecimal(number.Scale).MustBuild(), number)
	if err != nil {
		return nil, err
	}
	return castTo(s.Type())(nil, decimal)
}
