package protobuf

import (
	"encoding/base64"
	"fmt"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/runtime/schemas"
)

//tier:slowrace These tests mostly compute in one goroutine.

// numbered repeats a text, with the numbers from 20,000 on in the place of each #.
func numbered(text string, count int) string {
	var b strings.Builder
	for i := range count {
		b.WriteString(strings.ReplaceAll(text, "#", fmt.Sprint(20_000+i)))
	}
	return b.String()
}

// withOptions begins a file that has the option (r) for files, and (s) for fields.
const withOptions = `import "google/protobuf/descriptor.proto";
	message R{optional R r=1; optional int32 x=2; repeated int32 n=3; repeated R m=4; map<int32,R> k=5;}
	extend google.protobuf.FileOptions{optional R r=5000;} extend google.protobuf.FieldOptions{optional R s=5000;}`

// costlyText is a schema that takes as much work as possible with n parts of some kind, of about 20 bytes each.
type costlyText func(n int) (text string, dependencies []schemas.Dependency)

func alone(text func(n int) string) costlyText {
	return func(n int) (string, []schemas.Dependency) { return text(n), nil }
}

// asDescriptor returns a file as a descriptor in base64, after a change that no text can express.
func asDescriptor(text string, change func(*descriptorpb.FileDescriptorProto)) string {
	s, err := Parse(text, nil)
	if err != nil {
		return text
	}
	change(s.descriptor)
	encoded, _ := proto.Marshal(s.descriptor)
	return base64.StdEncoding.EncodeToString(encoded)
}

// withOption returns a descriptor whose option (r) has an encoded value.
func withOption(text string, value []byte) string {
	return asDescriptor(text, func(file *descriptorpb.FileDescriptorProto) {
		file.Options = &descriptorpb.FileOptions{}
		file.Options.ProtoReflect().SetUnknown(encodedField(5000, value))
	})
}

func encodedField(number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
}

func withUninterpreted(names int, value string) string {
	return asDescriptor(withOptions, func(file *descriptorpb.FileDescriptorProto) {
		option := &descriptorpb.UninterpretedOption{AggregateValue: &value}
		for i := range names {
			part := &descriptorpb.UninterpretedOption_NamePart{NamePart: new("r"), IsExtension: new(i == 0)}
			option.Name = append(option.Name, part)
		}
		file.Options = &descriptorpb.FileOptions{UninterpretedOption: []*descriptorpb.UninterpretedOption{option}}
	})
}

// importing returns a file with fields whose type is in the last of many files. In these, next is the name of the
// next.
func importing(files, fields int, head, each string) (string, []schemas.Dependency) {
	var dependencies []schemas.Dependency
	for i := range files {
		text := strings.ReplaceAll(each, "next", fmt.Sprint(20_000+i+1))
		if i == files-1 {
			text = "message T{}"
		}
		dependencies = append(dependencies, schemas.Dependency{Name: fmt.Sprint(20_000 + i), Text: text})
	}
	return head + numbered("message M#{optional T a=1;optional T b=2;}", fields/2), dependencies
}

func nestedGroups(depth int, level string) string {
	text := "optional int32 x=1;"
	for range depth {
		text = fmt.Sprintf(level, text)
	}
	return "message M{" + text + "}"
}

const optionType = `import "google/protobuf/descriptor.proto"; extend google.protobuf.FileOptions{optional R r=5000;}`

