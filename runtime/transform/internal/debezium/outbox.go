package debezium

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type outboxConfig struct {
	ID        string `connect:"table.field.event.id,default=id" doc:"Column for the header id."`
	Key       string `connect:"table.field.event.key,default=aggregateid" doc:"Column for the key."`
	Payload   string `connect:"table.field.event.payload,default=payload" doc:"Column for the value."`
	Timestamp string `connect:"table.field.event.timestamp" doc:"Column for the timestamp. Without it, that of the event is used."`
	Version   string `connect:"table.field.event.schema.version,importance=low" doc:"Column for the version of the envelope's schema."`

	Placements     []string `connect:"table.fields.additional.placement" doc:"More columns, as COLUMN:PLACE or COLUMN:PLACE:NAME. The places are header, partition and envelope, which is a struct around the payload."`
	OnMissing      string   `connect:"table.field.additional.missing,default=error,suggest=error|ignore,importance=low" doc:"What happens if the table lacks such a column."`
	FailsOnMissing bool     `connect:"table.fields.additional.error.on.missing,default=true,importance=low" doc:"The older form of that setting: false stands for ignore."`
	OnUpdate       string   `connect:"table.op.invalid.behavior,default=warn,suggest=warn|error|fatal" doc:"Whether an update of the table is dropped and logged at that level, or is an error."`

	ExpandsJSON bool   `connect:"table.expand.json.payload,default=false" doc:"Whether a payload that is JSON becomes a struct."`
	OnJSONNull  string `connect:"table.json.payload.null.behavior,default=ignore,suggest=ignore|optional_bytes,importance=low" doc:"Whether its nulls are left out, or become fields of the type bytes."`
	FieldNames  string `connect:"field.name.adjustment.mode,default=none,suggest=none|avro|avro_unicode,importance=low" doc:"What becomes of characters that Avro forbids in its names."`

	RouteBy         string `connect:"route.by.field,default=aggregatetype" doc:"Column that decides the topic."`
	Regex           string `connect:"route.topic.regex,default=(?<routedByValue>.*),format=regex" doc:"Regular expression for its value."`
	Replacement     string `connect:"route.topic.replacement,default=outbox.event.${routedByValue}" doc:"The topic if the expression matches."`
	MakesTombstones bool   `connect:"route.tombstone.on.empty.payload,default=false" doc:"Whether a payload that is null or empty becomes a tombstone."`
	smt.NullConfig
	smt.Charged
}

// outbox is the transform EventRouter.
type outbox struct {
	smt.Logger
	cfg      outboxConfig
	topics   *smt.Cache[string, smt.Renamed]
	expander *expander

	hasKeptString atomic.Bool // a payload could not be expanded

	headers, envelope, partition []placement
	envelopes                    *smt.Cache[envelopeKey, *connectapi.Schema]
	buffer                       smt.Buffer
}

// placement is an additional column with its name in the message.
type placement struct{ column, name string }

// envelopeKey has all that the schema of an envelope depends on.
type envelopeKey struct {
	row, payload *connectapi.Schema
	route        string
	version      int32
}

// MemorySize implements [smt.Sized].
func (k envelopeKey) MemorySize() int {
	return k.row.MemorySize() + k.payload.MemorySize() + len(k.route)
}

func newOutbox(cfg outboxConfig) (_ smt.Transform, err error) {
	t := &outbox{cfg: cfg, expander: newExpander(cfg)}
	t.envelopes = smt.NewCache(cfg.Account, t.envelopeSchema)
	for _, text := range cfg.Placements {
		if !t.addPlacement(text) {
			return nil, smt.Invalid("table.fields.additional.placement", text,
				"it must be COLUMN:PLACE or COLUMN:PLACE:NAME, where the place is header, envelope or partition")
		}
	}

	t.topics, err = smt.NewRenamer(cfg.Account,
		smt.Setting{Key: "route.topic.regex", Value: cfg.Regex},
		smt.Setting{Key: "route.topic.replacement", Value: cfg.Replacement},
	)
	return t, err
}

