package mysql

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/go-mysql-org/go-mysql/mysql"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
)

// offset is everything that a task needs to resume. docs/formats/mysql.md describes how it is stored.
type offset struct {
	position binlog.Position // after the last transaction that was sent completely; zero: there is no offset yet
	gtids    mysql.GTIDSet   // up to there; nil if they are not known
	seconds  int64           // of that transaction
	serverID uint32

	snapshotJobs    cdc.Jobs // of consistent snapshots: the first one, and blocking ones
	incrementalJobs cdc.Jobs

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
	Signals     cdc.SignalCursor   `json:"signals"`
	IsPaused    bool               `json:"paused,omitzero"` // the incremental snapshot
	Reloads     []reloadCount      `json:"reloads,omitempty"`

	tableLists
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

// isInFirstSnapshot reports whether the first snapshot has begun and is not finished.
func (o *offset) isInFirstSnapshot() bool {
	return len(o.snapshotJobs) > 0 && o.snapshotJobs[0].SignalID == ""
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
	extension, _ := json.Marshal(o.extension) // strings and numbers always can be
	pairs := []any{"penstock", string(extension)}
	for name, value := range o.logFields() {
		pairs = append(pairs, name, value)
	}

	if o.isInFirstSnapshot() {
		pairs = append(pairs, "snapshot", "INITIAL")
	}
	if len(o.snapshotJobs) > 0 {
		pairs = append(pairs, "penstock_snapshot", o.snapshotJobs.Encode())
	}
	if len(o.incrementalJobs) > 0 {
		pairs = append(pairs, "penstock_incremental", o.incrementalJobs.Encode())
	}
	return connectapi.NewOffset(append(pairs, o.reloadFields()...)...)
}

// offsetFields are the fields of an offset, or of the position in a record of the schema history.
type offsetFields map[string]any

// text returns a field of any type as text, or "" if it is missing.
func (f offsetFields) text(name string) string {
	if f[name] == nil {
		return ""
	}
	return fmt.Sprint(f[name])
}

func (f offsetFields) number(name string) int64 {
	n, _ := strconv.ParseInt(f.text(name), 10, 64)
	return n
}

func (f offsetFields) position() binlog.Position {
	return binlog.Position{File: f.text("file"), Pos: uint64(max(f.number("pos"), binlog.FirstEvent))}
}

// decodeOffset reads an offset of this connector or of Debezium.
func decodeOffset(stored connectapi.Offset, parseGTIDs func(string) (mysql.GTIDSet, error)) (offset, error) {
	o := offset{extension: extension{Signals: cdc.NewSignalCursor()}}
	if stored == "" {
		return o, nil
	}

	var fields offsetFields
	fields, err := stored.Fields()
	if err != nil {
		return o, err
	}
	o.position, o.seconds, o.serverID = fields.position(), fields.number("ts_sec"), uint32(fields.number("server_id"))
	if text := fields.text("gtids"); text != "" {
		if o.gtids, err = parseGTIDs(text); err != nil {
			return o, err
		}
	}
	if o.position.File == "" {
		return o, errors.New("it has no file")
	}

	if fields.text("penstock") == "" {
		o.decodeDebezium(fields)
		return o, nil
	}
	err = o.decodeExtension(fields)
	return o, err
}

func (o *offset) decodeExtension(fields offsetFields) (err error) {
	if err := json.Unmarshal([]byte(fields.text("penstock")), &o.extension); err != nil {
		return err
	}
	if o.Version > extensionVersion {
		return errors.New("a newer version of the connector has written it")
	}
	if o.At != o.position.String() {
		o.movedFrom = anchor{o.History, binlog.ParsePosition(o.At), o.Fingerprint}
		o.extension = extension{Signals: o.Signals, IsPaused: o.IsPaused, tableLists: o.tableLists, DueSnapshots: o.DueSnapshots}
	}

	if o.snapshotJobs, err = cdc.DecodeJobs(fields.text("penstock_snapshot")); err != nil {
		return err
	}
	o.incrementalJobs, err = cdc.DecodeJobs(fields.text("penstock_incremental"))
	return err
}

func (o *offset) decodeDebezium(fields offsetFields) {
	snapshot := fields.text("snapshot")
	o.hasUnfinishedSnapshot = (snapshot == "true" || snapshot == "INITIAL") && fields.text("snapshot_completed") != "true"
	o.hasUnfinishedIncremental = snapshot == "BLOCKING" || fields.text("incremental_snapshot_collections") != ""

	o.Partial = partialTransaction{
		File:           o.position.File,
		Pos:            o.position.Pos,
		Events:         int(fields.number("event")),
		Rows:           int(fields.number("row")),
		IsFromDebezium: true,
	}
}
