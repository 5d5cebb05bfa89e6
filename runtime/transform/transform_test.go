package transform

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

//tier:slowrace These tests mostly compute in one goroutine.

func newChain(t testing.TB, setup string) *Chain {
	t.Helper()
	chain, err := New(configOf(setup))
	if err != nil {
		t.Fatal(err)
	}
	return chain
}

// expect checks that the result of a case, or its error, contains a text.
func expect(t *testing.T, setup, input, want string) {
	t.Helper()
	c := testCase{setup: setup, input: input}
	if result, err := c.run(t); !strings.Contains(fmt.Sprint(result, ": ", err), want) {
		t.Errorf("%s: got %s (%v), want %s", c, result, err, want)
	}
}

func TestConditionsInCEL(t *testing.T) {
	for _, c := range [][3]string{
		{`value.op in ['c', 'u'] && value.after.price > 50`, "update", "unchanged"},
		{`value.op in ['c', 'u'] && value.after.price > 50`, "update-json", "unchanged"},
		{`value.after.price > 50`, "create", dropped},
		{`has(value.after) && value.after.id == 1`, "delete", dropped},
		{`has(value.other) || value.state != null`, "order-nulls", dropped},
		{`value.before != value.after && key.id == 1`, "update", "unchanged"},
		{`value.to.at.tags.exists(t, t == 'x') && value.to['a.b'] == 2`, "nested", "unchanged"},
		{`value.to.at.day < timestamp('2023-01-01T00:00:00Z')`, "nested", "unchanged"},
		{`value.f['a'] == 1 && size(value.f) == 1`, `f:counts={"a":1}`, "unchanged"},
		{`'a' in header && header.a.value.upperAscii() == 'THREE'`, "sink:order", "unchanged"},
		{`valueSchema.name == 'Order' && topic.matches('^shop')`, "order", "unchanged"},
		{`valueSchema == null`, "order-json", "unchanged"},

		{`value.after.id == 1`, "delete", "may be null"},
		{`value.total > 1`, "order", "there is no field total"},
		{`value.name`, "order", "failed: transform t0: the result of the expression has the type string"},
		{`topic`, "order", refused},
		{`op == 'u'`, "order", "the variables are"},
		{`topic.matches('(')`, "order", refused},
	} {
		expect(t, "io.debezium.transforms.Filter; condition="+c[0], c[1], c[2])
	}
}

func TestTopicsInCEL(t *testing.T) {
	const setup = "ContentBasedRouter; topic.expression=value.op == 'u' ? topic + '.' + string(key.id) : null"

	expect(t, setup, "update", "topic shop.orders.1")
	expect(t, setup, "create", "unchanged")
}

func TestExpensiveExpressionsStop(t *testing.T) {
	const loop = "[0, 1, 2, 3, 4, 5, 6, 7, 8, 9].all(i, "
	for _, condition := range []string{
		strings.Repeat(loop, 12) + "i < 10" + strings.Repeat(")", 12),
		"[topic]" + strings.Repeat(".map(s, s + s)", 24) + "[0] == ''",
		"[value.name]" + strings.Repeat(".map(s, s + s)", 24) + "[0] == ''",
		"topic.replace('', topic) == ''",
		"value.name" + strings.Repeat(".replace('', '0123456789')", 7) + " == ''",
	} {
		expect(t, "io.debezium.transforms.Filter; condition="+condition, "order", "limit")
	}
}

func TestPatternsThatMultiplyANameAreRefused(t *testing.T) {
	expect(t, "TimestampRouter; topic.format="+strings.Repeat("${timestamp}", 100), "order", "longer than 1024 bytes")
	expect(t, "RegexRouter; regex=.*; replacement="+strings.Repeat("$0", 600), "order", "longer than 1024 bytes")
}

