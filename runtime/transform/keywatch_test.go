package transform

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// keyedForms are the forms in which a row with the key (id, line) comes.
var keyedForms = map[string]func(key string) (k, v connectapi.Value){
	"event": func(key string) (k, v connectapi.Value) {
		return valueOf(structOf("t.Key", "id:int32 line:int32").MustBuild(), key),
			eventOf(eventSchemaOf("id:int32 line:int32"), "c", "null", key)
	},
	"event without a schema": func(key string) (k, v connectapi.Value) {
		return valueOf(nil, key), valueOf(nil, `{"op":"c","source":{},"after":`+key+`}`)
	},
	"row without a schema": func(key string) (k, v connectapi.Value) { return valueOf(nil, key), valueOf(nil, key) },
}

// warningAfter returns the warning of a chain that has had rows of two tables.
func warningAfter(t *testing.T, setup string, form func(key string) (k, v connectapi.Value)) string {
	t.Helper()
	return warningOfChain(t, newChain(t, setup), form)
}

func warningOfChain(t *testing.T, chain *Chain, form func(key string) (k, v connectapi.Value)) string {
	t.Helper()
	for _, row := range [][2]string{{"db.eu.users", `{"id":1,"line":1}`}, {"db.us.users", `{"id":2,"line":3}`}} {
		r := &Record{Topic: row[0], Partition: connectapi.NoPartition}
		r.Key, r.Value = form(row[1])
		if _, err := chain.Apply(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	return warningsOf(chain)
}

// warningsOf returns the conditions of a chain as text.
func warningsOf(chain *Chain) string {
	return connectapi.StatusReport{Conditions: chain.Conditions()}.Text()
}

func checkKeyWarning(t *testing.T, name, got, want string) {
	t.Helper()
	if strings.HasPrefix(got, "data-loss: ") != (want != "") || !strings.Contains(got, want) {
		t.Errorf("%s: the warning is %q, want %q", name, got, want)
	}
}

const (
	mergeUsers  = `RegexRouter; regex=db.*; replacement=users`
	mergedUsers = "topics db.eu.users and db.us.users to users"
	insertTopic = "InsertField$Key; topic.field=from"
	lostLine    = "takes line out of the key (id, line) of topic db.eu.users"
)

func TestChainWarnsIfRowsGetTheSameKey(t *testing.T) {
	const unwrap = "ExtractNewRecordState >> "
	for _, c := range [][2]string{
		{mergeUsers, mergedUsers},
		{mergeUsers + " >> " + insertTopic, mergedUsers}, // that is the new topic
		{mergeUsers + " >> ReplaceField$Key; renames=id:user", mergedUsers},
		{mergeUsers + " >> ExtractField$Key; field=id", mergedUsers},
		{insertTopic + " >> " + mergeUsers + " >> ReplaceField$Key; exclude=from", mergedUsers},
		{insertTopic + " >> " + mergeUsers, ""},
		{`RegexRouter; regex=db.(.*); replacement=$1`, ""},

		{"ExtractField$Key; field=id", "transforms.t0 " + lostLine},
		{"ReplaceField$Key; include=id; renames=id:user", lostLine},
		{"MaskField$Key; fields=line", lostLine},
		{"HeaderFrom$Key; fields=line; headers=line; operation=move", lostLine},
		{unwrap + "ValueToKey; fields=id", "transforms.t1 " + lostLine},
		{"Drop$Key", "drops the keys of the rows of topic db.eu.users"},
		{"ReplaceField$Key; renames=id:user", ""},
		{"HeaderFrom$Key; fields=line; headers=line; operation=copy", ""},
		{"HoistField$Key; field=key >> ExtractField$Key; field=key", ""},
		{insertTopic + " >> ReplaceField$Key; exclude=from", ""},
		{unwrap + "ValueToKey; fields=line,id", ""},
		{"ExtractField$Key; field=id if RecordIsTombstone", ""},
	} {
		for name, form := range keyedForms {
			checkKeyWarning(t, name+", "+c[0], warningAfter(t, c[0], form), c[1])
		}
	}
}

func TestTableRouterOnlyWarnsIfItsFieldIsTheSame(t *testing.T) {
	const router = "ByLogicalTableRouter; topic.regex=db.*; topic.replacement=users"
	for setup, want := range map[string]string{
		router: "",
		router + "; key.enforce.uniqueness=false":                    "",
		router + "; key.field.regex=.*; key.field.replacement=users": mergedUsers,
	} {
		checkKeyWarning(t, setup, warningAfter(t, setup, keyedForms["event"]), want)
	}
}

func TestOtherRecordsMayShareKeys(t *testing.T) {
	click := func(key string) (k, v connectapi.Value) { return valueOf(nil, key), valueOf(nil, `{"page":"/"}`) }
	setup := mergeUsers + " >> ExtractField$Key; field=id"

	checkKeyWarning(t, setup, warningAfter(t, setup, click), "")
}

func TestChainDoesNotWarnOfKeysThatTheSinkIgnores(t *testing.T) {
	for ignored, warns := range map[string]bool{"users": false, "db.": false, "orders": true} {
		chain := newChain(t, mergeUsers+" >> ExtractField$Key; field=id")
		chain.IgnoreKeysOf(func(topic string) bool { return strings.HasPrefix(topic, ignored) })

		if got := warningOfChain(t, chain, keyedForms["event"]); (got != "") != warns {
			t.Errorf("without the keys of %s, the warning is %q", ignored, got)
		}
	}
}

func TestKeyWithLongNamesIsComparedWithoutItsText(t *testing.T) {
	element := connectapi.NewStruct("").Field(strings.Repeat("n", 1000), connectapi.Int32Schema).MustBuild()
	schema := connectapi.NewStruct("").Field("id", connectapi.NewArray(element).MustBuild()).MustBuild()
	encoded := connectapi.AppendEnd(append(connectapi.AppendBlock(nil, 1000), make([]byte, 1000)...))

	texts := fieldTexts(connectapi.NewValue(schema, encoded))

	if size := len(texts["id"]); size == 0 || size > len(encoded) {
		t.Errorf("a key of %d bytes has a text of %d", len(encoded), size)
	}
}
