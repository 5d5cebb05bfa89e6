package debezium

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type unwrapConfig struct {
	Mode           string   `connect:"delete.tombstone.handling.mode,default=tombstone,suggest=drop|tombstone|rewrite|rewrite-with-tombstone|delete-to-tombstone" doc:"What a delete becomes: nothing; null with the schema of the row; the old row with __deleted; that and the tombstone; or null without a schema."`
	RouteBy        string   `connect:"route.by.field,default=,importance=low" doc:"Field of the row whose value becomes the topic."`
	Fields         []string `connect:"add.fields,default=" doc:"Fields of the event to add to the row, such as op, table or source.ts_ms:time."`
	FieldsPrefix   string   `connect:"add.fields.prefix,default=__,importance=low" doc:"Prefix of the added fields."`
	Headers        []string `connect:"add.headers,default=" doc:"Fields of the event to add as headers."`
	HeadersPrefix  string   `connect:"add.headers.prefix,default=__,importance=low" doc:"Prefix of the added headers."`
	smt.NullConfig          // for the rewrite modes, and for dropped fields
	dropFieldsConfig

	OldMode         string `connect:"delete.handling.mode,suggest=drop|rewrite|none,importance=low" doc:"What a delete becomes, as in Debezium 2. delete.tombstone.handling.mode overrides it."`
	DropsTombstones bool   `connect:"drop.tombstones,importance=low" doc:"Whether tombstones are dropped, as in Debezium 2. delete.tombstone.handling.mode overrides it."`
	connectapi.RawConfig
}

// deleteHandling is what becomes of the event of a delete.
type deleteHandling int

const (
	dropDelete deleteHandling = iota
	deleteToNullRow
	deleteToTombstone
	rewriteDelete
)

// deleteHandlings has the values of both the new and the old key.
var deleteHandlings = map[string]deleteHandling{
	"drop":                   dropDelete,
	"tombstone":              deleteToNullRow,
	"none":                   deleteToNullRow,
	"delete-to-tombstone":    deleteToTombstone,
	"rewrite":                rewriteDelete,
	"rewrite-with-tombstone": rewriteDelete,
}

func (c unwrapConfig) deletes() (handling deleteHandling, keepsTombstones bool) {
	_, hasMode := c.Raw["delete.tombstone.handling.mode"]
	_, hasDropsTombstones := c.Raw["drop.tombstones"]
	if hasOldKeys := c.OldMode != "" || hasDropsTombstones; hasOldKeys && !hasMode {
		return deleteHandlings[cmp.Or(c.OldMode, "drop")], hasDropsTombstones && !c.DropsTombstones
	}
	return deleteHandlings[c.Mode], c.Mode == "rewrite-with-tombstone"
}

// IsUnwrap reports whether a class, without its package, is ExtractNewRecordState under one of its names.
func IsUnwrap(class string) bool {
	return class == "ExtractNewRecordState" || class == "UnwrapFromEnvelope"
}

// UnwrapTombstones reports whether such a transform makes a tombstone of a delete, and whether it keeps those that it gets.
func UnwrapTombstones(class string, setting func(key string) string) (makes, keeps bool) {
	cfg := unwrapConfig{
		Mode:            cmp.Or(strings.ToLower(setting("delete.tombstone.handling.mode")), "tombstone"),
		OldMode:         strings.ToLower(setting("delete.handling.mode")),
		DropsTombstones: strings.EqualFold(setting("drop.tombstones"), "true"),
	}
	if class == "UnwrapFromEnvelope" {
		cfg.OldMode = cmp.Or(cfg.OldMode, "drop")
	}

	cfg.Raw = map[string]string{}
	for _, key := range []string{"delete.tombstone.handling.mode", "drop.tombstones"} {
		if value := setting(key); value != "" {
			cfg.Raw[key] = value
		}
	}

	handling, keeps := cfg.deletes()
	return handling == deleteToNullRow || handling == deleteToTombstone, keeps
}

// deletedField marks rows in the rewrite modes.
const deletedField = "__deleted"

// The values of deletedField, which are strings.
var (
	deletedMark    = connectapi.NewValue(connectapi.OptionalStringSchema, []byte("true"))
	notDeletedMark = connectapi.NewValue(connectapi.OptionalStringSchema, []byte("false"))
)

// unwrap is the transform ExtractNewRecordState.
type unwrap struct {
	smt.Logger
	cfg             unwrapConfig
	onDelete        deleteHandling
	keepsTombstones bool
	fields, headers []reference
	dropper         *fieldDropper // may be nil

	layouts *smt.Cache[*connectapi.Schema, *eventLayout]
	current currentEvent
	shared  sharedHeaders

	hasDroppedDelete, hasPassedTombstone         atomic.Bool
	hasSeenValue, hasSeenEvent, hasSeenTombstone atomic.Bool
	isFirstValueMarked                           atomic.Bool // it has come with deletedField
}

