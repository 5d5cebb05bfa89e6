package connectapi

import (
	"testing"
	"time"
)

// fuzzSchemas are the schemas with which FuzzValue decodes arbitrary bytes. The saved inputs contain their indexes.
var fuzzSchemas = []*Schema{
	everySchema,
	NewArray(NewStruct("none").MustBuild()).MustBuild(),
	NewMap(BytesSchema, NewArray(Int8Schema).MustBuild()).MustBuild(),
	NewArray(NewArray(OptionalStringSchema).MustBuild()).Optional().MustBuild(),
	pointSchema,
	Float64Schema,
	nil,
}

// FuzzValue decodes arbitrary bytes. What can be decoded has one encoding that stays the same.
func FuzzValue(f *testing.F) {
	encoded, err := Append(nil, everySchema, everyValue)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(uint8(0), encoded)
	f.Add(uint8(1), []byte{0x80, 0x80, 0x04, 0})
	f.Add(uint8(2), []byte{2, 2, 'k', 2, 2, 0, 0})
	f.Add(uint8(3), []byte{1, 10, 2, 2, 2, 'x', 0, 0})
	f.Add(uint8(6), []byte(`{"a":[1,2.5,null]}`))

	f.Fuzz(func(t *testing.T, schemaIndex uint8, data []byte) {
		s := fuzzSchemas[int(schemaIndex)%len(fuzzSchemas)]
		if data == nil {
			data = []byte{} // nil is null
		}
		v := NewValue(s, data)
		_, _ = v.Field("p", "x")
		_, _ = v.Spans(nil)

		checkErr := v.Check()
		decoded, err := v.Decode()
		if s != nil && checkErr != nil && err == nil {
			t.Fatalf("Check refuses what was decoded as %v: %v", decoded, checkErr)
		}
		if err != nil || decoded == nil {
			return
		}

		encoded, err := Append([]byte{}, s, decoded)
		if err != nil {
			t.Fatalf("%v cannot be encoded: %v", decoded, err)
		}
		decodedAgain, err := DecodeBytes(s, encoded)
		if err != nil {
			t.Fatalf("%x cannot be decoded: %v", encoded, err)
		}
		if encodedAgain, err := Append([]byte{}, s, decodedAgain); err != nil || string(encodedAgain) != string(encoded) {
			t.Fatalf("%x became %x, %v", encoded, encodedAgain, err)
		}
	})
}

// FuzzRows reads arbitrary bytes as the rows of a batch.
func FuzzRows(f *testing.F) {
	catalog := NewCatalog()
	b := NewBatch(catalog)
	row := b.Begin(NewRoute("points", Int64Schema, pointSchema), time.UnixMilli(5))
	row.Key.Int64(1)
	row.Value.Int64(3)
	row.Value.Null()
	row.Header("h", StringSchema, "v")
	if err := row.End(); err != nil {
		f.Fatal(err)
	}
	schemas, routes := catalog.Announce()
	directory := newDirectory(f, schemas, routes)
	f.Add(b.Encoded(), int64(0))
	f.Add([]byte{8, 1, 2, 0, 0, 3, 'h', 'i', 0}, int64(1000))

	f.Fuzz(func(t *testing.T, data []byte, baseTime int64) {
		rows := NewRows(data, baseTime, directory)
		var raw RawRow
		for rows.Next(&raw) {
			_, _ = raw.Value.Decode()
			headerCount := 0
			for range raw.Headers.All() {
				headerCount++
			}
			if headerCount != raw.Headers.Len() {
				t.Fatalf("%d of %d headers can be read", headerCount, raw.Headers.Len())
			}
		}
		_ = rows.Err()
	})
}

// FuzzPosition brings arbitrary texts into canonical form, which then stays the same.
func FuzzPosition(f *testing.F) {
	f.Add(`{"filename":"/x","n":1}`)
	f.Add(`{"b":1,"a":"<&>","c":null,"d":1.5}`)
	f.Add(`{"state":"{\"path\":\"a\\\\b\"}"}`)
	f.Add(`{"a":"\/","b":"\u0041"}`)
	f.Add(`{"a#":1,"a\"":2}`)

	f.Fuzz(func(t *testing.T, text string) {
		p, err := CanonicalPartition([]byte(text))
		if err != nil {
			return
		}
		if again, err := CanonicalPartition([]byte(p)); err != nil || again != p {
			t.Fatalf("%s became %s, %v", p, again, err)
		}
		fields, err := p.Fields()
		if err != nil {
			t.Fatalf("%s: %v", p, err)
		}
		if canonical := encodeMembers(fields); isPlainCanonical([]byte(text)) && canonical != text {
			t.Fatalf("%s is not canonical, but %s is", text, canonical)
		}
	})
}
