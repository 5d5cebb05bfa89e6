package control

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/settingname"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/plugins"
)

const file = `
name: shop
source: {url: "db://cdc:${env:PASSWORD}@db/shop?tls=on", replica_identity: auto, config: {fetch: 5}}
tables: [{match: orders, mask: {email: hash}}]
targets:
  lake: {url: "files:///var/lake", mode: history, tables: [a, b], adopt: true, tasks: 2}
schema_changes: pause
`

func compile(
	t *testing.T, text string, changes ...func(source, sink *plugins.ConnectorClass),
) (map[string]map[string]string, error) {
	t.Helper()
	p, err := pipelinefile.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}

	source, sink := &plugins.ConnectorClass{}, &plugins.ConnectorClass{}
	source.Name, source.Config, sink.Name, sink.Sink = "database", &connectapi.ConfigDef{}, "folder", true
	sink.Config = &connectapi.ConfigDef{}
	source.PipelineProtocol, sink.PipelineProtocol = plugins.PipelineProtocol, plugins.PipelineProtocol
	source.Capabilities = &connectapi.Capabilities{
		Changes: &connectapi.ChangeStream{TopicPrefix: connectapi.Derived{"{prefix|older}"}, SignalTopic: connectapi.Derived{"{prefix}-signal"}},
		Endpoints: []connectapi.Endpoint{{Schemes: []string{"db"}, Needs: []string{"host", "database"}, Settings: map[string]string{
			"address": "{host}:{port|1}/{database}", "user": "{user}", "password": "{password}", "tls": "{query.tls}",
			"identity": "{query.replica_identity}", "slot": "{pipeline}_{id}", "fetch": "1",
		}}},
	}
	sink.Capabilities = &connectapi.Capabilities{Endpoints: []connectapi.Endpoint{{
		Schemes: []string{"files"}, Example: "files:///data", Needs: []string{"path"}, Settings: map[string]string{"folder": "{path}"},
	}}}
	for _, change := range changes {
		change(source, sink)
	}
	classes := []*plugins.ConnectorClass{source, sink}
	return Compile(Input{
		Pipeline: features.Resolve(p, classes), ID: "id1", Secret: "s", Approved: map[string]string{"lake": "x"},
		Classes: classes,
	})
}

