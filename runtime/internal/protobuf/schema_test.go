package protobuf

import (
	"encoding/base64"
	"io/fs"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Python's clients register the descriptors of the code that protoc has generated. It has no names in JSON.
func TestDescriptorsNeedNoNamesInJSON(t *testing.T) {
	file := &descriptorpb.FileDescriptorProto{}
	err := prototext.Unmarshal([]byte(`
		name: "shop.proto" syntax: "proto3"
		message_type: {
			name: "Order"
			field: {name: "order_id" number: 1 type: TYPE_INT64 label: LABEL_OPTIONAL}
			field: {name: "first_note" number: 2 type: TYPE_STRING label: LABEL_OPTIONAL}
			nested_type: {
				name: "Line"
				field: {name: "a" number: 1 type: TYPE_INT64 label: LABEL_OPTIONAL}
				field: {name: "b" number: 2 type: TYPE_INT64 label: LABEL_OPTIONAL json_name: "other"}
			}
		}`), file)
	if err != nil {
		t.Fatal(err)
	}
	encoded, err := proto.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}

	schema, err := Parse(base64.StdEncoding.EncodeToString(encoded), nil)
	if err != nil {
		t.Fatal(err)
	}

	const want = `syntax = "proto3";

message Order {
  int64 order_id = 1;
  string first_note = 2;

  message Line {
    int64 a = 1;
    int64 b = 2 [json_name = "other"];
  }
}
`
	if schema.Canonical() != want {
		t.Errorf("got %s\nwant %s", schema.Canonical(), want)
	}
}

func TestKnownFilesCanBeImported(t *testing.T) {
	count := 0
	err := fs.WalkDir(knownFiles, "known", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		count++
		text := `syntax = "proto3"; import "` + strings.TrimPrefix(path, "known/") + `"; message A {}`
		if _, err := Parse(text, nil); err != nil {
			t.Errorf("importing %s: %v", path, err)
		}
		return nil
	})
	if err != nil || count == 0 {
		t.Errorf("%d files were found, and the error %v", count, err)
	}

	// Confluent's clients know the type by two paths.
	for _, path := range []string{"confluent/type/decimal.proto", "confluent/types/decimal.proto"} {
		if _, err := Parse(`syntax = "proto3"; import "`+path+`"; message A { confluent.type.Decimal d = 1; }`, nil); err != nil {
			t.Errorf("using a decimal of %s: %v", path, err)
		}
	}
	for _, path := range []string{"none.proto", "../knownfiles.go"} {
		if _, err := Parse(`syntax = "proto3"; import "`+path+`"; message A {}`, nil); err == nil {
			t.Errorf("%s was imported", path)
		}
	}
}
