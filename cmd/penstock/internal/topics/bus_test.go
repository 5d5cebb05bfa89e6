package topics

import (
	"reflect"
	"testing"

	"github.com/penstockio/penstock/rest/api"
)

func TestABusFileKeepsTheSettingsThatItLeavesOut(t *testing.T) {
	present := api.Bus{
		Sources:  []string{"orders"},
		Webhooks: map[string]api.InboundWebhook{"hub": {Scheme: "github"}},
		Schemas:  "check",
		Trace:    "failed",
	}
	file := busFile{Bus: api.Bus{Sources: []string{}, Trace: "off"}}

	file.keepOmitted(present)

	want := api.Bus{Sources: []string{}, Webhooks: present.Webhooks, Schemas: "check", Trace: "off"}
	if !reflect.DeepEqual(file.Bus, want) {
		t.Errorf("got %+v, want %+v", file.Bus, want)
	}
}
