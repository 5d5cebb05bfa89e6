package replica

import (
	"time"

	"github.com/penstockio/penstock/internal/objstore/traffic"
)

// Maintainer is a [Target] whose tables consist of files, which it compacts.
type Maintainer interface {
	// Maintenance returns what the target has last seen of a table, or false if it has seen nothing. It sends no request, and may be
	// called during any other call.
	Maintenance(table Name) (Maintenance, bool)
}

// Maintenance describes the files of a table.
type Maintenance struct {
	DataFiles, DeleteFiles int64

	Rows        int64 // in the data files, including the deleted ones
	DeletedRows int64 // that a query has to skip

	// MaintainedAt is when table maintenance last ended without an error, whether or not it found work. It is zero if that is not
	// known.
	MaintainedAt time.Time
}

// Traffic counts the requests of a target to an object store, see [Traits]. The target calls Add(ctx, Usage) for each request.
// The zero value is ready, and is safe for concurrent use.
type Traffic = traffic.Counter

// Usage is what a target adds to its [Traffic] for a request.
type Usage = traffic.Usage
