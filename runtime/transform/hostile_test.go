package transform

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/tier"
)

// numbered returns a list of n elements, in which # stands for the number of each.
func numbered(element string, n int) string {
	elements := make([]string, n)
	for i := range elements {
		elements[i] = strings.ReplaceAll(element, "#", fmt.Sprint(i))
	}
	return strings.Join(elements, ",")
}

// hostileSetups returns the settings that multiply the most, for each class without its package and $Key or $Value.
func hostileSetups() map[string][]string {
	long, groups := strings.Repeat("x", 60_000), strings.Repeat("$0", 500)
	conditions := []string{
		"condition=value.replace('', '" + long[:32] + "') == ''",
		"condition=size(value.split('')) == 0 || value.reverse().upperAscii().indexOf(value) == 0",
		"condition=has(value.a) && value.a[0] == 1",
		"condition=size([" + numbered("value.a", 60) + "]) == 0",
		"condition=size([" + numbered("header", 100) + "]) == 0",
		"condition=[value].all(s, size([" + numbered("#", 500) + "].map(i, bytes(s))) == 0)",
		"language=jsr223.groovy; condition=value < key",
	}
	unwrap := []string{
		"add.fields=" + numbered("after:a#", 200),
		"add.headers=" + numbered("after:a#", 200),
		"add.fields=source.a:a; add.fields.prefix=; drop.fields.header.name=a",
	}
	routers := make([]string, len(conditions))
	for i, condition := range conditions {
		routers[i] = strings.Replace(condition, "condition=", "topic.expression=(", 1) + ") ? 'a' : 'b'"
	}

	return map[string][]string{
		"Cast":               {"spec=a:string", "spec=string"},
		"DropHeaders":        {"headers=a"},
		"ExtractField":       {"field.syntax.version=V2; field=a.a.a"},
		"Filter":             conditions,
		"Flatten":            {"delimiter=" + long[:1000], "delimiter=."},
		"HeaderFrom":         {"operation=move; fields=" + numbered("a", 10) + "; headers=" + numbered("a#", 10)},
		"HoistField":         {"field=" + long[:1000]},
		"InsertField":        {"static.field=a; static.value=" + long},
		"InsertHeader":       {"header=a; value.literal=" + long},
		"MaskField":          {"fields=a; replacement=" + long[:1000], "fields=" + numbered("a#", 8000) + "; replacement=" + long[:1000]},
		"RegexRouter":        {"regex=.*; replacement=" + groups},
		"ReplaceField":       {"renames=a:" + long[:1000], "exclude=b"},
		"SetSchemaMetadata":  {"schema.name=" + long[:1000]},
		"TimestampConverter": {"field=a; target.type=string; format=" + strings.Repeat("y-", 500)},
		"TimestampRouter":    {"topic.format=" + strings.Repeat("${topic}", 100)},
		"ValueToKey":         {"fields=" + numbered("a#", 8000), "fields=a"},

		"HasHeaderKey":      {"name=a"},
		"RecordIsTombstone": {""},
		"TopicNameMatches":  {"pattern=.*"},

		"ByLogicalTableRouter": {"topic.regex=.*; topic.replacement=" + groups},
		"ContentBasedRouter":   routers,
		"EventRouter": {
			"table.fields.additional.placement=" + numbered("payload:envelope:a#", 2800),
			"table.fields.additional.placement=" + numbered("payload:header:a#", 2800),
			"table.expand.json.payload=true",
			"route.by.field=payload; route.topic.replacement=" + groups,
		},
		"ExtractChangedRecordState": {"header.changed.name=a; header.unchanged.name=b"},
		"ExtractNewRecordState":     unwrap,
		"UnwrapFromEnvelope":        unwrap[2:],
		"HeaderToValue":             {"operation=copy; headers=a; fields=b.c"},
		"PartitionRouting":          {"partition.topic.num=2; partition.payload.fields=change.payload"},
		"TimezoneConverter":         {"converted.timezone=+02:00"},

		"Drop":             {""},
		"ExtractTopic":     {"field=a"},
		"TombstoneHandler": {""},

		"EventPattern": {`pattern={"data":{"a":[1]}}`, `pattern={"data":[{"wildcard":"*y*"},{"equals-ignore-case":"y"}]}`},
		"ShapeEvent":   {"path=$.data.a[-1]", "template=" + strings.Repeat("<$>", 2000)},
	}
}

