package tableread

import (
	"context"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// Survey returns what the plans of documents need to know about a table besides its columns.
func Survey(t *sourcedb.JoinedTable) joined.Surveyed {
	return joined.Surveyed{
		Facts: documents.Facts{
			ForeignKeys:    t.ForeignKeys,
			Indexes:        t.Indexes,
			IgnoresCase:    t.IgnoresCase,
			IgnoresPadding: t.IgnoresPadding,
			Identity:       t.Identity,
		},
		Quote:             t.Quote,
		IdentityStatement: t.IdentityStatement,
		CompleteIdentity:  t.CompleteIdentity,
	}
}

// joinedColumns returns the columns of a table, with their names as their IDs.
func joinedColumns(t *sourcedb.JoinedTable) []rules.Column {
	v := sourcedb.Version{Table: t.Table}
	for _, c := range t.Table.Described {
		v.Columns = append(v.Columns, sourcedb.ColumnVersion{ID: c.Name, Name: c.Name})
	}
	return ColumnsOf(&v, false)
}

// JoinReader is the [documents.Reader] over a session, which it opens when that is first needed.
type JoinReader struct {
	Open sourcedb.OpenJoin

	session sourcedb.JoinSession
	tables  map[*documents.Table]*sourcedb.JoinedTable
}

// Connect returns the session, and opens it if there is none.
func (j *JoinReader) Connect(ctx context.Context) (_ sourcedb.JoinSession, err error) {
	if j.session == nil {
		if j.session, err = j.Open(ctx); err != nil {
			j.session = nil
		}
	}
	return j.session, err
}

// Close ends the session. The reader can be used again.
func (j *JoinReader) Close() {
	if j.session != nil {
		j.session.Close()
	}
	j.session, j.tables = nil, nil
}

// ForgetTables clears the cache of open tables, so that each table is opened again before its next read.
func (j *JoinReader) ForgetTables() { clear(j.tables) }

// AwaitCommits makes later reads see all transactions that are in the log.
func (j *JoinReader) AwaitCommits(ctx context.Context) error {
	session, err := j.Connect(ctx)
	if err != nil {
		return err
	}
	return session.AwaitCommits()
}

// Table returns a table of the session, provided that it has the columns that a plan was made for.
func (j *JoinReader) Table(ctx context.Context, t *documents.Table) (*sourcedb.JoinedTable, error) {
	if opened := j.tables[t]; opened != nil {
		return opened, nil
	}

	session, err := j.Connect(ctx)
	if err != nil {
		return nil, err
	}

	opened, err := session.Open(sourcedb.Version{ID: sourcedb.IDOf(t.Name), Number: t.Number, Note: t.Note})
	if err != nil {
		return nil, err
	}
	if !HasColumns(opened.Table, t.Columns) {
		return nil, tablescan.ErrChanged
	}

	if j.tables == nil {
		j.tables = map[*documents.Table]*sourcedb.JoinedTable{}
	}
	j.tables[t] = opened
	return opened, nil
}

// withScan calls use with the scan for a query. If the database refuses the query's values, it retries with a full scan.
func (j *JoinReader) withScan(ctx context.Context, q documents.Query, use func(*sourcedb.JoinedTable, sourcedb.Scan) error) error {
	t, err := j.Table(ctx, q.Table)
	if err == nil {
		filter, _ := tablescan.NewFilter(q.Definition(), &tablescan.Match{Values: q.Values}) // a key is always known
		if err = use(t, t.Scan(sourcedb.TableRead{Filter: filter, Sources: q.Names()})); errors.Is(err, sourcedb.ErrLookupRefused) {
			err = use(t, t.Scan(sourcedb.TableRead{}))
		}
	}
	if err != nil {
		return fmt.Errorf("reading table %s: %w", q.Table.Name, err)
	}
	return nil
}

// Read implements [documents.Reader].
func (j *JoinReader) Read(ctx context.Context, q documents.Query, each func(*sourcedb.Row) error) error {
	err := j.withScan(ctx, q, func(opened *sourcedb.JoinedTable, scan sourcedb.Scan) error {
		return scan.Read(ctx, sourcedb.Chunk{After: q.After, Last: q.Last}, func(t *sourcedb.Table, row *sourcedb.Row) error {
			if t != opened.Table {
				return tablescan.ErrChanged
			}
			return each(row)
		})
	})
	if errors.Is(err, documents.ErrStopped) { // the rest of the result is still on its way
		j.Close()
	}
	return err
}

// NextBound implements [documents.Reader].
func (j *JoinReader) NextBound(ctx context.Context, q documents.Query, rows int) (bound []string, err error) {
	err = j.withScan(ctx, q, func(_ *sourcedb.JoinedTable, scan sourcedb.Scan) (err error) {
		bound, err = scan.NextBound(sourcedb.Chunk{After: q.After}, rows)
		return err
	})
	return bound, err
}

// Count implements [documents.Reader]. It returns 0 if the source can't count.
func (j *JoinReader) Count(ctx context.Context, q documents.Query, limit int) (count int, err error) {
	err = j.withScan(ctx, q, func(_ *sourcedb.JoinedTable, scan sourcedb.Scan) (err error) {
		if counter, canCount := scan.(sourcedb.RowCounter); canCount {
			count, err = counter.CountRows(sourcedb.Chunk{After: q.After}, limit)
		}
		return err
	})
	return count, err
}

// EmitDocument receives a document and its originals, which are only valid during the call.
type EmitDocument func(document []byte, originals tablestream.Originals) error

// Documents calls each with the documents of the root rows that readRoots passes on. That needs another connection than the
// builder's.
func Documents(ctx context.Context, p *documents.Plan, b *documents.Builder, readRoots sourcedb.ReadFunc, each EmitDocument) error {
	emit := func(_, document []byte) error {
		if document == nil {
			return nil
		}
		return each(document, b.Originals())
	}

	root := Member{Table: p.Root().Table}
	err := readRoots(ctx, func(t *sourcedb.Table, row *sourcedb.Row) error {
		if !root.Fits(t) {
			return tablescan.ErrChanged
		}
		if err := b.Add(row); err != nil || !b.IsFull() {
			return err
		}
		return b.Flush(ctx, emit)
	})
	if err != nil {
		return err
	}
	return b.Flush(ctx, emit)
}
