package replica

import "github.com/penstockio/penstock/internal/pipeline/sink/contract"

type (
	// Tagger is a [Target] that keeps the earlier versions of a table, and can give them names.
	Tagger = contract.Tagger

	// TagWarner is a [Tagger] whose tags can have side effects.
	TagWarner = contract.TagWarner

	// Tag is the name of a version.
	Tag = contract.Tag
)

// ErrNoVersion means that a table has not committed at a moment, or no longer has that version.
var ErrNoVersion = contract.ErrNoVersion
