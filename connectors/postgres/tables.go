package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/captures"
	"github.com/penstockio/penstock/connectors/postgres/internal/conditions"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/shapes"
	"github.com/penstockio/penstock/internal/wait"
)

// streamedTable is a table as the stream has last described it.
type streamedTable struct {
	shapes.Shape
	described   *pgoutput.Relation // as the stream has it, which for a pipeline may differ from the shape's; see arrangement.go
	arrangement *arrangement       // nil if the rows need none
	partition   uint32             // of a pipeline's table: the one for whose change it was described, or 0

	id                   sourcedb.TableID
	isCaptured, isSignal bool
	hasSkipped           bool // a change, since the table is not captured

	capture *captures.Capture // nil until the next change needs it
	readEnd pgoutput.LSN      // where the log ended when the labels of its enums were last read again
	retryAt time.Time         // when the catalog is read again; zero unless it was older than the change

	goneAt pgoutput.LSN // where the log ended when a survey first lacked the table
}

// isLeaf reports whether the stream has described a partition or a chunk whose changes are sent as those of its root.
func (t *streamedTable) isLeaf() bool {
	return t.described.OID != t.Relation.OID
}

// describeTable notes the shape that the following changes of a table have.
func (s *stream) describeTable(described *pgoutput.Relation) {
	r := described
	if s.replicas != nil {
		s.notePartition(described)
		r = s.asRoot(described)
	}

	id := shapes.IDOf(r)
	table := &streamedTable{
		Shape:      shapes.Shape{Relation: r},
		described:  described,
		id:         id,
		isCaptured: s.settings.IsCaptured(id),
		isSignal:   s.settings.IsSignalTable(id),
	}

	if table.isLeaf() {
		table.partition = described.OID
	}
	if s.settings.SkipsAsWorkTable(id) {
		s.status.WarnOfWorkTable(id)
	}

	before := s.tables[described.OID]
	s.tables[described.OID] = table
	if before == nil {
		return
	}

	table.LastKey = before.LastKey
	if before.id != id && table.isCaptured {
		s.log.Info("a table was renamed, so its changes go to another topic", "before", before.id.String(), "now", id.String())
	}
	if table.isCaptured && !before.isCaptured {
		s.offset.Tables.Forget(r.OID)
		s.surveyedEnd = 0
	}
}

// tableOf returns the table of a change.
func (s *stream) tableOf(oid uint32) (*streamedTable, error) {
	table := s.tables[oid]
	if table == nil {
		return nil, fmt.Errorf("the server has sent a change of table %d without describing it, so %w", oid, server.ErrNotYet)
	}
	return table, nil
}

// forgetDroppedTables keeps the map of tables from growing where tables come and go.
func (s *stream) forgetDroppedTables() {
	maps.DeleteFunc(s.tables, func(oid uint32, table *streamedTable) bool {
		switch {
		case s.coverage.Table(oid) != nil:
			table.goneAt = 0
		case table.goneAt == 0:
			table.goneAt = s.surveyedEnd
		default:
			return s.offset.Position > table.goneAt && !s.sender.isBusy
		}
		return false
	})
}

// checkSchemaNames ends the stream if a table's schema was renamed. Older servers do not describe the table again then.
func (s *stream) checkSchemaNames() error {
	hasPassedSurvey := s.offset.Position >= s.surveyedEnd && !s.replay.isRunning
	if s.areNamesChecked || s.conn.Version >= 17 || !hasPassedSurvey {
		return nil
	}
	s.areNamesChecked = true

	for oid, table := range s.tables {
		present := s.coverage.Table(oid)
		if present == nil || table.isLeaf() || present.ID.Namespace == table.id.Namespace {
			continue
		}
		if table.isCaptured || s.settings.IsCaptured(present.ID) {
			s.offset.ForgetLast() // to read it again would bring the old name back
			return fmt.Errorf("table %s is now %s, which only a new stream says, so %w", table.id, present.ID, server.ErrNotYet)
		}
	}
	return nil
}

