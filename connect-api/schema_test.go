package connectapi

import (
	"reflect"
	"strings"
	"testing"
)

func TestSchemaBuiltAgainIsEqual(t *testing.T) {
	again := everySchema.Builder().MustBuild()

	if again == everySchema || !again.Equal(everySchema) || again.Fingerprint() != everySchema.Fingerprint() {
		t.Error("it differs")
	}
}

func TestDifferentSchemasHaveDifferentFingerprints(t *testing.T) {
	names := map[uint64]string{}
	for name, s := range map[string]*Schema{
		"original":       everySchema,
		"optional":       everySchema.AsOptional(),
		"no doc":         everySchema.Builder().Doc("").MustBuild(),
		"other version":  everySchema.Builder().Version(4).MustBuild(),
		"other name":     everySchema.Builder().Name("x").MustBuild(),
		"with parameter": everySchema.Builder().Parameter("a", "b").MustBuild(),
		"fewer fields":   NewStruct("all").Field("i8", Int8Schema).MustBuild(),
		"int32":          Int32Schema,
		"int32, 0":       Int32Schema.Builder().Default(0).MustBuild(),
		"int32, 1":       Int32Schema.Builder().Default(1).MustBuild(),
	} {
		if other, isUsed := names[s.Fingerprint()]; isUsed {
			t.Errorf("%q and %q have the same fingerprint", name, other)
		}
		names[s.Fingerprint()] = name
	}
}

func TestBuildRefusesMistakes(t *testing.T) {
	deep := Int8Schema
	for range MaxSchemaDepth {
		deep = NewArray(deep).MustBuild()
	}

	for name, builder := range map[string]*Builder{
		"two fields with one name":  NewStruct("x").Field("a", Int8Schema).Field("a", Int8Schema),
		"a default of another type": Int8Schema.Builder().Default("x"),
		"nested too deep":           NewArray(deep),
		"a field of no struct":      NewSchema(TypeString).Field("a", Int8Schema),
		"an array of nothing":       NewArray(nil),
	} {
		if _, err := builder.Build(); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestTheOrderOfParametersMakesNoSchemaDifferent(t *testing.T) {
	first := NewSchema(TypeString).Parameter("b", "1").Parameter("a", "2").MustBuild()
	second := NewSchema(TypeString).Parameter("a", "0").Parameter("b", "1").Parameter("a", "2").MustBuild()

	if !first.Equal(second) || first.Parameters()[0].Key != "b" || second.Parameters()[0] != (Parameter{"a", "2"}) {
		t.Errorf("the parameters are %v and %v, and Equal returns %v", first.Parameters(), second.Parameters(), first.Equal(second))
	}
}

func TestSchemaThatIsTooLargeWhenWrittenOutIsRefused(t *testing.T) {
	half := NewSchema(TypeString).Doc(strings.Repeat("x", MaxSchemaSize/2)).MustBuild()
	withDefault := func() (*Schema, error) { return half.Builder().BuildWithDefault(make([]byte, MaxSchemaSize/2)) }

	for name, build := range map[string]func() (*Schema, error){
		"shared fields":      NewStruct("").Field("a", half).Field("b", half).Build,
		"keys and values":    NewMap(half, half).Build,
		"a default":          half.Builder().Default(half.Doc()).Build,
		"an encoded default": withDefault,
	} {
		if _, err := build(); err == nil || !strings.Contains(err.Error(), "more than 32 MiB") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestOptionalCopyIsWhatABuilderMakes(t *testing.T) {
	inner := NewStruct("inner").Field("a", Float64Schema).MustBuild()
	for _, s := range []*Schema{
		NewSchema(TypeFloat32).Default(float32(1)).MustBuild(),
		NewSchema(TypeString).Parameter("a", "b").Default("").MustBuild(),
		NewArray(Int8Schema).Default([]any{int8(1)}).MustBuild(),
		NewStruct("outer").Field("inner", inner).Field("b", OptionalStringSchema).MustBuild(),
	} {
		optional := s.Builder().Optional().MustBuild()
		if !reflect.DeepEqual(s.AsOptional(), optional) || !reflect.DeepEqual(optional.AsRequired(), s) {
			t.Errorf("%s: got %#v, want %#v", s, s.AsOptional(), optional)
		}
	}
}
