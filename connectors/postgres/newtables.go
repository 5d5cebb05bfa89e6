package postgres

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/conditions"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/offsets"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// The stream has the changes of a table only from the moment that it is both captured and published. So the offset
// lists the tables for which that holds, and each one that joins them later is read by a snapshot.

// syncTables surveys the tables, publishes those that are missing, and queues the snapshots of new ones.
func (t *task) syncTables() error {
	c, err := publications.Survey(t.settings, t.conn, t.offset.Publications)
	if err != nil {
		return err
	}
	if err := c.CheckTableCount(); err != nil {
		return err
	}

	if c, err = t.checkCoverage(c); err != nil {
		return err
	}

	t.monitor.NoteSurvey()
	if err := t.surveyHiddenColumns(t.conn, c); err != nil {
		return err
	}
	if err := t.noteTables(c); err != nil {
		return err
	}

	// If the task were killed right after a table was added, it must not take that table for one that it has seen.
	durable := t.acks.DurableTables()
	durableMarks := durable.Marks()
	mayAdd := func(table *server.Table) bool {
		isReplacing := !slices.Contains(t.offset.Publications, t.settings.Publication) // the old one still has the table
		wasSeen := offsets.HasMark(durableMarks, offsets.MarkOf(table.OID, !table.HasIdentity()))
		return t.replicas != nil || durable.HasLooked() && (isReplacing || c.Main.Covers(table) || !wasSeen)
	}

	changed, err := c.Publish(t.conn, t.status, t.offset.Publications, mayAdd)
	if t.conn.IsBroken() {
		return err
	}
	t.hasPublishingFailed = err != nil
	t.noteSeamlessLeaves(changed)
	t.status.SetWarning(conditions.PublicationNotChanged, publications.RemedyFor(err),
		errorText("changes of some tables are not sent: ", err))
	if changed != c {
		if err := t.noteTables(changed); err != nil {
			return err
		}
	}
	t.showCoverage()
	if t.replicas != nil {
		return nil
	}
	return t.conn.InSnapshot(func(server.Visibility) error { return t.noteContents(t.conn) })
}

// checkCoverage returns an error if the WAL would lack changes of captured tables. A task that fails no longer looks after its
// publication, so it first makes sure that this does not keep the application from writing. That may also remove the cause.
func (t *task) checkCoverage(c *publications.Coverage) (_ *publications.Coverage, err error) {
	if len(c.Losses()) == 0 {
		return c, nil
	}

	if err := c.ProtectWriters(t.conn, t.status); err != nil {
		return nil, fmt.Errorf("taking tables without a replica identity out of publication %s: %w", t.settings.Publication, err)
	}
	if c, err = publications.Survey(t.settings, t.conn, t.offset.Publications); err != nil {
		return nil, err
	}
	return c, cmp.Or(c.Losses()...)
}

// checkGap returns an error for changes that were made while the WAL did not have them, unless the user accepts that.
func (t *task) checkGap(table, cause string, acceptedBy ...cdc.Choice) error {
	loss := config.LossOfChanges("", "go on", append(acceptedBy, cdc.Choice{Key: "offset.mismatch.strategy", Value: "trust_slot"})...)
	if err := t.settings.CheckLoss(loss, "%s, so consumers may lack updates and deletes", cause); err != nil {
		return fmt.Errorf("%w. Then run %s, and remove that setting again", err, relational.ReplaceCommand(t.settings.ConnectorName(), table))
	}
	return nil
}

// noteGap handles a table whose changes were not streamed for a while.
func (t *task) noteGap(table *server.Table, text string, acceptedBy ...cdc.Choice) error {
	if !table.HasIdentity() && t.settings.IsInsertOnly(table.ID.String()) { // it moves to the publication for inserts
		acceptedBy = append(acceptedBy, cdc.Choice{Key: "table.insert.only.list"})
	}

	cause := "the changes of table " + table.ID.String() + " were not published or captured for a while"
	if err := t.checkGap(table.ID.String(), cause, acceptedBy...); err != nil {
		return err
	}
	t.warnOfTable(conditions.TableWasUnpublished, table, text)
	return nil
}

