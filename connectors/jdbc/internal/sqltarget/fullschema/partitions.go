package fullschema

import (
	"context"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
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
	*Manager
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
		if err := p.tx.ExecAll(ctx, ddl.CreateSchema(partition.Name.Namespace), statement); err != nil {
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

// reconcilePartitions arranges the partitions of a table in PostgreSQL.
func (r *reconciler) reconcilePartitions(ctx context.Context, design *ddl.Design) error {
	const object = "the partitions"
	if design.PartitionKey == "" {
		return nil
	}
	if r.present.facts[fact{kind: factPartition}] == "" {
		r.refusals = append(r.refusals, refusal{object: object, cause: errNotAtCreation})
		return nil
	}

	var obsolete []tablestream.Partition
	err := r.InDDLTransaction(ctx, func(tx *batches.Transaction) error {
		present, err := partitioned{r.Manager, tx, r.table.Name}.readPartitions(ctx)
		obsolete, _ = comparePartitions(present, design.Partitions)
		return err
	})
	if err == nil && len(obsolete) > 0 { // a foreign key depends on each partition of its parent
		err = r.unlinkChildren(ctx, nil)
	}
	if err != nil {
		return err
	}

	cause, err := store.Attempt(ctx, r.InDDLTransaction, func(tx *batches.Transaction) error {
		return partitioned{r.Manager, tx, r.table.Name}.arrange(ctx, design.Partitions)
	})
	if cause != nil {
		r.refusals = append(r.refusals, refusal{object: "some of " + object, cause: cause})
	}
	if err != nil {
		return err
	}
	return r.readCatalog(ctx)
}
