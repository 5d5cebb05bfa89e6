package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/captures"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/shapes"
	"github.com/penstockio/penstock/connectors/postgres/internal/versions"
)

// With replica.enabled the driver's replicator learns of tables in three ways: from the view of a snapshot, from a Relation
// message, and from a look at the catalog, which is applied when the stream has reached the position of that look.

// look is what the catalog has said of the captured tables.
type look struct {
	seen    server.Visibility
	present map[uint32]bool
	changed []*lookedTable // since the last look that was applied

	omittedTables []sourcedb.Omission
	open          []uint32 // the transactions that were open, if tables have changed and are loaded in ranges

	position  pgoutput.LSN // after all transactions that it has seen
	flushedAt time.Time    // see placeFence; zero once the position is on disk
	overtaken []uint32     // tables that the stream has redefined in a way that the look does not cover
}

type lookedTable struct {
	versions.Catalog
	fingerprint uint64
	problem     publications.Problem
	relation    *pgoutput.Relation
	capture     *captures.Capture // nil if there is no way to read it
}

// Place implements [sourcedb.Placer].
func (t *task) Place() sourcedb.Place {
	return t.placeOf(t.offset.Position)
}

func (t *task) placeOf(position pgoutput.LSN) sourcedb.Place {
	if t.offset.System == "" {
		return sourcedb.Place{Offset: uint64(position)}
	}
	if t.logName.system != t.offset.System || t.logName.timeline != t.offset.Timeline {
		t.logName = logName{t.offset.System, t.offset.Timeline, fmt.Sprint(t.offset.System, " ", t.offset.Timeline)}
	}
	return sourcedb.Place{Log: t.logName.text, Offset: uint64(position)}
}

// logName keeps the name of the WAL, which each transaction needs.
type logName struct {
	system   string
	timeline int64
	text     string
}

// lookAt reads the catalog in the transaction that conn is in. Tables that isDue reports count as changed.
func (t *task) lookAt(conn *server.Conn, isDue func(oid uint32) bool) (*look, error) {
	c, err := publications.Survey(t.settings, conn, t.offset.Publications)
	if err != nil {
		return nil, err
	}
	l, err := t.lookAtSurvey(conn, c, isDue)
	if err != nil {
		return nil, err
	}

	for _, table := range l.changed {
		if len(table.Partitions) == 0 {
			continue
		}
		known, _ := t.replicas.Known(table.Table.ID, table.Table.OID)
		if err := table.ProbePartitions(conn, known); err != nil {
			return nil, fmt.Errorf("looking at the partitions of table %s: %w", table.Table.ID, err)
		}
	}
	return l, nil
}

// lookAtSurvey is lookAt for the tables of a survey.
func (t *task) lookAtSurvey(conn *server.Conn, c *publications.Coverage, isDue func(oid uint32) bool) (*look, error) {
	if err := c.CheckTableCount(); err != nil {
		return nil, err
	}
	tables, err := t.catalogsOf(conn, c)
	if err != nil {
		return nil, err
	}

	l := &look{present: map[uint32]bool{}}
	if l.omittedTables, err = t.findOmittedTables(conn, c); err != nil {
		return nil, err
	}

	var oids []uint32
	var changed []*server.Table
	for _, table := range tables {
		oid := table.Table.OID
		l.present[oid] = true
		applied, isKnown := t.looked[oid]
		if !isKnown || applied.fingerprint != table.fingerprint || applied.problem != table.problem || isDue(oid) {
			l.changed, changed, oids = append(l.changed, table), append(changed, table.Table), append(oids, oid)
		}
	}

	if len(oids) > 0 && t.loadsRanges() {
		if l.open, err = conn.OpenTransactions(); err != nil {
			return nil, err
		}
	}

	bounds, err := conn.PartitionBounds(changed)
	if err != nil {
		return nil, err
	}
	definitions, err := conn.Definitions(oids...)
	if len(oids) > 0 {
		t.factory.ForgetTypes()
	}
	for _, table := range l.changed {
		table.Bounds = bounds
		if table.Definition = definitions[table.Table.OID]; err == nil && table.Definition != nil {
			err = t.captureLooked(conn, table)
		}
	}
	return l, err
}

// lookedMark tells whether a table has changed since a look.
type lookedMark struct {
	fingerprint    uint64
	problem        publications.Problem
	omittedColumns []sourcedb.Omission
}

// lookAgain makes the next look read a table, even if the catalog stays the same.
func (s *stream) lookAgain(oid uint32) {
	delete(s.looked, oid)
	s.settled = catalogMoment{}
}

