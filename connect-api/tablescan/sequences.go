package tablescan

import (
	"context"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// OpSequences asks the task of a source for the present values of its sequences. The session needs no table.
const OpSequences Op = "sequences"

// Sequence is the state of the sequence or the auto-increment counter from which a column gets its values. A sequence that
// several columns use is listed for each of them.
type Sequence struct {
	Table  tablestream.Name `json:"table"` // as in its table stream
	Column string           `json:"column"`
	Name   tablestream.Name `json:"name,omitzero"` // of a sequence in PostgreSQL

	// These are decimal numbers, since a counter of MySQL may not fit into an int64.
	Last string `json:"last,omitempty"` // that the sequence has returned; empty if that is not known
	Next string `json:"next"`
}

// Sequences returns the sequences and counters of all tables. It returns none unless the source sends the full schema.
func (c Client) Sequences(ctx context.Context) ([]Sequence, error) {
	result, err := c.do(ctx, Request{Op: OpSequences}, nil)
	return result.Sequences, err
}
