package elasticsearch

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// rowWith returns a record whose value has one field.
func rowWith(t *testing.T, id, field string, schema *connectapi.Schema, value any) rec {
	t.Helper()
	row := connectapi.NewStruct("row").Field(field, schema).MustBuild()
	return rec{key: text(id), value: structOf(t, row, map[string]any{field: value})}
}

// rowOf returns the fields of a row that has only the field f.
func rowOf(t *testing.T, field *connectapi.Schema) []mapping.Field {
	return encoderOf(settingsOf(t, nil), connectapi.NewStruct("row").Field("f", field).MustBuild()).Fields
}

func countHits(t *testing.T, es *testenv.Elasticsearch, index, query string) int {
	t.Helper()
	do(t, es, "POST", "/"+index+"/_refresh", "", 200)
	return int(do(t, es, "POST", "/"+index+"/_count", `{"query":`+query+`}`, 200)["count"].(float64))
}

//tier:long It runs a hand-written connector with real servers.
func TestChangedTypeFailsTheRecordAndItsRemedyWorks(t *testing.T) {
	tier.In(t, tier.Full)
	es := realServer(t)
	cases := []struct {
		name, field string
		schema      *connectapi.Schema
		value       any
		term        string
	}{
		{"Decimal", "qty", connectapi.NewDecimal(3).MustBuild(), connectapi.Decimal{Unscaled: big.NewInt(2750), Scale: 3}, "2.75"},
		{"INT64", "item.qty", connectapi.Int64Schema, int64(1 << 40), "1099511627776"},
		{"STRING", "qty", connectapi.StringSchema, "many", `"many"`},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			ix := index(t)
			load := func(settings map[string]string) map[int64]error {
				r := newRun(t, ix, es.URL, settings)
				r.write(t, rowWith(t, "old", c.field, connectapi.Int32Schema, int32(2)), rowWith(t, "new", c.field, c.schema, c.value))
				r.flush(t)
				return r.host.failures()
			}

			failed := load(map[string]string{config.OnMalformedKey: "IGNORE", config.DropInvalidKey: "true"})
			if len(failed) != 1 || failed[1] == nil || len(documents(t, es, ix)) != 1 {
				t.Fatalf("only the second record should fail: %v", failed)
			}
			contains(t, failed[1].Error(), "field "+c.field+" is "+c.name+" in the record, but integer in the index", "rebuilt")

			entry := regexp.MustCompile(`Add (\S+) to the connector's key field.types`).FindStringSubmatch(failed[1].Error())[1]
			do(t, es, "DELETE", "/"+ix, "", 200)
			failed = load(map[string]string{config.FieldTypesKey: entry})

			if len(failed) > 0 {
				t.Fatalf("failed with %s: %v", entry, failed)
			}
			for _, term := range []string{"2", c.term} {
				if n := countHits(t, es, ix, fmt.Sprintf(`{"term":{%q:%s}}`, c.field, term)); n != 1 {
					t.Errorf("%s is found %d times", term, n)
				}
			}
		})
	}
}

