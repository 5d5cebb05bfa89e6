package postgresql

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// Rows are written into the partitioned table, which routes them. The first row of a new partition may come before the structure
// that has it. So during a load, and after such a row, each level has a default partition of the sink's own, called a catch-all.
// Its rows move on when the partitions are next arranged.

const partitionsQuery = `
SELECT n.nspname, c.relname, CASE WHEN level > 1 THEN pn.nspname ELSE '' END, CASE WHEN level > 1 THEN p.relname ELSE '' END,
	pg_get_expr(c.relpartbound, c.oid), COALESCE(pg_get_partkeydef(c.oid), '')
FROM pg_partition_tree($1::regclass) JOIN pg_class c ON c.oid = relid JOIN pg_namespace n ON n.oid = c.relnamespace
	JOIN pg_class p ON p.oid = parentrelid JOIN pg_namespace pn ON pn.oid = p.relnamespace
ORDER BY level, c.relname`

const defaultBound = "DEFAULT"

// partitioned is a partitioned table of PostgreSQL within a transaction.
type partitioned struct {
	*Dialect
	tx   *batches.Transaction
	name replica.Name
}

func (p partitioned) quote(name replica.Name) string {
	if name == (replica.Name{}) {
		name = p.name
	}
	return ddl.QuoteName(p.DB.Dialect, name)
}

func (p partitioned) readPartitions(ctx context.Context) (all []tablestream.Partition, _ error) {
	rows, err := sqldb.Texts(ctx, p.tx, partitionsQuery, p.quote(p.name))
	for _, row := range rows {
		all = append(all, tablestream.Partition{
			Name:   replica.Name{Namespace: row[0], Table: row[1]},
			Parent: replica.Name{Namespace: row[2], Table: row[3]},
			Bound:  row[4],
			Key:    row[5],
		})
	}
	return all, err
}

func (p partitioned) create(ctx context.Context, partitions []tablestream.Partition) error {
	for _, partition := range partitions {
		if err := p.takeNameOfReplica(ctx, partition.Name); err != nil {
			return err
		}

		statement := "CREATE TABLE " + p.quote(partition.Name) + " PARTITION OF " + p.quote(partition.Parent) + " " + partition.Bound
		if partition.Key != "" {
			statement += " PARTITION BY " + partition.Key
		}
		create := slices.Insert(closed(statement, p.quote(partition.Name)), 0, ddl.CreateSchema(partition.Name.Namespace))
		if err := p.tx.ExecAll(ctx, create...); err != nil {
			return err
		}
	}
	return nil
}

// addCatchAlls gives a default partition to each level that can have one and has none. It reports whether there was such a level.
func (p partitioned) addCatchAlls(ctx context.Context) (hasAdded bool, _ error) {
	keys, err := sqldb.Texts(ctx, p.tx, "SELECT COALESCE(pg_get_partkeydef($1::regclass), '')", p.quote(p.name))
	if err != nil {
		return false, err
	}
	present, err := p.readPartitions(ctx)
	if err != nil {
		return false, err
	}

	var added []tablestream.Partition
	for _, level := range append(present, tablestream.Partition{Key: keys[0][0]}) {
		hasDefault := slices.ContainsFunc(present, func(c tablestream.Partition) bool { return c.Parent == level.Name && c.Bound == defaultBound })
		if level.Key != "" && !strings.HasPrefix(level.Key, "HASH") && !hasDefault {
			name := replica.Name{Namespace: p.name.Namespace, Table: store.NewIndexName()}
			added = append(added, tablestream.Partition{Name: name, Parent: level.Name, Bound: defaultBound})
		}
	}
	return len(added) > 0, p.create(ctx, added)
}

// comparePartitions returns the partitions that have to go, with those below them, and the ones that then have to be created.
func comparePartitions(present, wanted []tablestream.Partition) (obsolete, missing []tablestream.Partition) {
	isWanted, isKept := map[tablestream.Partition]bool{}, map[replica.Name]bool{{}: true}
	for _, partition := range wanted {
		isWanted[partition] = true
	}
	for _, partition := range present {
		if isKept[partition.Name] = isWanted[partition] && isKept[partition.Parent]; !isKept[partition.Name] {
			obsolete = append(obsolete, partition)
		}
	}
	return obsolete, slices.DeleteFunc(slices.Clone(wanted), func(partition tablestream.Partition) bool { return isKept[partition.Name] })
}

// arrange gives the table exactly some partitions, and keeps all its rows. Those that fit into none stay in catch-alls.
func (p partitioned) arrange(ctx context.Context, wanted []tablestream.Partition) error {
	const moved = store.OwnPrefix + "moved"
	present, err := p.readPartitions(ctx)
	obsolete, missing := comparePartitions(present, wanted)
	if err != nil || len(obsolete)+len(missing) == 0 {
		return err
	}

	description, err := p.Describe(ctx, p.tx, p.SQLName(p.name))
	if err != nil {
		return err
	}
	columns := p.ListOf("", store.WritableColumns(description.Description))
	statements := []string{"CREATE TEMPORARY TABLE " + moved + " AS SELECT " + columns + " FROM " + p.quote(p.name) + " LIMIT 0"}
	for _, partition := range present {
		isObsolete := slices.Contains(obsolete, partition)
		getsSibling := slices.ContainsFunc(missing, func(m tablestream.Partition) bool { return m.Parent == partition.Parent })
		if isObsolete || partition.Bound == defaultBound && getsSibling {
			statements = append(statements, "WITH gone AS (DELETE FROM "+p.quote(partition.Name)+" RETURNING "+columns+") "+
				"INSERT INTO "+moved+" SELECT * FROM gone")
		}
	}
	for _, partition := range obsolete {
		statements = append(statements, "DROP TABLE IF EXISTS "+p.quote(partition.Name))
	}
	if err := p.tx.ExecAll(ctx, statements...); err != nil {
		return err
	}
	if err := p.create(ctx, missing); err != nil {
		return err
	}

	insert := "INSERT INTO " + p.quote(p.name) + " (" + columns + ") OVERRIDING SYSTEM VALUE SELECT * FROM " + moved
	lacksPartition, err := store.TrySavepoint(ctx, p.tx, func() error { return p.tx.ExecAll(ctx, insert) })
	if lacksPartition != nil {
		if _, err = p.addCatchAlls(ctx); err == nil {
			err = p.tx.ExecAll(ctx, insert)
		}
	}
	if err != nil {
		return err
	}
	return p.tx.ExecAll(ctx, "DROP TABLE "+moved)
}

