package transform

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// These limit the parts of a record together. Each part has limits of its own, but there can be millions of headers.
const (
	// MaxHeaderBytes limits the values of all headers, both decoded and encoded.
	MaxHeaderBytes = 64 << 20

	maxRecordSchemas = 2 * connectapi.MaxSchemaSize
)

// These are the errors for a record beyond the limits.
var (
	ErrHeadersTooLong = connectapi.DataError(fmt.Errorf(
		"the headers are longer than %d MiB together; use fewer or shorter ones", MaxHeaderBytes>>20))

	errSchemasTooLarge = connectapi.DataError(fmt.Errorf(
		"the schemas of the key, the value and the headers take more than %d MiB together; use fewer headers with schemas",
		maxRecordSchemas>>20))
)

// Totals adds up the memory of a record's headers while they are decoded, so that it can fail before it has them all.
type Totals struct {
	schemaBytes int
	headerBytes int
	lastSchema  *connectapi.Schema // of the previous header; it is counted once for all that follow with the same
}

// NewTotals returns the totals of a record without its headers.
func NewTotals(r *Record) Totals {
	return Totals{schemaBytes: r.Key.Schema().MemorySize() + r.Value.Schema().MemorySize()}
}

// AddHeader counts the value of a header. It returns an error if the record has become too large.
func (t *Totals) AddHeader(v connectapi.Value) error {
	if t.headerBytes += len(v.Encoded()); t.headerBytes > MaxHeaderBytes {
		return ErrHeadersTooLong
	}
	return t.addSchema(v.Schema())
}

func (t *Totals) addSchema(s *connectapi.Schema) error {
	if s == t.lastSchema {
		return nil
	}

	t.lastSchema = s
	if t.schemaBytes += s.MemorySize(); t.schemaBytes > maxRecordSchemas {
		return errSchemasTooLarge
	}
	return nil
}

// checkSchemas returns an error if the schemas of a record are too large together. Each header that a transform adds
// can keep a schema that no cache has any more.
func checkSchemas(r *Record) error {
	totals := NewTotals(r)
	for i := range r.Headers {
		if err := totals.addSchema(r.Headers[i].Value.Schema()); err != nil {
			return err
		}
	}
	return nil
}
