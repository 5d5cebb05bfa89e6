package schemas_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/penstockio/penstock/runtime/internal/avro"
	"github.com/penstockio/penstock/runtime/internal/protobuf"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/jsonschema"
)

// change is a change of a schema, with what the registry must say about it.
type change struct {
	Name     string
	Backward bool // the new schema reads data of the old one
	Forward  bool // the old schema reads data of the new one

	Old, New string
	OldUses  map[string]string `yaml:"oldUses"` // the schemas to which it refers, by the names of the references
	NewUses  map[string]string `yaml:"newUses"`

	// Some subjects have a version before the old schema, with which the new one is compatible or not.
	First              string
	TransitiveBackward bool `yaml:"transitiveBackward"`
	TransitiveForward  bool `yaml:"transitiveForward"`

	// Apicurio says why the answers of Apicurio's registry are different. It is empty if they are the same.
	Apicurio string

	schemaType schemas.Type
}

// readChanges returns the changes in testdata.
func readChanges(t testing.TB) []change {
	t.Helper()
	var all []change
	for schemaType, file := range map[schemas.Type]string{
		schemas.Avro:     "avro.yaml",
		schemas.JSON:     "json.yaml",
		schemas.Protobuf: "protobuf.yaml",
	} {
		f, err := os.Open(filepath.Join("testdata", file))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()

		var changes []change
		decoder := yaml.NewDecoder(f)
		decoder.KnownFields(true)
		if err := decoder.Decode(&changes); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		for _, c := range changes {
			c.schemaType = schemaType
			if c.First == "" {
				c.TransitiveBackward, c.TransitiveForward = c.Backward, c.Forward
			}
			all = append(all, c)
		}
	}
	slices.SortStableFunc(all, func(a, b change) int { return strings.Compare(string(a.schemaType), string(b.schemaType)) })
	return all
}

func (c change) title() string { return string(c.schemaType) + ": " + c.Name }

func parse(t testing.TB, schemaType schemas.Type, text string, uses map[string]string) schemas.Parsed {
	t.Helper()
	var dependencies []schemas.Dependency
	for _, name := range slices.Sorted(maps.Keys(uses)) {
		dependencies = append(dependencies, schemas.Dependency{Name: name, Text: uses[name]})
	}

	var parsed schemas.Parsed
	var err error
	switch schemaType {
	case schemas.Avro:
		parsed, err = avro.Parse(text, dependencies)
	case schemas.JSON:
		parsed, err = jsonschema.Parse(text, dependencies)
	case schemas.Protobuf:
		parsed, err = protobuf.Parse(text, dependencies)
	}
	if err == nil {
		err = parsed.Validate()
	}
	if err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return parsed
}

func TestChangesAreCompatibleOrNot(t *testing.T) {
	for _, c := range readChanges(t) {
		t.Run(c.title(), func(t *testing.T) {
			oldSchema := parse(t, c.schemaType, c.Old, c.OldUses)
			newSchema := parse(t, c.schemaType, c.New, c.NewUses)

			if problems := newSchema.CheckReads(oldSchema); (len(problems) == 0) != c.Backward {
				t.Errorf("the new schema reads data of the old one: want %t, got the problems %v", c.Backward, problems)
			}
			if problems := oldSchema.CheckReads(newSchema); (len(problems) == 0) != c.Forward {
				t.Errorf("the old schema reads data of the new one: want %t, got the problems %v", c.Forward, problems)
			}
		})
	}
}

// TestSchemasReadTheirOwnData also checks that the texts which the registry stores and answers mean the same.
func TestSchemasReadTheirOwnData(t *testing.T) {
	for _, c := range readChanges(t) {
		t.Run(c.title(), func(t *testing.T) {
			for text, uses := range map[string]map[string]string{c.Old: c.OldUses, c.New: c.NewUses} {
				schema := parse(t, c.schemaType, text, uses)
				for _, other := range []string{text, schema.Canonical(), schema.Normalized()} {
					again := parse(t, c.schemaType, other, uses)
					if problems := schema.CheckReads(again); len(problems) > 0 {
						t.Errorf("%s does not read data of %s: %v", text, other, problems)
					}
					if problems := again.CheckReads(schema); len(problems) > 0 {
						t.Errorf("%s does not read data of %s: %v", other, text, problems)
					}
					if again.Normalized() != schema.Normalized() {
						t.Errorf("the normalized text of %s is\n%s\nand not\n%s", other, again.Normalized(), schema.Normalized())
					}
				}
			}
		})
	}
}