// prepareCapture makes sure that a table has a capture for its changes in a transaction. For a table that the task has
// not seen before, it first surveys the tables, which may queue a snapshot.
func (s *stream) prepareCapture(ctx context.Context, table *streamedTable, tx pgoutput.Transaction) error {
	if table.capture != nil && (table.retryAt.IsZero() || time.Now().Before(table.retryAt)) {
		return nil
	}

	if err := s.readDefinition(ctx, table, tx.XID); err != nil { // this waits until a survey would find the table
		return err
	}

	// If a snapshot will read the table, that must be known before its first change is sent.
	if table.capture == nil && tx.Commit >= s.surveyedEnd && !s.offset.Tables.Has(table.Relation.OID) {
		if err := s.surveyTables(); err != nil {
			return err
		}
	}
	return s.buildCapture(table)
}

func (s *stream) buildCapture(table *streamedTable) error {
	c, err := s.captureFor(s.conn, table.Shape)
	if err != nil {
		return err
	}

	table.capture, table.LastKey = c, c.Key
	return nil
}

// readDefinition reads what the catalog says of a table now.
func (s *stream) readDefinition(ctx context.Context, table *streamedTable, xid uint32) error {
	isVisible, err := s.afterCommit(ctx, xid, func() error {
		definitions, err := s.conn.Definitions(table.Relation.OID)
		table.Definition = definitions[table.Relation.OID]
		return err
	})

	table.retryAt = time.Time{}
	if !isVisible {
		table.retryAt = time.Now().Add(s.settings.CheckInterval)
	}
	return err
}

// afterCommit reads the catalog in a snapshot, and reports whether that has a transaction. A commit is logged a moment before
// queries see it, so it waits a little for that.
func (s *stream) afterCommit(ctx context.Context, xid uint32, read func() error) (isVisible bool, err error) {
	const attempts, pause = 20, 5 * time.Millisecond

	for i := 0; !isVisible && i < attempts && (i == 0 || wait.Sleep(ctx, pause)); i++ {
		err = s.conn.InSnapshot(func(v server.Visibility) error {
			isVisible = v.Has(xid)
			if isLastAttempt := i == attempts-1; !isVisible && !isLastAttempt {
				return nil
			}
			return read()
		})
		if err != nil {
			return false, err
		}
	}

	s.counts.definitions++
	return isVisible, ctx.Err()
}

// errNewLabel means that a table of a pipeline needs a new version before a row is read again. A target that has the enum can't
// move a label later, so it has to know the label's place when it gets the first row with it.
var errNewLabel = errors.New("an enum has a new label")

// readLabelsAgain gives a table a new capture after a value of an enum was not among its labels. It does not if the
// catalog was read after the transaction, since the label was renamed then.
func (s *stream) readLabelsAgain(table *streamedTable, tx pgoutput.Transaction) (isNew bool, err error) {
	if tx.Commit < table.readEnd {
		return false, nil
	}
	if table.readEnd, err = s.conn.LogEnd(); err != nil {
		return false, err
	}

	s.factory.ForgetTypes()
	if s.replicas != nil {
		table.capture = nil
		return false, errNewLabel
	}
	return true, s.buildCapture(table)
}

// captureFor is like NewCapture, and tells the user what is wrong with the table.
func (t *task) captureFor(conn *server.Conn, sh shapes.Shape) (*captures.Capture, error) {
	if t.replicas != nil {
		return t.captureReplica(conn, sh)
	}

	rules, err := t.rulesFor(conn, sh)
	if err != nil {
		return nil, err
	}
	result, err := t.factory.NewCapture(conn, sh, rules)
	if err != nil {
		return nil, err
	}

	var unsent []server.Column
	if table := t.coverage.Table(sh.Relation.OID); table != nil && sh.Definition != nil {
		unsent = sh.Definition.UnsentColumns(table, t.coverage.PublicationOf(table, t.offset.Publications))
	}
	if err := cmp.Or(t.factory.FindLosses(result, sh, unsent)...); err != nil {
		return nil, err
	}

	t.status.ShowInheritedMasks(rules)
	result.ShowInexactColumns()
	t.driver.UseTable(result.Events)
	t.factory.WarnOfNewKey(result)
	if problem := captures.DescribeWeakKey(sh, result); problem != "" && t.settings.Streams {
		t.status.ShowLoss(conditions.WeakKey, connectapi.Subject{Table: result.Events.ID.String()}, relational.NoRemedy, problem)
	}
	return result, nil
}
