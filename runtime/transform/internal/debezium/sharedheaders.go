package debezium

import (
	"crypto/sha256"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// sharedHeaders holds the headers that a transform has added to a delete, until its tombstone comes. In Debezium's
// sources both records have one list of headers, and users route by these. In a sink, each record has its own.
type sharedHeaders struct {
	key     [sha256.Size]byte // a hash, since each transform of a chain would keep a copy of a large key
	headers []connectapi.Header
}

// keep is called with a delete, whose headers from the index first on are new.
func (s *sharedHeaders) keep(r *smt.Record, first int) {
	s.headers = nil
	if isInSink := r.Origin.Topic != ""; isInSink || first == len(r.Headers) {
		return
	}

	s.key = sha256.Sum256(r.Key.Encoded())
	for _, h := range r.Headers[first:] {
		s.headers = append(s.headers, connectapi.Header{Name: h.Name, Value: h.Value.Clone()})
	}
}

// addTo is called with each record before anything else. It only changes the tombstone that follows a delete.
func (s *sharedHeaders) addTo(r *smt.Record) {
	if s.headers == nil {
		return
	}

	if r.Value.IsNull() && sha256.Sum256(r.Key.Encoded()) == s.key {
		r.Headers = append(r.Headers, s.headers...)
	}
	s.headers = nil
}
