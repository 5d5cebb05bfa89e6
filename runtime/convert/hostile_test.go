package convert

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/encoding/protowire"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/convert/protorow"
	"github.com/penstockio/penstock/runtime/schemas/protobuf"
)

// envelopeWithDefaults returns a short envelope in which each default is a hundred of those below it.
func envelopeWithDefaults(levels int) []byte {
	field := `{"field":"a","type":"string","default":"` + strings.Repeat("x", 500) + `"}`
	for range levels {
		field = `{"field":"a","type":"array","items":{"type":"struct","fields":[` + field + `]},` +
			`"default":[` + strings.Repeat("{},", 99) + `{}]}`
	}
	return []byte(`{"schema":` + field + `,"payload":null}`)
}

func TestValuesThatWouldTakeMuchMemoryAreRefused(t *testing.T) {
	const count, tooMany = 600_000, "more than 500000 members"
	readJSON := func(data []byte) error {
		_, err := converter(t, jsonClass, nil).Decode(t.Context(), &kgo.Record{}, data)
		return err
	}
	readProtobuf := func(field string, data []byte) error {
		schema, err := protobuf.Parse(`syntax = "proto3"; import "google/protobuf/struct.proto"; message M { `+field+
			` a = 1; } enum E { `+strings.Repeat("N", 900)+` = 0; }`, nil)
		if err != nil {
			t.Fatal(err)
		}
		decoder := protorow.NewDecoder(schema)
		decoder.MaxSize = 4 << 20
		_, err = decoder.Decode(new([]byte), append([]byte{0}, data...))
		return err
	}
	firstField := func(content []byte) []byte { return protowire.AppendBytes([]byte{10}, content) }
	emptyFields := bytes.Repeat(firstField(nil), count)

	for name, c := range map[string]struct {
		run  func() error
		want string
	}{
		"members of an envelope": {func() error { return readJSON([]byte("{" + strings.Repeat(`"":0,`, count) + `"":0}`)) }, tooMany},
		"fields of a schema": {func() error {
			return readJSON([]byte(`{"schema":{"type":"struct","fields":[` + strings.Repeat("{},", count) + `{}]},"payload":{}}`))
		}, tooMany},
		"nested defaults":  {func() error { return readJSON(envelopeWithDefaults(3)) }, "longer than"},
		"Protobuf strings": {func() error { return readProtobuf("repeated string", emptyFields) }, tooMany},
		"Protobuf JSON":    {func() error { return readProtobuf("google.protobuf.ListValue", firstField(emptyFields)) }, tooMany},
		"Protobuf symbols": {func() error { return readProtobuf("repeated E", firstField(make([]byte, count))) }, "longer than"},
		"text of an array": {func() error {
			data := append(binary.AppendVarint(nil, count), make([]byte, count+1)...)
			v := connectapi.NewValue(connectapi.NewArray(connectapi.Int8Schema).MustBuild(), data)
			_, err := converter(t, "StringConverter", nil).Encode(t.Context(), &kgo.Record{}, v)
			return err
		}, tooMany},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := c.run()
		runtime.ReadMemStats(&after)

		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 200<<20 || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %.200v after %d MiB, want %s", name, err, allocated>>20, c.want)
		}
	}
}

func TestAHeaderThatWouldGrowMuchStaysBytes(t *testing.T) {
	c, err := NewHeader(jsonClass, Options{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	data := envelopeWithDefaults(1)

	if v := c.Decode(t.Context(), &kgo.Record{}, data); !bytes.Equal(v.Encoded(), data) {
		t.Errorf("%d bytes became %d", len(data), len(v.Encoded()))
	}
}
