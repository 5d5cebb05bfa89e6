package mysql

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/wholedb"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// In MySQL and MariaDB, a cutover checks its tables with SHOW CREATE TABLE. The other objects come from the source's own
// statements. Versions print the same table in different ways, so a table that seems to differ is compared with a
// reference: an empty table that the target's server has created from the source's statement.

// shownName matches a name in the result of SHOW CREATE TABLE, and shownText a string.
const shownName, shownText = "(?:`[^`]*`)+", `'(?:[^'\\]|\\.)*'`

var (
	shownColumn     = regexp.MustCompile(`^` + shownName)
	shownConstraint = regexp.MustCompile(`^CONSTRAINT ` + shownName + ` `)
	shownForeignKey = regexp.MustCompile(`^CONSTRAINT ` + shownName + ` FOREIGN KEY `)
	shownDatabase   = regexp.MustCompile(` REFERENCES ` + shownName + `\.`)

	// The first group of these patterns is a name or a string, which stays as it is.
	shownCollation = regexp.MustCompile(`(` + shownName + `|` + shownText + `)| (?:CHARACTER SET |DEFAULT CHARSET=|COLLATE[ =])\w+`)
	shownNoise     = regexp.MustCompile(`(` + shownName + `|` + shownText + `)|\b_(?:utf8\w*|latin1|ascii)\b| AUTO_INCREMENT=\d+|` +
		` ROW_FORMAT=DYNAMIC| USING BTREE| ON (?:DELETE|UPDATE) (?:RESTRICT|NO ACTION)| ENGINE ?= ?\w+`)
	shownPlacement = regexp.MustCompile(`(` + shownName + `|` + shownText + `)| ENGINE ?= ?\w+| (?:DATA|INDEX) DIRECTORY ?= ?` + shownText)
)

// shownTable is the result of SHOW CREATE TABLE, which has one element on each line.
type shownTable struct {
	elements []string // columns, indexes and constraints
	options  string   // with the partitions
}

func parseShown(sql string) (t shownTable) {
	_, sql, _ = strings.Cut(sql, " (\n  ")
	elements, options, _ := strings.Cut(sql, "\n)")
	return shownTable{strings.Split(elements, ",\n  "), options}
}

// showCheck compares one table with its source.
type showCheck struct {
	objectSteps
	*fullschema.Expectation
	tx *batches.Transaction
}

func (m objectSteps) CheckTables(ctx context.Context, r dbobjects.Request) (response dbobjects.Response, _ error) {
	own, err := m.list()
	if err != nil {
		return response, err
	}
	tables, err := m.full.ExpectationsFor(ctx, own.Current)
	if err != nil {
		return response, err
	}

	var uncompared []string
	var firstCause error
	for _, d := range r.Database.Definitions {
		table := tables[d.Table]
		if table == nil || d.SQL == "" {
			continue
		}

		var ofElements, ofOptions wholedb.Difference
		cause, err := store.Attempt(ctx, m.InTransaction, func(tx *batches.Transaction) (err error) {
			ofElements, ofOptions, err = showCheck{m, table, tx}.compare(ctx, parseShown(d.SQL))
			return err
		})
		if err != nil {
			return response, fmt.Errorf("comparing %s with its source: %w", d.Subject, err)
		} else if cause != nil {
			uncompared, firstCause = append(uncompared, d.Table.String()), cmp.Or(firstCause, cause)
			continue
		}

		if !ofElements.IsLoss() && !slices.ContainsFunc(ofElements.Added, changesBehavior) && len(ofElements.Added) > 0 {
			response.Warnings = append(response.Warnings, "the source does not have "+wholedb.Excerpt(ofElements.Added)+" in "+d.Subject)
		} else if !ofElements.IsEmpty() {
			response.Gaps = append(response.Gaps, ofElements.Gap(d.Subject))
		}
		if !ofOptions.IsEmpty() {
			response.Gaps = append(response.Gaps, ofOptions.Gap(d.Subject))
		}
	}

	const maxWarnings = 20
	response.Warnings = response.Warnings[:min(len(response.Warnings), maxWarnings)]
	if firstCause != nil {
		response.Gaps = append(response.Gaps, wholedb.NotCompared("the tables "+wholedb.Excerpt(uncompared), firstCause))
	}
	return response, nil
}

// changesBehavior reports whether an element of a table is more than a plain index.
func changesBehavior(element string) bool { return !strings.HasPrefix(element, "KEY ") }

