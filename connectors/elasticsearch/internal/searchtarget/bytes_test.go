package searchtarget

import (
	"errors"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/internal/test/tier"
)

func bytesOfLength(length string) *connectapi.Schema {
	return withParameters(connectapi.OptionalBytesSchema, map[string]string{"__debezium.source.column.length": length})
}

func mappedAs(s *connectapi.Schema, fieldType string) *connectapi.Schema {
	return withParameters(s, map[string]string{tablestream.MappingParameter: `{"type":"` + fieldType + `"}`})
}

// embedding returns the schema of an embedded row with the field v.
func embedding(field *connectapi.Schema) *connectapi.Schema {
	return connectapi.NewStruct(tablestream.EmbeddedName).Field("v", field).Optional().MustBuild()
}

func TestBytesAreInHexadecimalUnlessTheyAreLongOrWereStoredInBase64(t *testing.T) {
	short, blob := bytesOfLength("16"), connectapi.OptionalBytesSchema
	stored := func(native string, s *connectapi.Schema) *replica.Column {
		return &replica.Column{Native: native, Type: table.TypeOf(s)}
	}

	for name, c := range map[string]struct {
		schema *connectapi.Schema
		isKey  bool
		former *replica.Column

		native, field, value string
	}{
		"short":        {schema: short, native: "keyword(hex)", field: "keyword", value: `"00ff"`},
		"long":         {schema: bytesOfLength("257"), native: "binary", field: "binary", value: `"AP8="`},
		"a key":        {schema: blob, isKey: true, native: "keyword(hex)", field: "keyword", value: `"00ff"`},
		"as a keyword": {schema: mappedAs(blob, "keyword"), native: "keyword(hex)", field: "keyword", value: `"00ff"`},
		"as binary":    {schema: mappedAs(short, "binary"), former: stored("keyword(hex)", short), native: "binary", field: "binary", value: `"AP8="`},
		"embedded":     {schema: embedding(short), native: "object(hex)", field: "keyword", value: `{"v":"00ff"}`},

		"widened": {
			schema: bytesOfLength("999"), former: stored("keyword(hex)", short), native: "keyword(hex)", field: "keyword", value: `"00ff"`,
		},
		"embedded for the first time": {
			schema: embedding(short), former: stored("object", embedding(blob)), native: "object(hex)", field: "keyword", value: `{"v":"00ff"}`,
		},
		"stored in base64": {
			schema: bytesOfLength("20"), former: stored("binary", short), native: "binary", field: "binary", value: `"AP8="`,
		},
		"stored as a keyword in base64": {
			schema: mappedAs(short, "keyword"), former: stored("keyword (mapping 1a2b3c4d)", mappedAs(short, "keyword")),
			native: "keyword", field: "keyword", value: `"AP8="`,
		},
		"embedded in base64": {
			schema: embedding(short), former: stored("object", embedding(short)), native: "object", field: "binary", value: `{"v":"AP8="}`,
		},
	} {
		column := replica.Column{Name: "c", Type: table.TypeOf(c.schema), IsKey: c.isKey, Former: c.former}
		column.Native, _ = new(Target).ColumnType(column)
		column.Former = nil // a stored column has only its native type
		var value any = []byte{0, 255}
		field := fieldOf(column)
		if inner, isEmbedded := field["properties"].(object); isEmbedded {
			value, field = map[string]any{"v": value}, inner["v"].(object)
		}
		v, err := connectapi.Encode(c.schema, value)
		must(t, err)
		row, err := connectapi.AppendNested(nil, v)
		must(t, err)

		e := newEncoder(&replica.Table{}, []replica.Column{column})
		must(t, e.encode(cluster.OpIndex, row))
		scanned := newDocumentReader([]replica.Column{column}).textsOf(gjson.ParseBytes(e.source)).Text(0)

		if column.Native != c.native || field["type"] != c.field || string(e.source) != `{"c":`+c.value+`}` {
			t.Errorf("%s: the column has the type %s, the field %v and the document %s", name, column.Native, field, e.source)
		}
		if want := tablescan.AppendValue(nil, column.Type, v); string(scanned) != string(want) {
			t.Errorf("%s: a scan reads %s, want %s", name, scanned, want)
		}
	}
}

func TestBase64InAFieldForHexadecimalDigitsIsADifference(t *testing.T) {
	column := replica.Column{Name: "c", Native: "keyword(hex)", Type: table.TypeOf(bytesOfLength("16"))}

	scanned := newDocumentReader([]replica.Column{column}).textsOf(gjson.Parse(`{"c":"AP8="}`)).Text(0)

	if string(scanned) == "00ff" {
		t.Error("a value that searches do not find counts as equal")
	}
}

func TestAStoredIndexKeepsItsBase64(t *testing.T) {
	tier.In(t, tier.Full)
	rows := [][]any{{"1", []byte{0, 255}}, {"2", []byte{}}, {"3", nil}}
	for _, c := range []struct{ name, native, value string }{
		{"in_base64", "binary", "AP8="},
		{"in_hex", "keyword(hex)", "00ff"},
	} {
		f := newFixture(t, c.name, connectapi.StringSchema, bytesOfLength("16"))
		f.table.Columns[1].Native = c.native
		must(t, f.Create(t.Context(), f.next()))
		must(t, f.Truncate(t.Context(), f.next()))

		must(t, f.write(replica.Upsert, rows...))

		f.expectScanned(rows)
		state := ask(t, "GET", "/"+StateIndex+"/_source/"+c.name, "")
		if got := read(t, c.name, "")["1"]["c1"]; got != c.value || !strings.HasPrefix(string(state), `{"version":2,`) {
			t.Errorf("%s has the value %s and the state %s", c.name, got, state)
		}
	}
}

func TestAnAdoptedFieldOfTheTypeBinaryGetsNoHexadecimalDigits(t *testing.T) {
	tier.In(t, tier.Full)
	ask(t, "PUT", "/had_base64", `{"mappings":{"properties":{"c1":{"type":"binary"}}}}`)
	f := newFixture(t, "had_base64", connectapi.StringSchema, bytesOfLength("16"))
	f.table.IsPrepared = true

	err := f.Stage(t.Context(), f.next())

	expectObstacle(t, err, "{type: binary}")
}

func expectObstacle(t *testing.T, err error, remedy string) {
	t.Helper()
	if _, isBlocked := errors.AsType[*replica.BlockedError](err); !isBlocked || !strings.Contains(err.Error(), remedy) {
		t.Fatalf("got %v, want an obstacle with %s", err, remedy)
	}
}
