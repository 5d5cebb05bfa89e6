package control

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/plugins"
)

func TestAFollowerGetsWhatTheRulesNowHide(t *testing.T) {
	target := api.PipelineTarget{Connector: map[string]string{"connector.class": "any"}}
	file := api.Pipeline{Name: "shop", Exclude: []string{"email"}, Targets: map[string]api.PipelineTarget{"queue": target}}
	in := Input{Pipeline: features.ResolveFile(file), ID: "id", HasOlderRules: true}
	in.Sources[0].Class = &plugins.ConnectorClass{}
	in.Sources[0].Class.Config, _ = connectapi.NewConfigDef(connectapi.ConfigKey{Name: streamspec.HidingIDKey})

	config, err := in.compileFollower(in.Targets[0])

	if err != nil || !strings.Contains(config[streamspec.HidingKey], `"exclude":["email"]`) {
		t.Errorf("the follower has %v: %v", config, err)
	}
}

func TestAColumnIsNotHiddenLaterIfAPluginWouldStillDeliverIt(t *testing.T) {
	before := api.Pipeline{Name: "shop", Targets: map[string]api.PipelineTarget{"lake": {}}}
	after := before
	after.Exclude = []string{"email"}
	in := Input{Pipeline: features.ResolveFile(after), StoredFile: before}

	refusal := in.checkWaitingChanges(map[string]map[string]string{"lake": {}})
	err := in.checkWaitingChanges(map[string]map[string]string{"lake": {streamspec.HidingKey: "{}"}})

	if refusal == nil || !strings.Contains(refusal.Error(), "Upgrade those plugins") || err != nil {
		t.Errorf("an old plugin gives %v, and a new one %v", refusal, err)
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
