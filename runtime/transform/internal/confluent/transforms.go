package confluent

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

const prefix = "io.confluent.connect.transforms."

// Transforms returns the transform classes.
func Transforms() []smt.Class[smt.Transform] {
	const extractTopicDoc = "Takes the topic from the key, the value, one of their fields, or a header."

	pairs := slices.Concat(
		smt.DefinePair(prefix+"Drop", newDrop, "Sets the key or value to null."),
		smt.DefinePair(prefix+"ExtractTopic", newExtractTopic, extractTopicDoc),
	)
	return append(pairs,
		smt.Define(prefix+"ExtractTopic$Header", newExtractTopicFromHeader, extractTopicDoc),
		smt.Define(prefix+"TombstoneHandler", newTombstoneHandler, "Drops tombstones, or treats them as errors."),
	)
}

type dropConfig struct {
	Behavior string `connect:"schema.behavior,default=nullify,suggest=nullify|retain|validate|force_optional" doc:"Whether the schema is removed, stays, must be optional, or becomes optional."`
	smt.Charged
}

func newDrop(part smt.Part, cfg dropConfig) (smt.Transform, error) {
	schemas := smt.NewCache(cfg.Account, func(s *connectapi.Schema) (*connectapi.Schema, error) {
		switch {
		case s == nil || cfg.Behavior == "nullify":
			return nil, nil
		case cfg.Behavior == "force_optional":
			return s.AsOptional(), nil
		case cfg.Behavior == "validate" && !s.Optional():
			return nil, fmt.Errorf("%s is not optional, which schema.behavior=validate demands", s)
		}
		return s, nil
	})

	return smt.Func(func(r *smt.Record) (bool, error) {
		v := part.Of(r)
		s, err := schemas.Get(v.Schema())
		*v = connectapi.NewValue(s, nil)
		return true, err
	}), nil
}

type extractTopicConfig struct {
	Field      string `connect:"field,default=" doc:"Name of the field or header. Without it, the whole key or value is the topic."`
	SkipsNulls bool   `connect:"skip.missing.or.null,default=false" doc:"Whether a record without that value keeps its topic. Otherwise it is an error."`
}

func newExtractTopic(part smt.Part, cfg extractTopicConfig) (smt.Transform, error) {
	if strings.HasPrefix(cfg.Field, "$") {
		return nil, smt.Invalid("field", cfg.Field, "JSON paths are not supported; ContentBasedRouter reads nested fields")
	}

	return router(func(r *smt.Record) (bool, error) {
		v := *part.Of(r)
		if cfg.Field == "" {
			return true, cfg.setTopic(r, v)
		}
		if s := v.Schema(); s != nil && s.Type() == connectapi.TypeStruct && s.FieldIndex(cfg.Field) < 0 {
			return true, cfg.setTopic(r, connectapi.Value{})
		}

		field, err := smt.Field(v, cfg.Field)
		if err != nil {
			return false, err
		}
		return true, cfg.setTopic(r, field)
	}), nil
}

func newExtractTopicFromHeader(cfg extractTopicConfig) (smt.Transform, error) {
	if cfg.Field == "" {
		return nil, smt.Empty("field")
	}
	return router(func(r *smt.Record) (bool, error) {
		header, _ := r.Header(cfg.Field)
		return true, cfg.setTopic(r, header)
	}), nil
}

// router returns a transform that takes the topic from the record.
func router(route smt.Func) smt.Transform {
	return smt.Shaped{Func: route, Result: smt.Routes(connectapi.SplitTopic)}
}

func (c extractTopicConfig) setTopic(r *smt.Record, v connectapi.Value) error {
	if v.IsNull() {
		if c.SkipsNulls {
			return nil
		}
		return fmt.Errorf("%s is missing or null; with skip.missing.or.null=true such a record keeps its topic",
			cmp.Or(c.Field, "the new topic"))
	}

	if size := len(v.Encoded()); size > smt.MaxTopicBytes { // before it is decoded
		return fmt.Errorf("the new topic has %d bytes, and the limit is %d", size, smt.MaxTopicBytes)
	}
	topic, err := v.AppendText(nil)
	if err != nil {
		return err
	}
	return r.SetTopic(string(topic))
}

type tombstoneHandlerConfig struct {
	Behavior string `connect:"behavior,default=warn,suggest=ignore|warn|fail" doc:"Whether a tombstone is dropped silently, dropped with a warning, or an error."`
}

type tombstoneHandler struct {
	smt.Logger
	behavior string
}

func newTombstoneHandler(cfg tombstoneHandlerConfig) (smt.Transform, error) {
	return &tombstoneHandler{behavior: cfg.Behavior}, nil
}

// Shape implements [smt.Shaper].
func (t *tombstoneHandler) Shape() connectapi.RecordShape {
	return connectapi.RecordShape{MayDrop: true, TombstonesDroppedBy: connectapi.Dropper{Transform: smt.Self}}
}

func (t *tombstoneHandler) Apply(r *smt.Record) (bool, error) {
	switch {
	case !r.Value.IsNull():
		return true, nil
	case t.behavior == "fail":
		return false, errors.New("the record is a tombstone, and behavior is fail")
	case t.behavior == "warn":
		t.Log(slog.LevelWarn, "dropping tombstones", "topic", r.Topic)
	}
	return false, nil
}
