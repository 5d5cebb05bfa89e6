package cdc

import (
	"context"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/connect-api/cdc/internal/documents"
	"github.com/penstockio/penstock/connect-api/cdc/internal/joined"
	"github.com/penstockio/penstock/connect-api/cdc/internal/rules"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// Joiner is a [Database] whose tables can be joined into documents (replica.documents). Its streams must be [TableReader]s, and
// may be [CommitAwaiter]s.
type Joiner interface {
	// PrepareJoin returns the function that opens sessions. That may run on any goroutine, so it must not use the task's state.
	PrepareJoin() OpenJoin

	// EndOfLog asks the database where its log ends now.
	EndOfLog() (Place, error)
}

// OpenJoin opens a session, which stops its work when ctx ends.
type OpenJoin func(ctx context.Context) (JoinSession, error)

// CommitAwaiter is a [Stream] that knows best when queries see the transactions that it has passed on.
type CommitAwaiter interface {
	// AwaitStreamed returns when they do. If that takes long, it returns a [WaitError].
	AwaitStreamed(ctx context.Context) error
}

// JoinSession reads tables as they are now, over a connection of its own. It should not wait for a lock for more than a second or
// two. After an error it may be closed without further use.
type JoinSession interface {
	// Tables returns the captured tables.
	Tables() ([]TableID, error)

	// Open describes a table. Of the version it gets the ID, and the Number and the Note if they are known. It returns
	// tablescan.ErrChanged if the table is gone.
	Open(v Version) (*JoinedTable, error)

	// AwaitCommits makes later reads see all transactions that are in the log. It need not if the stream is a [CommitAwaiter].
	AwaitCommits() error

	Close()
}

// JoinedTable is a table in a [JoinSession].
type JoinedTable struct {
	Table *Table
	Key   []string

	ForeignKeys    []ForeignKey // their effects do not matter
	Indexes        []Index
	IgnoresCase    []string // the columns whose collations do
	IgnoresPadding []string // the columns in which trailing spaces do not count

	// Identity has the columns that the log has of an old row, or is nil if it has all. IdentityStatement makes it have all.
	// CompleteIdentity runs that, and is nil unless the user has allowed it.
	Identity          []string
	IdentityStatement string
	CompleteIdentity  func() error

	Quote func(name string) string // for SQL

	// Scan returns the scan of the rows that [TableRead.Lookup] selects. Its bounds are keys, so without a key it has none. It
	// returns the errors of a [ReadFunc].
	Scan func(TableRead) Scan
}

// Index is an index by which all rows of a table can be found.
type Index struct {
	Columns  []string // at least one
	IsUnique bool     // no two rows have the same values in them
}

func (t *JoinedTable) facts() documents.Facts {
	f := documents.Facts{IgnoresCase: t.IgnoresCase, IgnoresPadding: t.IgnoresPadding, Identity: t.Identity}
	for _, key := range t.ForeignKeys {
		f.ForeignKeys = append(f.ForeignKeys, key.forDocuments())
	}
	for _, index := range t.Indexes {
		f.Indexes = append(f.Indexes, documents.Index(index))
	}
	return f
}

func (t *JoinedTable) surveyed() joined.Surveyed {
	return joined.Surveyed{Facts: t.facts(), Quote: t.Quote, IdentityStatement: t.IdentityStatement, CompleteIdentity: t.CompleteIdentity}
}

func (k ForeignKey) forDocuments() documents.ForeignKey {
	return documents.ForeignKey{Columns: k.Columns, Parent: k.Parent.name(), ParentColumns: k.ParentColumns}
}

func idOf(t *documents.Table) TableID {
	return TableID{t.Name.Namespace, t.Name.Table}
}

// joinReader is the [documents.Reader] over a session, which it opens when that is first needed.
type joinReader struct {
	open    OpenJoin
	session JoinSession
	tables  map[*documents.Table]*JoinedTable
}

func (j *joinReader) connect(ctx context.Context) (_ JoinSession, err error) {
	if j.session == nil {
		if j.session, err = j.open(ctx); err != nil {
			j.session = nil
		}
	}
	return j.session, err
}

// close ends the session. The reader can be used again.
func (j *joinReader) close() {
	if j.session != nil {
		j.session.Close()
	}
	j.session, j.tables = nil, nil
}

func (j *joinReader) awaitCommits(ctx context.Context) error {
	session, err := j.connect(ctx)
	if err != nil {
		return err
	}
	return session.AwaitCommits()
}

// table returns a table of the session, provided that it has the columns that a plan was made for.
func (j *joinReader) table(ctx context.Context, t *documents.Table) (*JoinedTable, error) {
	if opened := j.tables[t]; opened != nil {
		return opened, nil
	}
	session, err := j.connect(ctx)
	if err != nil {
		return nil, err
	}

	opened, err := session.Open(Version{ID: idOf(t), Number: t.Number, Note: t.Note})
	if err != nil {
		return nil, err
	}
	if planned := (sourceTable{Table: t.Table}); !planned.fits(opened.Table) {
		return nil, tablescan.ErrChanged
	}
	if j.tables == nil {
		j.tables = map[*documents.Table]*JoinedTable{}
	}
	j.tables[t] = opened
	return opened, nil
}

// withScan calls use with the scan for a query. If the database refuses its values, it does so again with one of all rows.
func (j *joinReader) withScan(ctx context.Context, q documents.Query, use func(*JoinedTable, Scan) error) error {
	t, err := j.table(ctx, q.Table)
	if err == nil {
		filter, _ := new(tablescan.Request).Filter(q.Definition(), &tablescan.Match{Values: q.Values}) // a key is always known
		if err = use(t, t.Scan(TableRead{filter: filter, sources: q.Names()})); errors.Is(err, ErrLookupRefused) {
			err = use(t, t.Scan(TableRead{}))
		}
	}
	if err != nil {
		return fmt.Errorf("reading table %s: %w", q.Table.Name, err)
	}
	return nil
}

func (j *joinReader) Read(ctx context.Context, q documents.Query, each func(*rules.Row) error) error {
	return j.withScan(ctx, q, func(opened *JoinedTable, scan Scan) error {
		return scan.Read(ctx, Chunk{After: q.After, Last: q.Last}, func(t *Table, row *Row) error {
			if t != opened.Table {
				return tablescan.ErrChanged
			}
			return each(row.forRules())
		})
	})
}

func (j *joinReader) NextBound(ctx context.Context, q documents.Query, rows int) (bound []string, err error) {
	err = j.withScan(ctx, q, func(_ *JoinedTable, scan Scan) (err error) {
		bound, err = scan.NextBound(Chunk{After: q.After}, rows)
		return err
	})
	return bound, err
}
