package searchtarget

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twpayne/go-geom/encoding/wkb"
	"github.com/twpayne/go-geom/encoding/wkt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

var (
	geometrySchema = connectapi.NewStruct("io.debezium.data.geometry.Geometry").
			Field("wkb", connectapi.BytesSchema).Field("srid", connectapi.OptionalInt32Schema).MustBuild()

	jsonSchema   = logical(connectapi.TypeString, "data.Json")
	vectorSchema = connectapi.NewArray(connectapi.Float32Schema).Name(tablestream.FloatVectorName).Optional().MustBuild()
)

// native returns the schema that a column has with the full schema.
func native(c tablestream.Column, schema *connectapi.Schema) *connectapi.Schema {
	c.Schema.Schema = schema
	return withNativeType(c)
}

func geometry(t *testing.T, schema *connectapi.Schema, text string, srid int32) any {
	t.Helper()
	g, err := wkt.Unmarshal(text)
	must(t, err)
	shape, err := wkb.Marshal(g, binary.LittleEndian)
	must(t, err)

	value := connectapi.NewStructValue(schema)
	must(t, errors.Join(value.Put("wkb", shape), value.Put("srid", srid)))
	return value
}

func (f *fixture) expectHits(query string, want ...string) {
	f.t.Helper()
	got := slices.Sorted(maps.Keys(read(f.t, f.table.Name.Table, `{"query":`+query+`}`)))
	if !slices.Equal(got, want) {
		f.t.Errorf("%s finds %q, want %q", query, got, want)
	}
}

// expectScanned checks that a scan has the values which the second column was given, by the keys of their rows.
func (f *fixture) expectScanned(rows [][]any) {
	f.t.Helper()
	want, typ := map[string]string{}, f.table.Columns[1].Type
	for _, row := range rows {
		v, err := connectapi.Encode(typ.Schema, row[1])
		must(f.t, err)

		var text []byte // null has none
		if !v.IsNull() {
			text = tablescan.AppendValue(nil, typ, v)
		}
		want[row[0].(string)] = string(text)
	}

	must(f.t, f.CheckColumns(f.t.Context(), &f.table, f.table.Columns))
	must(f.t, f.Scan(f.t.Context(), &f.table, f.table.Columns, nil, func(row *tablescan.Row) error {
		key := string(row.Text(0))
		if got := string(row.Text(1)); got != want[key] {
			f.t.Errorf("row %s is read as %.200s, want %.200s", key, got, want[key])
		}
		delete(want, key)
		return nil
	}))
	if len(want) > 0 {
		f.t.Errorf("the scan lacks the rows %q", slices.Sorted(maps.Keys(want)))
	}
}

func TestPointsAreFoundByDistanceOnlyAtTheirPlaces(t *testing.T) {
	tier.In(t, tier.Full)
	schema := native(tablestream.Column{IsPoint: true}, geometrySchema)
	f := newFixture(t, "points", connectapi.StringSchema, schema)
	must(t, f.Create(t.Context(), f.next()))
	rows := [][]any{
		{"shanghai", geometry(t, schema, "POINT (121.5 31.2)", 4326)},
		{"no-system", geometry(t, schema, "POINT (11.5 48.1)", 0)},
		{"meters", geometry(t, schema, "POINT (11.5 48.1)", 3857)},
		{"beyond", geometry(t, schema, "POINT (371.5 48.1)", 0)},
	}

	must(t, f.write(replica.Append, rows...))

	f.expectHits(`{"geo_distance":{"distance":"1km","c1":{"lat":31.2,"lon":121.5}}}`, "shanghai")
	f.expectHits(`{"geo_distance":{"distance":"30000km","c1":{"lat":0,"lon":0}}}`, "no-system", "shanghai")
	f.expectScanned(rows)
}

