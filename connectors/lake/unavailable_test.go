package lake

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const placeholder = "__debezium_unavailable_value"

var article = connectapi.NewStruct("shop.articles.Value").
	Field("id", connectapi.Int64Schema).
	Field("body", connectapi.StringSchema).
	Field("size", connectapi.Int64Schema).
	Field("note", connectapi.OptionalStringSchema).
	Optional().MustBuild()

// lacksSize has the header with which a source says that it has left out the field size.
var lacksSize = []connectapi.Header{
	{Name: "__penstock.unavailable", Value: connectapi.NewValue(connectapi.StringSchema, []byte(`["size"]`))},
}

func articles() []rec {
	return []rec{
		{topic: "t", offset: 0, schema: article, value: structOf(article, int64(1), "long", int64(7), nil)},
		{topic: "t", offset: 1, schema: article, value: structOf(article, int64(2), placeholder, int64(0), "a"), headers: lacksSize},
		{topic: "t", offset: 2, schema: article, value: structOf(article, int64(3), "see "+placeholder, int64(8), nil)},
		{topic: "t", offset: 3, schema: article, value: structOf(article, int64(4), placeholder, int64(9), nil)},
	}
}

func TestLeftOutValuesBecomeNullsAndAreListedOnce(t *testing.T) {
	for format, compatibility := range map[string]string{"parquet": "BACKWARD", "json": "NONE"} {
		dir := t.TempDir()
		for _, count := range []int{3, 4} { // the second task gets the first records again
			h := newHarness(t, "location", dir, "format.class", format, "schema.compatibility", compatibility)
			h.write(articles()[:count]...)
			h.commit(true)
			h.wantFailures()
		}

		wantRows(t, dir, "SELECT id, body, size, note, array_to_string(__unavailable, ',') "+
			"FROM read_"+format+"('DIR/t/*/*."+format+"', union_by_name=true)",
			"1|long|7|NULL|NULL", "2|NULL|NULL|a|body,size", "3|see "+placeholder+"|8|NULL|NULL", "4|NULL|9|NULL|body")
	}
}

func TestLeftOutValuesOfEnvelopesAndJSONAreListed(t *testing.T) {
	origin := connectapi.NewStruct("Source").Field("db", connectapi.StringSchema).MustBuild()
	event := connectapi.NewStruct("shop.articles.Envelope").
		Field("before", article).Field("after", article).Field("source", origin).Field("op", connectapi.StringSchema).MustBuild()
	update := structOf(event, nil, structOf(article, int64(1), "gone", int64(0), "a"), structOf(origin, "shop"), "u")
	dir := t.TempDir()
	h := newHarness(t, "location", dir, "unavailable.value.placeholder", "gone")

	h.write(
		rec{topic: "t", offset: 0, schema: event, value: update, headers: lacksSize},
		rec{topic: "t", offset: 1, value: `{"after": {"id": 2, "body": "gone", "size": 0}, "source": {"db": "gone"}, "op": "u"}`, headers: lacksSize},
		rec{topic: "flat", value: `{"id":3,"body":"long","tags":["a"]}`},
		rec{topic: "flat", offset: 1, value: `{"id":4,"body":"short","tags":["gone"]}`},
	)
	h.commit(true)

	const list = "array_to_string(__unavailable, ',')"
	wantRows(t, dir, "SELECT after.id, after.body, after.size, source.db, "+list+" FROM read_parquet('DIR/t/*/*', union_by_name=true)",
		"1|NULL|NULL|shop|body,size", "2|NULL|NULL|gone|body,size")
	wantRows(t, dir, "SELECT id, body, tags[1], "+list+" FROM read_parquet('DIR/flat/*/*', union_by_name=true)",
		"3|long|a|NULL", "4|short|NULL|tags")
}
