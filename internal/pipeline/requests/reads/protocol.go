package reads

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/cespare/xxhash/v2"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests"
)

// Op is what a [Request] asks for. The methods of [Client] explain each.
type Op string

// The operations. A session about a table begins with OpOpen. A sink knows only the first three, and OpRangeRows.
const (
	OpOpen    Op = "open"
	OpDigests Op = "digests"
	OpRows    Op = "rows"
	OpLimit   Op = "limit"
	OpWatch   Op = "watch"
	OpChanged Op = "changed"
	OpBarrier Op = "barrier"
	OpRepair  Op = "repair"
	OpLoad    Op = "load"

	OpNextCascade   Op = "next-cascade"
	OpEndCascade    Op = "end-cascade"
	OpAwaitCascades Op = "await-cascades"

	OpFindKey   Op = "find-key"
	OpRangeRows Op = "range-rows"

	OpCommitted Op = "committed"
)

// MaxValues is how many tuples a request may have.
const MaxValues = 10_000

// Request is what a worker sends in a session.
type Request struct {
	Op Op `json:"op"`

	Topic      string                  `json:"topic,omitempty"`      // of OpOpen
	Definition *tablestream.Definition `json:"definition,omitempty"` // of OpOpen in a sink
	Limits     []table.Limits          `json:"limits,omitempty"`     // of OpLimit
	Keys       []tablescan.Tuple       `json:"keys,omitempty"`       // of OpChanged and OpRepair
	Barrier    int64                   `json:"barrier,omitempty"`    // of OpBarrier: the lowest number that it may get
	Targets    []string                `json:"targets,omitempty"`    // of OpLoad
	Reason     string                  `json:"reason,omitempty"`     // the same
	Outcome    Outcome                 `json:"outcome,omitzero"`     // of OpEndCascade
	Barriers   map[string]int64        `json:"barriers,omitempty"`   // of OpCommitted, by topic
	Count      int                     `json:"count,omitempty"`      // of OpFindKey

	AvoidsLookups bool `json:"avoids_lookups,omitempty"` // of OpRows and OpRepair

	Query // of OpDigests and OpRows
}

// Filter returns the filter for a match of the request, which may be nil.
func (r *Request) Filter(d *tablestream.Definition, m *tablescan.Match) (*tablescan.Filter, error) {
	f, err := tablescan.NewFilter(d, m)
	if f != nil && r.AvoidsLookups {
		f.AvoidLookups()
	}
	return f, err
}

// Query selects the rows and columns to read.
type Query struct {
	Where   *tablescan.Match `json:"where,omitempty"`   // nil: all
	Columns []string         `json:"columns,omitempty"` // that each row has besides its key

	// Abbreviates replaces the end of each long text by a hash, so that large values can be compared too. Keys stay whole.
	Abbreviates bool `json:"abbreviates,omitempty"`

	RowsPerSecond int `json:"rows_per_second,omitempty"` // of a source; 0: there is no limit

	Range *tablescan.Range `json:"range,omitempty"` // of OpDigests and OpFindKey; nil: all
}

// Result ends the response to a request.
type Result struct {
	Problem *tablescan.Problem `json:"problem,omitempty"`

	Definition *tablestream.Definition `json:"definition,omitempty"` // of OpOpen in a source
	Masked     []string                `json:"masked,omitempty"`     // the same: the columns that have a mask
	Limits     []table.Limits          `json:"limits,omitempty"`     // of OpOpen in a sink, for each column
	Changed    []int                   `json:"changed,omitempty"`    // of OpChanged: indexes of the keys
	Barrier    int64                   `json:"barrier,omitempty"`    // of OpBarrier
	Cascade    *Cascade                `json:"cascade,omitempty"`    // of OpNextCascade
	IsAwaited  bool                    `json:"awaited,omitempty"`    // of OpEndCascade
	Exceptions []tablescan.Exception   `json:"exceptions,omitempty"` // of OpDigests and OpRows in a source

	LeftOut []tablescan.Tuple `json:"left_out,omitempty"` // of OpOpen in a sink: the keys of the rows that its target has refused

	RangeRows int64  `json:"range_rows,omitempty"` // of OpRangeRows
	Place     *int64 `json:"place,omitempty"`      // of OpFindKey
}

// Handler carries out the requests of a session. It may write rows to out.
type Handler func(ctx context.Context, r *Request, out *Output) (Result, error)

// Serve responds to a request. It is the [requests.Handler] for [requests.Reads].
func (handle Handler) Serve(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
	var r Request
	if err := requests.DecodeRequest(request, &r); err != nil {
		return nil, err
	}
	if r.Definition != nil {
		if err := r.Definition.Seal(); err != nil {
			return nil, err
		}
	}

	out := &Output{request: &r, send: send}
	result, err := handle(ctx, &r, out)
	if problem, isProblem := errors.AsType[*tablescan.Problem](err); isProblem {
		return json.Marshal(Result{Problem: &tablescan.Problem{Code: problem.Code, Message: err.Error()}})
	}
	if err == nil {
		err = out.flush()
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(result)
}

// Output sends the rows of OpDigests and OpRows.
type Output struct {
	request *Request
	send    func([]byte) error

	selector    *tablescan.Selector
	columns     []int
	data, tuple []byte
}

// Begin prepares for the rows of a table, and returns the filter that they have to pass.
func (o *Output) Begin(d *tablestream.Definition) (_ *tablescan.Filter, err error) {
	if o.columns, err = d.IndexesOf(o.request.Columns); err != nil {
		return nil, err
	}
	o.selector = tablescan.NewSelector(d)
	if isComparison := o.request.Op == OpDigests || o.request.Abbreviates; isComparison {
		o.selector.IgnoreWaitingColumns()
	}
	return o.request.Filter(d, o.request.Where)
}

// Add sends a row that has all columns.
func (o *Output) Add(row *tablescan.Row) error {
	const messageBytes = 128 << 10
	row = o.selector.Compared(row)

	o.tuple = o.selector.AppendKey(o.tuple[:0], row)
	o.data = connectapi.AppendBytes(o.data, o.tuple)

	if o.request.Op == OpDigests {
		o.data = binary.LittleEndian.AppendUint64(o.data, row.Hash())
	} else {
		o.tuple = o.tuple[:0]
		for _, column := range o.columns {
			o.tuple = connectapi.AppendBlob(o.tuple, o.abbreviate(o.textOf(row, column)))
		}
		o.data = connectapi.AppendBytes(o.data, o.tuple)
	}

	if len(o.data) < messageBytes {
		return nil
	}
	return o.flush()
}

// textOf returns the exact text for a comparison. Other queries get texts without details, since those are used in matches.
func (o *Output) textOf(row *tablescan.Row, column int) []byte {
	if o.request.Abbreviates {
		return o.selector.ExactText(row, column)
	}
	return o.selector.PlainText(row, column)
}

func (o *Output) abbreviate(text []byte) []byte {
	const maxBytes, keptBytes = 100, 60
	if !o.request.Abbreviates || len(text) <= maxBytes {
		return text
	}
	start := strings.ToValidUTF8(string(text[:keptBytes]), "")
	return fmt.Appendf(nil, "%s… (%d bytes, hash %016x)", start, len(text), xxhash.Sum64(text))
}

func (o *Output) flush() error {
	if len(o.data) == 0 {
		return nil
	}
	defer func() { o.data = o.data[:0] }()
	return o.send(o.data)
}