func TestUncertainScriptsAreRefused(t *testing.T) {
	for _, script := range []string{
		`value.id / 2 == 1`, `value.id == 010`, `value.name == "$topic"`, `value?.id == 1`, `!value.name`, `!!value.name`,
		`value.name.matches('A')`, `value.id + 1 == 2`, `value.id === 1`, `has(value.id)`, `true == value.id < 2`,
		`value.source.schema == 'a'`, `value.name in topic`, `value.id -1 == 0`,
	} {
		expect(t, "io.debezium.transforms.Filter; language=jsr223.groovy; condition="+script, "order", "translated")
	}
}

func TestConfluentTransforms(t *testing.T) {
	expect(t, "Drop$Key", "order", "key null; key schema json")
	expect(t, "Drop$Value; schema.behavior=retain", "order", "value null:")
	expect(t, "Drop$Value; schema.behavior=force_optional", "int8=1", "value null; schema int8?")
	expect(t, "Drop$Key; schema.behavior=validate", "order", "is not optional")

	expect(t, "ExtractTopic$Key", `key:string="other"`, "topic other")
	expect(t, "ExtractTopic$Value; field=name", "order-json", "topic Ann")
	expect(t, "ExtractTopic$Value; field=name", "order-nulls", "name is missing or null")
	expect(t, "ExtractTopic$Value; field=other; skip.missing.or.null=true", "order", "unchanged")
	expect(t, "ExtractTopic$Header; field=a", "sink:order", "topic three")

	expect(t, "TombstoneHandler", "order", "unchanged")
	expect(t, "TombstoneHandler", "tombstone", dropped)
	expect(t, "TombstoneHandler; behavior=fail", "tombstone", failed)
}

func TestProblemsComeUnderTheirKeys(t *testing.T) {
	for _, c := range [][3]string{
		{"no.Such", "transforms.t0.type", "these are built in: ByLogicalTableRouter, Cast, "},
		{"Cast", "transforms.t0.type", "add $Key or $Value"},
		{"RegexRouter; regex=a", "transforms.t0.replacement", "Missing required"},
		{"RegexRouter; regex=a; replacement=$1", "transforms.t0.replacement", "no group 1"},
		{"Filter; condition=true", "transforms.t0.condition", "io.debezium.transforms.Filter"},
		{"Filter; predicate=", "transforms.t0.predicate", "it is empty"},
		{"Filter; plugin.version=4.3.1", "transforms.t0.plugin.version", "remove this setting"},
		{"Filter; negate=true", "transforms.t0.negate", "no transforms.t0.predicate"},
		{"Filter; negate=yes if RecordIsTombstone", "transforms.t0.negate", "true or false"},
		{"Filter; predicate=other", "transforms.t0.predicate", "no predicate of this name"},
		{"Filter if Other", "predicates.t0.type", "not a known predicate"},
		{"Filter if TopicNameMatches; pattern=(", "predicates.t0.pattern", "not closed"},
	} {
		_, err := New(configOf(c[0]))

		problem, ok := errors.AsType[*Problem](err)
		if !ok || problem.Key != c[1] || !strings.Contains(err.Error(), c[2]) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: got %v, want only %q under %s", c[0], err, c[2], c[1])
		}
	}
}

func TestAnAliasMustBeUnique(t *testing.T) {
	_, err := New(map[string]string{"transforms": "a, a", "transforms.a.type": "Filter"})

	if err == nil || !strings.Contains(err.Error(), "a is named twice") {
		t.Errorf("got %v", err)
	}
}

func TestAFailureIsADataErrorThatNamesTheTransform(t *testing.T) {
	chain := newChain(t, "Flatten$Value >> ExtractField$Key; field=other")

	_, err := chain.Apply(t.Context(), inputRecord("order"))

	if connectapi.KindOf(err) != connectapi.Data || !strings.Contains(err.Error(), "transform t1: there is no field other") {
		t.Errorf("got %v", err)
	}
}

