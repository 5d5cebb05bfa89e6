package protorow

import (
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestTypesThatKafkaConnectLacksKeepTheirValues(t *testing.T) {
	for fieldType, want := range map[string]string{
		"uint64":                    "18446744073709551615",
		"fixed64":                   "9223372036854775808",
		"google.protobuf.Struct":    `{"a":[1,null,{"b":"<"}]}`,
		"google.protobuf.ListValue": `[]`,
		"google.protobuf.Value":     `"text"`,
	} {
		schema := parse(t, `syntax="proto3"; import "google/protobuf/struct.proto"; message M {`+fieldType+` x = 1;}`)
		message := dynamicpb.NewMessage(schema.File.Messages().Get(0))
		if err := protojson.Unmarshal([]byte(`{"x":`+want+`}`), message); err != nil {
			t.Fatal(err)
		}
		data, err := proto.MarshalOptions{}.MarshalAppend([]byte{0}, message)
		if err != nil {
			t.Fatal(err)
		}

		decoder := NewDecoder(schema)
		decoded, err := decoder.Decode(new([]byte), data)
		if err != nil {
			t.Fatal(err)
		}

		got, err := connectapi.NewValue(decoder.Schema(), decoded).AppendText(nil)
		if string(got) != "Struct{x="+want+"}" {
			t.Errorf("%s: got %s (%v), want %s", fieldType, got, err, want)
		}
	}
}