// checkPublicationOptions handles a publication whose options were set, but are the same as at the last survey.
func (t *task) checkPublicationOptions(before, now offsets.StreamedTables) error {
	if before.PublicationOptions != now.PublicationOptions || before.PublicationWriter == now.PublicationWriter {
		return nil
	}

	cause := fmt.Sprintf("publication %s was altered, and may have left out some operations for a while", t.settings.Publication)
	if err := t.checkGap(cdc.AllTables, cause); err != nil {
		return err
	}
	t.status.ShowTaskLoss(conditions.OperationsMissed, relational.Rebuild, "%s", cause)
	return nil
}

func errorText(prefix string, err error) string {
	if err == nil {
		return ""
	}
	return fmt.Sprintf("%s%.1200s", prefix, strings.ReplaceAll(err.Error(), "\n", "; "))
}

func (t *task) showCoverage() {
	c := t.coverage
	if t.replicas != nil { // the tables have conditions of their own
		t.showProblem(conditions.UpdatesRefused, cmp.Or(c.DescribeRefusedUpdates(), c.DescribeRiskyRoots()))
		return
	}

	t.insertOnly = publications.NameSome(c.InsertOnly())
	for code, p := range map[string]publications.Problem{
		conditions.TablesNotPublished:     c.DescribeUnpublished(),
		conditions.OperationsNotPublished: c.DescribeMissingOperations(),
		conditions.UpdatesRefused:         c.DescribeRefusedUpdates(),
	} {
		t.showProblem(code, p)
	}
}

func (t *task) showProblem(code string, p publications.Problem) {
	t.status.SetWarning(code, relational.Run(p.Statement), p.Text)
}

// noteTables stores in the offset which tables are streamed, and queues the snapshots of those that were not.
func (t *task) noteTables(c *publications.Coverage) (err error) {
	t.warnOfDroppedTables(c)
	t.warnIfOperationsWereMissing(c)
	t.status.ShowWorkTables(c.WorkTables())
	if t.coverage = c; t.replicas != nil {
		return nil
	}

	before := t.offset.Tables
	now, namesBefore := t.nextSeenTables(), before.Checksums()
	names := map[offsets.TableMark]uint16{}
	var added []*server.Table
	if err := t.checkPublicationOptions(before, now); err != nil {
		return err
	}

	for _, table := range c.Tables {
		publication := c.PublicationOf(table, t.offset.Publications)
		if publication == nil || !t.settings.IsCaptured(table.ID) {
			if err := t.noteUnstreamedTable(&now, table, namesBefore); err != nil {
				return err
			}
			continue
		}

		names[offsets.MarkIn(publication, table)] = offsets.ChecksumOf(table.ID)
		const wasFormer = "rows of a table were sent before, but for a while its changes were not. Rows that " +
			"were deleted meanwhile get no event, and a snapshot may send the others again"
		_, wasStreamed := namesBefore[offsets.MarkIn(publication, table)]
		isBack, isNewMember := now.RemoveFormer(table.OID), publication.AddedAs(table) > before.NewestMember
		wasAddedAgain := wasStreamed && isNewMember
		member, isMember := publication.Members[table.OID]
		switch {
		case isBack && before.Filters != now.Filters: // the user has left it out
			t.warnOfTable(conditions.TableWasUnpublished, table, wasFormer)
		case wasAddedAgain && isMember && member.OID <= before.NewestMember: // only its row filter was lifted
		case wasAddedAgain:
			err = t.noteGap(table, leftPublication)
		case isBack && isNewMember:
			err = t.noteGap(table, wasFormer, publications.UserChoosesMembers()...)
		case isBack:
			err = t.noteGap(table, wasFormer)
		}
		if err != nil {
			return err
		}

		if before.HasLooked() && (t.needsSnapshot(table, publication, namesBefore) || isBack || wasAddedAgain) {
			added = append(added, table)
		}
	}

	if len(added) > 0 {
		if t.earlierWriters, err = t.conn.OpenTransactions(); err != nil {
			return err
		}
		t.readNewTables(added)
		t.newTableCount += len(added)
	}

	now.SetChecksums(names)
	t.offset.Tables = now
	return nil
}

