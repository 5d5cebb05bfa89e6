package replica

import (
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
)

type (
	// Remover is a [Scanner] that can remove past rows by their keys, while a task writes the table.
	Remover = contract.Remover

	// Removal names some rows of a table.
	Removal = contract.Removal

	// Purger is a [Scanner] that can destroy the values of deleted and replaced rows, which its readers could still find.
	Purger = contract.Purger

	// Rewriter is like a [Remover] for a target whose tables are versions of a set of files.
	Rewriter = contract.Rewriter

	// Selection selects rows in the files of a table.
	Selection = contract.Selection

	// Traces is what a [Rewriter] still has of some rows.
	Traces = contract.Traces
)
