package protobuf

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/penstockio/penstock/runtime/schemas"
)

func mustParse(t *testing.T, text string, dependencies ...schemas.Dependency) *Schema {
	t.Helper()
	s, err := Parse(text, dependencies)
	if err != nil {
		t.Fatalf("parsing %s: %v", text, err)
	}
	return s
}

// everything has all that a file can have.
const everything = `syntax = "proto2"; // a comment
package shop.people;
import "google/protobuf/any.proto";
import public "google/protobuf/timestamp.proto";
import "confluent/meta.proto";
option java_package = "com.shop";
option (confluent.file_meta).doc = "people";

message Person {
  reserved 7 to 9, 5;
  reserved "town";
  oneof contact { string phone = 11; string mail = 10; }
  required int32 id = 1 [json_name = "key", deprecated = true, default = 4];
  map<string, Home> homes = 3;
  repeated .shop.people.Person friends = 2;
  optional group Work = 20 { optional State state = 1; }
  extensions 100 to max;
  enum State { option allow_alias = true; B = 1; A = 0; C = 0; }
  message Home {}
}
extend Person { optional string nick_name = 100; }
service People { rpc Find(Person) returns (stream Person); rpc Add(Person) returns (Person) { option deprecated = true; } }
`

func TestCanonicalTextKeepsNamesAndOrder(t *testing.T) {
	const want = `syntax = "proto2";
package shop.people;

import "google/protobuf/any.proto";
import "confluent/meta.proto";
import public "google/protobuf/timestamp.proto";

option java_package = "com.shop";
option (confluent.file_meta).doc = "people";

message Person {
  reserved 7 to 9;
  reserved 5;
  reserved "town";

  required int32 id = 1 [
    deprecated = true,
    default = 4,
    json_name = "key"
  ];
  map<string, Home> homes = 3;
  repeated .shop.people.Person friends = 2;
  optional group Work = 20 {
    optional State state = 1;
  }

  oneof contact {
    string phone = 11;
    string mail = 10;
  }

  extensions 100 to max;

  message Home {}
  enum State {
    option allow_alias = true;
    B = 1;
    A = 0;
    C = 0;
  }
}

extend Person {
  optional string nick_name = 100;
}

service People {
  rpc Find (Person) returns (stream Person);
  rpc Add (Person) returns (Person) {
    option deprecated = true;
  };
}
`
	if got := mustParse(t, everything).Canonical(); got != want {
		t.Errorf("the canonical text is\n%s\nwant\n%s", got, want)
	}
}

func TestNormalizedTextHasFullNamesAndAFixedOrder(t *testing.T) {
	const want = `package shop.people;

import "confluent/meta.proto";
import "google/protobuf/any.proto";
import public "google/protobuf/timestamp.proto";

option (confluent.file_meta) = { doc: "people" };
option java_package = "com.shop";

message Person {
  reserved 5;
  reserved 7 to 9;
  reserved "town";

  required int32 id = 1 [
    deprecated = true,
    default = 4,
    json_name = "key"
  ];
  repeated .shop.people.Person friends = 2;
  map<string, .shop.people.Person.Home> homes = 3;
  optional group Work = 20 {
    optional .shop.people.Person.State state = 1;
  }

  oneof contact {
    string mail = 10;
    string phone = 11;
  }

  extensions 100 to max;

  message Home {}
  enum State {
    option allow_alias = true;
    A = 0;
    C = 0;
    B = 1;
  }
}

extend .shop.people.Person {
  optional string nick_name = 100;
}

service People {
  rpc Find (.shop.people.Person) returns (stream .shop.people.Person);
  rpc Add (.shop.people.Person) returns (.shop.people.Person) {
    option deprecated = true;
  };
}
`
	if got := mustParse(t, everything).Normalized(); got != want {
		t.Errorf("the normalized text is\n%s\nwant\n%s", got, want)
	}
}

