package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/captures"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/objects"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/shapes"
	"github.com/penstockio/penstock/internal/wait"
)

// openScanner returns the session in which a worker reads ranges and previews documents.
func openScanner(_ context.Context, cfg Config) (connectapi.Scanner, error) {
	s, err := config.New(cfg.Raw)
	if err != nil {
		return nil, err
	}

	openRanges := func(ctx context.Context, status *cdc.Status) (sourcedb.RangeSession, error) {
		opened, err := openRangeSession(ctx, s, status)
		if err != nil {
			return nil, err
		}
		return groupSession{opened.(*rangeSession)}, nil
	}
	session := cdc.WithPlans(s.NewSession(openRanges, joinOver(s, unreported(), nil, s.Target.Connect)), openPlanner(s))
	return objects.NewSession(s.Target, session), nil
}

// rangeSession is the [sourcedb.RangeSession]. The WAL does not show an ALTER TABLE, so each range checks under its lock that the
// columns have the numbers and the names that the stream knows.
type rangeSession struct {
	settings *config.Settings
	conn     *server.Conn
	factory  *captures.Factory

	// These spare a quiet server the wait for the end of its WAL. See walTail.
	last, lastExact placedSnapshot
}

// placedSnapshot is a position after all commits that a snapshot has. It holds for each equal snapshot.
type placedSnapshot struct {
	seen     server.Visibility
	position pgoutput.LSN
}

func openRangeSession(ctx context.Context, s *config.Settings, status *cdc.Status) (sourcedb.RangeSession, error) {
	conn, err := s.Target.Connect(ctx)
	if err != nil {
		return nil, err
	}
	if err := forbidWrites(conn); err != nil { // a query can call functions of the table's owner
		conn.Close()
		return nil, err
	}

	shown := &relational.Status{Status: status, Connector: s.ConnectorName(), IsReplica: true}
	return &rangeSession{settings: s, conn: conn, factory: captures.NewFactory(s, connectapi.StringSchema, shown)}, nil
}

func (s *rangeSession) Close() { s.conn.Close() }

func (s *rangeSession) Classify(err error) sourcedb.Failure { return classify(err) }

func (s *rangeSession) End() error { return s.conn.Exec("ROLLBACK") }

// newScan returns the scan of a table, which has yet to be planned.
func (s *rangeSession) newScan(t sourcedb.RangeTable) (*rangeScan, error) {
	var d rangeDetails
	if err := json.Unmarshal(t.Details, &d); err != nil { // there are none if the table is gone
		return nil, tablescan.ErrChanged
	}
	if d.Server != s.conn.StartedAt() {
		return nil, sourcedb.ErrOtherLog
	}

	table := &server.Table{
		OID:           t.Number,
		ID:            t.ID,
		IsPartitioned: d.IsPartitioned,
		IsHypertable:  d.IsHypertable,
		Rows:          d.Rows,
		Bytes:         d.Bytes,
	}
	for _, oid := range d.Partitions {
		table.Partitions = append(table.Partitions, &server.Table{OID: oid})
	}
	return &rangeScan{tableScan: tableScan{conn: s.conn, table: table}, session: s, described: t, details: d}, nil
}

func (s *rangeSession) Open(ctx context.Context, t sourcedb.RangeTable) (none sourcedb.RangeScan, _ error) {
	scan, err := s.newScan(t)
	if err != nil {
		return none, err
	}

	err = scan.awaitTransactions(ctx)
	if err == nil {
		err = s.conn.InSnapshot(func(server.Visibility) error { return scan.plan() })
	}
	if err != nil {
		return none, scan.explain(err)
	}
	return scan.asRangeScan(scan), nil
}

// asRangeScan describes a scan that is planned. outer is the scan itself, or one that embeds it.
func (s *rangeScan) asRangeScan(outer sourcedb.Scan) sourcedb.RangeScan {
	return sourcedb.RangeScan{
		Scan:          outer,
		Order:         s.order(),
		Rows:          s.chunkRows,
		HasIntegerKey: s.session.settings.SnapshotChunkRows == 0 && s.chunker.HasIntegerKey(),
	}
}

