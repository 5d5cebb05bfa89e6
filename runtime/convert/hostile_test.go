package convert

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"
	"weak"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/encoding/protowire"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/internal/avrorow"
	"github.com/penstockio/penstock/runtime/internal/jsonrow"
	"github.com/penstockio/penstock/runtime/internal/protobuf"
	"github.com/penstockio/penstock/runtime/internal/protorow"
	"github.com/penstockio/penstock/runtime/internal/schemasize"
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
	c, err := NewHeader(jsonClass, Options{}, map[string]string{replacesNullsKey: "true"})
	if err != nil {
		t.Fatal(err)
	}
	data := envelopeWithDefaults(1)

	if v := c.Decode(t.Context(), &kgo.Record{}, data); !bytes.Equal(v.Encoded(), data) {
		t.Errorf("%d bytes became %d", len(data), len(v.Encoded()))
	}
}

// numbered returns n texts, in which # stands for the number of each.
func numbered(text, separator string, n int) string {
	texts := make([]string, n)
	for i := range texts {
		texts[i] = strings.ReplaceAll(text, "#", fmt.Sprint(i+1))
	}
	return strings.Join(texts, separator)
}

// allocatedBy returns how many bytes a function allocates, and its error.
func allocatedBy(run func() error) (uint64, error) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := run()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc, err
}

func TestTypeThatIsUsedVeryOftenIsRefusedEarly(t *testing.T) {
	const count, symbols = 2000, 100
	symbol := strings.Repeat("s", 500) + "#"
	quoted := numbered(`"`+symbol+`"`, ",", symbols)
	for format, text := range map[schemaFormat]string{
		avroFormat{}: `{"type":"record","name":"r","fields":[{"name":"a","type":{"type":"enum","name":"e","symbols":[` +
			quoted + `]}},` + numbered(`{"name":"a#","type":["null","e"]}`, ",", count) + `]}`,
		jsonSchemaFormat{}: `{"type":"object","definitions":{"e":{"type":"string","enum":[` + quoted +
			`]}},"properties":{` + numbered(`"a#":{"$ref":"%/definitions/e"}`, ",", count) + `}}`,
		protobufFormat{}: `syntax = "proto3"; message M {` + numbered("E a# = #;", " ", count) +
			`} enum E { Z = 0; ` + numbered(symbol+" = #;", " ", symbols) + `}`,
	} {
		allocated, err := allocatedBy(func() error { return decodeEmpty(format, text) })

		if allocated > 200<<20 || !strings.Contains(fmt.Sprint(err), "the schema takes more than 32 MiB") {
			t.Errorf("%s: got %.200v after %d MiB", format.schemaType(), err, allocated>>20)
		}
	}
}

// decodeEmpty decodes a value without any fields.
func decodeEmpty(format schemaFormat, text string) error {
	d, err := format.newDecoder(strings.ReplaceAll(text, "%", "#"), nil)
	if err == nil {
		_, err = d.Decode(new([]byte), []byte{0})
	}
	return err
}

func TestWorkOnPartsOfASchemaThatAreNotKeptIsLimited(t *testing.T) {
	defer func(usual time.Duration) { schemasize.MaxCPUTime = usual }(schemasize.MaxCPUTime)
	schemasize.MaxCPUTime = 20 * time.Millisecond
	uses := func(name string) string {
		return `"type":"object","properties":{` + numbered(`"p#":{"$ref":"%/definitions/`+name+`"}`, ",", 99) + `}`
	}

	for format, text := range map[schemaFormat]string{
		jsonSchemaFormat{}: `{` + uses("A") + `,"definitions":{"A":{` + uses("B") + `},"B":{"type":"object",` +
			`"properties":{},"required":[` + numbered(`"#"`, ",", 2000) + `]}}}`,
		protobufFormat{}: `syntax = "proto3"; import "confluent/meta.proto"; message R {` + numbered("A a# = #;", " ", 99) +
			`} message A {` + numbered("B b# = #;", " ", 99) + `} message B { option (confluent.message_meta) = {params: [` +
			numbered(`{key: "#"}`, ",", 500) + `]}; }`,
	} {
		if err := decodeEmpty(format, text); !strings.Contains(fmt.Sprint(err), "of CPU time") {
			t.Errorf("%s: got %.200v", format.schemaType(), err)
		}
	}
}

func TestADeepChainOfMessagesGetsAShortError(t *testing.T) {
	text := `syntax = "proto3";`
	for i := range 300 {
		text += fmt.Sprintf("message M%d { M%d %s = 1; }", i, min(i+1, 299), strings.Repeat("a", 900))
	}

	err := decodeEmpty(protobufFormat{}, text)

	if got := fmt.Sprint(err); len(got) > 20_000 || !strings.Contains(got, "nested deeper") {
		t.Errorf("got %d bytes: %.200s", len(got), got)
	}
}

