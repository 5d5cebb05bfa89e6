package offsets

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/shapes"
)

// Offset is everything that a task needs to resume. docs/internals/formats/postgres-offset.md describes how it is stored.
type Offset struct {
	Position pgoutput.LSN // all transactions that commit before it were sent; zero: there is no offset yet
	Micros   int64        // of the last commit

	Extension

	// These are only set in an offset without an extension, such as one of Debezium.
	HasUnfinishedSnapshot    bool
	HasUnfinishedIncremental bool
	LacksCommit              bool // the position is that of a change in the first transaction
}

// extensionVersion is raised when older versions of the connector would misread an extension.
const extensionVersion = 1

// Extension is what Debezium's offsets do not have. It is stored as JSON under the key penstock.
type Extension struct {
	Version int `json:"v"`

	// At repeats the position. If they differ, a user has moved the offset, and the history does not apply.
	At string `json:"at"`
	History

	Publications []string             `json:"publications,omitempty"` // that the stream names
	Tables       StreamedTables       `json:"tables,omitzero"`
	Contents     Contents             `json:"contents,omitzero"`
	Hidden       shapes.HiddenColumns `json:"hidden,omitempty"`
	MadeSlot     string               `json:"made_slot,omitzero"` // the name of the slot, if the connector has created it

	CheckedPatterns cdc.CheckedPatterns `json:"checked_patterns,omitempty"`

	cdc.SnapshotState
}

// History identifies the server's log, and records what was sent of it, so that a restore or a failover is noticed. Its
// positions are in this order:
//
//	Start <= Last.Commit < QuietFrom <= LastCommit <= the offset's position
//
// Sent is one byte after the start of the last commit whose changes were sent, or the position of a later snapshot. So a
// log that ends at Sent or later has all that consumers have. Within a transaction it is after the offset's position.
type History struct {
	System    string `json:"system,omitzero"`
	Timeline  int64  `json:"timeline,omitzero"`
	IsStandby bool   `json:"standby,omitzero"` // the server was one, so its timeline may have changed since

	// Start is the position of the first view. A server that was restored has other changes at the same positions, and only
	// this tells the offsets before the new snapshot from those after it.
	Start pgoutput.LSN `json:"start,omitzero"`

	Sent       pgoutput.LSN         `json:"sent,omitzero"`        // the events so far rely on the log up to here
	LastCommit pgoutput.LSN         `json:"last_commit,omitzero"` // where the last transaction of the stream has ended
	Last       pgoutput.Transaction `json:"last,omitzero"`        // the last one that has changed a row
	QuietFrom  pgoutput.LSN         `json:"quiet_from,omitzero"`  // no row was changed between here and the position
	Partial    PartialTransaction   `json:"partial,omitzero"`
}

// ForgetLast keeps later streams from reading anything before the position again.
func (o *Offset) ForgetLast() {
	o.Last, o.QuietFrom = pgoutput.Transaction{}, o.Position
	o.Partial.Commit, o.Partial.Micros = 0, 0
}

// PartialTransaction says how much of a transaction after the position was sent. Within a transaction, positions never
// fall. But several changes may have the same one.
type PartialTransaction struct {
	XID   uint32       `json:"xid"`
	LSN   pgoutput.LSN `json:"lsn"`   // of the last change that was sent
	Count int          `json:"count"` // how many changes at that position were sent

	// Commit and Micros tell the transaction from one with the same id on a restored server. They are zero if a later
	// stream need not have it.
	Commit pgoutput.LSN `json:"commit,omitzero"`
	Micros int64        `json:"us,omitzero"`

	// Debezium gives the same offset to a delete, its tombstone, and the create that follows if a key has changed. So
	// only some records of its last change may have been sent.
	IsFromDebezium bool `json:"debezium,omitzero"`

	// These are stored in fields of the offset.
	Kind     pgoutput.Kind `json:"-"`
	Complete pgoutput.LSN  `json:"-"` // the last position whose changes were all sent; zero if there is none
}

// Covers reports whether a change was sent.
func (p *PartialTransaction) Covers(change *PartialTransaction) bool {
	return change.XID == p.XID && (change.LSN < p.LSN || change.LSN == p.LSN && change.Count <= p.Count)
}

// MayEndWithin reports whether only some records of a change may have been sent.
func (p *PartialTransaction) MayEndWithin(change *PartialTransaction) bool {
	return p.IsFromDebezium && change.XID == p.XID && change.LSN == p.LSN && change.Count == p.Count
}

// messageTypes has Debezium's names for the kinds of changes.
var messageTypes = map[pgoutput.Kind]string{
	pgoutput.Insert:   "INSERT",
	pgoutput.Update:   "UPDATE",
	pgoutput.Delete:   "DELETE",
	pgoutput.Truncate: "TRUNCATE",
	pgoutput.Logical:  "MESSAGE",
}

