package apache

import (
	"cmp"
	"errors"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type setSchemaMetadataConfig struct {
	Name    string `connect:"schema.name" doc:"The new name."`
	Version int32  `connect:"schema.version" doc:"The new version."`
	smt.NullConfig
	smt.Charged
}

type setSchemaMetadata struct {
	part    smt.Part
	schemas *smt.Cache[*connectapi.Schema, *connectapi.Schema]
	copier  *smt.Editor // keeps all fields, and replaces their nulls
}

func newSetSchemaMetadata(part smt.Part, cfg setSchemaMetadataConfig) (smt.Transform, error) {
	if cfg.Name == "" && cfg.Version == 0 {
		return nil, errors.New("set schema.name, or a schema.version other than 0")
	}

	schemas := smt.NewCache(cfg.Account, func(s *connectapi.Schema) (*connectapi.Schema, error) {
		return s.Builder().Name(cmp.Or(cfg.Name, s.Name())).Version(cmp.Or(cfg.Version, s.Version())).Build()
	})
	copier := smt.NewEditor(cfg.Account, part, cfg.NullConfig, &replaceField{})
	return &setSchemaMetadata{part: part, schemas: schemas, copier: copier}, nil
}

func (t *setSchemaMetadata) Apply(r *smt.Record) (bool, error) {
	v := t.part.Of(r)
	if v.Schema() == nil {
		if v.IsNull() {
			return true, nil
		}
		return false, errors.New("the value has no schema; use a converter that reads one")
	}

	s, err := t.schemas.Get(v.Schema())
	if err != nil {
		return false, err
	}
	if s.Type() == connectapi.TypeStruct {
		*v, err = t.copier.Change(*v)
	}
	*v = connectapi.NewValue(s, v.Encoded())
	return true, err
}