// nextSeenTables returns what the offset keeps of the last survey, except for the list of streamed tables.
func (t *task) nextSeenTables() offsets.StreamedTables {
	const newestWithoutTables = 1 // zero would mean that the task has never looked
	c, before := t.coverage, t.offset.Tables

	next := offsets.StreamedTables{Newest: newestWithoutTables, Filters: t.settings.FilterChecksum()}
	for _, table := range c.Tables {
		next.Newest = max(next.Newest, table.OID)
	}
	next.NewestFirst = cmp.Or(before.NewestFirst, next.Newest)

	if c.Main != nil {
		next.PublicationWriter, next.PublicationOptions = c.Main.Writer, crc32.ChecksumIEEE([]byte(c.Main.Options))
	}
	for _, name := range t.offset.Publications {
		next.NewestMember = max(next.NewestMember, c.Publications[name].NewestMember())
	}

	next.Former = slices.DeleteFunc(slices.Clone(before.Former), func(oid uint32) bool { return c.Table(oid) == nil })
	return next
}

// noteUnstreamedTable handles a table that is not captured or not published. It does nothing unless that is new.
func (t *task) noteUnstreamedTable(now *offsets.StreamedTables, table *server.Table, namesBefore map[offsets.TableMark]uint16) error {
	name, wasStreamed := namesBefore[offsets.MarkOf(table.OID, false)]
	if !wasStreamed {
		name, wasStreamed = namesBefore[offsets.MarkOf(table.OID, true)]
	}
	if !wasStreamed {
		return nil
	}

	if t.settings.IsCaptured(table.ID) {
		return t.noteGap(table, leftPublication, publications.UserChoosesMembers()...)
	}

	now.AddFormer(table.OID)
	if name != offsets.ChecksumOf(table.ID) {
		t.status.ShowOrphanedRows(relational.CodeTableRenamed, table.ID,
			"a captured table was renamed to this, which is not captured, and its rows get no delete events")
	}
	return nil
}

// warnIfOperationsWereMissing leaves a data-loss condition when the publication has all operations again, since
// the warning ends then.
func (t *task) warnIfOperationsWereMissing(now *publications.Coverage) {
	wereMissing := t.coverage != nil && t.coverage.DescribeMissingOperations().Text != ""
	if wereMissing && now.DescribeMissingOperations().Text == "" {
		t.status.ShowTaskLoss(conditions.OperationsMissed, relational.Rebuild,
			"publication %s has left out some operations for a while, and those get no events", t.settings.Publication)
	}
}

const leftPublication = "a table has been out of its publication, and rows that were deleted meanwhile get no event. " +
	"When it is back, a snapshot may send its rows again"

func (t *task) warnOfTable(code string, table *server.Table, text string) {
	t.status.ShowWrongRows(code, table.ID, relational.Rebuild, text)
}

// needsSnapshot reports whether a streamed table has rows that were not sent. It warns of what no snapshot mends.
func (t *task) needsSnapshot(table *server.Table, publication *server.Publication, namesBefore map[offsets.TableMark]uint16) bool {
	if name, wasStreamed := namesBefore[offsets.MarkIn(publication, table)]; wasStreamed {
		if name != offsets.ChecksumOf(table.ID) {
			t.warnOfTable(relational.CodeTableRenamed, table,
				"a table was renamed to this, so its earlier rows are in another topic")
		}
		return false
	}

	if _, hadOnlyInserts := namesBefore[offsets.MarkOf(table.OID, true)]; hadOnlyInserts {
		t.warnOfTable(conditions.OperationsMissed, table,
			"the updates and deletes of a table are sent from now on, but earlier ones were not")
		return table.HasKey // nobody could tell that rows without a key come a second time
	}
	return !t.wasCreatedPublished(table, publication, namesBefore)
}

