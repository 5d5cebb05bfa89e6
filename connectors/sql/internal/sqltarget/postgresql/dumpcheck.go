package postgresql

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/stdlib"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/internal/pgdump"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/wholedb"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// A cutover checks its result with pg_dump, which runs within the transaction of the rehearsal.
//
// Two dumps can differ although their schemas are equal. PostgreSQL prints some expressions differently once it has parsed
// its own output, and each version has its own way of printing. So the target's server has the last word on each
// difference: the object is renamed, created again from the source's statements, and dumped. That dump is called the
// reference. It shows what restoring a dump of the source would give, and only a difference from it counts.

// These are kinds of definitions.
const (
	kindACL        = "acl"
	kindComment    = "comment"
	kindConstraint = "constraint"
	kindDefault    = "default"
	kindForeignKey = "fk constraint"
	kindIndex      = "index"
)

// definitions has definitions by their keys.
type definitions map[string]dbobjects.Definition

// dumpCheck compares a database of PostgreSQL with the definitions of its source.
type dumpCheck struct {
	*restorer
	programs pgdump.Programs
	tables   expectations
	isWhole  bool            // the target has schema: database
	isNamed  map[string]bool // the keys of the objects that the cutover lists already

	source    []dbobjects.Definition
	target    definitions
	reference definitions // for those of the source that differ, and that the target's server has accepted
}

// mismatch is a definition that differs. It is that of the source, unless only the target has one.
type mismatch struct {
	dbobjects.Definition
	wholedb.Difference
	isSurplus bool
}

// run adds the differences to a response. It returns the corrections that it has made, for the last step to repeat.
func (c *dumpCheck) run(ctx context.Context, response *dbobjects.Response) (corrections []dbobjects.Object, err error) {
	if c.target, err = c.dump(ctx); err != nil {
		return nil, err
	}
	if err := c.readReferences(ctx); err != nil {
		return nil, err
	}

	if c.isWhole {
		if corrections, err = c.correct(ctx); err != nil {
			return nil, err
		}
	}
	if len(corrections) > 0 {
		if c.target, err = c.dump(ctx); err != nil {
			return nil, err
		}
	}

	c.report(response)
	return corrections, nil
}

// report adds the mismatches to a response. An object or a plain index that a user has added only gets a warning.
func (c *dumpCheck) report(response *dbobjects.Response) {
	isInSource, isListed := map[string]bool{}, map[string]bool{}
	for _, d := range c.source {
		isInSource[d.Subject], isListed[d.Subject] = true, isListed[d.Subject] || c.isRefusedIndex(d)
	}

	var added []string
	for _, m := range c.mismatches() {
		if isListed[m.Subject] {
			continue
		}

		table := c.tables[m.Table]
		if !isInSource[m.Subject] && (table == nil || strings.HasPrefix(m.SQL, "CREATE INDEX ")) {
			added = append(added, m.Subject)
			continue
		}

		response.Gaps = append(response.Gaps, m.Gap(m.Subject))
	}

	if len(added) > 0 {
		response.Warnings = append(response.Warnings, "the source does not have "+strings.Join(slices.Compact(added), ", "))
	}
}

// isRefusedIndex reports whether a definition is that of a missing index, which the cutover lists with the server's reason.
func (c *dumpCheck) isRefusedIndex(d dbobjects.Definition) bool {
	table := c.tables[d.Table]
	if _, exists := c.target[d.Key()]; exists || table == nil {
		return false
	}
	return slices.ContainsFunc(table.RefusedIndexes, func(name string) bool {
		return d.Kind == kindIndex && d.Name == name || d.Kind == kindConstraint && strings.HasSuffix(d.Name, " "+name)
	})
}

// forgetPrepared removes the prepared statements of pg_dump, which outlast a rollback.
const forgetPrepared = `DO $$DECLARE s text; BEGIN
	FOR s IN SELECT name FROM pg_prepared_statements WHERE from_sql LOOP EXECUTE format('DEALLOCATE %I', s); END LOOP; END$$`

// dump returns the definitions that the transaction sees.
func (c *dumpCheck) dump(ctx context.Context) (definitions, error) {
	listed, err := c.list(ctx)
	if err != nil {
		return nil, err
	}

	var entries []pgdump.Entry
	err = c.rehearse(ctx, func() error {
		if err := c.tx.ExecAll(ctx, forgetPrepared); err != nil {
			return err
		}
		return c.tx.Conn.Raw(func(conn any) (err error) {
			entries, err = c.programs.ReadEntries(ctx, conn.(*stdlib.Conn).Conn().PgConn())
			return err
		})
	})

	all := definitions{}
	for _, d := range pgdump.Definitions(listed, entries) {
		all[d.Key()] = d
	}
	return all, err
}

// mismatches returns the source's definitions that differ, in their order, and then those that only the target has.
func (c *dumpCheck) mismatches() (all []mismatch) {
	surplus, isSkipped := maps.Clone(c.target), c.skippedSubjects()
	changedByRules := map[replica.Name]bool{}
	for _, d := range c.source {
		actual, exists := c.target[d.Key()]
		delete(surplus, d.Key())
		if d.Kind == dbobjects.Table && d.SQL == "" {
			changedByRules[d.Table] = true
		}

		isItsOwnReference := exists && c.created[d.Subject] == d.SQL
		isUnused := !c.isWhole && !exists && d.IsShared()
		if isSkipped[d.Subject] || !c.covers(d) || isItsOwnReference || isUnused {
			continue
		}

		found := wholedb.CompareLines(c.linesOf(d), c.linesOf(actual))
		if reference, hasReference := c.reference[d.Key()]; hasReference && !found.IsEmpty() {
			found = wholedb.CompareLines(c.linesOf(reference), c.linesOf(actual))
		}
		if d.Kind == kindACL { // a refused grant is named already
			found.Lacked = nil
		}
		if !found.IsEmpty() {
			all = append(all, mismatch{Definition: d, Difference: found})
		}
	}

	for _, key := range slices.Sorted(maps.Keys(surplus)) {
		d := surplus[key]
		isOwn := strings.Contains(d.Subject, store.OwnPrefix) && d.Kind == kindIndex
		isExpected := isOwn || isSkipped[d.Subject] || changedByRules[d.Table]
		if c.covers(d) && (c.isWhole || d.IsOfSchema) && !isExpected {
			all = append(all, mismatch{d, wholedb.CompareLines(wholedb.Lines{}, c.linesOf(d)), true})
		}
	}
	return all
}

