package offsets

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/childkeys"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// Offset is everything that a task needs to resume. docs/internals/formats/mysql-offset.md describes how it is stored.
type Offset struct {
	Position binlog.Position // after the last transaction that was sent completely; zero: there is no offset yet
	GTIDs    mysql.GTIDSet   // up to there; nil if they are not known
	Seconds  int64           // of that transaction
	ServerID uint32

	Extension

	// MovedFrom is where the offset stood before a user edited it, if the extension tells that.
	MovedFrom Anchor

	// These are only set in an offset without an extension, such as one of Debezium.
	HasUnfinishedSnapshot    bool
	HasUnfinishedIncremental bool
}

// extensionVersion is raised when older versions of the connector would misread an extension.
const extensionVersion = 1

// Extension is what Debezium's offsets do not have. It is stored as JSON under the key penstock.
type Extension struct {
	Version int `json:"v"`

	// At repeats the position. If they differ, a user has moved the offset, and the extension does not apply.
	At string `json:"at"`

	Server      string             `json:"server,omitzero"` // whose log the position refers to
	Fingerprint binlog.Fingerprint `json:"event,omitzero"`  // of an event before the position, in the same file
	History     string             `json:"history,omitzero"`
	Partial     PartialTransaction `json:"partial,omitzero"`
	ChildKeys   childkeys.Position `json:"child_keys,omitzero"`

	cdc.SnapshotState
	relational.TableLists
	DueSnapshots []string `json:"due,omitempty"` // tables for whose snapshot a warning asks

	CheckedPatterns cdc.CheckedPatterns `json:"checked_patterns,omitempty"`
}

// PartialTransaction says how much of the transaction after the position was sent.
type PartialTransaction struct {
	File   string `json:"file"`
	Pos    uint64 `json:"pos"`    // at the transaction's start
	Events int    `json:"events"` // that were sent completely
	Rows   int    `json:"rows"`   // that were sent of the next event

	IsFromDebezium bool `json:"debezium,omitzero"`
}

// Covers reports whether a row of an event was sent.
func (p PartialTransaction) Covers(event, row int) bool {
	return event < p.Events || event == p.Events && row < p.Rows
}

// MayEndWithin reports whether only some records of a row may have been sent. Debezium gives the same offset to a
// delete, its tombstone, and the create that follows if a key has changed.
func (p PartialTransaction) MayEndWithin(event, row int) bool {
	return p.IsFromDebezium && event == p.Events && row == p.Rows-1
}

// Describe returns the position for the status.
func (o *Offset) Describe() string {
	if gtids := o.GTIDText(); gtids != "" {
		return o.Position.String() + ", GTIDs " + gtids
	}
	return o.Position.String()
}

// GTIDText returns the GTIDs, or "" if they are not known.
func (o *Offset) GTIDText() string {
	if o.GTIDs == nil {
		return ""
	}
	return o.GTIDs.String()
}

// LogFields returns Debezium's fields for the position in the log.
func (o *Offset) LogFields() map[string]any {
	fields := map[string]any{"file": o.Position.File, "pos": int64(o.Position.Pos), "ts_sec": o.Seconds}
	if gtids := o.GTIDText(); gtids != "" {
		fields["gtids"] = gtids
	}
	if o.ServerID != 0 {
		fields["server_id"] = int64(o.ServerID)
	}
	return fields
}

// Stored returns the offset as the worker stores it. It is empty without a position.
func (o *Offset) Stored() connectapi.Offset {
	if o.Position.File == "" {
		return ""
	}

	o.Version, o.At = extensionVersion, o.Position.String()
	var pairs []any
	for name, value := range o.LogFields() {
		pairs = append(pairs, name, value)
	}
	return o.Encode(o.Extension, pairs...)
}

// PositionOf returns the position in the fields file and pos.
func PositionOf(f relational.OffsetFields) binlog.Position {
	return binlog.Position{File: f.Text("file"), Pos: uint64(max(f.Number("pos"), binlog.FirstEvent))}
}

