package busrules

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/internal/eventbus/pattern"
	"github.com/penstockio/penstock/internal/eventbus/rawjson"
	"github.com/penstockio/penstock/internal/eventbus/shape"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// Predicates returns the predicate classes.
func Predicates() []smt.Class[smt.Predicate] {
	return []smt.Class[smt.Predicate]{
		smt.Define("io.penstock.predicates.EventPattern", newEventPattern, "True for records that match an event pattern."),
	}
}

// Transforms returns the transform classes.
func Transforms() []smt.Class[smt.Transform] {
	return []smt.Class[smt.Transform]{
		smt.Define("io.penstock.transforms.ShapeEvent", newShapeEvent,
			"Replaces the value by the result of a JSON path, a constant or a template. Tombstones stay."),
	}
}

type eventPatternConfig struct {
	Pattern string `connect:"pattern,required" doc:"The pattern, as in a rule of an event bus. The record's value is under data."`
}

func newEventPattern(cfg eventPatternConfig) (smt.Predicate, error) {
	single, err := pattern.NewSingle([]byte(cfg.Pattern))
	if err != nil {
		return nil, smt.Invalid("pattern", cfg.Pattern, err.Error())
	}

	v := newViewer()
	return func(r *smt.Record) (bool, error) {
		event, err := v.view(r)
		if err != nil {
			return false, err
		}
		return single.Matches(event)
	}, nil
}

type shapeEventConfig struct {
	Path      string   `connect:"path,default=" doc:"A JSON path, such as $.data.after."`
	Constant  string   `connect:"constant,default=" doc:"JSON or text."`
	Template  string   `connect:"template,default=" doc:"JSON or text with variables or paths in angle brackets."`
	Variables []string `connect:"variables,default=" doc:"The variables of the template, as NAME=PATH."`
}

func newShapeEvent(cfg shapeEventConfig) (smt.Transform, error) {
	spec := shape.Spec{Path: cfg.Path, Constant: cfg.Constant, Template: cfg.Template, Variables: map[string]string{}}
	for _, variable := range cfg.Variables {
		name, path, _ := strings.Cut(variable, "=")
		spec.Variables[strings.TrimSpace(name)] = strings.TrimSpace(path)
	}

	s, err := shape.New(spec)
	switch {
	case err != nil && cfg.Template != "":
		return nil, smt.Invalid("template", cfg.Template, err.Error())
	case err != nil:
		return nil, smt.Invalid("path", cfg.Path, err.Error())
	case s == nil:
		return smt.Func(func(*smt.Record) (bool, error) { return true, nil }), nil
	}

	t := &shapeEvent{shape: s, viewer: newViewer()}
	if cfg.Path == "$.data.after" { // the row of a change event, as it is
		return smt.Shaped{Func: t.Apply, Result: connectapi.RecordShape{Markers: &connectapi.DeleteMarkers{}}}, nil
	}
	return t, nil
}

type shapeEvent struct {
	shape  *shape.Shape
	viewer *viewer
	result []byte
}

// Apply implements [smt.Transform].
func (t *shapeEvent) Apply(r *smt.Record) (keep bool, err error) {
	if r.Value.IsNull() {
		return true, nil
	}
	event, err := t.viewer.view(r)
	if err != nil {
		return false, err
	}
	if t.result, err = t.shape.Append(t.result[:0], event); err != nil {
		return false, err
	}

	switch {
	case !t.shape.IsJSON:
		r.Value = connectapi.NewValue(connectapi.StringSchema, append([]byte{}, t.result...))
	case string(t.result) == "null":
		r.Value = connectapi.Value{}
	default:
		r.Value = connectapi.NewValue(nil, t.result)
	}
	return true, nil
}

// viewer writes records as events. It keeps its memory for the next record.
type viewer struct {
	format, keyFormat jsonvalue.Format
	event             []byte
}

// maxKeyBytes limits a key and its JSON. Only a far shorter key becomes the subject of its event.
const maxKeyBytes = 64 << 10

func newViewer() *viewer {
	format := jsonvalue.Format{NumericDecimals: true}
	return &viewer{format: format.Remembering(), keyFormat: format.Limited(maxKeyBytes)}
}

// view returns the event of a record in the JSON format. It is valid until the next call.
func (v *viewer) view(r *smt.Record) (_ []byte, err error) {
	record := kgo.Record{Topic: r.Topic, Partition: r.Origin.Partition, Offset: r.Origin.Offset}
	record.Timestamp = time.UnixMilli(r.Millis)
	if record.Key, err = v.keyOf(r); err != nil {
		return nil, fmt.Errorf("reading the key: %w", err)
	}
	if record.Value, err = bytesOf(r.Value, v.format); err != nil {
		return nil, fmt.Errorf("reading the value: %w", err)
	}
	for _, h := range r.Headers {
		if text, err := bytesOf(h.Value, v.format); err == nil {
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: h.Name, Value: unquoted(text)})
		}
	}

	e, isEvent, err := cloudevent.ParseRecord(&record)
	if err != nil {
		return nil, err
	}
	if !isEvent {
		if isString(r.Value) && rawjson.Check(record.Value) != nil {
			record.Value = jsonvalue.AppendString(nil, record.Value)
		}
		e = cloudevent.Wrap(&record, unquoted(record.Key), record.Value)
	}
	v.event = e.AppendJSON(v.event[:0])
	return v.event, nil
}

// keyOf returns the bytes of a record's key, or nil if there are too many.
func (v *viewer) keyOf(r *smt.Record) ([]byte, error) {
	if len(r.Key.Encoded()) > maxKeyBytes {
		return nil, nil
	}
	key, err := bytesOf(r.Key, v.keyFormat)
	if len(key) > maxKeyBytes { // the format has stopped at its limit
		return nil, nil
	}
	return key, err
}

// bytesOf returns strings and bytes as they are, and other values as JSON.
func bytesOf(value connectapi.Value, format jsonvalue.Format) ([]byte, error) {
	switch s := value.Schema(); {
	case value.IsNull():
		return nil, nil
	case s == nil, isString(value), s.Type() == connectapi.TypeBytes && s.Name() == "":
		return value.Encoded(), nil
	}
	return format.Append(make([]byte, 0, 2*len(value.Encoded())), value) // JSON is seldom shorter
}

func isString(v connectapi.Value) bool {
	return !v.IsNull() && v.Schema() != nil && v.Schema().Type() == connectapi.TypeString
}

// unquoted returns the content of a JSON string, and any other text as it is.
func unquoted(text []byte) []byte {
	if len(text) > 0 && text[0] == '"' && rawjson.Check(text) == nil {
		return rawjson.Text(rawjson.Trim(text))
	}
	return text
}
