package cdc

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// These are the codes of the conditions about documents.
const (
	CodeDocumentTooLarge = joined.CodeDocumentTooLarge // a document is left out
	CodeDocumentsDelayed = joined.CodeDocumentsDelayed // their tables can't be read for now
	CodeJoinIndexMissing = joined.CodeJoinIndexMissing // each change scans a table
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
	// returns the errors of a [ReadFunc], and may be a [RowCounter].
	Scan func(TableRead) Scan
}

// RowCounter is a [Scan] of a [JoinedTable] that can count its rows. Without it, the status shows too few waiting documents.
type RowCounter interface {
	// CountRows returns the number of rows in a chunk, but at most limit.
	CountRows(within Chunk, limit int) (int, error)
}

// Index is an index by which all rows of a table can be found.
type Index struct {
	Columns  []string // at least one
	IsUnique bool     // no two rows have the same values in them
}

// CheckDocuments returns an error for each of replica.documents that does not fit the tables, and for each index or replica
// identity that they lack.
func (s *Settings) CheckDocuments(ctx context.Context, open OpenJoin) error {
	return s.forEngine().CheckDocuments(ctx, open.forEngine())
}

// NewPreviewer returns the session for [connectapi.Source.OpenScanner], which shows some of replica.documents.
func (s *Settings) NewPreviewer(open OpenJoin) connectapi.Scanner {
	return tableread.NewPreviewer(s.forEngine(), open.forEngine())
}

// engineJoiner is the [source.Joiner].
type engineJoiner struct{ joiner Joiner }

func (j engineJoiner) PrepareJoin() tableread.OpenJoin { return j.joiner.PrepareJoin().forEngine() }

func (j engineJoiner) EndOfLog() (load.Place, error) {
	end, err := j.joiner.EndOfLog()
	return load.Place(end), err
}

func (open OpenJoin) forEngine() tableread.OpenJoin {
	if open == nil {
		return nil
	}
	return func(ctx context.Context) (tableread.JoinSession, error) {
		session, err := open(ctx)
		return joinSession{session}, err
	}
}

// joinSession is the [tableread.JoinSession].
type joinSession struct{ JoinSession }

func (s joinSession) Tables() ([]tablestream.Name, error) {
	ids, err := s.JoinSession.Tables()
	return convertAll(ids, TableID.name), err
}

func (s joinSession) Open(name tablestream.Name, number uint32, note string) (*tableread.JoinedTable, error) {
	t, err := s.JoinSession.Open(Version{ID: idOf(name), Number: number, Note: note})
	if err != nil {
		return nil, err
	}
	return &tableread.JoinedTable{
		Surveyed: t.surveyed(),
		Layout:   &t.Table.layout,
		Key:      t.Key,
		Columns:  t.columns,
		Scan:     func(r tableread.Request) tableread.JoinScan { return engineScan{t.Scan(tableReadOf(r))} },
	}, nil
}

func (t *JoinedTable) columns() []rules.Column {
	v := Version{Table: t.Table}
	for _, c := range t.Table.columns {
		v.Columns = append(v.Columns, ColumnVersion{ID: c.Name, Name: c.Name})
	}
	return v.columns(false)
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