// hostileRecords returns records of about a size, whose key, value and header are the same.
func hostileRecords(size int) map[string]Record {
	text := strings.Repeat("x", size)
	zeros := "[" + strings.Repeat("0,", size/2) + "0]"
	nested := func(open, end string) string {
		return strings.Repeat(open, 90) + `"` + text + `"` + strings.Repeat(end, 90)
	}
	members := func(n int) string { return "{" + strings.Repeat(`"a":0,`, n) + `"a":0}` }
	event := func(payload string) connectapi.Value {
		const row = `{"id":"1","aggregatetype":"t","aggregateid":1,"type":"t","payload":%q,"part":0,"raw":""}`
		return eventOf(outboxSchema, "c", "null", fmt.Sprintf(row, payload))
	}

	byteSchema := connectapi.NewStruct("").Field("b", connectapi.Int8Schema).MustBuild()
	arraySchema := connectapi.NewStruct("").Field("a", connectapi.NewArray(byteSchema).MustBuild()).MustBuild()
	withDefault := connectapi.OptionalStringSchema.Builder().Default(text[:3500]).MustBuild()
	defaults := connectapi.NewStruct("")
	for i := range 8000 {
		defaults.Field(fmt.Sprint("a", i), withDefault)
	}

	records := map[string]Record{}
	for name, v := range map[string]connectapi.Value{
		"text":             connectapi.NewValue(connectapi.StringSchema, []byte(text)),
		"array":            connectapi.NewValue(arraySchema, append(binary.AppendVarint(nil, int64(size)), make([]byte, size+1)...)),
		"defaults":         connectapi.NewValue(defaults.MustBuild(), bytes.Repeat(connectapi.AppendNull(nil), 8000)),
		"JSON text":        valueOf(nil, `{"a":"`+text+`"}`),
		"JSON array":       valueOf(nil, `{"a":`+zeros+`}`),
		"JSON list":        valueOf(nil, strings.ReplaceAll(zeros, "0", `""`)),
		"JSON nested":      valueOf(nil, nested(`{"a":`, "}")),
		"JSON names":       valueOf(nil, "{"+numbered(`"a#":""`, 8000)+"}"),
		"JSON duplicates":  valueOf(nil, members(20_000)),
		"JSON members":     valueOf(nil, members(size/6)),
		"JSON event":       valueOf(nil, `{"op":"c","source":{"a":1},"after":{"a":"`+text+`"}}`),
		"event":            event(text),
		"event with array": event(zeros),
		"event nested":     event(nested("[", "]")),
	} {
		records[name] = Record{Topic: "t", Key: v, Value: v}
	}

	records["header"] = Record{Topic: "t", Value: event(""), Headers: []connectapi.Header{{Name: "a", Value: records["JSON list"].Value}}}
	headers := make([]connectapi.Header, 20_000)
	for i := range headers {
		headers[i].Name = fmt.Sprint(i)
	}
	records["headers"] = Record{Topic: "t", Value: event(""), Headers: headers}
	return records
}

// hostileChains returns the setups of the chains that try a class.
func hostileChains(t *testing.T, class string) (chains []string) {
	name, _, _ := strings.Cut(shortName(class), "$")
	setups := hostileSetups()[name]
	if class == "org.apache.kafka.connect.transforms.Filter" {
		setups = []string{""}
	}
	if len(setups) == 0 {
		t.Errorf("hostileSetups has nothing for %s", class)
	}

	if slices.Contains(PredicateClasses(), class) {
		class = "Filter if " + class
	}
	for _, setup := range setups {
		chains = append(chains, strings.TrimSuffix(class+"; "+setup, "; "))
	}
	return chains
}

