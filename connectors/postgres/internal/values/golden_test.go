package values

import (
	"encoding/json"
	"fmt"
	"math/big"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// goldenModes has the settings with which Debezium ran, by their names in testdata/debezium.txt.
var goldenModes = map[string]string{
	"default":    "",
	"micro-time": "time.precision.mode=adaptive_time_microseconds",
	"micros":     "time.precision.mode=microseconds",
	"nanos":      "time.precision.mode=nanoseconds",
	"iso":        "time.precision.mode=isostring decimal.handling.mode=double binary.handling.mode=base64",
	"strings": "time.precision.mode=connect decimal.handling.mode=string binary.handling.mode=hex " +
		"hstore.handling.mode=map interval.handling.mode=string include.unknown.datatypes=true",
}

// leftOut is the result for a column that is not in events.
const leftOut = "left out"

// goldenType is a type of testdata/debezium.txt.
type goldenType struct {
	sql    string
	column Column
	schema *goldenResult
	values []*goldenResult
}

// goldenResult has what a type or a text becomes, by mode.
type goldenResult struct {
	text           string
	debezium, ours map[string]string
}

func readGoldenTypes(t testing.TB) (all []*goldenType) {
	file, err := os.ReadFile("testdata/debezium.txt")
	must(t, err)

	var current *goldenType
	var result *goldenResult
	for line := range strings.SplitSeq(string(file), "\n") {
		switch {
		case line == "" || line[0] == '#':
		case strings.HasPrefix(line, "\t\t"):
			result.addModes(line[2:])
		case line[0] == '\t':
			result = current.addResult(t, line[1:])
		default:
			current = parseGoldenType(t, line)
			all = append(all, current)
		}
	}
	return all
}

func parseGoldenType(t testing.TB, line string) *goldenType {
	sql, catalog, _ := strings.Cut(line, " = ")
	name, modifier, _ := strings.Cut(catalog, " ")

	g := &goldenType{sql: sql, column: nullable(name)}
	_, err := fmt.Sscan(modifier, &g.column.Modifier)
	must(t, err)
	return g
}

func (g *goldenType) addResult(t testing.TB, line string) *goldenResult {
	subject, want, _ := strings.Cut(line, " => ")
	r := &goldenResult{debezium: map[string]string{}, ours: map[string]string{}}
	for mode := range goldenModes {
		r.debezium[mode] = want
	}
	if subject == "schema" {
		g.schema = r
		return r
	}

	var err error
	r.text, err = strconv.Unquote(subject)
	must(t, err)
	g.values = append(g.values, r)
	return r
}

func (r *goldenResult) addModes(line string) {
	line, isOurs := strings.CutPrefix(line, "ours ")
	modes, want, _ := strings.Cut(line, ": ")

	for mode := range strings.SplitSeq(modes, ",") {
		if isOurs {
			r.ours[mode] = want
		} else {
			r.debezium[mode] = want
		}
	}
}

func (r *goldenResult) want(mode string) string {
	if want, ok := r.ours[mode]; ok {
		return want
	}
	return r.debezium[mode]
}

func TestSchemasAndValuesAreThoseOfDebezium(t *testing.T) {
	for mode, settings := range goldenModes {
		t.Run(mode, func(t *testing.T) {
			for _, g := range readGoldenTypes(t) {
				g.check(t, mode, optionsOf(t, settings))
			}
		})
	}
}

func (g *goldenType) check(t *testing.T, mode string, o *Options) {
	codec, schema := o.NewCodec(g.column), leftOut
	if o.Supports(g.column.Type) {
		schema = showSchema(codec.Describe().Schema)
	}
	if want := g.schema.want(mode); schema != want {
		t.Errorf("%s: got the schema %s, want %s", g.sql, schema, want)
	}
	if schema == leftOut {
		return
	}

	for _, value := range g.values {
		got, err := show(t, codec, value.text)
		if want := value.want(mode); !isSameJSON(t, got, want) {
			t.Errorf("%s %q: got %s, want %s", g.sql, value.text, got, want)
		}
		if (err != nil) != (got == "null") {
			t.Errorf("%s %q: got %s with the error %v", g.sql, value.text, got, err)
		}
	}

	if field, err := codec.Append(nil, nil); showField(t, codec, field) != "null" || err != nil {
		t.Errorf("%s: got %q and %v for NULL", g.sql, field, err)
	}
}

// isSameJSON compares numbers exactly, but whatever their notation is.
func isSameJSON(t *testing.T, a, b string) bool {
	decode := func(text string) (value any) {
		decoder := json.NewDecoder(strings.NewReader(text))
		decoder.UseNumber()
		must(t, decoder.Decode(&value))
		return value
	}
	exact := cmp.Transformer("exact", func(n json.Number) string {
		number, _ := new(big.Rat).SetString(n.String())
		return number.String()
	})
	return cmp.Equal(decode(a), decode(b), exact)
}

// showSchema returns a schema as the golden file has it.
func showSchema(s *connectapi.Schema) string {
	text := strings.NewReplacer("float32", "float", "float64", "double").Replace(strings.ToLower(s.Type().String()))
	switch s.Type() {
	case connectapi.TypeArray:
		text += "<" + showSchema(s.Elem()) + ">"
	case connectapi.TypeMap:
		text += "<" + showSchema(s.Keys()) + "," + showSchema(s.Elem()) + ">"
	case connectapi.TypeStruct:
		text += "{" + showFields(s) + "}"
	}

	if s.Name() != "" {
		text += " " + strings.NewReplacer("io.debezium", "dbz", "org.apache.kafka.connect.data", "kc").Replace(s.Name())
	}

	var parameters []string
	for _, p := range s.Parameters() {
		parameters = append(parameters, p.Key+"="+p.Value)
	}
	if slices.Sort(parameters); len(parameters) > 0 {
		text += fmt.Sprintf("(%s)", strings.Join(parameters, " "))
	}
	return text
}

func showFields(s *connectapi.Schema) string {
	var fields []string
	for _, field := range s.Fields() {
		typeName, _, _ := strings.Cut(showSchema(field.Schema), "<")
		if field.Schema.Optional() {
			typeName += "?"
		}
		fields = append(fields, field.Name+":"+typeName)
	}
	return strings.Join(fields, ",")
}
