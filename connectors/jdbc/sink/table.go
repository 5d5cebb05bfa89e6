package sink

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/cells"
)

// knownTable is what a task knows about a table.
type knownTable struct {
	name        sqldb.TableName
	description *sqldb.Table // nil: the table does not exist
	columns     map[string]*cells.Column
	shapes      map[string]*shape
	whole       *shape // without columns, as for a truncation
	allowsCopy  bool   // in PostgreSQL
	allowsMerge bool   // in PostgreSQL
	isLinked    bool   // a change may affect other rows, as through a foreign key or a trigger
	maxRowBytes int    // that the server accepts; 0: there is no limit

	unaskedUpserts int    // so many more statements do not ask whether their keys are new
	checkedVersion string // at which it was last found to be as the task knows it; see versionOf
}

// shape is a list of columns of a table. Changes with the same shape and verb can be in one statement.
type shape struct {
	table    *knownTable
	columns  []*cells.Column // those of the key are first
	keyCount int
	keyShape *shape // with only the columns of the key

	isBinary bool   // its cells have PostgreSQL's binary format
	binary   *shape // the same columns in that format, once it was needed
}

func (s *shape) binaryShape() *shape {
	if s.binary == nil {
		s.binary = &shape{table: s.table, columns: s.columns, keyCount: s.keyCount, keyShape: s.keyShape, isBinary: true}
	}
	return s.binary
}

// columnOf returns the column for one of the fields, or nil. It stays the same when the table gets more columns. Its name may have
// another case, unless the database tells the two apart and the field can get a column of its own.
func (t *task) columnOf(target *knownTable, f cells.Field, fields []cells.Field) *cells.Column {
	c := target.description.Column(f.Name)
	if c == nil {
		return nil
	}

	heedsCase := t.db.Dialect == sqldb.PostgreSQL || t.db.Dialect == sqldb.Oracle
	if c.Name != f.Name && heedsCase && t.settings.quotes && t.settings.Evolves && !f.IsKey {
		var names []string
		for _, other := range fields {
			names = append(names, other.Name)
		}
		if table.MatchColumn(f.Name, names, slices.Collect(maps.Keys(target.columns))) < 0 {
			return nil
		}
	}
	return target.columns[c.Name]
}

// shapeOf returns the same shape whenever it gets the same columns.
func (t *knownTable) shapeOf(columns []*cells.Column, keys int) *shape {
	id := strconv.Itoa(keys) + "\x00" + strings.Join(namesOf(columns), "\x00")
	s, ok := t.shapes[id]
	if !ok {
		s = &shape{table: t, columns: slices.Clone(columns), keyCount: keys}
		t.shapes[id] = s
		s.keyShape = t.shapeOf(columns[:keys], keys)
	}
	return s
}

func namesOf(columns []*cells.Column) (names []string) {
	for _, c := range columns {
		names = append(names, c.Name)
	}
	return names
}

// tableOf returns the table of an event.
func (t *task) tableOf(ctx context.Context, e *event) (*knownTable, error) {
	if target, ok := t.tableOfTopic[e.Record.Topic]; ok {
		return target, nil
	}

	text, err := t.settings.tableText(e.Record.Topic, e.Source)
	if err != nil {
		return nil, table.Reject(err)
	}
	name, err := t.settings.tableName(t.db.Dialect, text)
	if err == nil && isTooLong(t.db.Dialect, name) {
		name, err = t.shorten(ctx, name)
	}
	if err != nil {
		return nil, err
	}

	target, ok := t.tables[name]
	if !ok {
		target = &knownTable{name: name, columns: map[string]*cells.Column{}, shapes: map[string]*shape{}}
		target.whole = target.shapeOf(nil, 0)
		if err := t.describe(ctx, target); err != nil {
			return nil, err
		}
		t.tables[name] = target
		t.cachedBytes += 500 + 200*len(target.columns)
	}
	if !t.settings.needsSource(e.Record.Topic) {
		t.tableOfTopic[e.Record.Topic] = target
	}
	return target, nil
}

