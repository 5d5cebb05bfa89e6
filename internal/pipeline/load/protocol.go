package load

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load/loadmagic"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// magic begins each message. The messages share their sessions with the other requests of package requests.
const magic = loadmagic.Prefix

// op is what a message asks for or carries.
type op string

const (
	// A copier sends these to the scheduler.
	opAcquire op = "claim"
	opClear   op = "clear"
	opRenew   op = "renew"
	opReturn  op = "return"

	// A copier sends opRead to a reader, which responds with opStart and then opRows.
	opRead  op = "read"
	opStart op = "start"

	// opShared stands for a message of opRows that lies in shared memory (ring.go).
	opShared op = "shared"

	// opRowsWithOriginals is like opRows, but each row is followed by its [tablestream.Originals].
	opRowsWithOriginals op = "rows-with-originals"

	// These are like opRows for the other formats. The rows of opNative are followed by their number, in four bytes.
	opColumns op = "columns"
	opNative  op = "native"

	// These are for groups of tables, in the scheduler, a reader and a writer (groups.go).
	opAcquireGroup op = "claim-group"
	opReturnGroup  op = "return-group"
	opReadAhead    op = "read-ahead"
	opWriteGroup   op = "write-group"

	// A copier sends these to a writer.
	opOpen     op = "open"
	opRows     op = "rows"
	opEndRange op = "end-range"
	opCommit   op = "commit"
	opDiscard  op = "discard"
)

// message is a decoded message.
type message struct {
	op   op
	body []byte // JSON
	rows []byte // in the format that op says
}

// Rows are some rows of a range.
type Rows struct {
	Data         []byte `json:"data"`
	Format       Format `json:"-"`                   // empty: InRows
	HasOriginals bool   `json:"originals,omitempty"` // of encoded rows, as in a block; see [streamformat.Header]
	Count        int    `json:"-"`                   // of native rows
}

func (m message) hasRows() bool {
	return m.op == opRows || m.op == opRowsWithOriginals || m.op == opColumns || m.op == opNative
}

// countBytes is the size of the number that ends a message of opNative.
const countBytes = 4

// rowsIn returns the rows of a message that has some.
func rowsIn(m message) (Rows, error) {
	switch end := len(m.rows) - countBytes; {
	case m.op == opColumns:
		return Rows{Data: m.rows, Format: InColumns}, nil
	case m.op != opNative:
		return Rows{Data: m.rows, HasOriginals: m.op == opRowsWithOriginals}, nil
	case end < 0 || int(binary.LittleEndian.Uint32(m.rows[end:])) > end:
		return Rows{}, errors.New("the native rows of a load are malformed")
	default:
		return Rows{Data: m.rows[:end], Format: InNative, Count: int(binary.LittleEndian.Uint32(m.rows[end:]))}, nil
	}
}

// IsMessage reports whether a request in a session belongs to this package. Whoever handles such a request, or a part of its
// response, must not keep its memory.
func IsMessage(request []byte) bool { return loadmagic.Has(request) }

// AwaitsOffset reports whether the scheduler responds to a request only when the source's offset is stored (I2). The worker should
// then store offsets without delay.
func AwaitsOffset(request []byte) bool {
	m, err := decode(request)
	return err == nil && m.op == opClear
}

func encode(dst []byte, o op, body any) []byte {
	text, _ := json.Marshal(body) // texts and numbers always can be
	return connectapi.AppendBytes(connectapi.AppendString(append(dst, magic...), string(o)), text)
}

func decode(data []byte) (message, error) {
	rest, isMessage := bytes.CutPrefix(data, []byte(magic))
	in := connectapi.NewReader(rest)
	m := message{op: op(in.Bytes()), body: in.Bytes(), rows: in.Rest()}
	if !isMessage || in.Err() != nil {
		return m, errors.New("the message of a load is malformed, or of a later release")
	}
	return m, nil
}

// handle decodes the body of a message, and encodes the result of a function for it.
func handle[Request, Response any](m message, do func(Request) (Response, error)) ([]byte, error) {
	var request Request
	if err := json.Unmarshal(m.body, &request); err != nil {
		return nil, fmt.Errorf("reading the message %.40q: %w", m.op, err)
	}

	response, err := do(request)
	if err != nil {
		return nil, err
	}
	return json.Marshal(response)
}

