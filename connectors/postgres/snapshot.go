package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

// takeFirstSnapshot gives the task its first offset, and reads the rows of the tables.
func (t *task) takeFirstSnapshot(ctx context.Context) error {
	s, o := t.settings, &t.offset
	if isDone, err := t.startAtSlot(ctx); isDone || err != nil {
		return err
	}

	if err := t.warnIfSlotWasRead(); err != nil {
		return err
	}

	t.pause(ctx, "snapshot.delay.ms", s.SnapshotDelay)
	v, err := t.openFirstView(ctx, s.SnapshotThreads)
	if err != nil {
		return err
	}
	defer v.close()

	c, err := s.survey(v.readers[0], nil)
	if err != nil {
		return err
	}
	if err := t.surveyHiddenColumns(v.readers[0], c); err != nil {
		return err
	}
	o.position, o.micros, o.history, o.Publications = v.position, time.Now().UnixMicro(), v.history, v.publications
	if err := t.noteTables(c); err != nil {
		return err
	}
	t.planFirstSnapshot()

	// With this offset, rows that are deleted after they were sent get their events, even if the task is killed.
	if err := t.flush(ctx); err != nil {
		return err
	}
	if err := t.readTables(ctx, v); err != nil {
		return err
	}

	v.close()
	t.pause(ctx, "streaming.delay.ms", s.StreamingDelay)
	return nil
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
	if p := t.coverage.main; p != nil && p.Comment == s.commentWithSlot() {
		t.status.WarnOfData("the connector has no offset, but its slot %s exists, so the offsets may have been reset or lost. If the "+
			"topics have earlier events, rows that were deleted since then get no event, and the snapshot sends the others again", s.Slot)
	}
	return nil
}

// startAtSlot makes a task that reads no rows begin where its slot stands, unless the publication is known to be newer.
func (t *task) startAtSlot(ctx context.Context) (isDone bool, err error) {
	s := t.settings
	if hasLostLog := len(t.lossTimes) > 0; s.ReadsRows || !s.Streams || hasLostLog {
		return false, nil
	}

	slot, err := s.awaitSlot(ctx, t.conn)
	if slot == nil || slot.IsLost {
		return false, err
	}
	if err := t.refreshCoverage(); err != nil {
		return false, err
	}
	if p := t.coverage.main; p == nil || isOurs(p) && p.Comment != s.commentWithSlot() {
		return false, nil
	}

	o := &t.offset
	o.position, o.micros, o.Publications = slot.Confirmed, time.Now().UnixMicro(), t.coverage.publicationNames()
	return true, nil
}

func (t *task) pause(ctx context.Context, key string, length time.Duration) {
	if length > 0 {
		t.status.SetWaiting("the end of " + key)
		wait.Sleep(ctx, length)
		t.status.SetWaiting("")
	}
}

// planFirstSnapshot replaces the jobs with those of the first snapshot. Only those for other new tables stay.
func (t *task) planFirstSnapshot() {
	s, o := t.settings, &t.offset
	t.isSnapshotDue = false

	var jobs cdc.Jobs
	for _, table := range t.coverage.readable() {
		if s.ReadsRows && s.IsInFirstSnapshot(table.ID) && !t.isAboutToBePublished(table) {
			jobs = append(jobs, cdc.Job{Table: table.ID, TableNumber: table.OID})
		}
	}
	_ = s.SortJobs(jobs, func(id cdc.TableID) (int64, error) { return t.coverage.TableNamed(id).Rows, nil })

	newTables := slices.DeleteFunc(o.ConsistentJobs, func(job cdc.Job) bool {
		return job.SignalID != cdc.NewTableSignal || slices.ContainsFunc(jobs, job.IsSame)
	})
	o.ConsistentJobs = nil
	for _, job := range jobs {
		if s.IsConcurrent && s.Streams && t.canReadIncrementally(t.coverage.Table(job.TableNumber)) {
			o.IncrementalJobs = o.IncrementalJobs.Add(job)
		} else {
			o.ConsistentJobs = append(o.ConsistentJobs, job)
		}
	}
	o.ConsistentJobs = append(o.ConsistentJobs, newTables...)

	t.log.Info("snapshot begins", "tables", len(jobs), "position", o.position.String())
	t.out.NotifyOfSnapshot("STARTED", map[string]string{"data_collections": jobs.Names()})
}

// isAboutToBePublished reports whether a table was created after the publications were prepared. It is read as a new one.
func (t *task) isAboutToBePublished(table *server.Table) bool {
	c := t.coverage
	mayPublish := t.settings.Streams && t.settings.NewTables != "off" && c.mayAddTables() && !t.conn.IsStandby
	isMissing := c.publicationOf(table, t.offset.Publications) == nil && !c.main.Covers(table)
	return mayPublish && isMissing && table.IsOwned && !table.IsUnlogged
}

// continueSnapshot reads the tables of a blocking snapshot, or those that an interrupted snapshot has left.
func (t *task) continueSnapshot(ctx context.Context) error {
	v, err := t.openLaterView(ctx, t.settings.SnapshotThreads)
	if err != nil {
		return t.postponeView(err)
	}
	defer v.close()
	t.status.ClearHint(viewFails)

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
				t.offset.Tables.NewestMember = otherPublication
			}
			t.usePublications(v.publications)
		}
	}

	if err := t.noteTablesOf(v); err != nil || len(t.offset.ConsistentJobs) == 0 {
		return err
	}

	t.log.Info("snapshot goes on", "tables", len(t.offset.ConsistentJobs), "position", v.position.String())
	return t.readTables(ctx, v)
}

