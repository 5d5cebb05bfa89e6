package sourcedb

// Job is a table that a snapshot has yet to read, or to finish.
type Job struct {
	Table        TableID `json:"table"`
	TableNumber  uint32  `json:"number,omitempty"`        // stays when the table is renamed; 0 if it is not known
	SignalID     string  `json:"signal,omitempty"`        // empty: the job belongs to the first snapshot
	Condition    string  `json:"condition,omitempty"`     // limits the rows, in the language of the database
	SurrogateKey string  `json:"surrogate_key,omitempty"` // the column to order by, in place of the key

	// The rows up to the bound After were sent. Order describes the columns that the bound refers to. If they change,
	// the job starts again.
	After Bound  `json:"after,omitempty"`
	Order string `json:"order,omitempty"`
	Rows  int64  `json:"rows,omitempty"`

	WasCut bool `json:"cut,omitempty"` // a chunk was interrupted after some of its rows were sent

	// Replaces makes a consistent snapshot send a truncation before the first row, so that sinks lose the rows that are gone.
	Replaces bool `json:"replaces,omitempty"`

	Load Load `json:"load,omitzero"`
}

// HasBegun reports whether some rows are known to have been sent.
func (j *Job) HasBegun() bool {
	return j.After != nil || j.WasCut
}

// IsAutomatic reports whether the job belongs to the first snapshot or to a new table, and not to a user's signal.
func (j *Job) IsAutomatic() bool {
	return j.SignalID == "" || j.SignalID == NewTableSignal
}

// These are the SignalIDs of the jobs for which no user has sent a signal.
const (
	NewTableSignal     = "new-table"
	SchemaChangeSignal = "schema-change" // DDL has given the older rows other values
)

// UseOrder sets the order in which the table is read. It discards progress that was made in another order.
func (j *Job) UseOrder(order string) {
	if j.Order != order {
		j.Order, j.After, j.Rows = order, nil, 0
	}
}

// IsSame reports whether two jobs read the same rows.
func (j *Job) IsSame(other Job) bool {
	return j.Table == other.Table && j.Condition == other.Condition
}

// Load is what a [Job] has if it belongs to the load of a table stream. Only the engine uses it.
type Load struct {
	Topic   string   `json:"topic"`
	Targets []string `json:"targets,omitempty"` // empty: all
	Reason  string   `json:"reason,omitempty"`

	// These are set when it begins.
	Generation int64  `json:"generation,omitempty"`
	Definition string `json:"definition,omitempty"` // its digest
}