// The test servers lack the type geo_shape.
func TestShapesAreSentAsGeoJSON(t *testing.T) {
	schema := native(tablestream.Column{}, geometrySchema)
	c := replica.Column{Name: "g", Type: table.TypeOf(schema)}
	c.Native, _ = new(Target).ColumnType(c)
	if got, _ := json.Marshal(fieldsOf([]replica.Column{c})); string(got) != `{"g":{"ignore_malformed":true,"type":"geo_shape"}}` {
		t.Errorf("the mapping is %s", got)
	}

	for shape, want := range map[string]string{
		"LINESTRING (0 0, 1.5 1)":        `{"type":"LineString","coordinates":[[0,0],[1.5,1]]}`,
		"POLYGON ((0 0, 1 0, 1 1, 0 0))": `{"type":"Polygon","coordinates":[[[0,0],[1,0],[1,1],[0,0]]]}`,
		"GEOMETRYCOLLECTION (POINT (121.5 31.2))": `{"type":"GeometryCollection","geometries":` +
			`[{"type":"Point","coordinates":[121.5,31.2]}]}`,
		"POINT (0 91)": `"SRID=4326;010100000000000000000000000000000000c05640"`,
	} {
		v, err := connectapi.Encode(schema, geometry(t, schema, shape, 4326))
		must(t, err)

		got, err := placeWriter(c.Type)(nil, v)

		if err != nil || string(got) != want {
			t.Errorf("%s is sent as %s (%v), want %s", shape, got, err, want)
		}
		if read := tablescan.AppendJSON(nil, c.Type, usualJSON(c.Type, nil, got)); !slices.Equal(read, tablescan.AppendValue(nil, c.Type, v)) {
			t.Errorf("%s is read back as %s", shape, read)
		}
	}
}

