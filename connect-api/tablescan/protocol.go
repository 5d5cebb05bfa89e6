package tablescan

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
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
	OpPreview   Op = "preview"
)

// MaxValues is how many tuples a request may have.
const MaxValues = 10_000

// Request is what a worker sends in a session.
type Request struct {
	Op Op `json:"op"`

	Topic      string                  `json:"topic,omitempty"`      // of OpOpen
	Definition *tablestream.Definition `json:"definition,omitempty"` // of OpOpen in a sink
	Limits     []table.Limits          `json:"limits,omitempty"`     // of OpLimit
	Keys       []Tuple                 `json:"keys,omitempty"`       // of OpChanged and OpRepair
	Barrier    int64                   `json:"barrier,omitempty"`    // of OpBarrier: the lowest number that it may get
	Targets    []string                `json:"targets,omitempty"`    // of OpLoad
	Reason     string                  `json:"reason,omitempty"`     // the same
	Outcome    Outcome                 `json:"outcome,omitzero"`     // of OpEndCascade
	Barriers   map[string]int64        `json:"barriers,omitempty"`   // of OpCommitted, by topic
	Count      int                     `json:"count,omitempty"`      // of OpPreview and OpFindKey
	Plan       *PlanRequest            `json:"plan,omitempty"`       // of OpPlan

	Sequences []Sequence `json:"sequences,omitempty"` // of OpSetSequences

	AvoidsLookups bool `json:"avoids_lookups,omitempty"` // of OpRows and OpRepair

	Query // of OpDigests and OpRows
}

// Query selects the rows and columns to read.
type Query struct {
	Where   *Match   `json:"where,omitempty"`   // nil: all
	Columns []string `json:"columns,omitempty"` // that each row has besides its key

	// Abbreviates replaces the end of each long text by a hash, so that large values can be compared too. Keys stay whole.
	Abbreviates bool `json:"abbreviates,omitempty"`

	RowsPerSecond int `json:"rows_per_second,omitempty"` // of a source; 0: there is no limit

	Range *Range `json:"range,omitempty"` // of OpDigests and OpFindKey; nil: all
}

// Result ends the response to a request.
type Result struct {
	Problem *Problem `json:"problem,omitempty"`

	Definition *tablestream.Definition `json:"definition,omitempty"` // of OpOpen in a source
	Masked     []string                `json:"masked,omitempty"`     // the same: the columns that have a mask
	Limits     []table.Limits          `json:"limits,omitempty"`     // of OpOpen in a sink, for each column
	Changed    []int                   `json:"changed,omitempty"`    // of OpChanged: indexes of the keys
	Barrier    int64                   `json:"barrier,omitempty"`    // of OpBarrier
	Cascade    *Cascade                `json:"cascade,omitempty"`    // of OpNextCascade
	IsAwaited  bool                    `json:"awaited,omitempty"`    // of OpEndCascade
	Preview    *Preview                `json:"preview,omitempty"`    // of OpPreview
	Exceptions []Exception             `json:"exceptions,omitempty"` // of OpDigests and OpRows in a source
	Sequences  []Sequence              `json:"sequences,omitempty"`  // of OpSequences

	LeftOut []Tuple `json:"left_out,omitempty"` // of OpOpen in a sink: the keys of the rows that its target has refused

	// KnowsRanges is set by OpOpen unless the plugin is too old for OpFindKey, OpRangeRows and [Query.Range].
	KnowsRanges bool   `json:"knows_ranges,omitempty"`
	RangeRows   int64  `json:"range_rows,omitempty"` // of OpRangeRows
	Place       *int64 `json:"place,omitempty"`      // of OpFindKey

	Activity *Activity   `json:"activity,omitempty"` // of OpActivity
	Gaps     []SchemaGap `json:"gaps,omitempty"`     // of OpValidate and OpAddDeferred

	Plan     *SourcePlan               `json:"plan,omitempty"`     // of OpPlan in a source
	Replicas map[string]PlannedReplica `json:"replicas,omitempty"` // of OpPlan in a sink, by topic
}