func (t *outbox) addPlacement(text string) (isValid bool) {
	column, rest, _ := strings.Cut(text, ":")
	place, name, _ := strings.Cut(rest, ":")
	p := placement{column: strings.TrimSpace(column), name: strings.TrimSpace(cmp.Or(name, column))}

	switch strings.ToLower(strings.TrimSpace(place)) {
	case "header":
		t.headers = append(t.headers, p)
	case "envelope":
		t.envelope = append(t.envelope, p)
	case "partition":
		t.partition = append(t.partition, p)
	default:
		return false
	}
	return p.column != "" && !strings.Contains(name, ":")
}

// Shape implements [smt.Shaper].
func (t *outbox) Shape() connectapi.RecordShape {
	shape := smt.Routes(connectapi.MakeMessages)
	shape.MayDrop, shape.MayFilter = true, true // only inserts are kept
	return shape
}

func (t *outbox) Apply(r *smt.Record) (bool, error) {
	if !isEvent(r.Value) {
		return !r.Value.IsNull(), nil
	}

	switch op, err := textField(r.Value, "op"); {
	case err != nil, op == opDelete, op == opTruncate:
		return false, err
	case op == opUpdate:
		return false, t.reportUpdate(r)
	}

	row, err := smt.Field(r.Value, "after")
	if err != nil {
		return false, err
	}
	return true, t.makeMessage(r, row)
}

func (t *outbox) reportUpdate(r *smt.Record) error {
	level := slog.LevelWarn
	switch t.cfg.OnUpdate {
	case "fatal":
		return errors.New("a row of the outbox table was updated, and table.op.invalid.behavior is fatal")
	case "error":
		level = slog.LevelError
	}

	t.Log(level, "dropping updates of the outbox table, since only inserts become messages", "topic", r.Topic)
	return nil
}

// makeMessage turns the record of an event into the message of its row.
func (t *outbox) makeMessage(r *smt.Record, row connectapi.Value) error {
	route, err := textField(row, t.cfg.RouteBy)
	if err != nil {
		return fmt.Errorf("route.by.field: %w", err)
	}
	if route == "" {
		return fmt.Errorf("route.by.field: the column %s is null or empty", t.cfg.RouteBy)
	}
	if len(route) > smt.MaxTopicBytes { // the replacement may repeat it
		return fmt.Errorf("route.by.field: the column %s has %d bytes, and the limit is %d",
			t.cfg.RouteBy, len(route), smt.MaxTopicBytes)
	}

	id, err := t.cfg.Field(row, t.cfg.ID)
	if err != nil {
		return fmt.Errorf("table.field.event.id: %w", err)
	}
	r.AddHeader("id", id)

	if r.Key, err = t.cfg.Field(row, t.cfg.Key); err != nil {
		return fmt.Errorf("table.field.event.key: %w", err)
	}
	if r.Millis, err = t.timestamp(r.Value, row); err != nil {
		return fmt.Errorf("table.field.event.timestamp: %w", err)
	}
	if err := t.placeColumns(r, row); err != nil {
		return fmt.Errorf("table.fields.additional.placement: %w", err)
	}
	if r.Value, err = t.value(row, route); err != nil {
		return err
	}

	topic, err := t.topics.Get(route)
	if err != nil {
		return err
	}
	return r.SetTopic(topic.Name)
}

func (t *outbox) timestamp(event, row connectapi.Value) (millis int64, err error) {
	var column connectapi.Value
	if t.cfg.Timestamp != "" {
		if column, err = t.cfg.Field(row, t.cfg.Timestamp); err != nil {
			return 0, err
		}
	}
	if column.IsNull() {
		return integerField(event, "ts_ms", connectapi.NoTime)
	}

	unit, ok := timestampUnits[column.Schema().Name()]
	if !ok {
		return 0, fmt.Errorf("the column %s has %s; use a timestamp without a time zone, such as DATETIME",
			t.cfg.Timestamp, column.Schema())
	}
	n, err := column.Int64()
	return n / int64(time.Millisecond/unit), err
}

// applicable returns the placements without those that are ignored because the table lacks their columns.
func (t *outbox) applicable(placements []placement, row *connectapi.Schema) []placement {
	if t.cfg.OnMissing == "error" && t.cfg.FailsOnMissing {
		return placements
	}
	return slices.DeleteFunc(slices.Clone(placements), func(p placement) bool { return row.FieldIndex(p.column) < 0 })
}