// describe reads what the database says about a table now.
func (t *task) describe(ctx context.Context, target *knownTable) error {
	t.abandonStream()

	description, err := t.db.Describe(ctx, t.db, target.name)
	if err != nil {
		return err
	}
	if err := t.settings.checkTable(target.name, description); err != nil || description == nil {
		return err
	}

	// A layout leaves out a null that has no column, and there may be one now.
	maps.DeleteFunc(t.layouts, func(key layoutKey, _ *layout) bool { return key.table == target })
	target.description = description
	for _, c := range description.Columns {
		if target.columns[c.Name] == nil {
			target.columns[c.Name] = cells.NewColumn(t.db.Dialect, c)
		}
	}
	if err := t.describeOrder(ctx, target); err != nil {
		return err
	}
	if err := t.describeLosses(ctx, target); err != nil {
		return err
	}

	switch d := t.db.Dialect; {
	case d == sqldb.PostgreSQL:
		if err := t.warnOfSilentLosses(ctx, target); err != nil {
			return err
		}
		row := t.db.QueryRowContext(ctx, shortcutsQuery, d.QuoteTable(target.name))
		return row.Scan(&target.allowsCopy, &target.allowsMerge)
	case d == sqldb.SQLite:
		return t.warnOfConflictClauses(ctx, target)
	case d.IsMySQL(): // it closes the connection after a larger row, which would look like an outage
		return t.db.QueryRowContext(ctx, "SELECT @@max_allowed_packet - 1024").Scan(&target.maxRowBytes)
	}
	return nil
}

// checkTable returns an error if a table, which is nil if it does not exist, can't be used.
func (s *settings) checkTable(name sqldb.TableName, description *sqldb.Table) error {
	switch {
	case description == nil && !s.Creates:
		return connectapi.ConfigErrorf("auto.create",
			"table %s does not exist, or the user may not see it. Create it, or set auto.create=true", name)
	case description != nil && s.isExactlyOnce && !description.HasTransactions:
		if description.IsView {
			return connectapi.ConfigErrorf("delivery.guarantee",
				"exactly_once needs transactions, and nothing tells whether the table behind view %s has them. Write to that table", name)
		}
		return withoutTransactionsError(name)
	}
	return nil
}

func withoutTransactionsError(name sqldb.TableName) error {
	return connectapi.ConfigErrorf("delivery.guarantee",
		"exactly_once needs transactions, which the engine of table %s does not have. Alter it to ENGINE=InnoDB", name)
}

// checkUnchanged returns errOutdated if somebody else has altered one of the tables in the batch.
func (t *task) checkUnchanged(ctx context.Context, q sqldb.Querier) error {
	for _, target := range t.batch.tables() {
		version, err := t.versionOf(ctx, q, target)
		if err != nil {
			return err
		}
		if version != "" && version == target.checkedVersion {
			continue
		}

		now, err := t.db.Describe(ctx, q, target.name)
		if err != nil {
			return err
		}

		// A column keeps what it was when it was first seen, so the description alone does not tell.
		isAltered := func(c sqldb.Column) bool { return target.columns[c.Name].Column != c }
		if !reflect.DeepEqual(now, target.description) || now != nil && slices.ContainsFunc(now.Columns, isAltered) {
			return errOutdated
		}
		target.checkedVersion = version
	}
	return nil
}

// versionQuery lists the transactions that have last written a table's rows in the catalog of PostgreSQL.
const versionQuery = `
SELECT concat(id, ARRAY(SELECT xmin FROM pg_attribute WHERE attrelid = id AND attnum > 0),
	ARRAY(SELECT xmin FROM pg_index WHERE indrelid = id))
FROM (SELECT (SELECT to_regclass($1))::oid AS id) AS t`

// versionOf returns a text that changes when the columns or the indexes of a table do, or "" if the database has none.
// It costs a fraction of a description.
func (t *task) versionOf(ctx context.Context, q sqldb.Querier, target *knownTable) (version string, err error) {
	if t.db.Dialect == sqldb.PostgreSQL {
		err = q.QueryRowContext(ctx, versionQuery, t.db.Dialect.QuoteTable(target.name)).Scan(&version)
	}
	return version, err
}