// catalogsOf returns the captured tables of a survey, without their definitions.
func (t *task) catalogsOf(conn *server.Conn, c *publications.Coverage) (tables []*lookedTable, err error) {
	var oids []uint32
	for _, table := range c.Wanted() {
		for _, member := range append(table.WithPartitions(), table.AllForeignPartitions()...) {
			oids = append(oids, member.OID)
		}
	}
	storage, err := conn.StorageOf(oids...)
	if err != nil {
		return nil, err
	}
	labels, err := conn.Labels()
	if err != nil {
		return nil, err
	}

	for _, table := range c.Wanted() {
		publication := c.PublicationOf(table, t.offset.Publications)
		_, isKnown := t.replicas.Known(table.ID, table.OID)
		if storage[table.OID] == nil || !isKnown && publication == nil && !t.hasPublishingFailed && c.WillPublish(table) {
			continue
		}

		isStuck := func(leaf *server.Table) bool { return t.hasPublishingFailed || !c.WillPublish(leaf) }
		if c.IsPublishedByLeaves(table) && slices.ContainsFunc(c.Unpublished(table), isStuck) {
			publication = nil
		}

		looked := &lookedTable{problem: c.DescribeUnreplicable(table, publication)}
		if foreign := table.AllForeignPartitions(); len(foreign) > 0 && looked.problem.Text == "" && t.settings.ForeignPartitions != "load" {
			looked.problem.Text = fmt.Sprintf("table %s has the foreign partition %s, whose changes the WAL lacks. If its rows never "+
				"change, set replica.foreign.partitions: load in the source's config. Otherwise detach it, or poll the source",
				table.ID, foreign[0].ID)
		}
		looked.Table, looked.Publication, looked.Labels, looked.Storage = table, publication, labels, storage[table.OID]
		looked.Partitions = map[uint32]*server.Storage{}
		for _, partition := range append(table.WithPartitions()[1:], table.AllForeignPartitions()...) {
			if storage[partition.OID] != nil {
				looked.Partitions[partition.OID] = storage[partition.OID]
			}
		}
		if c.IsPublishedByLeaves(table) {
			t.describeLeaves(looked, c)
		}
		looked.fingerprint = looked.Fingerprint()
		tables = append(tables, looked)
	}
	return tables, nil
}

// describeLeaves adds to a look how the leaves of a table are published. A leaf that is about to be published counts from then on.
func (t *task) describeLeaves(looked *lookedTable, c *publications.Coverage) {
	looked.Leaves, looked.Seamless = map[uint32]uint32{}, t.seamless
	for _, leaf := range looked.Table.WithPartitions() {
		switch {
		case leaf.IsPartitioned:
		case c.Main.Covers(leaf):
			looked.Leaves[leaf.OID] = c.Main.AddedAs(leaf)
		default:
			delete(looked.Partitions, leaf.OID)
		}
	}
}

// noteSeamlessLeaves remembers which leaves were published without a gap, so that a look need not resync their tables.
func (t *task) noteSeamlessLeaves(c *publications.Coverage) {
	maps.DeleteFunc(t.seamless, func(oid uint32, _ publications.Seamless) bool { return c.Table(oid) == nil })
	maps.Copy(t.seamless, c.Seamless)
}

func (t *task) captureLooked(conn *server.Conn, table *lookedTable) (err error) {
	publication := table.Publication
	if publication == nil {
		publication = &server.Publication{}
	}

	known, isKnown := t.replicas.Known(table.Table.ID, table.Table.OID)
	if !isKnown { // it may have replaced a table
		known, _ = t.replicas.Known(table.Table.ID, 0)
	}
	table.Definition.ComputesGenerated = versions.ComputesGenerated(t.settings.Generated, known, table.Table.OID, table.Definition)
	table.relation = table.Definition.Relation(table.Table, publication)
	if len(table.relation.Columns) == 0 {
		return nil
	}
	table.capture, err = t.captureReplica(conn, shapes.Shape{Relation: table.relation, Definition: table.Definition})
	return err
}

// captureReplica returns the capture of a shape. Masks are left to the replicator.
func (t *task) captureReplica(conn *server.Conn, sh shapes.Shape) (*captures.Capture, error) {
	known, _ := t.replicas.Known(sourcedb.TableID{}, sh.Relation.OID)
	sh = withJSONArrays(sh, known)
	c, err := t.factory.NewCapture(conn, sh, t.settings.RulesFor(shapes.IDOf(sh.Relation), sh.Names(), relational.Lineage{}))
	if err == nil {
		c.ShowInexactColumns()
	}
	return c, err
}

