package files

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// recordWriter adds the records of one file to batches.
type recordWriter struct {
	route     *connectapi.Route
	keyFields []int
	key       []byte // nil: none
	headers   []connectapi.Header
}

func (s *settings) newRecordWriter(f inboxFile, value *connectapi.Schema) (w *recordWriter, err error) {
	if value == nil && s.sendsText {
		value = connectapi.StringSchema
	}
	w = &recordWriter{route: connectapi.NewRoute(s.Topic, nil, value)}

	switch {
	case len(s.KeyFields) > 0:
		key := connectapi.NewStruct(s.keyName)
		for _, name := range s.KeyFields {
			i := value.FieldIndex(name)
			if i < 0 {
				return nil, fmt.Errorf("the file lacks the column %q of the key", name)
			}
			w.keyFields = append(w.keyFields, i)
			key.Field(name, value.Fields()[i].Schema)
		}
		w.route.Key, err = key.Build()
	case s.hasPathAsKey:
		w.route.Key, w.key = connectapi.OptionalStringSchema, []byte(f.Path)
	}

	if s.Metadata == "HEADERS" {
		w.headers = []connectapi.Header{
			{Name: "file.name", Value: connectapi.NewValue(connectapi.StringSchema, []byte(path.Base(f.Path)))},
			{Name: "file.path", Value: connectapi.NewValue(connectapi.StringSchema, []byte(f.Path))},
			{Name: "file.length", Value: connectapi.NewValue(connectapi.Int64Schema, connectapi.AppendInt(nil, f.Size))},
		}
	}
	return w, err
}

func (w *recordWriter) add(b *connectapi.Batch, r *filereader.Record) error {
	if len(w.keyFields) > 0 {
		w.key = w.key[:0]
		for _, i := range w.keyFields {
			w.key = append(w.key, r.Field(i)...)
		}
	}
	if len(w.headers) == 0 {
		b.AppendEncoded(w.route, connectapi.NoTime, w.key, r.Value, connectapi.Headers{})
		return nil
	}

	row := b.Begin(w.route, time.Time{})
	row.Key.Encoded(w.key)
	row.Value.Encoded(r.Value)
	for _, h := range w.headers {
		row.EncodedHeader(h.Name, h.Value)
	}
	return row.End()
}

// addDeadLetter sends a broken row to error.topic, past the transforms and converters, which expect whole rows.
func (t *task) addDeadLetter(b *connectapi.Batch, r *reading, broken *filereader.Error) {
	letter, _ := json.Marshal(map[string]any{ // texts and numbers always can be
		"file":  r.Path,
		"line":  broken.Line,
		"error": broken.Err.Error(),
		"text":  string(broken.Text),
	})
	route := connectapi.NewRoute(t.ErrorTopic, connectapi.BytesSchema, connectapi.BytesSchema)
	route.Raw = true
	b.AppendEncoded(route, connectapi.NoTime, []byte(r.Path), letter, connectapi.Headers{})

	r.state.flaw = cmp.Or(r.state.flaw, fmt.Sprintf("%.500s", broken))
	t.status.Add(connectapi.Condition{
		Code:     codeSkipped,
		Subject:  connectapi.Subject{Topic: t.ErrorTopic},
		Severity: connectapi.SeverityWarning,
		Count:    1,
		Message:  fmt.Sprintf("broken rows were sent to topic %s, the last of them from file %s", t.ErrorTopic, r.name),
	})
}

// readSchemas reads value.schema and key.schema.
func (s *settings) readSchemas() (err error) {
	if s.ValueSchema != "" {
		if s.valueSchema, err = parseSchema([]byte(s.ValueSchema)); err != nil {
			return connectapi.ConfigError("value.schema", err)
		}
		s.valueSchema = s.valueSchema.AsRequired()
	}
	if s.KeySchema == "" || len(s.KeyFields) > 0 {
		return nil
	}

	key, err := parseSchema([]byte(s.KeySchema))
	if err != nil {
		return connectapi.ConfigError("key.schema", err)
	}
	s.keyName = key.Name()
	for _, field := range key.Fields() {
		s.KeyFields = append(s.KeyFields, field.Name)
	}
	return nil
}

// schemaDefinition is a schema in the JSON of SpoolDir.
type schemaDefinition struct {
	Type, Name, Doc string
	Version         int32
	IsOptional      bool
	Parameters      map[string]string
	FieldSchemas    json.RawMessage // an object, whose order counts
}

func (d *schemaDefinition) builder(t connectapi.Type) *connectapi.Builder {
	b := connectapi.NewSchema(t).Name(d.Name).Doc(d.Doc).Version(d.Version).Parameters(d.Parameters)
	if d.IsOptional {
		return b.Optional()
	}
	return b
}

// parseSchema parses a struct of primitive fields.
func parseSchema(text []byte) (*connectapi.Schema, error) {
	var d schemaDefinition
	if err := json.Unmarshal(text, &d); err != nil {
		return nil, err
	}
	fields, err := new(jsonvalue.Parser).Members(d.FieldSchemas)
	if err != nil || !strings.EqualFold(d.Type, "struct") {
		return nil, errors.New(`it must be like {"type": "STRUCT", "fieldSchemas": {"id": {"type": "INT64", "isOptional": false}}}`)
	}

	b := d.builder(connectapi.TypeStruct)
	for _, member := range fields {
		var field schemaDefinition
		err := json.Unmarshal(member.Value, &field)
		t, isKnown := connectapi.ParseType(strings.ToLower(field.Type))
		if err != nil || !isKnown || !t.Primitive() {
			return nil, fmt.Errorf("field %q needs a type such as STRING, INT64, FLOAT64 or BOOLEAN", member.Name)
		}

		s, err := field.builder(t).Build()
		if err != nil {
			return nil, fmt.Errorf("field %q: %w", member.Name, err)
		}
		b.Field(member.Name, s)
	}
	return b.Build()
}