// TestADescriptorIsTheSameSchema registers what some clients send instead of text.
func TestADescriptorIsTheSameSchema(t *testing.T) {
	for _, text := range []string{
		everything,
		`syntax = "proto3"; message Person { optional int32 id = 1; oneof contact { string mail = 2; } map<int32, bytes> photos = 3; }`,
		`edition = "2023"; message Person { int32 id = 1 [features.field_presence = IMPLICIT]; }`,
	} {
		s := mustParse(t, text)
		encoded, err := s.Format("serialized")
		if err != nil {
			t.Fatal(err)
		}

		decoded := mustParse(t, encoded)
		if decoded.Normalized() != s.Normalized() {
			t.Errorf("as a descriptor, the normalized text is\n%s\nwant\n%s", decoded.Normalized(), s.Normalized())
		}
		for range 10 {
			if again := mustParse(t, encoded); again.Canonical() != decoded.Canonical() {
				t.Fatalf("the canonical text of a descriptor is\n%s\nand then\n%s", decoded.Canonical(), again.Canonical())
			}
		}
		if again := mustParse(t, decoded.Canonical()); again.Normalized() != s.Normalized() {
			t.Errorf("the text of the descriptor means\n%s\nand not\n%s", again.Normalized(), s.Normalized())
		}
	}
}

func TestReferencesAreImported(t *testing.T) {
	city := schemas.Dependency{Name: "shop/city.proto", Text: `syntax = "proto3"; package shop; message City { string name = 1; }`}
	home := schemas.Dependency{
		Name: "shop/home.proto",
		Text: `syntax = "proto3"; package shop; import "shop/city.proto"; message Home { City city = 1; }`,
	}
	const text = `syntax = "proto3"; import "shop/home.proto"; message Person { shop.Home home = 1; }`

	home1 := mustParse(t, text, city, home).File.Messages().Get(0).Fields().Get(0).Message()
	if home1.FullName() != "shop.Home" || home1.Fields().Get(0).Message().FullName() != "shop.City" {
		t.Errorf("the field has the type %v", home1)
	}

	encoded, err := mustParse(t, home.Text, city).Format("serialized")
	if err != nil {
		t.Fatal(err)
	}
	mustParse(t, text, city, schemas.Dependency{Name: home.Name, Text: encoded})

	if _, err := Parse(text, []schemas.Dependency{home}); err == nil || !strings.Contains(err.Error(), "a reference with the name shop/city.proto") {
		t.Errorf("without a reference to the file that the other one imports, the error is %v", err)
	}
}

func TestIndexesLeadToMessages(t *testing.T) {
	s := mustParse(t, `syntax = "proto3"; message A { message B {} message C { message D {} } } message E {}`)
	for _, c := range []struct {
		indexes []int
		want    string
	}{{[]int{0}, "A"}, {[]int{1}, "E"}, {[]int{0, 1, 0}, "A.C.D"}} {
		if message, err := s.Message(c.indexes); err != nil || string(message.FullName()) != c.want {
			t.Errorf("%v leads to %v, %v, want %s", c.indexes, message, err, c.want)
		}
	}
	for _, indexes := range [][]int{nil, {2}, {-1}, {1, 0}} {
		if message, err := s.Message(indexes); err == nil {
			t.Errorf("%v leads to %v", indexes, message)
		}
	}
}

func TestBadSchemasAreRefusedWithTheirMistake(t *testing.T) {
	for text, want := range map[string]string{
		`message Person { int32 id = 1 }`:                                            "syntax error",
		`syntax = "proto3"; message Person { Home home = 1; }`:                       "Home",
		`syntax = "proto3"; message Person { int32 id = 1; int32 no = 1; }`:          "1",
		`syntax = "proto3"; message Person {} message Person {}`:                     "Person",
		`syntax = "proto3"; import "home.proto"; message Person {}`:                  "a reference with the name home.proto",
		`syntax = "proto5"; message Person {}`:                                       "proto2",
		base64.StdEncoding.EncodeToString([]byte("this is no descriptor of a file")): "FileDescriptorProto",

		// Small texts that would take very much memory or time.
		`syntax = "proto3"; option (x) = {` + strings.Repeat("a{", 100_000) + strings.Repeat("}", 100_000) + `};`: "100 braces",
		`syntax = "proto3"; message ` + strings.Repeat("A", 100_000) + `{}`:                                       "10000 letters",
		`syntax = "proto3"; message ` + strings.Repeat("A", 5000) + `{}`:                                          "1000 letters",
	} {
		s, err := Parse(text, nil)
		if err == nil {
			t.Errorf("%s is accepted as %s", text, s.Canonical())
			continue
		}
		if !strings.Contains(err.Error(), want) {
			t.Errorf("the error for %s is %q, want one with %q", text, err, want)
		}
	}

	for _, text := range []string{``, `syntax = "proto3";`} {
		if err := mustParse(t, text).Validate(); err == nil {
			t.Errorf("%q, which defines nothing, is valid", text)
		}
	}
}
