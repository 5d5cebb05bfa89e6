package replica

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
)

// The types between a target and the engine. Their declarations have the full documentation.
type (
	// Adopter is a [Target] in which users can prepare a table with types and constraints of their own.
	Adopter = contract.Adopter

	// AlterPlan is the result of PlanAlter of a [Rebuilder].
	AlterPlan = contract.AlterPlan

	// Alteration is what happens to one column.
	Alteration = contract.Alteration

	// Attacher is an [Adopter] that can have tables with [Table.IsFallback].
	Attacher = contract.Attacher

	// Auditor is a [Target] that stores some values better than an earlier release did, or than it did on an older server.
	Auditor = contract.Auditor

	// Batch is rows with the same operation and the same columns.
	Batch = contract.Batch

	// BlockedError says that something of the user's is in the way of a step, such as a view.
	BlockedError = contract.BlockedError

	// CaseFolder is a [Target] in which the names of two tables may collide if they differ only in case.
	CaseFolder = contract.CaseFolder

	// Column is a column of a replica.
	Column = contract.Column

	// ColumnWriter is a [RangeWriter] that also accepts rows as vectors, which is several times faster.
	ColumnWriter = contract.ColumnWriter

	// Config has the settings of a sink that keeps replicas.
	Config = contract.Config

	// Conversion is the type that was chosen for a column.
	Conversion = contract.Conversion

	// Converter is a [Target] in which a column may have another type than ColumnType returns.
	Converter = contract.Converter

	// Customizer is a [Target] whose types depend on more than the schemas of the source's columns, such as on its own settings or on
	// [tablestream.Definition.Mapping].
	Customizer = contract.Customizer

	// DetailKeeper is a [Scanner] that stores some equal values differently, such as 1.5 and 1.50.
	DetailKeeper = contract.DetailKeeper

	// CutoverMark records that a table belongs to an application.
	CutoverMark = contract.CutoverMark

	// CutoverMarker is a [Finisher] whose HandOver leaves a mark for each table, before it removes anything.
	CutoverMarker = contract.CutoverMarker

	// DatabaseIdentifier is a [Target] whose database could also be the source of a copy.
	DatabaseIdentifier = contract.DatabaseIdentifier

	// Finding describes the wrong values of a table.
	Finding = contract.Finding

	// Finisher is a [Target] whose tables an application can take over.
	Finisher = contract.Finisher

	// Furnisher is a [Target] that can give its tables the full schema of their sources.
	Furnisher = contract.Furnisher

	// Furnishing is the result of [Furnisher.Furnish].
	Furnishing = contract.Furnishing

	// Identifier is a [Target] that can tell a table from an earlier one with the same name.
	Identifier = contract.Identifier

	// Indexer is a [Loader] that has work to do between the ranges of a load and the changes, such as building an index.
	Indexer = contract.Indexer

	// Layout is how a [Table] should be partitioned and sorted.
	Layout = contract.Layout

	// Layouts is in the [Traits] of a target that can partition or sort its tables.
	Layouts = contract.Layouts

	// Lineage describes where the values of a column come from.
	Lineage = contract.Lineage

	// Load describes a load to a writer.
	Load = contract.Load

	// Loader is a [Target] whose tables can be loaded by many writers at once, in any number of processes.
	Loader = contract.Loader

	// Name names a table in a target.
	Name = contract.Name

	// NativeWriter is a [RangeWriter] that also accepts rows in its database's own format, from a source of the same kind.
	NativeWriter = contract.NativeWriter

	// Op is what a [Batch] does.
	Op = contract.Op

	// OriginalKeeper is a [Target] that can store some values in the form that their source's server has.
	OriginalKeeper = contract.OriginalKeeper

	// OwnTables are the tables of a target that belong to a sink.
	OwnTables = contract.OwnTables

	// RangeCommitter is a [Loader] whose writers return receipts.
	RangeCommitter = contract.RangeCommitter

	// RangeWriter writes ranges of a table.
	RangeWriter = contract.RangeWriter

	// RangeWriterFunc is the [RangeWriter] of a target that stores each batch at once, and replaces rows by their keys.
	RangeWriterFunc = contract.RangeWriterFunc

	// Rebuilder is a [Target] that needs a new table for many schema changes, and can tell for which.
	Rebuilder = contract.Rebuilder

	// Role says what a column is for that the source does not have.
	Role = contract.Role

	// RefusalError is the error of a target that has refused some rows.
	RefusalError = contract.RefusalError

	// RefusedRow is a row that a target has refused for its values.
	RefusedRow = contract.RefusedRow

	// Scanner is a [Target] whose rows can be read, so that they can be verified.
	Scanner = contract.Scanner

	// Stamping is what [Target.Sweep] does with the column _synced_at.
	Stamping = contract.Stamping

	// Spool holds rows that readers don't see yet.
	Spool = contract.Spool

	// Spooler is a [Target] that can write new rows ahead of their commit.
	Spooler = contract.Spooler

	// State is what the package stores with a table.
	State = contract.State

	// Step is one change of a table.
	Step = contract.Step

	// Replacer is a [Target] whose tables keep constraints of their own when a one-off copy replaces them.
	Replacer = contract.Replacer

	// Survey describes a table that a user may have prepared.
	Survey = contract.Survey

	// Table describes a replica.
	Table = contract.Table

	// Target is a system that keeps replicas.
	Target = contract.Target

	// Tidier is a [Finisher] with a further step, which follows AddDeferred.
	Tidier = contract.Tidier

	// Traits say what a target can do, and what suits it.
	Traits = contract.Traits

	// Transaction is one of a [Transactor].
	Transaction = contract.Transaction

	// Transactor is a [Target] that can write several tables in one transaction.
	Transactor = contract.Transactor
)

