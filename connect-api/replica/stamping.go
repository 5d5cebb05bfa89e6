package replica

// Stamping is what [Target.Sweep] does in a table that has a column with RoleSyncedAt. [Step.Fill] then has a value for
// that column. With the zero value Sweep ignores it, so the target can't have the column in the mode soft_delete.
type Stamping uint8

const (
	// StampsMarkedRows means that Sweep sets the column in the rows that it marks.
	StampsMarkedRows Stamping = iota + 1

	// StampsNulls means that Sweep also sets the column wherever it is null, at once for readers. It is called for a history too,
	// in which it marks nothing.
	StampsNulls
)
