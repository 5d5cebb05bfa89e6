package tablescan

import "github.com/penstockio/penstock/connect-api/tablestream"

// Size is an estimate of a table's size. Each number is -1 if it is not known.
type Size struct {
	Rows  int64 `json:"rows"`
	Bytes int64 `json:"bytes"`
}

// SourceChange is something that a task would create or alter in its database.
type SourceChange struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Detail string `json:"detail,omitempty"`
}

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

// SchemaGap is something of the source's schema that a table in a target lacks.
type SchemaGap struct {
	Table tablestream.Name `json:"table"`
	tablestream.Omission

	// IsRefused says that the target could have the object, but that its server has refused it, as for lack of a privilege.
	IsRefused bool `json:"refused,omitempty"`
}
