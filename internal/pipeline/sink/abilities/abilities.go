// Package abilities finds out which optional interfaces a target has.
//
// The engine calls [Of] when it opens a task or a session, and makes no type assertions on the target afterwards.
// A new optional interface needs a field in [Target]. The tables of several servers lack it until package merged passes it on.
package abilities

import (
	"context"
	"reflect"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// Target is a target with its optional interfaces, in the groups of package replica. Each field has the same target, or nil if
// the target lacks the interface.
type Target struct {
	replica.Target

	// Loads and writes:
	Loader         replica.Loader
	RangeCommitter replica.RangeCommitter
	Indexer        replica.Indexer
	Spooler        replica.Spooler
	HashIndexer    replica.HashIndexer
	Grouper        replica.Grouper
	Transactor     replica.Transactor

	// Verification:
	Scanner           replica.Scanner
	ScopeScanner      replica.ScopeScanner
	RangeScanner      replica.RangeScanner
	ComparisonChecker replica.ComparisonChecker

	// Types and schemas:
	CaseFolder       replica.CaseFolder
	Converter        replica.Converter
	Customizer       replica.Customizer
	OriginalKeeper   replica.OriginalKeeper
	Auditor          replica.Auditor
	Rebuilder        replica.Rebuilder
	SchemaReconciler replica.SchemaReconciler

	// Tables that users create or change:
	Adopter            replica.Adopter
	PreparedChecker    replica.PreparedChecker
	InPlaceAdopter     replica.InPlaceAdopter
	Replacer           replica.Replacer
	OwnColumnChecker   replica.OwnColumnChecker
	RowChecker         replica.RowChecker
	TableIdentifier    replica.TableIdentifier
	DatabaseIdentifier replica.DatabaseIdentifier

	// Erasure and versions:
	Remover    replica.Remover
	Purger     replica.Purger
	Rewriter   replica.Rewriter
	Tagger     replica.Tagger
	Maintainer replica.Maintainer

	// Cutover:
	CutoverTarget  replica.CutoverTarget
	CutoverMarker  replica.CutoverMarker
	FallbackTarget replica.FallbackTarget

	// These take the engine's own types, so only the bundled SQL target has them:
	Appender      Appender
	ColumnMatcher ColumnMatcher
	ObjectKeeper  ObjectKeeper
}

// Of returns a target with its optional interfaces.
func Of(target replica.Target) *Target {
	t, value := &Target{}, reflect.ValueOf(target)
	for field, slot := range reflect.ValueOf(t).Elem().Fields() {
		if value.Type().Implements(field.Type) {
			slot.Set(value)
		}
	}
	return t
}

// Appender is a [replica.CutoverTarget] whose tables only stage rows for the user's tables of the same names.
type Appender interface {
	// AddRows adds the rows of all tables in one transaction. After any error but [copies.ErrUnconfirmed], none has changed.
	AddRows(ctx context.Context, tables []*replica.Table) (copies.Added, error)
}

// ColumnMatcher is a [replica.Target] in which a copy heeds the columns of a table that exists.
type ColumnMatcher interface {
	// MatchColumns describes the existing columns that those of t go into. It returns a
	// *replica.BlockedError if the table can't take the rows, and changes nothing.
	MatchColumns(ctx context.Context, t *replica.Table) (copies.MatchedColumns, error)
}

// ObjectKeeper is a [replica.CutoverTarget] that also knows the objects beside its tables.
type ObjectKeeper interface {
	HandleObjects(ctx context.Context, r dbobjects.Request, list func() (replica.OwnTables, error)) (dbobjects.Response, error)
}