func (s *rangeSession) Begin(_ context.Context, opened sourcedb.RangeScan) (sourcedb.Place, error) {
	scan := opened.Scan.(*rangeScan)
	seen, err := s.conn.Begin()
	if err == nil {
		err = scan.hold()
	}
	if errors.Is(err, server.ErrTableChanged) { // it may only have other files, as after TRUNCATE or with a new partition
		seen, err = s.beginAgain(scan)
	}
	if err != nil {
		return sourcedb.Place{}, scan.explain(err)
	}

	if s.conn.IsStandby || !seen.Equal(s.last.seen) {
		position, _, err := s.conn.UnflushedEnd()
		if err != nil {
			return sourcedb.Place{}, err
		}
		s.last = placedSnapshot{seen, position}
	}
	return scan.placeOf(s.last.position), nil
}

// beginAgain begins another transaction, and plans a scan again in it.
func (s *rangeSession) beginAgain(scan *rangeScan) (seen server.Visibility, err error) {
	if err := s.End(); err != nil {
		return seen, err
	}
	if seen, err = s.conn.Begin(); err != nil {
		return seen, err
	}
	return seen, scan.holdAsItIs()
}

// BeginExact needs a temporary slot unless the server is quiet for a moment.
func (s *rangeSession) BeginExact(ctx context.Context, opened []sourcedb.RangeScan) (sourcedb.Place, error) {
	var scans []*rangeScan
	var tables []*server.Table
	for _, o := range opened {
		scan := o.Scan.(*rangeScan)
		scans, tables = append(scans, scan), append(tables, scan.table)
	}

	position, err := s.beginExact(ctx, tables)
	if err != nil {
		return sourcedb.Place{}, err
	}

	for _, scan := range scans {
		if err := scan.holdAsItIs(); err != nil {
			return sourcedb.Place{}, scan.explain(err)
		}
	}
	return scans[0].placeOf(position), nil
}

func (s *rangeSession) beginExact(ctx context.Context, tables []*server.Table) (pgoutput.LSN, error) {
	if position, err := s.beginInQuietMoment(ctx, tables); position != 0 || err != nil {
		return position, err
	}
	return s.beginAtSlot(ctx)
}

// beginInQuietMoment begins a transaction that sees exactly those changes of some tables that are before the position which it
// returns. It returns zero, outside a transaction, if it finds no such moment.
//
// It takes a snapshot, the end of the WAL, the writers of the tables, and another snapshot. If both snapshots are equal, all
// that they see is before that end. A commit that is before the end and not visible would still have its locks, and so be among
// the writers.
func (s *rangeSession) beginInQuietMoment(ctx context.Context, tables []*server.Table) (pgoutput.LSN, error) {
	const attempts = 10
	for i := 0; i < attempts && !s.conn.IsStandby; i++ {
		before, err := s.conn.Visibility()
		if err != nil {
			return 0, err
		}
		end, flushTime, err := s.conn.UnflushedEnd()
		if err != nil {
			return 0, err
		}
		writers, err := s.conn.WritersOf(tables...)
		if err != nil {
			return 0, err
		}
		seen, err := s.conn.Begin()
		if err != nil {
			return 0, err
		}

		if len(writers) == 0 && seen.Equal(before) {
			return s.awaitFlush(ctx, placedSnapshot{seen, end}, flushTime)
		}
		if err := s.End(); err != nil {
			return 0, err
		}
	}
	return 0, nil
}

// awaitFlush returns a position on disk that has the same commits before it as that of a snapshot. After a crash of the server,
// new commits could come before a position that was not on disk, and their changes would be skipped.
func (s *rangeSession) awaitFlush(ctx context.Context, p placedSnapshot, flushTime time.Duration) (pgoutput.LSN, error) {
	if p.seen.Equal(s.lastExact.seen) {
		return s.lastExact.position, nil
	}

	for flushedAt := time.Now().Add(flushTime); ; {
		isOver := time.Now().After(flushedAt)
		flushed, err := s.conn.LogEnd()
		switch {
		case err != nil:
			return 0, err
		case isOver || flushed >= p.position:
			s.lastExact = placedSnapshot{p.seen, min(p.position, flushed)}
			return s.lastExact.position, nil
		case !wait.Sleep(ctx, 5*time.Millisecond):
			return 0, ctx.Err()
		}
	}
}

