package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/internal/dbidentity"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/captures"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/shapes"
	"github.com/penstockio/penstock/internal/pipeline/polling"
	"github.com/penstockio/penstock/internal/wait"
)

// polledSystem returns the database as package polling reads it: with SELECT alone, and without a slot.
func polledSystem(raw map[string]string) (*polling.System, error) {
	s, err := config.New(raw)
	if err != nil {
		return nil, err
	}

	return &polling.System{
		Settings: s.Settings.Settings,
		Connect: func(ctx context.Context, status *cdc.Status) (polling.Session, error) {
			opened, err := openRangeSession(ctx, s, status)
			if err != nil {
				return nil, err
			}
			return &polledSession{rangeSession: opened.(*rangeSession), status: status}, nil
		},
		Classify:        classifyPolled,
		Name:            connectorName,
		Address:         s.Target.Address(),
		Namespace:       "public",
		Dialect:         tablestream.PostgreSQL,
		Domain:          table.Domain{NoNULCharacters: true},
		Counters:        []string{captures.ReplacedValues},
		SharesSnapshots: true,
	}, nil
}

// classifyPolled does not retry the errors that a slot might explain, such as that of a materialized view without data.
func classifyPolled(err error) sourcedb.Failure {
	if failure := classify(err); failure != sourcedb.Unclear {
		return failure
	}
	return sourcedb.Fatal
}

// polledSession is the [polling.Session].
type polledSession struct {
	*rangeSession
	status   *cdc.Status
	tables   map[sourcedb.TableID]*server.Table // of the last call of List
	snapshot string                             // that each transaction imports; may be empty

	described map[sourcedb.TableID]*polledScan // see DescribeAhead
}

func (s *polledSession) Structures() sourcedb.StructureReader {
	return &task{settings: s.settings, conn: s.conn}
}

// IdentifyDatabase implements [polling.Identifier].
func (s *polledSession) IdentifyDatabase(context.Context, string) (string, error) {
	identity, err := s.conn.Value(dbidentity.PostgreSQL)
	if server.Code(err) != "" && !server.IsTransient(err) { // the server only speaks PostgreSQL's protocol
		return "", nil
	}

	for _, query := range dbidentity.PostgreSQLReplicaLinks {
		if link, _ := s.conn.Value(query); link != "" { // a server may lack its functions, or withhold them
			identity += "\n" + link
		}
	}
	return identity, err
}

// Freeze returns the name of the snapshot with the start time of its server, since no other server has that snapshot.
func (s *polledSession) Freeze(ctx context.Context, shared string) (string, error) {
	if shared == "" {
		name, err := s.conn.ExportSnapshot()
		return name + "@" + s.conn.StartedAt(), err
	}

	name, startedAt, _ := strings.Cut(shared, "@")
	s.snapshot = name
	return shared, s.reachServer(ctx, startedAt)
}

// reachServer connects again until a load balancer leads to the server with a start time.
func (s *polledSession) reachServer(ctx context.Context, startedAt string) error {
	const maxAttempts = 50

	backoff := wait.Backoff{First: time.Millisecond, Max: time.Second} // a name may keep its address for some seconds
	for attempt := 1; s.conn.StartedAt() != startedAt; attempt++ {
		if attempt == maxAttempts {
			return fmt.Errorf("the copy has lost its snapshot, since %s now leads to another server, or the server was restarted. "+
				"Run the copy again. If that address is a load balancer or a reader endpoint, use the endpoint of one instance",
				s.settings.Target.Address())
		}
		if !wait.Sleep(ctx, backoff.Next()) {
			return ctx.Err()
		}

		opened, err := openRangeSession(ctx, s.settings, s.status)
		if err != nil {
			return err
		}
		s.Close()
		s.rangeSession = opened.(*rangeSession)
	}
	return nil
}

