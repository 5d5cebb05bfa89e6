package postgresql

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/wholedb"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// No ALTER TABLE changes the order of columns or makes a column inherited, and PostgreSQL allows no rule with RETURNING on a
// table that has ever lost a column. Such a table is rebuilt: it is created again from the source's own statements, and gets
// its rows back in the same transaction. That happens before the views and triggers are created.

// maxRebuiltBytes limits the size of all rebuilt tables, since the application is stopped meanwhile.
const maxRebuiltBytes = 256 << 20

const sizeQuery = `SELECT sum(pg_total_relation_size(id))::bigint
	FROM (SELECT $1::regclass AS id UNION SELECT relid FROM pg_partition_tree($1::regclass)) tree`

// chooseRebuilds returns the rebuilds that may remove the mismatches and the refusals of rules. Parents precede their children.
// It also returns why other tables are not rebuilt.
func (c *dumpCheck) chooseRebuilds(
	ctx context.Context, s *store.Store,
) (rebuilds []dbobjects.Object, obstacles map[replica.Name]string, _ error) {
	isNeeded, obstacles := c.findRebuilds()

	var total int64
	for _, d := range c.source {
		if d.Kind != dbobjects.Table || d.Name != d.Table.Table || !isNeeded[d.Table] || obstacles[d.Table] != "" {
			continue
		}
		table := c.tables[d.Table]
		delete(isNeeded, d.Table)

		var size int64
		if err := c.tx.QueryRowContext(ctx, sizeQuery, s.Quoted(table.Table)).Scan(&size); err != nil {
			return nil, nil, err
		}
		if total+size > maxRebuiltBytes {
			obstacles[d.Table] = fmt.Sprintf("the rebuilt tables would have more than %d MiB", maxRebuiltBytes>>20)
			continue
		}

		total += size
		rebuilds = append(rebuilds, dbobjects.Object{Kind: wholedb.SourcesDefinition, Identity: d.Subject, SQL: c.rebuildSQL(s, table)})
	}
	return rebuilds, obstacles, nil
}

// findRebuilds returns the tables that need a rebuild, and the harm that one would do to some tables.
func (c *dumpCheck) findRebuilds() (isNeeded map[replica.Name]bool, obstacles map[replica.Name]string) {
	isNeeded, obstacles = map[replica.Name]bool{}, map[replica.Name]string{}

	// The target gives each partition the indexes of its table, even if the source has created them ON ONLY that table.
	isAttached := map[string]bool{}
	for _, d := range c.target {
		isAttached[d.Subject] = isAttached[d.Subject] || d.Kind == "index attach"
	}

	for _, m := range c.mismatches() {
		table := c.tables[m.Table]
		if table == nil {
			continue
		}
		if isNeeded[m.Table] = isNeeded[m.Table] || m.IsOfSchema; !isAttached[m.Subject] && c.wouldLose(m, table) {
			obstacles[m.Table] = "that would discard the target's version of " + m.Subject
		}
	}

	isChanged := map[string]bool{} // by a rule or a conversion
	for _, d := range c.source {
		table := c.tables[d.Table]
		isChanged[d.Subject] = d.IsOfSchema && (d.SQL == "" || table == nil || hasChosenColumns(table))
		inheritsChanges := d.Kind == dbobjects.Table && slices.ContainsFunc(d.Needs, func(key string) bool { return isChanged[key] })
		if isChanged[d.Subject] || inheritsChanges {
			obstacles[d.Table] = "the pipeline changes or leaves out a part of it or of its parent"
		}
		isNeeded[d.Table] = isNeeded[d.Table] || d.Kind == dbobjects.Rule && c.isNamed[d.Subject] && table != nil
	}
	return isNeeded, obstacles
}

// hasChosenColumns reports whether a table keeps a column that the source does not have in that form.
func hasChosenColumns(table *fullschema.Expectation) bool {
	return slices.ContainsFunc(table.Table.Columns, func(c replica.Column) bool {
		return c.Role == "" && slices.Contains(table.OwnColumns, c.Name)
	})
}

var dumpedCheck = regexp.MustCompile(`^CONSTRAINT ` + dumpedName + ` `)

// wouldLose reports whether a mismatch is something that a user has added, or a sequence whose value is not known.
func (c *dumpCheck) wouldLose(m mismatch, table *fullschema.Expectation) bool {
	actual, exists := c.target[m.Key()]
	switch {
	case m.Kind == dbobjects.Sequence:
		return !exists || m.isSurplus
	case m.isSurplus:
		return m.Kind != kindDefault && !isPrimaryKey(m.Definition)
	case m.Kind != dbobjects.Table:
		return m.Kind == kindACL
	}

	isAddedColumn := func(name string) bool { return table.Source.Column(name) == nil }
	isAddedCheck := func(line string) bool {
		match := dumpedCheck.FindStringSubmatch(line)
		hasName := func(check tablestream.Check) bool { return check.Name == dbobjects.Unquote(match[1]) }
		return match != nil && !slices.ContainsFunc(table.Source.Checks, hasName)
	}
	return slices.ContainsFunc(c.linesOf(actual).Columns, isAddedColumn) || slices.ContainsFunc(m.Added, isAddedCheck)
}