func TestEachClassHasAHostileSetup(t *testing.T) {
	for _, class := range slices.Concat(Classes(), PredicateClasses()) {
		for _, setup := range hostileChains(t, class) {
			newChain(t, setup)
		}
	}
}

func TestNoRecordTakesMuchMemory(t *testing.T) {
	tier.In(t, tier.Oracle)
	// All allocations count. A slice that grows by appending allocates five times its final size.
	const size, maxAllocated = 8 << 20, 400 << 20
	records := hostileRecords(size)

	for _, class := range slices.Concat(Classes(), PredicateClasses()) {
		for _, setup := range hostileChains(t, class) {
			for name, r := range records {
				chain := newChain(t, setup)
				chain.SetLogger(slog.New(slog.DiscardHandler))
				r.Headers = slices.Clone(r.Headers)

				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				_, err := chain.Apply(t.Context(), &r)
				runtime.ReadMemStats(&after)

				if allocated := after.TotalAlloc - before.TotalAlloc; allocated > maxAllocated {
					t.Errorf("%.150s <- %s: %d MiB were allocated (%.100v)", setup, name, allocated>>20, err)
				}
			}
		}
	}
}

// If the checks of keys looked at this one, they would take hours.
func TestAKeyWithManyMembersPassesQuickly(t *testing.T) {
	r := hostileRecords(1 << 20)["JSON members"]

	if _, err := newChain(t, "InsertField$Key; static.field=b; static.value=c >> ReplaceField$Key; exclude=b").Apply(t.Context(), &r); err != nil {
		t.Error(err)
	}
}

func TestWhatIsTooLargeIsAnErrorThatSaysSo(t *testing.T) {
	const filter = "io.debezium.transforms.Filter; condition="
	records := hostileRecords(3 << 20)
	for _, c := range []struct{ setup, record, want string }{
		{"InsertField$Value; static.field=a; static.value=b", "JSON members", "more than 500000 members"},
		{"ValueToKey; replace.null.with.default=true; fields=" + numbered("a#", 1000), "defaults", "has grown to"},
		{"EventRouter; table.fields.additional.placement=" + numbered("payload:envelope:a#", 10), "event", "has grown to"},
		{filter + "size([value.a]) == 1", "JSON array", "limit of 500000 elements"},
		{filter + "value.split('')[0] == ''", "text", "limit"},
		{filter + "has(value.a)", "JSON array", "true <nil>"},
		{"ExtractField$Value; field=a", "JSON members", "true <nil>"},
	} {
		r := records[c.record]
		if got := fmt.Sprint(newChain(t, c.setup).Apply(t.Context(), &r)); !strings.Contains(got, c.want) {
			t.Errorf("%.80s <- %s: got %.200s, want %s", c.setup, c.record, got, c.want)
		}
	}
}

func TestChainEndsWithItsContext(t *testing.T) {
	chain := newChain(t, "RegexRouter; regex=a; replacement=b >> RegexRouter; regex=b; replacement=c")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r := &Record{Topic: "a"}

	_, err := chain.Apply(ctx, r)

	if !errors.Is(err, context.Canceled) || r.Topic == "c" {
		t.Errorf("got topic %s and %v", r.Topic, err)
	}
}

func TestHeadersDoNotKeepTheValuesOfEarlierTransforms(t *testing.T) {
	const pair = "InsertField$Value; topic.field=t >> HeaderFrom$Value; operation=copy; fields=t; headers=t"
	chain := newChain(t, strings.Repeat(pair+" >> ", 19)+pair)
	r := &Record{Topic: "t", Value: valueOf(nil, `{"a":"`+strings.Repeat("x", 1<<20)+`"}`)}
	before := liveBytes()

	_, err := chain.Apply(t.Context(), r)

	if kept := liveBytes() - before; err != nil || kept > 3<<20 {
		t.Errorf("the record keeps %d bytes more (%v)", kept, err)
	}
	runtime.KeepAlive(r)
}

