package elasticsearch

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/internal/test/tier"
)

// named returns the schema of one of Debezium's types, such as time.Date.
func named(physical connectapi.Type, name string) *connectapi.Schema {
	return connectapi.NewSchema(physical).Name("io.debezium." + name).MustBuild()
}

// filled returns a struct with the values of its fields, in their order.
func filled(schema *connectapi.Schema, values ...any) any {
	s := connectapi.NewStructValue(schema)
	for i, value := range values {
		if err := s.Put(schema.Fields()[i].Name, value); err != nil {
			panic(err)
		}
	}
	return s
}

// rowWithAll returns a record with pairs of names and values, which are strings or int32s.
func rowWithAll(t *testing.T, id string, pairs ...any) rec {
	t.Helper()
	builder, values := connectapi.NewStruct("row"), map[string]any{}
	for pair := range slices.Chunk(pairs, 2) {
		schema := connectapi.Int32Schema
		if _, isText := pair[1].(string); isText {
			schema = connectapi.StringSchema
		}
		builder, values[pair[0].(string)] = builder.Field(pair[0].(string), schema), pair[1]
	}
	return rec{key: text(id), value: structOf(t, builder.MustBuild(), values)}
}

// sourceOf returns the bytes of a document, when all records are written.
func (r *run) sourceOf(t *testing.T, id string) string {
	t.Helper()
	r.flush(t)
	status, source, err := realServer(t).Do("GET", "/"+r.topic+"/_source/"+id, "")
	if status != http.StatusOK {
		t.Errorf("reading document %s: %s, %v; failed: %v", id, source, err, r.host.failures())
	}
	return string(source)
}

// typeCase is a value of a column, and what the index has for it.
type typeCase struct {
	schema *connectapi.Schema
	value  any
	mapped string // the mapping of the field, if the index has it before

	source  string // in the document
	indexed string // the time at which a search finds it, if that is checked
	code    string // of the condition
}

