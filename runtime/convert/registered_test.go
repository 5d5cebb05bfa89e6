package convert

import (
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/client"
	"github.com/penstockio/penstock/runtime/schemas/registry"
)

var registeredClasses = []string{"AvroConverter", "JsonSchemaConverter", "ProtobufConverter"}

func newRegistry(t testing.TB) *registry.Registry {
	t.Helper()
	_, clients := kafkatest.NewCluster(t)
	r := registry.New(clients, kafka.TopicSpec{Name: registry.DefaultTopic, Replication: 1}, slog.New(slog.DiscardHandler))
	t.Cleanup(r.Close)
	return r
}

func registeredConverterFor(t testing.TB, r schemas.Registry, class string, cfg map[string]string) Converter {
	t.Helper()
	c, err := New(class, Options{Kind: Value, Registry: r}, cfg)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func customer(fields ...string) *connectapi.Schema {
	builder := connectapi.NewStruct("shop.Customer")
	for _, name := range fields {
		builder.Field(name, connectapi.OptionalInt32Schema)
	}
	return builder.MustBuild()
}

func encode(t testing.TB, c Converter, s *connectapi.Schema, v any) *kgo.Record {
	t.Helper()
	record := &kgo.Record{Topic: "customers"}
	data, err := c.Encode(t.Context(), record, value(t, s, v))
	if err != nil {
		t.Fatal(err)
	}
	record.Value = append([]byte{}, data...)
	return record
}

func TestRegisteredConvertersBothWays(t *testing.T) {
	r := newRegistry(t)
	for _, class := range registeredClasses {
		for _, serializer := range []string{"", "io.confluent.kafka.serializers.schema.id.HeaderSchemaIdSerializer"} {
			cfg := map[string]string{"auto.register.incompatible.schemas": "true"}
			if serializer != "" {
				cfg["value.schema.id.serializer"] = serializer
			}
			c := registeredConverterFor(t, r, class, cfg)
			s := customer("id", "age")
			record := encode(t, c, s, map[string]any{"id": int32(7), "age": nil})
			if hasHeader := len(record.Headers) == 1; hasHeader != (serializer != "") {
				t.Errorf("%s, %q: the record has the headers %v", class, serializer, record.Headers)
			}

			back, err := registeredConverterFor(t, r, class, nil).Decode(t.Context(), record, record.Value)
			if err != nil {
				t.Fatalf("%s, %q: %v", class, serializer, err)
			}
			want := value(t, s, map[string]any{"id": int32(7), "age": nil})
			if !back.Schema().Equal(s) || string(back.Encoded()) != string(want.Encoded()) {
				t.Errorf("%s, %q: %x came back as %x of %s", class, serializer, want.Encoded(), back.Encoded(), back.Schema())
			}
		}
	}
}

// TestNamesMayBeginWithUnderscores has the fields that Debezium adds to rows when it unwraps events.
func TestNamesMayBeginWithUnderscores(t *testing.T) {
	s := customer("id", "__deleted", "__op", "__ts_ms")
	want := value(t, s, map[string]any{"id": int32(7), "__deleted": int32(0), "__op": nil, "__ts_ms": int32(5)})
	for _, class := range registeredClasses {
		for _, scrubs := range []string{"false", "true"} {
			cfg := map[string]string{"scrub.invalid.names": scrubs}
			if class == "JsonSchemaConverter" {
				cfg = nil
			}
			c := registeredConverterFor(t, newRegistry(t), class, cfg)
			record := &kgo.Record{Topic: "customers"}
			data, err := c.Encode(t.Context(), record, want)
			if err != nil {
				t.Fatalf("%s: %v", class, err)
			}

			back, err := c.Decode(t.Context(), record, data)
			if err != nil {
				t.Fatalf("%s: %v", class, err)
			}
			if !back.Schema().Equal(s) || string(back.Encoded()) != string(want.Encoded()) {
				t.Errorf("%s, scrub.invalid.names=%s: %x came back as %x of %s", class, scrubs, want.Encoded(), back.Encoded(), back.Schema())
			}
		}
	}
}

// TestLatestVersionIsUsed writes rows with a schema that somebody has registered, whose fields are in another order.
func TestLatestVersionIsUsed(t *testing.T) {
	latest := map[string]schemas.Schema{
		"AvroConverter": {Type: schemas.Avro, Text: `{"type":"record","name":"Customer","namespace":"shop","fields":[` +
			`{"name":"age","type":["null","int"],"default":null},{"name":"id","type":["null","long"],"default":null}]}`},
		"JsonSchemaConverter": {Type: schemas.JSON, Text: `{"type":"object","properties":{"age":{"type":["integer","null"]},` +
			`"id":{"type":"integer"}}}`},
		"ProtobufConverter": {Type: schemas.Protobuf, Text: `syntax="proto3"; package shop; message Customer { ` +
			`optional int32 age = 1; optional int64 id = 2; }`},
	}
	for _, class := range registeredClasses {
		r := newRegistry(t)
		if _, err := r.Register(t.Context(), "customers-value", latest[class], schemas.RegisterOptions{}); err != nil {
			t.Fatal(err)
		}
		cfg := map[string]string{"auto.register.schemas": "false", "use.latest.version": "true"}
		record := encode(t, registeredConverterFor(t, r, class, cfg), customer("id", "age"), map[string]any{"id": int32(7), "age": int32(50)})

		back, err := registeredConverterFor(t, r, class, nil).Decode(t.Context(), record, record.Value)
		if err != nil {
			t.Fatal(err)
		}
		text, err := back.AppendText(nil)
		if err != nil || !strings.Contains(string(text), "age=50") || !strings.Contains(string(text), "id=7") {
			t.Errorf("%s: got %s (%v)", class, text, err)
		}
		if f := back.Schema().Fields()[0]; f.Name != "age" {
			t.Errorf("%s: the first field is %s, so the latest schema was not used", class, f.Name)
		}
	}
}

// TestLatestVersionKeepsTheMeaningOfNumbers writes columns whose type has changed with the schema from before the change.
func TestLatestVersionKeepsTheMeaningOfNumbers(t *testing.T) {
	field := func(s *connectapi.Schema) *connectapi.Schema {
		return connectapi.NewStruct("shop.Customer").Field("x", s).MustBuild()
	}
	decimals := func(scale int) *connectapi.Schema { return field(connectapi.NewDecimal(scale).MustBuild()) }
	timestamp := field(connectapi.NewTimestamp().MustBuild())
	micros := field(connectapi.NewSchema(connectapi.TypeInt64).Name("io.debezium.time.MicroTimestamp").MustBuild())
	for _, class := range registeredClasses {
		for _, c := range []struct {
			before, after *connectapi.Schema
			value         any
		}{
			{decimals(2), decimals(4), decimal("1.2345")},
			{timestamp, micros, int64(1)},
			{micros, timestamp, time.UnixMilli(1)},
			{field(connectapi.NewDate().MustBuild()), field(connectapi.Int32Schema), int32(20200101)},
		} {
			r := newRegistry(t)
			if _, err := registeredConverterFor(t, r, class, nil).(*registeredConverter).register(t.Context(), encoderKey{"customers", c.before}); err != nil {
				t.Fatal(err)
			}
			latest := registeredConverterFor(t, r, class, map[string]string{"auto.register.schemas": "false", "use.latest.version": "true"})
			_, err := latest.Encode(t.Context(), &kgo.Record{Topic: "customers"}, value(t, c.after, map[string]any{"x": c.value}))
			if connectapi.KindOf(err) != connectapi.Data || !strings.Contains(err.Error(), "x is") {
				t.Errorf("%s: %v was written with the schema %v: %v", class, c.after, c.before, err)
			}
		}
	}
}

func TestRegistryErrorsSayWhatToDo(t *testing.T) {
	r := newRegistry(t)
	numbers := customer("id")
	texts := connectapi.NewStruct("shop.Customer").Field("id", connectapi.StringSchema).MustBuild()
	for _, class := range registeredClasses {
		if _, err := r.DeleteSubject(t.Context(), "customers-value", false); err != nil && schemas.CodeOf(err) != schemas.SubjectNotFound {
			t.Fatal(err)
		}
		c := registeredConverterFor(t, r, class, nil)
		record := encode(t, c, numbers, map[string]any{"id": int32(1)})

		check := func(what string, err error, wants ...string) {
			t.Helper()
			if err == nil || connectapi.KindOf(err) != connectapi.Data {
				t.Errorf("%s, %s: got %v, want an error about the record", class, what, err)
				return
			}
			for _, want := range append(wants, "customers") {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%s, %s: the error does not contain %q: %v", class, what, want, err)
				}
			}
		}
		_, err := c.Encode(t.Context(), record, value(t, texts, map[string]any{"id": "a"}))
		check("an incompatible schema", err, "customers-value", "incompatible")
		unregistered := registeredConverterFor(t, r, class, map[string]string{"auto.register.schemas": "false"})
		_, err = unregistered.Encode(t.Context(), record, value(t, texts, map[string]any{"id": "a"}))
		check("a schema that is not registered", err, "customers-value")
		_, err = c.Decode(t.Context(), record, []byte{0, 0, 0, 99, 9, 1})
		check("an unknown id", err, "25353")
		_, err = c.Decode(t.Context(), record, []byte(`{"id":1}`))
		check("a message without an id", err, "magic byte", "another converter")

		// A table may change in ways that are not compatible.
		tolerant := registeredConverterFor(t, r, class, map[string]string{"auto.register.incompatible.schemas": "true"})
		encode(t, tolerant, texts, map[string]any{"id": "a"})
		if _, err := r.SetLevel(t.Context(), "customers-value", "FULL"); err != nil {
			t.Fatal(err)
		}
		strict := registeredConverterFor(t, r, class, map[string]string{"auto.register.incompatible.schemas": "true"})
		_, err = strict.Encode(t.Context(), record, value(t, customer("id", "x").AsRequired(), map[string]any{"id": int32(1), "x": nil}))
		check("a level that belongs to the subject", err, "FULL")
		if _, err := r.DeleteLevel(t.Context(), "customers-value"); err != nil {
			t.Fatal(err)
		}
	}
}