// Call sends a request to the scheduler of a pipeline, wherever that runs, and returns its response.
type Call func(ctx context.Context, request []byte) ([]byte, error)

func call[Response any](ctx context.Context, send Call, o op, request any) (response Response, err error) {
	text, err := send(ctx, encode(nil, o, request))
	if err == nil {
		err = json.Unmarshal(text, &response)
	}
	return response, err
}

// Settings are what a pipeline's file and its workers say about loads. Each worker sends them to the scheduler, so that an edit
// takes effect without a restart of the source.
type Settings struct {
	Version int64    `json:"version"` // the scheduler uses the highest that it has seen
	Targets []Target `json:"targets"`

	Readers       int   `json:"readers,omitempty"`         // in the whole pipeline; 0: as many as the workers have copiers
	RowsPerSecond int   `json:"rows_per_second,omitempty"` // in the whole pipeline; 0: there is no limit
	BacklogBytes  int64 `json:"backlog_bytes"`             // of the changes that may wait for the load of one table

	MaxRangeTime time.Duration `json:"max_range_time,omitempty"` // of a large range; 0: there are none

	HasSlowOffsets bool `json:"slow_offsets,omitempty"` // storing one takes an upload; see longranges.go
}

// Target is a target of the pipeline.
type Target struct {
	Name     string   `json:"name"`
	Patterns []string `json:"patterns,omitempty"` // of the tables that it keeps; none: all

	MayCompare bool     `json:"may_compare,omitempty"` // its resyncs may be comparisons
	Adopts     []string `json:"adopts,omitempty"`      // the patterns of the tables that it may have before their first load
}

// AllMembers is the [Range.Member] of the only range of a table without a key.
const AllMembers = -1

// NoMember is the [Range.Member] of a range without rows, whose source table is gone.
const NoMember = -2

// Range is a part of a table.
type Range struct {
	Number int64    `json:"number"`
	Member int      `json:"member,omitempty"` // the index of its source table, of which a merged table has several
	After  []string `json:"after,omitempty"`  // the key after which it begins; nil: it begins with the first row
	Last   []string `json:"last,omitempty"`   // its last key; nil: it has all further rows
	Order  string   `json:"order,omitempty"`  // describes the columns that the keys refer to

	IsLarge bool `json:"large,omitempty"` // see largeranges.go
}

// leaseRequest asks for a range.
type leaseRequest struct {
	Worker   string   `json:"worker"`
	Copier   int      `json:"lane"`
	Settings Settings `json:"settings"`

	Continues int64 `json:"continues,omitempty"` // the load for which the copier's writers are open
	KnownSpec int64 `json:"known_plan,omitempty"`

	LeavesGroups  bool `json:"leaves_groups,omitempty"` // to the groupCopier of its worker
	TakesOnlyTiny bool `json:"only_tiny,omitempty"`
}

// assignment is the response to a leaseRequest. Without a lease it has no range.
type assignment struct {
	Lease   int64 `json:"lease,omitempty"`
	HasMore bool  `json:"has_more,omitempty"` // without a lease: the load that the copier continues has further ranges

	Load    int64       `json:"load,omitempty"` // the ranges that have the same number here may share a commit
	Targets []string    `json:"targets,omitempty"`
	Table   Destination `json:"table,omitzero"`
	Read    ReadRequest `json:"read,omitzero"`

	WithVectors *tablestream.Definition `json:"with_vectors,omitempty"` // see Description
	NeedsRows   string                  `json:"needs_rows,omitempty"`   // see Description

	IsAlone    bool `json:"alone,omitempty"`      // see I3
	IsRepeated bool `json:"repeated,omitempty"`   // a target may have the range already
	IsProbe    bool `json:"probe,omitempty"`      // the copier reads nothing before the targets are ready
	WasBehind  bool `json:"was_behind,omitempty"` // a copier has waited in vain for a sink to prepare the table
	IsTiny     bool `json:"tiny,omitempty"`       // the table is expected to have fewer than tinyRows
}

// clearance asks whether the rows of a range may be written (I1, I2).
type clearance struct {
	Lease int64 `json:"lease"`
	Start Start `json:"start"`
}

