package pipelinefile

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/penstockio/penstock/rest/api"
)

type settings = map[string]string

func mustParse(t *testing.T, file string) api.Pipeline {
	t.Helper()
	p, err := Parse([]byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func maskByNames(p api.Pipeline) api.Pipeline { return Masked(p, nil) }

func TestSettingsAreThePathsOfTheFile(t *testing.T) {
	want := mustParse(t, `
name: shop
source: {url: "mysql://cdc:a#b@db/shop", config: {database.ssl.mode: "true", empty: ""}, ssh: {host: h, user: "007"}}
exclude: [pin, "pass*"]
mask: {email: hash, phone: null}
tables: [{match: orders, where: 'row.a == "b"'}, {match: "*"}]
documents: {orders: {root: orders, embed: {customer: {table: customers, on: {customer_id: id}}}}}
targets:
  a: {url: "sqlite:///a", adopt: true, tasks: 2, initial_load: false, tables: ["*"]}
  a-b: {url: "sqlite:///b", tables: [x, y]}
`)

	got, err := ParseSettings(settings{
		"name": "shop", ClassKey: Class, "tasks.max": "1",
		"source.url": "mysql://cdc:a#b@db/shop", "source.config.database.ssl.mode": "true", "source.config.empty": "",
		"source.ssh": `{"host": "h", "user": "007"}`, "verify": " ",
		"exclude": "pin, pass*", "mask.email": "hash", "mask.phone": "null",
		"tables":                "- match: orders\n  where: row.a == \"b\"\n- match: '*'\n",
		"documents.orders.root": "orders", "documents.orders.embed.customer.table": "customers",
		"documents.orders.embed.customer.on.customer_id": "id",
		"targets.a.url": "sqlite:///a", "targets.a.adopt": "TRUE", "targets.a.tasks": " 2", "targets.a.initial_load": "false",
		"targets.a.tables": "*", "targets.a-b": "{url: 'sqlite:///b', tables: [x, y]}",
	})
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v: %s", err, d)
	}
}

func TestMistakeNamesItsSettingAndNoValue(t *testing.T) {
	for name, c := range map[string]struct{ value, want string }{
		"source.uri":          {"hunter2", "did you mean url"},
		"transforms":          {"hunter2", `unknown key "transforms"`},
		"tables.0.match":      {"hunter2", "tables is a list"},
		"source.url.user":     {"hunter2", "source.url has a single value"},
		"targets.a.tasks":     {"hunter2", "must be a whole number"},
		"targets.a.synced_at": {"hunter2", "must be true or false"},
		"targets.b.mode":      {"hunter2", "the setting targets.b stands for all"},
		"tables":              {"- match: a\n  wher: hunter2", "line 2: tables has the unknown key"},
		"exclude":             {`"hunter2, b"`, "write a list as"},
		"targets.a.tables":    {"[]", "is an empty list"},
		"mask":                {"{a: hunter2", "may need quotes"},
		"copy.step":           {"load", "only penstock copy"},
	} {
		given := settings{"targets.b": "{url: x}", name: c.value}

		_, err := ParseSettings(given)

		mistakes := SettingErrors(err)
		if len(mistakes) != 1 || mistakes[0].Setting != name || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", name, err)
		} else if !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
		if shown := MaskedSettings(given, maskByNames); shown[name] != "[hidden]" || shown["targets.b"] == "[hidden]" {
			t.Errorf("%s is shown as %v", name, shown)
		}
	}
}

func TestMaskedSettingsHideOnlySecrets(t *testing.T) {
	const salted = "targets.c.connector.column.mask.hash.MD5.with.salt."
	given := settings{
		ClassKey: Class, "name": "shop", "tables": "- match: a # a comment",
		"source.url": "mysql://cdc:hunter2@db/shop", "source.config.ssl.password": "hunter2",
		"targets.a.url": "mysql://cdc:${env:PASSWORD}@db/a", "targets.a.adopt": "false",
		"targets.b":        "url: webhook+https://h/hunter2\nsecret: hunter2",
		salted + "hunter2": "db.t.a",
		"models.m.api_key": "hunter2",
	}
	want := maps.Clone(given)
	delete(want, salted+"hunter2")
	maps.Copy(want, settings{
		"source.url": "mysql://cdc:[hidden]@db/shop", "source.config.ssl.password": "[hidden]", "models.m.api_key": "[hidden]",
		"targets.b": `{"url":"webhook+https://h/[hidden]","secret":"[hidden]"}`, salted + "[hidden]": "db.t.a",
	})

	if d := cmp.Diff(want, MaskedSettings(given, maskByNames)); d != "" {
		t.Error(d)
	}
}