// TestUnreachableRegistryIsNoBadRecord: the same record can be converted later.
func TestUnreachableRegistryIsNoBadRecord(t *testing.T) {
	c, err := New("AvroConverter", Options{Kind: Value}, map[string]string{"schema.registry.url": "http://127.0.0.1:1"})
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.Encode(t.Context(), &kgo.Record{Topic: "t"}, value(t, connectapi.Int32Schema, int32(1)))
	if !IsRegistryUnavailable(err) || !strings.Contains(err.Error(), "http://127.0.0.1:1") {
		t.Errorf("got %v", err)
	}
}

// TestDataOfOtherConvertersIsRecognized reads records with every converter but the one that has written them.
func TestDataOfOtherConvertersIsRecognized(t *testing.T) {
	r := newRegistry(t)
	classes := map[string]map[string]string{
		"AvroConverter":       nil,
		"ProtobufConverter":   nil,
		"JsonSchemaConverter": nil,
		"JsonConverter":       {},
	}
	for writer := range classes {
		for _, hasHeader := range []bool{false, true} {
			cfg := map[string]string{"auto.register.incompatible.schemas": "true"}
			if hasHeader {
				cfg["value.schema.id.serializer"] = "HeaderSchemaIdSerializer"
			}
			if writer == "JsonConverter" {
				cfg = nil
			}
			record := encode(t, registeredConverterFor(t, r, writer, cfg), customer("id"), map[string]any{"id": int32(7)})

			readers := maps.Clone(classes)
			delete(readers, writer)
			if writer != "JsonConverter" { // that has written text
				readers["StringConverter"] = nil
			}
			for reader := range readers {
				v, err := registeredConverterFor(t, r, reader, nil).Decode(t.Context(), record, record.Value)
				var apiError *connectapi.Error
				if err == nil || !errors.As(err, &apiError) {
					t.Errorf("%s has read what %s wrote as %v (%v)", reader, writer, v, err)
				}
			}
		}
	}
}

