package pipelinefile

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
	"github.com/penstockio/penstock/rest/api"
)

const example = `name: shop
source:
  url: db://cdc:${env:DB_PASSWORD}@db:3306/shop
  config: {pin: 0123, fast: yes}
tables:
  - match: "orders_*"
    to: orders
    where: row.status != "draft"
  - match: customers
    exclude: password_hash
    mask: {email: hash, phone: null}
targets:
  lake: {url: "files:///var/lake", adopt: true, tasks: 2}
  search: {url: "index+http://search:9200", tables: [orders], adopt: false}
verify: {every: 7d, rows_per_second: 500, repair: true}
loads: {readers: 8, rows_per_second: 200000}
schema_changes: pause
`

func TestAFileReadsTheSameInEveryForm(t *testing.T) {
	want := api.Pipeline{
		Name:   "shop",
		Source: api.PipelineSource{URL: "db://cdc:${env:DB_PASSWORD}@db:3306/shop", Config: map[string]string{"pin": "0123", "fast": "yes"}},
		Tables: []api.TableRule{
			{Match: "orders_*", To: "orders", Where: `row.status != "draft"`},
			{Match: "customers", Exclude: []string{"password_hash"}, Mask: map[string]string{"email": "hash", "phone": "null"}},
		},
		Targets: map[string]api.PipelineTarget{
			"lake":   {URL: "files:///var/lake", Adopt: []string{"*"}, Tasks: 2},
			"search": {URL: "index+http://search:9200", Tables: []string{"orders"}},
		},
		SchemaChanges: "pause",
		Verify:        api.VerifySchedule{Every: "7d", RowsPerSecond: 500, Repairs: true},
		Loads:         api.LoadLimits{Readers: 8, RowsPerSecond: 200000},
	}
	asJSON, _ := json.MarshalIndent(want, "", "\t")

	forms := textfiletest.Forms(example)
	maps.Copy(forms, map[string]string{
		"BOM and CRLF": "\uFEFF" + strings.ReplaceAll(example, "\n", "\r\n"),
		"with markers": "---\n" + example + "---\n",
		"JSON":         string(asJSON),
		"escaped JSON": strings.ReplaceAll(string(asJSON), "/", `\/`),
	})
	for form, text := range forms {
		got, err := Parse([]byte(text))
		if diff := cmp.Diff(want, got); err != nil || diff != "" || Check(got) != nil {
			t.Errorf("%s: %v, %v\n%s", form, err, Check(got), diff)
		}
	}
}

func TestMistakesAreNamedWithoutPasswords(t *testing.T) {
	for _, c := range []struct{ old, replacement, want string }{
		{"    where:", "    were:", `line 8: tables has the unknown key "were"; did you mean where?`},
		{"tasks: 2", "partition_by: day", `line 13: targets.lake has the unknown key "partition_by". Its keys are url, mode,`},
		{"tasks: 2", "task: 2", `line 13: targets.lake has the unknown key "task"; did you mean tasks?`},
		{"tasks: 2", "tasks: hunter2", "line 13: targets.lake.tasks must be a whole number"},
		{"name: shop", "name: shop\nname: other", `line 2: the pipeline has the key "name" twice`},
		{"every: 7d", "every: 7", "verify.every must be a time"},
		{"every: 7d, ", "", "verify.every must be a time"},
		{"readers: 8", "readers: 257", "loads.readers: it must be from 1 to 256"},
		{"second: 200000", "second: -1", "loads.rows_per_second: it must be above 0"},
		{"second: 500", "second: -1", "verify.rows_per_second must be"},
		{"repair: true", "repair: hunter2", "verify.repair must be true or false"},
		{"name: shop", "name: a.b", "name: a name has"},
		{"  lake:", "  source:", "reserved"},
		{"email: hash", "email: hunter2", "must be hash or null"},
		{"tables: [orders]", "tables: []", "empty list"},
		{"tables: [orders]", `tables: ["a,b"]`, "has a comma"},
		{"pause\n", "pause\n---\nname: other", "more than one document"},
		{"schema_changes: pause", "schema_changes: stop", "evolve or keep_columns or pause"},
		{"pin: 0123", "pin: *hunter2", "quotes"},
		{"pin: 0123", "pin: !hunter2", "quotes"},
		{"pin: 0123", "pin: &hunter2", "quotes"},
		{"name: shop", "name: #hunter2", "quotes"},
		{"name: shop", "name: sh\xf6p", "not in UTF-8"},
		{`{url: "files:///var/lake", adopt: true, tasks: 2}`, "db://u:hunter2@h/d", "line 13: targets.lake must be a mapping"},
		{`url: "files:///var/lake"`, "db://u:hunter2@h/d", "looks like a URL"},
		{"${env:DB_PASSWORD}", "hunter2/x", "%2F"},
		{"${env:DB_PASSWORD}", "12/hunter2", "%2F"},
		{"${env:DB_PASSWORD}", "a@b?hunter2", "%3F"},
		{"${env:DB_PASSWORD}", "hunter2%", "%25"},
		{":3306", ":99999", "port"},
		{"db://cdc:${env:DB_PASSWORD}@db:3306/shop", "${env:URL}", "must begin with a scheme"},
		{example, "", "empty"},
	} {
		p, err := Parse([]byte(strings.Replace(example, c.old, c.replacement, 1)))
		if err == nil {
			err = Check(p)
		}
		if text := fmt.Sprint(err); !strings.Contains(text, c.want) || strings.Contains(text, "hunter2") {
			t.Errorf("%q gives %v, want %q", c.replacement, err, c.want)
		}
	}
}