func TestSettingsFollowAFileAndKeepTheirSpelling(t *testing.T) {
	former := settings{
		ClassKey: Class, "name": "shop", "tasks.max": "1", "source": "url: db://a", "tables": "- match: a", "exclude": "a, b",
		"targets.a.url": "sql://a", "targets.a.adopt": "false", "targets.old.url": "sql://old", "targets.old.adopt": "false",
	}
	file := mustParse(t, `{name: shop, source: {url: "db://a"}, tables: [{match: b}], exclude: [a, b],
		targets: {a: {url: "sql://a"}, new: {url: "sql://new", tasks: 2}}}`)

	want := settings{
		ClassKey: Class, "name": "shop", "tasks.max": "1", "source": "url: db://a", "tables": `[{"match":"b"}]`, "exclude": "a, b",
		"targets.a.url": "sql://a", "targets.a.adopt": "false", "targets.new.url": "sql://new", "targets.new.tasks": "2",
	}
	if d := cmp.Diff(want, SettingsOf(file, former)); d != "" {
		t.Error(d)
	}
}

// fill gives a part of a file random values.
func fill(r *rand.Rand, v reflect.Value, depth int) {
	texts := []string{"a", "b", "a.b", "true", "1.10", "x, y", "*", `"q": [ü] #`, "- c\n"}
	text := func() string { return texts[r.IntN(len(texts))] }

	switch v.Kind() {
	case reflect.String:
		v.SetString(text())
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Pointer:
		v.Set(reflect.ValueOf(new(r.IntN(2) == 0)))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1+r.IntN(2), 2))
		for _, item := range v.Seq2() {
			fill(r, item, depth+1)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range 1 + r.IntN(2) {
			entry := reflect.New(v.Type().Elem()).Elem()
			fill(r, entry, depth+1)
			v.SetMapIndex(reflect.ValueOf(texts[r.IntN(3)]), entry)
		}
	case reflect.Struct:
		for _, field := range v.Fields() {
			if r.IntN(2+depth) == 0 && depth < 6 {
				fill(r, field, depth+1)
			}
		}
	default:
		v.SetInt(1 + r.Int64N(9))
	}
}

func TestEveryFileSurvivesAsSettings(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		var former settings
		for range 3 { // each is an edit of the one before
			var file api.Pipeline
			fill(r, reflect.ValueOf(&file).Elem(), 0)
			file.Name, file.Copy = "shop", api.PipelineCopy{}

			former = SettingsOf(file, former)

			if got, err := ParseSettings(former); err != nil || !Equal(got, file) {
				t.Fatalf("seed %d: %v: %s\nfrom %q", seed, err, cmp.Diff(file, got), former)
			}
		}
	}
}

func TestEachKeyOfTheClassIsDescribedAndAccepted(t *testing.T) {
	var names []string
	for _, key := range SettingKeys() {
		names = append(names, key.Name)
		if _, err := ParseSettings(settings{key.Name: ""}); err != nil || key.Documentation == "" || strings.Contains(key.Documentation, "](") {
			t.Errorf("%s: %v, %q", key.Name, err, key.Documentation)
		}
	}

	for _, want := range []string{ClassKey, "source.url", "source.ssh.host", "tables", "targets.NAME.url", "verify.every"} {
		if !slices.Contains(names, want) {
			t.Errorf("there is no key %s", want)
		}
	}
}

func TestMessageFindsItsSetting(t *testing.T) {
	given := settings{"name": "", "source": "", "tables": "", "targets.a.url": "", "targets.a.config.x.y": ""}
	for _, c := range []struct {
		message api.PlanMessage
		want    string
	}{
		{api.PlanMessage{Message: "source.url: it is missing"}, "source"},
		{api.PlanMessage{Message: "targets.b.url: it is missing"}, "targets.b.url"},
		{api.PlanMessage{Message: "targets: a pipeline needs some"}, "targets"},
		{api.PlanMessage{Message: "targets.a: this url has no such mode"}, "targets.a.url"},
		{api.PlanMessage{Message: "no", Path: "tables[2].where"}, "tables"},
		{api.PlanMessage{Subject: "a", Message: "Invalid value for targets.a.config.x.y"}, "targets.a.config.x.y"},
		{api.PlanMessage{Subject: "a", Message: "no server at source.example"}, "targets.a.url"},
		{api.PlanMessage{Message: "a pipeline has either"}, ClassKey},
	} {
		if got := SettingFor(given, c.message); got != c.want {
			t.Errorf("%+v: got %s, want %s", c.message, got, c.want)
		}
	}
}

func TestRequestsInTheManualAreValid(t *testing.T) {
	body := regexp.MustCompile(`(?s)--json '(.*?)'`)
	for _, page := range []string{"README.md", "docs/pipelines/as-a-connector.md"} {
		text, err := os.ReadFile("../../../" + page)
		if err != nil {
			t.Fatal(err)
		}
		var request struct {
			Name   string
			Config map[string]any
		}
		if err := json.Unmarshal(body.FindSubmatch(text)[1], &request); err != nil {
			t.Fatalf("%s: %v", page, err)
		}

		given := settings{"name": request.Name}
		for name, value := range request.Config {
			if given[name] = fmt.Sprint(value); reflect.TypeOf(value).Kind() != reflect.String {
				given[name] = formatValue(reflect.ValueOf(value))
			}
		}
		if file, err := ParseSettings(given); err != nil || Check(file) != nil || !IsClassOf(given) {
			t.Errorf("%s: %v, %v", page, err, Check(file))
		}
	}
}
