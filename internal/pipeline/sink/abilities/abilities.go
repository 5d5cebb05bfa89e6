// Package abilities finds out which optional interfaces a target has.
//
// The engine calls [Of] when it opens a task or a session, and makes no type assertions on the target afterwards.
// A new optional interface needs a field in [Target], and package merged must either pass it on or decline it.
package abilities

import (
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// Target is a target with its optional interfaces. Each field has the same target, or nil if the target lacks the interface.
type Target struct {
	replica.Target

	// Names, types and schemas:
	CaseFolder     replica.CaseFolder
	Converter      replica.Converter
	Customizer     replica.Customizer
	Furnisher      replica.Furnisher
	OriginalKeeper replica.OriginalKeeper
	Rebuilder      replica.Rebuilder

	// Tables that exist already:
	Adopter            replica.Adopter
	Appender           Appender
	Auditor            replica.Auditor
	ColumnEmptier      ColumnEmptier
	ColumnMatcher      ColumnMatcher
	ComparisonChecker  ComparisonChecker
	DatabaseIdentifier replica.DatabaseIdentifier
	DirectLoader       DirectLoader
	EmptyFinder        EmptyFinder
	Identifier         replica.Identifier
	OwnColumnChecker   OwnColumnChecker
	PreparedChecker    PreparedChecker
	Replacer           replica.Replacer
	RowCounter         RowCounter

	// Writes and loads:
	Grouper        replica.Grouper
	HashIndexer    HashIndexer
	Indexer        replica.Indexer
	InPlaceStager  InPlaceStager
	Loader         replica.Loader
	Maintainer     replica.Maintainer
	RangeCommitter replica.RangeCommitter
	Spooler        replica.Spooler
	Transactor     replica.Transactor

	// Reads, erasures and tags:
	DetailKeeper replica.DetailKeeper
	Purger       replica.Purger
	RangeScanner replica.RangeScanner
	Remover      replica.Remover
	Rewriter     replica.Rewriter
	Scanner      replica.Scanner
	ScopeScanner replica.ScopeScanner
	Tagger       replica.Tagger
	TagWarner    replica.TagWarner

	// Cutovers:
	Attacher      replica.Attacher
	CutoverMarker replica.CutoverMarker
	Finisher      replica.Finisher
	ObjectKeeper  ObjectKeeper
	SwapPreparer  SwapPreparer
	Tidier        replica.Tidier
}

// Of returns a target with its optional interfaces.
func Of(target replica.Target) *Target {
	t := &Target{Target: target}

	t.CaseFolder, _ = target.(replica.CaseFolder)
	t.Converter, _ = target.(replica.Converter)
	t.Customizer, _ = target.(replica.Customizer)
	t.Furnisher, _ = target.(replica.Furnisher)
	t.OriginalKeeper, _ = target.(replica.OriginalKeeper)
	t.Rebuilder, _ = target.(replica.Rebuilder)

	t.Adopter, _ = target.(replica.Adopter)
	t.Appender, _ = target.(Appender)
	t.Auditor, _ = target.(replica.Auditor)
	t.ColumnEmptier, _ = target.(ColumnEmptier)
	t.ColumnMatcher, _ = target.(ColumnMatcher)
	t.ComparisonChecker, _ = target.(ComparisonChecker)
	t.DatabaseIdentifier, _ = target.(replica.DatabaseIdentifier)
	t.DirectLoader, _ = target.(DirectLoader)
	t.EmptyFinder, _ = target.(EmptyFinder)
	t.Identifier, _ = target.(replica.Identifier)
	t.OwnColumnChecker, _ = target.(OwnColumnChecker)
	t.PreparedChecker, _ = target.(PreparedChecker)
	t.Replacer, _ = target.(replica.Replacer)
	t.RowCounter, _ = target.(RowCounter)

	t.Grouper, _ = target.(replica.Grouper)
	t.HashIndexer, _ = target.(HashIndexer)
	t.Indexer, _ = target.(replica.Indexer)
	t.InPlaceStager, _ = target.(InPlaceStager)
	t.Loader, _ = target.(replica.Loader)
	t.Maintainer, _ = target.(replica.Maintainer)
	t.RangeCommitter, _ = target.(replica.RangeCommitter)
	t.Spooler, _ = target.(replica.Spooler)
	t.Transactor, _ = target.(replica.Transactor)

	t.DetailKeeper, _ = target.(replica.DetailKeeper)
	t.Purger, _ = target.(replica.Purger)
	t.RangeScanner, _ = target.(replica.RangeScanner)
	t.Remover, _ = target.(replica.Remover)
	t.Rewriter, _ = target.(replica.Rewriter)
	t.Scanner, _ = target.(replica.Scanner)
	t.ScopeScanner, _ = target.(replica.ScopeScanner)
	t.Tagger, _ = target.(replica.Tagger)
	t.TagWarner, _ = target.(replica.TagWarner)

	t.Attacher, _ = target.(replica.Attacher)
	t.CutoverMarker, _ = target.(replica.CutoverMarker)
	t.Finisher, _ = target.(replica.Finisher)
	t.ObjectKeeper, _ = target.(ObjectKeeper)
	t.SwapPreparer, _ = target.(SwapPreparer)
	t.Tidier, _ = target.(replica.Tidier)
	return t
}

// ColumnEmptier is a [replica.Adopter] whose prepared tables keep the values of the columns that the source does not send.
type ColumnEmptier interface {
	// HasValues reports whether a row has a value in a column that [replica.Adopter.Survey] has named.
	HasValues(ctx context.Context, name replica.Name, column string) (bool, error)

	// EmptyColumn sets such a column to null in all rows.
	EmptyColumn(ctx context.Context, name replica.Name, column string) error
}

// PreparedChecker is a [replica.Adopter] that can tell a plan what the first load does with a prepared table.
type PreparedChecker interface {
	// CheckPrepared returns the error of [replica.Misfit] if the table does not fit. Otherwise it returns the columns that the
	// pipeline does not write, and whose values the load would lose. It changes nothing.
	CheckPrepared(ctx context.Context, t *replica.Table) (emptied []string, _ error)
}

// OwnColumnChecker is a [replica.Target] in which users can add columns of their own to a table.
type OwnColumnChecker interface {
	// LostColumns returns those columns that have values, if a load from s.From to s.Table would lose them. The step has no State.
	// If the load would lose other objects of the user, it returns the error of [replica.Step.LosesObjects].
	LostColumns(ctx context.Context, s *replica.Step) ([]string, error)
}

// RowCounter is a [replica.Target] that can tell whether somebody has removed the rows of a table.
type RowCounter interface {
	// HasRows reports whether a table has at least so many rows. That must be cheap for one row. It sees all that was written.
	HasRows(ctx context.Context, t *replica.Table, count int64) (bool, error)
}

// EmptyFinder is a [RowCounter] that can check many tables in one round trip.
type EmptyFinder interface {
	// FindEmpty reports for each of at most [replica.MaxGroupTables] tables whether it has no rows.
	FindEmpty(ctx context.Context, tables []*replica.Table) ([]bool, error)
}

// ObjectKeeper is a [replica.Finisher] that also knows the objects beside its tables.
type ObjectKeeper interface {
	HandleObjects(ctx context.Context, r dbobjects.Request, list func() (replica.OwnTables, error)) (dbobjects.Response, error)
}

// SwapPreparer is a [replica.Attacher] that has to keep the DDL of a swap out of the transaction of the tables.
type SwapPreparer interface {
	// PrepareSwap gives a table the column names of its complete staging table, and changes no row.
	PrepareSwap(ctx context.Context, s *replica.Step) error

	// CleanUpSwap removes what a committed swap has left.
	CleanUpSwap(ctx context.Context, name replica.Name) error
}

// InPlaceStager is a [replica.Target] that may load a table in place, without a staging table.
type InPlaceStager interface {
	StagesInPlace() bool
}

// HashIndexer is a [replica.Target] whose tables may lack the index of their hashes until a row has to be found.
type HashIndexer interface {
	// IndexHashes builds the index of the column with [replica.RoleHash], unless the table has it. It returns
	// [replica.ErrPending] if a lock is in the way. Find must work without the index.
	IndexHashes(ctx context.Context, t *replica.Table) error
}

// DirectLoader is a [replica.Adopter] that can load an empty prepared table without a staging table.
type DirectLoader interface {
	// BeginDirectLoad is called in the place of Stage, and gives the table the columns that it lacks. The load then fills the
	// table as it would fill a new one. If the table needs a staging table, it changes nothing and returns [errors.ErrUnsupported].
	BeginDirectLoad(ctx context.Context, s *replica.Step) error
}

// ColumnMatcher is a [replica.Target] in which a copy heeds the columns of a table that exists.
type ColumnMatcher interface {
	// MatchColumns describes the existing columns that those of t go into. It returns a
	// *replica.BlockedError if the table can't take the rows, and changes nothing.
	MatchColumns(ctx context.Context, t *replica.Table) (copies.MatchedColumns, error)
}

// ComparisonChecker is a [replica.Scanner] that can tell whether a table may be resynced by comparison, even if another tool has
// filled it. Such a resync writes new changes beside outdated rows, which may violate a constraint that the source obeys.
type ComparisonChecker interface {
	// WhyNotCompared returns a clause such as "it has triggers" if a table has to be loaded, and else "".
	WhyNotCompared(ctx context.Context, t *replica.Table) (string, error)
}

// Appender is a [replica.Finisher] whose tables only stage rows for the user's tables of the same names.
type Appender interface {
	// AddRows adds the rows of all tables in one transaction. After any error but [copies.ErrUnconfirmed], none has changed.
	AddRows(ctx context.Context, tables []*replica.Table) (copies.Added, error)
}
