package wire

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/conditionid"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

func TestAStatusSurvivesTheProtocol(t *testing.T) {
	subject := connectapi.Subject{Topic: "t", Table: "orders", Column: "price", Setting: "types"}
	want := connectapi.StatusReport{
		Conditions: []connectapi.Condition{{
			Code:     "value-lost",
			Subject:  subject,
			Severity: connectapi.SeverityDataLoss,
			Message:  "prices are cut",
			Remedy:   connectapi.Remedy{Action: connectapi.ActionConfigure, Settings: map[string]string{"types": "price:double"}},
			Count:    3,
		}},
		Resolved: []connectapi.Resolution{{Code: "target-lost", Subject: subject}, {MessagePrefix: "index"}},
	}

	m := &connectpb.Report{}
	EncodeStatus(m, want)
	got, err := DecodeStatus(m)

	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Error(err, diff)
	}
}

func TestConditionsOfAPluginAreBounded(t *testing.T) {
	long := strings.Repeat("ü", 10_000)
	got, err := DecodeStatus(&connectpb.Report{Conditions: []*connectpb.Condition{
		{Code: "No Code", Severity: 77, Message: long, Count: -1},
		{Code: "a", Subject: &connectpb.Subject{Table: long}, Remedy: &connectpb.Remedy{Action: "resync"}},
		{Code: "b", Remedy: &connectpb.Remedy{Action: "run-statement", Statement: long}},
	}})

	want := []connectapi.Condition{
		{Code: conditionid.Unclassified, Severity: connectapi.SeverityWarning, Message: long[:connectapi.MaxConditionBytes]},
		{Code: "a", Message: "a", Subject: connectapi.Subject{Table: long[:maxSubjectBytes]}},
		{Code: "b", Message: "b"},
	}
	if diff := cmp.Diff(want, got.Conditions); err != nil || diff != "" {
		t.Error(err, diff)
	}

	if _, err := DecodeStatus(&connectpb.Report{Conditions: make([]*connectpb.Condition, connectapi.MaxConditions+1)}); err == nil {
		t.Error("too many conditions are accepted")
	}
}

func TestAnActivityIsOnlyText(t *testing.T) {
	const text = "warning: lasting: rows are missing\nactivity: streaming; signal a was accepted"

	got, err := DecodeStatus(&connectpb.Report{Activity: text})

	if diff := cmp.Diff(connectapi.StatusReport{Activity: text}, got); err != nil || diff != "" {
		t.Error(err, diff)
	}
}

func TestUnusableCapabilitiesAreRefused(t *testing.T) {
	for text, isUsable := range map[string]bool{
		`{"can_rebuild": "always", "of_a_later_release": 1}`: true,
		`{"can_rebuild": "sometimes"}`:                       false,
		`[]`:                                                 false,
		"{" + strings.Repeat(" ", maxCapabilitiesBytes) + "}": false,
	} {
		if _, err := DecodeCapabilities(&connectpb.Description{Capabilities: text}); (err == nil) != isUsable {
			t.Errorf("%.60s: %v", text, err)
		}
	}
}

func TestOutcomesOfSignalsSurviveTheProtocolAndAreBounded(t *testing.T) {
	want := &connectapi.SignalOutcomes{Accepted: []string{"a"}, Failed: map[string]string{"b": "no key"}}
	report := &connectpb.Report{}
	EncodeStatus(report, connectapi.StatusReport{Signals: want})
	if got, err := DecodeStatus(report); err != nil || !reflect.DeepEqual(got.Signals, want) {
		t.Errorf("got %+v and %v", got.Signals, err)
	}

	for i := range 1000 {
		id := strconv.Itoa(i) + strings.Repeat("x", 5000)
		report.AcceptedSignals, report.FailedSignals[id] = append(report.AcceptedSignals, id), id
	}
	got, err := DecodeStatus(report)
	if size := len(fmt.Sprint(*got.Signals)); err != nil || size > 32<<10 {
		t.Errorf("the outcomes have %d bytes, and the error is %v", size, err)
	}
}
