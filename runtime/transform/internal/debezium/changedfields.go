package debezium

import (
	"bytes"
	"cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type changedFieldsConfig struct {
	Changed   string `connect:"header.changed.name" doc:"Header for the names of the fields that have changed."`
	Unchanged string `connect:"header.unchanged.name" doc:"Header for the names of the other fields."`
}

// changedFields is the transform ExtractChangedRecordState.
type changedFields struct {
	changed, unchanged *connectapi.Schema // named as their headers
	shared             sharedHeaders
}

func newChangedFields(cfg changedFieldsConfig) (smt.Transform, error) {
	list := connectapi.NewArray(connectapi.OptionalStringSchema).Optional()
	return &changedFields{changed: list.Name(cfg.Changed).MustBuild(), unchanged: list.Name(cfg.Unchanged).MustBuild()}, nil
}

func (t *changedFields) Apply(r *smt.Record) (bool, error) {
	t.shared.addTo(r)
	if !isEvent(r.Value) {
		return true, nil
	}
	before, beforeErr := smt.Field(r.Value, "before")
	after, afterErr := smt.Field(r.Value, "after")
	if err := cmp.Or(beforeErr, afterErr); err != nil {
		return false, err
	}

	changed, unchanged, err := compareRows(before, after)
	if err != nil {
		return false, err
	}

	oldHeaders := len(r.Headers)
	addNames(r, t.changed, changed)
	addNames(r, t.unchanged, unchanged)
	if after.IsNull() {
		t.shared.keep(r, oldHeaders)
	}
	return true, nil
}

// compareRows returns the names of the fields of two rows. It returns none if one of them is null.
func compareRows(before, after connectapi.Value) (changed, unchanged []string, err error) {
	if before.IsNull() || after.IsNull() {
		return nil, nil, nil
	}

	r := after.Reader()
	for _, f := range after.Schema().Fields() {
		old, err := before.Field(f.Name)
		if err != nil {
			return nil, nil, err
		}

		if v := r.Value(f.Schema); v.IsNull() == old.IsNull() && bytes.Equal(v.Encoded(), old.Encoded()) {
			unchanged = append(unchanged, f.Name)
		} else {
			changed = append(changed, f.Name)
		}
	}
	return changed, unchanged, r.Err()
}

// addNames adds the header after which a schema is named, if it has a name.
func addNames(r *smt.Record, s *connectapi.Schema, names []string) {
	if s.Name() == "" {
		return
	}

	var list []byte
	if len(names) > 0 {
		list = connectapi.AppendBlock(list, len(names))
	}
	for _, name := range names {
		list = connectapi.AppendString(connectapi.AppendNotNull(list), name)
	}
	r.AddHeader(s.Name(), connectapi.NewValue(s, connectapi.AppendEnd(list)))
}
