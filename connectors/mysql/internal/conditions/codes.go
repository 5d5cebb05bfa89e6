package conditions

// These are the codes of the conditions that only this source reports.
const (
	CascadeMissed       = "cascade-missed"
	DefinitionDiffers   = "definition-differs"
	GeneratedNotFetched = "generated-not-fetched"
	InvalidDate         = "invalid-date"
	InvalidText         = "invalid-text"
	RowsNotLogged       = "rows-not-logged"
	UnsignedOverflow    = "unsigned-overflow"
)

// These are the counters of problems.
const (
	SkippedEvents   = "skipped_events"
	ReplacedValues  = "replaced_values"
	UnloggedChanges = "unlogged_changes"
)