// covers reports whether a definition is compared. Extensions differ by their versions, and prepared tables are the user's.
func (c *dumpCheck) covers(d dbobjects.Definition) bool {
	if d.Table != (replica.Name{}) {
		return c.tables[d.Table] != nil
	}
	return !strings.HasPrefix(d.Subject, dbobjects.Extension+" ") && d.Subject != "schema public"
}

// skippedSubjects returns the keys of the objects that are named already, changed by rules, or created after the rehearsal.
func (c *dumpCheck) skippedSubjects() map[string]bool {
	isSkipped := maps.Clone(c.isNamed)
	for _, d := range c.source {
		hasName := func(name string) bool { return strings.HasSuffix(d.Name, " "+name) }
		table := c.tables[d.Table]
		if d.SQL == "" || d.Kind == kindForeignKey && table != nil && slices.ContainsFunc(table.DeferredKeys, hasName) {
			isSkipped[d.Subject] = true
		}
	}
	return isSkipped
}

const dumpedName = `((?:"[^"]*")+|[a-z_][a-z0-9_$]*)`

var (
	dumpedColumn = regexp.MustCompile(`^    ` + dumpedName + ` `)

	// PostgreSQL 18 makes up a name for each NOT NULL, and prints it if the table or the column was renamed since.
	namedNotNull = regexp.MustCompile(` CONSTRAINT ` + dumpedName + ` NOT NULL`)
)

// linesOf returns a definition without the pipeline's own columns.
func (c *dumpCheck) linesOf(d dbobjects.Definition) (l wholedb.Lines) {
	if d.Kind != dbobjects.Table && d.Kind != kindACL { // here the order of all lines matters
		if d.SQL != "" {
			l.All = []string{lineBreak.ReplaceAllString(strings.TrimSuffix(d.SQL, ";"), " ")}
		}
		return l
	}

	for line := range strings.Lines(namedNotNull.ReplaceAllString(d.SQL, " NOT NULL")) {
		if match := dumpedColumn.FindStringSubmatch(line); match != nil {
			name := dbobjects.Unquote(match[1])
			if table := c.tables[d.Table]; table != nil && slices.Contains(table.OwnColumns, name) {
				continue
			}
			l.Columns = append(l.Columns, name)
		}
		if line = strings.Trim(line, " ,;\n"); line != "" {
			l.All = append(l.All, line)
		}
	}
	return l
}

var lineBreak = regexp.MustCompile(`\n\s*`)

// readReferences reads the references for all mismatches. Tables are created apart from the other objects, since they would
// otherwise mix the new types with the functions of the old ones.
func (c *dumpCheck) readReferences(ctx context.Context) error {
	tables, others := map[replica.Name]bool{}, map[string]bool{}
	for _, m := range c.mismatches() {
		switch {
		case m.IsOfSchema:
			tables[m.Table] = true
		case m.Kind != kindACL && !m.isSurplus:
			others[m.Subject] = true
		}
	}

	c.reference = definitions{}
	if err := c.readReference(ctx, func(d dbobjects.Definition) bool { return d.IsOfSchema && tables[d.Table] }); err != nil {
		return err
	}
	return c.readReference(ctx, func(d dbobjects.Definition) bool { return others[d.Subject] && d.Kind != kindACL })
}

// readReference creates some of the source's definitions in the place of the target's objects, dumps them, and undoes that.
func (c *dumpCheck) readReference(ctx context.Context, isChosen func(dbobjects.Definition) bool) error {
	chosen := slices.DeleteFunc(slices.Clone(c.source), func(d dbobjects.Definition) bool { return d.SQL == "" || !isChosen(d) })
	if len(chosen) == 0 {
		return nil
	}

	return c.rehearse(ctx, func() error {
		if err := c.freeNames(ctx, isChosen); err != nil {
			return err
		}

		accepted := map[string]bool{}
		for _, d := range chosen {
			cause, err := c.tryDumped(ctx, d.SQL)
			if err != nil {
				return err
			}
			accepted[d.Key()] = cause == nil
		}

		dumped, err := c.dump(ctx)
		for key, d := range dumped {
			if accepted[key] {
				c.reference[key] = d
			}
		}
		return err
	})
}

// freeNames renames some of the target's objects. If the server refuses that, it will also refuse their references.
func (c *dumpCheck) freeNames(ctx context.Context, isChosen func(dbobjects.Definition) bool) error {
	listed, err := c.list(ctx)
	if err != nil {
		return err
	}

	for _, o := range listed {
		isPartOfTable := o.Kind == "table constraint" || o.Kind == "default value"
		asDefinition := dbobjects.Definition{Subject: o.Key(), Table: o.Table, IsOfSchema: o.IsOfSchema}
		if o.Address == "" || isPartOfTable || !isChosen(asDefinition) {
			continue
		}
		if _, err := c.try(ctx, "ALTER "+o.Key()+" RENAME TO "+store.NewIndexName()); err != nil {
			return err
		}
	}
	return nil
}