// withJSONArrays returns a shape that names the arrays which a version sends as JSON.
func withJSONArrays(sh shapes.Shape, known sourcedb.Version) shapes.Shape {
	numbers := versions.NoteOf(known).JSONArrays
	for i, column := range sh.Details() {
		if column != nil && slices.Contains(numbers, column.Number) {
			sh.JSONArrays = append(sh.JSONArrays, sh.Relation.Columns[i].Name)
		}
	}
	return sh
}

// addFills gives the new columns of a version the values that older rows have in them, as far as the catalog says.
func addFills(v, known sourcedb.Version, catalog *versions.Catalog, c *captures.Capture) {
	for i, column := range v.Columns {
		if column.IsBackfilled {
			v.Columns[i].Fill = c.Columns[i].Fill(catalog.MissingValue(column.ID, known))
		}
	}
}

// applyLook tells the replicator what a look has found.
func (t *task) applyLook(l *look) {
	t.replicas.DropUnless(func(_ sourcedb.TableID, oid uint32) bool { return l.present[oid] || slices.Contains(l.overtaken, oid) })
	maps.DeleteFunc(t.looked, func(oid uint32, _ lookedMark) bool { return !l.present[oid] })
	maps.DeleteFunc(t.openWhenPublished, func(oid uint32, _ []uint32) bool { return !l.present[oid] })
	maps.DeleteFunc(t.truncations, func(oid uint32, _ versions.Truncation) bool { return !l.present[oid] })

	partitions := map[*lookedTable]*sourcedb.PartitionChange{}
	for _, table := range l.changed {
		id, oid := table.Table.ID, table.Table.OID
		if slices.Contains(l.overtaken, oid) {
			continue
		}
		t.looked[oid] = lookedMark{table.fingerprint, table.problem, table.omittedColumns()}

		known, _ := t.replicas.Known(id, oid)
		v := sourcedb.Version{ID: id, Number: oid, Note: known.Note, Problem: fmt.Sprintf("table %s has no column to send", id)}
		if table.capture != nil {
			table.Truncation = t.truncations[oid]
			v = table.Next(table.relation, known)
			v.Table = table.capture.Events
			addFills(v, known, &table.Catalog, table.capture)
			if !v.IsRewritten {
				partitions[table] = table.ChangedPartitions(known, v)
			}
		}
		if table.problem.Text != "" {
			v.Problem, v.Statement = table.problem.Text, table.problem.Statement
		}
		t.replicas.Define(v)

		// A load in ranges does not end the stream, but one after a doubt does. The new stream decides again which table each leaf
		// belongs to. And the load waits for the transactions that may have written while the table was not published.
		isRepublished := v.IsRewritten && (table.Leaves != nil || table.HasLeftPublication(known))
		if t.loadsRanges() && (isRepublished || len(known.Columns) == 0) {
			t.openWhenPublished[oid] = l.open
			t.replicas.MarkUnknown(id, oid)
		}
	}
	for _, table := range l.changed { // last, since this lets the definitions so far take effect
		if change := partitions[table]; change != nil {
			t.rewritePartitions(table, *change, l.open)
		}
	}
	t.showOmissions(l)
}

// DefineTables implements [cdc.TableDefiner].
func (s snapshot) DefineTables() error {
	hasJob := map[uint32]bool{}
	for _, job := range s.replicas.Jobs() {
		hasJob[job.TableNumber] = true
	}

	l, err := s.lookAt(s.view.readers[0], func(oid uint32) bool { return hasJob[oid] })
	if err == nil {
		s.applyLook(l)
	}
	return err
}

// beginLook looks at the catalog.
func (s *stream) beginLook() (err error) {
	var l *look
	err = s.conn.InSnapshot(func(seen server.Visibility) (err error) {
		if l, err = s.lookAt(s.conn, func(uint32) bool { return false }); err == nil {
			l.seen = seen
		}
		return err
	})
	if err != nil {
		return err
	}

	var flushTime time.Duration
	l.position, flushTime, err = s.conn.UnflushedEnd()
	l.flushedAt, s.look = time.Now().Add(flushTime), l
	return err
}

// finishLook applies the look that the stream has reached, if there is one.
func (s *stream) finishLook(now time.Time) error {
	l := s.look
	if l == nil || s.replay.isRunning {
		return nil
	}

	if s.offset.Position < l.position && !l.flushedAt.IsZero() && now.After(l.flushedAt) {
		flushed, err := s.awaitedEnd()
		if err != nil {
			return err
		}
		l.position, l.flushedAt = min(l.position, flushed), time.Time{}
	}
	if s.offset.Position < l.position {
		return nil
	}

	s.applyLook(l)
	if s.look = nil; len(l.overtaken) > 0 {
		return s.beginLook()
	}
	s.appliedLooks++
	return nil
}