func (d *Dialect) ArrangePartitions(ctx context.Context, t *replica.Table, design *ddl.Design, unlink func() error) (refusal, err error) {
	var obsolete []tablestream.Partition
	err = d.InDDLTransaction(ctx, func(tx *batches.Transaction) error {
		present, err := partitioned{d, tx, t.Name}.readPartitions(ctx)
		obsolete, _ = comparePartitions(present, design.Partitions)
		return err
	})
	if err == nil && len(obsolete) > 0 { // a foreign key depends on each partition of its parent
		err = unlink()
	}
	if err != nil {
		return nil, err
	}

	return store.Attempt(ctx, d.InDDLTransaction, func(tx *batches.Transaction) error {
		return partitioned{d, tx, t.Name}.arrange(ctx, design.Partitions)
	})
}

// CreatePartitioned only gives the numbers of rows without a key an index, since a primary key would need the columns
// of the partition key.
func (d *Dialect) CreatePartitioned(ctx context.Context, tx *batches.Transaction, t *replica.Table, design *ddl.Design) error {
	create, indexes := d.CreateWith(t, t.Columns, d.PrimaryKey(t)), []string(nil)
	if t.ColumnWith(replica.RoleID) != nil {
		create, indexes = d.CreateWith(t, t.Columns), append(d.IndexOnHashes(t), d.IndexOn(t, replica.RoleID)...)
	}
	if err := tx.ExecAll(ctx, append(closed(create+" PARTITION BY "+design.PartitionKey, d.Quoted(t)), indexes...)...); err != nil {
		return err
	}

	p := partitioned{d, tx, t.Name}
	if err := p.create(ctx, design.Partitions); err != nil {
		return err
	}
	_, err := p.addCatchAlls(ctx)
	return err
}

// ATTACH PARTITION turns a table with a replica of its own into a part of another table, and DETACH PARTITION does the reverse.
// In a target with the full schema, both want the same name. The source resyncs both tables in any order, so whichever comes
// first takes the name from the other. It does so only if the other table is a replica of the same pipeline.

// takeNameOfReplica drops the replica that has the name of a new partition, once its own stream has ended.
func (p partitioned) takeNameOfReplica(ctx context.Context, name replica.Name) error {
	former, err := p.summaryOf(ctx, p.tx, name)
	if err != nil || former.Owner == "" || former.Owner != p.Owner {
		return err
	}
	if !former.IsDropped {
		return fmt.Errorf("%w: the replica %s has the name of one of its partitions", replica.ErrPending, name)
	}

	p.Cache.Layouts.Clear()
	staged := p.QuoteTable(p.OwnName("new", name))
	if err := p.tx.ExecAll(ctx, "DROP TABLE IF EXISTS "+p.quote(name)+", "+staged); err != nil {
		return err
	}
	if err := p.full.DeleteRecord(ctx, p.tx, name); err != nil {
		return err
	}
	return p.DeleteState(ctx, p.tx, name)
}

// stateSummary is the part of a replica's state that decides whether another table may take its name.
type stateSummary struct {
	Owner     string `json:"owner"`
	IsDropped bool   `json:"dropped"`
}

// summaryOf returns the summary of a table in PostgreSQL, which is zero if that has no state.
func (d *Dialect) summaryOf(ctx context.Context, q sqldb.Querier, name replica.Name) (summary stateSummary, _ error) {
	if exists, err := d.hasStateTable(ctx, q, name); !exists {
		return summary, err
	}

	rows, err := sqldb.Texts(ctx, q, "SELECT state FROM "+d.StateTable(name)+" WHERE name = $1", name.Table)
	if len(rows) > 0 {
		_ = json.Unmarshal([]byte(rows[0][0]), &summary) // a damaged state is nobody's
	}
	return summary, err
}

// IsOwnPartition reports whether a name is that of a partition of one of the pipeline's replicas.
func (d *Dialect) IsOwnPartition(ctx context.Context, q sqldb.Querier, name replica.Name) (bool, error) {
	const query = `SELECT nspname, root.relname FROM pg_class c JOIN pg_class root ON root.oid = pg_partition_root(c.oid)
		JOIN pg_namespace n ON n.oid = root.relnamespace WHERE c.oid = to_regclass($1) AND c.relispartition`

	if !d.HasFullSchema {
		return false, nil
	}

	roots, err := sqldb.Texts(ctx, q, query, d.QuoteTable(d.SQLName(name)))
	if len(roots) == 0 {
		return false, err
	}

	root, err := d.summaryOf(ctx, q, replica.Name{Namespace: roots[0][0], Table: roots[0][1]})
	return root.Owner != "" && root.Owner == d.Owner, err
}
