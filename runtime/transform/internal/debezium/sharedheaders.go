package debezium

import (
	"bytes"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// sharedHeaders holds the headers that a transform has added to a delete, until its tombstone comes. In Debezium's
// sources both records have one list of headers, and users route by these. In a sink, each record has its own.
type sharedHeaders struct {
	key     []byte
	headers []connectapi.Header
}

// keep is called with a delete, whose headers from the index first on are new.
func (s *sharedHeaders) keep(r *smt.Record, first int) {
	s.headers = nil
	if isInSink := r.Origin.Topic != ""; isInSink {
		return
	}

	s.key = append(s.key[:0], r.Key.Encoded()...)
	for _, h := range r.Headers[first:] {
		s.headers = append(s.headers, connectapi.Header{Name: h.Name, Value: h.Value.Clone()})
	}
}

// addTo is called with each record before anything else. It only changes the tombstone that follows a delete.
func (s *sharedHeaders) addTo(r *smt.Record) {
	if s.headers == nil {
		return
	}

	if r.Value.IsNull() && bytes.Equal(r.Key.Encoded(), s.key) {
		r.Headers = append(r.Headers, s.headers...)
	}
	s.headers = nil
}
