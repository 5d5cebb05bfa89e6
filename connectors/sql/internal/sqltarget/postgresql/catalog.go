package postgresql

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// Identify returns the OID of a table, which outlasts its maintenance.
func (d *Dialect) Identify(ctx context.Context, name replica.Name) (oid string, err error) {
	const query = "SELECT coalesce(to_regclass($1)::oid::text, '')"
	err = d.DB.QueryRowContext(ctx, query, d.QuoteTable(d.SQLName(name))).Scan(&oid)
	return oid, err
}

func (*Dialect) CompleteDescription(ctx context.Context, tx *batches.Transaction, present *catalog.Table) error {
	present.AllowsCopy = true
	return present.DescribeLosses(ctx, sqldb.PostgreSQL, tx)
}

func (d *Dialect) DescribeForRows(ctx context.Context, tx *batches.Transaction, t *replica.Table, present *catalog.Table) error {
	const enumsQuery = "SELECT attname FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = $1::regclass AND typtype = 'e'"
	if store.HasChosenTypes(t) {
		if err := readLabels(ctx, tx, present); err != nil {
			return err
		}
	}
	if !t.IsFull {
		return nil
	}

	enums, err := sqldb.List(ctx, tx, enumsQuery, d.Quoted(t))
	for _, c := range present.Columns {
		c.IsEnum = slices.Contains(enums, c.Name)
	}
	return err
}

// readLabels notes the labels of the enums that a user has chosen in PostgreSQL. The server would refuse another value without
// naming its row.
func readLabels(ctx context.Context, q sqldb.Querier, t *catalog.Table) error {
	const query = "SELECT attname, enumlabel FROM pg_attribute JOIN pg_enum ON enumtypid = atttypid WHERE attrelid = $1::regclass"
	rows, err := sqldb.Texts(ctx, q, query, sqldb.PostgreSQL.QuoteTable(t.Name))
	if err != nil {
		return fmt.Errorf("reading the labels of the enums in table %s: %w", t.Name, err)
	}

	for _, c := range t.Columns {
		c.Labels = nil
	}
	for _, row := range rows {
		if c := t.Columns[row[0]]; c != nil && c.IsPrepared {
			if c.Labels == nil {
				c.Labels = map[string]bool{}
			}
			c.Labels[row[1]] = true
		}
	}
	return nil
}

// A scan gets texts in UTF-8 whatever the collation is, no column updates itself, and HasLinks sees the triggers that
// foreign keys consist of. The copy of a column gets the default collation.

func (*Dialect) DescribeForScan(context.Context, *replica.Table, *catalog.Table) error { return nil }

func (*Dialect) SelfUpdatingColumns(context.Context, sqldb.Querier, sqldb.TableName) ([]string, error) {
	return nil, nil
}

func (*Dialect) HasUnlistedLinks(context.Context, sqldb.Querier, *replica.Table) (bool, error) {
	return false, nil
}

func (*Dialect) Collations(context.Context, sqldb.Querier, sqldb.TableName) (map[string]string, error) {
	return nil, nil
}

// tablesQuery finds the schema first, since hundreds of schemas may have tables with the same names.
const tablesQuery = `
SELECT relname, c.oid::text, relispartition::text FROM pg_namespace n, unnest($1::text[]) wanted, LATERAL (
	SELECT oid, relname, relkind, relispartition FROM pg_class WHERE relname = wanted::name AND relnamespace = n.oid OFFSET 0) c
WHERE nspname = ANY (CASE WHEN $2::text = '' THEN current_schemas(true) ELSE ARRAY[$2::text::name] END)
	AND relkind IN ('r', 'p', 'v', 'm', 'f') AND ($2::text <> '' OR pg_table_is_visible(c.oid))`

func (d *Dialect) FindTables(ctx context.Context, namespace string, tables []string) ([][]string, error) {
	return sqldb.Texts(ctx, d.DB, tablesQuery, tables, namespace)
}

func (d *Dialect) TablesNear(ctx context.Context, name replica.Name) ([][]string, error) {
	if name.Namespace == "" {
		return nil, nil
	}
	return sqldb.Texts(ctx, d.DB, store.UserTablesQuery)
}

func (d *Dialect) NamespacesWith(ctx context.Context, table string) ([]string, error) {
	return sqldb.List(ctx, d.DB, "SELECT table_schema FROM information_schema.tables WHERE table_name = '"+table+"'")
}

func (*Dialect) OneOf(texts []string) (list string, args []any) { return "= ANY ($1)", []any{texts} }

const uniqueIndexQuery = `
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indisprimary OR indisexclusion)
	AND indrelid IN (SELECT $1::regclass UNION SELECT relid FROM pg_partition_tree($1::regclass)) LIMIT 1`

