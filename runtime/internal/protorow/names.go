package protorow

import (
	"cmp"
	"fmt"
	"strconv"

	"google.golang.org/protobuf/reflect/protoreflect"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/protobuf"
)

// columnName returns the name that a field has in Kafka Connect.
func columnName(d protoreflect.FieldDescriptor) string {
	_, params := metaOf(d.Options())
	return cmp.Or(params[columnParameter], string(d.Name()))
}

// fieldsByColumn returns the fields of a message, which may be nil, by their names in Kafka Connect.
func fieldsByColumn(d protoreflect.MessageDescriptor) map[string]protoreflect.FieldDescriptor {
	fields := map[string]protoreflect.FieldDescriptor{}
	if d != nil {
		for i := range d.Fields().Len() {
			fields[columnName(d.Fields().Get(i))] = d.Fields().Get(i)
		}
	}
	return fields
}

// columnNames returns the names of a struct's fields, which are scrubbed if the options say so.
func (w *schemaWriter) columnNames(s *connectapi.Schema) ([]string, error) {
	var names []string
	originals := map[string]string{}
	for _, f := range s.Fields() {
		name, err := w.name(f.Name)
		if err != nil {
			return nil, err
		}
		if other, ok := originals[name]; ok {
			return nil, fmt.Errorf("the fields %q and %q would both be named %s in Protobuf: "+
				"rename one, for example with the transform ReplaceField", other, f.Name, name)
		}
		originals[name] = f.Name
		names = append(names, name)
	}
	return names, nil
}

// fieldNames returns the names that columns get in a message. Compilers refuse fields like user_id and userId, which
// have the same name in JSON, even if they have the option json_name. So the newer one gets a number: userId_2.
func (w *messageWriter) fieldNames(columns []string) []string {
	names := make([]string, len(columns))
	jsonNames := map[string]bool{}
	assignIfFree := func(i int, name string) {
		if jsonName := protobuf.DefaultJSONName(name); !jsonNames[jsonName] {
			names[i], jsonNames[jsonName] = name, true
		}
	}

	earlier := fieldsByColumn(w.earlier)
	for i, column := range columns {
		if f := earlier[column]; f != nil {
			assignIfFree(i, string(f.Name()))
		}
	}

	for i, column := range columns {
		name := column
		for suffix := 2; names[i] == ""; suffix++ {
			// The name of another column's earlier field would bring that field's number with it.
			if w.earlier == nil || w.earlier.Fields().ByName(protoreflect.Name(name)) == nil {
				assignIfFree(i, name)
			}
			name = column + "_" + strconv.Itoa(suffix)
		}
	}
	return names
}
