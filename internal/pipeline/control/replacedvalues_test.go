package control

import (
	"fmt"
	"slices"
	"testing"

	"github.com/penstockio/penstock/rest/api"
)

func TestTheTablesWithReplacedValuesAreResynced(t *testing.T) {
	stored := func(code, message string, topics ...string) api.ConditionGroup {
		g := api.ConditionGroup{Code: code, Severity: "data-loss", Message: message, StoredAt: "2026-01-02T03:04:05Z"}
		for _, topic := range topics {
			g.Subjects = append(g.Subjects, api.ConditionSubject{Topic: topic})
		}
		return g
	}
	nul := stored("nul-character", "column s of a holds no NUL characters, and has U+FFFD in their place", "a", "b")
	nan := stored("value-replaced", "column n of a holds no NaN and no infinity, and has null in their place", "a")
	gap := stored("changes-missing", "table c may lack changes that were made before its next load", "c")
	many := stored(nul.Code, nul.Message, slices.Repeat([]string{"a"}, maxStoredOfCode)...)

	for _, c := range []struct {
		mode       string
		conditions []api.ConditionGroup
		want       string
	}{
		{"", []api.ConditionGroup{nul, gap, nan}, "[[a b]] [nul-character value-replaced]"},
		{"soft_delete", []api.ConditionGroup{nan}, "[[a]] [value-replaced]"},
		{"history", []api.ConditionGroup{nul}, "[] []"},
		{"", []api.ConditionGroup{gap}, "[] []"},
		{"", []api.ConditionGroup{many}, "[[]] [nul-character]"}, // further tables may be affected, so all are resynced
	} {
		signals, codes := ResyncsForReplacedValues(Side{Name: "t", Mode: c.mode}, c.conditions)

		var topics [][]string
		for _, signal := range signals {
			topics = append(topics, signal.Topics)
		}
		if got := fmt.Sprint(topics, codes); got != c.want {
			t.Errorf("in the mode %q, got %s, want %s", c.mode, got, c.want)
		}
	}
}
