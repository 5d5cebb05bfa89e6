package replica

import (
	"context"
	"errors"
	"time"
)

// Tagger is a [Target] that keeps the earlier versions of a table, and can give them names. It notes [Step.Moment]
// with the version that the step commits. The methods are called in a session, for as many tables at once as
// [Traits.Concurrency] allows.
type Tagger interface {
	Target

	// Tags returns the moments of a table's tags, by their names. A tag that somebody else has made may have none.
	Tags(ctx context.Context, table Name) (map[string]string, error)

	// SetTag tags the version of a moment, or returns [ErrNoVersion].
	SetTag(ctx context.Context, table Name, tag Tag) error

	// RemoveTag removes a tag, if the table has it.
	RemoveTag(ctx context.Context, table Name, tag string) error

	// TagWarning returns what a user should know who tags a table and others in its catalog, or "".
	TagWarning(ctx context.Context, table Name) (string, error)
}

// Tag is the name of a version.
type Tag struct {
	Name   string
	Moment string
	Keep   time.Duration // after which table maintenance removes the tag
}

// ErrNoVersion means that a table has not committed at a moment, or no longer has that version.
var ErrNoVersion = errors.New("the table has no version of that moment")