func TestAWarningIsNotRepeatedForEachRecord(t *testing.T) {
	var log bytes.Buffer
	chain := newChain(t, "EventRouter")
	chain.SetLogger(slog.New(slog.NewTextHandler(&log, nil)))

	for range 3 {
		chain.Apply(t.Context(), inputRecord("update"))
	}

	if strings.Count(log.String(), "transform=t0") != 1 {
		t.Errorf("the log is %q", &log)
	}
}

func TestResultsDoNotDependOnEarlierRecords(t *testing.T) {
	chains := map[string]*Chain{}
	for _, c := range slices.Concat(readCases(t, "kafka"), readCases(t, "debezium")) {
		want, _ := c.run(t)
		if want == refused {
			continue
		}
		if chains[c.setup] == nil || c.input == "tombstone" { // which may get the headers of a delete
			chains[c.setup], _ = c.newChain() // it was not refused
		}
		r := inputRecord(c.input)

		keep, _ := chains[c.setup].Apply(t.Context(), r)

		if keep != (want != failed && want != dropped) || (keep && describeChange(inputRecord(c.input), r) != want) {
			t.Errorf("%s has another result after other records", c)
		}
	}
}

func TestEqualPayloadsShareTheirSchema(t *testing.T) {
	chain := newChain(t, "EventRouter; table.expand.json.payload=true")
	first, second := inputRecord(`outbox={"a":1}`), inputRecord(`outbox={"a":2}`)

	chain.Apply(t.Context(), first)
	chain.Apply(t.Context(), second)

	if first.Value.Schema() != second.Value.Schema() {
		t.Error("the schemas are not the same pointer")
	}
}

func TestAPayloadStaysAStringRatherThanLoseValues(t *testing.T) {
	for payload, isExpanded := range map[string]bool{
		`{"a":[9007199254740992,1.5]}`: true,
		`{"a":9223372036854775807}`:    true,
		`{"a":[9007199254740993,1.5]}`: false,
		`{"a":18446744073709551615}`:   false,
		`{"a":[null,null]}`:            false,
		`{"a":[[]]}`:                   false,
		`{"a":[],"b":[null,1]}`:        true,
		`{"a":[-1.5,-0]}`:              true,
	} {
		chain, r := newChain(t, "EventRouter; table.expand.json.payload=true"), inputRecord("outbox="+payload)

		_, err := chain.Apply(t.Context(), r)

		if err != nil || isExpanded == (string(r.Value.Encoded()) == payload) || isExpanded != (warningsOf(chain) == "") {
			t.Errorf("%s: the value is %q, the warning %q, and the error %v", payload, r.Value.Encoded(), warningsOf(chain), err)
		}
	}
}

func TestCommonChainsDoNotAllocate(t *testing.T) {
	chain := newChain(t, "ExtractNewRecordState; add.fields=op,table >> ValueToKey; fields=id >> ExtractField$Key; field=id"+
		" >> InsertField$Value; topic.field=t >> MaskField$Value; fields=name >> ReplaceField$Value; exclude=state"+
		" >> Cast$Value; spec=id:int64 >> Flatten$Value >> RegexRouter; regex=shop.(.*); replacement=$1 >> TimestampRouter")
	input, r := inputRecord("sink:update"), &Record{}

	allocations := testing.AllocsPerRun(100, func() {
		*r = *input
		if keep, err := chain.Apply(t.Context(), r); !keep {
			t.Fatal(err)
		}
	})

	if allocations > 0 {
		t.Errorf("got %v allocations for each record", allocations)
	}
}