// Decode reads an offset of this connector or of Debezium.
func Decode(stored connectapi.Offset, parseGTIDs func(string) (mysql.GTIDSet, error)) (Offset, error) {
	o := Offset{Extension: Extension{SnapshotState: cdc.NewSnapshotState()}}
	if stored == "" {
		return o, nil
	}

	var fields relational.OffsetFields
	fields, err := stored.Fields()
	if err != nil {
		return o, err
	}
	o.Position, o.Seconds, o.ServerID = PositionOf(fields), fields.Number("ts_sec"), uint32(fields.Number("server_id"))
	if text := fields.Text("gtids"); text != "" {
		if o.GTIDs, err = parseGTIDs(text); err != nil {
			return o, err
		}
	}
	if o.Position.File == "" {
		return o, errors.New("it has no file")
	}

	if fields.Text("penstock") == "" {
		o.decodeDebezium(fields)
		return o, nil
	}
	err = o.decodeExtension(stored)
	return o, err
}

func (o *Offset) decodeExtension(stored connectapi.Offset) error {
	err := o.Decode(stored, &o.Extension)
	if o.Version > extensionVersion {
		return errors.New("a newer version of the connector has written it")
	}
	if o.At != o.Position.String() {
		o.MovedFrom = Anchor{o.History, binlog.ParsePosition(o.At), o.Fingerprint}
		o.Extension = Extension{
			SnapshotState:   o.SnapshotState,
			TableLists:      o.TableLists,
			DueSnapshots:    o.DueSnapshots,
			CheckedPatterns: o.CheckedPatterns,
		}
		o.NoteMoved()
	}
	return err
}

func (o *Offset) decodeDebezium(fields relational.OffsetFields) {
	o.HasUnfinishedSnapshot, o.HasUnfinishedIncremental = fields.UnfinishedSnapshots()

	o.Partial = PartialTransaction{
		File:           o.Position.File,
		Pos:            o.Position.Pos,
		Events:         int(fields.Number("event")),
		Rows:           int(fields.Number("row")),
		IsFromDebezium: true,
	}
}

// Anchor records that the chain which ends with a record has the definitions at a position.
type Anchor struct {
	ID          string
	Position    binlog.Position
	Fingerprint binlog.Fingerprint // of an earlier event in the same file; it tells which log is meant
}

// PlaceAt sets the position of an offset, and its GTIDs unless it has some.
func (o *Offset) PlaceAt(b server.Boundary, conn *server.Conn) error {
	usesGTIDs, err := conn.UsesGTIDs()
	if err != nil {
		return err
	}

	o.Position, o.Fingerprint, o.Server = b.Position, b.Fingerprint, conn.Identity
	o.Seconds = cmp.Or(b.Seconds, o.Seconds)
	if usesGTIDs && o.GTIDs == nil {
		o.GTIDs = b.GTIDs
	}
	return nil
}

// CheckFields finds the mistakes that Decode tolerates.
func CheckFields(fields relational.OffsetFields) error {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		switch name {
		case "file", "gtids", "snapshot", "snapshot_completed", "penstock", "penstock_snapshot", "penstock_incremental":
		case "pos", "ts_sec", "server_id", "event", "row":
			if _, err := strconv.ParseUint(fields.Text(name), 10, 63); err != nil && fields[name] != nil {
				return fmt.Errorf("%s is %q, but must be a whole number that is not negative", name, fields.Text(name))
			}
		default:
			isFromDebezium := strings.HasPrefix(name, "transaction_") || strings.HasPrefix(name, "incremental_snapshot_")
			if !isFromDebezium {
				return fmt.Errorf("the field %q is not known", name)
			}
		}
	}

	if fields["file"] != nil && fields["pos"] == nil {
		return errors.New("it has no pos")
	}
	if fields["penstock"] != nil && (fields.Number("event") > 0 || fields.Number("row") > 0) {
		return errors.New("event and row have no effect unless the field penstock is left out")
	}
	return nil
}
