package replica

import (
	"context"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
)

// Adopter is a [Target] in which users can prepare a table with types and constraints of their own. It must keep those in each
// step of a table with [Table.IsPrepared], and return the error of [Misfit] if they do not fit. Stage then also gets the table
// in Step.From.
type Adopter interface {
	// Survey describes a table that exists, and is about to be adopted.
	Survey(ctx context.Context, name Name) (Survey, error)
}

// Survey describes a table that a user may have prepared.
type Survey struct {
	Columns []string
	HasRows bool

	HasConstraints bool // it is prepared whatever its columns are, for a target that can't list those
}

// DefinitionError says why the definition of a prepared table does not fit.
type DefinitionError struct{ problems []string }

func (e DefinitionError) Error() string {
	const maxProblems = 5
	return strings.Join(e.problems[:min(len(e.problems), maxProblems)], "; ")
}

// Misfit returns the error of an [Adopter] for a prepared table whose definition does not fit, or nil if there are no
// problems. Each of those is a clause such as "column id has the type text, and the source has int32".
func Misfit(problems []string) error {
	if len(problems) == 0 {
		return nil
	}
	return table.Reject(DefinitionError{problems})
}