// Stored returns the offset as the worker stores it. It is empty without a position.
func (o *Offset) Stored() connectapi.Offset {
	if o.Position == 0 {
		return ""
	}

	o.Version, o.At = extensionVersion, o.Position.String()

	last, xid, messageType := o.Position, o.Last.XID, "COMMIT"
	if p := o.Partial; p.XID != 0 {
		last, xid, messageType = p.LSN, p.XID, messageTypes[p.Kind]
	}
	pairs := []any{
		"lsn", int64(last),
		"lsn_commit", int64(o.Position),
		"messageType", messageType,
		"ts_usec", o.Micros,
	}

	// Debezium skips a transaction up to and including its changes at lsn_proc. That would lose changes if more follow at
	// the last position, as with COPY, or if an open transaction has one where the last commit has ended. Without lsn_proc
	// it skips nothing.
	if o.Partial.Complete != 0 {
		pairs = append(pairs, "lsn_proc", int64(o.Partial.Complete))
	}
	if xid != 0 {
		pairs = append(pairs, "txId", int64(xid))
	}
	return o.Encode(o.Extension, pairs...)
}

// Decode reads an offset of this connector or of Debezium.
func Decode(stored connectapi.Offset) (Offset, error) {
	o := Offset{Extension: Extension{SnapshotState: cdc.NewSnapshotState()}}
	if stored == "" {
		return o, nil
	}

	var fields relational.OffsetFields
	fields, err := stored.Fields()
	if err != nil {
		return o, err
	}
	o.Position = pgoutput.LSN(cmp.Or(fields.Number("lsn_commit"), fields.Number("lsn_proc"), fields.Number("lsn")))
	o.Micros = fields.Number("ts_usec")

	if fields.Text("penstock") == "" {
		o.decodeDebezium(fields)
	} else if err := o.decodeExtension(stored, fields); err != nil {
		return o, err
	}
	if o.Position == 0 && !o.HasUnfinishedSnapshot {
		return o, errors.New("it has no number in lsn")
	}

	for kind, name := range messageTypes {
		if name == fields.Text("messageType") {
			o.Partial.Kind = kind
		}
	}
	if o.Partial.XID == 0 {
		o.Partial = PartialTransaction{}
	}
	return o, nil
}

func (o *Offset) decodeExtension(stored connectapi.Offset, fields relational.OffsetFields) error {
	err := o.Decode(stored, &o.Extension)
	if o.Version > extensionVersion {
		return errors.New("a newer version of the connector has written it")
	}
	o.Partial.Complete = pgoutput.LSN(fields.Number("lsn_proc"))
	if o.At != o.Position.String() {
		o.History = History{}
		o.NoteMoved()
	}
	return err
}

func (o *Offset) decodeDebezium(fields relational.OffsetFields) {
	o.HasUnfinishedSnapshot, o.HasUnfinishedIncremental = fields.UnfinishedSnapshots()
	o.LastCommit = pgoutput.LSN(fields.Number("lsn_commit"))

	messageType := fields.Text("messageType")
	o.LacksCommit = o.LastCommit == 0 && messageType != "" && messageType != "COMMIT"
	if !slices.Contains([]string{"", "BEGIN", "COMMIT", "NOOP"}, messageType) {
		o.Partial = PartialTransaction{
			XID:            uint32(fields.Number("txId")),
			LSN:            pgoutput.LSN(cmp.Or(fields.Number("lsn"), fields.Number("lsn_proc"))),
			Count:          1,
			IsFromDebezium: true,
		}
		if int64(o.Partial.LSN) == fields.Number("lsn_proc") {
			o.Partial.Count = int(max(fields.Number("lsn_events_processed"), 1))
		}
	}
}

// DecodeStrictly also finds the mistakes that Decode tolerates.
func DecodeStrictly(given connectapi.Offset) (Offset, error) {
	var fields relational.OffsetFields
	fields, err := given.Fields()
	if err != nil {
		return Offset{}, err
	}

	for _, name := range slices.Sorted(maps.Keys(fields)) {
		hasPrefix := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		switch name {
		case "messageType", "last_snapshot_record":
		case "lsn", "lsn_proc", "lsn_commit", "lsn_events_processed", "txId", "ts_usec", "xmin":
			if _, err := strconv.ParseInt(fields.Text(name), 10, 64); err != nil && fields[name] != nil {
				return Offset{}, fmt.Errorf("%s is %q, but must be a whole number", name, fields.Text(name))
			}
		default:
			if !slices.ContainsFunc([]string{"penstock", "snapshot", "transaction_", "incremental_snapshot_"}, hasPrefix) {
				return Offset{}, fmt.Errorf("the field %q is not known", name)
			}
		}
	}

	o, err := Decode(given)
	if err == nil && fields["penstock"] != nil && o.Partial.XID == 0 && fields.Number("lsn") != int64(o.Position) {
		return o, errors.New("lsn differs from lsn_commit, which is the one that counts; change both, or send only lsn")
	}
	return o, err
}
