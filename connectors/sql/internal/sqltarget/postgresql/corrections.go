package postgresql

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/wholedb"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// correct gives the tables the source's own constraints and indexes where those differ. It returns the
// corrections that the server has accepted. Each can be repeated.
func (c *dumpCheck) correct(ctx context.Context) (corrections []dbobjects.Object, _ error) {
	var surplus, others []mismatch
	for _, m := range c.mismatches() {
		if m.isSurplus {
			surplus = append(surplus, m)
		} else {
			others = append(others, m)
		}
	}

	for _, m := range append(surplus, others...) { // a table can have only one primary key
		sql := c.correctionFor(m)
		if sql == "" {
			continue
		}

		if cause, err := c.try(ctx, sql); err != nil {
			return nil, err
		} else if cause == nil {
			corrections = append(corrections, dbobjects.Object{Kind: wholedb.SourcesDefinition, Identity: m.Subject, SQL: sql})
		}
	}
	return corrections, nil
}

// correctionFor returns the statements that remove a mismatch, or "". Of all that only the target has, it removes only the
// primary key by which the pipeline has found the rows.
func (c *dumpCheck) correctionFor(m mismatch) string {
	drop := dropStatement(m.Definition)
	if drop == "" || !m.IsOfSchema || m.isSurplus && !isPrimaryKey(m.Definition) {
		return ""
	}
	if hasIndex := m.Kind == kindConstraint || m.Kind == kindIndex; hasIndex && c.tables[m.Table].Source.Partitioning != nil {
		return "" // a dump puts such an index together from those of the partitions
	}

	statements, recreated := []string{drop}, []string{m.Subject}
	if !m.isSurplus {
		statements = append(statements, m.SQL)
	}
	for _, key := range slices.Sorted(maps.Keys(c.target)) {
		if d := c.target[key]; d.Kind == kindForeignKey && slices.Contains(d.Needs, m.Subject) {
			statements = slices.Concat([]string{dropStatement(d)}, statements, []string{d.SQL})
			recreated = append(recreated, d.Subject)
		}
	}
	for _, d := range c.source {
		if d.Kind == kindComment && slices.Contains(recreated, d.Subject) {
			statements = append(statements, d.SQL)
		}
	}
	return strings.Join(statements, "\n")
}

func isPrimaryKey(d dbobjects.Definition) bool {
	return d.Kind == kindConstraint && strings.Contains(d.SQL, " PRIMARY KEY (")
}

var addedConstraint = regexp.MustCompile(`^ALTER TABLE (?:ONLY )?(` + dumpedName + `\.` + dumpedName + `)\n +ADD CONSTRAINT ` + dumpedName + ` `)

// dropStatement returns the statement that removes a constraint or an index, or "" for any other definition.
func dropStatement(d dbobjects.Definition) string {
	if match := addedConstraint.FindStringSubmatch(d.SQL); match != nil {
		return "ALTER TABLE " + match[1] + " DROP CONSTRAINT IF EXISTS " + match[4] + ";"
	}
	if d.Kind == kindIndex {
		return "DROP INDEX IF EXISTS " + strings.TrimPrefix(d.Subject, kindIndex+" ") + ";"
	}
	return ""
}