func TestSchemasCannotGrowWithoutLimit(t *testing.T) {
	names := numbered("h#", 100)
	round := "Drop$Value; schema.behavior=force_optional >> HoistField$Value; field=a >> " +
		"HeaderFrom$Value; operation=copy; fields=" + numbered("a", 100) + "; headers=" + names + " >> " +
		"HeaderToValue; operation=move; fields=" + names + "; headers=" + names
	copies := "HeaderFrom$Value; operation=copy; fields=" + numbered("a,b", 100) + "; headers=" + numbered("h#", 200)
	large := connectapi.NewSchema(connectapi.TypeBoolean).Doc(strings.Repeat("x", 1<<20)).MustBuild()
	row := connectapi.NewStruct("").Field("a", large).Field("b", connectapi.BooleanSchema).MustBuild()

	for setup, want := range map[string]string{
		round + " >> " + round: "more than 32 MiB",
		copies:                 "64 MiB together",
	} {
		r := &Record{Value: connectapi.NewValue(row, []byte{0, 0})}
		if _, err := newChain(t, setup).Apply(t.Context(), r); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.60s: got %v, want %s", setup, err, want)
		}
	}
}

func TestAChainDoesNotKeepAKeyForEachTransform(t *testing.T) {
	key := valueOf(nil, `{"a":"`+strings.Repeat("x", 256<<10)+`"}`)
	deleted := eventOf(outboxSchema, "d", "null", "null")
	for _, setup := range []string{
		"InsertField$Key; topic.field=t",
		"ExtractChangedRecordState; header.changed.name=a",
	} {
		chain := newChain(t, strings.Repeat(setup+" >> ", 40)+"Filter")
		before := liveBytes()

		_, err := chain.Apply(t.Context(), &Record{Topic: "t", Key: key, Value: deleted})

		if kept := liveBytes() - before; err != nil || kept > 2<<20 {
			t.Errorf("%s: the chain keeps %d bytes (%v)", setup, kept, err)
		}
		runtime.KeepAlive(chain)
	}
}

func TestWhatIsRepeatedIsNotCopiedEachTime(t *testing.T) {
	text := connectapi.NewStruct("").Field("a", connectapi.StringSchema).MustBuild()
	withHeaders := &Record{Value: valueOf(text, `{"a":"`+strings.Repeat("x", 100_000)+`"}`)}
	for i := range 1000 {
		withHeaders.AddHeader("h", connectapi.NewValue(connectapi.StringSchema, fmt.Append(nil, i)))
	}
	columns := strings.ReplaceAll(numbered("a#:int32?", 2000), ",", " ")
	wide := &Record{Value: eventOf(eventSchemaOf(columns), "c", "null", "{}")}

	for setup, r := range map[string]*Record{
		"HeaderToValue; operation=move; headers=h; fields=h":               withHeaders,
		"ExtractNewRecordState; add.headers=" + numbered("before:h#", 200): wide,
	} {
		chain := newChain(t, setup)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := chain.Apply(t.Context(), r)
		runtime.ReadMemStats(&after)

		if allocated := after.TotalAlloc - before.TotalAlloc; err != nil || allocated > 10<<20 {
			t.Errorf("%.40s: got %v after %d MiB", setup, err, allocated>>20)
		}
	}
	if h, _ := withHeaders.Value.Field("h"); string(h.Encoded()) != "999" {
		t.Errorf("got the header %s, want the last one", h.Encoded())
	}
}

func TestClearedHeadersAreNotKept(t *testing.T) {
	headers := []connectapi.Header{{Name: "a", Value: valueOf(nil, "1")}}
	r := &Record{Headers: headers}

	r.ClearHeaders()

	if len(r.Headers) > 0 || !headers[0].Value.IsNull() {
		t.Errorf("the record has %v, and keeps %v", r.Headers, headers)
	}
}
