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

// PreparedChecker is a [Adopter] that can tell a plan what the first load does with a prepared table.
type PreparedChecker interface {
	// CheckPrepared returns the error of [Misfit] if the table does not fit. Otherwise it returns the columns that the
	// pipeline does not write, and whose values the load would lose. It changes nothing.
	CheckPrepared(ctx context.Context, t *Table) (emptied []string, _ error)
}

// InPlaceAdopter is an [Adopter] that changes a prepared table in place, so that the columns which the source does not send keep
// their values.
type InPlaceAdopter interface {
	// BeginDirectLoad is called in the place of Stage, and gives the table the columns that it lacks. The load then fills the
	// table as it would fill a new one. If the table needs a staging table, it changes nothing and returns [errors.ErrUnsupported].
	BeginDirectLoad(ctx context.Context, s *Step) error

	// HasValues reports whether a row has a value in a column that [Adopter.Survey] has named.
	HasValues(ctx context.Context, name Name, column string) (bool, error)

	// EmptyColumn sets such a column to null in all rows.
	EmptyColumn(ctx context.Context, name Name, column string) error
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
