package control

import (
	"cmp"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/settingname"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker/topics"
)

// inputWithURL returns a file whose target "copy" has its settings in all kinds of places.
func inputWithURL(t *testing.T) Input {
	type settings struct {
		Address  string `connect:"db.address" doc:"Address."`
		Password string `connect:"db.password" doc:"Password."`
		Port     string `connect:"port" doc:"Port."`
		TLS      string `connect:"db.tls.mode" doc:"TLS."`
		Slot     string `connect:"slot.name" doc:"Slot."`
		Fetch    string `connect:"fetch.size" doc:"Rows."`
	}
	config, err := connectapi.ConfigOf[settings]()
	if err != nil {
		t.Fatal(err)
	}
	sink := &plugins.ConnectorClass{}
	sink.Config = config
	sink.Sink, sink.Capabilities = true, &connectapi.Capabilities{Endpoints: []connectapi.Endpoint{{
		Schemes: []string{"db"},
		Settings: map[string]string{
			"db.address":  "jdbc:db://{host}/{database}",
			"db.password": "{password}",
			"port":        "{port|1234}",
			"db.tls.mode": "{query.tls}",
			"slot.name":   "penstock_{id}",
		},
	}}}
	target := api.PipelineTarget{URL: "db://host/shop", Config: map[string]string{"fetch.size": "0"}}
	file := api.Pipeline{Targets: map[string]api.PipelineTarget{"copy": target}}
	classes := []*plugins.ConnectorClass{sink}
	return Input{Pipeline: features.Resolve(file, classes), Classes: classes}
}

func TestAConnectorGetsTheNamesOfItsSettingsAndKeepsItsMessages(t *testing.T) {
	in, config := inputWithURL(t), map[string]string{}

	in.addSettingNames(map[string]map[string]string{"copy": config})

	p := topics.Pipeline{File: in.File, Connectors: map[string]map[string]string{".copy": config}}
	names, hints := settingname.In(config), HintsFor(p, "copy", in.Classes)
	for _, c := range [][2]string{
		{names.Of("db.password"), "the URL's password"},
		{names.Phrase("db.address"), "the URL"},
		{names.Phrase("fetch.size"), "configuration fetch.size"},
		{names.Assignment("db.tls.mode"), "?tls="},
		{hints.AddTo("fetch.size: see targets.copy.adopt"), "fetch.size: see targets.copy.adopt"},
		{
			hints.AddTo("slot.name needs db.password"),
			"slot.name needs db.password (db.password is the URL's password; " +
				"a pipeline file takes slot.name under targets.copy.config)",
		},
		{providers.Mask(config, in.Classes[0].Config)[settingname.Key], names.String()},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}

func TestAPipelineThatWasStoredWithoutTheNamesOfItsSettingsGetsThemAsHints(t *testing.T) {
	in := inputWithURL(t)
	hints := HintsFor(topics.Pipeline{File: in.File}, "copy", in.Classes)

	for _, c := range [][2]string{
		{"check db.password", "check db.password (db.password is the URL's password)"},
		{"name it in replica.adopt", "name it in replica.adopt (replica.adopt is targets.copy.adopt)"},
		{"choose another slot.name", "choose another slot.name (a pipeline file takes slot.name under targets.copy.config)"},

		// These stay as they are.
		{"fetch.size: it must be above 0"},
		{"shop.orders: column shop.db.password is too long"},
		{"table db.address has no key"},
		{`the value "see \"x\" or db.address" is no number`},
		{"reading /etc/db.password: it is missing"},
	} {
		message, want := c[0], cmp.Or(c[1], c[0])
		if got := hints.AddTo(message); got != want {
			t.Errorf("%s\n got: %s\nwant: %s", message, got, want)
		}
	}
}

func TestAStatusDoesNotWarnOfMissingTopics(t *testing.T) {
	conditions := []api.ConditionGroup{{Code: "topics-missing"}, {Code: "topics-denied"}}
	status := api.PipelineStatus{Targets: []api.PipelineConnector{{Name: "copy", Conditions: conditions}}}

	ExplainStatus(&status, topics.Pipeline{}, nil)

	if got := status.Targets[0].Conditions; len(got) != 1 || got[0].Code != "topics-denied" {
		t.Errorf("the target has the conditions %+v", got)
	}
	if conditions[0].Code != "topics-missing" {
		t.Errorf("the conditions of the connector were changed to %+v", conditions)
	}
}

func TestAWarningOfTheValidationIsLeftOutIfATaskReportsIt(t *testing.T) {
	all := []api.ConditionGroup{
		{Code: "former-slot", Message: "a slot is left"},
		{Code: "validation-warning", Message: "slot.name: a slot is left"},
		{Code: "validation-warning", Message: "something else\nslot.name: a slot is left"},
	}

	for i, want := range []bool{false, true, false} {
		if got := repeatsAnother(all[i], all); got != want {
			t.Errorf("%q: got %v", all[i].Message, got)
		}
	}
}