func TestDefaultsThatRepeatLongNamesAreNotWritten(t *testing.T) {
	element := connectapi.NewStruct("").Field(strings.Repeat("x", 5000), connectapi.BooleanSchema).MustBuild()
	list, err := connectapi.NewArray(element).BuildWithDefault(append(binary.AppendVarint(nil, 100), make([]byte, 101)...))
	if err != nil {
		t.Fatal(err)
	}
	builder := connectapi.NewStruct("")
	for i := range 40 {
		builder.Field(fmt.Sprint("a", i), list)
	}
	s := builder.MustBuild()

	_, avroErr := avrorow.SchemaText(s, avrorow.Options{})
	_, jsonErr := jsonrow.SchemaText(s, jsonrow.Options{})
	_, protobufErr := protorow.SchemaText(s, protorow.Options{})

	for _, err := range []error{avroErr, jsonErr, protobufErr} {
		if !strings.Contains(fmt.Sprint(err), "the defaults of the schema take more than") {
			t.Errorf("got %.200v", err)
		}
	}
}

func TestManyStructsWithOneNameAreWrittenQuickly(t *testing.T) {
	builder := connectapi.NewStruct("")
	for i := range 3000 {
		name := fmt.Sprint("a", i)
		builder.Field(name, connectapi.NewStruct("same").Field(name, connectapi.BooleanSchema).Optional().MustBuild())
	}
	s := builder.MustBuild()

	allocated, err := allocatedBy(func() error {
		_, avroErr := avrorow.SchemaText(s, avrorow.Options{})
		_, protobufErr := protorow.SchemaText(s, protorow.Options{})
		return errors.Join(avroErr, protobufErr)
	})

	if err != nil || allocated > 100<<20 {
		t.Errorf("got %v after %d MiB", err, allocated>>20)
	}
}

func TestConvertersKeepNothingLargeThatIsNotCharged(t *testing.T) {
	account, err := budget.New(budget.Config{Bytes: 8 << 20}, prometheus.NewRegistry()).OpenTask("u", 0, func(error) {})
	if err != nil {
		t.Fatal(err)
	}
	defer account.Close()
	long, ctx, record := strings.Repeat("x", 4<<20), t.Context(), &kgo.Record{}
	decode := func(text string) func(Converter) error {
		return func(c Converter) error {
			_, err := c.Decode(ctx, record, []byte(text))
			return err
		}
	}
	encode := func(c Converter) error {
		for range 20 {
			s := connectapi.NewStruct("").Field(strings.Clone(long[:200<<10]), connectapi.BooleanSchema).MustBuild()
			if _, err := c.Encode(ctx, record, connectapi.NewValue(s, []byte{0})); err != nil {
				return err
			}
		}
		return nil
	}
	encodeText := func(c Converter) error {
		_, err := c.Encode(ctx, record, connectapi.NewValue(connectapi.BytesSchema, []byte(long)))
		return err
	}

	for name, c := range map[string]struct {
		class, hasSchemas string
		use               func(Converter) error
	}{
		"text":        {"StringConverter", "", encodeText},
		"plans":       {jsonClass, "false", encode},
		"escapes":     {jsonClass, "true", decode(`{"schema":{"type":"string"},"payload":"\n` + long + `"}`)},
		"white space": {jsonClass, "true", decode(`{"schema":null,` + strings.Repeat(" ", len(long)) + `"payload":1}`)},
	} {
		cfg := map[string]string{"schemas.enable": c.hasSchemas}
		converter, err := New(c.class, Options{Kind: Value, Account: account}, cfg)
		if err != nil {
			t.Fatal(err)
		}
		before := liveBytes()

		err = c.use(converter)

		if kept := liveBytes() - before; err != nil || kept > 3<<20 {
			t.Errorf("%s: the converter keeps %d bytes (%v)", name, kept, err)
		}
		runtime.KeepAlive(converter)
	}
}

func liveBytes() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestDecodersDoNotKeepTheirLastData(t *testing.T) {
	for format, c := range map[schemaFormat]struct{ schema, data string }{
		jsonSchemaFormat{}: {`{"type":"string"}`, `"abc"`},
		protobufFormat{}:   {`syntax = "proto3"; message M { string a = 1; }`, "\x00\x0a\x03abc"},
	} {
		d, err := format.newDecoder(c.schema, nil)
		if err != nil {
			t.Fatal(err)
		}
		fetch := new([1 << 20]byte)
		reference := weak.Make(fetch)

		_, err = d.Decode(new([]byte), fetch[:copy(fetch[:], c.data)])

		if runtime.GC(); err != nil || reference.Value() != nil {
			t.Errorf("%s: the decoder keeps the data (%v)", format.schemaType(), err)
		}
		runtime.KeepAlive(d)
	}
}

func TestWhatAReaderShowsIsValidUTF8(t *testing.T) {
	for _, data := range []string{`{"schema":null,"payload":"` + "\xff" + `"}`, `{"a":"` + "\xff" + `"}`, "\xff"} {
		shown := NewReader(nil, nil).JSON(t.Context(), &kgo.Record{}, Value, []byte(data))

		if !strings.HasPrefix(string(shown), `{"base64"`) {
			t.Errorf("%q is shown as %q", data, shown)
		}
	}
}
