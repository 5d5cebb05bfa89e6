package postgres

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/conditions"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/offsets"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/shapes"
	"github.com/penstockio/penstock/connectors/postgres/internal/slots"
	"github.com/penstockio/penstock/connectors/postgres/internal/versions"
)

// FirstSnapshot implements [cdc.Snapshots].
func (t *task) FirstSnapshot(ctx context.Context) (cdc.Snapshot, error) {
	if isDone, err := t.startAtSlot(ctx); isDone || err != nil {
		return nil, err
	}
	if err := t.warnIfSlotWasRead(); err != nil {
		return nil, err
	}

	v, err := t.openFirstView(ctx, t.viewReaders())
	if err != nil {
		return nil, err
	}
	if err := t.beginAt(v); err != nil {
		v.close()
		return nil, err
	}
	return snapshot{t, v}, nil
}

// viewReaders returns how many sessions a view has. If it only defines tables, one reads the catalog.
func (t *task) viewReaders() int {
	if t.loadsRanges() {
		return 1
	}
	return t.settings.SnapshotThreads
}

// beginAt gives the task its first offset.
func (t *task) beginAt(v *view) error {
	c, err := publications.Survey(t.settings, v.readers[0], nil)
	if err != nil {
		return err
	}
	if err := t.surveyHiddenColumns(v.readers[0], c); err != nil {
		return err
	}

	o := &t.offset
	o.Position, o.Micros, o.History, o.Publications = v.position, time.Now().UnixMicro(), v.history, v.publications
	if err := t.noteTables(c); err != nil {
		return err
	}
	if t.replicas != nil {
		return nil
	}

	t.planFirstSnapshot()
	return t.noteContents(v.readers[0])
}

// warnIfSlotWasRead warns if the task has no offset, although it has made its slot in an earlier run.
func (t *task) warnIfSlotWasRead() error {
	s := t.settings
	if !s.Streams || !t.startedWithoutOffset {
		return nil
	}
	t.startedWithoutOffset = false

	slot, err := t.conn.Slot(s.Slot)
	if slot == nil {
		return err
	}
	if err := t.refreshCoverage(); err != nil {
		return err
	}
	if p := t.coverage.Main; p != nil && p.Comment == publications.CommentWithSlot(s) {
		t.status.ShowTaskLoss(relational.CodeEarlierRun, relational.Rebuild, "the connector has no offset, but its slot %s "+
			"exists, so the offsets may have been reset or lost. If the topics have earlier events, rows that were deleted "+
			"since then get no event, and the snapshot sends the others again", s.Slot)
	}
	return nil
}

// startAtSlot makes a task that reads no rows begin where its slot stands, unless the publication is known to be newer.
func (t *task) startAtSlot(ctx context.Context) (isDone bool, err error) {
	s := t.settings
	if hasLostLog := len(t.lossTimes) > 0; s.ReadsRows || !s.Streams || hasLostLog {
		return false, nil
	}

	slot, err := slots.Await(ctx, s, t.conn)
	if slot == nil || slot.IsLost {
		return false, err
	}
	if err := t.refreshCoverage(); err != nil {
		return false, err
	}
	if p := t.coverage.Main; p == nil || publications.IsOurs(p) && p.Comment != publications.CommentWithSlot(s) {
		return false, nil
	}

	o := &t.offset
	o.Position, o.Micros, o.Publications = slot.Confirmed, time.Now().UnixMicro(), t.coverage.PublicationNames()
	return true, nil
}

// planFirstSnapshot replaces the jobs with those of the first snapshot. Only those for other new tables stay.
func (t *task) planFirstSnapshot() {
	s, o := t.settings, &t.offset
	t.isSnapshotDue = false

	var tables []sourcedb.TableID
	for _, table := range t.coverage.Readable() {
		if s.ReadsRows && !t.isAboutToBePublished(table) {
			tables = append(tables, table.ID)
		}
	}
	jobs, _ := t.driver.FirstJobs(tables) // see EstimateRows

	newTables := slices.DeleteFunc(o.ConsistentJobs, func(job sourcedb.Job) bool {
		return job.SignalID != sourcedb.NewTableSignal || slices.ContainsFunc(jobs, job.IsSame)
	})
	o.ConsistentJobs = nil
	for _, job := range jobs {
		job.TableNumber = t.coverage.TableNamed(job.Table).OID
		if s.IsConcurrent && s.Streams && t.canReadIncrementally(t.coverage.Table(job.TableNumber)) {
			o.IncrementalJobs = o.IncrementalJobs.Add(job)
		} else {
			o.ConsistentJobs = append(o.ConsistentJobs, job)
		}
	}
	o.ConsistentJobs = append(o.ConsistentJobs, newTables...)
	t.driver.AnnounceSnapshot(jobs)
}