func TestWhichMappingsHoldWhichTypes(t *testing.T) {
	decimal := connectapi.NewDecimal(2).MustBuild()
	object := connectapi.NewStruct("o").Field("n", connectapi.Int64Schema).MustBuild()
	cases := []struct {
		field  mapping.Mapping
		schema *connectapi.Schema
		remedy string // the type for both; empty if the schema fits
	}{
		{mapping.Mapping{"type": "long"}, connectapi.Int32Schema, ""},
		{mapping.Mapping{"type": "double"}, connectapi.Int32Schema, ""},
		{mapping.Mapping{"type": "text"}, decimal, ""},
		{mapping.Mapping{"type": "date"}, connectapi.StringSchema, ""},
		{mapping.Mapping{"type": "scaled_float"}, decimal, ""},
		{mapping.Mapping{"type": "geo_point"}, object, ""},
		{mapping.Mapping{"type": "object", "enabled": false}, decimal, ""},
		{mapping.Mapping{"type": "short"}, connectapi.Int32Schema, "integer"},
		{mapping.Mapping{"type": "float"}, connectapi.Float64Schema, "double"},
		{mapping.Mapping{"type": "long"}, decimal, "double"},
		{mapping.Mapping{"type": "double"}, connectapi.Int64Schema, "double"},
		{mapping.Mapping{"type": "integer"}, connectapi.NewDate().MustBuild(), "keyword"},
		{mapping.Mapping{"type": "text"}, object, mapping.TypeNone},
		{mapping.Mapping{"properties": mapping.Mapping{"n": mapping.Mapping{"type": "integer"}}}, object, "long"},
	}
	for _, c := range cases {
		fields := rowOf(t, c.schema)

		remedy := ""
		for _, m := range mapping.FindMismatches(fields, "index", mapping.Mapping{"f": c.field}, nil) {
			remedy += m.CommonType()
		}

		if remedy != c.remedy {
			t.Errorf("%s in %v: the remedy is %q, want %q", c.schema, c.field, remedy, c.remedy)
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestFieldsOfATemplateComeFirst(t *testing.T) {
	es, ix := realServer(t), index(t)
	do(t, es, "PUT", "/_index_template/"+ix,
		`{"index_patterns":["`+ix+`"],"template":{"mappings":{"properties":{"address":{"type":"ip"}}}}}`, 200)
	r := newRun(t, ix, es.URL, nil)

	r.write(t, rowWith(t, "a", "address", connectapi.StringSchema, "10.0.0.1"))
	r.flush(t)

	if countHits(t, es, ix, `{"term":{"address":"10.0.0.0/8"}}`) != 1 {
		t.Errorf("the mapping is %v", fieldTypes(t, es, ix))
	}
}

func TestWhichChangesOfAColumnKeepItsField(t *testing.T) {
	named := func(typ connectapi.Type, name string) *connectapi.Schema {
		return connectapi.NewSchema(typ).Name(name).MustBuild()
	}
	const strings, dates = "string enum time ", "date datetime zoned millis "
	types := map[string]struct {
		schema *connectapi.Schema
		holds  string // the types that a field of this one takes
	}{
		"int8":     {connectapi.Int8Schema, "int8 "},
		"int16":    {connectapi.Int16Schema, "int8 int16 "},
		"int32":    {connectapi.Int32Schema, "int8 int16 int32 "},
		"int64":    {connectapi.Int64Schema, "int8 int16 int32 int64 whole "},
		"float32":  {connectapi.Float32Schema, "int8 int16 float32 "},
		"float64":  {connectapi.Float64Schema, "int8 int16 int32 float32 float64 whole decimal "},
		"whole":    {connectapi.NewDecimal(0).MustBuild(), "int8 int16 int32 float32 float64 whole decimal "},
		"decimal":  {connectapi.NewDecimal(2).MustBuild(), "int8 int16 int32 float32 float64 whole decimal "},
		"boolean":  {connectapi.BooleanSchema, "boolean "},
		"bytes":    {connectapi.BytesSchema, "bytes "},
		"string":   {connectapi.StringSchema, strings},
		"enum":     {named(connectapi.TypeString, "io.debezium.data.Enum"), strings},
		"time":     {named(connectapi.TypeInt64, debeziumTime+"MicroTime"), strings},
		"date":     {named(connectapi.TypeInt32, debeziumTime+"Date"), dates},
		"datetime": {named(connectapi.TypeInt64, debeziumTime+"Timestamp"), dates},
		"zoned":    {named(connectapi.TypeString, debeziumTime+"ZonedTimestamp"), dates},
		"millis":   {named(connectapi.TypeInt64, connectapi.TimestampName), dates},
		"struct":   {connectapi.NewStruct("o").Field("n", connectapi.Int64Schema).MustBuild(), "struct "},
	}

	for from, before := range types {
		for to, after := range types {
			mismatches := mapping.FindMismatches(rowOf(t, after.schema), "index", mapping.OfFields(rowOf(t, before.schema)), nil)

			if isHeld := regexp.MustCompile(`\b` + to + ` `).MatchString(before.holds); isHeld != (len(mismatches) == 0) {
				t.Errorf("from %s to %s: %d mismatches", from, to, len(mismatches))
			}
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestReloadFromASnapshotGivesAFieldItsNewType(t *testing.T) {
	es, ix := realServer(t), index(t)
	datetime := connectapi.NewSchema(connectapi.TypeInt64).Name(debeziumTime + "Timestamp").MustBuild()
	changed := rowWith(t, "new", "at", connectapi.Int64Schema, int64(20260131100000))
	sink := newRun(t, ix, es.URL, map[string]string{"name": "search"})

	sink.write(t, rowWith(t, "old", "at", datetime, int64(0)), changed)
	sink.flush(t)

	contains(t, fmt.Sprint(sink.host.failures()[1]), "field at is INT64 in the record, but date in the index",
		"`penstock connector reload search --from-snapshot auto`")

	reload := reloadConfig(es.URL, ix, "types")
	reload[connectapi.RebuildSourceKey] = "source"
	loader := newRun(t, ix, es.URL, reload)
	loader.write(t, changed)
	loader.flush(t)
	mustFinishReload(t, reload)

	types := fieldTypes(t, es, ix+loader.env.Set.ReloadSuffix())
	if mapping.TypeOf(mapping.FindField(types, "at")) != "long" || len(documents(t, es, ix)) != 1 {
		t.Errorf("the index has the types %v; failed: %v", types, loader.host.failures())
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestTimestampsOfFourDigitsAreNoYears(t *testing.T) {
	es, ix := realServer(t), index(t)
	timestamp := connectapi.NewTimestamp().MustBuild()
	key := connectapi.NewStruct("key").Field("at", timestamp).MustBuild()
	values := []int64{-10000, -9999, -1000, -999, 0, 999, 1000, 9999, 10000, 20260131}
	sink := newRun(t, ix, es.URL, nil)

	for _, millis := range values {
		row := rowWith(t, "", "at", timestamp, millis)
		row.key = structOf(t, key, map[string]any{"at": millis})
		sink.write(t, row)
	}
	sink.flush(t)

	docs := documents(t, es, ix)
	for _, millis := range values {
		query := fmt.Sprintf(`{"range":{"at":{"gte":"%d","lte":"%[1]d","format":"epoch_millis"}}}`, millis)
		if countHits(t, es, ix, query) != 1 || docs[fmt.Sprint(millis)] == nil {
			t.Errorf("%d is not found by its time or its id: %v", millis, docs)
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestTaskThatHasStoodStillSendsNothing(t *testing.T) {
	es, ix := realServer(t), index(t)
	sink := newRun(t, ix, es.URL, map[string]string{"linger.ms": "60000"})
	sink.write(t, rowWith(t, "a", "body", connectapi.StringSchema, "outdated"))

	sink.sender.LastPulse.Add(-time.Hour.Milliseconds())
	_, err := sink.Commit(t.Context(), true)

	if docs := documents(t, es, ix); err == nil || !strings.Contains(err.Error(), "has stood still") || len(docs) > 0 {
		t.Errorf("the commit returns %v, and the index has %v", err, docs)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestFractionsInAGuessedIntegerAreWarnedOfAlthoughSchemasAreIgnored(t *testing.T) {
	for _, isMappedBefore := range []bool{true, false} {
		sink := newRun(t, index(t), realServer(t).URL, map[string]string{"schema.ignore": "true"})
		sink.write(t, rowWith(t, "a", "price", connectapi.Int32Schema, int32(1)))
		if isMappedBefore {
			sink.flush(t)
		}
		sink.checkNoWarning(t)

		sink.write(t, rowWith(t, "b", "price", connectapi.Float64Schema, 1.75))
		sink.flush(t)

		sink.awaitWarning(t, "Add price:double to field.types")
		sink.expectDataLoss(t, table.CodeValueRounded, connectapi.Subject{Table: sink.topic, Column: "price"}, connectapi.ActionRebuild)
	}
}
