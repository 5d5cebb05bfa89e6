package control

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

func TestAFollowerGetsWhatTheRulesNowHide(t *testing.T) {
	target := api.PipelineTarget{Connector: map[string]string{"connector.class": "any"}}
	file := api.Pipeline{Name: "shop", Exclude: []string{"email"}, Targets: map[string]api.PipelineTarget{"queue": target}}
	in := Input{Pipeline: features.ResolveFile(file), ID: "id", HasOlderRules: true}

	config, err := in.compileFollower(in.Targets[0])

	if err != nil || !strings.Contains(config[streamspec.HidingKey], `"exclude":["email"]`) {
		t.Errorf("the follower has %v: %v", config, err)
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