var costlyTexts = map[string]costlyText{
	"groups with the same name": alone(func(int) string {
		return nestedGroups(30, "optional group G=1{} optional group G=2{%s}")
	}),
	"fields with the same group": alone(func(int) string {
		return asDescriptor(nestedGroups(30, "optional group G=1{%s}"), func(file *descriptorpb.FileDescriptorProto) {
			for m := file.MessageType[0]; len(m.NestedType) > 0; m = m.NestedType[0] {
				twin := proto.CloneOf(m.Field[0])
				twin.Name, twin.JsonName, twin.Number = new("h"), new("h"), new(int32(2))
				m.Field = append(m.Field, twin)
			}
		})
	}),
	"groups": alone(func(n int) string { return "message M{" + numbered("optional group G#=#{}", n*2/3) + "}" }),
	"fields": alone(func(n int) string { return `syntax="proto3";message M{` + numbered("M f#=#;", n) + "}" }),
	"optional fields": alone(func(n int) string {
		return `syntax="proto3";message M{` + numbered("optional M f#=#;", n*3/4) + "}"
	}),
	"maps":     alone(func(n int) string { return "message M{" + numbered("map<bool,M>f#=#;", n*3/4) + "}" }),
	"oneofs":   alone(func(n int) string { return "message M{" + numbered("oneof o#{M f#=#;}", n*2/3) + "}" }),
	"messages": alone(func(n int) string { return numbered("message M#{}", n) }),
	"methods": alone(func(n int) string {
		return "message M{} service S{" + numbered("rpc R#(M)returns(M);", n*3/4) + "}"
	}),
	"defaults": alone(func(n int) string {
		return "enum E{" + numbered("V#=#;", n/2) + "Z=0;}" + numbered("message M#{optional E e=1[default=Z];}", n/4)
	}),
	"reserved numbers": alone(func(n int) string {
		return "message M{reserved " + numbered("1#,", n) + "1;" + numbered("optional M f#=#;", n/2) + "}"
	}),
	"reserved names": alone(func(n int) string {
		return "enum E{reserved " + numbered(`"r#",`, n) + `"r";` + numbered("V#=#;", n/2) + "}"
	}),
	"extensions": alone(func(n int) string {
		return "message M{extensions " + numbered("#,", n) + "1;} extend M{" + numbered("optional M f#=#;", n/2) + "}"
	}),
	"declarations": alone(func(n int) string {
		declarations := numbered(`declaration={number:# full_name:".f#" type:".M"},`, n/5)
		return "message M{extensions 1 to max[" + declarations + "verification=DECLARATION];} extend M{" +
			numbered("optional M f#=#;", n/5) + "}"
	}),
	"empty statements":        alone(func(n int) string { return "message M{" + strings.Repeat(";", 20*n) + "}" }),
	"comments":                alone(func(n int) string { return strings.Repeat("/**/", 5*n) + "message M{}" }),
	"comments between tokens": alone(func(n int) string { return strings.Repeat(";/**/", 4*n) }),
	"joined strings": alone(func(n int) string {
		return "option java_package=" + strings.Repeat(`"a"`, 6*n) + ";"
	}),
	"wrong characters": alone(func(n int) string { return strings.Repeat("# ", 10*n) }),
	"wrong escapes":    alone(func(n int) string { return `option a="` + strings.Repeat(`\q`, 10*n) + `";` }),
	"wrong statements": alone(func(n int) string { return strings.Repeat("a;", 10*n) }),
	"a long package":   alone(func(n int) string { return "package a" + strings.Repeat(" .a", 6*n) + ";" }),
	"a long type": alone(func(n int) string {
		return "message M{optional a" + strings.Repeat("/**/.a", 3*n) + " f=1;}"
	}),
	"many scopes": alone(func(n int) string {
		return `import "google/protobuf/empty.proto"; package a` + strings.Repeat(".a", 90) + "; message M{" +
			numbered("optional google.protobuf.Empty f#=#;", n/3) + "}"
	}),
	"a long path": alone(func(n int) string {
		return withOptions + "option (r)" + strings.Repeat(" .r", 6*n) + ".x=1;"
	}),
	"a long path of extensions": alone(func(n int) string {
		return optionType + "message R{extensions 1 to 9;} extend R{optional R e=1;} option (r)" +
			strings.Repeat(".(e)", 4*n) + "={};"
	}),
	"many paths": alone(func(n int) string {
		return withOptions + strings.Repeat("option(r)"+strings.Repeat(".r", 30)+".n=1;", n/4)
	}),
	"options of a file": alone(func(n int) string { return withOptions + strings.Repeat("option(r).n=1;", n) }),
	"options of a field": alone(func(n int) string {
		return withOptions + "message M{optional M f=1[" + strings.Repeat("(s).n=1,", 2*n) + "(s).x=1];}"
	}),
	"a long list": alone(func(n int) string {
		return withOptions + "option(r)={n:[" + strings.Repeat("1,", 9*n) + "1]};"
	}),
	"a long literal": alone(func(n int) string {
		return withOptions + "option(r)={" + strings.Repeat("m{}", 6*n) + "};"
	}),
	"a long map": alone(func(n int) string {
		return withOptions + "option(r)={" + numbered("k{key:#}", n) + "};"
	}),
	"a deep literal": alone(func(n int) string {
		return withOptions + "option(r)=" + strings.Repeat("{r", 90) + "{" + strings.Repeat("m{}", 6*n) +
			strings.Repeat("}", 91) + ";"
	}),
	"literals of a wide type": alone(func(n int) string {
		return optionType + "message R{repeated R m=1;" + numbered("optional R f#=#;", n/5) + "} option(r)={" +
			strings.Repeat("m{}", 4*n) + "};"
	}),
	"a long path in a descriptor": alone(func(n int) string { return withUninterpreted(2*n, "") }),
	"a deep literal in a descriptor": alone(func(n int) string {
		return withUninterpreted(1, strings.Repeat("r{", 4*n)+strings.Repeat("}", 4*n))
	}),
	"a deep option in a descriptor": alone(func(n int) string {
		var value []byte
		for range min(n, 9000) {
			value = encodedField(1, value)
		}
		return withOption(optionType+"message R{optional R "+strings.Repeat("r", 900)+"=1;}", value)
	}),
	"long names for the values of an option": alone(func(n int) string {
		text := optionType + "message R{repeated E e=1;} enum E{" + strings.Repeat("V", 900) + "=0;}"
		return withOption(text, encodedField(1, make([]byte, 14*n)))
	}),
	"values of a wide enum": alone(func(n int) string {
		text := optionType + "message R{repeated E e=1;} enum E{" + numbered("V#=#;", n/5) + "Z=0;}"
		return withOption(text, encodedField(1, make([]byte, 10*n)))
	}),
	"deep messages in a descriptor": alone(func(n int) string {
		return asDescriptor("message M{}", func(file *descriptorpb.FileDescriptorProto) {
			m := file.MessageType[0]
			for range 490 {
				m.NestedType = []*descriptorpb.DescriptorProto{{Name: new("M")}}
				m = m.NestedType[0]
			}
			m.ReservedName = make([]string, 7*n)
		})
	}),
	"public imports in a descriptor": alone(func(n int) string {
		return asDescriptor(withOptions, func(file *descriptorpb.FileDescriptorProto) {
			file.PublicDependency = make([]int32, 7*n)
		})
	}),
	"extensions of many messages": alone(func(n int) string {
		return `import "google/protobuf/descriptor.proto";` + numbered("message M#{optional bool f=1[(M.x)=1];}", n/4) +
			"message M{extend google.protobuf.FieldOptions{optional int32 x=5000;}}"
	}),
	"a long name of an option": alone(func(n int) string {
		return withOptions + "option(" + strings.Repeat(strings.Repeat("a", n/20)+".", 290) + "a)=1;"
	}),
	"the same import": alone(func(n int) string { return strings.Repeat(`import "google/type/date.proto";`, n/2) }),
	"missing imports": alone(func(n int) string { return numbered(`import "#";`, n) }),
	"many imports": func(n int) (string, []schemas.Dependency) {
		return importing(n/50, n*2/3, "package a.b.c.d.e.f.g.h;"+numbered(`import "#";`, n/50), "")
	},
	"a chain of public imports": func(n int) (string, []schemas.Dependency) {
		return importing(n/50, n*2/3, `package a.b.c.d.e.f.g.h; import "20000";`, `import public "next";`)
	},
	"a chain of imports": func(n int) (string, []schemas.Dependency) {
		return importing(n/50, 2, `import "20000";`, `import "next";`)
	},
	"a net of public imports": func(n int) (string, []schemas.Dependency) {
		var dependencies []schemas.Dependency
		for i := range min(n/50, 40) {
			dependencies = append(dependencies, schemas.Dependency{
				Name: fmt.Sprint(20_000 + i),
				Text: numbered(`import public "#";`, i),
			})
		}
		last := dependencies[len(dependencies)-1].Name
		return `package a; import "` + last + `"; message M{optional Missing f=1;}`, dependencies
	},
}

func TestCostlySchemasAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		n    int
		want string
	}{
		"groups with the same name":              {1, "already defined"},
		"fields":                                 {20_000, "too many fields"},
		"extensions":                             {200, "ranges for extensions"},
		"empty statements":                       {20_000, "tokens"},
		"a long type":                            {1000, "parts"},
		"a long path":                            {10, "parts"},
		"a long path of extensions":              {1000, "parts"},
		"a long path in a descriptor":            {100, "parts"},
		"a deep literal in a descriptor":         {100, "braces"},
		"a deep option in a descriptor":          {210, "how deep"},
		"long names for the values of an option": {3000, "too many values"},
		"deep messages in a descriptor":          {1, "nested deeper"},
		"missing imports":                        {6000, "imports"},
		"a chain of public imports":              {10_000, "too many imports"},
		"a net of public imports":                {2000, "too many imports"},
	} {
		if _, err := Parse(costlyTexts[name](c.n)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %.200v, want an error with %q", name, err, c.want)
		}
	}
}

func TestAGroupIsWrittenOnce(t *testing.T) {
	s, err := Parse(costlyTexts["fields with the same group"](1))
	if err != nil {
		t.Fatal(err)
	}

	if n := strings.Count(s.Canonical()+s.Normalized(), "group G"); n != 2*30 {
		t.Errorf("both texts have %d groups together", n)
	}
}

