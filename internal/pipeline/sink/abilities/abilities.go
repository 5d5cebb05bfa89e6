// Package abilities finds out which optional interfaces a target has.
//
// The engine calls [Of] when it opens a task or a session, and makes no type assertions on the target afterwards.
// A new optional interface needs a field in [Target], and package merged must either pass it on or decline it.
package abilities

import (
	"context"

	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// Target is a target with its optional interfaces. Each field has the same target, or nil if the target lacks the interface.
type Target struct {
	contract.Target

	// Names, types and schemas:
	CaseFolder     contract.CaseFolder
	Converter      contract.Converter
	Customizer     contract.Customizer
	Furnisher      contract.Furnisher
	OriginalKeeper contract.OriginalKeeper
	Rebuilder      contract.Rebuilder

	// Tables that exist already:
	Adopter            contract.Adopter
	Appender           Appender
	Auditor            contract.Auditor
	ColumnEmptier      ColumnEmptier
	ColumnMatcher      ColumnMatcher
	ComparisonChecker  ComparisonChecker
	DatabaseIdentifier contract.DatabaseIdentifier
	DirectLoader       DirectLoader
	EmptyFinder        EmptyFinder
	Identifier         contract.Identifier
	OwnColumnChecker   OwnColumnChecker
	PreparedChecker    PreparedChecker
	Replacer           contract.Replacer
	RowCounter         RowCounter

	// Writes and loads:
	Grouper        contract.Grouper
	HashIndexer    HashIndexer
	Indexer        contract.Indexer
	InPlaceStager  InPlaceStager
	Loader         contract.Loader
	Maintainer     contract.Maintainer
	RangeCommitter contract.RangeCommitter
	Spooler        contract.Spooler
	Transactor     contract.Transactor

	// Reads, erasures and tags:
	DetailKeeper contract.DetailKeeper
	Purger       contract.Purger
	RangeScanner contract.RangeScanner
	Remover      contract.Remover
	Rewriter     contract.Rewriter
	Scanner      contract.Scanner
	ScopeScanner contract.ScopeScanner
	Tagger       contract.Tagger
	TagWarner    contract.TagWarner

	// Cutovers:
	Attacher      contract.Attacher
	CutoverMarker contract.CutoverMarker
	Finisher      contract.Finisher
	ObjectKeeper  ObjectKeeper
	SwapPreparer  SwapPreparer
	Tidier        contract.Tidier
}

// Of returns a target with its optional interfaces.
func Of(target contract.Target) *Target {
	t := &Target{Target: target}

	t.CaseFolder, _ = target.(contract.CaseFolder)
	t.Converter, _ = target.(contract.Converter)
	t.Customizer, _ = target.(contract.Customizer)
	t.Furnisher, _ = target.(contract.Furnisher)
	t.OriginalKeeper, _ = target.(contract.OriginalKeeper)
	t.Rebuilder, _ = target.(contract.Rebuilder)

	t.Adopter, _ = target.(contract.Adopter)
	t.Appender, _ = target.(Appender)
	t.Auditor, _ = target.(contract.Auditor)
	t.ColumnEmptier, _ = target.(ColumnEmptier)
	t.ColumnMatcher, _ = target.(ColumnMatcher)
	t.ComparisonChecker, _ = target.(ComparisonChecker)
	t.DatabaseIdentifier, _ = target.(contract.DatabaseIdentifier)
	t.DirectLoader, _ = target.(DirectLoader)
	t.EmptyFinder, _ = target.(EmptyFinder)
	t.Identifier, _ = target.(contract.Identifier)
	t.OwnColumnChecker, _ = target.(OwnColumnChecker)
	t.PreparedChecker, _ = target.(PreparedChecker)
	t.Replacer, _ = target.(contract.Replacer)
	t.RowCounter, _ = target.(RowCounter)

	t.Grouper, _ = target.(contract.Grouper)
	t.HashIndexer, _ = target.(HashIndexer)
	t.Indexer, _ = target.(contract.Indexer)
	t.InPlaceStager, _ = target.(InPlaceStager)
	t.Loader, _ = target.(contract.Loader)
	t.Maintainer, _ = target.(contract.Maintainer)
	t.RangeCommitter, _ = target.(contract.RangeCommitter)
	t.Spooler, _ = target.(contract.Spooler)
	t.Transactor, _ = target.(contract.Transactor)

	t.DetailKeeper, _ = target.(contract.DetailKeeper)
	t.Purger, _ = target.(contract.Purger)
	t.RangeScanner, _ = target.(contract.RangeScanner)
	t.Remover, _ = target.(contract.Remover)
	t.Rewriter, _ = target.(contract.Rewriter)
	t.Scanner, _ = target.(contract.Scanner)
	t.ScopeScanner, _ = target.(contract.ScopeScanner)
	t.Tagger, _ = target.(contract.Tagger)
	t.TagWarner, _ = target.(contract.TagWarner)

	t.Attacher, _ = target.(contract.Attacher)
	t.CutoverMarker, _ = target.(contract.CutoverMarker)
	t.Finisher, _ = target.(contract.Finisher)
	t.ObjectKeeper, _ = target.(ObjectKeeper)
	t.SwapPreparer, _ = target.(SwapPreparer)
	t.Tidier, _ = target.(contract.Tidier)
	return t
}

// ColumnEmptier is a [contract.Adopter] whose prepared tables keep the values of the columns that the source does not send.
type ColumnEmptier interface {
	// HasValues reports whether a row has a value in a column that [contract.Adopter.Survey] has named.
	HasValues(ctx context.Context, name contract.Name, column string) (bool, error)

	// EmptyColumn sets such a column to null in all rows.
	EmptyColumn(ctx context.Context, name contract.Name, column string) error
}

// PreparedChecker is a [contract.Adopter] that can tell a plan what the first load does with a prepared table.
type PreparedChecker interface {
	// CheckPrepared returns the error of [contract.Misfit] if the table does not fit. Otherwise it returns the columns that the
	// pipeline does not write, and whose values the load would lose. It changes nothing.
	CheckPrepared(ctx context.Context, t *contract.Table) (emptied []string, _ error)
}

// OwnColumnChecker is a [contract.Target] in which users can add columns of their own to a table.
type OwnColumnChecker interface {
	// LostColumns returns those columns that have values, if a load from s.From to s.Table would lose them. The step has no State.
	// If the load would lose other objects of the user, it returns the error of [contract.Step.LosesObjects].
	LostColumns(ctx context.Context, s *contract.Step) ([]string, error)
}

// RowCounter is a [contract.Target] that can tell whether somebody has removed the rows of a table.
type RowCounter interface {
	// HasRows reports whether a table has at least so many rows. That must be cheap for one row. It sees all that was written.
	HasRows(ctx context.Context, t *contract.Table, count int64) (bool, error)
}

// EmptyFinder is a [RowCounter] that can check many tables in one round trip.
type EmptyFinder interface {
	// FindEmpty reports for each of at most [contract.MaxGroupTables] tables whether it has no rows.
	FindEmpty(ctx context.Context, tables []*contract.Table) ([]bool, error)
}

// ObjectKeeper is a [contract.Finisher] that also knows the objects beside its tables.
type ObjectKeeper interface {
	HandleObjects(ctx context.Context, r dbobjects.Request, list func() (contract.OwnTables, error)) (dbobjects.Response, error)
}

// SwapPreparer is a [contract.Attacher] that has to keep the DDL of a swap out of the transaction of the tables.
type SwapPreparer interface {
	// PrepareSwap gives a table the column names of its complete staging table, and changes no row.
	PrepareSwap(ctx context.Context, s *contract.Step) error

	// CleanUpSwap removes what a committed swap has left.
	CleanUpSwap(ctx context.Context, name contract.Name) error
}

// InPlaceStager is a [contract.Target] that may load a table in place, without a staging table.
type InPlaceStager interface {
	StagesInPlace() bool
}

// HashIndexer is a [contract.Target] whose tables may lack the index of their hashes until a row has to be found.
type HashIndexer interface {
	// IndexHashes builds the index of the column with [contract.RoleHash], unless the table has it. It returns
	// [contract.ErrPending] if a lock is in the way. Find must work without the index.
	IndexHashes(ctx context.Context, t *contract.Table) error
}

// DirectLoader is a [contract.Adopter] that can load an empty prepared table without a staging table.
type DirectLoader interface {
	// BeginDirectLoad is called in the place of Stage, and gives the table the columns that it lacks. The load then fills the
	// table as it would fill a new one. If the table needs a staging table, it changes nothing and returns [errors.ErrUnsupported].
	BeginDirectLoad(ctx context.Context, s *contract.Step) error
}

// ColumnMatcher is a [contract.Target] in which a copy heeds the columns of a table that exists.
type ColumnMatcher interface {
	// MatchColumns describes the existing columns that those of t go into. It returns a
	// *contract.BlockedError if the table can't take the rows, and changes nothing.
	MatchColumns(ctx context.Context, t *contract.Table) (copies.MatchedColumns, error)
}

// ComparisonChecker is a [contract.Scanner] that can tell whether a table may be resynced by comparison, even if another tool has
// filled it. Such a resync writes new changes beside outdated rows, which may violate a constraint that the source obeys.
type ComparisonChecker interface {
	// WhyNotCompared returns a clause such as "it has triggers" if a table has to be loaded, and else "".
	WhyNotCompared(ctx context.Context, t *contract.Table) (string, error)
}

// Appender is a [contract.Finisher] whose tables only stage rows for the user's tables of the same names.
type Appender interface {
	// AddRows adds the rows of all tables in one transaction. After any error but [copies.ErrUnconfirmed], none has changed.
	AddRows(ctx context.Context, tables []*contract.Table) (copies.Added, error)
}
