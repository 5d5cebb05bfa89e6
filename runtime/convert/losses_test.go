package convert

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// textAfter returns the JSON of what a converter reads, or its error.
func textAfter(t *testing.T, c Converter, record *kgo.Record) string {
	v, err := c.Decode(t.Context(), record, record.Value)
	if err != nil {
		return err.Error()
	}
	text, err := jsonvalue.Format{}.Append(nil, v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestJSONKeepsNullsButWritesTheSnapshotMarkAsDebeziumDoes(t *testing.T) {
	enum := func(allowed string) *connectapi.Schema {
		return connectapi.OptionalStringSchema.Builder().Name("io.debezium.data.Enum").Parameter("allowed", allowed).
			Default("false").MustBuild()
	}
	s := connectapi.NewStruct("").
		Field("column", enum("true,false")).
		Field("snapshot", enum("true,last,false,incremental")).
		MustBuild()
	nulls := connectapi.NewValue(s, connectapi.AppendNull(connectapi.AppendNull(nil)))

	for setting, want := range map[string]string{
		"":      `{"column":null,"snapshot":"false"}`,
		"false": `{"column":null,"snapshot":null}`,
		"true":  `{"column":"false","snapshot":"false"}`,
	} {
		cfg := map[string]string{"schemas.enable": "false"}
		if setting != "" {
			cfg[replacesNullsKey] = setting
		}

		got, err := converter(t, jsonClass, cfg).Encode(t.Context(), testRecord, nulls)

		if err != nil || string(got) != want {
			t.Errorf("with %q: got %s, %v, want %s", setting, got, err, want)
		}
	}
}

func TestUndeclaredMembersFailUnlessTheyAreToBeDropped(t *testing.T) {
	inner := connectapi.NewStruct("Inner").Field("n", connectapi.Int32Schema).MustBuild()
	s := connectapi.NewStruct("Row").Field("in", inner).MustBuild()
	const declared = `{"in":{"n":1}}`

	for _, class := range []string{"JsonConverter", "JsonSchemaConverter"} {
		registry := newRegistry(t)
		written := encode(t, registeredConverterFor(t, registry, class, nil), s, map[string]any{"in": map[string]any{"n": int32(1)}})

		for payload, want := range map[string]string{
			`{"in":{"n":1},"more":null}`: declared,
			`{"more":0,"in":{"n":1}}`:    `member "more". To keep it`,
			`{"in":{"n":1,"deep":[]}}`:   "undeclared.members=drop",
		} {
			record := *written
			record.Value = []byte(strings.Replace(string(written.Value), declared, payload, 1))

			strict := textAfter(t, registeredConverterFor(t, registry, class, nil), &record)
			lenient := textAfter(t, registeredConverterFor(t, registry, class, map[string]string{"undeclared.members": "drop"}), &record)

			if !strings.Contains(strict, want) || lenient != declared {
				t.Errorf("%s reads %s as %s, and with the setting as %s", class, payload, strict, lenient)
			}
		}
	}
}

func TestProtobufTimesAreExactUnlessTheyAreToBeCut(t *testing.T) {
	registry := newRegistry(t)
	s := connectapi.NewStruct("Row").Field("at", connectapi.NewTimestamp().MustBuild()).MustBuild()
	written := &kgo.Record{Topic: "t"}
	writer := registeredConverterFor(t, registry, "ProtobufConverter", nil)
	data, err := writer.Encode(t.Context(), written, connectapi.NewValue(s, connectapi.AppendInt(nil, 0)))
	if err != nil {
		t.Fatal(err)
	}
	const idBytes = 6
	timestamp := func(seconds, nanos uint64) *kgo.Record {
		message := binary.AppendUvarint(append(binary.AppendUvarint([]byte{1 << 3}, seconds), 2<<3), nanos)
		return &kgo.Record{Topic: "t", Value: fmt.Appendf(nil, "%s\n%c%s", data[:idBytes], len(message), message)}
	}

	for _, c := range []struct {
		precision      string
		seconds, nanos uint64
		want           string
	}{
		{"exact", 7, 5_000_000, `{"at":7005}`},
		{"exact", 7, 5_000_001, "time.precision=nanoseconds to keep all digits"},
		{"milliseconds", 7, 5_000_001, `{"at":7005}`},
		{"nanoseconds", 7, 5_000_001, `{"at":7005000001}`},
		{"nanoseconds", 253402300799, 0, "between the years 1678 and 2262"},
	} {
		cfg := map[string]string{}
		if c.precision != "exact" {
			cfg["time.precision"] = c.precision
		}

		got := textAfter(t, registeredConverterFor(t, registry, "ProtobufConverter", cfg), timestamp(c.seconds, c.nanos))

		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