func TestSmallConfigurationsCannotGrowWithoutLimit(t *testing.T) {
	router := "TimestampRouter; topic.format=" + strings.Repeat("${topic}", 40)
	expect(t, strings.Repeat(router+" >> ", 5)+router, "sink:order", "the limit is 1024")

	const filter = "io.debezium.transforms.Filter; condition=[[1]]"
	expect(t, filter+strings.Repeat(".map(a,{a:a})", 28)+".size()>0", "order", "the limit is 3 loops")
	expect(t, filter+strings.Repeat(".map(a,["+strings.Repeat("a,", 999)+"a])", 2)+".all(a,a==a)", "order", "computed elements")

	const matches = "io.debezium.transforms.Filter; condition=topic.matches("
	expect(t, matches+"'(?:"+strings.Repeat("ab", 1500)+"){1000}')", "order", "too large")
	expect(t, matches+"value.name)", "order", "must be a literal")
}

func TestARecordCannotGrowWithoutLimit(t *testing.T) {
	names := strings.Repeat("a,", 99) + "a"
	chain, err := New(map[string]string{
		"transforms":             "t",
		"transforms.t.type":      "HeaderFrom$Value",
		"transforms.t.operation": "copy",
		"transforms.t.fields":    names,
		"transforms.t.headers":   names,
	})
	if err != nil {
		t.Fatal(err)
	}

	_, err = chain.Apply(t.Context(), &Record{Value: connectapi.NewValue(nil, []byte(`{"a":"`+strings.Repeat("x", 20_000)+`"}`))})

	if err == nil || !strings.Contains(err.Error(), "has grown to") {
		t.Errorf("got %v, want an error about the size", err)
	}
}

func TestTransformsWarnOfSettingsThatGoWrongInSilence(t *testing.T) {
	micros := connectapi.NewSchema(connectapi.TypeInt64).Name("io.debezium.time.MicroTimestamp").MustBuild()
	rowSchema := connectapi.NewStruct("shop.t.Value").Optional().Field("created", micros).MustBuild()
	source := connectapi.NewStruct("source").Field("table", connectapi.StringSchema).MustBuild()
	eventSchema := connectapi.NewStruct("shop.t.Envelope").Field("before", rowSchema).Field("after", rowSchema).
		Field("source", source).Field("op", connectapi.StringSchema).MustBuild()
	row := Record{Value: valueOf(rowSchema, `{"created":1}`)}
	event := Record{Value: valueOf(eventSchema, `{"after":{"created":1},"source":{"table":"t"},"op":"c"}`)}
	tombstone := Record{Key: valueOf(connectapi.NewStruct("").Field("id", connectapi.Int32Schema).MustBuild(), `{"id":1}`)}

	const (
		timestamp = "TimestampConverter$Value target.type=Date "
		zone      = "TimezoneConverter converted.timezone=UTC "
		routing   = "PartitionRouting partition.topic.num=2 partition.payload.fields="
		toKey     = "ValueToKey predicate=p negate=true fields="
	)
	for _, c := range []struct {
		transform string
		record    Record
		want      string
	}{
		{timestamp + "field=created", row, "set it to microseconds"},
		{timestamp + "field=created unix.precision=microseconds", row, ""},
		{timestamp + "field=created_at", row, "no effect on created_at"},
		{zone, row, "before ExtractNewRecordState"},
		{zone + "include.list=source:shop.t", event, "include.list has matched no record"},
		{zone + "include.list=source:t", event, ""},
		{routing + "created", event, "change.NAME"},
		{routing + "change.created", event, ""},
		{toKey + "sku", tombstone, "data-loss: transforms.t.fields gives rows new keys"},
		{toKey + "id", tombstone, ""},
	} {
		cfg := map[string]string{"transforms": "t", "predicates": "p", "predicates.p.type": "RecordIsTombstone"}
		for setting := range strings.FieldsSeq("type=" + c.transform) {
			key, value, _ := strings.Cut(setting, "=")
			cfg["transforms.t."+key] = value
		}
		chain, err := New(cfg)
		if err == nil {
			_, err = chain.Apply(t.Context(), &c.record)
		}
		if err != nil {
			t.Fatalf("%s: %v", c.transform, err)
		}

		if got := warningsOf(chain); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: the warning is %q, want %q", c.transform, got, c.want)
		}
	}
}