// eventReader reads the current change event, with or without a schema.
type eventReader interface {
	addHeaders(r *smt.Record) error

	// widen returns a row of the event with the fields that are added to it.
	widen(row, deleted connectapi.Value) (connectapi.Value, error)
}

// newOldUnwrap returns the transform UnwrapFromEnvelope, which has the defaults of Debezium 0.9.
func newOldUnwrap(cfg unwrapConfig) (smt.Transform, error) {
	if value, isSet := cfg.Raw["drop.deletes"]; isSet {
		return nil, smt.Invalid("drop.deletes", value, "this setting is gone; use delete.handling.mode")
	}
	if value, isSet := cfg.Raw["operation.header"]; isSet {
		return nil, smt.Invalid("operation.header", value, "this setting is gone; use add.headers=op")
	}

	cfg.OldMode = cmp.Or(cfg.OldMode, "drop")
	return newUnwrap(cfg)
}

func newUnwrap(cfg unwrapConfig) (_ smt.Transform, err error) {
	t := &unwrap{cfg: cfg, dropper: newFieldDropper(cfg.dropFieldsConfig, cfg.NullConfig)}
	t.onDelete, t.keepsTombstones = cfg.deletes()
	t.layouts = smt.NewCache(cfg.Account, t.newLayout)

	if t.fields, err = parseReferences("add.fields", cfg.Fields, cfg.FieldsPrefix); err != nil {
		return nil, err
	}
	if t.headers, err = parseReferences("add.headers", cfg.Headers, cfg.HeadersPrefix); err != nil {
		return nil, err
	}
	return t, nil
}

// Shape implements [smt.Shaper].
func (t *unwrap) Shape() connectapi.RecordShape {
	var shape connectapi.RecordShape
	if t.cfg.RouteBy != "" {
		shape = smt.Routes(connectapi.SplitTopic)
	}
	shape.Unwrapped, shape.Markers = connectapi.AllRecords, &connectapi.DeleteMarkers{}
	for _, added := range t.fields {
		if added.path == "op" {
			shape.Markers.Operation = added.name
		}
	}

	var self connectapi.Dropper
	if !t.keepsTombstones {
		self = connectapi.Dropper{Transform: smt.Self, Setting: "delete.tombstone.handling.mode"}
	}
	switch t.onDelete {
	case dropDelete:
		shape.MayDrop, shape.TombstonesDroppedBy, shape.DeletesDroppedBy = true, self, self
	case rewriteDelete:
		shape.Markers.Deleted, shape.TombstonesDroppedBy = deletedField, self
	}
	return shape
}

func (t *unwrap) Apply(r *smt.Record) (bool, error) {
	t.shared.addTo(r)
	if r.Value.IsNull() {
		t.addTombstoneHeaders(r)
		t.hasPassedTombstone.Store(t.keepsTombstones)
		setOnce(&t.hasSeenTombstone)
		return t.keepsTombstones, nil
	}

	if !t.hasSeenValue.Load() {
		mark, err := smt.Field(r.Value, deletedField)
		t.isFirstValueMarked.Store(err == nil && !mark.IsNull())
	}

	defer setOnce(&t.hasSeenValue) // only afterwards, so that Warning never sees an event as another value
	if r.Value.Schema() == nil {
		return t.applyToJSON(r)
	}

	layout, err := t.layouts.Get(r.Value.Schema())
	if layout == nil {
		return true, err
	}
	defer t.current.forget()
	if err := layout.read(r.Value); err != nil {
		return false, err
	}
	before, after, err := layout.rows()
	if err != nil {
		return false, err
	}
	return t.applyToEvent(r, layout, before, after)
}

var errNoBefore = errors.New("the event of a delete has no field before. Remove that field only after this transform")

// setOnce sets a flag. Loading costs less than storing, and this is called for each record.
func setOnce(flag *atomic.Bool) {
	if !flag.Load() {
		flag.Store(true)
	}
}

func (t *unwrap) addTombstoneHeaders(r *smt.Record) {
	for _, header := range t.headers {
		if header.field == "op" {
			r.AddHeader(header.name, connectapi.NewValue(connectapi.StringSchema, []byte(opDelete)))
		}
	}
}