// isAboutToBePublished reports whether a table was created after the publications were prepared. It is read as a new one.
func (t *task) isAboutToBePublished(table *server.Table) bool {
	c := t.coverage
	mayPublish := t.settings.Streams && t.settings.NewTables != "off" && c.MayAddTables() && !t.conn.IsStandby
	isMissing := c.PublicationOf(table, t.offset.Publications) == nil && !c.Main.Covers(table)
	return mayPublish && isMissing && table.IsOwned && !table.IsUnlogged
}

// NextSnapshot implements [cdc.Snapshots].
func (t *task) NextSnapshot(ctx context.Context) (cdc.Snapshot, error) {
	if t.endedForLook != nil {
		return lookedSnapshot{}, nil
	}

	v, err := t.openLaterView(ctx, t.viewReaders())
	if err != nil {
		return nil, t.postponeView(err)
	}
	t.status.Clear(conditions.SnapshotPostponed, connectapi.Subject{})

	if err := t.advanceTo(ctx, v); err != nil {
		v.close()
		return nil, err
	}
	return snapshot{t, v}, nil
}

// advanceTo brings the offset to a view.
func (t *task) advanceTo(ctx context.Context, v *view) error {
	if t.settings.Streams {
		// The stream must know which tables the view will read before it sends their changes.
		if err := t.noteTablesOf(v); err != nil {
			return err
		}
		if err := t.followLogTo(ctx, v.position); err != nil {
			return err
		}
		t.offset.Sent = v.position
		if slices.Contains(v.publications, t.settings.Publication) {
			// The tables were added to a new publication, which must not be taken for their return to the old one.
			if !slices.Contains(t.offset.Publications, t.settings.Publication) {
				t.offset.Tables.NewestMember = offsets.OtherPublication
			}
			t.usePublications(v.publications)
		}
	}
	return t.noteTablesOf(v)
}

func (t *task) noteTablesOf(v *view) error {
	c, err := publications.Survey(t.settings, v.readers[0], t.offset.Publications)
	if err != nil {
		return err
	}
	return t.noteTables(c)
}

// failure returns the error of a job, with the statement that grants a missing privilege.
func failure(s *config.Settings, job sourcedb.Job, err error) *cdc.JobError {
	failed, user := &cdc.JobError{Job: job, Err: err}, server.QuoteName(s.Target.User)

	switch {
	case server.Code(err) != server.CodeNoPrivilege:
	case strings.Contains(err.Error(), "row-level security"):
		failed.Statement = "ALTER ROLE " + user + " BYPASSRLS"
	default:
		failed.Statement = fmt.Sprintf("GRANT USAGE ON SCHEMA %s TO %s; GRANT SELECT ON %s TO %[2]s",
			server.QuoteName(job.Table.Namespace), user, server.QuoteTable(job.Table))
	}
	return failed
}

// snapshot is a view at the offset's position.
type snapshot struct {
	*task
	view *view
}

// Close implements [cdc.Snapshot].
func (s snapshot) Close() {
	s.view.close()
}

// Plan implements [cdc.Snapshot].
func (s snapshot) Plan(ctx context.Context) (cdc.Plan, error) {
	plan := cdc.Plan{Readers: len(s.view.readers)}
	scans, err := s.planTables(s.view.readers[0])
	if err != nil {
		return plan, err
	}

	for _, table := range scans {
		scan := &viewScan{tableScan: table, task: s.task, readers: s.view.readers}
		plan.Tables = append(plan.Tables, cdc.TablePlan{
			Scan:          scan,
			Table:         table.capture.Events,
			Order:         table.job.Order,
			ChunkRows:     table.chunkRows,
			HasIntegerKey: s.settings.SnapshotChunkRows == 0 && table.chunker.HasIntegerKey(),
		})
		if s.settings.LockingMode == "shared" {
			if err := scan.holdUntilClosed(ctx); err != nil {
				return plan, err
			}
		}
	}
	return plan, nil
}