func TestUnwrapWarnsIfOldKeysLeaveNothingOfADelete(t *testing.T) {
	deleted := connectapi.NewValue(nil, []byte(`{"op":"d","before":{"id":1},"after":null,"source":{}}`))
	for _, c := range []struct {
		key, value   string
		hasTombstone bool
		warns        bool
	}{
		{"drop.tombstones", "true", true, true},
		{"drop.tombstones", "false", false, true},
		{"drop.tombstones", "false", true, false},
		{"delete.tombstone.handling.mode", "drop", true, false},
	} {
		chain, err := New(map[string]string{"transforms": "u", "transforms.u.type": "ExtractNewRecordState", "transforms.u." + c.key: c.value})
		if err != nil {
			t.Fatal(err)
		}

		_, err = chain.Apply(t.Context(), &Record{Value: deleted})
		if c.hasTombstone {
			_, _ = chain.Apply(t.Context(), &Record{})
		}

		if err != nil || strings.Contains(warningsOf(chain), "keep deleted rows") != c.warns {
			t.Errorf("%+v: the warning is %q (%v)", c, warningsOf(chain), err)
		}
	}
}

func TestTransformsWarnOfPatternsThatMatchNoTopic(t *testing.T) {
	for key, cfg := range map[string]map[string]string{
		"transforms.t.topic.regex": {"transforms.t.type": "io.debezium.transforms.Filter", "transforms.t.condition": "true"},
		"transforms.t.regex":       {"transforms.t.type": "RegexRouter", "transforms.t.replacement": "x"},
		"predicates.p.pattern": {
			"transforms.t.type":      "DropHeaders",
			"transforms.t.headers":   "h",
			"transforms.t.predicate": "p",
			"predicates":             "p",
			"predicates.p.type":      "TopicNameMatches",
		},
	} {
		cfg["transforms"], cfg[key] = "t", "db.people"
		warningAfter := func(expected []string, topics ...string) string {
			chain, err := New(cfg)
			if err != nil {
				t.Fatal(err)
			}
			chain.ExpectTopics(expected, nil)
			for _, topic := range topics {
				_, _ = chain.Apply(t.Context(), &Record{Topic: topic})
			}
			return warningsOf(chain)
		}

		if got := warningAfter(nil, "shop.db.people"); !strings.HasPrefix(got, "warning: "+key+" has matched no topic") {
			t.Errorf("without a match, the warning is %q", got)
		}
		for _, got := range []string{
			warningAfter(nil), warningAfter(nil, "other", "db.people", "other"), warningAfter([]string{"db.people"}, "other"),
		} {
			if got != "" {
				t.Errorf("false alarm: %s", got)
			}
		}
	}
}

func TestTransformsWarnOfFieldsThatAreNotThere(t *testing.T) {
	row := func(schemaName, field string) *Record {
		schema := connectapi.NewStruct(schemaName).Field(field, connectapi.StringSchema).MustBuild()
		return &Record{Value: valueOf(schema, fmt.Sprintf(`{%q:"1"}`, field))}
	}
	object := func(text string) *Record { return &Record{Value: connectapi.NewValue(nil, []byte(text))} }

	for class, setting := range map[string][2]string{
		"MaskField$Value":    {"fields", "email"},
		"ReplaceField$Value": {"exclude", "email"},
		"Cast$Value":         {"spec", "email:string"},
	} {
		for name, c := range map[string]struct {
			records []*Record
			want    string
		}{
			"no records":         {nil, ""},
			"never there":        {[]*Record{row("users", "after")}, "transforms.t." + setting[0] + " has had no effect on email"},
			"never in JSON":      {[]*Record{object(`{"mail":"1"}`)}, "has had no effect on email"},
			"later in JSON":      {[]*Record{object(`{}`), object(`{"email":"1"}`)}, ""},
			"only in some table": {[]*Record{row("orders", "id"), row("users", "email"), row("items", "id")}, ""},
			"renamed":            {[]*Record{row("users", "email"), row("users", "mail")}, "the records of users no longer have"},
		} {
			chain, err := New(map[string]string{"transforms": "t", "transforms.t.type": class, "transforms.t." + setting[0]: setting[1]})
			if err != nil {
				t.Fatal(err)
			}

			for _, r := range c.records {
				if _, err := chain.Apply(t.Context(), r); err != nil {
					t.Fatal(err)
				}
			}

			if got := warningsOf(chain); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
				t.Errorf("%s, %s: the warning is %q, want %q", class, name, got, c.want)
			}
		}
	}
}