// beginAtSlot begins a transaction with the snapshot of a temporary slot, and returns the slot's position.
func (s *rangeSession) beginAtSlot(ctx context.Context) (pgoutput.LSN, error) {
	const patience = 10 * time.Second // for each open transaction
	waitError := func() error { return &sourcedb.WaitError{Reason: describeSlotBlockers(s.conn)} }
	if _, seconds, err := s.conn.OldestTransactions(); err != nil {
		return 0, err
	} else if seconds > int64(patience.Seconds()) {
		return 0, waitError()
	}

	r, err := s.conn.Replication(ctx)
	if err != nil {
		return 0, err
	}
	defer r.Close()

	slot := temporarySlot()
	slot.LockTimeout = patience
	position, snapshot, err := r.CreateSlot(slot)
	switch {
	case server.Code(err) == server.CodeLockTimeout:
		return 0, waitError()
	case server.Code(err) == server.CodeLimitExceeded: // other readers may have the free slots
		return 0, &sourcedb.WaitError{Reason: "a table without a key needs a temporary slot: " + err.Error()}
	case err != nil:
		return 0, err
	}
	return position, s.conn.BeginInSnapshot(snapshot, server.LockTimeout)
}

// rangeScan is the [sourcedb.Scan] of a rangeSession.
type rangeScan struct {
	tableScan
	session   *rangeSession
	described sourcedb.RangeTable
	details   rangeDetails

	prefilter string        // see Narrow
	bounds    string        // see Confine
	heap      *measuredHeap // nil until it is needed
	plannedIn string        // the last shared snapshot

	lacksRoomToSort bool // see readChunk

	translate func(error) error // may explain an error first; nil unless the table is polled
}

func (s *rangeScan) placeOf(position pgoutput.LSN) sourcedb.Place {
	return sourcedb.Place{Log: s.described.Place.Log, Offset: uint64(position)}
}

// awaitTransactions returns when the transactions that the task has named no longer concern the table.
func (s *rangeScan) awaitTransactions(ctx context.Context) error {
	const patience = time.Second
	for deadline := time.Now().Add(patience); ; {
		reason, err := s.findAwaited()
		switch {
		case reason == "" || err != nil:
			return err
		case time.Now().After(deadline):
			return &sourcedb.WaitError{Reason: reason}
		case !wait.Sleep(ctx, 10*time.Millisecond):
			return ctx.Err()
		}
	}
}

// findAwaited says which transaction the table has to wait for, if there is one. A transaction keeps its locks until it is
// visible, so only the writers of the table count. The other tables of documents are not known here, so they wait for all.
func (s *rangeScan) findAwaited() (reason string, err error) {
	d := &s.details
	if len(d.Streamed) == 0 && len(d.EarlierWriters) == 0 {
		return "", nil
	}

	var hasEnded func(xid uint32) bool
	if s.described.IsJoined || s.conn.IsStandby {
		var seen server.Visibility
		seen, err = s.conn.Visibility()
		hasEnded = seen.Has
	} else {
		var writers []uint32
		writers, err = s.conn.WritersOf(s.table)
		hasEnded = func(xid uint32) bool { return !slices.Contains(writers, xid) }
	}
	if err != nil {
		return "", err
	}

	d.Streamed, d.EarlierWriters = slices.DeleteFunc(d.Streamed, hasEnded), slices.DeleteFunc(d.EarlierWriters, hasEnded)
	switch {
	case len(d.Streamed) > 0:
		return fmt.Sprintf("transaction %d is logged but not yet visible. Check the synchronous standbys", d.Streamed[0]), nil
	case len(d.EarlierWriters) > 0:
		return "the end of open transactions: " + s.conn.DescribeTransaction(d.EarlierWriters[0]), nil
	}
	return "", nil
}

// plan makes the capture and the chunker for the columns and rows that the stream has of the table. The session must be in a
// transaction.
func (s *rangeScan) plan() error {
	definitions, err := s.conn.Definitions(s.table.OID)
	d := definitions[s.table.OID]
	if d == nil {
		return cmp.Or(err, server.ErrTableChanged)
	}

	if slices.ContainsFunc(d.Columns, func(c server.Column) bool { return c.Type >= server.FirstUserOID }) {
		s.session.factory.ForgetTypes() // the labels of an enum may have changed
	}
	key, err := s.makeCapture(d)
	if err != nil {
		return err
	}

	filter, err := s.conn.RowFilterOf(s.details.Filter)
	if err != nil {
		return err
	}
	s.chunker, err = s.conn.NewChunker(s.table, d, key, filter, s.prefilter, s.bounds)
	s.chunkRows = chunkRows(s.session.settings, s.table, d)
	return err
}