func TestAPluginOfAnotherPipelineProtocolIsRefused(t *testing.T) {
	for want, change := range map[string]func(source, sink *plugins.ConnectorClass){
		"source: the plugin database () names no version":      func(source, _ *plugins.ConnectorClass) { source.PipelineProtocol = 0 },
		"targets.lake: the plugin folder () speaks version 99": func(_, sink *plugins.ConnectorClass) { sink.PipelineProtocol = 99 },
	} {
		_, err := compile(t, file, change)

		if got := fmt.Sprint(err); !strings.HasPrefix(got, want) || !strings.Contains(got, "rebuild the plugin") {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestAPlainConnectorOfAPipelineNeedsNoPipelineProtocol(t *testing.T) {
	webhook := &plugins.ConnectorClass{}
	webhook.Sink = true
	webhook.Capabilities = &connectapi.Capabilities{Endpoints: []connectapi.Endpoint{{Schemes: []string{"webhook+https"}}}}
	p, err := pipelinefile.Parse([]byte(`{name: shop, source: {connector: {connector.class: old}},
		targets: {hook: {url: "webhook+https://hooks.example/a"}, sink: {connector: {connector.class: old}}}}`))
	if err != nil {
		t.Fatal(err)
	}
	in := Input{Pipeline: features.Resolve(p, []*plugins.ConnectorClass{webhook})}

	if err := in.checkProtocols(); err != nil || in.Targets[0].Class != webhook {
		t.Errorf("the plugin of the webhook is %v: %v", in.Targets[0].Class, err)
	}
}

func TestAFileBecomesASourceAndSinks(t *testing.T) {
	got, err := compile(t, file)
	for _, config := range got {
		delete(config, settingname.Key) // see TestAConnectorGetsTheNamesOfItsSettingsAndKeepsItsMessages
	}

	want := map[string]map[string]string{
		"source": {
			"name": "shop.source", "connector.class": "database", "key.converter": byteConverter, "value.converter": byteConverter,
			"address": "db:1/shop", "user": "cdc", "password": "${env:PASSWORD}", "tls": "on", "identity": "auto", "slot": "shop_id1",
			"fetch": "5", "prefix": "shop.id1", "replica.enabled": "true", "replica.secret": "s",
			"replica.rules":                             `[{"match":"orders","mask":{"email":"hash"}}]`,
			"topic.creation.default.partitions":         "1",
			"topic.creation.default.replication.factor": "-1",
			"topic.creation.default.cleanup.policy":     "delete",
			"topic.creation.default.max.message.bytes":  "16777216",
		},
		"lake": {
			"name": "shop.lake", "connector.class": "folder", "key.converter": byteConverter, "value.converter": byteConverter,
			"folder": "/var/lake", "tasks.max": "2", "topics.regex": `shop\.id1\.table\..*`, "replica.enabled": "true",
			"replica.hiding": `{"id":"","rules":[{"match":"orders","mask":{"email":"hash"}}]}`,
			"replica.owner":  "shop/id1/lake", "replica.target": "lake", "replica.mode": "history", "replica.tables": "a,b",
			"replica.adopt": "*", "replica.schema.changes": "pause", "replica.approved": "x",
		},
	}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}

func TestNothingInAFileIsIgnored(t *testing.T) {
	for _, c := range [][3]string{
		{"db://", "mariadb://", "mariadb://: run `penstock plugin install mysql`"},
		{"db://", "files://", "source.url: no installed plugin takes this kind of URL, files://. Here it can begin with db://"},
		{"/shop?", "?", "source.url: it needs a database"},
		{"tls=on", "tsl=on", `unknown parameter "tsl". Its parameters are: replica_identity, tls`},
		{"files:///var", "files://var", "targets.lake.url: a URL with files:// has no host, as in files:///data"},
		{"fetch: 5", "prefix: other", "source.config: the pipeline decides prefix itself"},
		{"tasks: 2", "config: {replica.owner: other}", "the pipeline decides replica.owner itself"},
		{"tasks: 2", "config: {penstock.owner: ''}", "the pipeline decides penstock.owner itself"},
		{"tasks: 2", "ssh: {host: bastion, user: u}", "targets.lake.ssh is not supported by a target with files://"},
		{"replica_identity: auto", "auth: aws-iam", "source.auth: aws-iam is not supported by a source with db://"},
		{"mode: history, tables: [a, b], adopt: true, tasks: 2", "consistency: transactional", "consistency: transactional is not supported"},
		{"mode: history", "schema: full", "targets.lake.schema: full is not supported by a target with files://"},
		{"schema_changes: pause", "topics: debezium", "topics is not supported by a source with db://"},
	} {
		if _, err := compile(t, strings.Replace(file, c[0], c[1], 1)); !strings.Contains(fmt.Sprint(err), c[2]) {
			t.Errorf("%s gives %v, want %s", c[1], err, c[2])
		}
	}
}

func TestTheModeOfATargetStays(t *testing.T) {
	with := func(name, mode string) api.Pipeline {
		return api.Pipeline{Targets: map[string]api.PipelineTarget{name: {Mode: mode}}}
	}
	if CheckChange(with("a", ""), with("a", "history")) == nil {
		t.Error("the mode was changed")
	}
	if CheckChange(with("a", ""), with("a", "mirror")) != nil || CheckChange(with("a", ""), with("b", "history")) != nil {
		t.Error("the same mode, or a new target, was refused")
	}
}

func TestASourceSendsWholeRowsIfItCanAndASinkNeedsThem(t *testing.T) {
	withSetting, err := connectapi.ConfigOf[struct {
		SendsWholeRows bool `connect:"replica.whole.rows,default=false" doc:"Whole rows."`
	}]()
	if err != nil {
		t.Fatal(err)
	}

	for i, c := range []struct {
		source   *connectapi.ConfigDef
		isNeeded bool
		want     string
	}{{withSetting, true, "true"}, {withSetting, false, ""}, {&connectapi.ConfigDef{}, true, ""}} {
		configs, err := compile(t, file, func(source, sink *plugins.ConnectorClass) {
			source.Config, sink.Capabilities.NeedsWholeRows = c.source, c.isNeeded
		})

		if got := configs["source"]["replica.whole.rows"]; got != c.want || err != nil {
			t.Errorf("case %d: got %q and %v, want %q", i, got, err, c.want)
		}
	}
}
