package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// isTable is the condition for one table in information_schema. Its parameters are the database and the table.
const isTable = "table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?"

// Identify returns "", since no number of a table outlasts its maintenance.
func (*Dialect) Identify(context.Context, replica.Name) (string, error) { return "", nil }

func (*Dialect) CompleteDescription(ctx context.Context, tx *batches.Transaction, present *catalog.Table) error {
	return tx.QueryRowContext(ctx, "SELECT @@max_allowed_packet - 1024").Scan(&present.MaxRowBytes)
}

func (*Dialect) DescribeForRows(ctx context.Context, tx *batches.Transaction, t *replica.Table, present *catalog.Table) error {
	for _, c := range present.Columns {
		c.ReplacesNull = (t.IsPrepared || t.IsFull) && isTimestamp(c) && !c.IsNullable
	}
	return noteCollations(ctx, tx, t, present)
}

func (d *Dialect) DescribeForScan(ctx context.Context, t *replica.Table, present *catalog.Table) error {
	return noteCollations(ctx, d.DB, t, present)
}

// noteCollations adds the collations to the description of a table that has the character sets of its source.
func noteCollations(ctx context.Context, q sqldb.Querier, t *replica.Table, present *catalog.Table) error {
	const query = "SELECT column_name, collation_name FROM information_schema.columns WHERE collation_name IS NOT NULL AND " + isTable
	if !store.HasSourceTypes(t) {
		return nil
	}

	rows, err := sqldb.Texts(ctx, q, query, present.Name.Catalog, present.Name.Table)
	for _, row := range rows {
		if c := present.Columns[row[0]]; c != nil {
			c.Collation = row[1]
		}
	}
	return err
}

// Collations returns all, since they also name the character sets.
func (*Dialect) Collations(ctx context.Context, q sqldb.Querier, name sqldb.TableName) (map[string]string, error) {
	const query = "SELECT column_name, collation_name FROM information_schema.columns WHERE " + isTable + " AND collation_name IS NOT NULL"
	rows, err := sqldb.Texts(ctx, q, query, name.Catalog, name.Table)
	if err != nil {
		return nil, fmt.Errorf("reading the collations of table %s: %w", name, err)
	}
	collations := map[string]string{}
	for _, row := range rows {
		collations[row[0]] = row[1]
	}
	return collations, nil
}

// FindTables can't match the names in its result with the wanted ones if the server folds them.
func (d *Dialect) FindTables(ctx context.Context, namespace string, tables []string) ([][]string, error) {
	if d.server.foldsNames {
		return nil, errors.ErrUnsupported
	}
	list, args := d.OneOf(tables)
	return sqldb.Texts(ctx, d.DB, "SELECT table_name, '', '' FROM information_schema.tables WHERE table_name "+list+
		" AND table_schema = COALESCE(NULLIF(?, ''), DATABASE())", append(args, namespace)...)
}

func (d *Dialect) TablesNear(ctx context.Context, name replica.Name) ([][]string, error) {
	if name.Namespace == "" {
		return sqldb.Texts(ctx, d.DB, "SELECT '', table_name FROM information_schema.tables WHERE table_schema = DATABASE()")
	}
	return sqldb.Texts(ctx, d.DB, store.UserTablesQuery)
}

func (d *Dialect) NamespacesWith(ctx context.Context, table string) ([]string, error) {
	from := " FROM information_schema.tables WHERE table_name = '" + table + "'"
	if d.DB.Database() != "" {
		return sqldb.List(ctx, d.DB, "SELECT ''"+from+" AND table_schema = DATABASE()")
	}
	return sqldb.List(ctx, d.DB, "SELECT table_schema"+from)
}

func (*Dialect) OneOf(texts []string) (list string, args []any) { return store.InList(texts) }

func (*Dialect) SelfUpdatingColumns(ctx context.Context, q sqldb.Querier, name sqldb.TableName) ([]string, error) {
	const query = "SELECT column_name FROM information_schema.columns WHERE " + isTable + " AND extra LIKE '%on update%'"
	return sqldb.List(ctx, q, query, name.Catalog, name.Table)
}

func (*Dialect) HasUniqueIndex(ctx context.Context, q sqldb.Querier, name sqldb.TableName) (bool, error) {
	const query = "SELECT 'found' FROM information_schema.statistics WHERE NOT non_unique AND index_name NOT IN ('PRIMARY', '" +
		store.KeyHashColumn + "') AND " + isTable
	return sqldb.FindsRow(ctx, q, query, name.Catalog, name.Table)
}

const foreignKeysQuery = `
SELECT CONCAT('the foreign key ', constraint_name, ' of table ', table_name) FROM information_schema.referential_constraints
WHERE unique_constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND referenced_table_name = ?
	OR constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
ORDER BY 1`

// foreignKeysOf describes the foreign keys from and to a table.
func foreignKeysOf(ctx context.Context, q sqldb.Querier, name replica.Name) ([]string, error) {
	return sqldb.List(ctx, q, foreignKeysQuery, name.Namespace, name.Table, name.Namespace, name.Table)
}

