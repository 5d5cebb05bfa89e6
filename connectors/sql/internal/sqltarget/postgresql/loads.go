package postgresql

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/rowwriter"
)

// flushEarly has PostgreSQL hand the pages of a transaction to the disk in steps of a megabyte, unless the user has chosen a step.
// Otherwise the kernel collects gigabytes of a load, and all commits on that server stall while it writes them at once.
const flushEarly = `SELECT set_config('backend_flush_after', '1MB', true)
WHERE current_setting('backend_flush_after', true) = '0'`

// commitToDisk makes the commit of a range wait for the disk, if the database does not.
const commitToDisk = "SELECT set_config('synchronous_commit', 'local', true) WHERE current_setting('synchronous_commit') = 'off'"

func (d *Dialect) NewRangeWriter(l *replica.Load) replica.RangeWriter {
	prepare := func(ctx context.Context, tx *batches.Transaction) error {
		return tx.ExecAll(ctx, flushEarly+"; "+commitToDisk)
	}
	return &copyRanges{ServerRanges: d.writer.NewServerRanges(l, prepare), dialect: d, table: l.Table}
}

// AllowsDirectLoad reports false for a table with row level security, which COPY refuses, and for an unlogged one, which a crash
// would empty without the records of its ranges.
func (d *Dialect) AllowsDirectLoad(ctx context.Context, name sqldb.TableName) (bool, error) {
	const query = `SELECT 'found' FROM pg_class WHERE (relpersistence <> 'p' OR row_security_active(oid))
		AND oid IN (SELECT $1::regclass UNION SELECT relid FROM pg_partition_tree($1::regclass)) LIMIT 1`
	hasObstacle, err := sqldb.FindsRow(ctx, d.DB, query, d.QuoteTable(name))
	return !hasObstacle, err
}

func (d *Dialect) OpenSpool(ctx context.Context, t *replica.Table) (replica.Spool, error) {
	if d.writer.HasSpool() {
		return nil, nil
	}
	_ = d.postponeKey(ctx, t) // if a reader or a foreign key is in the way, the load is only slower
	return d.writer.NewSpool(ctx, t, func(*batches.Transaction) {})
}

// WriteRows first reads the labels of the user's enums again, since the user may have added one.
func (d *Dialect) WriteRows(ctx context.Context, tx *batches.Transaction, _ *replica.Table, l *batches.Layout, b *replica.Batch) error {
	if slices.ContainsFunc(l.Shape.Columns, func(c *cells.Column) bool { return c.Labels != nil }) {
		if err := readLabels(ctx, tx, l.Shape.Table); err != nil {
			return err
		}
	}
	return d.writer.EncodeAndRun(ctx, tx, l, b)
}

func (*Dialect) InsertAll(quoted, columns string) string {
	return "INSERT INTO " + quoted + " (" + columns + ") OVERRIDING SYSTEM VALUE"
}

func (*Dialect) DropTemporary(quoted string) string { return "DROP TABLE IF EXISTS " + quoted }

// The limit for the entries of an index can't be raised.

func (*Dialect) IsKeyTooLong(*replica.Table, error) bool        { return false }
func (*Dialect) WidenKey(context.Context, *replica.Table) error { return errors.ErrUnsupported }

// PostgreSQL builds an index faster at once than row by row. So a large load goes into a table without its primary key.
// Only the catalog says whether the key is there, so any task can add it.

// postponeKey drops the primary key of an empty table.
func (d *Dialect) postponeKey(ctx context.Context, t *replica.Table) error {
	const query = "SELECT conname FROM pg_constraint WHERE conrelid = $1::regclass AND contype = 'p' AND pg_relation_size(conrelid) = 0"
	if t.IsStaged || t.IsPrepared { // a swap reads the key from the staging table, and a prepared table's key is the user's
		return nil
	}

	d.Cache.HasKey.Set(d.NameOf(t), false)
	return d.InTransaction(ctx, func(tx *batches.Transaction) error {
		names, err := sqldb.Texts(ctx, tx, query, d.Quoted(t))
		if err != nil || len(names) == 0 {
			return err
		}
		return tx.ExecAll(ctx, "ALTER TABLE "+d.Quoted(t)+" DROP CONSTRAINT "+d.Quote(names[0][0]))
	})
}

