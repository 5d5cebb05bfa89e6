package avrorow

import (
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/avro"
)

func mapWithDefault(keyType, entry string) string {
	return `{"type":"record","name":"R","fields":[{"name":"m","default":[` + entry + `],"type":{"type":"array",
		"items":{"type":"record","name":"io.confluent.connect.avro.MapEntry","fields":[
		{"name":"key","type":` + keyType + `},{"name":"value","type":["null",{"type":"map","values":"int"}]}]}}}]}`
}

var mapsWithDefaults = []string{
	mapWithDefault(`"bytes"`, `{"key":"\u00ff","value":null}`),
	mapWithDefault(`{"type":"array","items":"int"}`, `{"key":[1],"value":null}`),
	mapWithDefault(`{"type":"map","values":"int"}`, `{"key":{},"value":null}`),
	mapWithDefault(`"int"`, `{"key":1}`),
}

func TestMapsWithAnyKeysCanHaveDefaults(t *testing.T) {
	for _, text := range mapsWithDefaults {
		s := newDecoder(t, text).Schema()
		s.Fields()[0].Schema.Builder().MustBuild() // encodes the default again

		if back := newDecoder(t, newEncoder(t, s).SchemaText()).Schema(); !back.Equal(s) {
			t.Errorf("%s came back as %s", text, back)
		}
	}
}

func TestDefaultsThatExpandAreRefused(t *testing.T) {
	element := `{"type":"record","name":"E","fields":[{"name":"a","type":"string","default":"` +
		strings.Repeat("x", 60_000) + `"}]}`
	text := fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"array","items":%s},
		"default":[%s{}]}]}`, element, strings.Repeat("{},", 500))
	parsed, err := avro.Parse(text, nil)
	if err != nil {
		t.Fatal(err)
	}

	if _, err := NewDecoder(parsed); err == nil || !strings.Contains(err.Error(), "take more than") {
		t.Errorf("got %v", err)
	}
}

func TestTimesOfOtherProducersHaveDebeziumsNames(t *testing.T) {
	for logicalType, want := range map[string]string{
		"time-micros":            "MicroTime",
		"timestamp-micros":       "MicroTimestamp",
		"timestamp-nanos":        "NanoTimestamp",
		"local-timestamp-millis": "Timestamp",
		"local-timestamp-micros": "MicroTimestamp",
		"local-timestamp-nanos":  "NanoTimestamp",
	} {
		s := newDecoder(t, `{"type":"long","logicalType":"`+logicalType+`"}`).Schema()
		if s.Name() != "io.debezium.time."+want {
			t.Errorf("%s became %s", logicalType, s)
		}
	}
}

func FuzzSchemaAndData(f *testing.F) {
	for _, text := range mapsWithDefaults {
		f.Add(text, []byte{2, 0, 0, 0})
	}
	f.Add(`["null",{"type":"enum","name":"E","symbols":["A"]},{"type":"fixed","name":"F","size":1}]`, []byte{4, 0})
	f.Add(`{"type":"map","values":[{"type":"int","connect.type":"int8","connect.default":1},"null"]}`, []byte{0})
	f.Add(`{"type":"bytes","logicalType":"decimal","scale":2,"precision":4}`, []byte{1})

	f.Fuzz(func(t *testing.T, text string, data []byte) {
		parsed, err := avro.Parse(text, nil)
		if err != nil {
			return
		}
		decoder, err := NewDecoder(parsed)
		if err != nil {
			return
		}
		decoded, err := decoder.Decode(new([]byte), data)
		if err != nil || decoded == nil {
			return
		}

		if err := connectapi.NewValue(decoder.Schema(), decoded).Check(); err != nil {
			t.Fatalf("%x was decoded as malformed bytes: %v", data, err)
		}
	})
}
