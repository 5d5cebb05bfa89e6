package sink

import (
	"context"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// fidelity returns how exactly this release stores values in the target, or "" if the target is no Auditor.
func (c *catalog) fidelity() string {
	if auditor := c.target.Auditor; auditor != nil {
		return auditor.Fidelity()
	}
	return ""
}

// audit asks the target whether the table has values that an earlier release has stored less exactly than they would be stored
// now. If so, the table waits for a load. A table that is being loaded is audited when that load has ended, since the load's
// rows may be as wrong as the older ones.
func (t *tableReplica) audit(ctx context.Context, r *streamformat.Record) error {
	auditor := t.target.Auditor
	if auditor == nil {
		return nil
	}

	if t.target.OriginalKeeper != nil && !r.SendsOriginals {
		if mayBringRows := r.Kind != streamformat.Describe || r.Ranges != nil; mayBringRows {
			t.table.state.Fidelity = ""
		}
		return nil
	}

	if s := &t.table.state; t.table.encoder == nil || s.Fidelity == auditor.Fidelity() || s.IsDropped || s.HasLoad() {
		return nil
	}
	if err := t.writer.flushRows(ctx); err != nil {
		return err
	}

	finding, err := auditor.Audit(ctx, t.auditedTable(r.Definition), t.table.state.Fidelity)
	if err != nil {
		return fmt.Errorf("looking for values that an earlier release has replaced: %w", err)
	}
	if t.table.state.Fidelity = auditor.Fidelity(); finding == nil {
		return nil
	}

	// These tables only get advice. An uncertain finding is not worth a load, and a load would add all rows to a history again
	// without correcting any.
	if finding.IsUncertain || t.table.state.Mode == replica.History {
		t.adviseRepair(finding)
		return nil
	}

	t.table.state.NeedLoad("after an upgrade, the target holds more values: " + finding.Text)
	t.table.announce(replica.CodeCorrected, "table %s is resynced after an upgrade, since %s", t.table.name, finding.Text)

	// The load of a mirror replaces all rows, and reports any value that is still inexact, so the stored warning can go. Other
	// modes keep the warning, since their past rows stay wrong.
	if t.table.state.Mode == replica.Mirror {
		t.task.Status.Resolve(connectapi.Resolution{Code: finding.Code, Subject: connectapi.Subject{Table: t.table.name.String()}})
	}
	return nil
}

// auditedTable returns the table with [replica.Column.LacksOriginals] set. Only the resync of a mirror gives columns other types.
func (t *tableReplica) auditedTable(d *tablestream.Definition) *replica.Table {
	audited := *t.table.encoder.Table
	audited.Columns = slices.Clone(audited.Columns)
	for i, c := range t.table.encoder.Shape.SourceColumns() {
		audited.Columns[i].LacksOriginals = t.table.state.Mode == replica.Mirror && c.IndexWithNewMark(d) >= 0
	}
	return &audited
}

func (t *tableReplica) adviseRepair(finding *replica.Finding) {
	advice := "To correct them, run penstock verify with --repair"
	if t.table.state.Mode == replica.History {
		advice = "The rows of a history stay as they are"
	}

	t.table.announce(replica.CodeUnverified,
		"an earlier release may have changed values of table %s, since %s. %s", t.table.name, finding.Text, advice)
}
