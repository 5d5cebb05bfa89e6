package relational

import (
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// No log says where the rows of a table have come from. So a table is compared with those that it may have copied or
// replaced, and in doubt its values are not sent.

// Resemblance says how a new table relates to an older one.
type Resemblance int

// These are the kinds of resemblance.
const (
	Unrelated   Resemblance = iota
	Copy                    // it may have the older table's values under the same names
	AlteredCopy             // it has all columns but some hidden ones, which it may have under other names
)

// ResemblanceOf compares a new table with the one that the rules are for. It resembles that if it is in the same database
// or schema and has all of its columns, or most of them and a name that contains its name. A few columns more make up for
// the name if only hidden ones are missing.
func (r *ColumnRules) ResemblanceOf(id sourcedb.TableID, columns []string) Resemblance {
	const minSharedWithoutName = 4
	if id == r.id || id.Namespace != r.id.Namespace {
		return Unrelated
	}

	missing := slices.DeleteFunc(slices.Clone(r.columns), func(column string) bool {
		return column == "" || containsName(columns, column)
	})
	shared := len(r.columns) - len(missing)
	hasSimilarName := strings.Contains(strings.ToLower(id.Name), strings.ToLower(r.id.Name))
	isVisible := func(column string) bool { return !r.Hides(column) }

	switch {
	case shared <= len(missing):
		return Unrelated
	case len(missing) == 0:
		return Copy
	case (hasSimilarName || shared >= minSharedWithoutName) && !slices.ContainsFunc(missing, isVisible):
		return AlteredCopy
	case hasSimilarName:
		return Copy
	}
	return Unrelated
}

// HidesMoreWith reports whether a further lineage would hide a column that is sent in clear without it.
func (r *ColumnRules) HidesMoreWith(lineage Lineage) bool {
	merged := r.settings.RulesFor(r.id, r.columns, r.lineage.Merge(lineage))
	return slices.ContainsFunc(r.columns, func(column string) bool { return merged.Hides(column) && !r.Hides(column) })
}

// CheckSuccessor returns an error if the table lacks a hidden column of one that it replaces or copies, and would send
// a new column in clear. That may be the hidden one under another name.
func (r *ColumnRules) CheckSuccessor(earlierColumns []string) error {
	if r.settings.isIndependent(r.id.String()) {
		return nil
	}

	var names, exposed []string
	newlyHidden := 0
	for _, column := range r.columns {
		own := r.lineage.NamesOf(column)
		names = append(names, own...)

		switch {
		case column == "" || slices.ContainsFunc(own, func(name string) bool { return containsName(earlierColumns, name) }):
		case r.Hides(column):
			newlyHidden++
		case !r.isSpelledOut(column):
			exposed = append(exposed, column)
		}
	}

	missing := slices.DeleteFunc(slices.Clone(earlierColumns), func(column string) bool {
		return column == "" || containsName(names, column) || !r.Hides(column)
	})
	if len(missing) <= newlyHidden || len(exposed) == 0 {
		return nil
	}

	key := r.HidingKey(missing[0])
	return connectapi.ConfigError(key, fmt.Errorf("table %s may be a copy or a replacement, and lacks the hidden column %s. It may "+
		"be among these now, which would be sent in clear: %.300s. Make %s hide its new name. If the table does not have "+
		"its values, remove the pattern that is no longer needed, or list the table in %s",
		r.id, strings.Join(missing, ", "), strings.Join(exposed, ", "), key, independentKey))
}
