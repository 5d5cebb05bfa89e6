package table

import (
	"cmp"
	"context"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Target is a system with tables. It may also be a [Committer] and an [Encoder]. Its methods are never called at the same time.
//
// A method returns connectapi.Retry if the system is away or busy. Any other error is that of the table.
type Target interface {
	// Describe returns a table as it is now, or nil if it does not exist. Its columns need only Name and Native.
	Describe(ctx context.Context, table string) (*Definition, error)

	// NativeType returns the type of a column for values of a type. If the column exists, existing is its type now, and the result
	// must also hold what that holds. An error means that there is no such type.
	NativeType(t *Type, existing string) (string, error)

	// Create creates a table. Columns outside its key must allow null.
	Create(ctx context.Context, table *Definition) error

	// Alter adds a column that allows null, or gives one a wider type.
	Alter(ctx context.Context, table string, a Alteration) error

	// Apply writes a batch. If the system refuses a row, Apply returns an error marked with [Reject], and need not say which row
	// it is. It must then have appended nothing. It gets the same upserts and deletes again after an error or a crash.
	Apply(ctx context.Context, b *Batch) error

	// Truncate removes all rows of a table.
	Truncate(ctx context.Context, table string) error

	Close(ctx context.Context) error
}

// Committer is a [Target] on which batches become durable together, and not in Apply.
type Committer interface {
	// Commit makes what was applied to a table durable. After an error of Commit, or one of Apply that is no rejection, the
	// target has discarded that, and it is applied again.
	Commit(ctx context.Context, table string) error
}

// Definition describes a table.
type Definition struct {
	Name    string
	Columns []Column
	Key     []string // the names of its columns; empty: rows are only appended
}

// Column is a column of a table.
type Column struct {
	Name   string
	Native string // its type in the target
	Type   *Type  // of the values that come for it
}

// Alteration is a change of one column.
type Alteration struct {
	Column
	From string // the native type that the column has now; empty: it is new
}

// Batch is rows of one table with the same operation and the same columns. No two have the same key. It is valid until
// [Target.Apply] returns.
type Batch struct {
	Table string

	// Op is Append, Upsert or Delete. An upsert leaves the columns that the batch does not have as they are, which keeps unchanged
	// TOAST values. A delete has only the columns of the key.
	Op Op

	Columns    []Column // those of the key are first
	KeyColumns int
	Rows       [][]connectapi.Value

	// Unavailable names the columns whose values the source has left out. A target that only writes whole rows must copy these
	// from the rows that it has.
	Unavailable []string
}

// TargetOptions configure [OpenTarget]. The zero value is ready for use.
type TargetOptions struct {
	Limits Limits

	// TableOf returns the name of the table for a change. An error fails the record. Nil: a table is named like its topic.
	TableOf func(c *Change) (string, error)

	BatchRows  int           // a table's changes are written when there are so many; 0: 5,000
	BatchBytes int           // bounds the changes of all tables that wait; 0: 16 MiB
	Linger     time.Duration // how long a change may wait for others; 0: 200 ms

	Placeholder    string // see [ReaderOptions]; empty: [DefaultPlaceholder]
	IsolatesTables bool   // see [Options]

	// OnlyAppends makes a row of each value as it is, also of an envelope. Keys and tombstones are ignored.
	OnlyAppends bool

	// IgnoresNewFields leaves out the fields for which a table has no column, with the condition [CodeFieldIgnored].
	IgnoresNewFields bool
}

// The metrics of a task from [OpenTarget].
const (
	rowsMetric     = "rows"
	deletesMetric  = "deletes"
	lagMetric      = "commit_lag_seconds"
	bufferedMetric = "buffered"
)

// TargetMetrics returns the metrics that a task from [OpenTarget] reports, for connectapi.Info.
func TargetMetrics() []connectapi.Metric {
	return []connectapi.Metric{
		{Name: rowsMetric, Counter: true, Help: "Rows that were appended or upserted."},
		{Name: deletesMetric, Counter: true, Help: "Keys that were deleted."},
		{Name: lagMetric, Unit: "seconds", Help: "How long the oldest change has waited to be written."},
		{Name: bufferedMetric, Unit: "bytes", Help: "Memory of the changes that wait."},
	}
}

// OpenTarget returns a sink task that keeps the tables of a target equal to the changes in their topics. ctx is that of
// connectapi.Sink.Open.
//
// A record with a key replaces or deletes the row with that key, and one without a key is appended. Tables are created, and get
// new columns and wider types as their records do. A column that records no longer have stays as it is.
func OpenTarget(
	ctx context.Context, host connectapi.SinkContext, target Target, options TargetOptions,
) (connectapi.SinkTask, error) {
	options.BatchRows = cmp.Or(options.BatchRows, 5000)
	options.BatchBytes = cmp.Or(options.BatchBytes, 16<<20)
	options.Linger = cmp.Or(options.Linger, 200*time.Millisecond)

	taskOptions := Options{
		ReaderOptions:  ReaderOptions{Placeholder: cmp.Or(options.Placeholder, DefaultPlaceholder)},
		IsolatesTables: options.IsolatesTables,
	}
	if options.OnlyAppends {
		taskOptions.ReaderOptions = ReaderOptions{SkipsKeys: true, KeepsEnvelopes: true}
	}
	return Open(ctx, host, taskOptions, func(t *Task) (Writer, error) {
		w := &targetWriter{task: t, target: target, options: options, tables: map[string]*targetTable{}}
		w.encoder, _ = target.(Encoder)
		w.background, w.cancel = context.WithCancel(context.WithoutCancel(ctx))
		return w, nil
	})
}
