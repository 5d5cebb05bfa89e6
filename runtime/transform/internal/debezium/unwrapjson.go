package debezium

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// jsonEvent is the [eventReader] for an event without a schema, as a sink reads it with schemas.enable=false.
type jsonEvent struct {
	transform *unwrap
	value     connectapi.Value
	members   smt.Object
}

// applyToJSON unwraps a value without a schema if it looks like a change event. Debezium's class would let it pass.
func (t *unwrap) applyToJSON(r *smt.Record) (bool, error) {
	if !smt.IsObject(r.Value) {
		return true, nil
	}
	members, err := smt.ParseObject(r.Value)
	if err != nil {
		return false, err
	}

	before, hasBefore := members.Lookup("before")
	after, hasAfter := members.Lookup("after")
	hasRows := hasBefore || hasAfter
	if !hasRows || members.Get("op").IsNull() || members.Get("source").IsNull() {
		return true, nil
	}
	if !hasBefore && after.IsNull() && string(members.Get("op").Encoded()) == `"`+opDelete+`"` {
		return false, errNoBefore
	}
	return t.applyToEvent(r, &jsonEvent{transform: t, value: r.Value, members: members}, before, after)
}

func (e *jsonEvent) lookup(r reference) (connectapi.Value, bool) {
	v, isFound := e.find(r)
	r.search.Note(isFound)
	return v, isFound
}

func (e *jsonEvent) find(r reference) (connectapi.Value, bool) {
	parent, hasParent := e.members.Lookup(r.parent)
	if hasParent && parent.IsNull() {
		return parent, true
	}
	if v, ok := smt.LookupMember(parent, r.field); ok {
		return v, true
	}
	return e.members.Lookup(r.field)
}

func (e *jsonEvent) addHeaders(r *smt.Record) error {
	for _, header := range e.transform.headers {
		if v, ok := e.lookup(header); ok {
			r.AddHeader(header.name, v)
		}
	}
	return nil
}

func (e *jsonEvent) widen(row, deleted connectapi.Value) (connectapi.Value, error) {
	hasDeletedField := e.transform.onDelete == rewriteDelete
	if !hasDeletedField && len(e.transform.fields) == 0 {
		return row, nil
	}
	object, err := smt.ParseObject(row)
	if err != nil {
		return row, err
	}

	if hasDeletedField {
		if err := object.Set(deletedField, deleted); err != nil {
			return row, err
		}
	}
	for _, field := range e.transform.fields {
		if v, ok := e.lookup(field); ok {
			if err := object.Set(field.name, v); err != nil {
				return row, err
			}
		}
	}
	return object.Value(e.value)
}
