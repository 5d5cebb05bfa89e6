package apache

import (
	"fmt"
	"slices"
	"sync/atomic"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type valueToKeyConfig struct {
	Fields []string `connect:"fields,required" doc:"Names of the fields, in the order that they get in the key."`
	smt.NullConfig
	smt.Charged
}

type valueToKey struct {
	hasOtherTombstone atomic.Bool // see Bypassed

	cfg     valueToKeyConfig
	schemas *smt.Cache[*connectapi.Schema, *connectapi.Schema]
	buffer  smt.Buffer
}

func newValueToKey(cfg valueToKeyConfig) (smt.Transform, error) {
	t := &valueToKey{cfg: valueToKeyConfig{NullConfig: cfg.NullConfig}}
	for _, name := range cfg.Fields {
		if !slices.Contains(t.cfg.Fields, name) {
			t.cfg.Fields = append(t.cfg.Fields, name)
		}
	}
	t.schemas = smt.NewCache(cfg.Account, t.keySchema)
	return t, nil
}

func (t *valueToKey) keySchema(value *connectapi.Schema) (*connectapi.Schema, error) {
	key := connectapi.NewStruct("")
	for _, name := range t.cfg.Fields {
		f, err := smt.FindField(value, name)
		if err != nil {
			return nil, err
		}
		key.Field(name, f.Schema)
	}
	return key.Build()
}

// Bypassed is called for a record that the predicate keeps from the transform.
func (t *valueToKey) Bypassed(r *smt.Record) {
	if !r.Value.IsNull() || r.Key.IsNull() || t.hasOtherTombstone.Load() {
		return
	}

	s := r.Key.Schema()
	if isPrimitive := s != nil && s.Type() != connectapi.TypeStruct; isPrimitive { // nothing says what it stands for
		return
	}
	isMissing := func(name string) bool {
		field, err := smt.NullConfig{}.Field(r.Key, name)
		return err != nil || field.IsNull()
	}
	hasMore := s != nil && len(s.Fields()) > len(t.cfg.Fields)
	t.hasOtherTombstone.Store(hasMore || slices.ContainsFunc(t.cfg.Fields, isMissing))
}

// LostDeletes returns a warning if tombstones have other keys than rows, and otherwise "". It is safe for concurrent use.
func (t *valueToKey) LostDeletes() string {
	if !t.hasOtherTombstone.Load() {
		return ""
	}
	return "fields gives rows new keys, but a tombstone has passed with its old one, so it has " +
		"deleted another row or none. " + keyAdvice + ", and rebuild the target"
}

const keyAdvice = "For deletes to work, choose the key in the source instead (message.key.columns)"

func (t *valueToKey) Apply(r *smt.Record) (keep bool, err error) {
	switch {
	case r.Value.IsNull():
		err = fmt.Errorf("%w. They keep their old keys then. %s", smt.ErrNull, keyAdvice)
	case r.Value.Schema() == nil:
		r.Key, err = t.keyOfObject(r.Value)
	default:
		r.Key, err = t.keyOfStruct(r.Value)
	}
	return true, err
}

func (t *valueToKey) keyOfStruct(v connectapi.Value) (connectapi.Value, error) {
	s, err := t.schemas.Get(v.Schema())
	if err != nil {
		return v, err
	}

	key := t.buffer.Take()
	for _, name := range t.cfg.Fields {
		field, err := t.cfg.Field(v, name)
		if err != nil {
			return v, err
		}
		if key, err = smt.AppendField(key, field, len(v.Encoded())); err != nil {
			return v, err
		}
	}
	return connectapi.NewValue(s, t.buffer.Keep(key)), nil
}

func (t *valueToKey) keyOfObject(v connectapi.Value) (connectapi.Value, error) {
	object, err := smt.ParseObject(v)
	if err != nil {
		return v, err
	}

	var key smt.Object
	for _, name := range t.cfg.Fields {
		if err := key.Set(name, object.Get(name)); err != nil {
			return v, err
		}
	}
	return key.Value(v)
}
