package targetrows

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// Survey describes a table with some columns for a [replica.Adopter].
func Survey(columns []iceberg.NestedField, hasRows bool) replica.Survey {
	found := replica.Survey{HasRows: hasRows}
	for _, c := range columns {
		found.Columns = append(found.Columns, c.Name)
	}
	return found
}

// CheckPrepared returns an error if a step would retype, relax or rename a column of a prepared table. Files are written with the
// types that typeOf returns, so no other type fits.
//
// whyNotKept is called for each column that the pipeline does not write. It returns a predicate such as "is required" if the table
// can't have that column, and otherwise "".
func CheckPrepared(
	s *replica.Step, present []iceberg.NestedField, typeOf func(replica.Column) iceberg.Type, whyNotKept func(iceberg.NestedField) string,
) error {
	if !s.Table.IsPrepared {
		return nil
	}

	var problems []string
	for _, column := range present {
		namesake := slices.IndexFunc(s.Table.Columns, func(c replica.Column) bool { return strings.EqualFold(c.Name, column.Name) })
		switch c, isKnown := successorOf(s, column.Name); {
		case !isKnown && namesake >= 0:
			problems = append(problems, fmt.Sprintf("column %s needs the name %s", column.Name, s.Table.Columns[namesake].Name))
		case !isKnown:
			if why := whyNotKept(column); why != "" {
				problems = append(problems, fmt.Sprintf("column %s %s, but the source lacks it or a rule excludes it", column.Name, why))
			}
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
