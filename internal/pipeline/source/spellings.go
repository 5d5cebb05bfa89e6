package source

import "github.com/penstockio/penstock/internal/pipeline/source/rules"

// checkSpellings returns an error if one of some tables shows a column that its rule hides in another spelling. A rule with
// a pattern passes the validation as soon as any of its tables has the hidden column.
func (set *Streams) checkSpellings(tables []*rules.Table) error {
	for _, t := range tables {
		// A table without columns may have any. That leaves out the search for similar names, which needs all tables.
		if err := set.rules.CheckSpelling(t, []*rules.Table{{Name: t.Name}}); err != nil {
			return err
		}
	}
	return nil
}
