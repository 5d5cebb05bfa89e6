package replica

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// OwnColumnChecker is a [Target] in which users can add columns of their own to a table.
type OwnColumnChecker interface {
	// LostColumns returns those columns that have values, if a load from s.From to s.Table would lose them. The step has no State.
	// If the load would lose other objects of the user, it returns the error of [Step.LosesObjects].
	LostColumns(ctx context.Context, s *Step) ([]string, error)
}

// OwnColumns returns those of a table's present columns that a user has added, since it has them neither before nor after a step.
// It returns none if the table lacks a column that it should have, which somebody may only have renamed.
func (s *Step) OwnColumns(present []string) (own []string) {
	for _, c := range s.From.Columns {
		if !slices.ContainsFunc(present, c.hasName) {
			return nil
		}
	}

	for _, name := range present {
		hasName := func(c Column) bool { return c.hasName(name) }
		if !slices.ContainsFunc(s.From.Columns, hasName) && !slices.ContainsFunc(s.Table.Columns, hasName) {
			own = append(own, name)
		}
	}
	return own
}

func (c Column) hasName(name string) bool { return strings.EqualFold(c.Name, name) }

// LosesColumns returns the error for a step that would lose the values in a user's own columns.
func (s *Step) LosesColumns(names []string) error {
	return &BlockedError{Err: fmt.Errorf("all its rows have to be written again, which would lose the values in the columns that "+
		"somebody has added in the target: %.500s. Copy those values to another table if you need them, and drop the columns. "+
		"The table then goes on by itself", strings.Join(names, ", "))}
}

// LosesObjects returns the error for a step that would lose something that a user has added to a table, other than a column.
// what names it, and remedy is an imperative sentence without its period.
func (s *Step) LosesObjects(what, remedy string) error {
	return &BlockedError{Err: fmt.Errorf("all its rows have to be written into a new table, which would lose %.500s. %s. "+
		"The table goes on by itself", what, remedy)}
}