// sortMemory lets a transaction sort a key in memory, unless the server has another setting than the default of 64 MB. Only one
// at a time gets so much.
const sortMemory = `SELECT set_config(name, '256MB', true) FROM pg_settings
WHERE name = 'maintenance_work_mem' AND source = 'default' AND (SELECT pg_try_advisory_xact_lock(hashtext('penstock sorts')))`

// EnsureKey adds the primary key to a table that lacks it.
func (d *Dialect) EnsureKey(ctx context.Context, t *replica.Table) error {
	const query = `SELECT relname FROM pg_class c WHERE oid = to_regclass($1) AND relkind = 'r'
		AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p')`
	name := d.NameOf(t)
	if d.Cache.HasKey.Get(name) || t.IsPrepared && !t.IsStaged {
		return nil
	}
	if d.OmitsRowNumbers(t) || d.AddsRows() && !d.HasServers { // the rows of such a copy are only appended, so no write needs a key
		return nil
	}

	err := d.InTransaction(ctx, func(tx *batches.Transaction) error {
		if keyless, err := sqldb.Texts(ctx, tx, query, d.Quoted(t)); err != nil || len(keyless) == 0 {
			return err
		}
		if lockstep.IsMember(ctx) {
			return errSlowStep
		}
		if err := tx.ExecAll(ctx, "LOCK TABLE "+d.Quoted(t), sortMemory); err != nil {
			return err
		}
		if keyless, err := sqldb.Texts(ctx, tx, query, d.Quoted(t)); err != nil || len(keyless) == 0 {
			return err // another writer may have added it meanwhile
		}

		d.Cache.Layouts.Clear()
		return tx.ExecAll(ctx, "ALTER TABLE "+d.Quoted(t)+" ADD "+d.PrimaryKey(t))
	})

	// The engine stores the need for a load with another write, which would fail in the same way if it tried to add the
	// key again. So the table counts as having its key, and gets it with that load.
	const uniqueViolation, notNullViolation, undefinedColumn = "23505", "23502", "42703"
	if e := serverError(err); e.Code == uniqueViolation || e.Code == notNullViolation || e.Code == undefinedColumn {
		d.Cache.HasKey.Set(name, true)
		return fmt.Errorf("%w: its primary key can't be added: %s", replica.ErrNeedsLoad, e.Message)
	}
	if err == nil {
		d.Cache.HasKey.Set(name, true)
	}
	return err
}

// copyRanges writes ranges into PostgreSQL, and also accepts the tuples of another server's binary COPY. It passes the
// tuples on unchanged, unless the table has columns that the source lacks.
type copyRanges struct {
	*rowwriter.ServerRanges
	dialect *Dialect
	table   *replica.Table

	// These are set by NativeFormat.
	shape       *catalog.Shape // the columns of a tuple, followed by the table's own
	ownEncoders []cells.BinaryEncoder
	ownColumns  []replica.Column

	tuples *bytes.Buffer // that wait for the next COPY, or nil
}

// The server sets up a thousand tuple slots for each COPY, so several pieces are collected for one. Streaming them
// into an open COPY would let a frozen worker keep its locks, since idle_in_transaction_session_timeout does not end a COPY.
const bytesPerCopy = 3 << 20

var tupleBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// noCopyError is the reason why a table can't be loaded from the tuples of a binary COPY.
type noCopyError string

func (e noCopyError) Error() string { return string(e) }
func (noCopyError) Unwrap() error   { return errors.ErrUnsupported }

