package tableread

import (
	"context"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// OpenJoin opens a session, which stops its work when ctx ends.
type OpenJoin func(ctx context.Context) (JoinSession, error)

// JoinSession reads tables as they are now. cdc.JoinSession has the contract of its methods.
type JoinSession interface {
	Tables() ([]tablestream.Name, error)
	Open(name tablestream.Name, number uint32, note string) (*JoinedTable, error)
	AwaitCommits() error
	Close()
}

// JoinedTable is a table in a [JoinSession].
type JoinedTable struct {
	joined.Surveyed
	Layout *Layout
	Key    []string

	Columns func() []rules.Column // with their names as their IDs
	Scan    func(Request) JoinScan
}

// JoinScan is the scan of a [JoinedTable].
type JoinScan interface {
	Scan

	// Count returns the number of rows after a bound, but at most limit. It returns 0 if the source can't count.
	Count(after []string, limit int) (int, error)
}

// JoinReader is the [documents.Reader] over a session, which it opens when that is first needed.
type JoinReader struct {
	Open OpenJoin

	session JoinSession
	tables  map[*documents.Table]*JoinedTable
}

// Connect returns the session, and opens it if there is none.
func (j *JoinReader) Connect(ctx context.Context) (_ JoinSession, err error) {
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
func (j *JoinReader) Table(ctx context.Context, t *documents.Table) (*JoinedTable, error) {
	if opened := j.tables[t]; opened != nil {
		return opened, nil
	}

	session, err := j.Connect(ctx)
	if err != nil {
		return nil, err
	}

	opened, err := session.Open(t.Name, t.Number, t.Note)
	if err != nil {
		return nil, err
	}
	if !opened.Layout.Matches(t.Columns) {
		return nil, tablescan.ErrChanged
	}

	if j.tables == nil {
		j.tables = map[*documents.Table]*JoinedTable{}
	}
	j.tables[t] = opened
	return opened, nil
}

// withScan calls use with the scan for a query. If the database refuses the query's values, it retries with a full scan.
func (j *JoinReader) withScan(ctx context.Context, q documents.Query, use func(*JoinedTable, JoinScan) error) error {
	t, err := j.Table(ctx, q.Table)
	if err == nil {
		filter, _ := tablescan.NewFilter(q.Definition(), &tablescan.Match{Values: q.Values}) // a key is always known
		if err = use(t, t.Scan(Request{Filter: filter, Sources: q.Names()})); errors.Is(err, ErrLookupRefused) {
			err = use(t, t.Scan(Request{}))
		}
	}
	if err != nil {
		return fmt.Errorf("reading table %s: %w", q.Table.Name, err)
	}
	return nil
}

// Read implements [documents.Reader].
func (j *JoinReader) Read(ctx context.Context, q documents.Query, each func(*rules.Row) error) error {
	err := j.withScan(ctx, q, func(opened *JoinedTable, scan JoinScan) error {
		return scan.Read(ctx, Chunk{After: q.After, Last: q.Last}, func(t *Layout, row *rules.Row) error {
			if t != opened.Layout {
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
	err = j.withScan(ctx, q, func(_ *JoinedTable, scan JoinScan) (err error) {
		bound, err = scan.NextBound(q.After, rows)
		return err
	})
	return bound, err
}

// Count implements [documents.Reader].
func (j *JoinReader) Count(ctx context.Context, q documents.Query, limit int) (count int, err error) {
	err = j.withScan(ctx, q, func(_ *JoinedTable, scan JoinScan) (err error) {
		count, err = scan.Count(q.After, limit)
		return err
	})
	return count, err
}

// EmitDocument receives a document and its originals, which are only valid during the call.
type EmitDocument func(document []byte, originals tablestream.Originals) error

// Documents calls each with the documents of the root rows that readRoots passes on. That needs another connection than the
// builder's.
func Documents(ctx context.Context, p *documents.Plan, b *documents.Builder, readRoots Func, each EmitDocument) error {
	emit := func(_, document []byte) error {
		if document == nil {
			return nil
		}
		return each(document, b.Originals())
	}

	root := Member{Table: p.Root().Table}
	err := readRoots(ctx, func(t *Layout, row *rules.Row) error {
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