func (d *Dialect) HasUniqueIndex(ctx context.Context, q sqldb.Querier, name sqldb.TableName) (bool, error) {
	return sqldb.FindsRow(ctx, q, uniqueIndexQuery, d.QuoteTable(name))
}

func (d *Dialect) MayCascade(ctx context.Context, q sqldb.Querier, t *replica.Table) (bool, error) {
	return sqldb.FindsRow(ctx, q, referencesQuery, d.Quoted(t))
}

const partsQuery = `
SELECT 'the constraint ' || conname, '' FROM pg_constraint WHERE conrelid = $1::regclass AND contype IN ('c', 'f')
UNION ALL SELECT 'the index ' || relname, '' FROM pg_index JOIN pg_class ON oid = indexrelid
	WHERE indrelid = $1::regclass AND NOT indisprimary
UNION ALL SELECT 'the collation of column ' || attname, collname::text FROM pg_attribute JOIN pg_collation c ON c.oid = attcollation
	WHERE attrelid = $1::regclass AND NOT attisdropped AND collname <> 'default'`

func (d *Dialect) ReadParts(ctx context.Context, name sqldb.TableName) ([][]string, error) {
	return sqldb.Texts(ctx, d.DB, partsQuery, d.QuoteTable(name))
}

// obstaclesQuery selects a clause for each obstacle of the table $1. $2 says whether the user may turn triggers off.
const obstaclesQuery = `
WITH tree AS (SELECT $1::regclass AS id UNION SELECT relid FROM pg_partition_tree($1::regclass)),
actions AS (
	SELECT format('trigger %I', tgname) AS name, tgenabled AS mode FROM pg_trigger JOIN tree ON tgrelid = id
	UNION SELECT format('rule %I', rulename), ev_enabled FROM pg_rewrite JOIN tree ON ev_class = id)
SELECT format('the user lacks a privilege. Run GRANT SELECT, INSERT, UPDATE, DELETE, TRUNCATE ON %s TO %I', $1::regclass, current_user)
FROM unnest('{SELECT,INSERT,UPDATE,DELETE,TRUNCATE}'::text[]) p WHERE NOT has_table_privilege($1::regclass, p)
UNION
SELECT format('the user can''t store its state. Run GRANT CREATE ON SCHEMA %s TO %I', relnamespace::regnamespace, current_user)
FROM pg_class WHERE oid = $1::regclass AND NOT has_schema_privilege(relnamespace, 'CREATE')
UNION
SELECT format('the user can''t set its sequence. Run GRANT SELECT, UPDATE ON SEQUENCE %s TO %I', seqrelid::regclass, current_user)
FROM pg_sequence JOIN pg_depend ON objid = seqrelid AND refobjid = $1::regclass
	OR refobjid = seqrelid AND objid IN (SELECT oid FROM pg_attrdef WHERE adrelid = $1::regclass)
WHERE NOT has_sequence_privilege(seqrelid, 'UPDATE')
UNION
SELECT format('row level security hides rows from the user. Run ALTER ROLE %I BYPASSRLS', current_user)
WHERE row_security_active($1::regclass)
UNION
SELECT 'the database is read-only for the user. Stop the application in another way'
WHERE current_setting('transaction_read_only')::boolean
UNION
SELECT 'its triggers or foreign keys would fire a second time. ' || CASE WHEN current_setting('server_version_num')::int < 150000
	THEN 'Log in as a superuser, or with the administrator''s role of a managed service, such as rds_superuser'
	ELSE format('Run GRANT SET ON PARAMETER session_replication_role TO %I', current_user) END
FROM actions WHERE mode = 'O' AND NOT $2::boolean
UNION
SELECT format('its %s would fire a second time. Enable it without ALWAYS or REPLICA', name) FROM actions WHERE mode IN ('A', 'R')
UNION
SELECT 'its primary key is deferrable. Replace it by one that is not'
FROM pg_constraint WHERE conrelid = $1::regclass AND contype = 'p' AND condeferrable
UNION
SELECT format('its column %I can''t be updated. Run ALTER TABLE %s ALTER %1$I SET GENERATED BY DEFAULT', attname, attrelid::regclass)
FROM pg_attribute JOIN pg_constraint ON conrelid = attrelid AND contype = 'p' AND attnum <> ALL (conkey)
WHERE attrelid = $1::regclass AND attidentity = 'a'
UNION
SELECT 'other tables inherit from it, so its deletes would reach their rows'
FROM pg_inherits JOIN pg_class ON oid = inhparent AND relkind = 'r' WHERE oid = $1::regclass
ORDER BY 1`

func (d *Dialect) FindObstacles(ctx context.Context, tx *batches.Transaction, t *replica.Table) ([]string, error) {
	return sqldb.List(ctx, tx, obstaclesQuery, d.Quoted(t), strconv.FormatBool(d.SchemaServer().TurnsOffForeignKeys))
}