func TestAliasesCanNotMultiplyAFile(t *testing.T) {
	text := "tables:\n  - &rule {match: " + strings.Repeat("x", 10_000) + "}\n" + strings.Repeat("  - *rule\n", 1000)
	if _, err := Parse([]byte(text)); err == nil {
		t.Error("ten megabytes of rules were taken")
	}
}

func TestURLsKeepTheirReferences(t *testing.T) {
	for text, want := range map[string]URL{
		"DB://u%40x:p%2Fs@s#@[::1]:5/d%20b?a=1%262&b=": {
			Scheme: "db", User: "u@x", Password: "p/s@s#", Host: "[::1]", Port: "5", Path: "/d b",
			Query: map[string]string{"a": "1&2", "b": ""}, RawQuery: "a=1%262&b=",
		},
		"db://u:${file:/run/a%b@c:key}@${env:HOST}:${env:PORT}/d": {
			Scheme: "db", User: "u", Password: "${file:/run/a%b@c:key}", Host: "${env:HOST}", Port: "${env:PORT}", Path: "/d",
		},
		"files:///home/a@b/lake": {Scheme: "files", Path: "/home/a@b/lake"},
	} {
		got, err := ParseURL(text)
		if diff := cmp.Diff(&want, got, cmpopts.IgnoreUnexported(URL{}), cmpopts.EquateEmpty()); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", text, err, diff)
		}
	}
}

func TestSecretsAreHiddenOrBecomeVariables(t *testing.T) {
	p := api.Pipeline{
		Source: api.PipelineSource{URL: "db://u:hunter2@h/d?sslpassword=hunter2&sslmode=require"},
		Targets: map[string]api.PipelineTarget{
			"my-lake": {URL: "db://u:${env:X}@h/d?api_key=hunter2", Config: map[string]string{"s3.secret": "hunter2", "size": "1"}},
		},
	}

	masked := Masked(p, nil)
	printed, variables := WithVariables(p)

	if got, want := masked.Source.URL, "db://u:[hidden]@h/d?sslpassword=[hidden]&sslmode=require"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, want := printed.Targets["my-lake"].URL, "db://u:${env:X}@h/d?api_key=${env:MY_LAKE_API_KEY}"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if want := []string{"DB_PASSWORD", "DB_SSLPASSWORD", "MY_LAKE_API_KEY", "MY_LAKE_S3_SECRET"}; !slices.Equal(variables, want) {
		t.Errorf("the variables are %v, want %v", variables, want)
	}
	if text := fmt.Sprint(masked, printed, MaskedURL("db://u:hunter2/@h")); strings.Contains(text, "hunter2") {
		t.Errorf("a password is left: %s", text)
	}
	if strings.Count(fmt.Sprint(p), "hunter2") != 4 {
		t.Errorf("the original was changed: %v", p)
	}
}

func TestTheSecretOfMasksAndTunnelsAreChecked(t *testing.T) {
	const file = "name: shop\ntargets: {lake: {url: 'iceberg:///lake'}}\nsource:\n  url: mysql://cdc@db/shop\n"
	for keys, want := range map[string]string{
		"mask_secret: ${env:SECRET}":        "",
		"mask_secret: hunter2":              "must be a reference",
		"mask_secret: hunter2${env:SECRET}": "must be a reference",
		"  ssh: {host: bastion, user: u}":   "",
		"  ssh: {key_file: /key}":           "source.ssh needs a host and a user",
		"  auth: iam":                       "source.auth must be password or aws-iam",
	} {
		p, err := Parse([]byte(file + keys))
		if err == nil {
			err = Check(p)
		}

		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2")) {
			t.Errorf("%s gives %v, want %q", keys, err, want)
		}
	}
}

func TestTheNullOfYAMLNamesAMask(t *testing.T) {
	for value, want := range map[string]string{"null": "null", "~": "null", "NULL": "null", "": ""} {
		mask := "mask: {email: " + value + "}"

		p, err := Parse([]byte(mask + "\ntables: [{match: t, " + mask + "}]"))

		if err != nil || p.Mask["email"] != want || p.Tables[0].Mask["email"] != want || (checkHiding(p) == nil) != (want != "") {
			t.Errorf("%s gives %v and %v: %v", mask, p.Mask, p.Tables, err)
		}
	}
}
