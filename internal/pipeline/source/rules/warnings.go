package rules

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// CodeNeverEqual is the code of the condition which says that an expression compares values that can never be equal.
const CodeNeverEqual = "never-equal"

// ShownWarnings are the warnings about rules that a status has.
type ShownWarnings []connectapi.Condition

// Show replaces the warnings in a status.
func (shown *ShownWarnings) Show(status *connectapi.Status, warnings []connectapi.Condition) {
	warnings = warnings[:min(len(warnings), connectapi.MaxConditions/2)] // the status needs room for others
	if slices.EqualFunc(*shown, warnings, func(a, b connectapi.Condition) bool { return a.Message == b.Message }) {
		return
	}

	for _, c := range *shown {
		status.Clear(c.Code, c.Subject)
	}
	for _, c := range warnings {
		status.Set(c)
	}
	*shown = warnings
}