// verdict is the response to a clearance. If no field is set, the copier asks again.
type verdict struct {
	IsCleared bool     `json:"cleared,omitempty"`
	Failure   *Failure `json:"failure,omitempty"`
}

// renewal extends the leases of a worker. The response lists those that it has to give up.
type renewal struct {
	Worker  string          `json:"worker"`
	Rows    map[int64]int64 `json:"rows"`              // that were read so far, by lease
	Opened  []int64         `json:"opened,omitempty"`  // the leases whose targets are open
	Written []int64         `json:"written,omitempty"` // the leases whose ranges only wait for their commit
}

// outcome returns some leases of one load. Their ranges are written unless it has a failure.
type outcome struct {
	Reports  map[int64]Report                `json:"reports"` // by lease
	Receipts map[string]streamformat.Receipt `json:"receipts,omitempty"`
	Seconds  map[string]float64              `json:"seconds,omitempty"` // that each target has taken

	Failure    *Failure `json:"failure,omitempty"`
	HasWritten bool     `json:"has_written,omitempty"` // a target has got rows before the failure
}

// FailureKind says what the scheduler does about a [Failure].
type FailureKind string

// The kinds of failures. After most of them the range is tried again with exponential backoff.
const (
	Released   FailureKind = "released"     // the copier has given the range up, and nothing is wrong
	NotInGroup FailureKind = "not-in-group" // the reader has left the table out of its group

	SourceAway    FailureKind = "source-away"    // the reader has no connection
	SourceBusy    FailureKind = "source-busy"    // it waits for a lock or for a transaction
	SourceChanged FailureKind = "source-changed" // the table does not have the definition of the spec
	SourceFailed  FailureKind = "source-failed"  // the table can't be read, and fails in all targets
	OrderChanged  FailureKind = "order-changed"  // the bounds so far refer to another key, so the load begins again
	KeyRepeated   FailureKind = "key-repeated"   // the key that a rule names is not unique, so the table pauses
	NotNative     FailureKind = "not-native"     // the range has to be read as rows. The copier handles that itself
	SnapshotLost  FailureKind = "snapshot-lost"  // the table can't be read in its shared snapshot, so the load begins again
	Overdue       FailureKind = "overdue"        // a large range has taken longer than it may
	Divisible     FailureKind = "divisible"      // a table without a key is worth a snapshot that several readers share

	TargetAway    FailureKind = "target-away"    // the writer has no connection, which concerns all tables
	TargetBehind  FailureKind = "target-behind"  // the sink has not taken the first mark of the load
	TargetBusy    FailureKind = "target-busy"    // the sink has the load, but takes no ranges now
	TargetDone    FailureKind = "target-done"    // the sink has finished the load, and the source has forgotten that
	TargetLost    FailureKind = "target-lost"    // the target no longer has the load, so that begins again
	TargetBlocked FailureKind = "target-blocked" // a user has to remove an obstacle
	TargetFailed  FailureKind = "target-failed"  // the target has refused rows

	ModelSlow   FailureKind = "model-slow"   // the copier turns to other tables while a model embeds the texts of the range
	ModelFailed FailureKind = "model-failed" // the requests to a model fail
)

// Failure is why a range was not loaded. Its message has no value of any row.
type Failure struct {
	Kind    FailureKind `json:"kind"`
	Target  string      `json:"target,omitempty"`
	Message string      `json:"message,omitempty"`

	Statement string `json:"statement,omitempty"` // that a user can run about it
	Detail    []byte `json:"detail,omitempty"`    // what a reader tells the source's task

	cause error // nil in another process, which gets only the kind and the message
}

func (f *Failure) Error() string { return f.Message }

func (f *Failure) Unwrap() error { return f.cause }

// Fail returns a failure that wraps an error.
func Fail(kind FailureKind, err error) *Failure {
	return &Failure{Kind: kind, Message: fmt.Sprintf("%.1000s", err), cause: err}
}

// failureOf returns the failure that an error is, or else one of a kind. It returns nil for nil.
func failureOf(err error, otherwise FailureKind) *Failure {
	if f, isFailure := errors.AsType[*Failure](err); isFailure || err == nil {
		return f
	}
	return Fail(otherwise, err)
}
