package replica

import "context"

// Spooler is a [Target] that can write new rows ahead of their commit. A load then takes little memory,
// gives large files, and keeps the target busy while more rows are read. It must have atomic writes.
type Spooler interface {
	// OpenSpool returns an empty spool for a table, or nil if that can't have one. Nothing else is done to the table until the
	// spool is committed or closed.
	OpenSpool(ctx context.Context, t *Table) (Spool, error)
}

// Spool holds rows that readers don't see yet.
type Spool interface {
	// Add writes the rows of a batch whose Op is [Append]. If it fails, the caller closes the spool.
	Add(ctx context.Context, b *Batch) error

	// Commit is like [Target.Write] with all batches so far, and is repeated after the same errors. No Add follows it.
	Commit(ctx context.Context, s *Step) error

	// Close discards the rows, unless they may have been committed.
	Close()
}