func (s *polledSession) begin() error {
	if s.snapshot == "" {
		_, err := s.conn.Begin()
		return err
	}

	err := s.conn.ImportSnapshot(s.snapshot, server.LockTimeout)
	if err != nil && !s.conn.IsBroken() {
		return s.lostSnapshot(err)
	}
	return err
}

// lostSnapshot returns an error that is not transient, since a copy never takes a second snapshot.
func (s *polledSession) lostSnapshot(cause error) error {
	remedy := "Run the copy again"
	if s.conn.IsStandby {
		remedy = "A standby cancels a long snapshot when the primary removes rows that it needs. Set hot_standby_feedback=on or " +
			"a longer max_standby_streaming_delay on the standby, or copy from the primary"
	}
	return fmt.Errorf("the copy has lost its snapshot (%.300s). %s", cause.Error(), remedy)
}

func (s *polledSession) inTransaction(work func() error) error {
	if err := s.begin(); err != nil {
		return err
	}
	return cmp.Or(work(), s.End())
}

func (s *polledSession) List(context.Context) (objects []polling.Object, _ error) {
	s.factory.ForgetTypes()
	s.tables = map[sourcedb.TableID]*server.Table{}
	add := func(t *server.Table, o polling.Object) {
		o.ID, o.Number, o.IsLeftOut = t.ID, t.OID, o.IsLeftOut || !s.settings.IsCaptured(t.ID)
		objects, s.tables[t.ID] = append(objects, o), t
	}

	err := s.inTransaction(func() error {
		survey, err := s.conn.Survey("")
		if err == nil {
			err = s.conn.FoldHypertables(survey)
		}
		if err != nil {
			return err
		}
		for _, t := range survey.Tables {
			if t.Parent == nil || s.settings.IsNamedByRule(t.ID) { // a partition is read with its table
				add(t, polling.Object{})
			}
		}

		views, err := s.conn.Views()
		for _, v := range views {
			add(v.Table, polling.Object{IsView: true, IsLeftOut: v.IsForeign && !s.settings.IsNamedByRule(v.ID)})
		}
		return err
	})
	return objects, err
}

func (s *polledSession) listOnce(ctx context.Context) (err error) {
	if s.tables == nil {
		if _, err = s.List(ctx); err != nil {
			s.tables = nil
		}
	}
	return err
}

func (s *polledSession) newPolledScan(o polling.Object, t *server.Table) *polledScan {
	scan := &polledScan{polled: s, object: o}
	scan.tableScan = tableScan{conn: s.conn, table: t, needsOriginals: o.NeedsOriginals}
	scan.session, scan.translate = s.rangeSession, scan.translateError
	return scan
}

func (s *polledSession) Describe(ctx context.Context, o polling.Object) (*polling.Table, error) {
	if err := s.listOnce(ctx); err != nil {
		return nil, err
	}
	t := s.tables[o.ID]
	if o.SQL != "" {
		t = &server.Table{ID: o.ID, Query: o.SQL}
	} else if t == nil {
		return nil, tablescan.ErrChanged
	}
	if t.IsUnlogged && !t.IsPartitioned && s.conn.IsStandby {
		return nil, errors.New("a standby lacks the rows of unlogged tables. Read the primary, or leave the table out with " +
			"--exclude-tables or the pipeline's tables")
	}

	scan := s.described[o.ID]
	if scan == nil {
		scan = s.newPolledScan(o, t)
		if err := s.inTransaction(scan.describe); err != nil {
			return nil, scan.explain(err)
		}
	}

	return &polling.Table{
		RangeScan: scan.asRangeScan(scan),
		Encoding:  scan.capture.Events,
		Key:       scan.definition.Names(scan.definition.Key),
		Size:      tablescan.Size{Rows: t.Rows, Bytes: t.Bytes},
	}, nil
}

func (s *polledSession) Begin(_ context.Context, scans ...sourcedb.Scan) error {
	err := s.begin()
	for i := 0; i < len(scans) && err == nil; i++ {
		scan := scans[i].(*polledScan)
		err = scan.explain(scan.hold())
	}
	return err
}

