// Package scopes tells which rows belong to a [tablestream.Scope], so that a resync can replace only those.
//
// Three sides decide whether a row belongs to a scope. The source selects the rows with SQL, the sink's engine sorts the
// changes by their fields, and a target finds its stored rows in its own way. If they disagreed on a row, the resync would lose
// that row or write it twice.
//
// Unusual times are the danger. A field or a target may have another value for infinity or a zero date: null, 1970-01-01, or the
// nearest time that it can hold. So a scope has either all unusual times or none of them, and its bounds are whole seconds, which
// each target can store. [Fit] widens a scope to that form.
//
// docs/internals/decisions/050-scopes.md has the reasons for the design.
package scopes
