// Package conditionid tells whether two reports are of the same condition. Plugins, runners and the status topic have to agree
// on that, since a stored condition is replaced by the next report with its identity.
package conditionid

import (
	"slices"
	"strings"
	"unicode"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// These codes do not tell what a condition is, so its message is part of its identity.
const (
	Unclassified = "unclassified" // the condition has no code of its own, or a malformed one

	// A condition that was stored as text has one of these if only its advice is known.
	NeedsRebuild         = "needs-rebuild"
	NeedsSnapshotRebuild = "needs-rebuild-from-snapshot"
)

// ID is the same for two reports of one condition.
type ID struct {
	Code    string
	Subject connectapi.Subject
	Text    string // without numbers; only if the code does not tell what the condition is
}

// Of returns the identity of a condition.
func Of(c connectapi.Condition) ID {
	id := ID{Code: c.Code, Subject: c.Subject}
	if c.Code == Unclassified || c.Code == NeedsRebuild || c.Code == NeedsSnapshotRebuild {
		id.Text = WithoutNumbers(c.Message)
	}
	return id
}

// WithoutNumbers removes the words that consist of digits, since messages count things.
func WithoutNumbers(text string) string {
	isNumber := func(word string) bool { return strings.TrimFunc(word, unicode.IsDigit) == "" }
	return strings.Join(slices.DeleteFunc(strings.Fields(text), isNumber), " ")
}