// These are found by type assertions.
var _ interface {
	polling.CursorScan
	polling.CursorProber
	sourcedb.LockWatcher
	sourcedb.ColumnScan
	sourcedb.NativeScan
} = (*polledScan)(nil)

// polledScan is a rangeScan for the present definition of a table. It is also the [polling.CursorScan].
type polledScan struct {
	rangeScan
	polled     *polledSession
	object     polling.Object
	definition *server.Definition
}

// describe makes the capture and the chunker. The session must be in a transaction.
func (s *polledScan) describe() (err error) {
	if s.table.Query != "" {
		s.definition, err = s.conn.DescribeQuery(s.table)
	} else {
		var all map[uint32]*server.Definition
		all, err = s.conn.Definitions(s.table.OID)
		s.definition = all[s.table.OID]
	}
	if s.definition == nil {
		return cmp.Or(err, server.ErrTableChanged)
	}

	if err := s.useDefinition(); err != nil {
		return err
	}
	s.chunker, err = s.conn.NewChunker(s.table, s.definition, s.definition.Key)
	return err
}

// useDefinition makes the capture.
func (s *polledScan) useDefinition() (err error) {
	d, settings := s.definition, s.polled.settings
	s.table.AssumeFullIdentity()
	shape := shapes.Shape{Relation: d.Relation(s.table, nil), Definition: d, JSONArrays: slices.Collect(maps.Keys(s.object.Misfits))}
	rules := settings.RulesFor(s.table.ID, shape.Names(), relational.Lineage{})
	if s.capture, err = s.polled.factory.NewCapture(s.conn, shape, rules); err != nil {
		return err
	}

	s.chunkRows = chunkRows(settings, s.table, d)
	return nil
}

// translateError returns nil for an error that means the same as in a pipeline with a slot.
func (s *polledScan) translateError(err error) error {
	const codeRecoveryConflict = "40001"

	switch bad, isBadValue := errors.AsType[*captures.ValueError](err); {
	case isBadValue && bad.NeedsJSON():
		return (&polling.MisfitError{Columns: []string{s.definition.Numbered(bad.Column).Name}}).ForRanges(s.object)
	case server.Code(err) == server.CodeNoPrivilege && s.object.SQL != "": // the server names the table
		return err
	case s.polled.snapshot == "":
	case errors.Is(err, server.ErrTableChanged):
		return errors.New("it was altered, truncated or dropped after the copy had taken its snapshot. Run the copy again")
	case server.Code(err) == codeRecoveryConflict:
		return s.polled.lostSnapshot(err)
	}
	return nil
}

func (s *polledScan) NextBound(within sourcedb.Chunk, rows int) (sourcedb.Bound, error) {
	if !s.chunker.HasKey() {
		return nil, nil
	}
	bound, err := s.tableScan.NextBound(within, rows)
	if server.Code(err) != "" && !server.IsTransient(err) { // the table may be gone, or the bound may no longer fit its key
		err = cmp.Or(s.polled.inTransaction(s.hold), err)
	}
	return bound, s.explain(err)
}

func (s *polledScan) Highest(_ context.Context, column string) (string, error) {
	text, err := s.chunker.Highest(s.conn, column)
	return text, s.explain(err)
}

func (s *polledScan) HighestBelow(_ context.Context, column, limit string) (string, error) {
	text, err := s.chunker.HighestBelow(s.conn, column, limit)
	return text, s.explain(err)
}

func (s *polledScan) ReadFrom(ctx context.Context, column, lowest string, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	narrowed := s.rangeScan
	narrowed.chunker = s.chunker.AtLeast(column, lowest)
	return narrowed.Read(ctx, sourcedb.Chunk{}, emit)
}

func (s *polledScan) IsIndexed(_ context.Context, column string) (bool, error) {
	return s.chunker.HasIndexOn(s.conn, column)
}
