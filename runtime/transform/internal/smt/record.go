package smt

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Record is a record on its way between a connector and a topic.
type Record struct {
	Topic     string
	Partition int32 // connectapi.NoPartition: the key decides
	Millis    int64 // since 1970, or connectapi.NoTime
	Key       connectapi.Value
	Value     connectapi.Value
	Headers   []connectapi.Header
	Origin    connectapi.Origin // where a sink has read it; zero for a source

	// PlainTimes is for transforms only. A chain empties it before each record.
	PlainTimes []PlainTime
}

// PlainTime is a Date, a Time or a Timestamp that a transform has put into a value without a schema. There it is only a
// number, and a later transform would not know its unit.
type PlainTime struct {
	Field string // empty for the whole key or value
	Value connectapi.Value
}

// Header returns the last header with a name.
func (r *Record) Header(name string) (connectapi.Value, bool) {
	for _, h := range slices.Backward(r.Headers) {
		if h.Name == name {
			return h.Value, true
		}
	}
	return connectapi.Value{}, false
}

// AddHeader adds a header after the others.
func (r *Record) AddHeader(name string, v connectapi.Value) {
	r.Headers = append(r.Headers, connectapi.Header{Name: name, Value: v})
}

// ClearHeaders removes all headers. It keeps their slice for the next record, but not the memory of their values.
func (r *Record) ClearHeaders() {
	if len(r.Headers) > 0 {
		clear(r.Headers)
		r.Headers = r.Headers[:0]
	}
}

// DropHeaders removes all headers that have one of the names.
func (r *Record) DropHeaders(names []string) {
	r.Headers = slices.DeleteFunc(r.Headers, func(h connectapi.Header) bool { return slices.Contains(names, h.Name) })
}

// Part is the part of a record on which a transform works.
type Part int

// The parts, as the names of classes end.
const (
	Key Part = iota
	Value
)

// Of returns the part of a record.
func (p Part) Of(r *Record) *connectapi.Value {
	if p == Key {
		return &r.Key
	}
	return &r.Value
}

// Transform changes records.
type Transform interface {
	// Apply changes a record, or drops it by returning false. After an error, neither keep nor the record mean anything.
	Apply(r *Record) (keep bool, err error)
}

// Func is a transform that is only a function.
type Func func(r *Record) (keep bool, err error)

// Apply calls the function.
func (f Func) Apply(r *Record) (bool, error) { return f(r) }

// Predicate reports whether a transform applies to a record.
type Predicate func(r *Record) (bool, error)
