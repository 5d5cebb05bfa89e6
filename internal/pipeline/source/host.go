package source

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// Config connects an [Engine] to its task and its database.
type Config struct {
	Settings       *tableread.Settings
	HidingID       string // see [streamformat.Header]
	SendsCommits   bool   // sinks may keep transactions whole
	SendsWholeRows bool   // see streamspec.WholeRowsKey
	StaleReason    string // set by a source without a log: why its tables are loaded again

	State    *State // the engine keeps it up to date, and the host stores it with each offset
	Host     Host
	Outbox   *outbox.Outbox
	Jobs     *[]sourcedb.Job // the host stores them with each offset, and opens a snapshot while there are any
	Database Database
	Status   *connectapi.Status
	Logger   *slog.Logger

	// These are optional.
	Joiner     sourcedb.Joiner
	Structures sourcedb.StructureReader
	Events     EventWriter
}

// Host is the task that runs an engine.
type Host interface {
	ReadTopic(ctx context.Context, topic string, follow bool) iter.Seq2[connectapi.Record, error]
	Warn(subject, message string, cause error)
	AddCounters(counters map[string]float64)
}

// Database is the task's connection to its source. IsTransient and Dialect must be safe for concurrent use.
type Database interface {
	sourcedb.Placer
	sourcedb.SizeEstimator // a number that is not known is 0
	sourcedb.WriteFinder
	sourcedb.DialectNamer // the dialect is empty if the rows have no originals

	// IsWithinTransaction reports whether the task has sent a part of the transaction after that position.
	IsWithinTransaction() bool

	// IsTransient reports whether a new connection may fix an error.
	IsTransient(err error) bool
}

// Log is an open stream of the database's log. It is called between two transactions, and must be comparable.
type Log interface {
	// ReadNext passes the next transaction to the [ChangeWriter]. If none begins within about the given time, it returns nil.
	ReadNext(ctx context.Context, patience time.Duration) error

	// PassSignals passes the signals that have arrived to the parts. See [Engine.NoteSignal].
	PassSignals() error

	// Maintain does the source's periodic work, which may define tables. Report follows when the engine has done its
	// own, and sends heartbeats, the status and idle offsets. Both must be cheap while nothing is due.
	Maintain(ctx context.Context, now time.Time) error
	Report(ctx context.Context, now time.Time) error

	// AwaitStreamed returns when a reader sees all transactions that the stream has passed on.
	AwaitStreamed(ctx context.Context, reader *tableread.JoinReader) error

	// These have a default if the source's stream lacks them. PrepareRead may only be called if CanRead reports true, and
	// PrepareSnapshot returns nil unless several readers can read some tables at one place.
	CanRead() bool
	sourcedb.TableReader
	sourcedb.KeySearcher
	sourcedb.EndFinder
	sourcedb.RangeStream
	sourcedb.SnapshotSharer
}

// ErrTableGone is the error of a job whose table no longer exists.
var ErrTableGone = errors.New("the table is gone or not captured")

// State is the part of an offset that is about table streams.
type State struct {
	Tables string `json:"tables,omitzero"` // the last record of the tableStore

	// Era counts the logs that were read, and Log is the name of the present one.
	Era uint32 `json:"era,omitzero"`
	Log string `json:"log,omitzero"`

	Run int64 `json:"run,omitzero"` // the ID of the last streamformat.Run that has sent a record

	Barrier      int64 `json:"barrier,omitzero"` // the last one that was sent
	AskedBarrier int64 `json:"asked_barrier,omitzero"`

	Commit int64 `json:"commit,omitzero"` // the number of the last streamformat.Commit

	Cascades  string `json:"cascades,omitzero"`  // those that are queued, as JSON
	Documents string `json:"documents,omitzero"` // a storedDocument for each, as JSON

	// These are from [load.Checkpoint].
	Loads        string `json:"loads,omitzero"`
	LoadsVersion int64  `json:"loads_version,omitzero"`

	HasBegun bool `json:"begun,omitzero"` // tables that are found from now on are new
	HasGap   bool `json:"gap,omitzero"`   // the position has moved without the table streams
}
