package copies

// Key is the setting that makes a pipeline a one-off copy. Only penstock copy sets it.
const Key = "replica.copy"

// These are the values of Key under source.config, which the source gets as Copy in its pollspec.Spec.
const (
	InParallel = "parallel"
	Alone      = "alone" // one reader reads all tables in one transaction

	// WithoutSnapshot is like InParallel, but the readers need no common snapshot if that could limit their number.
	WithoutSnapshot = "no-snapshot"
)

// These are the values of Key in a sink.
const (
	Loads    = "load"   // existing tables keep their rows
	Finishes = "finish" // all tables are loaded, so they are swapped in
)