func (c showCheck) compare(ctx context.Context, source shownTable) (ofElements, ofOptions wholedb.Difference, err error) {
	// These settings decide how the server prints and reads a table.
	const setUp = "SET @penstock_mode = @@sql_mode, sql_mode = 'ALLOW_INVALID_DATES', sql_quote_show_create = 1"
	if err := c.tx.ExecAll(ctx, setUp); err != nil {
		return ofElements, ofOptions, err
	}
	defer func() { err = cmp.Or(err, c.tx.ExecAll(ctx, "SET sql_mode = @penstock_mode")) }()

	target, err := c.show(ctx, c.Quoted(c.Table))
	if err != nil {
		return ofElements, ofOptions, err
	}

	compareWith := func(t shownTable) {
		ofElements, ofOptions = wholedb.CompareLines(c.linesOf(t), c.linesOf(target)), wholedb.CompareLines(optionsOf(t), optionsOf(target))
	}
	if compareWith(source); !ofElements.IsEmpty() || !ofOptions.IsEmpty() {
		if source, err = c.referenceFor(ctx, source); err != nil {
			return ofElements, ofOptions, err
		}
		compareWith(source)
	}

	err = c.compareCollations(ctx, &ofElements)
	return ofElements, ofOptions, err
}

func (c showCheck) show(ctx context.Context, table string) (shownTable, error) {
	rows, err := sqldb.Texts(ctx, c.tx, "SHOW CREATE TABLE "+table)
	if len(rows) == 0 {
		return shownTable{}, err
	}
	return parseShown(rows[0][1]), err
}

// referenceFor returns a table of the source as the target's server prints it. The names of constraints must be unique in a
// database, so the server names the checks itself, and does not get the foreign keys.
func (c showCheck) referenceFor(ctx context.Context, source shownTable) (shownTable, error) {
	var elements, foreignKeys []string
	for _, element := range source.elements {
		if shownForeignKey.MatchString(element) {
			foreignKeys = append(foreignKeys, element)
		} else {
			elements = append(elements, shownConstraint.ReplaceAllString(element, ""))
		}
	}

	body := "(" + strings.Join(elements, ", ") + ") ENGINE=InnoDB" + shownPlacement.ReplaceAllString(source.options, "$1")
	body = shownCollation.ReplaceAllStringFunc(body, func(clause string) string {
		if collation, isCollation := strings.CutPrefix(clause, " COLLATE"); isCollation {
			return " COLLATE " + c.collationFor(collation[1:])
		}
		return clause
	})

	// The hand-over drops the table if this is interrupted.
	name := c.QuoteTable(c.OwnName("ref", c.Table.Name))
	drop := "DROP TABLE IF EXISTS " + name
	if err := c.tx.ExecAll(ctx, drop, "CREATE TABLE "+name+" "+body); err != nil {
		return source, err
	}

	reference, err := c.show(ctx, name)
	reference.elements = append(reference.elements, foreignKeys...)
	if !slices.ContainsFunc(source.elements, hasGeneratedKey) {
		reference.elements = slices.DeleteFunc(reference.elements, hasGeneratedKey)
	}
	return reference, cmp.Or(err, c.tx.ExecAll(ctx, drop))
}

// hasGeneratedKey reports whether an element has the column that sql_generate_invisible_primary_key adds.
func hasGeneratedKey(element string) bool { return strings.Contains(element, "`my_row_id`") }

// linesOf returns the elements of a table without the pipeline's own columns and their indexes.
func (c showCheck) linesOf(t shownTable) (l wholedb.Lines) {
	for _, element := range t.elements {
		if shownForeignKey.MatchString(element) {
			element = shownDatabase.ReplaceAllString(element, " REFERENCES ")
		} else {
			element = shownConstraint.ReplaceAllString(element, "")
		}

		isUsed := func(column string) bool { return strings.Contains(element, quote(column)) }
		if slices.ContainsFunc(c.OwnColumns, isUsed) || strings.Contains(element, "`"+store.OwnPrefix) {
			continue
		}

		if name := shownColumn.FindString(element); name != "" {
			l.Columns = append(l.Columns, dbobjects.Unquote(name))
		}
		l.All = append(l.All, withoutNoise(element))
	}
	return l
}

func optionsOf(t shownTable) (l wholedb.Lines) {
	for line := range strings.Lines(t.options) {
		if line = withoutNoise(line); line != "" {
			l.All = append(l.All, line)
		}
	}
	return l
}

// withoutNoise removes what a server prints only if a statement has spelled it out, and what other steps take care of.
func withoutNoise(sql string) string {
	return strings.TrimSpace(shownNoise.ReplaceAllString(shownCollation.ReplaceAllString(sql, "$1"), "$1"))
}

// compareCollations adds the columns with other collations to a difference. SHOW CREATE TABLE does not always tell them.
func (c showCheck) compareCollations(ctx context.Context, d *wholedb.Difference) error {
	const query = "SELECT column_name, collation_name FROM information_schema.columns WHERE collation_name <> '' AND " + isTable
	rows, err := sqldb.Texts(ctx, c.tx, query, c.Table.Name.Namespace, c.Table.Name.Table)
	for _, row := range rows {
		source := c.Source.Column(row[0])
		if source == nil || source.Collation == "" || slices.Contains(c.OwnColumns, row[0]) {
			continue
		}
		if c.collationFor(source.Collation) != row[1] {
			d.Lacked = append(d.Lacked, quote(row[0])+" COLLATE "+source.Collation)
			d.Added = append(d.Added, quote(row[0])+" COLLATE "+row[1])
		}
	}
	return err
}
