package replica

import (
	"github.com/penstockio/penstock/internal/objstore/traffic"
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
)

type (
	// Maintainer is a [Target] whose tables consist of files, which it compacts.
	Maintainer = contract.Maintainer

	// Maintenance describes the files of a table.
	Maintenance = contract.Maintenance

	// Traffic counts the requests of a target to an object store. See [Traits].
	Traffic = traffic.Counter

	// Usage is what a target adds to its [Traffic] for a request.
	Usage = traffic.Usage
)