// FindEnd implements [sourcedb.EndFinder].
func (s *stream) FindEnd() (func() (bool, error), error) {
	s.look = nil // it may be older than the barrier
	before := s.appliedLooks
	return func() (bool, error) {
		err := s.finishLook(time.Now())
		return s.appliedLooks > before, err
	}, s.surveyTables()
}

// notePartition is called with each Relation message. Before the first change of a partition, the server describes its root
// and then the partition. So one is noticed that is dropped before a look has seen it.
func (s *stream) notePartition(r *pgoutput.Relation) {
	root := s.lastDescribed
	s.lastDescribed = r.OID
	if wasSent := s.sender.tx.Commit < s.offset.Position; root == 0 || wasSent {
		return
	}
	s.tables[root].partition = r.OID

	known, _ := s.replicas.Known(sourcedb.TableID{}, root)
	note := versions.NoteOf(known)
	if _, isListed := note.Partitions[r.OID]; isListed || note.File != 0 || root == r.OID || !s.replicas.Wants(known.ID, root) {
		return
	}

	if note.Partitions == nil {
		note.Partitions = map[uint32]string{}
	}
	note.Partitions[r.OID] = ""
	known.Note = note.String()
	s.defineFromStream(known)
	if s.replicas.Wants(sourcedb.TableID{}, r.OID) { // it was a table of its own before
		s.replicas.MarkUnknown(sourcedb.TableID{}, r.OID)
	}
}

// defineFromStream gives a table the version that the stream has shown. A look must confirm that even if the catalog is as
// it was, since the change may have been undone.
func (s *stream) defineFromStream(v sourcedb.Version) {
	if isChanged := s.replicas.Define(v); !isChanged {
		return
	}

	s.lookAgain(v.Number)
	isThatTable := func(table *lookedTable) bool { return table.Table.OID == v.Number }
	if l := s.look; l != nil && (!l.seen.Has(s.sender.tx.XID) || !slices.ContainsFunc(l.changed, isThatTable)) {
		l.overtaken = append(l.overtaken, v.Number)
	}
}

// prepareReplica reports whether the changes of a table are sent, and if so makes sure that it has a capture. The changes of a
// table that no look has found yet are left to its load.
func (s *stream) prepareReplica(ctx context.Context, table *streamedTable) (isSent bool, err error) {
	oid := table.Relation.OID
	switch {
	case !s.replicas.Wants(table.id, oid):
		return false, nil
	case table.capture != nil:
		return true, nil
	case !table.isCaptured: // it may have its old name again before a look
		s.replicas.MarkUnknown(table.id, oid)
		return false, nil
	}

	known, _ := s.replicas.Known(table.id, oid)
	catalog, own, isVisible, err := s.readCatalog(ctx, table, slices.Collect(maps.Keys(versions.NoteOf(known).Partitions)))
	if err == nil {
		err = s.arrange(table, catalog.Definition, own, known)
	}
	if errors.Is(err, errUnarranged) {
		s.replicas.MarkUnknown(table.id, oid)
		return false, nil
	}
	if err != nil {
		return false, err
	}

	v, isSettled := catalog.Settle(table.Relation, known)
	if table.partition != 0 {
		v.Note = catalog.NoteWrite(v, table.partition, s.sender.tx.XID, isVisible)
	}
	isUnchanged := v.ID == known.ID && slices.Equal(v.Key, known.Key) &&
		slices.EqualFunc(v.Columns, known.Columns, func(a, b sourcedb.ColumnVersion) bool { return a.ID == b.ID && a.Name == b.Name })
	if !isSettled || !isVisible && !isUnchanged {
		s.replicas.MarkUnknown(table.id, oid)
		return false, nil
	}

	table.Definition = catalog.Definition
	if table.capture, err = s.captureReplica(s.conn, table.Shape); err != nil {
		return false, err
	}
	v.Table, table.capture.Key = table.capture.Events, v.Key
	addFills(v, known, &catalog, table.capture)
	s.addLaterNames(&v, &catalog)
	s.defineFromStream(v)
	return s.replicas.Wants(table.id, oid), nil
}

// addLaterNames sets a version's LaterIDs and LaterNames, if the catalog has other names than the stream has reached.
func (s *stream) addLaterNames(v *sourcedb.Version, catalog *versions.Catalog) {
	if present := s.coverage.Table(v.Number); present != nil && present.ID != v.ID {
		v.LaterIDs = []sourcedb.TableID{present.ID}
	}
	v.LaterNames = catalog.LaterNames(v.Columns)
}

