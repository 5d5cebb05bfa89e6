package fullschema

import (
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// SetSequences sets the sequences and counters of some tables to their values in the source. It finds them in the
// target's catalog, so it also covers tables that a user has prepared.
func (m *Manager) SetSequences(ctx context.Context, tables []*replica.Table, values []tablescan.Sequence) error {
	byTable := map[replica.Name][]tablescan.Sequence{}
	for _, value := range values {
		byTable[value.Table] = append(byTable[value.Table], value)
	}

	tables = slices.DeleteFunc(slices.Clone(tables), func(t *replica.Table) bool { return byTable[t.Source] == nil })
	return m.EachGrouped(ctx, len(tables), func(ctx context.Context, i int) error {
		t := tables[i]
		for _, value := range byTable[t.Source] {
			err := m.InDDLTransaction(ctx, func(tx *batches.Transaction) error { return m.setSequence(ctx, tx, t, value) })
			if err != nil {
				return fmt.Errorf("setting the sequence of column %s of table %s: %w", value.Column, t.Name, err)
			}
		}
		return nil
	})
}

// sequenceQuery selects the sequence that the column $2 of the table $1 owns or uses. Of several, it prefers the name $3.
const sequenceQuery = `
SELECT s.oid::regclass::text FROM pg_attribute a, pg_class s
WHERE attrelid = $1::regclass AND attname = $2 AND s.relkind = 'S' AND s.oid IN (
	SELECT objid FROM pg_depend
	WHERE classid = 'pg_class'::regclass AND refclassid = classid AND refobjid = attrelid AND refobjsubid = attnum
	UNION ALL
	SELECT refobjid FROM pg_attrdef d JOIN pg_depend ON classid = d.tableoid AND objid = d.oid
	WHERE adrelid = attrelid AND adnum = attnum AND refclassid = 'pg_class'::regclass)
ORDER BY s.relname <> $3 LIMIT 1`

// findCounter returns a row if a column has a counter. In PostgreSQL that row has the name of the sequence.
func (m *Manager) findCounter(ctx context.Context, q sqldb.Querier, t *replica.Table, v tablescan.Sequence) ([][]string, error) {
	at := slices.IndexFunc(t.Columns, func(c replica.Column) bool { return c.Source == v.Column })
	if at < 0 {
		return nil, nil
	}

	switch column := t.Columns[at].Name; {
	case m.DB.Dialect.IsMySQL():
		return sqldb.Texts(ctx, q, "SELECT column_name FROM information_schema.columns WHERE "+store.MySQLTable+
			" AND column_name = ? AND extra LIKE '%auto_increment%'", t.Name.Namespace, t.Name.Table, column)
	case m.DB.Dialect == sqldb.SQLite:
		return sqldb.Texts(ctx, q,
			"SELECT c.name FROM sqlite_schema t, pragma_table_info(?1) c WHERE t.name = ?1 COLLATE NOCASE "+
				"AND t.sql LIKE '% AUTOINCREMENT%' AND c.name = ?2 COLLATE NOCASE AND c.pk", t.Name.Table, column)
	default:
		return sqldb.Texts(ctx, q, sequenceQuery, m.Quoted(t), column, v.Name.Table)
	}
}

func (m *Manager) setSequence(ctx context.Context, tx *batches.Transaction, t *replica.Table, value tablescan.Sequence) error {
	next, isNumber := new(big.Int).SetString(value.Next, 10)
	last, hasLast := new(big.Int).SetString(value.Last, 10)
	if !isNumber {
		return fmt.Errorf("its value %.40q is no number", value.Next)
	}

	found, err := m.findCounter(ctx, tx, t, value)
	if len(found) == 0 {
		return err
	}

	d := m.DB.Dialect
	sequence, isOfMySQL := ddl.QuoteText(d, found[0][0]), value.Name == replica.Name{}
	switch {
	case d.IsMySQL(): // the server raises a value that is below those of the rows
		return tx.ExecAll(ctx, fmt.Sprintf("ALTER TABLE %s AUTO_INCREMENT = %d", m.Quoted(t), atLeast(next, 1)))
	case isOfMySQL && !new(big.Int).Sub(next, big.NewInt(1)).IsInt64():
		return fmt.Errorf("the source's counter is at %d, and %s only counts up to 2^63 - 1, so the table would take no new "+
			"rows. In the source, renumber the highest rows and lower AUTO_INCREMENT, or remove it from the column", next, d)
	case d == sqldb.SQLite:
		name := ddl.QuoteText(d, t.Name.Table)
		return tx.ExecAll(ctx, "DELETE FROM sqlite_sequence WHERE name = "+name,
			fmt.Sprintf("INSERT INTO sqlite_sequence (name, seq) VALUES (%s, %d - 1)", name, atLeast(next, 1)))
	case hasLast:
		return tx.ExecAll(ctx, fmt.Sprintf("SELECT setval(%s, %d)", sequence, last))
	case isOfMySQL: // the counter of a full column is beyond its type
		return tx.ExecAll(ctx, fmt.Sprintf("SELECT setval(seqrelid, least(%d, seqmax)::bigint, %[1]d > seqmax) FROM pg_sequence "+
			"WHERE seqrelid = %s::regclass", next, sequence))
	}
	return tx.ExecAll(ctx, fmt.Sprintf("SELECT setval(%s, %d, false)", sequence, next))
}

func atLeast(n *big.Int, lowest int64) *big.Int {
	if floor := big.NewInt(lowest); n.Cmp(floor) < 0 {
		return floor
	}
	return n
}
