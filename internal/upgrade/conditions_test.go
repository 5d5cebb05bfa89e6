package upgrade

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestAKnownTextGetsItsCodeAndSubject(t *testing.T) {
	const due = "table shop.orders needs a snapshot: it was altered"

	got := ConditionFromText(due, connectapi.SeverityDataLoss)

	want := connectapi.Condition{
		Code:     "snapshot-needed",
		Subject:  connectapi.Subject{Table: "shop.orders"},
		Severity: connectapi.SeverityDataLoss,
		Message:  due,
		Remedy:   connectapi.Remedy{Action: connectapi.ActionResync},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestKnownTextsGetTheirRemedies(t *testing.T) {
	for text, want := range map[string]connectapi.Action{
		"index orders has lost documents":                          rebuild,
		"topic t has got more partitions, which moves keys":        fromSnapshot,
		"run penstock connector reload search --from-snapshot now": fromSnapshot,
		"run `penstock connector reload search`":                   rebuild,
		"a reload has got stuck: run penstock connector reload x":  "",
		"the disk is slow": "",
	} {
		if got := ConditionFromText(text, connectapi.SeverityDataLoss).Remedy.Action; got != want {
			t.Errorf("%s: the remedy is %q", text, got)
		}
	}
}
