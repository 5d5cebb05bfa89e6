package mysql

import (
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/conditions"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// Some warnings only ask for a snapshot of a table. The offset lists those tables, so that the task can withdraw the
// warning when the snapshot is done, even if it was restarted in between.

// maxDueSnapshots limits the tables in that list. Warnings about further ones stay until they are acknowledged.
const maxDueSnapshots = 10

// askForSnapshot warns that consumers lack rows of a table, or have old ones, and that a snapshot is the whole remedy.
func (t *task) askForSnapshot(definition *schema.Table, reason string) {
	if t.replicas != nil {
		return
	}

	id := definition.ID
	table := id.String()
	isListed := slices.Contains(t.offset.DueSnapshots, table)
	isPartlySent := func(job sourcedb.Job) bool { return job.Table == schema.ToCDC(id) && job.After != nil } // its end mends nothing
	isFull := !isListed && len(t.offset.DueSnapshots) >= maxDueSnapshots
	if isFull || slices.ContainsFunc(slices.Concat(t.offset.ConsistentJobs, t.offset.IncrementalJobs), isPartlySent) {
		t.status.ShowWrongRows(relational.CodeSnapshotNeeded, schema.ToCDC(id), relational.Resync, reason)
		return
	}

	// An incremental snapshot needs a key. And it would send the rows that an override leaves out, which may still have an
	// earlier name of the table.
	command := cdc.SnapshotCommand(t.settings.ConnectorName(), table)
	if len(definition.Key) == 0 || len(t.settings.SnapshotSelects) > 0 {
		command += " --blocking"
	}

	if !isListed {
		t.offset.DueSnapshots = append(slices.Clone(t.offset.DueSnapshots), table) // copies of the offset share the old memory
	}
	t.status.ShowLoss(relational.CodeSnapshotNeeded, connectapi.Subject{Table: table}, relational.Resync,
		dueSnapshotPrefix(table)+reason+". Run "+command)
}

// dueSnapshotPrefix returns how each message begins that asks for a snapshot of a table. Earlier releases have stored
// such warnings without a code.
func dueSnapshotPrefix(table string) string {
	return "table " + table + " needs a snapshot: "
}

// JobDone implements [cdc.JobObserver].
func (t *task) JobDone(job sourcedb.Job) {
	t.status.ResolveReplaced(job, conditions.RowsNotLogged, conditions.CascadeMissed)

	table := job.Table.String()
	i := slices.Index(t.offset.DueSnapshots, table)
	if i < 0 || job.Condition != "" {
		return
	}

	t.offset.DueSnapshots = slices.Delete(slices.Clone(t.offset.DueSnapshots), i, i+1)
	t.status.Resolve(connectapi.Resolution{Code: relational.CodeSnapshotNeeded, Subject: connectapi.Subject{Table: table}})
	t.status.Resolve(connectapi.Resolution{MessagePrefix: dueSnapshotPrefix(table)})
}

// noteTableLists stores in the offset which tables are captured. If it was written for other lists, the user is asked for
// a snapshot of the tables that are new.
func (t *task) noteTableLists(conn *server.Conn) error {
	before, now := t.offset.TableLists, t.settings.TableLists()
	t.offset.TableLists = now
	if before.Checksum == 0 || before.Checksum == now.Checksum || !t.settings.ReadsRows {
		return nil
	}

	if before.Texts == nil {
		t.warnOfNewTables("the lists of tables and databases have changed")
		return nil
	}

	wasListed := t.settings.ListedBy(before)
	added, err := conn.Tables(func(id schema.TableID) bool { return t.settings.IsCaptured(id) && !wasListed(schema.ToCDC(id)) })
	if err != nil {
		return err
	}
	if len(added)+len(t.offset.DueSnapshots) > maxDueSnapshots && len(added) > 0 {
		t.warnOfNewTables(fmt.Sprintf("%d more table(s) are captured, such as %s", len(added), added[0]))
		return nil
	}

	for _, id := range added {
		table := &schema.Table{ID: id} // if its key is not known, the advice is a snapshot that needs none
		if definition, err := conn.DefinitionUnlessLocked(id); err == nil {
			table = definition.Table
		}
		t.askForSnapshot(table, "it was added to the captured tables, and only its new changes are sent")
	}
	return nil
}

// warnOfNewTables is for tables that are too many to be named, or not known.
func (t *task) warnOfNewTables(what string) {
	t.status.ShowTaskLoss(relational.CodeSnapshotNeeded, relational.NoRemedy, "%s. Of a table that was added only new "+
		"changes are sent; for the rows that it already has, run penstock connector snapshot %s with its name, and with "+
		"--blocking if it has no key", what, t.settings.ConnectorName())
}
