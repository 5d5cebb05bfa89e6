package mysql

import (
	"errors"

	"github.com/go-mysql-org/go-mysql/mysql"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
)

// offset is everything that a task needs to resume. docs/formats/mysql.md describes how it is stored.
type offset struct {
	position binlog.Position // after the last transaction that was sent completely; zero: there is no offset yet
	gtids    mysql.GTIDSet   // up to there; nil if they are not known
	seconds  int64           // of that transaction
	serverID uint32

	extension

	// movedFrom is where the offset stood before a user edited it, if the extension tells that.
	movedFrom anchor

	// These are only set in an offset without an extension, such as one of Debezium.
	hasUnfinishedSnapshot    bool
	hasUnfinishedIncremental bool
}

// extensionVersion is raised when older versions of the connector would misread an extension.
const extensionVersion = 1

// extension is what Debezium's offsets do not have. It is stored as JSON under the key penstock.
type extension struct {
	Version int `json:"v"`

	// At repeats the position. If they differ, a user has moved the offset, and the extension does not apply.
	At string `json:"at"`

	Server      string             `json:"server,omitzero"` // whose log the position refers to
	Fingerprint binlog.Fingerprint `json:"event,omitzero"`  // of an event before the position, in the same file
	History     string             `json:"history,omitzero"`
	Partial     partialTransaction `json:"partial,omitzero"`

	cdc.SnapshotState
	relational.TableLists
	DueSnapshots []string `json:"due,omitempty"` // tables for whose snapshot a warning asks
}

// partialTransaction says how much of the transaction after the position was sent.
type partialTransaction struct {
	File   string `json:"file"`
	Pos    uint64 `json:"pos"`    // at the transaction's start
	Events int    `json:"events"` // that were sent completely
	Rows   int    `json:"rows"`   // that were sent of the next event

	IsFromDebezium bool `json:"debezium,omitzero"`
}

// covers reports whether a row of an event was sent.
func (p partialTransaction) covers(event, row int) bool {
	return event < p.Events || event == p.Events && row < p.Rows
}

// mayEndWithin reports whether only some records of a row may have been sent. Debezium gives the same offset to a
// delete, its tombstone, and the create that follows if a key has changed.
func (p partialTransaction) mayEndWithin(event, row int) bool {
	return p.IsFromDebezium && event == p.Events && row == p.Rows-1
}

// describe returns the position for the status.
func (o *offset) describe() string {
	if gtids := o.gtidText(); gtids != "" {
		return o.position.String() + ", GTIDs " + gtids
	}
	return o.position.String()
}

func (o *offset) gtidText() string {
	if o.gtids == nil {
		return ""
	}
	return o.gtids.String()
}

// logFields returns Debezium's fields for the position in the log.
func (o *offset) logFields() map[string]any {
	fields := map[string]any{"file": o.position.File, "pos": int64(o.position.Pos), "ts_sec": o.seconds}
	if gtids := o.gtidText(); gtids != "" {
		fields["gtids"] = gtids
	}
	if o.serverID != 0 {
		fields["server_id"] = int64(o.serverID)
	}
	return fields
}

func (o *offset) encode() connectapi.Offset {
	if o.position.File == "" {
		return ""
	}

	o.Version, o.At = extensionVersion, o.position.String()
	var pairs []any
	for name, value := range o.logFields() {
		pairs = append(pairs, name, value)
	}
	return o.Encode(o.extension, pairs...)
}

func positionOf(f relational.OffsetFields) binlog.Position {
	return binlog.Position{File: f.Text("file"), Pos: uint64(max(f.Number("pos"), binlog.FirstEvent))}
}

// decodeOffset reads an offset of this connector or of Debezium.
func decodeOffset(stored connectapi.Offset, parseGTIDs func(string) (mysql.GTIDSet, error)) (offset, error) {
	o := offset{extension: extension{SnapshotState: cdc.NewSnapshotState()}}
	if stored == "" {
		return o, nil
	}

	var fields relational.OffsetFields
	fields, err := stored.Fields()
	if err != nil {
		return o, err
	}
	o.position, o.seconds, o.serverID = positionOf(fields), fields.Number("ts_sec"), uint32(fields.Number("server_id"))
	if text := fields.Text("gtids"); text != "" {
		if o.gtids, err = parseGTIDs(text); err != nil {
			return o, err
		}
	}
	if o.position.File == "" {
		return o, errors.New("it has no file")
	}

	if fields.Text("penstock") == "" {
		o.decodeDebezium(fields)
		return o, nil
	}
	err = o.decodeExtension(stored)
	return o, err
}

func (o *offset) decodeExtension(stored connectapi.Offset) error {
	err := o.Decode(stored, &o.extension)
	if o.Version > extensionVersion {
		return errors.New("a newer version of the connector has written it")
	}
	if o.At != o.position.String() {
		o.movedFrom = anchor{o.History, binlog.ParsePosition(o.At), o.Fingerprint}
		o.extension = extension{SnapshotState: o.SnapshotState, TableLists: o.TableLists, DueSnapshots: o.DueSnapshots}
		o.NoteMoved()
	}
	return err
}

func (o *offset) decodeDebezium(fields relational.OffsetFields) {
	o.hasUnfinishedSnapshot, o.hasUnfinishedIncremental = fields.UnfinishedSnapshots()

	o.Partial = partialTransaction{
		File:           o.position.File,
		Pos:            o.position.Pos,
		Events:         int(fields.Number("event")),
		Rows:           int(fields.Number("row")),
		IsFromDebezium: true,
	}
}
