package legacy

import (
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestPrefixedLinesBecomeConditions(t *testing.T) {
	const due = "table shop.orders needs a snapshot: it was altered"

	got := ParseActivity("warning: mended: index a\nslow\nlasting: " + due + "\nmended: \nactivity: streaming")

	want := connectapi.StatusReport{
		Activity: "streaming",
		Resolved: []connectapi.Resolution{{MessagePrefix: "index a"}},
		Conditions: []connectapi.Condition{
			{Code: Unclassified, Severity: connectapi.SeverityWarning, Message: "slow"},
			{
				Code:     "snapshot-needed",
				Subject:  connectapi.Subject{Table: "shop.orders"},
				Severity: connectapi.SeverityDataLoss,
				Message:  due,
				Remedy:   connectapi.Remedy{Action: connectapi.ActionResync},
			},
		},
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
		if got := Classify(text, connectapi.SeverityDataLoss).Remedy.Action; got != want {
			t.Errorf("%s: the remedy is %q", text, got)
		}
	}
}

func TestOnlyConditionsWithoutACodeAreToldApartByTheirTexts(t *testing.T) {
	isSame := func(code, a, b string) bool {
		return IdentityOf(connectapi.Condition{Code: code, Message: a}) == IdentityOf(connectapi.Condition{Code: code, Message: b})
	}

	if !isSame("target-lost", "a", "b") || isSame(Unclassified, "a", "b") || !isSame(Unclassified, "1 row", "25 row") {
		t.Error("the identities are wrong")
	}
}

func TestTheTableOfCapabilitiesIsWellFormed(t *testing.T) {
	for _, c := range append(slices.Collect(maps.Values(sinks)), otherSink, source) {
		if err := c.Check(); err != nil {
			t.Error(err)
		}
	}
}

func TestOnlyAReleasedServerHasItsPipelineProblemsFoundByText(t *testing.T) {
	const problem, other = "pipeline shop: it has failed", "pipeline files are unreadable"

	if !IsPipelineProblem(nil, problem) || IsPipelineProblem(nil, "the disk is almost full") {
		t.Error("the warnings of a released server are misread")
	}
	if listed := []string{problem}; !IsPipelineProblem(listed, problem) || IsPipelineProblem(listed, other) {
		t.Error("the text counts although the problems are listed")
	}
}