func TestUnwrapWarnsOfAddedFieldsThatNoEventHas(t *testing.T) {
	for _, key := range []string{"add.fields", "add.headers"} {
		for _, input := range []string{"update", "update-json"} {
			for names, want := range map[string]string{"op,table": "", "op,tabel": key + " has had no effect for tabel:"} {
				chain := newChain(t, "ExtractNewRecordState; "+key+"="+names)

				if _, err := chain.Apply(t.Context(), inputRecord(input)); err != nil {
					t.Fatal(err)
				}

				if got := warningsOf(chain); !strings.Contains(got, want) || (got == "") != (want == "") {
					t.Errorf("%s=%s with %s: the warning is %q, want %q", key, names, input, got, want)
				}
			}
		}
	}
}

func TestUnwrapWarnsIfItDropsTheTombstonesOfFlatRows(t *testing.T) {
	for input, isFlat := range map[string]bool{"order": true, "order-json": true, "delete": false, "update-json": false} {
		chain := newChain(t, "ExtractNewRecordState")

		for _, r := range []*Record{inputRecord(input), {Topic: "orders"}} {
			if _, err := chain.Apply(t.Context(), r); err != nil {
				t.Fatal(err)
			}
		}

		if got := warningsOf(chain); strings.Contains(got, "no record was a change event") != isFlat {
			t.Errorf("%s: the warning is %q", input, got)
		}
	}
}

// Debezium's sources give a delete and its tombstone one list of headers.
func TestATombstoneInASourceGetsTheHeadersOfItsDelete(t *testing.T) {
	const unwrap = "ExtractNewRecordState; delete.tombstone.handling.mode=rewrite-with-tombstone; add.headers=op,table"

	for _, c := range []struct{ setup, before, want string }{
		{unwrap, "delete", "__op __table __op"},
		{unwrap, "sink:delete", "__op"},
		{unwrap, "update", "__op"},
		{"ExtractChangedRecordState; header.changed.name=changed", "delete", "changed"},
	} {
		chain, event := newChain(t, c.setup), inputRecord(c.before)
		tombstone := &Record{Topic: event.Topic, Key: event.Key, Origin: event.Origin}

		for _, r := range []*Record{event, tombstone} {
			if _, err := chain.Apply(t.Context(), r); err != nil {
				t.Fatal(err)
			}
		}

		var names []string
		for _, header := range tombstone.Headers {
			names = append(names, header.Name)
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%s after %s: the headers are %q, want %q", c.setup, c.before, got, c.want)
		}
	}
}

func TestUnwrapWarnsOfRowsThatAreRewrittenAlready(t *testing.T) {
	const row = `{"id":1,"__deleted":"false"}`
	for _, c := range []struct {
		mode, value string
		warns       bool
	}{
		{"tombstone", row, true},
		{"rewrite", row, false},
		{"tombstone", `{"id":1}`, false},
		{"tombstone", `{"op":"c","source":{},"before":null,"after":` + row + `}`, false},
	} {
		chain := newChain(t, "ExtractNewRecordState; delete.tombstone.handling.mode="+c.mode)

		if _, err := chain.Apply(t.Context(), &Record{Topic: "orders", Value: valueOf(nil, c.value)}); err != nil {
			t.Fatal(err)
		}

		if got := warningsOf(chain); strings.Contains(got, "unwrapped already") != c.warns {
			t.Errorf("%s, %s: the warning is %q", c.mode, c.value, got)
		}
	}
}

