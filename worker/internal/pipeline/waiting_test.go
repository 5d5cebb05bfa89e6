package pipeline

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/copies"
	"github.com/penstockio/penstock/rest/api"
)

func TestHidingAColumnWarnsOfQueuedEvents(t *testing.T) {
	targets := map[string]api.PipelineTarget{"bus": {URL: "kafka://"}, "hook": {URL: "webhook+https://example.com"}}
	before := api.Pipeline{Name: "shop", Targets: targets}
	after := api.Pipeline{Name: "shop", Targets: targets, Tables: []api.TableRule{{Match: "t", Exclude: []string{"email"}}}}
	config := map[string]string{tablestream.HidingKey: "{}"}

	warnings := UnhiddenWarnings(before, after, map[string]map[string]string{"shop.bus": config, "shop.hook": config})

	if len(warnings) != 1 || !strings.HasPrefix(warnings[0], "hook: events that are already queued") {
		t.Errorf("the warnings are %q", warnings)
	}
}

func TestTheNextStepOfACopyNeedsNoValidation(t *testing.T) {
	stored := map[string]string{copies.Key: copies.Loads, "url": "a"}

	if NeedsValidation(stored, map[string]string{copies.Key: copies.Finishes, "url": "a"}) {
		t.Error("the next step is validated")
	}
	if !NeedsValidation(stored, map[string]string{copies.Key: copies.Finishes, "url": "b"}) {
		t.Error("another URL is not validated")
	}
	if !NeedsValidation(map[string]string{copies.Key: copies.Finishes, "url": "a"}, stored) {
		t.Error("a new copy is not validated")
	}
}
