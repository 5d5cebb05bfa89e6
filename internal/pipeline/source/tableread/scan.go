package tableread

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/scopes"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/throttle"
)

// HasColumns reports whether the rows that a source describes with t are encoded as those of a table with some columns.
func HasColumns(t *sourcedb.Table, all []rules.Column) bool {
	return slices.EqualFunc(all, t.Described, func(a rules.Column, b sourcedb.Column) bool {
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
	checked    *sourcedb.Table   // the last one that was found to match
}

// Fits reports whether the rows that a source describes with t have the member's columns.
func (m *Member) Fits(t *sourcedb.Table) bool {
	if m.checked != t && HasColumns(t, m.Columns) {
		m.checked = t
	}
	return m.checked == t
}

// Emit receives a row, which is only valid during the call.
type Emit = func(*sourcedb.Table, *sourcedb.Row) error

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