// refuseIfPlaced is a block that fails if a table is in a publication or a tablespace, since the new table would not be.
const refuseIfPlaced = `BEGIN IF EXISTS (SELECT FROM pg_class c WHERE (c.oid = %[1]s::regclass
	OR c.oid IN (SELECT relid FROM pg_partition_tree(%[1]s))) AND (reltablespace <> 0 OR c.oid IN (SELECT prrelid FROM pg_publication_rel)))
	THEN RAISE 'the table is in a publication or a tablespace'; END IF; END`

// refuseOtherOrder is a block that fails unless a table has a list of columns. A dump puts inherited columns first, even if
// the parent has got them later.
const refuseOtherOrder = `BEGIN IF (SELECT string_agg(attname, ',' ORDER BY attnum) FROM pg_attribute
	WHERE attrelid = %s::regclass AND attnum > 0) <> %s THEN RAISE 'its columns would get another order'; END IF; END`

// rebuildSQL returns the statements that rebuild a table. They fail if anything but a foreign key depends on the table.
func (c *dumpCheck) rebuildSQL(s *store.Store, table *fullschema.Expectation) string {
	const savedRows, savedSequences = "pg_temp." + store.OwnPrefix + "rows", "pg_temp." + store.OwnPrefix + "sequences"
	literal := func(text string) string { return ddl.QuoteText(sqldb.PostgreSQL, text) }

	var all, written []string
	for _, column := range table.Source.Columns {
		all = append(all, column.Name)
		if column.Generated == nil {
			written = append(written, column.Name)
		}
	}
	name, columns := s.Quoted(table.Table), s.ListOf("", written)

	beforeDrop := []string{
		"DO " + literal(fmt.Sprintf(refuseIfPlaced, literal(name))),
		"SET LOCAL row_security = off", // a policy then causes an error instead of hiding rows
		"LOCK TABLE " + name,
		"CREATE TABLE " + savedRows + " AS SELECT " + columns + " FROM " + name,
		"CREATE TABLE " + savedSequences + " (name text, last_value bigint, is_called boolean)",
	}
	var beforeRows, afterRows []string
	isPart, isLinked := map[string]bool{}, map[string]bool{}
	for _, d := range c.source {
		switch {
		case d.Table == table.Source.Table && d.IsOfSchema:
			isPart[d.Subject] = true
		case d.Kind == kindForeignKey && slices.ContainsFunc(d.Needs, func(key string) bool { return isPart[key] }):
			isLinked[d.Subject], beforeDrop = true, append(beforeDrop, dropStatement(d))
		case !isLinked[d.Subject]:
			continue
		}

		if d.Kind == dbobjects.Sequence {
			sequence := strings.TrimPrefix(d.Subject, dbobjects.Sequence+" ")
			beforeDrop = append(beforeDrop, "INSERT INTO "+savedSequences+" SELECT "+literal(sequence)+", last_value, is_called FROM "+sequence)
		}
		switch d.Kind {
		case dbobjects.Table, dbobjects.Sequence:
			beforeRows = append(beforeRows, closed(d.SQL, strings.TrimPrefix(d.Subject, d.Kind+" "))...)
		case "table attach":
			beforeRows = append(beforeRows, d.SQL)
		default:
			afterRows = append(afterRows, d.SQL)
		}
	}

	return strings.Join(slices.Concat(beforeDrop, []string{"DROP TABLE " + name}, beforeRows, []string{
		"DO " + literal(fmt.Sprintf(refuseOtherOrder, literal(name), literal(strings.Join(all, ",")))),
		"INSERT INTO " + name + " (" + columns + ") OVERRIDING SYSTEM VALUE SELECT * FROM " + savedRows,
		"SELECT setval(name::regclass, last_value, is_called) FROM " + savedSequences,
		"DROP TABLE " + savedRows + ", " + savedSequences,
		"SET LOCAL row_security = on",
	}, afterRows, []string{"ANALYZE " + name}), ";\n")
}

// rebuild runs some rebuilds. It returns those that the server has accepted, and gaps for the others.
func (r *restorer) rebuild(
	ctx context.Context, rebuilds []dbobjects.Object,
) (accepted []dbobjects.Object, gaps []tablescan.SchemaGap, _ error) {
	if len(rebuilds) == 0 {
		return nil, nil, nil
	}

	for _, o := range rebuilds {
		if cause, err := r.tryDumped(ctx, o.SQL); err != nil {
			return nil, nil, err
		} else if cause != nil {
			gaps = append(gaps, o.Refusal(serverError(cause).Message))
		} else {
			accepted = append(accepted, o)
		}
	}
	return accepted, gaps, r.readPresent(ctx)
}
