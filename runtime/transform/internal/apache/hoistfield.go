package apache

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type hoistFieldConfig struct {
	Field string `connect:"field,required" doc:"Name of the field."`
	smt.Charged
}

type hoistField struct {
	part    smt.Part
	name    string
	schemas *smt.Cache[*connectapi.Schema, *connectapi.Schema]
	buffer  smt.Buffer
}

func newHoistField(part smt.Part, cfg hoistFieldConfig) (smt.Transform, error) {
	if cfg.Field == "" {
		return nil, smt.Empty("field")
	}
	schemas := smt.NewCache(cfg.Account, func(s *connectapi.Schema) (*connectapi.Schema, error) {
		return connectapi.NewStruct("").Field(cfg.Field, s).Build()
	})
	return &hoistField{part: part, name: cfg.Field, schemas: schemas}, nil
}

func (t *hoistField) Apply(r *smt.Record) (bool, error) {
	v := t.part.Of(r)
	if v.Schema() == nil {
		var object smt.Object
		err := object.Set(t.name, *v)
		if err == nil {
			*v, err = object.Value(*v)
		}
		return true, err
	}

	s, err := t.schemas.Get(v.Schema())
	if err != nil {
		return false, err
	}
	data, err := connectapi.AppendNested(t.buffer.Take(), *v)
	*v = connectapi.NewValue(s, t.buffer.Keep(data))
	return true, err
}