// warnOfDroppedTables names the streamed tables that a new survey lacks. The log has nothing of their end.
func (t *task) warnOfDroppedTables(c *publications.Coverage) {
	var names []string
	for _, mark := range t.offset.Tables.Marks() {
		switch oid := uint32(mark / 2); {
		case c.Table(oid) != nil:
		case t.coverage != nil && t.coverage.Table(oid) != nil:
			names = append(names, t.coverage.Table(oid).ID.String())
		default: // it was dropped before the task started
			names = append(names, fmt.Sprintf("the one with the OID %d", oid))
		}
	}

	t.status.ShowLossOfTables(relational.CodeTableDropped, names, relational.NoRemedy, func(names string) string {
		return "the rows of dropped tables get no delete events, and stay in the targets: " + names
	})
}

// wasCreatedPublished reports whether a table has been streamed from its first row on, as in a publication for all tables.
func (t *task) wasCreatedPublished(table *server.Table, p *server.Publication, namesBefore map[offsets.TableMark]uint16) bool {
	before := t.offset.Tables
	hasSameSettings := before.Filters == t.settings.FilterChecksum() && before.NewestMember != offsets.OtherPublication
	wasAddedLater := p.AddedAs(table) > min(table.OID, before.NewestMember)
	if !hasSameSettings || table.OID <= before.Newest || wasAddedLater {
		return false
	}

	// It may have been filled first, and then attached, renamed, moved or made logged. So may the tables that it is a
	// partition of, up to one whose other partitions were streamed. If that can't be told, it is read.
	wasStreamed := func(leaf *server.Table) bool {
		_, isFound := namesBefore[offsets.MarkIn(p, leaf)]
		return isFound
	}

	var ancestors []*server.Table
	for ancestor := range table.Parent.Lineage() {
		if ancestor.FirstLeaf(wasStreamed) != nil {
			break
		}
		ancestors = append(ancestors, ancestor)
	}

	hasEarlyRows, err := t.conn.HasEarlyRows(table, ancestors)
	return err == nil && !hasEarlyRows
}

// noteSkippedChange is called for a change under a name that is not captured. If the table counts as streamed, it may be renamed
// back before a survey sees it. The next survey then finds that it was away.
func (t *task) noteSkippedChange(oid uint32) {
	isOfTable := func(job sourcedb.Job) bool { return job.TableNumber == oid && job.IsAutomatic() }
	willBeRead := slices.ContainsFunc(t.offset.ConsistentJobs, isOfTable) || slices.ContainsFunc(t.offset.IncrementalJobs, isOfTable)
	if t.offset.Tables.Has(oid) && !willBeRead && t.settings.NewTables != "off" && t.settings.ReadsRows {
		t.offset.Tables.AddFormer(oid)
	}
}

func (t *task) readNewTables(tables []*server.Table) {
	s, o := t.settings, &t.offset

	var unread []string
	for _, table := range tables {
		job := sourcedb.Job{Table: table.ID, TableNumber: table.OID, SignalID: sourcedb.NewTableSignal}
		isNewer := table.OID > o.Tables.NewestFirst // all its rows are changes since the connector's start

		switch {
		case !isNewer && (!s.ReadsRows || !s.IsInFirstSnapshot(table.ID)), s.NewTables == "off":
			unread = append(unread, table.ID.String())
		case slices.ContainsFunc(o.ConsistentJobs, func(other sourcedb.Job) bool { return job.IsSame(other) && !other.HasBegun() }):
		case t.canReadIncrementally(table) && !t.conn.IsStandby: // a standby can't tell who is still writing to it
			o.IncrementalJobs = o.IncrementalJobs.Add(job)
		default:
			o.ConsistentJobs = append(o.ConsistentJobs, job)
		}
	}

	t.log.Info("more tables are captured", "tables", publications.NameSome(tables))
	t.status.ShowLossOfTables(relational.CodeSnapshotNeeded, unread, relational.Resync, func(names string) string {
		return fmt.Sprintf("only the changes from now on are sent of %s, since the configuration has no snapshot for them. "+
			"For the earlier rows, run penstock connector snapshot %s with the names, and with --blocking for tables "+
			"without a key", names, s.ConnectorName())
	})
}

// canReadIncrementally reports whether an incremental snapshot sends the same rows of a table as the first one would.
func (t *task) canReadIncrementally(table *server.Table) bool {
	return table.HasKey && t.settings.SelectFor(table.ID) == ""
}
