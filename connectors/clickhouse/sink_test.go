package clickhouse

import (
	"math"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/sinktest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestValidationNamesTheWrongSetting(t *testing.T) {
	standIn := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != testenv.ClickHousePassword {
			http.Error(w, "Code: 516. DB::Exception: Authentication failed", http.StatusForbidden)
			return
		}
		_, _ = w.Write([]byte("22.8.1.1\n"))
	}))
	defer standIn.Close()
	address, _ := url.Parse(standIn.URL)
	definition, err := Sink.Definition()
	must(t, err)

	for setting, want := range map[string]string{
		"exactlyOnce=false":       "",
		"exactlyOnce=true":        "exactlyOnce",
		"enableDbTopicSplit=true": "enableDbTopicSplit",
		"topic2TableMap=a=b,c":    "topic2TableMap",
		"clickhouseSettings=a":    "clickhouseSettings",
		"password=not-to-be-seen": "password",
		"ssl=true":                "ssl",
		"hostname=http://a":       "hostname",
		"debeziumCDCEnabled=true": "hostname", // the release is too old
	} {
		findings, err := definition.Validate(t.Context(), configFor(&testenv.ClickHouse{}, "port="+address.Port(), setting))
		must(t, err)

		var keys []string
		for _, f := range findings {
			if keys = append(keys, f.Key); strings.Contains(strings.Join(f.Errors, " "), "not-to-be-seen") {
				t.Errorf("the password is in %q", f.Errors)
			}
		}
		if strings.Join(keys, " ") != want {
			t.Errorf("%s: got %+v, want a finding at %q", setting, findings, want)
		}
	}
}

func TestValuesGoIntoTheColumnsOfUsers(t *testing.T) {
	tier.In(t, tier.Oracle)
	s := testenv.SharedClickHouse(t)
	s.MustQuery(t, `CREATE TABLE default.typed (id UInt8, at DateTime('Asia/Tokyo'), millis DateTime64(3, 'UTC'), day Date,
		price Decimal(6, 2), tags Array(String), point Tuple(x Int32), raw String, ratio Float64, flag UInt8,
		level LowCardinality(String) DEFAULT 'info', doubled UInt16 MATERIALIZED id * 2) ENGINE = MergeTree ORDER BY id`)
	schema := connectapi.NewStruct("row").
		Field("id", connectapi.Int32Schema).
		Field("at", connectapi.NewTimestamp().MustBuild()).
		Field("millis", connectapi.Int64Schema).
		Field("day", connectapi.NewDate().MustBuild()).
		Field("price", connectapi.NewDecimal(3).MustBuild()).
		Field("tags", connectapi.NewArray(connectapi.StringSchema).MustBuild()).
		Field("point", connectapi.NewStruct("point").Field("x", connectapi.Int32Schema).MustBuild()).
		Field("raw", connectapi.BytesSchema).
		Field("ratio", connectapi.Float64Schema).
		Field("flag", connectapi.BooleanSchema).
		Field("level", connectapi.OptionalStringSchema).
		Field("surplus", connectapi.Int32Schema).MustBuild()
	row := func(field string, value any) record {
		values := map[string]any{
			"id": int32(1), "at": int64(1_700_000_000_000), "millis": int64(1_700_000_000_123), "day": int32(19_000),
			"price": connectapi.Decimal{Unscaled: big.NewInt(-12_500), Scale: 3}, "tags": []any{"a"}, "point": map[string]any{"x": int32(4)},
			"raw": []byte("\xff\x00\"\\"), "ratio": math.Inf(-1), "flag": true, "surplus": int32(0),
		}
		values[field] = value
		return record{Value: sinktest.Struct(t, schema, values)}
	}
	k := startTask(t, "events", configFor(s, "topic2TableMap=events=typed"))

	k.Write(
		row("id", int32(255)),
		row("id", int32(256)),
		row("day", int32(-1)),
		row("price", connectapi.Decimal{Unscaled: big.NewInt(1), Scale: 3}),
		row("price", connectapi.Decimal{Unscaled: big.NewInt(10_000_000), Scale: 3}),
		record{Value: sinktest.JSON(`{"id": 2, "tags": "no array"}`)},
		record{Value: connectapi.NewValue(connectapi.StringSchema, []byte("no fields"))},
		record{Key: sinktest.JSON("1")})

	expectRows(t, s, "SELECT * FROM default.typed", "at=2023-11-15 07:13:20 day=2022-01-08 flag=1 id=255 level=info "+
		"millis=2023-11-14 22:13:20.123 point=(4) price=-12.5 ratio=-inf raw=\xff\x00\"\\ tags=['a']")
	k.Expect(k.Sent, 1, 2, 3, 4, 5, 6)
	k.AwaitCondition(table.CodeFieldIgnored, "typed")
}