// The operations.
const (
	Append      = contract.Append
	Upsert      = contract.Upsert
	Patch       = contract.Patch
	Delete      = contract.Delete
	DeleteEqual = contract.DeleteEqual
)

// CodeArchived is that of the condition which names the table that has the past rows of another.
const CodeArchived = contract.CodeArchived

// CodeContinued is that of the condition which says that an adopted table keeps its past rows.
const CodeContinued = contract.CodeContinued

// CodeCorrected is that of the condition which says that a table is resynced after an upgrade, see [Auditor].
const CodeCorrected = contract.CodeCorrected

// CodeLayoutIgnored is that of the condition about a field of a layout that a table can't have.
const CodeLayoutIgnored = contract.CodeLayoutIgnored

// CodeSchemaLeftOut is the code of the condition which lists what a table lacks of its source's schema.
const CodeSchemaLeftOut = contract.CodeSchemaLeftOut

// CodeUnverified is that of the condition which says that a table may have wrong values from before an upgrade, and is not
// resynced.
const CodeUnverified = contract.CodeUnverified

// CodeValueReplaced is that of the condition which names a column that lacks the originals of some values.
const CodeValueReplaced = contract.CodeValueReplaced

// The errors of a [Target] that have a meaning.
var (
	ErrConflict  = contract.ErrConflict
	ErrNeedsLoad = contract.ErrNeedsLoad
	ErrTooWide   = contract.ErrTooWide
	ErrPending   = contract.ErrPending

	// ErrMayLackChanges is an ErrNeedsLoad for a table whose columns are right, so that a comparison will do.
	ErrMayLackChanges = contract.ErrMayLackChanges
)

// ErrLoadEnded is the error of a [RangeWriter] whose load takes no more ranges.
var ErrLoadEnded = contract.ErrLoadEnded

// What happens at a schema change.
const (
	Evolve      = contract.Evolve
	KeepColumns = contract.KeepColumns
	Pause       = contract.Pause
)

// The modes.
const (
	Mirror     = contract.Mirror
	SoftDelete = contract.SoftDelete
	History    = contract.History
)

// The roles.
const (
	RoleID          = contract.RoleID
	RoleHash        = contract.RoleHash
	RoleDeleted     = contract.RoleDeleted
	RoleGeneration  = contract.RoleGeneration
	RoleOp          = contract.RoleOp
	RoleTime        = contract.RoleTime
	RoleUnavailable = contract.RoleUnavailable
	RoleSyncedAt    = contract.RoleSyncedAt
	RoleOriginals   = contract.RoleOriginals
)

// DecodeReceipt reads a receipt that is a JSON object, whose member "format" has the version of its format.
func DecodeReceipt[Receipt any](text []byte, format int) (receipt Receipt, err error) {
	return contract.DecodeReceipt[Receipt](text, format)
}

// MarkOriginals is the [Customizer] of a target that gives the source's own type to the columns that need originals.
func MarkOriginals(d *tablestream.Definition) (columns []tablestream.Column) {
	return contract.MarkOriginals(d)
}

// Metrics returns the metrics that a task from [Open] reports, for connectapi.Info.
func Metrics() []connectapi.Metric {
	return contract.Metrics()
}

// TrafficMetrics returns the further metrics of a task whose target counts its requests in [Traits].
func TrafficMetrics() []connectapi.Metric {
	return contract.TrafficMetrics()
}

// Misfit returns the error of an [Adopter] for a prepared table whose definition does not fit, or nil if there are no problems.
func Misfit(problems []string) error {
	return contract.Misfit(problems)
}

// NeedsOriginals reports whether [MarkOriginals] has marked the column with a type.
func NeedsOriginals(t *table.Type) bool {
	return contract.NeedsOriginals(t)
}

// NewLayouts returns layouts with the rules in the setting [tablestream.LayoutsKey], or a ConfigError.
func NewLayouts(setting string, canUse func(tablestream.LayoutField, Column, bool) bool) (*Layouts, error) {
	return contract.NewLayouts(setting, canUse)
}

// TransactionOf returns the transaction in which a call of a [Transactor] has to run, or nil if the call needs one of its own.
func TransactionOf(ctx context.Context) Transaction {
	return contract.TransactionOf(ctx)
}

// The kinds of [Stamping].
const (
	StampsMarkedRows = contract.StampsMarkedRows
	StampsNulls      = contract.StampsNulls
)

// MaxLeftOutRows is how many rows a table may leave out. It fails if its target refuses more.
const MaxLeftOutRows = contract.MaxLeftOutRows
