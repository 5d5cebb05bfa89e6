package e2e

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// The tests in this file let other clients read what converters of Penstock have written, and the other way round. The
// programs in testdata find the format of a topic in its name, and whether the ids of schemas are in headers.

// registryConverters has the converter for each format.
var registryConverters = map[string]string{
	"avro":     "io.confluent.connect.avro.AvroConverter",
	"json":     "io.confluent.connect.json.JsonSchemaConverter",
	"protobuf": "io.confluent.connect.protobuf.ProtobufConverter",
}

// runRegistryRecords lets registryrecords.py read or write topics, and returns its output.
func runRegistryRecords(t *testing.T, s *testenv.Penstock, what string, topics ...string) string {
	t.Helper()
	return runPython(t, "registryrecords.py", append([]string{what, s.Broker, s.REST}, topics...)...)
}

func TestOtherClientsReadWhatASourceWrites(t *testing.T) {
	tier.In(t, tier.Clients)
	t.Parallel()
	db := testenv.SharedMariaDB(t)
	db.Exec(t, `
		CREATE DATABASE registry;
		CREATE TABLE registry.orders (
			id BIGINT PRIMARY KEY,
			note VARCHAR(20) DEFAULT 'none',
			price DECIMAL(10,2) NOT NULL DEFAULT 9.99,
			placed DATETIME(3) NOT NULL,
			day DATE DEFAULT '2000-02-29',
			weight DOUBLE DEFAULT 1.5,
			code BINARY(2));
		INSERT INTO registry.orders VALUES
			(1, 'two, please', -12.50, '2026-03-29 01:30:00.123', '1969-12-31', -0.25, X'00FF'),
			(2, NULL, 0, '1969-12-31 23:59:59', NULL, NULL, NULL);`)
	s := server(t, "mysql")

	// Each connector writes to the topic that has its name.
	connectors := map[string]config{}
	for format, class := range registryConverters {
		connectors["ids_"+format] = config{"value.converter": class}
		connectors["headers_"+format] = config{
			"value.converter": class,
			"value.converter.value.schema.id.serializer": "io.confluent.kafka.serializers.schema.id.HeaderSchemaIdSerializer",
		}
	}
	connectors["javascript"] = config{ // it gets no envelope, because its numbers are too large for JavaScript
		"value.converter":        registryConverters["avro"],
		"transforms":             "topic,unwrap",
		"transforms.unwrap.type": "io.debezium.transforms.ExtractNewRecordState",
	}
	for name, more := range connectors {
		cfg := mysqlSource(db, name, "registry", config{
			"time.precision.mode":          "connect",
			"include.schema.changes":       "false",
			"transforms":                   "topic",
			"transforms.topic.type":        "org.apache.kafka.connect.transforms.RegexRouter",
			"transforms.topic.regex":       ".*",
			"transforms.topic.replacement": name,
		})
		delete(cfg, "value.converter.schemas.enable")
		maps.Copy(cfg, more)
		if a := post(t, s, name, cfg); a.code != 201 {
			t.Fatalf("creating %s: %d %s", name, a.code, a.body)
		}
	}
	topics := []string{"ids_avro", "headers_avro", "ids_json", "headers_json", "ids_protobuf", "headers_protobuf"}
	for name := range connectors {
		s.AwaitRunning(t, name)
	}
	newTap(t, s, append(topics, "javascript")...).count(t, time.Minute, 2*len(connectors))

	got := map[string][]string{}
	for line := range strings.Lines(runRegistryRecords(t, s, "read", topics...)) {
		var topic string
		var value struct{ Before, After json.RawMessage }
		if err := json.Unmarshal([]byte(line), &[]any{&topic, &value}); err != nil {
			t.Fatalf("reading %q: %v", line, err)
		}
		got[topic] = append(got[topic], string(value.Before)+" "+string(value.After))
	}
	for line := range strings.Lines(runJavaScript(t, "registryrecords.js", "read", s.Broker, s.REST, "javascript", "2")) {
		got["javascript"] = append(got["javascript"], strings.TrimSpace(line))
	}

	typed := []string{
		`null {"id":1,"note":"two, please","price":"-12.50","placed":"2026-03-29 01:30:00.123000+00:00",` +
			`"day":"1969-12-31","weight":-0.25,"code":"00ff"}`,
		`null {"id":2,"note":null,"price":"0.00","placed":"1969-12-31 23:59:59+00:00",` +
			`"day":null,"weight":null,"code":null}`,
	}
	plain := []string{ // JSON has no decimals and no times
		`null {"id":1,"note":"two, please","price":"+x4=","placed":1774747800123,"day":-1,"weight":-0.25,"code":"AP8="}`,
		`null {"id":2,"note":null,"price":"AA==","placed":-1000,"day":null,"weight":null,"code":null}`,
	}
	want := map[string][]string{
		"ids_avro":         typed,
		"headers_avro":     typed,
		"ids_json":         plain,
		"headers_json":     plain,
		"ids_protobuf":     typed,
		"headers_protobuf": typed,
		"javascript": {
			`["javascript",{"id":1,"note":"two, please","price":{"type":"Buffer","data":[251,30]},"placed":1774747800123,` +
				`"day":-1,"weight":-0.25,"code":{"type":"Buffer","data":[0,255]}}]`,
			`["javascript",{"id":2,"note":null,"price":{"type":"Buffer","data":[0]},"placed":-1000,` +
				`"day":null,"weight":null,"code":null}]`,
		},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("they did not read what is in the database (-want +got):\n%s", diff)
	}
}