// TestDataWithRulesIsNotWrittenInPlainText takes a schema over from a registry with encryption.
func TestDataWithRulesIsNotWrittenInPlainText(t *testing.T) {
	withRules := schemas.Schema{Type: schemas.Avro, Text: `"string"`, RuleSet: json.RawMessage(`{"domainRules":[{"type":"ENCRYPT"}]}`)}
	c := registeredConverterFor(t, &lastSchemaRegistry{last: schemas.Version{Schema: withRules, ID: 1}}, "AvroConverter",
		map[string]string{"auto.register.schemas": "false", "use.latest.version": "true"})
	_, err := c.Encode(t.Context(), &kgo.Record{Topic: "t"}, value(t, connectapi.StringSchema, "123-45"))
	if connectapi.KindOf(err) != connectapi.Data || !strings.Contains(err.Error(), "encryption") {
		t.Errorf("got %v", err)
	}
	if _, err := c.Decode(t.Context(), &kgo.Record{Topic: "t"}, []byte{0, 0, 0, 0, 1, 2, 'a'}); err == nil || !strings.Contains(err.Error(), "encryption") {
		t.Errorf("got %v", err)
	}
}

// TestReaderSaysOnceThatTheRegistryIsSilent: every further record would have to wait, too.
func TestReaderSaysOnceThatTheRegistryIsSilent(t *testing.T) {
	registry, err := client.New(client.Config{URLs: []string{"http://127.0.0.1:1"}})
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	reader := NewReader(registry, slog.New(slog.NewTextHandler(&log, nil)))
	for range 3 {
		data := []byte{0, 0, 0, 0, 1, 0xff}
		if got := reader.JSON(t.Context(), &kgo.Record{Topic: "t"}, Value, data); string(got) != `{"base64":"AAAAAAH/"}` {
			t.Errorf("got %s", got)
		}
	}
	if strings.Count(log.String(), "http://127.0.0.1:1") != 1 {
		t.Errorf("the log is %q", log.String())
	}
}
