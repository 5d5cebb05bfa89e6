package sink

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/comparisons"
)

type fullSchemaTarget struct{ replica.SchemaReconciler }

func (fullSchemaTarget) WantsFullSchema() bool { return true }

func TestASinkNamesEachReasonForALoad(t *testing.T) {
	type table struct {
		*storedTable
		next   *tablestream.Definition
		hidden string
	}
	keyed := func(columns ...string) *tablestream.Definition {
		d := define(columns...)
		d.Key = []int{0}
		return d
	}

	for name, c := range map[string]struct {
		cfg  replica.Config
		edit func(*table)
		want string
	}{
		"a mirror":           {},
		"soft deletes":       {cfg: replica.Config{Mode: replica.SoftDelete}},
		"the same mask":      {edit: func(t *table) { t.hidden, t.state.Hidden = "a", "a" }},
		"a history":          {cfg: replica.Config{Mode: replica.History}, want: comparisons.WhyHistory},
		"no key":             {edit: func(t *table) { t.next.Key = nil }, want: "it has no key"},
		"whole transactions": {edit: func(t *table) { t.transactions = &transactions{} }, want: comparisons.WhyTransactions},
		"a way back":         {edit: func(t *table) { t.state.IsWayBack = true }, want: comparisons.WhyTransactions},
		"the full schema":    {edit: func(t *table) { t.target.SchemaReconciler = fullSchemaTarget{} }, want: comparisons.WhyFullSchema},
		"no scans":           {edit: func(t *table) { t.target.Scanner = nil }, want: "the target can't be verified"},
		"a copy":             {cfg: replica.Config{Copy: "load"}, want: "its kind of source has no comparisons"},
		"a new mask":         {edit: func(t *table) { t.hidden = "a" }, want: "its rules hide or embed other columns than before"},
		"a new _synced_at":   {cfg: replica.Config{HasSyncedAt: true}, want: "the table gets the column _synced_at"},
		"another key":        {edit: func(t *table) { t.next.Key = []int{1} }, want: "the table has another key"},
	} {
		t.Run(name, func(t *testing.T) {
			stored := &table{storedTable: plainParts(c.cfg).newTable(replica.Name{Table: "t"}), next: keyed("1:a", "2:b")}
			stored.target.Scanner = struct{ replica.Scanner }{}
			stored.state.Live = plainParts(replica.Config{Mode: c.cfg.Mode}).designer.Evolve(nil, keyed("1:a", "2:b")).Next
			if c.edit != nil {
				c.edit(stored)
			}

			if got := stored.whyNotCompared(stored.next, stored.hidden); got != c.want {
				t.Errorf("the reason is %q, want %q", got, c.want)
			}
		})
	}
}