//tier:long It runs the schema registry on a real server.
func TestASinkReadsWhatOtherClientsWrite(t *testing.T) {
	tier.In(t, tier.Full, tier.Clients)
	t.Parallel()
	s := server(t, "lake")
	runRegistryRecords(t, s, "write", "ids_avro", "headers_avro", "ids_json", "headers_json", "ids_protobuf", "headers_protobuf")
	runJavaScript(t, "registryrecords.js", "write", s.Broker, s.REST, "javascript_avro")

	lake := t.TempDir()
	for format, class := range registryConverters {
		s.Create(t, format, config{
			"connector.class":             "lake",
			"location":                    "file://" + lake,
			"topics.regex":                ".*_" + format,
			"rotate.schedule.interval.ms": "500",
			"key.converter":               stringConverter,
			"value.converter":             class,
		})
	}
	var rows []testenv.LakeRow
	testenv.Eventually(t, time.Minute, "all records are in the lake", func() bool {
		var err error
		rows, err = testenv.ReadLake(lake)
		return err == nil && len(rows) == 14
	})

	got := map[string][]map[string]any{}
	for _, row := range rows {
		got[row.Topic] = append(got[row.Topic], row.Columns)
	}
	orders := func(firstID int64, prices [2]any, placed string) []map[string]any {
		return []map[string]any{
			{
				"id":       firstID,
				"note":     "two, please",
				"price":    prices[0],
				"placed":   placed,
				"customer": map[string]any{"name": "Žofie", "age": int64(44)},
				"tags":     []any{"new", ""},
			},
			{
				"id":       int64(2),
				"note":     nil,
				"price":    prices[1],
				"placed":   placed,
				"customer": map[string]any{"name": "", "age": nil},
				"tags":     []any{},
			},
		}
	}
	const largeID = 1<<53 + 1 // a float64 can't have it
	typed := orders(largeID, [2]any{"-12.50", "0.00"}, "2026-03-29T01:30:00.123Z")
	plain := orders(largeID, [2]any{-12.5, 0.0}, "2026-03-29T01:30:00.123000+00:00")
	want := map[string][]map[string]any{
		"ids_avro":         typed,
		"headers_avro":     typed,
		"ids_json":         plain,
		"headers_json":     plain,
		"ids_protobuf":     typed,
		"headers_protobuf": typed,
		"javascript_avro":  orders(1, [2]any{"-12.50", "0.00"}, "2026-03-29T01:30:00.123Z"),
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the lake has other rows than the clients have written (-want +got):\n%s", diff)
	}
}
