package source

import (
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Before rules of version 1, MySQL's BOOLEAN was unequal to both true and false. An expression that depends on that gives its
// table another epoch now, so the sinks resync it. But no resync removes past rows, and so the user is told.

// CodeRuleCorrected is the code of the condition which says that a rule has other results since an upgrade.
const CodeRuleCorrected = "rule-corrected"

const (
	rulesVersion = 1

	// correctionWarningTime is how long the warning stays after the upgrade, also across restarts.
	correctionWarningTime = 7 * 24 * time.Hour
)

// upgradeRules notes which of the tables that an earlier release has sent get other rows now. They must have their projections.
func (c *Catalog) upgradeRules() {
	for _, t := range c.live() {
		if t.RulesVersion >= rulesVersion {
			continue
		}

		t.RulesVersion = rulesVersion
		if t.projection != nil && t.projection.ConvertsBooleans {
			t.CorrectedMillis = time.Now().UnixMilli()
		}
		c.store.note(t)
	}
}

// showFilterWarnings shows what users should know about the expressions of the tables, and clears what no longer holds.
func (st *StatusTable) showFilterWarnings() {
	var warnings []connectapi.Condition
	for _, t := range st.tables.live() {
		if t.projection != nil {
			warnings = append(warnings, t.projection.Warnings...)
		}
		if time.Since(time.UnixMilli(t.CorrectedMillis)) < correctionWarningTime {
			warnings = append(warnings, correctionWarning(t))
		}
	}
	st.filterWarnings.Show(st.status, warnings)
}

func correctionWarning(t *sourceTable) connectapi.Condition {
	return connectapi.Condition{
		Code:     CodeRuleCorrected,
		Subject:  connectapi.Subject{Table: t.Name.String()},
		Severity: connectapi.SeverityWarning,
		Message: fmt.Sprintf("table %s is resynced after an upgrade, since its rule uses a BOOLEAN column, which earlier "+
			"releases took for neither true nor false. They may have copied rows that the rule leaves out. Histories, "+
			"soft-deleted rows, old snapshots and change events keep those rows. Remove them from tables with penstock "+
			"pipeline forget", t.Name),
	}
}