// makeCapture checks that a definition has the stream's columns, and makes their capture. It returns the indexes of the key.
func (s *rangeScan) makeCapture(d *server.Definition) (key []int, err error) {
	v := s.described.Version
	relation := &pgoutput.Relation{OID: v.Number, Schema: v.ID.Namespace, Name: v.ID.Name, Identity: pgoutput.IdentityFull}
	indexes := map[string]int{}
	for _, known := range v.Columns {
		i := slices.IndexFunc(d.Columns, func(c server.Column) bool { return strconv.FormatInt(c.Number, 10) == known.ID })
		if i < 0 || d.Columns[i].Name != known.Name {
			return nil, server.ErrTableChanged
		}

		c := d.Columns[i]
		indexes[c.Name] = i
		column := pgoutput.Column{Name: c.Name, Type: c.Type, Modifier: c.Modifier, IsInIdentity: true}
		relation.Columns = append(relation.Columns, column)
	}
	for _, name := range v.Key {
		key = append(key, indexes[name])
	}

	shape := withJSONArrays(shapes.Shape{Relation: relation, Definition: d}, v)
	rules := s.session.settings.RulesFor(v.ID, shape.Names(), relational.Lineage{})
	s.capture, err = s.session.factory.NewCapture(s.conn, shape, rules)
	return key, err
}

// order is empty for a table that has one range. Its pages are only valid within one snapshot, so they are no bounds.
func (s *rangeScan) order() string {
	if !s.chunker.HasKey() {
		return ""
	}
	return s.chunker.Order()
}

func (s *rangeScan) hold() error {
	return s.chunker.Hold(s.conn, s.capture.Names())
}

// holdAsItIs is like hold for a table that may have had harmless changes since it was planned.
func (s *rangeScan) holdAsItIs() error {
	order := s.order()
	if err := s.plan(); err != nil {
		return err
	}
	if s.order() != order {
		return sourcedb.ErrOtherOrder
	}
	return s.hold()
}

func (s *rangeScan) NextBound(within sourcedb.Chunk, rows int) (sourcedb.Bound, error) {
	if !s.chunker.HasKey() {
		return nil, nil
	}

	if s.bounds != "" {
		r := server.Range{After: within.After, Last: within.Last}
		bound, err := s.chunker.Unfiltered().Where(s.bounds).NextBoundAmongMatches(s.conn, r, rows)
		return bound, s.explainProbe(err)
	}
	bound, err := s.tableScan.NextBound(within, rows)
	return bound, s.explainProbe(err)
}

// explainProbe is like explain for a query outside a transaction. The table may be gone, or a bound may no longer fit its key.
func (s *rangeScan) explainProbe(err error) error {
	if isPolled := s.translate != nil; server.Code(err) != "" && !server.IsTransient(err) && !isPolled {
		err = cmp.Or(s.conn.InSnapshot(func(server.Visibility) error { return s.holdAsItIs() }), err)
	}
	return s.explain(err)
}

func (s *rangeScan) Read(ctx context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	defer context.AfterFunc(ctx, s.conn.Disconnect)()
	return s.readChunk(c, func(c sourcedb.Chunk) error { return s.selectRows(s.conn, c, emit, s.conn.Abort) })
}

// AwaitLockRequest implements [sourcedb.LockWatcher].
func (s *rangeScan) AwaitLockRequest(ctx context.Context) error {
	return awaitLockRequest(ctx, s.conn, s.table)
}

// explain returns what an error means for the load of the table.
func (s *rangeScan) explain(err error) error {
	if s.translate != nil {
		if translated := s.translate(err); translated != nil {
			return translated
		}
	}

	switch bad, isBadValue := errors.AsType[*captures.ValueError](err); {
	case errors.Is(err, server.ErrTableChanged):
		return tablescan.ErrChanged
	case isBadValue && bad.NeedsJSON():
		detail, _ := json.Marshal(bad) // numbers always can be
		return &sourcedb.RangeError{Err: err, Detail: detail}
	case server.Code(err) == server.CodeNoPrivilege:
		return &sourcedb.RangeError{Err: err, Statement: failure(s.session.settings, sourcedb.Job{Table: s.table.ID}, err).Statement}
	case server.Code(err) == server.CodeLimitExceeded:
		return fmt.Errorf("%w. Raise temp_file_limit or work_mem for the user with ALTER ROLE", err)
	case server.Code(err) == server.CodeLockTimeout:
		if err := s.session.End(); err != nil {
			return err
		}
		return &sourcedb.WaitError{Reason: fmt.Sprintf("a lock that %s has on table %s", s.conn.LockHolders(s.table), s.table.ID)}
	}
	return err
}
