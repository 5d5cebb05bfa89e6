package captures

import (
	"slices"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// ExplainSwap returns the ALTER TABLE that a shadow copy stands for when it replaces its original, or nil if that is not
// known. If the table needs a resync, it also returns why.
func ExplainSwap(d schema.Dialect, original, shadow *schema.Table) (_ *Alteration, whyResync string) {
	m := original.Migration
	if !m.IsAt(shadow) {
		return nil, "the binlog does not show how its copy was made, or the table was altered meanwhile"
	}

	session := schema.Session{Database: original.ID.Database, SQLMode: m.SQLMode}
	a := &Alteration{Statement: d.Parse(m.Alter, session), Before: original}
	changesValues := a.rewritesAll(shadow)
	for _, now := range shadow.Columns {
		origin := original.Column(a.originOf(now.Name))
		if namesake := original.Column(now.Name); namesake >= 0 && namesake != origin { // a tool may copy by names
			return nil, "a column has got the name of another one"
		}
		if origin >= 0 {
			changesValues = changesValues || !holdsSameValues(original.Columns[origin], now)
		}
	}

	switch {
	case changesValues:
		return a, "that may have changed values"
	case m.HasNewConstraints || slices.ContainsFunc(shadow.Indexes, a.mayRefuseRows):
		return a, "a new unique key, constraint or collation may have dropped rows"
	}
	return a, ""
}

// mayRefuseRows reports whether an index of the altered table is unique, and no earlier index implies that.
func (a *Alteration) mayRefuseRows(index schema.Index) bool {
	isLacking := func(old schema.IndexPart) bool {
		return !slices.ContainsFunc(index.Parts, func(now schema.IndexPart) bool {
			column := a.Before.Column(old.Column)
			isAsLong := now.Prefix == 0 || old.Prefix != 0 && now.Prefix >= old.Prefix
			return isAsLong && column >= 0 && column == a.Before.Column(a.originOf(now.Column))
		})
	}

	return index.IsUnique && !slices.ContainsFunc(a.Before.Indexes, func(old schema.Index) bool {
		return old.IsUnique && !slices.ContainsFunc(old.Parts, isLacking)
	})
}
