package topicreader

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/connect-api/table"
)

const (
	firstKey    = `{"id":1}`
	placeholder = `"` + table.DefaultPlaceholder + `"`
)

// eventOf returns an envelope of a connector, without a schema and a position.
func eventOf(connector, op, before, after string) string {
	return fmt.Sprintf(`{"before":%s,"after":%s,"op":%q,"source":{"connector":%q,"db":"shop","table":"orders","ts_ms":1}}`,
		before, after, op, connector)
}

// withSchema gives a schema to the result of eventOf. Its rows have an id and some other fields.
func withSchema(fields, envelope string) string {
	row := `"type":"struct","optional":true,"fields":[{"field":"id","type":"int64"},` + fields + `]`
	return `{"schema":{"type":"struct","fields":[{"field":"before",` + row + `},{"field":"after",` + row + `},
		{"field":"op","type":"string"},{"field":"source","type":"struct","fields":[{"field":"connector","type":"string"},
		{"field":"db","type":"string"},{"field":"table","type":"string"},{"field":"ts_ms","type":"int64"}]}]},"payload":` + envelope + `}`
}

func TestLongIntegersBesideFractionsKeepTheirDigits(t *testing.T) {
	const long, short, fraction = `{"v":9007199254740993}`, `{"v":2}`, `{"v":1.5}`
	for name, syncs := range map[string][][]string{
		"integer first":  {{long, short}, {fraction}},
		"fraction first": {{fraction, short}, {long}},
		"together":       {{long, fraction, short}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1, "")

			for _, values := range syncs {
				w.put(0, "", values...)
				w.catchUp()
			}

			w.expect("v:1.5", "v:2", "v_int64:9007199254740993")
			w.expectStatus("are in the column v_int64")
		})
	}
}

func TestOnlyAFractionThatLosesDigitsPausesItsTable(t *testing.T) {
	w := newWorld(t, 1, "")
	w.put(0, "", `{"v":0.10000000000000001}`, `{"v":0.30000000000000004}`, `{"v":-1.50000000000000000000E3}`, `{"v":0e0}`)
	w.catchUp()
	w.expectCondition(table.CodeValueRounded, false)

	w.put(0, "", `{"v":1234567890.123456789012}`)
	w.catchUp()

	w.expectStatus("resume the table")
	w.expectCondition(table.CodeValueRounded, false)
	w.catchUp(resume)
	w.expectCondition(table.CodeValueRounded, true)
}

func TestAFieldWithoutANameGetsAColumn(t *testing.T) {
	w := newWorld(t, 1, "")

	w.put(0, "", `{"":1,"n":2}`)

	w.expect("n:2")
	if row := w.replicaOf("a").rows[0]; row["_"] != "1" {
		t.Errorf("the row is %v", row)
	}
}

func TestEventsOfMongoDBBecomeDocuments(t *testing.T) {
	w := newWorld(t, 1, "")
	put := func(id, op, document string) {
		after := "null"
		if document != "" {
			after = fmt.Sprintf("%q", document)
		}
		w.put(0, fmt.Sprintf(`{"id":%q}`, id), fmt.Sprintf(`{"before":null,"after":%s,"op":%q,`+
			`"source":{"connector":"mongodb","db":"shop","collection":"t","ts_ms":1}}`, after, op))
	}

	put("1", "c", `{"_id": 1, "v": "old"}`)
	put("2", "c", `{"_id": 2}`)
	put("3", "c", `{"_id": 3}`)
	put(`"1"`, "r", `{"NaN": NaN}`)
	put(`{"$oid": "5f0000000000000000000001"}`, "c", `{}`)
	put("1.0", "u", `{"_id": 1, "v": "new"}`)
	put("2", "u", "")
	put("2", "d", "")
	w.put(0, `{"id":"2"}`, "")
	w.put(0, `{"id":"3"}`, "")
	w.catchUp()

	const want = `shop.t 8 [map[_id:"1" document:{"NaN":{"$numberDouble":"NaN"}}] map[_id:5f0000000000000000000001 document:{}] ` +
		`map[_id:1 document:{"_id":1,"v":"new"}]]`
	w.expectStatus("capture.mode")
	if r := w.replicaOf("a"); fmt.Sprint(w.streams[0].Name, r.changes, r.rows) != want {
		t.Errorf("table %s has %v", w.streams[0].Name, r)
	}
}

func TestADocumentWithAHiddenFieldPausesItsTable(t *testing.T) {
	w := newWorld(t, 1, `[{"match":"*","mask":{"email":"hash"}}]`)

	for _, document := range []string{`{"_id":1}`, `{"_id":2,"Email":"a"}`} {
		w.put(0, "", fmt.Sprintf(`{"op":"c","after":%q,"source":{"connector":"mongodb","db":"shop","collection":"c","ts_ms":1}}`, document))
	}

	w.expect(`document:{"_id":1}`)
	w.expectStatus("its document has the field email")
}