func (t *unwrap) applyToEvent(r *smt.Record, event eventReader, before, after connectapi.Value) (keep bool, err error) {
	setOnce(&t.hasSeenEvent)

	row := before
	switch {
	case !after.IsNull():
		row = after
		r.Value, err = event.widen(after, notDeletedMark)
	case before.IsNull():
		t.Log(slog.LevelWarn, "dropped an event without a row, so the target may keep rows that are gone", "topic", r.Topic)
		return false, nil
	case t.onDelete == dropDelete:
		t.hasDroppedDelete.Store(true)
		return false, nil
	case t.onDelete == rewriteDelete:
		r.Value, err = event.widen(before, deletedMark)
	case t.onDelete == deleteToNullRow:
		r.Value = after
	default:
		r.Value = connectapi.Value{}
	}
	if err != nil {
		return false, err
	}

	oldHeaders := len(r.Headers)
	if err := event.addHeaders(r); err != nil {
		return false, err
	}
	if after.IsNull() && t.keepsTombstones {
		t.shared.keep(r, oldHeaders)
	}
	if t.cfg.RouteBy != "" {
		topic, err := textField(row, t.cfg.RouteBy)
		if err != nil {
			return false, fmt.Errorf("route.by.field: %w", err)
		}
		if strings.TrimSpace(topic) != "" {
			r.Topic = topic
		}
	}
	if t.dropper != nil {
		return true, t.dropper.drop(r)
	}
	return true, nil
}

// reference is an element of add.fields or add.headers.
type reference struct {
	parent string // the struct of the event in which the field is looked for first; may be empty
	field  string
	name   string      // of the new field or header
	path   string      // as the user wrote it
	search *smt.Effect // whether events have had the field
}

// Warning returns a warning if deletes are lost, or if no event has had a name in add.fields or add.headers, and otherwise "".
// It is safe for concurrent use.
func (t *unwrap) Warning() string {
	return cmp.Or(t.warnOfMarkedRows(), t.warnOfLostDeletes(),
		warnOfMissing("add.fields", t.fields), warnOfMissing("add.headers", t.headers))
}

// warnOfMarkedRows warns if the source has rewritten its deletes, and this transform says that they are not rewritten.
// The Iceberg sink goes by that to tell the mark from a column.
func (t *unwrap) warnOfMarkedRows() string {
	if !t.isFirstValueMarked.Load() || t.hasSeenEvent.Load() || t.onDelete == rewriteDelete {
		return ""
	}
	return "delete.tombstone.handling.mode is not rewrite, but the rows are unwrapped already and have " + deletedField +
		". Remove this transform. With it, a sink can take that field for a column, and keep deleted rows"
}

// LostDeletes warns if the records are no change events, as when the source has this transform too. The tombstones that
// it drops are then all that is left of deletes.
func (t *unwrap) LostDeletes() string {
	if !t.hasSeenValue.Load() || !t.hasSeenTombstone.Load() || t.hasSeenEvent.Load() || t.keepsTombstones {
		return ""
	}
	return "delete.tombstone.handling.mode has dropped tombstones, but no record was a change event, so " +
		"targets keep deleted rows, and add.fields adds nothing. If the source unwraps its events, remove this transform, and " +
		"rebuild the target"
}

// warnOfLostDeletes warns if nothing is left of deletes, unless the user has asked for just that. With one of the old keys, that
// follows from the default of the other, or from a source without tombstones.
func (t *unwrap) warnOfLostDeletes() string {
	_, isAskedFor := t.cfg.Raw["delete.tombstone.handling.mode"]
	if isAskedFor || !t.hasDroppedDelete.Load() || t.hasPassedTombstone.Load() {
		return ""
	}
	return "delete.tombstone.handling.mode is not set, and the older keys have dropped a delete without passing a tombstone " +
		"on, so targets keep deleted rows. Set it to tombstone, or to drop if that is meant"
}

func warnOfMissing(key string, references []reference) string {
	var missing []string
	for _, r := range references {
		if r.search.IsIdle() {
			missing = append(missing, r.path)
		}
	}

	if len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("%s has had no effect for %s: no event so far has had such a field. It takes those of the event, "+
		"its source and its transaction, such as op, table or source.ts_ms, and no columns", key, strings.Join(missing, ", "))
}

func parseReferences(key string, list []string, prefix string) ([]reference, error) {
	var references []reference
	for _, text := range list {
		if strings.Count(text, ":") > 1 {
			return nil, smt.Invalid(key, text, "it must be a field such as op, source.ts_ms or source.ts_ms:time")
		}

		path, name, _ := strings.Cut(text, ":")
		parent, field, hasParent := strings.Cut(path, ".")
		if !hasParent {
			parent, field = usualParent(path), path
		}
		name = prefix + cmp.Or(name, strings.ReplaceAll(path, ".", "_"))
		references = append(references, reference{
			parent: parent,
			field:  field,
			name:   name,
			path:   path,
			search: &smt.Effect{},
		})
	}
	return references, nil
}

func usualParent(field string) string {
	switch field {
	case "op", "ts_ms", "ts_us", "ts_ns":
		return ""
	case "id", "total_order", "data_collection_order":
		return "transaction"
	}
	return "source"
}
