package protorow

import (
	"bytes"
	"encoding/json"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/structpb"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// jsonTypes are Google's messages for arbitrary JSON. They contain themselves, so they become text and not structs.
var jsonTypes = map[protoreflect.FullName]proto.Message{
	"google.protobuf.Struct":    &structpb.Struct{},
	"google.protobuf.Value":     &structpb.Value{},
	"google.protobuf.ListValue": &structpb.ListValue{},
}

var jsonSchema = connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.data.Json").Version(1).MustBuild()

// appendJSON appends the text for an encoded message of one of the jsonTypes.
func appendJSON(dst []byte, jsonType proto.Message, content []byte) ([]byte, error) {
	message := jsonType.ProtoReflect().New().Interface()
	if err := unmarshal(content, message); err != nil {
		return dst, err
	}

	var decoded any
	switch m := message.(type) {
	case *structpb.Struct:
		decoded = m.AsMap()
	case *structpb.ListValue:
		decoded = m.AsSlice()
	case *structpb.Value:
		decoded = m.AsInterface()
	}

	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(decoded)
	return connectapi.AppendBytes(dst, bytes.TrimSpace(text.Bytes())), err
}