// placeColumns sets the additional headers and the partition.
func (t *outbox) placeColumns(r *smt.Record, row connectapi.Value) error {
	for _, p := range t.applicable(t.headers, row.Schema()) {
		v, err := t.cfg.Field(row, p.column)
		if err != nil {
			return err
		}
		r.AddHeader(p.name, v)
	}

	r.Partition = connectapi.NoPartition
	for _, p := range t.applicable(t.partition, row.Schema()) {
		partition, err := integerField(row, p.column, int64(connectapi.NoPartition))
		if err != nil {
			return err
		}
		if partition < int64(connectapi.NoPartition) || partition > math.MaxInt32 {
			return fmt.Errorf("the column %s is %d, which is no partition", p.column, partition)
		}
		r.Partition = int32(partition)
	}
	return nil
}

func (t *outbox) value(row connectapi.Value, route string) (connectapi.Value, error) {
	payload, err := t.cfg.Field(row, t.cfg.Payload)
	if err != nil {
		return payload, fmt.Errorf("table.field.event.payload: %w", err)
	}

	isText := payload.Schema().Type() == connectapi.TypeString
	isEmpty := payload.IsNull() || (isText && len(bytes.TrimSpace(payload.Encoded())) == 0)
	if isEmpty && t.cfg.MakesTombstones {
		return connectapi.Value{}, nil
	}

	if t.cfg.ExpandsJSON && isText && !isEmpty {
		if expanded, err := t.expander.expand(payload.Encoded()); err != nil {
			t.Log(slog.LevelWarn, "a payload can't be expanded, and stays a string", "error", err)
			t.hasKeptString.Store(true)
		} else {
			payload = expanded
		}
	}

	if len(t.envelope) == 0 {
		return payload, nil
	}
	return t.wrap(payload, row, route)
}

// Warning returns a warning if a payload was not expanded, and otherwise "". It is safe for concurrent use.
func (t *outbox) Warning() string {
	if !t.hasKeptString.Load() {
		return ""
	}
	return "table.expand.json.payload could not expand a payload, which was sent as a string. The connector's log says why"
}

// wrap returns the envelope: the payload together with other columns.
func (t *outbox) wrap(payload, row connectapi.Value, route string) (connectapi.Value, error) {
	key := envelopeKey{row: row.Schema(), payload: payload.Schema(), route: route}
	if t.cfg.Version != "" {
		version, err := integerField(row, t.cfg.Version, 0)
		if err != nil {
			return payload, fmt.Errorf("table.field.event.schema.version: %w", err)
		}
		key.version = int32(version)
	}
	s, err := t.envelopes.Get(key)
	if err != nil {
		return payload, fmt.Errorf("table.fields.additional.placement: %w", err)
	}

	data, err := connectapi.AppendNested(t.buffer.Take(), payload)
	if err != nil {
		return payload, err
	}
	for _, p := range t.applicable(t.envelope, row.Schema()) {
		column, err := t.cfg.Field(row, p.column)
		if err != nil {
			return payload, err
		}
		if data, err = smt.AppendField(data, column, len(row.Encoded())); err != nil {
			return payload, fmt.Errorf("table.fields.additional.placement: %w", err)
		}
	}
	return connectapi.NewValue(s, t.buffer.Keep(data)), nil
}

func (t *outbox) envelopeSchema(key envelopeKey) (*connectapi.Schema, error) {
	name := key.route
	if rowName := key.row.Name(); rowName != "" { // shop.outbox.Value becomes shop.outbox.ROUTE.Value
		lastPart := strings.LastIndexByte(rowName, '.') + 1
		name = rowName[:lastPart] + key.route + "." + rowName[lastPart:]
	}

	envelope := connectapi.NewStruct(name).Version(key.version).Field("payload", key.payload)
	for _, p := range t.applicable(t.envelope, key.row) {
		f, err := smt.FindField(key.row, p.column)
		if err != nil {
			return nil, err
		}
		envelope.Field(p.name, f.Schema)
	}
	return envelope.Build()
}
