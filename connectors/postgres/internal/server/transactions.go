package server

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

const beginSQL = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"

// atOneMoment is like InSnapshot, but a session that is in a transaction already stays in that.
func (c *Conn) atOneMoment(queries func() error) error {
	const idle = 'I'
	if c.pg.TxStatus() != idle {
		return queries()
	}
	return c.InSnapshot(func(Visibility) error { return queries() })
}

// ExportSnapshot begins a transaction, and returns the name under which other sessions can import its snapshot.
func (c *Conn) ExportSnapshot() (string, error) {
	row, err := firstRow(c.query(beginSQL + "; SELECT pg_catalog.pg_export_snapshot()"))
	if err != nil {
		return "", fmt.Errorf("exporting a snapshot: %w", err)
	}
	return row.text(), nil
}

// ImportSnapshot begins a transaction that sees what the one of another session does.
func (c *Conn) ImportSnapshot(name string, lockTimeout time.Duration) error {
	if err := c.BeginInSnapshot(name, lockTimeout); err != nil {
		return err
	}
	return c.KeepLocks()
}

// BeginInSnapshot is like ImportSnapshot for a transaction that keeps its locks until it ends.
func (c *Conn) BeginInSnapshot(name string, lockTimeout time.Duration) error {
	err := c.Exec(beginSQL + "; SET TRANSACTION SNAPSHOT " + QuoteText(name) + "; " + lockTimeoutSQL(lockTimeout))
	if code := Code(err); code == "22023" || code == CodeUndefinedObject || code == CodeWrongState {
		return fmt.Errorf("%w: the session that has exported the snapshot is gone: %s", errWrongServer, err.Error())
	}
	if err != nil {
		return fmt.Errorf("importing a snapshot: %w", err)
	}
	return nil
}

// KeepLocks makes ReleaseLocks leave the locks that the transaction has now.
func (c *Conn) KeepLocks() error {
	return c.Exec("SAVEPOINT locks")
}

// ReleaseLocks releases the tables that were read since ImportSnapshot. The transaction goes on, even after an error.
func (c *Conn) ReleaseLocks() error {
	return c.Exec("ROLLBACK TO SAVEPOINT locks")
}

// Visibility tells which transactions a snapshot has.
type Visibility struct {
	next    uint32   // this one and all later ones had not ended
	running []uint32 // earlier ones that had not
}

// Has reports whether the snapshot has the changes of a committed transaction. On a standby that can't be told.
func (v Visibility) Has(xid uint32) bool {
	return int32(xid-v.next) < 0 && !slices.Contains(v.running, xid) // the numbers wrap around
}

// Equal reports whether two snapshots have the same transactions.
func (v Visibility) Equal(other Visibility) bool {
	return v.next == other.next && slices.Equal(v.running, other.running)
}

// parseVisibility reads a snapshot such as 10:20:10,14. Its numbers have 64 bits, of which the log has the lower half.
func parseVisibility(text string) Visibility {
	f := fields(strings.FieldsFunc(text, func(r rune) bool { return r == ':' || r == ',' }))
	f.text() // the oldest one that is running

	v := Visibility{next: f.xid()}
	for len(f) > 0 {
		v.running = append(v.running, f.xid())
	}
	return v
}

// Visibility tells which transactions the next query will see at least.
func (c *Conn) Visibility() (Visibility, error) {
	row, err := firstRow(c.query("SELECT pg_catalog.pg_current_snapshot()"))
	if err != nil {
		return Visibility{}, err
	}
	return parseVisibility(row.text()), nil
}

// The ids of transactions do not say which has come first, so this query looks for traces in the catalog. One command
// creates the rows for a table's type and for all its columns, and that for ctid is never written again.
const hasMovedQuery = `
SELECT bool_or(
	NOT (t.xmin = ctid_row.xmin AND t.cmin = ctid_row.cmin) -- it was renamed, or moved to another schema
	OR age(n.xmin) <= age(ctid_row.xmin) -- its schema was renamed
	OR c.relispartition AND NOT EXISTS ( -- it was attached
		SELECT FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0 AND a.xmin = ctid_row.xmin AND a.cmin = ctid_row.cmin
	))
FROM pg_class c
JOIN pg_type t ON t.oid = c.reltype
JOIN pg_namespace n ON n.oid = c.relnamespace
JOIN pg_attribute ctid_row ON ctid_row.attrelid = c.oid AND ctid_row.attnum = -1
WHERE c.oid IN (%s)`

// SET LOGGED writes a new file, whose first rows are from the transaction that has changed the catalog.
const earlyRowsQuery = `
SELECT EXISTS (SELECT FROM (SELECT xmin %s LIMIT 10000) r WHERE (%s) IS NOT FALSE
	OR age(r.xmin) >= (SELECT age(xmin) FROM pg_class WHERE oid = %d AND relfilenode NOT IN (0, oid)))`

// alteredColumnsQuery finds the columns whose addition or removal may have changed rows that were sent before.
const alteredColumnsQuery = `EXISTS (SELECT FROM pg_attribute WHERE attrelid = %d AND (atthasmissing OR attisdropped))`