func (*Dialect) MayCascade(ctx context.Context, q sqldb.Querier, t *replica.Table) (bool, error) {
	keys, err := foreignKeysOf(ctx, q, t.Name)
	return len(keys) > 0, err
}

// HasUnlistedLinks looks for the foreign keys that refer to a table, which HasLinks leaves out.
func (d *Dialect) HasUnlistedLinks(ctx context.Context, q sqldb.Querier, t *replica.Table) (bool, error) {
	return d.MayCascade(ctx, q, t)
}

// The views of MySQL have different collations, so a union of them can fail.
var partsQueries = []string{
	`SELECT CONCAT(IF(non_unique, 'the index ', 'the unique index '), index_name), '' FROM information_schema.statistics
		WHERE index_name <> 'PRIMARY' AND ` + isTable,
	`SELECT CONCAT('the constraint ', constraint_name), '' FROM information_schema.table_constraints
		WHERE constraint_type IN ('CHECK', 'FOREIGN KEY') AND ` + isTable,
	`SELECT CONCAT('the trigger ', trigger_name), '' FROM information_schema.triggers
		WHERE event_object_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND event_object_table = ?`,
	`SELECT CONCAT('the collation of column ', column_name), collation_name FROM information_schema.columns
		WHERE collation_name IS NOT NULL AND ` + isTable,
	`SELECT CONCAT('the comment of column ', column_name), '' FROM information_schema.columns
		WHERE column_comment <> '' AND ` + isTable,
	`SELECT CONCAT('the ON UPDATE of column ', column_name), '' FROM information_schema.columns
		WHERE extra LIKE '%on update%' AND ` + isTable,
	`SELECT 'its options', CONCAT_WS(' ', engine, NULLIF(create_options, ''), IF(table_comment = '', NULL, 'with a comment'))
		FROM information_schema.tables WHERE engine IS NOT NULL AND ` + isTable,
}

func (d *Dialect) ReadParts(ctx context.Context, name sqldb.TableName) ([][]string, error) {
	return sqldb.TextsOfAll(ctx, d.DB, partsQueries, name.Catalog, name.Table)
}

const obstaclesQuery = `
SELECT CONCAT('its trigger ', trigger_name, ' would fire a second time, and the server can''t turn it off. ',
	'Drop it when the application has stopped, and create it by hand in the database that the application moves to')
FROM information_schema.triggers WHERE event_object_schema = ? AND event_object_table = ?
UNION ALL
SELECT 'its engine has no transactions. Alter it to ENGINE=InnoDB'
FROM information_schema.tables JOIN information_schema.engines USING (engine)
WHERE table_schema = ? AND table_name = ? AND transactions = 'NO'
UNION ALL
SELECT CONCAT('the event ', event_name, ' would go on writing beside the pipeline. Disable it')
FROM information_schema.events WHERE event_schema = ? AND status = 'ENABLED' AND @@event_scheduler = 'ON'
UNION ALL
SELECT 'the server is read-only. Stop the application in another way' FROM DUAL WHERE CONCAT(@@read_only) NOT IN ('0', 'OFF')`

// wayBackPrivileges are those that the way back needs. Without the last two, the server would hide its triggers and events.
var wayBackPrivileges = []string{"SELECT", "INSERT", "UPDATE", "DELETE", "CREATE", "ALTER", "DROP", "TRIGGER", "EVENT"}

func (d *Dialect) FindObstacles(ctx context.Context, tx *batches.Transaction, t *replica.Table) ([]string, error) {
	database, quote := cmp.Or(t.Name.Namespace, d.DB.Database()), d.Quote
	grants, err := sqldb.List(ctx, tx, "SHOW GRANTS")
	if err != nil {
		return nil, err
	}
	if lacked := lackedPrivileges(grants, database); len(lacked) > 0 {
		const format = "the user lacks a privilege. Run GRANT %s ON %s.* TO %s"
		return []string{fmt.Sprintf(format, strings.Join(lacked, ", "), quote(database), quote(d.User))}, nil
	}

	return sqldb.List(ctx, tx, obstaclesQuery, database, t.Name.Table, database, t.Name.Table, database)
}

var (
	grantOnDatabase = regexp.MustCompile("^GRANT ([^()]+) ON [`\"]?(.+?)[`\"]?\\.\\* TO ")
	likeAsGlob      = strings.NewReplacer(`\_`, "_", `\%`, "%", "_", "?", "%", "*", "``", "`")
)

// lackedPrivileges returns those of wayBackPrivileges that none of the statements from SHOW GRANTS gives for a database.
func lackedPrivileges(grants []string, database string) []string {
	var held []string
	for _, grant := range grants {
		parts := grantOnDatabase.FindStringSubmatch(grant)
		if parts != nil && tablestream.Matches(likeAsGlob.Replace(parts[2]), replica.Name{Table: database}) {
			held = append(held, strings.Split(parts[1], ", ")...)
		}
	}
	return slices.DeleteFunc(slices.Clone(wayBackPrivileges), func(privilege string) bool {
		return slices.Contains(held, privilege) || slices.Contains(held, "ALL PRIVILEGES")
	})
}
