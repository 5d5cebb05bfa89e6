package targetrows

import (
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
)

// Survey describes a table with some columns for a [replica.Adopter].
func Survey(columns []iceberg.NestedField, hasRows bool) replica.Survey {
	found := replica.Survey{HasRows: hasRows}
	for _, c := range columns {
		found.Columns = append(found.Columns, c.Name)
	}
	return found
}

// CheckPrepared returns an error if a step would retype or relax a column of a prepared table, or remove one that the source has
// never had. Files are written with the types that typeOf returns, so no other type fits.
func CheckPrepared(s *replica.Step, present []iceberg.NestedField, typeOf func(replica.Column) iceberg.Type) error {
	if !s.Table.IsPrepared {
		return nil
	}

	var problems []string
	for _, column := range present {
		switch c, isKnown := successorOf(s, column.Name); {
		case !isKnown:
			problems = append(problems, fmt.Sprintf("the source has no column %s", column.Name))
		case c == nil:
		case !rows.HasSameForm(column.Type, typeOf(*c)):
			problems = append(problems, fmt.Sprintf("column %s has the type %s, and needs %s", column.Name, column.Type, typeOf(*c)))
		case column.Required && !c.IsKey:
			problems = append(problems, fmt.Sprintf("column %s is required, and only those of the key can be", column.Name))
		}
	}
	return replica.Misfit(problems)
}

// successorOf returns what a column is after a step, or nil if the source has dropped it. isKnown is false for a column of the user's.
func successorOf(s *replica.Step, name string) (_ *replica.Column, isKnown bool) {
	if s.From != nil {
		for _, a := range s.Alterations() {
			if a.From != nil && a.From.Name == name {
				return a.To, true
			}
		}
	}

	i := slices.IndexFunc(s.Table.Columns, func(c replica.Column) bool { return c.Name == name })
	if i < 0 {
		return nil, false
	}
	return &s.Table.Columns[i], true
}
