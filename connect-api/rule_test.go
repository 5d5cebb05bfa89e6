package connectapi

import (
	"slices"
	"testing"
)

var ruleSettings = map[string]string{"mode": " Schema_Recovery ", "skip": "t, D", "prefix": "Shop.EU", "blank": " "}

func TestRulesHoldByTheSettings(t *testing.T) {
	for rule, want := range map[Rule]bool{
		"":                                  false,
		Always:                              true,
		"mode=schema_recovery":              true,
		"mode=recovery":                     false,
		"mode=never|*recovery":              true,
		"mode=schema*":                      true,
		"mode!=*_rec*":                      false,
		"skip=d":                            true,
		"blank= and absent= and prefix!=":   true,
		"skip=c and skip=d":                 false,
		"skip=d or skip=c and mode=initial": true,
	} {
		if got := rule.Holds(ruleSettings); got != want || rule.check() != nil {
			t.Errorf("%q holds: %v (%v)", rule, got, rule.check())
		}
	}
}

func TestTheFirstCompleteElementGivesADerivedValue(t *testing.T) {
	for want, value := range map[string]Derived{
		"":               {"{absent}-signal", "x if skip=c"},
		"Shop.EU-signal": {"{blank}", "{absent|prefix}-signal"},
		"shop_eu":        {"{prefix:identifier} if skip=d", "other"},
		":5432":          {"{host=}:{port=5432}"},
	} {
		if got := value.Of(ruleSettings); got != want || value.check() != nil {
			t.Errorf("%q gives %q, want %q (%v)", value, got, want, value.check())
		}
	}

	if got := (Derived{"{a|b}-x if c=1 or d!="}).Settings(); !slices.Equal(got, []string{"a", "b", "c", "d"}) {
		t.Errorf("the settings are %q", got)
	}
}

func TestMalformedCapabilitiesAreRefused(t *testing.T) {
	for _, c := range []Capabilities{
		{AppendsOnly: "key.ignore"},
		{CanRebuild: "a=1 && b=2"},
		{OwnTopics: []Derived{{"{prefix-signal"}}},
		{Changes: &ChangeStream{JMXName: Derived{"x if y"}}},
		{Advice: []Advice{{On: OnReread, Text: "see {a b}"}}},
		{Resources: []Resource{{Kind: "slot"}}},
	} {
		if c.Check() == nil {
			t.Errorf("%+v is accepted", c)
		}
	}
}
