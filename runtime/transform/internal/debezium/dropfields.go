package debezium

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type dropFieldsConfig struct {
	DropHeader    string `connect:"drop.fields.header.name,importance=low" doc:"Header with the names of fields to drop, as ExtractChangedRecordState writes it."`
	DropsFromKey  bool   `connect:"drop.fields.from.key,default=false,importance=low" doc:"Whether they are dropped from the key, too."`
	KeepsRequired bool   `connect:"drop.fields.keep.schema.compatible,default=true,importance=low" doc:"Whether only optional fields are dropped."`
	smt.Charged
}

// fieldDropper is the part of ExtractNewRecordState that drops the fields which a header lists.
type fieldDropper struct {
	cfg   dropFieldsConfig
	plans *smt.Cache[dropping, *smt.Plan]
}

type dropping struct {
	part    smt.Part // key and value can't share a plan, which has one buffer
	schema  *connectapi.Schema
	dropped string // a byte for each field: 1 if it is dropped
}

// MemorySize implements [smt.Sized].
func (d dropping) MemorySize() int { return d.schema.MemorySize() + len(d.dropped) }

// newFieldDropper returns nil if no header is configured.
func newFieldDropper(cfg dropFieldsConfig, nulls smt.NullConfig) *fieldDropper {
	if cfg.DropHeader == "" {
		return nil
	}
	plan := func(d dropping) (*smt.Plan, error) { return d.plan(nulls) }
	return &fieldDropper{cfg: cfg, plans: smt.NewCache(cfg.Account, plan)}
}

func (d dropping) plan(nulls smt.NullConfig) (*smt.Plan, error) {
	p := smt.NewPlanner(d.schema, nulls)
	for i, f := range p.Fields() {
		if d.dropped[i] == 0 {
			p.Copy(f)
		}
	}
	return p.Build()
}

func (d *fieldDropper) drop(r *smt.Record) error {
	header, _ := r.Header(d.cfg.DropHeader)
	if header.IsNull() {
		return nil
	}
	names, err := namesIn(header)
	if err != nil {
		return fmt.Errorf("header %s is no list of names: %w", d.cfg.DropHeader, err)
	}

	if d.cfg.DropsFromKey {
		if err := d.dropFrom(r, smt.Key, names); err != nil {
			return err
		}
	}
	return d.dropFrom(r, smt.Value, names)
}

// namesIn reads an array of strings. In a sink, the header converter may have left it as text.
func namesIn(header connectapi.Value) (names []string, err error) {
	text := header.Encoded()
	if s := header.Schema(); s != nil && s.Type() == connectapi.TypeArray {
		if text, err = (jsonvalue.Format{}).Append(nil, header); err != nil {
			return nil, err
		}
	}
	if err := jsonvalue.CheckValues(text); err != nil {
		return nil, err
	}
	err = json.Unmarshal(text, &names)
	return names, err
}

func (d *fieldDropper) dropFrom(r *smt.Record, part smt.Part, names []string) error {
	v := part.Of(r)
	if v.IsNull() {
		return nil
	}
	if v.Schema() == nil {
		return errors.New("drop.fields.header.name needs keys and values with schemas")
	}

	dropped := make([]byte, len(v.Schema().Fields()))
	for _, name := range names {
		if f, ok := v.Schema().Field(name); ok && (f.Schema.Optional() || !d.cfg.KeepsRequired) {
			dropped[f.Index] = 1
		}
	}
	if !slices.Contains(dropped, 1) {
		return nil
	}

	plan, err := d.plans.Get(dropping{part: part, schema: v.Schema(), dropped: string(dropped)})
	if err != nil {
		return err
	}
	*v, err = plan.Apply(*v)
	return err
}
