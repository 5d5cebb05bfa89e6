package acceptance

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
)

func describeSink(t *testing.T, capabilities *connectapi.Capabilities) host.Description {
	t.Helper()
	type config struct {
		Password connectapi.Password `connect:"password"`
	}
	definition, err := connectapi.ConfigOf[config]()
	if err != nil {
		t.Fatal(err)
	}

	d := host.Description{Sink: true, Config: definition}
	d.Capabilities = capabilities
	return d
}

func TestCapabilitiesThatContradictTheirConnectorAreFound(t *testing.T) {
	for capabilities, isWrong := range map[*connectapi.Capabilities]bool{
		nil:                                   false,
		{NeedsOrder: connectapi.Always}:       false,
		{NeedsOrder: "nonsense"}:              true,
		{CanRebuild: connectapi.Always}:       true,
		{Changes: &connectapi.ChangeStream{}}: true,
		{CopySettings: map[string]string{"mode": "upsert"}}: true,
	} {
		if problems := capabilityProblems(describeSink(t, capabilities)); len(problems) > 0 != isWrong {
			t.Errorf("%+v has the problems %q", capabilities, problems)
		}
	}
}

func TestMalformedConditionsAreFound(t *testing.T) {
	for condition, isWrong := range map[*connectapi.Condition]bool{
		{Code: "target-lost", Message: "it is gone"}:                                                false,
		{Code: "Target lost", Message: "it is gone"}:                                                true,
		{Code: "target-lost"}:                                                                       true,
		{Code: "refused", Message: "hunter2 is wrong"}:                                              true,
		{Code: "lost", Message: "a", Remedy: connectapi.Remedy{Action: connectapi.ActionResync}}:    true,
		{Code: "lost", Message: "a", Remedy: connectapi.Remedy{Action: connectapi.ActionConfigure}}: true,
	} {
		problems := conditionProblems(*condition, describeSink(t, nil), map[string]string{"password": "hunter2"})

		if len(problems) > 0 != isWrong {
			t.Errorf("%+v has the problems %q", condition, problems)
		}
	}
}
