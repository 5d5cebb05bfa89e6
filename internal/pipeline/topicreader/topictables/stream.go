package topictables

import (
	"crypto/rand"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Stream is a table of the targets, with the tables whose rows it has.
type Stream struct {
	Name       tablestream.Name        `json:"name"`
	Tables     []*Table                `json:"tables"`
	Definition *tablestream.Definition `json:"definition,omitempty"` // nil until it is defined
	RuleIDs    map[string]string       `json:"rules,omitempty"`      // digests of the rules that have made its rows, by topic

	isEditApproved bool
	warnings       rules.ShownWarnings
}

// Define applies the rules to the tables. If the targets can't follow in place, it returns why they need a load. If
// whyPartial then says why the topics can't give them all rows, it returns an [Obstacle] instead, and keeps the last
// definition.
func (s *Stream) Define(settings *Settings, whyPartial string) (whyLoad string, _ error) {
	result := settings.rules.Apply(s.Name, forRules(s.Tables))
	d := result.Definition
	switch {
	case d == nil:
		return "", obstaclef(nil, "table %s has no columns", s.Name)
	case result.Problem != nil:
		return "", &Obstacle{result.Problem, func() {
			for _, t := range s.Tables {
				settings.rules.Resume(&t.Table)
			}
		}}
	}

	ruleIDs, isEdited := map[string]string{}, false
	for _, t := range s.Tables {
		ruleIDs[t.Topic] = digestOf(t.rule, result)
		isEdited = isEdited || s.RuleIDs[t.Topic] != "" && s.RuleIDs[t.Topic] != ruleIDs[t.Topic]
	}

	const advice = `Undo that, or give the table another name with "to" in its rule, which starts a new one from what is left`
	switch whyLoad = whyRebuild(s.Definition, d); {
	case s.Definition == nil:
	case whyLoad != "" && whyPartial != "":
		return "", obstaclef(nil, "table %s can't be changed in place, since %s, and is not replaced, since %s. %s",
			s.Name, whyLoad, whyPartial, advice)
	case isEdited && whyPartial == "":
		whyLoad = "its rule was edited"
	case isEdited && !s.isEditApproved:
		return "", obstaclef(func() { s.isEditApproved = true },
			"the rule of table %s was edited, but the table is not replaced, "+
				"since %s. Resume it to apply the rule only to new messages", s.Name, whyPartial)
	}

	if d.Epoch, d.IsOnlyCopy = rand.Text()[:16], true; whyLoad == "" {
		d.Epoch = s.Definition.Epoch
	}
	for i := range d.Columns {
		d.Columns[i].IsBackfilled = false
	}
	if err := d.Seal(); err != nil {
		return "", &Obstacle{error: err}
	}

	s.Definition, s.RuleIDs = d, ruleIDs
	for i, t := range s.Tables {
		t.useProjection(result.Projections[i])
		settings.rules.NoteSent(&t.Table)
	}
	return whyLoad, nil
}

// Approve ends the wait of the columns with some names, and reports whether one of them has waited.
func (s *Stream) Approve(settings *Settings, columns []string) (isChanged bool) {
	for _, t := range s.Tables {
		isChanged = settings.rules.Approve(&t.Table, columns) || isChanged
	}
	return isChanged
}

// Upgrade is called for a stream that was stored before columns could wait for an approval.
func (s *Stream) Upgrade(settings *Settings) {
	for _, t := range s.Tables {
		t.MayBeCopy = t.MayBeCopy || s.Definition == nil
		settings.rules.Upgrade(&t.Table)
	}
}

// Report returns what the status says about the columns of the stream.
func (s *Stream) Report(settings *Settings) (report streamformat.ColumnReport) {
	for _, t := range s.Tables {
		report.AddWaiting(settings.rules.WaitingIn(&t.Table))
	}
	return report
}

// digestOf returns a text that changes when an edit of a rule gives its table other rows. A key that the rule lacks does
// not count, so that the stored digests of earlier releases stay valid.
func digestOf(r streamspec.Rule, result *rules.Result) string {
	parts := []any{r.Where, r.Add, r.Exclude, r.Mask}
	if len(r.Columns)+len(r.Extract) > 0 {
		parts = append(parts, slices.Sorted(slices.Values(r.Columns)), r.Extract)
	}
	if len(r.Rename) > 0 && result.IsMerged {
		parts = append(parts, r.Rename)
	}
	return rules.Digest(parts...)
}

// ShowWarnings brings the warnings about the expressions of the stream's rules up to date in a status.
func (s *Stream) ShowWarnings(status *connectapi.Status) {
	var warnings []connectapi.Condition
	for _, t := range s.Tables {
		if t.projection != nil {
			warnings = append(warnings, t.projection.Warnings...)
		}
	}
	s.warnings.Show(status, warnings)
}

// whyRebuild returns why a table can't get another definition in place, or "". old is nil for a new table.
func whyRebuild(old, d *tablestream.Definition) string {
	switch {
	case old == nil:
		return streamformat.FirstLoadReason
	case !slices.EqualFunc(old.Key, d.Key, func(a, b int) bool { return old.Columns[a].ID == d.Columns[b].ID }):
		return "it has another key"
	case (old.Columns[0].ID == "_shard") != (d.Columns[0].ID == "_shard"):
		return "it merges other topics"
	case old.SecretID != "" && d.SecretID != "" && old.SecretID != d.SecretID:
		return "its hashes have another secret"
	}

	for _, was := range old.Columns {
		switch i := slices.IndexFunc(d.Columns, func(c tablestream.Column) bool { return c.ID == was.ID }); {
		case i < 0 && len(d.Key) == 0:
			return "it has no key, and loses the column " + was.Name
		case i < 0 && d.Columns[0].ID == "_shard" && rules.IndexInRules(d.Columns, was.NameInRules()) >= 0:
			return "it merges topics, and renames the column " + was.Name
		case i >= 0 && !widensInPlace(was.Schema.Schema, d.Columns[i].Schema.Schema):
			return fmt.Sprintf("its column %s changes from %s to %s",
				was.Name, table.TypeOf(was.Schema.Schema), table.TypeOf(d.Columns[i].Schema.Schema))
		}
	}
	return ""
}

// Plan describes the stream for the plan of a pipeline.
func (s *Stream) Plan(settings *Settings) plans.PlannedTable {
	planned := plans.PlannedTable{Name: s.Name, Waiting: s.Report(settings).Waiting}
	add := func(c tablestream.Column, column plans.PlannedColumn) {
		if !slices.ContainsFunc(planned.Columns, func(listed plans.PlannedColumn) bool { return listed.Name == c.NameInRules() }) {
			column.Type = table.TypeOf(c.Schema.Schema).String()
			planned.Columns = append(planned.Columns, column)
		}
	}

	for _, t := range s.Tables {
		planned.Sources, planned.IsFiltered = append(planned.Sources, t.Name.String()), planned.IsFiltered || t.rule.Where != ""
		for i, c := range t.Columns {
			add(c.Column, settings.rules.PlanColumn(&t.Table, i))
		}
	}
	if planned.Definition = s.Definition; s.Definition != nil && len(s.Tables) > 0 {
		for _, c := range s.Definition.Columns {
			add(c, settings.rules.PlanNewColumn(&s.Tables[0].Table, c))
		}
	}
	return planned
}
