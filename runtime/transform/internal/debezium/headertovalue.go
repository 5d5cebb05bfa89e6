package debezium

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type headerToValueConfig struct {
	Headers   []string `connect:"headers,required" doc:"Names of the headers."`
	Fields    []string `connect:"fields,required" doc:"A field for each header. It may be a path such as source.trace."`
	Operation string   `connect:"operation,required,suggest=move|copy" doc:"Whether the headers are removed or stay."`
	smt.NullConfig
	smt.Charged
}

// maxMovedHeaders limits how often the value is copied for one record.
const maxMovedHeaders = 200

type headerToValue struct {
	cfg   headerToValueConfig
	plans *smt.Cache[assignment, *smt.Plan]
}

// assignment sets one field of a struct, which may be new.
type assignment struct {
	parent *connectapi.Schema
	name   string
	field  *connectapi.Schema
}

// MemorySize implements [smt.Sized].
func (a assignment) MemorySize() int { return a.parent.MemorySize() + a.field.MemorySize() }

// emptyStruct is used for a struct in a path that is not there yet.
var emptyStruct = connectapi.NewValue(connectapi.NewStruct("").Optional().MustBuild(), []byte{})

func newHeaderToValue(cfg headerToValueConfig) (smt.Transform, error) {
	if len(cfg.Fields) != len(cfg.Headers) {
		return nil, smt.Invalid("fields", cfg.Fields, "it must have as many names as the key headers")
	}
	if len(cfg.Fields) > maxMovedHeaders {
		return nil, smt.Invalid("fields", cfg.Fields[0]+",…", fmt.Sprintf("it may have %d names at most", maxMovedHeaders))
	}
	return &headerToValue{cfg: cfg, plans: smt.NewCache(cfg.Account, cfg.plan)}, nil
}

func (c headerToValueConfig) plan(a assignment) (*smt.Plan, error) {
	p := smt.NewPlanner(a.parent, c.NullConfig)
	p.KeepOptional()
	for _, f := range p.Fields() {
		if f.Name == a.name {
			p.Add(a.name, a.field)
		} else {
			p.Copy(f)
		}
	}

	if a.parent.FieldIndex(a.name) < 0 {
		p.Add(a.name, a.field)
	}
	return p.Build()
}

func (t *headerToValue) Apply(r *smt.Record) (keep bool, err error) {
	if r.Value.IsNull() {
		return true, nil
	}
	if r.Value.Schema() == nil {
		return false, errors.New("the value has no schema; use a converter that reads one")
	}

	// A header may occur a million times. The first gives the field its place, and the last its value.
	var isSet [maxMovedHeaders]bool
	for _, header := range r.Headers {
		i := slices.Index(t.cfg.Headers, header.Name)
		if i < 0 || isSet[i] {
			continue
		}

		isSet[i] = true
		last, _ := r.Header(header.Name)
		if r.Value, err = t.set(r.Value, t.cfg.Fields[i], last); err != nil {
			return false, fmt.Errorf("header %s: %w", header.Name, err)
		}
	}

	if t.cfg.Operation == "move" {
		r.DropHeaders(t.cfg.Headers)
	}
	return true, nil
}

// set returns a struct with a value at a path.
func (t *headerToValue) set(parent connectapi.Value, path string, v connectapi.Value) (_ connectapi.Value, err error) {
	name, rest, isNested := strings.Cut(path, ".")
	if isNested {
		child := emptyStruct
		if parent.Schema().FieldIndex(name) >= 0 {
			if child, err = t.cfg.Field(parent, name); err != nil {
				return parent, err
			}
		}
		if v, err = t.set(child, rest, v); err != nil {
			return parent, err
		}
	}

	plan, err := t.plans.Get(assignment{parent: parent.Schema(), name: name, field: v.Schema()})
	if err != nil {
		return parent, err
	}
	return plan.Apply(parent, v.Encoded())
}
