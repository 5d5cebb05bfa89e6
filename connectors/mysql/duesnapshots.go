package mysql

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// Some warnings only ask for a snapshot of a table. The offset lists those tables, so that the task can withdraw the
// warning when the snapshot is done, even if it was restarted in between.

const (
	// maxDueSnapshots limits the tables in that list. Warnings about further ones stay until they are acknowledged.
	maxDueSnapshots = 10

	// maxListBytes limits the lists of tables and databases that an offset has as text.
	maxListBytes = 2 << 10
)

// tableListKeys are the keys that select tables.
var tableListKeys = []string{"database.include.list", "database.exclude.list", "table.include.list", "table.exclude.list"}

// askForSnapshot warns that consumers lack rows of a table, or have old ones, and that a snapshot is the whole remedy.
func (t *task) askForSnapshot(definition *schema.Table, reason string) {
	id := definition.ID
	table := id.String()
	isListed := slices.Contains(t.offset.DueSnapshots, table)
	isPartlySent := func(job cdc.Job) bool { return job.Table == toCDC(id) && job.After != nil } // its end mends nothing
	isFull := !isListed && len(t.offset.DueSnapshots) >= maxDueSnapshots
	if isFull || slices.ContainsFunc(slices.Concat(t.offset.snapshotJobs, t.offset.incrementalJobs), isPartlySent) {
		t.status.warnAndShow(warning{reason, table})
		return
	}

	// An incremental snapshot needs a key. And it would send the rows that an override leaves out, which may still have an
	// earlier name of the table.
	command := "penstock connector snapshot " + t.settings.name() + " " + table
	if len(definition.Key) == 0 || len(t.settings.SnapshotSelects) > 0 {
		command += " --blocking"
	}

	if !isListed {
		t.offset.DueSnapshots = append(slices.Clone(t.offset.DueSnapshots), table) // copies of the offset share the old memory
	}
	t.status.showDueSnapshot(table, reason+". Run "+command)
}

// noteSnapshotDone is called when a job has sent all its rows.
func (t *task) noteSnapshotDone(job cdc.Job) {
	if job.Condition == "" {
		t.withdrawDueSnapshot(job.Table.String())
	}
}

func (t *task) withdrawDueSnapshot(table string) {
	if i := slices.Index(t.offset.DueSnapshots, table); i >= 0 {
		t.offset.DueSnapshots = slices.Delete(slices.Clone(t.offset.DueSnapshots), i, i+1)
		t.status.withdrawDueSnapshot(table)
	}
}

// noteTableLists stores in the offset which tables are captured. If it was written for other lists, the user is asked for
// a snapshot of the tables that are new.
func (t *task) noteTableLists(conn *server.Conn) error {
	before, now := t.offset.tableLists, t.settings.tableLists()
	t.offset.tableLists = now
	if before.Checksum == 0 || before.Checksum == now.Checksum || !t.settings.ReadsRows {
		return nil
	}

	if before.Texts == nil {
		t.warnOfNewTables("the lists of tables and databases have changed")
		return nil
	}

	wasCaptured := t.settings.capturesWith(before.Texts)
	added, err := conn.Tables(func(id schema.TableID) bool { return t.settings.captures(id) && !wasCaptured(id) })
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
	text := what + ". Of a table that was added only new changes are sent; for the rows that it already has, " +
		"run penstock connector snapshot " + t.settings.name() + " with its name, and with --blocking if it has no key"
	t.log.Warn(text)
	t.status.showHint(tableListsChanged, connectapi.LastingPrefix+text)
}

// tableLists describes the values of tableListKeys.
type tableLists struct {
	Checksum uint32            `json:"lists,omitzero"`
	Texts    map[string]string `json:"list_texts,omitzero"` // of the keys that are set; nil if they are too long
}

func (s *settings) tableLists() tableLists {
	lists := tableLists{Texts: map[string]string{}}
	var values []string
	for _, key := range tableListKeys {
		value := strings.TrimSpace(s.Raw[key])
		values = append(values, value)
		if value != "" {
			lists.Texts[key] = value
		}
	}

	all := strings.Join(values, "\n")
	lists.Checksum = crc32.ChecksumIEEE([]byte(all))
	if len(all) > maxListBytes {
		lists.Texts = nil
	}
	return lists
}

// capturesWith returns what captures would be with other values of tableListKeys.
func (s *settings) capturesWith(lists map[string]string) func(schema.TableID) bool {
	other := &cdc.Settings{}
	other.Raw = lists
	databases := other.NewFilter("database.include.list", "database.exclude.list")
	tables := other.NewFilter("table.include.list", "table.exclude.list")

	return func(id schema.TableID) bool {
		return !s.isIgnoredBuiltin(id.Database) && databases(id.Database) && tables(id.String())
	}
}
