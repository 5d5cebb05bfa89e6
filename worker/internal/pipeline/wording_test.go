package pipeline

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/plugins"
)

func TestMessagesGetTheWordsOfTheURLAndTheFile(t *testing.T) {
	type settings struct {
		Address  string `connect:"db.address" doc:"Address."`
		Password string `connect:"db.password" doc:"Password."`
		Port     string `connect:"port" doc:"Port."`
		TLS      string `connect:"db.tls.mode" doc:"TLS."`
		Slot     string `connect:"slot.name" doc:"Slot."`
		Fetch    string `connect:"fetch.size" doc:"Rows."`
	}
	sink, err := &plugins.ConnectorClass{}, error(nil)
	if sink.Config, err = connectapi.ConfigOf[settings](); err != nil {
		t.Fatal(err)
	}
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
	wording := NewWording(api.Pipeline{Targets: map[string]api.PipelineTarget{"copy": target}}, "copy", []*plugins.ConnectorClass{sink})

	for message, want := range map[string]string{
		"Check db.password and db.address.":                "Check the URL's password and the URL.",
		"set db.tls.mode=full, or remove db.tls.mode":      "set ?tls=full, or remove the URL's parameter tls",
		"Invalid value x for configuration db.tls.mode":    "Invalid value x for the URL's parameter tls",
		"port: the port of the database is closed":         "the port of the database is closed",
		"name it in replica.adopt, or set tasks.max=2":     "name it in targets.copy.adopt, or set targets.copy.tasks: 2",
		"choose another slot.name":                         "choose another slot.name (a pipeline file takes slot.name under targets.copy.config)",
		"fetch.size: it must be above 0":                   "fetch.size: it must be above 0",
		"shop.orders: column shop.db.password is too long": "shop.orders: column shop.db.password is too long",
	} {
		if got := wording.Reword(message); got != want {
			t.Errorf("%s\n got: %s\nwant: %s", message, got, want)
		}
	}
}