// planTables returns a scan for each job. It removes the jobs for tables that are gone, or no longer captured.
func (t *task) planTables(conn *server.Conn) ([]*tableScan, error) {
	var jobs cdc.Jobs
	var oids []uint32
	for _, job := range t.coverage.WithRotated(t.offset.ConsistentJobs) {
		if t.coverage.Resolve(&job) == nil {
			t.log.Warn("a table is not read, since it is gone or no longer captured", "table", job.Table.String())
			continue
		}
		jobs, oids = append(jobs, job), append(oids, job.TableNumber)
	}
	t.offset.ConsistentJobs = jobs

	definitions, err := conn.Definitions(oids...)
	if err != nil {
		return nil, err
	}
	t.factory.ForgetTypes()

	plans := make([]*tableScan, len(jobs))
	for i, job := range jobs {
		if plans[i], err = t.planTable(conn, job, definitions[job.TableNumber]); err != nil {
			return nil, failure(t.settings, job, err)
		}

		plans[i].ownSelect = t.settings.OwnSelect(job)
		if job.HasBegun() && !plans[i].chunker.HasKey() {
			const text = "the snapshot of a table without a key was interrupted, so some rows may be sent twice, " +
				"and ones that were updated meanwhile may be missing"
			t.status.ShowWrongRows(conditions.SnapshotRepeated, job.Table, relational.Rebuild, text)
		}
	}
	return plans, conn.ReleaseLocks()
}

// planTable plans a job with the columns and rows that the stream has of its table. The definition must come from the
// transaction that conn is in.
func (t *task) planTable(conn *server.Conn, job sourcedb.Job, d *server.Definition) (_ *tableScan, err error) {
	table := t.coverage.Table(job.TableNumber)
	publication := t.coverage.PublicationOf(table, t.offset.Publications)
	d = cmp.Or(d, &server.Definition{}) // the table has no columns
	if publication == nil && t.settings.Streams {
		t.offset.Tables.AddFormer(table.OID)
	}

	if t.replicas != nil {
		known, _ := t.replicas.Known(table.ID, table.OID)
		d.ComputesGenerated = versions.NoteOf(known).ComputesGenerated
	}

	plan := &tableScan{conn: conn, job: job, table: table}
	if plan.capture, err = t.captureFor(conn, shapes.Shape{Relation: d.Relation(table, publication), Definition: d}); err != nil {
		return nil, err
	}

	key, err := chunkKey(d, job)
	if err != nil {
		return nil, err
	}
	filter, err := conn.RowFilter(publication, table)
	if err != nil {
		return nil, err
	}
	if plan.chunker, err = conn.NewChunker(table, d, key, filter, job.Condition); err != nil {
		return nil, err
	}
	plan.job.UseOrder(plan.chunker.Order())
	plan.chunkRows = chunkRows(t.settings, table, d)
	return plan, nil
}

// chunkRows returns how many rows a chunk of a table should have.
func chunkRows(s *config.Settings, table *server.Table, d *server.Definition) int {
	const minRowBytes, bytesPerColumn = 64, 8
	rowBytes := int(max(table.Bytes/max(table.Rows, 1), minRowBytes)) + bytesPerColumn*len(d.Columns)
	if table.Rows == 0 { // it was never analyzed
		rowBytes = 4 * minRowBytes
	}
	return cmp.Or(s.SnapshotChunkRows, max(cdc.ChunkBytes/rowBytes, 1))
}

// chunkKey returns the columns that a job divides its table by.
func chunkKey(d *server.Definition, job sourcedb.Job) ([]int, error) {
	if job.SurrogateKey == "" {
		return d.Key, nil
	}

	name := strings.Trim(job.SurrogateKey, `"`)
	i := slices.IndexFunc(d.Columns, func(column server.Column) bool { return column.Name == name })
	if i < 0 {
		return nil, fmt.Errorf("it has no column %s, which the signal names as surrogate-key", name)
	}
	return []int{i}, nil
}
