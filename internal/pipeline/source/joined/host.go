package joined

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Host is the source's task.
type Host interface {
	// Members returns the tables that a spec may mean, sorted by name.
	Members(spec *documents.Spec) []Member

	// StreamOf returns the stream with a name, which has the given documents from now on.
	StreamOf(d *Document, name tablestream.Name) Stream

	// MarkUnknown has a table defined and loaded again.
	MarkUnknown(t *documents.Table)

	// AskedBarrier returns the last barrier that was asked for.
	AskedBarrier() int64

	// IsCaughtUp reports whether the task has reached the end of the log since it last connected.
	IsCaughtUp() bool

	// IsRetriable reports whether a read that has failed may succeed later.
	IsRetriable(err error) bool

	Flush(ctx context.Context) error
	FlushIfFull(ctx context.Context) error
	Warn(subject, message string, cause error)
}

// Member is a source table that documents may use.
type Member struct {
	Table     *documents.Table // without its facts
	Obstacle  Obstacle
	IsFlowing bool // its changes are passed on
}

// Obstacle is why a table is paused or has failed. It is zero if there is none.
type Obstacle struct {
	State            connectapi.TableState
	Cause, Statement string
}

// Stream is the table stream of one kind of documents.
type Stream interface {
	Subject() connectapi.Subject
	IsFlowing() bool

	// Obstacle is what the status shows. Failure is the obstacle that a read has met, which lasts until the next attempt.
	Obstacle() Obstacle
	Failure() Obstacle
	SetObstacle(o Obstacle)
	Fail(cause error)

	// Define reports whether a definition replaces another. wasSent says that sinks may know the stream from an earlier task.
	Define(d *tablestream.Definition, wasSent bool) (isRedefined bool)

	Add(c *streamformat.Change)
	Invalidate(reason string)
	Drop()

	// KeepLoad lets a load go on with another plan, or makes it begin again.
	QueueLoad(reason string)
	KeepLoad(isRedefined bool)
	CancelLoad()
	HasQueuedLoad() bool

	// Describe sends the definition with the barrier of [Document.Barrier]. The other two are for barriers of this stream alone.
	Describe()
	OwnBarrier() int64
	SendOwnBarrier(barrier int64)
}

// Database reads the joined tables over a connection that it opens when that is needed.
type Database interface {
	documents.Reader

	// Survey returns what the catalog says of all joined tables.
	Survey(ctx context.Context) (map[tablestream.Name]Surveyed, error)

	// NewReader returns a reader with a connection of its own, which may be used on any goroutine.
	NewReader() Reader

	// ForgetTables is called when the plans have changed. Close also ends the connection.
	ForgetTables()
	Close()
}

// Reader is a [documents.Reader] that has to be closed.
type Reader interface {
	documents.Reader
	Close()
}

// Surveyed is what the catalog says of a table. Only Facts is set if that has an error.
type Surveyed struct {
	Facts documents.Facts
	Quote func(name string) string

	// IdentityStatement makes the log have whole old rows. CompleteIdentity runs it, and is nil unless the user has allowed that.
	IdentityStatement string
	CompleteIdentity  func() error
}

// Log is the stream of the source's log.
type Log interface {
	// AwaitStreamed returns when the database shows all transactions that were read. A commit is logged before it is visible.
	AwaitStreamed(ctx context.Context) error

	// FindEnd returns a function that reports whether the stream has passed the present end of the log.
	FindEnd() (isReached func() (bool, error), err error)
}
