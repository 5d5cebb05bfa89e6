package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/captures"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/shapes"
	"github.com/penstockio/penstock/connectors/postgres/internal/versions"
	"github.com/penstockio/penstock/internal/wait"
)

// PrepareJoin implements [sourcedb.Joiner].
func (t *task) PrepareJoin() sourcedb.OpenJoin {
	return joinOver(t.settings, t.status, slices.Clone(t.offset.Publications), t.conn.Sibling)
}

// EndOfLog implements [sourcedb.Joiner].
func (t *task) EndOfLog() (sourcedb.Place, error) {
	end, err := t.conn.LogEnd()
	return t.placeOf(end), err
}

// AwaitStreamed implements [sourcedb.CommitAwaiter].
func (s *stream) AwaitStreamed(ctx context.Context) error {
	const patience = 200 * time.Millisecond
	n := &s.incremental
	for started := time.Now(); len(n.streamed) > 0; {
		seen, err := s.conn.Visibility()
		if err != nil {
			return err
		}
		switch n.streamed = slices.DeleteFunc(n.streamed, seen.Has); {
		case len(n.streamed) == 0:
		case time.Since(started) > patience:
			return &sourcedb.WaitError{Reason: fmt.Sprintf("transaction %d is logged but not yet visible", n.streamed[0])}
		case !wait.Sleep(ctx, time.Millisecond):
			return ctx.Err()
		}
	}
	return nil
}

func unreported() *relational.Status {
	return &relational.Status{Status: cdc.NewUnreportedStatus(), IsReplica: true}
}

// checkDocuments leaves wrong settings and an unreachable server to the other checks.
func checkDocuments(ctx context.Context, raw map[string]string) error {
	s, err := config.New(raw)
	if err != nil {
		return nil
	}
	conn, err := s.Target.Connect(ctx)
	if err != nil {
		return nil
	}
	defer conn.Close()
	return s.CheckDocuments(ctx, joinOver(s, unreported(), nil, conn.Sibling))
}

// joinSession is the [sourcedb.JoinSession].
type joinSession struct {
	settings     *config.Settings
	conn         *server.Conn
	factory      *captures.Factory
	publications []string // that the stream reads
	coverage     *publications.Coverage
}

func joinOver(s *config.Settings, status *relational.Status, names []string, connect func(context.Context) (*server.Conn, error)) sourcedb.OpenJoin {
	return func(ctx context.Context) (sourcedb.JoinSession, error) {
		conn, err := connect(ctx)
		if err != nil {
			return nil, err
		}

		j := &joinSession{settings: s, conn: conn, factory: captures.NewFactory(s, connectapi.StringSchema, status), publications: names}
		if j.coverage, err = publications.Survey(s, conn, names); err != nil {
			conn.Close()
			return nil, err
		}
		return j, nil
	}
}

func (j *joinSession) Close() { j.conn.Close() }

func (j *joinSession) AwaitCommits() error { return nil }

func (j *joinSession) Tables() (ids []sourcedb.TableID, _ error) {
	for _, table := range j.coverage.Wanted() {
		ids = append(ids, table.ID)
	}
	return ids, nil
}

func (j *joinSession) Open(v sourcedb.Version) (t *sourcedb.JoinedTable, err error) {
	table := j.coverage.TableNamed(v.ID)
	if table == nil || v.Number != 0 && v.Number != table.OID {
		return nil, tablescan.ErrChanged
	}

	err = j.conn.InSnapshot(func(server.Visibility) error {
		scan, err := j.planTable(table, v)
		if err != nil {
			return err
		}
		t = &sourcedb.JoinedTable{Table: scan.capture.Events, Quote: server.QuoteName}
		t.Key, t.Scan = scan.definition.Names(scan.definition.ImmediateKey), scan.selecting
		j.describeIdentity(t, table, scan.definition)
		return j.conn.ReadRelations(table, scan.definition, t)
	})
	return t, err
}

// planTable returns the scan of the columns and rows that the stream has of a table.
func (j *joinSession) planTable(table *server.Table, v sourcedb.Version) (scan joinScan, _ error) {
	definitions, err := j.conn.Definitions(table.OID)
	d := definitions[table.OID]
	if d == nil {
		return scan, cmp.Or(err, error(tablescan.ErrChanged))
	}
	publication := j.coverage.PublicationOf(table, j.publications)
	filter, err := j.conn.RowFilter(publication, table)
	if err != nil {
		return scan, err
	}

	if d.ComputesGenerated = versions.NoteOf(v).ComputesGenerated; v.Note == "" { // no task has seen the table yet
		d.ComputesGenerated = j.settings.Generated != "omit"
	}

	scan = joinScan{tableScan: tableScan{conn: j.conn, table: table}, definition: d}
	shape := withJSONArrays(shapes.Shape{Relation: d.Relation(table, cmp.Or(publication, &server.Publication{})), Definition: d}, v)
	rules := j.settings.RulesFor(table.ID, shape.Names(), relational.Lineage{})
	if scan.capture, err = j.factory.NewCapture(j.conn, shape, rules); err != nil {
		return scan, err
	}
	scan.chunker, err = j.conn.NewChunker(table, d, d.Key, filter)
	return scan, err
}

func (j *joinSession) describeIdentity(t *sourcedb.JoinedTable, table *server.Table, d *server.Definition) {
	var statements []string
	for _, member := range table.WithPartitions() {
		if member.Identity != pgoutput.IdentityFull {
			statements = append(statements, publications.FullIdentitySQL(member))
		}
	}
	if len(statements) == 0 {
		return
	}

	t.Identity, t.IdentityStatement = append([]string{}, d.Names(d.IdentityKey)...), strings.Join(statements, "; ")
	if j.settings.ReplicaIdentity == "auto" && table.IsOwned {
		t.CompleteIdentity = func() error { return j.conn.Exec(t.IdentityStatement) }
	}
}

// joinScan is the [sourcedb.Scan] of the rows that meet a condition. Each of its queries has a transaction of its own.
type joinScan struct {
	tableScan
	definition *server.Definition
}

func (s joinScan) selecting(r sourcedb.TableRead) sourcedb.Scan {
	s.job.Condition = lookupCondition(r, s.definition)
	s.chunker = s.chunker.Where(s.job.Condition)
	return s
}

func (s joinScan) NextBound(within sourcedb.Chunk, rows int) (bound sourcedb.Bound, err error) {
	if !s.chunker.HasKey() {
		return nil, nil
	}
	err = s.holding(func() (err error) {
		bound, err = s.chunker.NextBoundAmongMatches(s.conn, server.Range{After: within.After}, rows)
		return err
	})
	return bound, err
}

// CountRows implements [sourcedb.RowCounter].
func (s joinScan) CountRows(within sourcedb.Chunk, limit int) (count int, err error) {
	err = s.holding(func() (err error) {
		count, err = s.chunker.CountMatches(s.conn, server.Range{After: within.After, Last: within.Last}, limit)
		return err
	})
	return count, err
}

func (s joinScan) Read(_ context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	return s.holding(func() error { return s.selectRows(s.conn, c, emit, s.conn.Abort) })
}

func (s joinScan) holding(read func() error) error {
	switch err := (tableRead{tableScan: &s.tableScan}).holding(read); {
	case errors.Is(err, server.ErrTableChanged):
		return tablescan.ErrChanged
	case server.Code(err) == server.CodeLockTimeout:
		return &sourcedb.WaitError{Reason: "another session has locked it"}
	case strings.HasPrefix(server.Code(err), "22") && s.job.Condition != "": // a data exception
		return sourcedb.ErrLookupRefused
	default:
		return err
	}
}
