package smt

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/budget"
)

// Edit is a change to the fields of values.
type Edit interface {
	// PlanStruct describes the change for values with a schema.
	PlanStruct(p *Planner) error

	// EditObject changes a value without a schema.
	EditObject(o *Object) error
}

// Editor is the transform that applies an [Edit] to a part of records. It leaves null as it is.
type Editor struct {
	part    Part
	edit    Edit
	plans   *Cache[*connectapi.Schema, *Plan]
	watch   *fieldWatch // may be nil
	account *budget.Account
}

// NewEditor returns the editor for an edit.
func NewEditor(account *budget.Account, part Part, nulls NullConfig, edit Edit) *Editor {
	e := &Editor{part: part, edit: edit, account: account}
	e.plans = NewCache(account, func(s *connectapi.Schema) (*Plan, error) {
		e.watch.seeStruct(s)
		p := NewPlanner(s, nulls)
		if err := edit.PlanStruct(p); err != nil {
			return nil, err
		}
		return p.Build()
	})
	return e
}

// Apply implements [Transform].
func (e *Editor) Apply(r *Record) (keep bool, err error) {
	if v := e.part.Of(r); !v.IsNull() {
		*v, err = e.Change(*v)
	}
	return true, err
}

// Change returns the changed value. A null that has a schema gets the new schema.
func (e *Editor) Change(v connectapi.Value) (connectapi.Value, error) {
	if v.Schema() != nil {
		plan, err := e.plans.Get(v.Schema())
		if err != nil {
			return v, err
		}
		return plan.Apply(v)
	}
	if v.IsNull() {
		return v, nil
	}

	object, err := ParseObject(v)
	if err != nil {
		return v, err
	}
	e.watch.seeObject(object)
	if err := e.edit.EditObject(&object); err != nil {
		return v, err
	}
	return object.Value(v)
}