// Problem is why a request can't be carried out, although nothing has failed. Its message has no value of any row.
type Problem struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

func (p *Problem) Error() string { return p.Message }

// Is reports whether the target is a problem with the same code.
func (p *Problem) Is(target error) bool {
	other, isProblem := target.(*Problem)
	return isProblem && (other.Code == p.Code || other.Code == ErrUnsupported.Code && p.Code == ErrNoRows.Code)
}

// The problems. They may be wrapped.
var (
	ErrMissing     = &Problem{"missing", "the target does not have the table"}
	ErrAltered     = &Problem{"altered", "somebody has altered the target's table"}
	ErrChanged     = &Problem{"changed", "the table is being altered or resynced"}
	ErrUnsupported = &Problem{"unsupported", "it can't be verified"}
	ErrNoRows      = &Problem{"no-rows", "there is nothing to compare"} // it is also an ErrUnsupported
	ErrNoKey       = &Problem{"no-key", "single rows of a table without a key can't be repaired"}
)

// Handler carries out the requests of a session. It may write rows to out.
type Handler func(ctx context.Context, r *Request, out *Output) (Result, error)

// Serve does the work of [connectapi.Scanner.Scan] with a handler.
func Serve(ctx context.Context, request []byte, send func([]byte) error, handle Handler) ([]byte, error) {
	var r Request
	if err := json.Unmarshal(request, &r); err != nil {
		return nil, fmt.Errorf("reading the request: %w", err)
	}
	if r.Definition != nil {
		if err := r.Definition.Seal(); err != nil {
			return nil, err
		}
	}

	out := &Output{request: &r, send: send}
	result, err := handle(ctx, &r, out)
	if problem, isProblem := errors.AsType[*Problem](err); isProblem {
		return json.Marshal(Result{Problem: &Problem{problem.Code, err.Error()}})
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

	key, columns []int
	plain        plainTypes
	data, tuple  []byte

	uncompared []int // the columns that are sent as null
	compared   Row   // the present row with those nulls
}

// Begin prepares for the rows of a table, and returns the filter that they have to pass.
func (o *Output) Begin(d *tablestream.Definition) (_ *Filter, err error) {
	if o.columns, err = indexesOf(d, o.request.Columns); err != nil {
		return nil, err
	}
	o.key, o.plain = d.Key, plainTypesOf(d)
	if isComparison := o.request.Op == OpDigests || o.request.Abbreviates; isComparison {
		o.uncompared = uncomparedColumns(d)
	}
	return o.request.Filter(d, o.request.Where)
}

// uncomparedColumns returns the indexes of the columns that wait for an approval. The source sends null for them, while a target
// keeps the values that it got before. A table without a key has none, since all its columns identify a row.
func uncomparedColumns(d *tablestream.Definition) (indexes []int) {
	if len(d.Key) == 0 {
		return nil
	}

	for i, c := range d.Columns {
		var waits, hasOtherValues bool // merged tables can differ in that
		for _, h := range d.Hidden {
			if h.HasName(c.NameInRules()) {
				isWait := h.How == tablestream.Waiting && !h.IsPartial()
				waits, hasOtherValues = waits || isWait, hasOtherValues || !isWait
			}
		}
		if waits && !hasOtherValues && !slices.Contains(d.Key, i) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// Add sends a row that has all columns.
func (o *Output) Add(row *Row) error {
	const messageBytes = 128 << 10
	if len(o.uncompared) > 0 {
		o.compared.copyWithNulls(row, o.uncompared)
		row = &o.compared
	}

	o.tuple = row.appendKey(o.tuple[:0], o.key, o.plain)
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
func (o *Output) textOf(row *Row, column int) []byte {
	switch {
	case !o.request.Abbreviates:
		return o.plain.withoutDetails(column, row.Text(column))
	case column < len(row.hasForms) && row.hasForms[column]:
		return row.withOriginal(column, row.exact.Text(column))
	}
	return row.withOriginal(column, row.Text(column))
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