// HasEarlyRows reports whether a table may have rows that are older than its place: its name, its schema, the table that
// it is a partition of, or its being logged. ancestors are those of its lineage whose places are in doubt too. Some other
// changes, such as a new owner, look the same. In a table with a key, so does a column that was dropped, or added with a default.
func (c *Conn) HasEarlyRows(t *Table, ancestors []*Table) (bool, error) {
	oids := join(append([]*Table{t}, ancestors...), func(t *Table) string { return formatOID(t.OID) })
	hasMoved := fmt.Sprintf(hasMovedQuery, oids)
	if t.HasKey {
		hasMoved = fmt.Sprintf("SELECT (%s) IS NOT FALSE OR "+alteredColumnsQuery, hasMoved, t.OID)
	}

	var text string
	err := c.ReadBriefly(func() (err error) {
		text, err = c.Value(fmt.Sprintf(earlyRowsQuery, from(t), hasMoved, t.OID))
		return err
	})
	return text == "t", err
}

// ReadBriefly calls read in a transaction that can't write, and whose statements may take half a minute each. A query can
// call functions of the table's owner.
func (c *Conn) ReadBriefly(read func() error) error {
	err := c.Exec(beginSQL + "; SET LOCAL statement_timeout = '30s'; SET LOCAL synchronize_seqscans = off")
	if err == nil {
		err = read()
	}
	return cmp.Or(err, c.Exec("ROLLBACK"))
}

// InSnapshot calls read in a transaction whose queries all see the same rows.
func (c *Conn) InSnapshot(read func(Visibility) error) error {
	seen, err := c.Begin()
	if err == nil {
		c.cache.snapshot = &seen
		err = read(seen)
		c.cache.snapshot = nil
	}
	return cmp.Or(err, c.Exec("ROLLBACK"))
}

// Begin begins a transaction whose queries all see the same rows, and returns which transactions they see.
func (c *Conn) Begin() (Visibility, error) {
	row, err := firstRow(c.query(beginSQL + "; SELECT pg_catalog.pg_current_snapshot()"))
	if err != nil {
		return Visibility{}, err
	}
	return parseVisibility(row.text()), nil
}

// DescribeTransaction names an open transaction, and its session if the user may see that.
func (c *Conn) DescribeTransaction(xid uint32) string {
	text := fmt.Sprint("transaction ", xid)
	session, _ := c.Value(fmt.Sprintf(
		"SELECT 'process ' || pid || ' of user ' || usename FROM pg_stat_activity WHERE backend_xid = '%d'::xid", xid))
	if session == "" { // a broken connection shows elsewhere
		return text
	}
	return session + ", in " + text
}

// OpenTransactions returns the transactions that have written something and have not ended.
func (c *Conn) OpenTransactions() ([]uint32, error) {
	return c.transactions("true")
}

// WritersOf returns the open transactions that have written to some tables or their partitions.
func (c *Conn) WritersOf(tables ...*Table) ([]uint32, error) {
	var members []*Table
	for _, t := range tables {
		members = append(members, t.WithPartitions()...)
	}

	return c.transactions(fmt.Sprintf(`virtualtransaction IN (SELECT virtualtransaction FROM locks
		WHERE mode <> 'AccessShareLock' AND relation IN (%s) AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))`,
		join(members, func(t *Table) string { return formatOID(t.OID) })))
}

func (c *Conn) transactions(condition string) (xids []uint32, err error) {
	rows, err := c.Query(`WITH locks AS MATERIALIZED (SELECT * FROM pg_locks WHERE granted)
		SELECT transactionid FROM locks WHERE locktype = 'transactionid' AND mode = 'ExclusiveLock' AND ` + condition)
	for _, row := range rows {
		xids = append(xids, (*fields)(&row).xid())
	}
	return xids, err
}

// LockHolders describes the sessions that keep others from reading a table.
func (c *Conn) LockHolders(t *Table) string {
	text, _ := c.Value(fmt.Sprintf(`SELECT string_agg(DISTINCT 'process ' || pid, ', ') FROM pg_locks
		WHERE relation = %d AND mode = 'AccessExclusiveLock'`, t.OID))
	if text == "" {
		return "another session"
	}
	return text
}

// IsAwaited reports whether a session waits to lock a table, or one of its partitions, against all readers.
func (c *Conn) IsAwaited(t *Table) (bool, error) {
	oids := join(t.WithPartitions(), func(member *Table) string { return formatOID(member.OID) })
	text, err := c.Value(`SELECT 'yes' FROM pg_locks JOIN pg_database d ON d.oid = database AND datname = current_database()
		WHERE NOT granted AND mode = 'AccessExclusiveLock' AND relation IN (` + oids + ")")
	return text != "", err
}

// WithPartitions returns the table, and then its partitions at all levels.
func (t *Table) WithPartitions() []*Table {
	tables := []*Table{t}
	for _, partition := range t.Partitions {
		tables = append(tables, partition.WithPartitions()...)
	}
	return tables
}
