package tableread

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/scopes"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/throttle"
)

// Layout describes how the values of a row are encoded. It does not change once rows refer to it.
type Layout struct {
	Fields []Field
}

// Field describes one value of a row.
type Field struct {
	Name   string
	Schema *connectapi.Schema
}

// Matches reports whether rows with the layout are encoded as those of a table with some columns.
func (l *Layout) Matches(all []rules.Column) bool {
	return slices.EqualFunc(all, l.Fields, func(a rules.Column, b Field) bool {
		x, y := a.Schema, b.Schema
		scale, _ := x.Parameter("scale")
		otherScale, _ := y.Parameter("scale")
		return a.Name == b.Name && x.Type() == y.Type() && x.Name() == y.Name() &&
			x.Optional() == y.Optional() && scale == otherScale
	})
}

// Member is a reader's copy of one of the source tables of a table stream.
type Member struct {
	rules.Table
	Number  uint32          `json:"number,omitempty"`
	Note    string          `json:"note,omitempty"`
	Details json.RawMessage `json:"details,omitempty"` // what else the source needs to read ranges

	Projection *rules.Projection `json:"-"`
	scope      *scopes.Filter    // nil unless only some of its rows are read
	checked    *Layout           // the last one that was found to match
}

// Fits reports whether rows with a layout have the table's columns.
func (m *Member) Fits(l *Layout) bool {
	if m.checked != l && l.Matches(m.Columns) {
		m.checked = l
	}
	return m.checked == l
}

// Emit receives a row, which is only valid during the call.
type Emit func(*Layout, *rules.Row) error

// Func calls emit with some rows. It returns tablescan.ErrChanged if their table was altered.
type Func func(ctx context.Context, emit Emit) error

// Chunk has the keys after one bound, up to and including another. A nil bound leaves that side open.
type Chunk struct {
	After, Last []string
	Kind        ChunkKind
}

// Scan reads a table in the order of a key.
type Scan interface {
	// NextBound returns the key that is about the given number of rows after a bound, or nil if no more rows than that
	// are left.
	NextBound(after []string, rows int) ([]string, error)
	Read(ctx context.Context, c Chunk, emit Emit) error
}

// Request describes a read beside the stream. cdc.TableRead explains its fields.
type Request struct {
	Table     tablestream.Name
	Number    uint32
	ChunkRows int

	NeedsStreamed, NeedsUnstreamed, NeedsOriginals bool

	Filter  *tablescan.Filter
	Sources []string

	Range       *tablescan.Range // nil: all rows
	RangeColumn string           // the source's name of the column that ranges refer to, or ""
}

// KeyFunc returns the value that a row has in the column of ranges, or nil if there is no such row.
type KeyFunc func(ctx context.Context) ([]string, error)

// ErrNoRanges is the error of a search for a key in a table that can only be read whole.
var ErrNoRanges = fmt.Errorf("%w in ranges, since no index has a whole number as its first key column", tablescan.ErrUnsupported)

// These are errors of reads.
var (
	ErrBusy          = errors.New("the read would have to wait for a lock or a transaction")
	ErrLookupRefused = errors.New("the database has refused a value of a key")
	ErrOtherLog      = errors.New("a reader has connected to another server than the one whose changes are streamed")
	ErrSnapshotLost  = errors.New("the snapshot that its readers share can't be read any more")
	ErrOtherOrder    = errors.New("its key has another order than when its load began")
)

// stepsPerSecond is how often a throttled read waits.
const stepsPerSecond = 10

// Throttle limits the rows that are read per second. The zero value has no limit.
type Throttle struct {
	RowsPerSecond int
	bucket        *throttle.Throttle
	rows          int // since the last wait
}

// NewThrottle returns the throttle for a read that has begun at some time. With 0 rows per second, it has no limit.
func NewThrottle(rowsPerSecond int, began time.Time) Throttle {
	return Throttle{RowsPerSecond: rowsPerSecond, bucket: throttle.New(int64(rowsPerSecond), time.Second/stepsPerSecond, began)}
}

// Wait is called for each row.
func (t *Throttle) Wait(ctx context.Context) {
	if t.rows++; t.RowsPerSecond > 0 && t.rows*stepsPerSecond >= t.RowsPerSecond {
		t.Settle(ctx)
	}
}

// Settle waits for the time of all rows so far. Without it, many short reads would exceed the limit.
func (t *Throttle) Settle(ctx context.Context) {
	t.bucket.Take(t.rows)
	t.rows = 0
	_ = t.bucket.Wait(ctx) // the read itself notices that ctx has ended
}
