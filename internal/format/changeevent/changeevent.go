// Package changeevent has what sinks need to know about Debezium's change events, which our sources send too: how to
// recognize an envelope, a value that the source has left out, and a column that may have taken over another's name.
package changeevent

import connectapi "github.com/penstockio/penstock/connect-api"

// Envelope has the indexes of the fields of Debezium's envelope. One that is missing has -1.
type Envelope struct{ op, before, after, source int }

// Event has the fields of an envelope. They refer to its memory.
type Event struct {
	Op                    []byte
	Before, After, Source connectapi.Value
}

// EnvelopeOf returns where the fields of an envelope are, or nil if the struct is none. The schema may be inferred.
func EnvelopeOf(value *connectapi.Schema) *Envelope {
	e := Envelope{
		op:     value.FieldIndex("op"),
		before: value.FieldIndex("before"),
		after:  value.FieldIndex("after"),
		source: value.FieldIndex("source"),
	}
	hasOperation := e.op >= 0 && value.Fields()[e.op].Schema.Type() == connectapi.TypeString
	if hasOperation && isStruct(value, "source") && hasRowOrOrigin(value) {
		return &e
	}
	return nil
}

// hasRowOrOrigin reports whether a value with the fields op and source has the rest of Debezium's envelope. Without a
// schema, before and after are missing if they are null, as in a truncation. Then only its source tells.
func hasRowOrOrigin(value *connectapi.Schema) bool {
	source, _ := value.Field("source")
	has := func(name string) bool { return source.Schema.FieldIndex(name) >= 0 }
	return isStruct(value, "before") || isStruct(value, "after") || has("connector") && has("ts_ms") && has("db")
}

func isStruct(s *connectapi.Schema, name string) bool {
	field, ok := s.Field(name)
	return ok && field.Schema.Type() == connectapi.TypeStruct
}

// Read returns the fields of a value that has the schema of the envelope.
func (e *Envelope) Read(value connectapi.Value) (event Event, err error) {
	in := value.Reader()
	for i, f := range value.Schema().Fields()[:max(e.op, e.before, e.after, e.source)+1] {
		switch v := in.Value(f.Schema); i {
		case e.op:
			event.Op = v.Encoded()
		case e.before:
			event.Before = v
		case e.after:
			event.After = v
		case e.source:
			event.Source = v
		}
	}
	return event, in.Err()
}

// IsJSONEnvelope reports whether a JSON object is an envelope with a row in its member after. has reports whether the
// object has a member.
func IsJSONEnvelope(has func(name string) bool) bool {
	return has("op") && has("source") && has("after")
}
