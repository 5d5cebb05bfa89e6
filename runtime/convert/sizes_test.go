package convert

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/schemas"
)

func TestReaderBuildsLittleMoreThanItMayShow(t *testing.T) {
	const count, maxSize = 50_000, 256 << 10
	name := strings.Repeat("n", 900)
	record := `{"type":"record","name":"E","fields":[{"name":"` + name + `","type":"boolean"}]}`
	enum := `{"type":"enum","name":"E","symbols":["` + name + `"]}`
	avroOf := func(firstType, items string) schemas.Schema {
		return schemas.Schema{Type: schemas.Avro, Text: fmt.Sprintf(`{"type":"record","name":"T","fields":[`+
			`{"name":"first","type":["null",%q]},{"name":"a","type":{"type":"array","items":%s}}]}`, firstType, items)}
	}
	nested := `{"type":"record","name":"R0","fields":[{"name":"s","type":"string","default":"` + name + `"}]}`
	for i := range 15 {
		nested = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s,"default":{}},`+
			`{"name":"b","type":"R%d","default":{}}]}`, i+1, nested, i)
	}
	array := append(binary.AppendVarint([]byte{0}, count), make([]byte, count+1)...)

	for what, test := range map[string]struct {
		schema  schemas.Schema
		payload []byte
	}{
		"names":             {avroOf("int", record), array},
		"symbols":           {avroOf("int", enum), array},
		"recursive names":   {avroOf("T", record), array},
		"recursive symbols": {avroOf("T", enum), array},
		"nested defaults":   {avroOf("T", nested), array},
		"Protobuf": {
			schemas.Schema{Type: schemas.Protobuf, Text: `syntax = "proto3"; message T { repeated E a = 1; } ` +
				`message E { int32 ` + name + ` = 1; }`},
			append([]byte{0}, bytes.Repeat([]byte{10, 0}, count/2)...),
		},
		"JSON": {schemas.Schema{Type: schemas.JSON, Text: `{}`}, []byte(`"` + strings.Repeat("x", 4*maxSize) + `"`)},
	} {
		registry := newRegistry(t)
		if _, err := registry.Register(t.Context(), "s", test.schema, schemas.RegisterOptions{}); err != nil {
			t.Fatal(err)
		}
		reader := NewReader(registry, slog.New(slog.DiscardHandler))
		reader.MaxSize = maxSize

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		shown := reader.JSON(t.Context(), &kgo.Record{}, Value, append([]byte{0, 0, 0, 0, 1}, test.payload...))
		runtime.ReadMemStats(&after)

		if len(shown) > maxSize+100 || !json.Valid(shown) || !bytes.HasPrefix(shown, []byte(`{"base64"`)) {
			t.Errorf("%s: got %d bytes: %.50s", what, len(shown), shown)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 20<<20 {
			t.Errorf("%s: %d MiB were allocated", what, allocated>>20)
		}
	}
}

func TestCacheIsBoundedBySize(t *testing.T) {
	cache := newLastUsed[int, int](maxCachedSchemas, nil)

	for key := range 5 {
		cache.put(key, key, connectapi.MaxCacheMemory/2)
	}
	if len(cache.entries) != 2 {
		t.Errorf("the cache has %d entries, want 2", len(cache.entries))
	}

	cache.grow(1)
	cache.grow(1)
	if _, isKept := cache.get(4); isKept {
		t.Error("an entry is kept that goes on growing")
	}
}