// skipReplicaRow handles the error of reading a row of the stream. It returns nil if only the table is concerned.
func (s *stream) skipReplicaRow(table *streamedTable, err error) error {
	bad, isBadValue := errors.AsType[*captures.ValueError](err)
	_, isUncomputed := errors.AsType[*computeError](err)
	switch oid := table.Relation.OID; {
	case isUncomputed:
		s.replicas.Fail(table.id, oid, err, "")
	case errors.Is(err, server.ErrTableChanged): // while a value was fetched
		s.replicas.Invalidate(table.id, oid, "the table was altered before an unchanged TOAST value could be read")
	case !isBadValue:
		return err
	case s.sendAsJSON(bad):
		s.replicas.MarkUnknown(table.id, oid)
	default:
		s.replicas.Fail(table.id, oid, err, "")
	}
	return nil
}

// sendAsJSON reports whether a value is an array of several dimensions. Its column is then sent as JSON after the next load.
func (t *task) sendAsJSON(bad *captures.ValueError) bool {
	known, isKnown := t.replicas.Known(sourcedb.TableID{}, bad.Table)
	note := versions.NoteOf(known)
	if !isKnown || !bad.NeedsJSON() || slices.Contains(note.JSONArrays, bad.Column) {
		return false
	}

	note.JSONArrays = append(note.JSONArrays, bad.Column)
	known.Note = note.String()
	t.replicas.Define(known)
	return true
}

// recoverReplicas gets over a value that needs another schema, and over a lost slot. If the server may have lost data, it asks
// before it loads all tables.
func (t *task) recoverReplicas(ctx context.Context, err error) error {
	const minInterval = 5 * time.Second
	if bad, ok := errors.AsType[*captures.ValueError](err); ok && t.sendAsJSON(bad) {
		return nil
	}
	lost, isLost := errors.AsType[*lostLogError](err)
	if !isLost {
		return err
	}

	if !lost.isReplaced {
		if lost.isReplaced, err = t.hasOnlyOtherTables(); err != nil {
			return err
		}
	}
	if lost.isReplaced {
		if isAccepted, err := t.replicas.AwaitAcceptance(ctx, lost.reason); !isAccepted {
			return err
		}
		t.replicas.ForgetNumbers()
	} else if len(t.lossTimes) > 0 && time.Since(t.lossTimes[0]) < minInterval {
		return fmt.Errorf("%s, and that has happened just before too, so %w", lost.reason, server.ErrNotYet)
	}

	t.lossTimes = []time.Time{time.Now()}
	t.replicas.LoseLog(lost.reason)
	t.forgetOffset()
	clear(t.looked)
	return nil
}

// hasOnlyOtherTables reports whether none of the replicated tables is there, as after the database was restored from a dump.
func (t *task) hasOnlyOtherTables() (bool, error) {
	if err := t.refreshCoverage(); err != nil {
		return false, err
	}

	hasTables := false
	for _, oid := range t.replicas.Tables() {
		if t.coverage.Table(oid) != nil {
			return false, nil
		}
		hasTables = true
	}
	return hasTables, nil
}

// changeIndex orders the changes of a transaction. It goes by their positions in the WAL, since their number depends on which
// tables are published. It is the same as long as a transaction has less than 2^42 bytes of WAL, and a record fewer than 2^18 rows.
func (s *sender) changeIndex() uint64 {
	const distanceBits, countBits = 42, 18
	distance := min(uint64(s.tx.Commit-s.current.LSN), 1<<distanceBits-1)
	return (1<<distanceBits-1-distance)<<countBits | uint64(s.current.Count)
}

// replicateRow passes the change of a row to the replicator.
func (s *sender) replicateRow(ctx context.Context, table *streamedTable, m *pgoutput.Message, isRepeated bool) error {
	if isRepeated { // its Relation message may be older than the table's version
		return nil
	}
	if oid := table.Relation.OID; s.truncations[oid] == (versions.Truncation{XID: s.tx.XID}) {
		s.truncations[oid] = versions.Truncation{XID: s.tx.XID, IsRefilled: true}
	}
	if isSent, err := s.prepareReplica(ctx, table); !isSent {
		return err
	}

	arranged := m
	if table.arrangement != nil {
		arranged = table.arrangement.apply(m)
	}
	change, err := s.readChange(ctx, table, arranged)
	if errors.Is(err, errNewLabel) { // at most once in a transaction
		return s.replicateRow(ctx, table, m, isRepeated)
	}
	if err != nil {
		return s.skipReplicaRow(table, err)
	}
	s.addChange(table, &change)
	return nil
}