var idKey = connectapi.NewStruct("t.Key").Field("id", connectapi.Int32Schema).MustBuild()

// change returns a flattened event with one column beside its key.
func change(t *testing.T, id int32, schema *connectapi.Schema, v any) record {
	row := connectapi.NewStruct("t.Value").Field("id", connectapi.Int32Schema).Field("v", schema).MustBuild()
	return record{Key: sinktest.Struct(t, idKey, map[string]any{"id": id}), Value: sinktest.Struct(t, row, map[string]any{"id": id, "v": v})}
}

func TestChangesGoIntoTheReplacingMergeTreeOfAUserAndWidenIt(t *testing.T) {
	tier.In(t, tier.Oracle)
	s := testenv.SharedClickHouse(t)
	s.MustQuery(t, "CREATE TABLE default.own (id Int32, v Nullable(Int16), ver UInt64, is_deleted UInt8) "+
		"ENGINE = ReplacingMergeTree(ver, is_deleted) ORDER BY id")
	s.MustQuery(t, "INSERT INTO default.own VALUES (1, 1, 9000000000, 0), (2, 2, 9000000000, 0)")
	k := startTask(t, "own", configFor(s, copiesChanges...))

	k.Write(change(t, 1, connectapi.Int64Schema, int64(1<<40)), record{Key: sinktest.Struct(t, idKey, map[string]any{"id": int32(2)})})

	expectRows(t, s, "SELECT id, v FROM default.own FINAL", "id=1 v=1099511627776")
}

func TestDistantDatesBecomeTheNearestWithACondition(t *testing.T) {
	tier.In(t, tier.Oracle)
	s := testenv.SharedClickHouse(t)
	k := startTask(t, "distant", configFor(s, append([]string{table.UnfitValuesKey + "=warn"}, copiesChanges...)...))
	date := connectapi.NewDate().MustBuild()

	k.Write(change(t, 1, date, int32(-700_000)), change(t, 2, date, int32(2_900_000)))

	expectRows(t, s, "SELECT v FROM default.distant FINAL ORDER BY id", "v=1900-01-01", "v=2299-12-31")
	k.AwaitCondition(table.CodeDateOutOfRange, "column v")
}

func TestRecordsWaitForTheirTableAndForTheRightPassword(t *testing.T) {
	tier.In(t, tier.Oracle)
	s := testenv.SharedClickHouse(t)

	for setting, want := range map[string]string{"auto.create=false": "auto.create=true", "password=wrong": "check username and password"} {
		k := startTask(t, "absent", configFor(s, setting))

		k.Write(record{Value: sinktest.JSON(`{"id":1}`)})

		k.AwaitCondition(table.CodeTableSuspended, want)
		k.Expect(0)
	}
}

func TestSinkWaitsForItsServerAndReportsOneThatIsEmpty(t *testing.T) {
	tier.In(t, tier.Chaos)
	s, err := testenv.StartClickHouse()
	must(t, err)
	defer func() { s.Stop() }()
	k := startTask(t, "outage", configFor(s, copiesChanges...))
	k.Write(change(t, 1, connectapi.StringSchema, "before"))

	s.Stop()
	k.WriteAfterWait("reaching ClickHouse", func() { must(t, s.Start()) }, change(t, 2, connectapi.StringSchema, "during"))

	expectRows(t, s, "SELECT v FROM default.outage FINAL ORDER BY id", "v=before", "v=during")

	s.Stop()
	must(t, s.RemoveData())
	must(t, s.Start())
	k.Write(change(t, 3, connectapi.OptionalStringSchema, "after"))

	k.AwaitCondition(table.CodeTargetLost, "outage")
	expectRows(t, s, "SELECT v FROM default.outage FINAL", "v=after")
}
