package runtime

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/providers"
)

func TestAGrowingCountIsStoredOnlyWithUpdates(t *testing.T) {
	var counts []int64
	var resolutions int
	k := conditionKeeper{
		store:   func(c connectapi.Condition) { counts = append(counts, c.Count) },
		resolve: func(connectapi.Resolution) { resolutions++ },
	}

	for count, withUpdates := range []bool{false, false, false, true} {
		k.keep(connectapi.StatusReport{
			Conditions: []connectapi.Condition{
				{Code: "value-lost", Severity: connectapi.SeverityDataLoss, Count: int64(count)},
				{Code: "slow", Severity: connectapi.SeverityWarning, Count: 99},
			},
			Resolved: []connectapi.Resolution{{Code: "target-lost"}},
		}, withUpdates)
	}

	if !slices.Equal(counts, []int64{0, 3}) || resolutions != 1 {
		t.Errorf("the counts %v were stored, with %d resolutions", counts, resolutions)
	}
}

func TestNoPartOfAConditionShowsASecret(t *testing.T) {
	status := connectapi.StatusReport{Conditions: []connectapi.Condition{
		{Subject: connectapi.Subject{Table: "5ecret"}, Message: "5ecret", Remedy: connectapi.Remedy{Action: connectapi.ActionResync}},
		{Remedy: connectapi.Remedy{Action: connectapi.ActionRunStatement, Statement: "GRANT 5ecret"}},
		{Remedy: connectapi.Remedy{Action: connectapi.ActionConfigure, Settings: map[string]string{"url": "5ecret"}}},
	}}

	hide := strings.NewReplacer("5ecret", "x").Replace
	shown := withoutSecrets(status, hide, hide)

	for _, c := range shown.Conditions {
		if strings.Contains(fmt.Sprint(c), "5ecret") || c.Remedy.Action != "" {
			t.Errorf("it shows %+v", c)
		}
	}
}

func TestTheMildestConditionsAreLeftOutOfAFullStatus(t *testing.T) {
	large := strings.Repeat("x", maxConditionsBytes/3)

	got := fitting([]connectapi.Condition{
		{Code: "a", Severity: connectapi.SeverityWarning, Message: large},
		{Code: "b", Severity: connectapi.SeverityWarning, Message: large},
		{Code: "c", Severity: connectapi.SeverityDataLoss, Message: large},
	})

	if len(got) != 2 || got[0].Code != "a" || got[1].Code != "c" {
		t.Errorf("%d conditions are left", len(got))
	}
}

func TestARewordedConditionIsNotStoredAgainWhenItsTaskEnds(t *testing.T) {
	var stored []string
	k := conditionKeeper{store: func(c connectapi.Condition) { stored = append(stored, c.Message) }}
	report := func(message string) connectapi.StatusReport {
		c := connectapi.Condition{Code: "changes-missing", Severity: connectapi.SeverityDataLoss, Message: message}
		return connectapi.StatusReport{Conditions: []connectapi.Condition{c}}
	}

	k.keep(report("since noon"), false)
	k.keep(report("from noon until one"), false)
	if len(stored) != 2 {
		t.Fatalf("the stored messages are %q, want both", stored)
	}
	if k.keep(report("from noon until one"), true); len(stored) != 2 {
		t.Errorf("the stored messages are %q, want no repeat", stored)
	}
}

func TestAShortPasswordLeavesSubjectsAndRemediesAlone(t *testing.T) {
	secrets := providers.LiteralSecrets(map[string]string{"database.password": "shop"}, nil)
	subject := connectapi.Subject{Topic: "shop.orders", Table: "shop.orders", Column: "shop"}
	remedy := connectapi.Remedy{Action: connectapi.ActionRunStatement, Statement: "GRANT SELECT ON shop.orders TO cdc"}
	status := connectapi.StatusReport{
		Conditions: []connectapi.Condition{{Subject: subject, Message: "no login with shop", Remedy: remedy}},
		Resolved:   []connectapi.Resolution{{Subject: subject}},
	}

	shown := withoutSecrets(status, secrets.Hide, secrets.HideLong)

	c := shown.Conditions[0]
	if c.Subject != subject || c.Remedy.Statement != remedy.Statement || shown.Resolved[0].Subject != subject {
		t.Errorf("it shows %+v", shown)
	}
	if strings.Contains(c.Message, "shop") {
		t.Errorf("the message has the password: %s", c.Message)
	}
}