// NativeFormat implements [replica.NativeWriter].
func (w *copyRanges) NativeFormat(ctx context.Context, count int) (none tablestream.NativeFormat, _ error) {
	t := w.table
	if t.IsPrepared {
		return none, noCopyError("a user has prepared it, so each value has to be checked")
	}

	target, err := w.Table(ctx)
	if err != nil {
		return none, err
	}

	f := tablestream.NativeFormat{Name: tablestream.PostgreSQLCopy, Types: make([]string, count)}
	stored := t.Columns
	if w.dialect.OmitsRowNumbers(t) {
		stored = stored[:len(stored)-1]
	}

	var copied []*cells.Column
	for i, c := range stored {
		column := target.Columns[c.Name]
		if column == nil {
			return none, noCopyError("a target lacks its column " + c.Name)
		}
		if column.IsGenerated && t.IsFull {
			continue
		}

		e := cells.NewEncoder(w.dialect.DB, cells.NewField(c.Name, c.Type.Schema), column)
		copied = append(copied, column)

		var canCopy bool
		if i < count {
			f.Types[i], canCopy = e.CopyType(), e.CopyType() != ""
		} else {
			w.ownEncoders, canCopy = append(w.ownEncoders, e.BinaryEncoder()), e.BinaryEncoder() != nil
		}
		if !canCopy {
			reason := fmt.Sprintf("column %s has the type %s in a target, which needs rows", c.Name, column.Declaration)
			return none, noCopyError(reason)
		}
	}

	w.shape, w.ownColumns = target.ShapeOf(copied, 0).BinaryShape(), stored[count:]
	return f, nil
}

// AddNative implements [replica.NativeWriter].
func (w *copyRanges) AddNative(ctx context.Context, number int64, tuples []byte, own *columns.Batch) (err error) {
	if len(w.ownColumns) > 0 {
		if tuples, err = w.withOwnValues(tuples, own); err != nil {
			return err
		}
	}

	if w.IsSkipped() {
		return nil
	}
	if len(tuples) >= bytesPerCopy { // copying a very large row would enlarge a pooled buffer for good
		return w.Insert(ctx, number, func(ctx context.Context, tx *batches.Transaction) error { return tx.CopyTuples(ctx, w.shape, tuples) })
	}

	if w.tuples == nil {
		w.tuples = tupleBuffers.Get().(*bytes.Buffer)
		w.tuples.Reset()
	}
	if w.tuples.Write(tuples); w.tuples.Len() < bytesPerCopy {
		return nil
	}
	return w.flush(ctx, number)
}

// flush inserts the tuples that wait.
func (w *copyRanges) flush(ctx context.Context, number int64) error {
	tuples := w.tuples
	if w.tuples = nil; tuples == nil {
		return nil
	}

	return w.Insert(ctx, number, func(ctx context.Context, tx *batches.Transaction) error {
		err := tx.CopyTuples(ctx, w.shape, tuples.Bytes())
		if err == nil { // after an error, the driver may still be reading the buffer
			tupleBuffers.Put(tuples)
		}
		return err
	})
}

// EndRange implements [replica.RangeWriter].
func (w *copyRanges) EndRange(ctx context.Context, number int64) (wantsMore bool, _ error) {
	if err := w.flush(ctx, number); err != nil {
		return false, err
	}
	return w.ServerRanges.EndRange(ctx, number)
}

var errMalformedTuples = errors.New("the tuples of a load are malformed")

// withOwnValues returns the tuples with the values of a batch appended to each. A tuple consists of the number of its
// fields, followed by the length and the bytes of each field. The length of null is -1.
func (w *copyRanges) withOwnValues(tuples []byte, own *columns.Batch) ([]byte, error) {
	const countBytes, lengthBytes, usualValueBytes = 2, 4, 8
	extended := make([]byte, 0, len(tuples)+own.Rows*len(w.ownColumns)*(lengthBytes+usualValueBytes))

	var scratch []byte
	for row := range own.Rows {
		end := countBytes
		for range len(w.shape.Columns) - len(w.ownColumns) {
			if end+lengthBytes > len(tuples) {
				return nil, errMalformedTuples
			}
			end += lengthBytes + max(int(int32(binary.BigEndian.Uint32(tuples[end:]))), 0)
		}
		if end > len(tuples) {
			return nil, errMalformedTuples
		}

		extended = append(binary.BigEndian.AppendUint16(extended, uint16(len(w.shape.Columns))), tuples[countBytes:end]...)
		for i, encode := range w.ownEncoders {
			var fits bool
			value := own.Vectors[i].ValueAt(row, w.ownColumns[i].Type.Schema, &scratch)
			if extended, fits = encode.AppendField(extended, value); !fits {
				return nil, errMalformedTuples
			}
		}
		tuples = tuples[end:]
	}

	if len(tuples) > 0 {
		return nil, errMalformedTuples
	}
	return extended, nil
}
