package apache

import (
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/internal/javatext"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type castConfig struct {
	Spec []string `connect:"spec,required" doc:"Pairs such as price:float64, or one type for the whole key or value. The types are int8, int16, int32, int64, float32, float64, boolean and string."`
	smt.NullConfig
	smt.Charged
}

// castFields is the transform Cast for fields.
type castFields struct {
	names   []string
	targets map[string]*connectapi.Schema
}

func newCast(part smt.Part, cfg castConfig) (smt.Transform, error) {
	t := &castFields{targets: map[string]*connectapi.Schema{}}
	for _, spec := range cfg.Spec {
		name, typeName, hasName := strings.Cut(spec, ":")
		if !hasName {
			typeName = spec
		}
		typ, ok := connectapi.ParseType(strings.ToLower(strings.TrimSpace(typeName)))
		if !ok || typ > connectapi.TypeString {
			return nil, smt.Invalid("spec", spec, "the types are int8, int16, int32, int64, float32, float64, boolean and string")
		}

		if !hasName {
			if len(cfg.Spec) > 1 {
				return nil, smt.Invalid("spec", cfg.Spec, "it must be either one type, or pairs such as price:float64")
			}
			return newCastWhole(cfg.Account, part, typ), nil
		}

		name = strings.TrimSpace(name)
		if t.targets[name] == nil {
			t.names = append(t.names, name)
		}
		t.targets[name] = connectapi.NewSchema(typ).MustBuild()
	}
	return smt.NewEditor(cfg.Account, part, cfg.NullConfig, t).Watch("spec", t.names), nil
}

func (t *castFields) PlanStruct(p *smt.Planner) error {
	p.KeepOptional()
	for _, f := range p.Fields() {
		target, ok := t.targets[f.Name]
		if !ok {
			p.Copy(f)
			continue
		}

		cast := castTo(target.Type())
		s, err := castSchema(f.Schema, target.Builder(), cast)
		if err != nil {
			return smt.FieldError(f.Name, err)
		}
		p.Convert(f, s, cast)
	}
	return nil
}

func (t *castFields) EditObject(o *smt.Object) error {
	for _, name := range t.names {
		target := t.targets[name]
		if err := o.Convert(name, target, castTo(target.Type())); err != nil {
			return err
		}
	}
	return nil
}

// newCastWhole returns the transform Cast for whole keys or values.
func newCastWhole(account *budget.Account, part smt.Part, typ connectapi.Type) smt.Transform {
	cast := castTo(typ)
	schemas := smt.NewCache(account, func(from *connectapi.Schema) (*connectapi.Schema, error) {
		to := connectapi.NewSchema(typ)
		if from == nil {
			return to.Build()
		}
		if !javatext.IsTime(from) && !isDecimal(from) { // the name of a logical type would be wrong for the new type
			smt.Basics(from, to)
		}
		return castSchema(from, to, cast)
	})

	return smt.Func(func(r *smt.Record) (bool, error) {
		v := part.Of(r)
		if v.IsNull() {
			return true, nil
		}

		s, err := schemas.Get(v.Schema())
		if err != nil {
			return false, err
		}
		*v, err = smt.Convert(*v, s, cast)
		return true, err
	})
}

// castSchema builds a schema that is optional and has a default if the old one does.
func castSchema(from *connectapi.Schema, to *connectapi.Builder, cast smt.Conversion) (*connectapi.Schema, error) {
	smt.OptionalLike(from, to)
	if !from.HasDefault() {
		return to.Build()
	}

	defaultValue, err := cast([]byte{}, connectapi.NewValue(from, from.EncodedDefault()))
	if err != nil {
		return nil, fmt.Errorf("its default: %w", err)
	}
	return to.BuildWithDefault(defaultValue)
}