func TestADeleteByAFillerPausesItsTable(t *testing.T) {
	w := newWorld(t, 1, `[{"match":"*","key":["email"]}]`)
	w.put(0, `{"id":2}`, eventOf("postgresql", "c", "null", `{"id":2,"email":""}`))
	w.put(0, firstKey, eventOf("postgresql", "c", "null", `{"id":1,"email":"a"}`),
		eventOf("postgresql", "d", `{"id":1,"email":""}`, "null"), "")
	w.put(0, `{"id":3}`, eventOf("postgresql", "c", "null", `{"id":3,"email":"c"}`))

	w.expect("email: id:2", "email:a id:1")
	w.expectStatus("REPLICA IDENTITY FULL")

	w.catchUp(resume)
	w.expect("email: id:2", "email:a id:1", "email:c id:3")
	w.expectCondition("old-row-partial", true)

	w.own.Rules = ""
	w.restart()
	w.expect("email: id:2", "email:c id:3")
}

func TestOnlyAWholeOldRowIsDeletedByTheKeyOfARule(t *testing.T) {
	const fields = `{"field":"tenant","type":"int64","default":7},{"field":"note","type":"string"}`
	const whole, filled = `{"id":1,"tenant":7,"note":"a"}`, `{"id":1,"tenant":7,"note":""}`
	remove := func(before string) string { return eventOf("postgresql", "d", before, "null") }
	for name, c := range map[string]struct {
		events   []string
		isPaused bool
	}{
		"whole":                    {[]string{remove(whole)}, false},
		"whole, with a schema":     {[]string{withSchema(fields, remove(whole))}, false},
		"a default":                {[]string{remove(filled)}, true},
		"a default, with a schema": {[]string{withSchema(fields, remove(filled))}, true},
		"after a whole update":     {[]string{eventOf("postgresql", "u", whole, filled), remove(filled)}, false},
		"after a partial update":   {[]string{eventOf("postgresql", "u", "null", whole), remove(whole)}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1, `[{"match":"*","key":["tenant","id"]}]`)
			w.put(0, firstKey, eventOf("postgresql", "c", "null", whole))

			w.put(0, firstKey, c.events...)

			if c.isPaused {
				w.expect("id:1 note:a tenant:7")
				w.expectStatus("seems to have only the primary key")
			} else {
				w.expect()
			}
		})
	}
}

func TestValuesThatDebeziumMayHaveDamagedPauseTheirTable(t *testing.T) {
	const vector = `{"field":"v","type":"array","optional":true,"items":{"type":"double"}}`
	const nanos = `{"field":"v","type":"int64","name":"io.debezium.time.NanoTimestamp"}`
	const null = `{"id":1,"v":null}`
	insert := func(connector, v string) string { return eventOf(connector, "c", "null", `{"id":1,"v":`+v+`}`) }
	for name, c := range map[string]struct{ harmless, damaged, advice, code string }{
		"a vector": {
			withSchema(vector, eventOf("postgresql", "u", null, null)),
			withSchema(vector, eventOf("postgresql", "u", "null", null)), "REPLICA IDENTITY FULL", table.CodeUnavailable,
		},
		"a vector without a schema": {
			insert("postgresql", "[0.5]"), eventOf("postgresql", "u", "null", null), "REPLICA IDENTITY FULL", table.CodeUnavailable,
		},
		"a CLOB": {insert("oracle", `"a"`), insert("oracle", placeholder), "lob.enabled", ""},
		"the last datetime2": {
			withSchema(nanos, insert("sqlserver", "1700000000000000000")),
			withSchema(nanos, insert("sqlserver", "-4852116231933722724")), "isostring", "date-wrapped",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1, "")
			w.put(0, firstKey, c.harmless)
			w.catchUp()
			if conditions := w.status.Conditions(); len(conditions) > 0 {
				t.Fatalf("a harmless event has caused %+v", conditions)
			}

			w.put(0, firstKey, c.damaged)
			w.catchUp()

			w.expectStatus(c.advice)
			if c.code == "" {
				return
			}
			changes := w.replicaOf("a").changes
			w.expectStatus("resume the table")
			w.expectCondition(c.code, false)

			w.catchUp(resume)
			w.expectCondition(c.code, true)
			w.restart()
			w.put(0, firstKey, c.damaged)
			w.catchUp()
			if after := w.replicaOf("a").changes; changes != 1 || after != 3 {
				t.Errorf("the table has %d changes while it is paused, and %d after it was resumed", changes, after)
			}
		})
	}
}

func TestAPlaceholderInAnOldRowDoublesNoRowWithoutAKey(t *testing.T) {
	for connector, want := range map[string]string{"sqlserver": "n:2 text:long", "oracle": "n:1 text:long"} {
		t.Run(connector, func(t *testing.T) {
			w := newWorld(t, 1, "")

			w.put(0, "", eventOf(connector, "c", "null", `{"n":1,"text":"long"}`),
				eventOf(connector, "u", `{"n":1,"text":`+placeholder+`}`, `{"n":2,"text":"long"}`))

			w.expect(want)
			if connector == "oracle" {
				w.expectStatus("exclude the column")
				w.own.Rules = `[{"match":"*","exclude":["text"]}]`
				w.restart()
				w.expect("n:2")
			}
		})
	}
}