// prepareTable creates a table, or adds columns, so that it has the fields.
func (t *task) prepareTable(ctx context.Context, target *knownTable, fields []cells.Field, e *event) error {
	fields = slices.DeleteFunc(slices.Clone(fields), func(f cells.Field) bool { return f.Kind == table.Untyped })
	if target.description == nil {
		if len(fields) == 0 {
			return table.Reject(errNoFields)
		}
		collation, err := keyCollation(ctx, t.db)
		if err != nil {
			return err
		}
		isDone := func() bool { return target.description != nil }
		if err := t.alter(ctx, target, createTable(t.db, target.name, fields, collation), isDone); err != nil {
			return err
		}
	}

	for _, f := range fields {
		isDone := func() bool { return t.columnOf(target, f, fields) != nil }
		switch {
		case isDone() || f.IsKey || e.verb == remove:
			continue
		case !t.settings.Evolves:
			return table.Reject(fmt.Errorf("table %s has no column for the field %q. Add it, set auto.evolve=true, "+
				"or leave the field out with field.exclude.list", target.name, f.Name))
		}

		t.checkNewColumn(ctx, target, e, f)
		if err := t.alter(ctx, target, addColumn(t.db, target.name, f), isDone); err != nil {
			return err
		}
		if !f.Schema.Optional() && t.columnOf(target, f, fields).IsNullable {
			t.Host.Log().Warn("the column of a required field allows null, since older rows have no value for it",
				"table", target.name.String(), "column", f.Name)
		}
	}
	return nil
}

// allowNull lets a column allow null, as its field does now. In MySQL that repeats the whole definition, so it is only done for a
// column that has the type which the sink would create. SQLite can't alter a column.
func (t *task) allowNull(ctx context.Context, target *knownTable, f cells.Field, c *cells.Column) error {
	d := t.db.Dialect
	statement := "ALTER TABLE " + d.QuoteTable(target.name)
	switch own := cells.Declare(d, c.Name, cells.NewType(d, f, 0)); {
	case d == sqldb.PostgreSQL:
		statement += " ALTER " + d.Quote(c.Name) + " DROP NOT NULL"
	case d.IsMySQL() && own.Type == c.Type && own.Scale == c.Scale && (own.Size == c.Size || own.Size < 0):
		f.Name = c.Name
		definition, _ := defineColumn(t.db, f, 0)
		statement += " MODIFY " + definition + " NULL"
	default:
		return nil
	}

	return t.alter(ctx, target, statement, func() bool {
		now := target.description.Column(c.Name)
		if now != nil {
			c.Column = *now
		}
		return c.IsNullable
	})
}

// alter runs a statement that creates or alters a table. It may fail if another task has just done the same.
func (t *task) alter(ctx context.Context, target *knownTable, statement string, isDone func() bool) error {
	t.abandonStream()

	_, alterErr := t.db.ExecContext(ctx, statement)
	if err := t.describe(ctx, target); err != nil {
		return err
	}

	switch class := sqldb.Classify(alterErr); {
	case alterErr == nil && isDone():
		t.Host.Log().Info("changed a table", "statement", statement)
		return nil
	case isDone():
		return nil
	case alterErr == nil:
		return fmt.Errorf("running %.1000s: the table does not show the change", statement)
	case class == sqldb.BadValue || class == sqldb.Exists || class == sqldb.Missing:
		return connectapi.ConfigErrorf(tableFormatKey, "running %.1000s: %w", statement, alterErr)
	}
	return fmt.Errorf("running %.1000s: %w", statement, alterErr)
}

const uniqueKeysOfMySQL = `
SELECT index_name, column_name FROM information_schema.statistics
WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
	AND non_unique = 0 AND column_name IS NOT NULL`

// checkUniqueKey returns an error if an upsert on MySQL would always insert. The other databases refuse such a
// statement.
func (t *task) checkUniqueKey(ctx context.Context, s *shape) error {
	key, description := namesOf(s.keyShape.columns), s.table.description
	if !t.db.Dialect.IsMySQL() || description.IsView || hasSameNames(key, description.Key) {
		return nil
	}

	rows, err := t.db.QueryContext(ctx, uniqueKeysOfMySQL, s.table.name.Catalog, s.table.name.Table)
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }()

	indexes := map[string][]string{}
	for rows.Next() {
		var index, name string
		if err := rows.Scan(&index, &name); err != nil {
			return err
		}
		indexes[index] = append(indexes[index], name)
	}
	if err := rows.Err(); err != nil {
		return err
	}

	for _, names := range indexes {
		if hasSameNames(key, names) {
			return nil
		}
	}
	return noUniqueKeyError(s)
}

func noUniqueKeyError(s *shape) error {
	return connectapi.ConfigErrorf("pk.fields", "an upsert needs a primary key or a unique index on exactly (%s), "+
		"which table %s does not have. Add one, or change pk.mode and pk.fields",
		strings.Join(namesOf(s.keyShape.columns), ", "), s.table.name)
}

func hasSameNames(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}