func randomJSON(r *rand.Rand, depth int) string {
	pick := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	var parts []string
	switch n := r.IntN(10); {
	case n < 4 && depth > 0:
		for range r.IntN(4) {
			parts = append(parts, `"`+pick("a", "b", "c", "a.b", "é", "_value", "_text", "", ".", " ")+`": `+randomJSON(r, depth-1))
		}
		return "{" + strings.Join(parts, ",\n") + "}"
	case n < 6 && depth > 0:
		for range r.IntN(4) {
			parts = append(parts, randomJSON(r, depth-1))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	}
	return pick("null", "true", "1", "-2.5", "12345678901234567890", `"text"`, `""`, `"\u0000"`)
}

func TestAnyJSONIsStoredAndItsMembersAreFound(t *testing.T) {
	tier.In(t, tier.Full)
	f := newFixture(t, "objects", connectapi.StringSchema, native(tablestream.Column{}, jsonSchema))
	f.options.BulkItems = 1000
	must(t, f.Create(t.Context(), f.next()))
	var wide []string
	for i := range 12_000 {
		wide = append(wide, fmt.Sprintf(`"m%d": %[1]d`, i))
	}
	rows := [][]any{
		{"red", `{"color": "red", "size": {"w": 3}}`},
		{"mixed", `{"color": {"r": 255}, "size": [1, "L"]}`},
		{"list", `["x", "y"]`},
		{"wide", "{" + strings.Join(wide, ",") + "}"},
		{"deep", strings.Repeat(`{"a":`, 100) + "1" + strings.Repeat("}", 100)},
		{"long", `{"a": "` + strings.Repeat("😀", 30_000) + `"}`},
		{"huge", `{"a": 1e999, "b": ` + strings.Repeat("9", 2000) + `}`},
		{"null-name", `{"\u0000": 1}`},
		{"invalid", `{"a`},
	}
	r := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	for i := range 300 {
		rows = append(rows, []any{fmt.Sprint(i), randomJSON(r, 3)})
	}

	must(t, f.write(replica.Append, rows...))

	f.expectHits(`{"term":{"c1.color":"red"}}`, "red")
	f.expectHits(`{"term":{"c1.size":"L"}}`, "mixed")
	f.expectHits(`{"term":{"c1._value":"y"}}`, "list")
	f.expectHits(`{"term":{"c1.m11999":"11999"}}`, "wide")
	f.expectScanned(rows)
}

func TestPatchRemovesTheMembersOfAnObjectAndKeepsOtherColumns(t *testing.T) {
	tier.In(t, tier.Full)
	f := newFixture(t, "patched", connectapi.StringSchema, native(tablestream.Column{}, jsonSchema), connectapi.StringSchema)
	must(t, f.Create(t.Context(), f.next()))
	must(t, f.write(replica.Append, []any{"1", `{"old": 1}`, "toast"}))
	patches := [][]any{{"1", `{"new": 1}`}, {"2", `{"a": 1}`}}

	must(t, f.write(replica.Patch, patches...))

	f.expectScanned(patches)
	f.expectHits(`{"term":{"c2":"toast"}}`, "1")
}

func TestVectorsAreSearchedAndThoseThatDoNotFitAreKept(t *testing.T) {
	tier.In(t, tier.Full)
	if *opensearch {
		t.Skip("the test server lacks the k-NN plugin")
	}
	f := newFixture(t, "vectors", connectapi.StringSchema, native(tablestream.Column{Dimensions: 2}, vectorSchema))
	must(t, f.Create(t.Context(), f.next()))
	vector := func(elements ...any) []any { return elements }
	const zero, one = float32(0), float32(1)
	rows := [][]any{{"east", vector(one, zero)}, {"north", vector(zero, one)}, {"zero", vector(zero, zero)}, {"short", vector(one)}}

	must(t, f.write(replica.Append, rows...))
	f.expectScanned(rows)
	rows[2][1] = vector(float32(0.1), -one)
	must(t, f.write(replica.Patch, rows[2]))
	f.expectScanned(rows)

	rows[0][1], rows[3][1] = nil, nil
	must(t, f.write(replica.Patch, rows[0], rows[3]))
	f.expectScanned(rows)

	got := read(t, "vectors", `{"knn":{"field":"c1","query_vector":[0,-3],"k":1,"num_candidates":9}}`)
	if len(got) != 1 || got["zero"] == nil {
		t.Errorf("the nearest vector is that of %v", got)
	}
}

// Elasticsearch before 8.7 refuses null in a vector field.
func TestDocumentsHaveNoNullInAVectorField(t *testing.T) {
	schema := native(tablestream.Column{Dimensions: 2}, vectorSchema)
	e := newEncoder(&replica.Table{}, []replica.Column{{Name: "v", Type: table.TypeOf(schema)}})

	for want, vector := range map[string]any{
		`{}`:                  nil,
		`{"v:unindexed":[1]}`: []any{float32(1)},
		`{"v":[1,2]}`:         []any{float32(1), float32(2)},
	} {
		value, err := connectapi.Encode(schema, vector)
		must(t, err)
		row, err := connectapi.AppendNested(nil, value)
		must(t, err)

		must(t, e.encode(cluster.OpIndex, row))

		if got := strings.ReplaceAll(string(e.source), ".0", ""); got != want {
			t.Errorf("the document is %s, want %s", got, want)
		}
	}
}

func TestVectorFieldsSuitEachProduct(t *testing.T) {
	c := replica.Column{Name: "v", Type: table.TypeOf(native(tablestream.Column{Dimensions: 3}, vectorSchema))}
	c.Native, _ = new(Target).ColumnType(c)
	for info, want := range map[string]string{
		`{"number":"7.17.0"}`: `[{"dims":3,"type":"dense_vector"},{}]`,
		`{"number":"9.2.0"}`: `[{"dims":3,"index":true,"similarity":"cosine","type":"dense_vector"},` +
			`{"index.mapping.exclude_source_vectors":false}]`,
		`{"number":"2.19.0","distribution":"opensearch"}`: `[{"dimension":3,"method":{"engine":"lucene","name":"hnsw",` +
			`"space_type":"cosinesimil"},"type":"knn_vector"},{"index.knn":true}]`,
		`{"number":"3.3.0","distribution":"opensearch"}`: `[{"dimension":3,"method":{"engine":"lucene","name":"hnsw",` +
			`"space_type":"cosinesimil"},"type":"knn_vector"},{"index.knn":true,"index.knn.derived_source.enabled":false}]`,
	} {
		var product cluster.Product
		must(t, json.Unmarshal([]byte(info), &product.Version))
		fields, settings := fieldsOf([]replica.Column{c}), object{}

		adaptFields(product, fields, settings)

		if got, _ := json.Marshal([]any{fields["v"], settings}); string(got) != want {
			t.Errorf("%s gets %s, want %s", info, got, want)
		}
	}
}