func TestDescriptorsThatCannotBeWrittenAreRefused(t *testing.T) {
	for want, change := range map[string]func(*descriptorpb.DescriptorProto){
		"a oneof":           func(m *descriptorpb.DescriptorProto) { m.Field[0].OneofIndex = new(int32(1)) },
		"a key and a value": func(m *descriptorpb.DescriptorProto) { m.NestedType[0].Field = nil },
	} {
		text := asDescriptor("message M{map<int32,int32> m=1;}", func(file *descriptorpb.FileDescriptorProto) {
			change(file.MessageType[0])
		})
		if _, err := Parse(text, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestBreakingLongLinesKeepsTheMeaning(t *testing.T) {
	const message = `message M#{/*;*/optional double d=1[default=-1.5e-3,json_name="a;" "b,"];reserved "x","y";}`
	oneLine := numbered(message, 500)

	broken, err := Parse(oneLine, nil)
	if err != nil {
		t.Fatal(err)
	}
	short, err := Parse(numbered(message+"\n", 500), nil)
	if err != nil {
		t.Fatal(err)
	}

	if broken.Canonical() != short.Canonical() || strings.Count(breakLongLines(oneLine), "\n") < len(oneLine)/1100 {
		t.Error("the text has changed, or its lines are still long")
	}
}

func TestTheWidestTablesAreAccepted(t *testing.T) {
	const column = `int32 c# = # [(confluent.field_meta) = {params: [{key: "connect.type", value: "int8"}]}];`
	text := `syntax = "proto3"; import "confluent/meta.proto"; message Row {` + numbered(column, 4096) + "}"

	if _, err := Parse(text, nil); err != nil {
		t.Error(err)
	}
}

// usage returns how much time of the CPUs the process has used, and how much memory it has allocated.
func usage() (time.Duration, uint64) {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used)
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return time.Duration(used.Utime.Nano()), memory.TotalAlloc
}

// The costliest schema is one just below a limit, so this tries several sizes.
func TestNoSchemaTakesLong(t *testing.T) {
	tier.In(t, tier.Oracle)

	for name, costly := range costlyTexts {
		for _, n := range []int{3000, 6000, 15_000, 25_000, 50_000} {
			text, dependencies := costly(n)

			timeBefore, bytesBefore := usage()
			if s, err := Parse(text, dependencies); err == nil {
				s.Normalized()
				s.CheckReads(s)
			}
			timeAfter, bytesAfter := usage()

			taken, allocated := timeAfter-timeBefore, (bytesAfter-bytesBefore)>>20
			t.Logf("%v and %d MB for %s, %d kB", taken.Round(time.Millisecond), allocated, name, len(text)>>10)
			if taken > 10*time.Second || allocated > 1000 {
				t.Errorf("%s with %d parts took %v and %d MB", name, n, taken, allocated)
			}
		}
	}
}