func typeCases() map[string]typeCase {
	const (
		infiniteMicros       = int64(9223372036825200000)
		someMillis           = int64(1709626055000)
		distant, notFinite   = table.CodeDateOutOfRange, table.CodeNotFinite
		last, lastDay, first = `"9999-12-31T23:59:59.999999Z"`, `"9999-12-31"`, `"0001-01-01T00:00:00Z"`
	)
	i32, i64, str := connectapi.TypeInt32, connectapi.TypeInt64, connectapi.TypeString
	date, millis, micros := named(i32, "time.Date"), named(i64, "time.Timestamp"), named(i64, "time.MicroTimestamp")
	zoned, isoDate, clock := named(str, "time.ZonedTimestamp"), named(str, "time.IsoDate"), named(i64, "time.MicroTime")
	kafka, double, jsonText := connectapi.NewTimestamp().MustBuild(), connectapi.Float64Schema, named(str, "data.Json")
	unsigned := connectapi.NewSchema(i64).Parameter("__debezium.source.column.type", "BIGINT UNSIGNED").MustBuild()
	variable := connectapi.NewStruct("io.debezium.data.VariableScaleDecimal").
		Field("scale", connectapi.Int32Schema).Field("value", connectapi.BytesSchema).MustBuild()
	structured := connectapi.NewStruct(debeziumTime+"StructuredDate").
		Field("year", connectapi.Int32Schema).Field("month", connectapi.Int8Schema).Field("day", connectapi.Int8Schema).MustBuild()
	point := connectapi.NewStruct("io.debezium.data.geometry.Point").
		Field("x", double).Field("y", double).Field("wkb", connectapi.BytesSchema).MustBuild()
	arrayOf := func(s *connectapi.Schema) *connectapi.Schema { return connectapi.NewArray(s).MustBuild() }
	format := func(format string) string { return `{"type":"date","format":"` + format + `"}` }
	daysOf := func(year int) int32 { return int32(time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC).Unix() / 86400) }
	infinite := daysOf(-5877611) + 171 // 21 June
	const object, nanos = `{"type":"object"}`, `{"type":"date_nanos"}`

	return map[string]typeCase{
		"nan":          {schema: double, value: math.NaN(), source: `null`, code: notFinite},
		"real":         {schema: connectapi.Float32Schema, value: float32(math.Inf(-1)), source: `null`, code: notFinite},
		"nans":         {schema: arrayOf(double), value: []any{1.5, math.NaN()}, source: `[1.5,null]`, code: notFinite},
		"nan_as_text":  {schema: double, value: math.NaN(), mapped: `{"type":"keyword"}`, source: `"NaN"`},
		"point":        {schema: point, value: filled(point, 1.0, math.NaN(), []byte{1}), source: `{"x":1.0,"y":null,"wkb":"AQ=="}`},
		"numerics":     {schema: arrayOf(variable), value: []any{filled(variable, int32(1), []byte{11})}, source: `[1.1]`},
		"huge":         {schema: variable, value: filled(variable, int32(-400), []byte{1}), source: `null`, code: table.CodeTooManyDigits},
		"tiny":         {schema: variable, value: filled(variable, int32(1200), []byte{1}), source: `"0.` + strings.Repeat("0", 1199) + `1"`},
		"unsigned":     {schema: unsigned, value: int64(-1), source: `null`, code: table.CodeTooManyDigits},
		"unsigned_low": {schema: unsigned, value: int64(math.MaxInt64), source: `9223372036854775807`},
		"unsigned_all": {schema: unsigned, value: int64(-1), mapped: `{"type":"keyword"}`, source: `18446744073709551615`},
		"bits":         {schema: named(connectapi.TypeBytes, "data.Bits"), value: []byte{1, 2}, source: `"AQI="`},
		"controls":     {schema: connectapi.StringSchema, value: "\x00\b\f\\b", source: `"\u0000\u0008\u000c\\b"`},

		"midnight":  {schema: clock, value: int64(86400e6), source: `"24:00:00"`},
		"negative":  {schema: clock, value: int64(-3020399e6), source: `"-838:59:59"`},
		"iso_time":  {schema: named(str, "time.IsoTime"), value: "10:00:00Z", source: `"10:00:00Z"`},
		"zone_time": {schema: named(str, "time.ZonedTime"), value: "10:00:00Z", source: `"10:00:00Z"`},
		"duration":  {schema: named(i64, "time.MicroDuration"), value: int64(-5), source: `-5`},
		"interval":  {schema: named(str, "time.Interval"), value: "P1Y", source: `"P1Y"`},

		"infinite_date":   {schema: date, value: infinite, source: lastDay, code: distant},
		"infinite_dates":  {schema: arrayOf(date), value: []any{infinite + 1, int32(0)}, source: `["0001-01-01","1970-01-01"]`, code: distant},
		"infinite_micros": {schema: micros, value: infiniteMicros, source: last, code: distant},
		"infinite_nanos":  {schema: named(i64, "time.NanoTimestamp"), value: int64(math.MaxInt64), source: `"2261-12-31T23:59:59.999999Z"`, code: distant},
		"infinite_kafka":  {schema: kafka, value: infiniteMicros / 1000, source: `253402300799999`, code: distant},
		"infinite_zoned":  {schema: zoned, value: "-infinity", source: first, code: distant},
		"infinite_text":   {schema: zoned, value: "infinity", mapped: `{"type":"keyword"}`, source: `"infinity"`},
		"infinite_iso":    {schema: isoDate, value: "-5877611-06-21Z", source: `"9999-12-31Z"`, code: distant},
		"bc_date":         {schema: date, value: daysOf(-43), source: `-63524131200000`, indexed: "-63524131200000"},
		"bc_zoned":        {schema: zoned, value: "-0043-01-01T00:00:00Z", source: `"-0043-01-01T00:00:00Z"`, indexed: "-63524131200000"},
		"far_date":        {schema: date, value: daysOf(10000), source: `253402300800000`, indexed: "253402300800000"},
		"far_zoned":       {schema: zoned, value: "+10000-01-01T00:00:00Z", source: `253402300800000`, indexed: "253402300800000"},
		"far_iso":         {schema: isoDate, value: "+10000-01-01Z", source: `"+10000-01-01Z"`},
		"iso_as_date":     {schema: isoDate, value: "1970-01-02Z", mapped: `{"type":"date"}`, source: `"1970-01-02"`, indexed: "86400000"},
		"parts":           {schema: structured, value: filled(structured, int32(0), int8(0), int8(0)), source: `{"year":0,"month":0,"day":0}`},
		"parts_as_date":   {schema: structured, value: filled(structured, int32(1970), int8(1), int8(2)), mapped: `{"type":"date"}`, source: `"1970-01-02"`},
		"zero_as_date":    {schema: structured, value: filled(structured, int32(0), int8(0), int8(0)), mapped: `{"type":"date"}`, source: `null`, code: table.CodeInvalidDate},
		"early_for_nanos": {schema: millis, value: int64(-1), mapped: nanos, source: `"1970-01-01T00:00:00Z"`, code: distant},

		"own_format":      {schema: millis, value: someMillis, mapped: format("yyyy-MM-dd HH:mm:ss||yyyy-MM-dd||epoch_millis"), source: `1709626055000`, indexed: "1709626055000"},
		"own_format_date": {schema: date, value: int32(1), mapped: format("yyyy-MM-dd HH:mm:ss||yyyy-MM-dd||epoch_millis"), source: `"1970-01-02"`},
		"own_micros":      {schema: micros, value: someMillis*1000 + 5, mapped: format("epoch_millis"), source: `1709626055000.005`, indexed: "1709626055000"},
		"own_pattern":     {schema: zoned, value: "2024-03-05T10:07:35+02:00", mapped: format("dd.MM.yyyy||dd.MM.yyyy HH:mm:ss"), source: `"05.03.2024 08:07:35"`, indexed: "1709626055000"},
		"own_seconds":     {schema: kafka, value: someMillis + 250, mapped: format("epoch_second||epoch_millis"), source: `1709626055.25`, indexed: "1709626055250"},
		"own_iso":         {schema: kafka, value: someMillis, mapped: format("strict_date_optional_time"), source: `"2024-03-05T08:07:35Z"`},
		"own_named":       {schema: millis, value: someMillis, mapped: format("basic_date_time"), source: `"20240305T080735.000Z"`, indexed: "1709626055000"},
		"own_coarse":      {schema: millis, value: someMillis, mapped: format("strict_date"), source: `"2024-03-05"`, code: table.CodeValueRounded},
		"own_far":         {schema: date, value: daysOf(10000), mapped: format("yyyy-MM-dd"), source: lastDay, code: distant},

		"json":           {schema: jsonText, value: `{"a": 1}`, source: `"{\"a\": 1}"`},
		"json_object":    {schema: jsonText, value: "{\"a\":\n 1.0}", mapped: object, source: `{"a":1.0}`},
		"json_nested":    {schema: jsonText, value: `[{"a":1}]`, mapped: `{"type":"nested"}`, source: `[{"a":1}]`},
		"json_flattened": {schema: connectapi.StringSchema, value: `{"a":1}`, mapped: `{"type":"flattened"}`, source: `{"a":1}`},
		"json_scalars":   {schema: jsonText, value: `[1]`, mapped: object, source: `null`, code: document.CodeNotAnObject},
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestValuesOfAllTypesArriveOrGetACondition(t *testing.T) {
	es, ix, cases := realServer(t), index(t), typeCases()
	var mapped []string
	for name, c := range cases {
		if c.mapped != "" {
			mapped = append(mapped, fmt.Sprintf("%q:%s", name, c.mapped))
		}
	}
	do(t, es, "PUT", "/"+ix, `{"mappings":{"properties":{`+strings.Join(mapped, ",")+`}}}`, 200)
	r := newRun(t, ix, es.URL, nil)

	for name, c := range cases {
		r.write(t, rowWith(t, name, name, c.schema, c.value))
	}

	for name, c := range cases {
		if got, want := r.sourceOf(t, name), fmt.Sprintf("{%q:%s}", name, c.source); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		query := fmt.Sprintf(`{"range":{%q:{"gte":%q,"lte":%[2]q,"format":"epoch_millis"}}}`, name, c.indexed)
		if c.indexed != "" && countHits(t, es, ix, query) != 1 {
			t.Errorf("%s is not found at %s", name, c.indexed)
		}

		code := ""
		for _, condition := range r.Status.Conditions() {
			if condition.Subject == (connectapi.Subject{Table: ix, Column: name}) {
				code += condition.Code
			}
		}
		if code != c.code {
			t.Errorf("%s has the condition %q, want %q", name, code, c.code)
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestValuesThatTheIndexCannotHoldFailTheirRecordsByDefault(t *testing.T) {
	unsigned := connectapi.NewSchema(connectapi.TypeInt64).Parameter("__debezium.source.column.type", "BIGINT UNSIGNED").MustBuild()
	r := newRun(t, index(t), realServer(t).URL, map[string]string{table.UnfitValuesKey: "fail"})

	r.write(t, rowWith(t, "nan", "f", connectapi.Float64Schema, math.NaN()))
	r.write(t, rowWith(t, "large", "n", unsigned, int64(-1)))
	r.write(t, rowWith(t, "small", "n", unsigned, int64(1)))

	wantDocuments(t, r, `{"small":{"n":1}}`)
	if got := fmt.Sprint(r.host.failed); strings.Count(got, table.UnfitValuesKey+"=warn") != 2 {
		t.Errorf("these records have failed: %s", got)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestKeysWithValuesThatAreReplacedKeepTheirIDs(t *testing.T) {
	key := connectapi.NewStruct("key").Field("at", named(connectapi.TypeInt64, "time.MicroTimestamp")).
		Field("f", connectapi.Float64Schema).MustBuild()
	row := structOf(t, key, map[string]any{"at": int64(9223372036825200000), "f": math.Inf(1)})
	r := newRun(t, index(t), realServer(t).URL, nil)

	r.write(t, rec{key: row, value: row})

	wantDocuments(t, r, `{"9223372036825200|+Inf":{"at":"9999-12-31T23:59:59.999999Z","f":null}}`)
}

//tier:long It runs a hand-written connector with real servers.
func TestAJSONColumnIsSearchableByItsMembers(t *testing.T) {
	const value = `{"colour":"red","size":{"w":3},"n":12345678901234567890,"f":1.0}`
	es, schema := realServer(t), named(connectapi.TypeString, "data.Json")

	for _, chosen := range []string{"object", "flattened"} {
		r := newRun(t, index(t), es.URL, map[string]string{config.FieldTypesKey: "doc:" + chosen})

		r.write(t, rowWith(t, "a", "doc", schema, value), rowWith(t, "a", "doc", schema, placeholder))

		want := `{"doc":` + strings.Replace(value, "890,", "890.0,", 1) + `}`
		if got := r.sourceOf(t, "a"); got != want || countHits(t, es, r.topic, `{"match":{"doc.colour":"red"}}`) != 1 {
			t.Errorf("%s: the document is %s, and is not found", chosen, got)
		}
		r.checkNoWarning(t)
	}
}

// TestAPointIsFoundByDistance holds case C092.
//
//tier:long It runs a hand-written connector with real servers.
func TestAPointIsFoundByDistance(t *testing.T) {
	tier.In(t, tier.Full)
	schema := connectapi.NewStruct("io.debezium.data.geometry.Point").
		Field("x", connectapi.Float64Schema).Field("y", connectapi.Float64Schema).
		Field("wkb", connectapi.OptionalBytesSchema).Field("srid", connectapi.OptionalInt32Schema).MustBuild()
	shape, _ := hex.DecodeString("01010000000000000000605e403333333333333f40")
	es := realServer(t)
	r := newRun(t, index(t), es.URL, map[string]string{config.FieldTypesKey: "p:geo_point"})

	r.write(t, rowWith(t, "a", "p", schema, filled(schema, 121.5, 31.2, shape, int32(4326))))
	near := r.sourceOf(t, "a")
	r.checkNoWarning(t)
	r.write(t, rowWith(t, "meters", "p", schema, filled(schema, 121.5, 31.2, shape, int32(3857))))

	if hits := countHits(t, es, r.topic, `{"geo_distance":{"distance":"1km","p":{"lat":31.2,"lon":121.5}}}`); hits != 1 {
		t.Errorf("%d documents are found, and the one that should be is %s", hits, near)
	}
	if got := r.sourceOf(t, "meters"); got != `{"p":null}` {
		t.Errorf("a point that is not in degrees is stored as %s", got)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestFieldsWhoseNamesAreRefusedGetOthers(t *testing.T) {
	es, one := realServer(t), int32(1)
	var reserved []any
	var renamed []string
	for name := range strings.FieldsSeq("_index _source _routing _version _seq_no _ignored _field_names _nested_path _doc_count _tier") {
		reserved, renamed = append(reserved, name, one), append(renamed, `"`+name+`_":1`)
	}

	for name, c := range map[string]struct {
		records []rec
		field   string
		want    string
	}{
		"id":        {[]rec{rowWithAll(t, "a", "_id", "a", "_id_", one, "_type", one)}, "_id", `{"_id__":"a","_id_":1,"_type":1}`},
		"reserved":  {[]rec{rowWithAll(t, "a", reserved...)}, "_source", "{" + strings.Join(renamed, ",") + "}"},
		"dots":      {[]rec{rowWithAll(t, "a", "price", one, "price.net", one, "a.b", one)}, "price.net", `{"price":1,"price_net":1,"a.b":1}`},
		"dot first": {[]rec{rowWithAll(t, "a", "p.n", one), rowWithAll(t, "a", "p.n", one, "p", one)}, "p", `{"p.n":1,"p_":1}`},
		"dot alone": {[]rec{rowWithAll(t, "a", "p", one), rowWithAll(t, "a", "p.n", one)}, "p.n", `{"p_n":1}`},
		"no schema": {[]rec{lacking("a", `{"_id" : "a","p":1,"p.n":{"_id":1}}`, "")}, "_id", `{"_id_":"a","p":1,"p_n":{"_id":1}}`},
		"left out":  {[]rec{lacking("a", `{"_id":1}`, ""), lacking("a", `{"_id":null}`, `["_id"]`)}, "_id", `{"_id_":1}`},
	} {
		r := newRun(t, index(t), es.URL, nil)

		r.write(t, c.records...)

		if got := r.sourceOf(t, "a"); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
		r.expectCondition(t, conditions.FieldRenamed, connectapi.Subject{Table: r.topic, Column: c.field})
	}
}

func TestDottedNamesThatTheIndexTakesAreKept(t *testing.T) {
	row := rowWithAll(t, "a", "price", int32(1), "price.net", int32(2)).value

	for _, m := range []mapping.Mapping{{"dynamic": "false"}, {"subobjects": false}} {
		got, err := document.NewEncoder(row.Schema(), document.Options{}, document.Target{Mapping: m}).Encode(nil, row)

		if string(got) != `{"price":1,"price.net":2}` {
			t.Errorf("%v: got %s, %v", m, got, err)
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestAWideTableRaisesTheLimitOfFields(t *testing.T) {
	tier.In(t, tier.Full)
	var pairs []any
	for i := range 520 {
		pairs = append(pairs, fmt.Sprint("q", i), "a")
	}
	r := newRun(t, index(t), realServer(t).URL, nil)

	r.write(t, rowWithAll(t, "a", pairs...))

	contains(t, r.sourceOf(t, "a"), `"q519":"a"`)
}

//tier:long It runs a hand-written connector with real servers.
func TestALimitOfFieldsThatStaysIsNamed(t *testing.T) {
	es, ix := realServer(t), index(t)
	do(t, es, "PUT", "/"+ix, `{"settings":{"`+cluster.FieldLimitSetting+`":1}}`, 200)
	target, _ := url.Parse(es.URL)
	withoutManage := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/_settings") {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
	}))
	defer withoutManage.Close()
	r := newRun(t, ix, withoutManage.URL, nil)

	r.write(t, rowWithAll(t, "a", "text", "a"), lacking("b", `{"a":1,"b":1}`, ""))
	r.flush(t)

	for offset := range int64(2) {
		contains(t, fmt.Sprint(r.host.failures()[offset]), "raise the setting "+cluster.FieldLimitSetting)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestLongKeysGetAHashAsTheirID(t *testing.T) {
	long := strings.Repeat("x", 511) + "é"
	r := newRun(t, index(t), realServer(t).URL, map[string]string{"behavior.on.null.values": "DELETE"})

	r.write(t, lacking(long, `{"n":1}`, ""), lacking(long+"2", `{"n":2}`, ""), lacking(long, `{"n":3}`, ""), rec{key: text(long + "2")})

	wantDocuments(t, r, fmt.Sprintf(`{"sha256:%x":{"n":3}}`, sha256.Sum256([]byte(long))))
}