func (t *task) noteTablesOf(v *view) error {
	c, err := t.settings.survey(v.readers[0], t.offset.Publications)
	if err != nil {
		return err
	}
	return t.noteTables(c)
}

// readTables does all consistent jobs from a view at the offset's position.
func (t *task) readTables(ctx context.Context, v *view) error {
	if !t.offset.IsInFirstSnapshot() {
		var interrupt context.CancelFunc
		ctx, interrupt = context.WithCancel(ctx)
		defer interrupt()
		defer t.signals.AllowInterruption(interrupt)()
	}

	tables, err := t.planTables(v.readers[0])
	if err == nil {
		err = t.readChunks(ctx, v, tables)
	}

	// A mistake in a signal, such as in its condition, must not stop the connector for good.
	if failed, ok := errors.AsType[*jobError](err); ok && isFinal(failed) && failed.job.SignalID != "" {
		t.giveUp(failed)
		t.offset.ConsistentJobs = slices.DeleteFunc(t.offset.ConsistentJobs, failed.job.IsSame)
		return nil
	}
	return err
}

// jobError is an error in reading one table.
type jobError struct {
	job  cdc.Job
	user string
	err  error
}

func (t *task) failure(job cdc.Job, err error) *jobError {
	return &jobError{job, t.settings.target.User, err}
}

func (e *jobError) Error() string {
	text := fmt.Sprintf("reading table %s in a snapshot: %v", e.job.Table, e.err)
	user := server.QuoteName(e.user)

	switch {
	case server.Code(e.err) != server.CodeNoPrivilege:
		return text
	case strings.Contains(text, "row-level security"):
		return text + ". Run ALTER ROLE " + user + " BYPASSRLS"
	}
	return fmt.Sprintf("%s. Run GRANT USAGE ON SCHEMA %s TO %s; GRANT SELECT ON %s TO %[3]s",
		text, server.QuoteName(e.job.Table.Namespace), user, server.QuoteTable(e.job.Table))
}

func (e *jobError) Unwrap() error {
	return e.err
}

// giveUp tells the user that a job has failed for good.
func (t *task) giveUp(failed *jobError) {
	if failed.job.SignalID != cdc.NewTableSignal {
		t.status.SignalFailed(failed.job.SignalID, failed)
		return
	}
	t.status.WarnOfData("the earlier rows of a new table are not sent: %.600s. Then run penstock connector snapshot %s %s --blocking",
		failed.Error(), t.settings.name(), failed.job.Table)
}

// tablePlan describes how a snapshot reads a table.
type tablePlan struct {
	job       cdc.Job
	table     *server.Table
	capture   *capture
	chunker   *server.Chunker
	chunkRows int
	ownSelect string // the user's statement, whose result is one chunk
}

// planTables returns a plan for each job. It removes the jobs for tables that are gone, or no longer captured.
func (t *task) planTables(conn *server.Conn) ([]*tablePlan, error) {
	var jobs cdc.Jobs
	var oids []uint32
	for _, job := range t.coverage.withRotated(t.offset.ConsistentJobs) {
		if t.coverage.resolve(&job) == nil {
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
	t.factory.forgetTypes()

	plans := make([]*tablePlan, len(jobs))
	for i, job := range jobs {
		if plans[i], err = t.planTable(conn, job, definitions[job.TableNumber]); err != nil {
			return nil, t.failure(job, err)
		}

		if job.HasOwnSelect() { // the condition of a blocking snapshot may be a whole statement, as Debezium has it
			plans[i].ownSelect = job.Condition
		} else if job.Condition == "" {
			plans[i].ownSelect = t.settings.SelectFor(job.Table)
		}
		if job.HasBegun() && !plans[i].chunker.HasKey() {
			const text = "the snapshot of a table without a key was interrupted, so some rows may be sent twice, " +
				"and ones that were updated meanwhile may be missing"
			t.status.WarnAndShow(cdc.Warning{Subject: job.Table.String(), Message: text})
		}
	}
	return plans, conn.ReleaseLocks()
}

// planTable plans a job with the columns and rows that the stream has of its table. The definition must come from the
// transaction that conn is in.
func (t *task) planTable(conn *server.Conn, job cdc.Job, d *server.Definition) (_ *tablePlan, err error) {
	table := t.coverage.Table(job.TableNumber)
	publication := t.coverage.publicationOf(table, t.offset.Publications)
	d = cmp.Or(d, &server.Definition{}) // the table has no columns
	if publication == nil && t.settings.Streams {
		t.offset.Tables.addFormer(table.OID)
	}

	plan := &tablePlan{job: job, table: table}
	if plan.capture, err = t.captureFor(conn, shape{relation: d.Relation(table, publication), definition: d}); err != nil {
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

	const minRowBytes, bytesPerColumn = 64, 8
	rowBytes := int(max(table.Bytes/max(table.Rows, 1), minRowBytes)) + bytesPerColumn*len(d.Columns)
	if table.Rows == 0 { // it was never analyzed
		rowBytes = 4 * minRowBytes
	}
	plan.chunkRows = cmp.Or(t.settings.SnapshotChunkRows, max(cdc.ChunkBytes/rowBytes, 1))
	return plan, nil
}

// chunkKey returns the columns that a job divides its table by.
func chunkKey(d *server.Definition, job cdc.Job) ([]int, error) {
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

// estimateProgress returns the progress of a snapshot that starts or resumes now.
func (t *task) estimateProgress(jobs cdc.Jobs) cdc.Progress {
	progress := cdc.Progress{Started: time.Now()}
	for _, job := range jobs {
		if table := t.coverage.TableNamed(job.Table); table != nil {
			progress.Expect(job, table.Rows)
		}
	}
	return progress
}