func TestUnwrapNeedsTheOldRowOnlyForDeletes(t *testing.T) {
	const setup = "ReplaceField$Value; exclude=before >> ExtractNewRecordState"

	expect(t, setup, "update", `"name":"Bob"`)
	expect(t, setup, "update-json", `"name":"Bob"`)
	expect(t, setup, "delete", "has no field before")
	expect(t, setup, "delete-json", "has no field before")
}

func TestAMissingFieldInASchemaChangeAsksForAPredicate(t *testing.T) {
	key := connectapi.NewStruct("io.debezium.connector.mysql.SchemaChangeKey").Field("databaseName", connectapi.StringSchema)
	r := &Record{Topic: "shop", Key: valueOf(key.MustBuild(), `{"databaseName":"shop"}`)}

	_, err := newChain(t, "ExtractField$Key; field=id").Apply(t.Context(), r)

	if err == nil || !strings.Contains(err.Error(), "TopicNameMatches") {
		t.Errorf("got %v", err)
	}
}

func TestATimeWithoutASchemaKeepsItsTypeForTheNextTransform(t *testing.T) {
	const (
		next   = " >> TimestampConverter$Value; "
		toDate = "TimestampConverter$Value; field=a; target.type=Date; format=yyyy-MM-dd"
		toTime = "TimestampConverter$Value; field=a; target.type=Timestamp; "
		asText = "target.type=string; format=dd.MM.yyyy"
		micros = "unix.precision=microseconds"
	)

	for _, c := range [][3]string{
		{toDate + next + "field=a; " + asText, `{"a":"2024-03-15"}`, `{"a":"15.03.2024"}`},
		{toDate + next + "field=a; target.type=unix", `{"a":"2024-03-15"}`, `{"a":1710460800000}`},
		{toTime + micros + next + "field=a; " + asText + "; " + micros, `{"a":1710498030000000}`, `{"a":"15.03.2024"}`},
		{toTime + "format=yyyy" + next + "field=a; target.type=unix; unix.precision=seconds", `{"a":"1971"}`, `{"a":31536000}`},
		{toDate + " >> ExtractField$Value; field=a" + next + asText, `{"a":"2024-03-15"}`, `"15.03.2024"`},
		{toDate + " >> ReplaceField$Value; renames=a:b" + next + "field=b; " + asText, `{"a":"2024-03-15"}`, `{"b":"15.03.2024"}`},
		{toDate + next + "field=b; " + asText, `{"a":"2024-03-15","b":19797}`, `{"a":19797,"b":"01.01.1970"}`},
	} {
		r := &Record{Topic: "t", Value: valueOf(nil, c[1])}

		_, err := newChain(t, c[0]).Apply(t.Context(), r)

		if got := string(r.Value.Encoded()); got != c[2] || err != nil {
			t.Errorf("%s: got %s (%v), want %s", c[0], got, err, c[2])
		}
	}
}

func TestValuesAreTrimmedAsInJava(t *testing.T) {
	chain, err := New(map[string]string{
		"transforms":                "t",
		"transforms.t.type":         "InsertField$Value",
		"transforms.t.static.field": "\x1fs ",
		"transforms.t.static.value": " \u00a0x\u3000\n",
	})
	if err != nil {
		t.Fatal(err)
	}
	record := &Record{Value: connectapi.NewValue(nil, []byte("{}"))}

	_, err = chain.Apply(t.Context(), record)

	if got := string(record.Value.Encoded()); err != nil || got != "{\"s\":\"\u00a0x\u3000\"}" {
		t.Errorf("got %q, %v", got, err)
	}
}
