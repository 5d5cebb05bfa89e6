package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// snapshotHeader tells the loads of bulk mode apart. It is the time at which a load began, in milliseconds.
const snapshotHeader = "bulk.snapshot.id"

var (
	errStopped        = errors.New("the poll was stopped")
	errColumnsChanged = errors.New("the columns have changed")
)

// reader reads a table or the query.
type reader struct {
	cfg       Config
	name      sqldb.TableName // empty for the query
	partition connectapi.Partition
	horizon   *horizon // of the task
	out       *output  // of the task

	at          position
	isAtInitial bool  // the position is that of timestamp.initial or incrementing.initial
	tableID     int64 // see identityQuery; 0: not known
	plan        *plan // nil: it has to be made
	topic       string
	route       *connectapi.Route
	seenID      *seenID
	lastLook    *look // nil before the first

	dueAt     time.Time
	rows      int64 // since the task was opened
	failures  int32 // in a row
	lastError error // of the last poll
	status    *connectapi.Status
}

// output is where polls put their rows.
type output struct {
	batch *connectapi.Batch // of the current Read
	yield func() bool       // lets Read return, and reports whether there is a new batch
}

func (r *reader) String() string {
	if r.name.Table == "" {
		return "the query"
	}
	return "table " + r.name.String()
}

// poll reads the rows that are new.
func (r *reader) poll(ctx context.Context, s *session) (err error) {
	if r.plan == nil || time.Since(r.plan.madeAt) >= r.cfg.TableInterval {
		if err := r.replan(ctx, s); err != nil {
			return err
		}
	}

	var bound position
	switch {
	case r.cfg.isBulk() && r.cfg.query() != "":
		return r.read(ctx, s, r.withSuffix(r.cfg.query()))
	case r.cfg.isBulk():
		return r.read(ctx, s, r.withSuffix("SELECT *"+r.plan.extra+" FROM "+s.db.Dialect.QuoteTable(r.name)))
	case r.cfg.usesTime():
		if bound, err = r.timeBound(ctx, s); err != nil || r.horizon.hasUnknownStart {
			return err
		}
	case waitsForGaps(r.cfg, s.db.Dialect):
		var isFound bool
		if bound, isFound, err = r.idBound(ctx, s); !isFound {
			return err
		}
	}
	if r.plan.mayCutPosition {
		return r.readWholePositions(ctx, s, bound)
	}
	return r.read(ctx, s, r.withSuffix(r.plan.rowsStatement(r.at, bound)))
}

func (r *reader) withSuffix(statement string) string {
	if r.cfg.QuerySuffix == "" {
		return statement
	}
	return statement + "\n" + r.cfg.QuerySuffix
}

// readWholePositions finds the position at which the limit of query.suffix ends, and reads all rows up to there. With
// the limit itself, a result could end among the rows of one position (I1).
func (r *reader) readWholePositions(ctx context.Context, s *session, bound position) error {
	var last position
	err := s.query(ctx, r.withSuffix(r.plan.keysStatement(r.at, bound)), nil, func(keys [][]byte) (err error) {
		if last, err = r.plan.positionOf(keys); err != nil {
			return connectapi.DataError(err)
		}
		return nil
	})
	if err != nil || !last.hasID {
		return err
	}
	return r.read(ctx, s, r.plan.rowsStatement(r.at, last))
}

func (r *reader) replan(ctx context.Context, s *session) (err error) {
	if r.plan, err = makePlan(ctx, s, r.cfg, r.name); err != nil {
		return err
	}
	r.at = r.at.in(r.plan.zone)

	if err := r.checkTimes(ctx, s); err != nil {
		return err
	}
	if r.cfg.isBulk() || r.cfg.query() != "" {
		return nil
	}
	return r.checkHistory(ctx, s)
}

// checkTimes warns of rows that are never selected because SQLite can't read their timestamps, or these are only dates.
func (r *reader) checkTimes(ctx context.Context, s *session) error {
	if s.db.Dialect != sqldb.SQLite || !r.cfg.usesTime() || r.status.Has(codeUnusableTimes, r.subject()) {
		return nil
	}
	row, err := s.queryRow(ctx, r.plan.oddTimeStatement(r.plan.timeColumns))
	if err != nil {
		return fmt.Errorf("looking for timestamps that SQLite can't read: %w", err)
	}

	if row != nil {
		r.showLoss(codeUnusableTimes, "", fmt.Sprintf("%s has rows that are not read, since SQLite does not take their value in column "+
			"%s for a time, such as %q. Write times like 2024-07-01 12:00:00 or 2024-07-01T12:00:00+02:00, and then "+
			"reset the offsets. Or use mode=incrementing", r, strings.Join(r.plan.timeColumns, " or "), row[0]))
		return nil
	}

	if row, err = s.queryRow(ctx, r.plan.plainDateStatement(r.plan.timeColumns)); err != nil {
		return fmt.Errorf("looking for timestamps without a time of day: %w", err)
	}
	if row != nil {
		r.showLoss(codeUnusableTimes, "", fmt.Sprintf("%s has dates without a time in column %s, such as %s. After one row of a day was read, "+
			"later changes of that day can be missed. Write the time too, or use mode=incrementing",
			r, strings.Join(r.plan.timeColumns, " or "), row[0]))
	}
	return nil
}

// timeBound returns the time before which rows are read. For timestamp.initial=-1, the first one is also the position.
func (r *reader) timeBound(ctx context.Context, s *session) (position, error) {
	if err := r.horizon.refresh(ctx, s, r.cfg); err != nil {
		return position{}, err
	}
	bound := position{hasTime: true, wall: r.horizon.timeBound(r.cfg.Delay, r.plan.zone), zone: r.plan.zone}

	if !r.at.hasTime && r.cfg.InitialTime == -1 {
		r.at, r.isAtInitial = bound, true
		r.at.wall = bound.wall.Add(-time.Millisecond)
		r.out.batch.Position(r.partition, r.at.offset(r.tableID))
	}
	return bound, nil
}

// read runs a statement and passes its rows on.
func (r *reader) read(ctx context.Context, s *session, statement string) error {
	if err := r.checkDeclarations(ctx, s); err != nil {
		return err
	}

	c := &cursor{reader: r, db: s.db, complete: r.at}
	if r.cfg.isBulk() {
		c.snapshotID = time.Now().UnixMilli()
	}

	err := s.query(ctx, statement, c.begin, c.next)
	if errors.Is(err, errStopped) {
		return err // there is no batch
	}
	if err == nil && c.isHolding {
		err = c.release(true)
	}
	c.addPosition()
	return err
}

// checkDeclarations returns errColumnsChanged if a column has changed in a way that a result does not show.
func (r *reader) checkDeclarations(ctx context.Context, s *session) error {
	if !r.plan.needsDeclarations() {
		return nil
	}
	table, err := s.db.Describe(ctx, s.conn, r.name)
	if err != nil {
		return err
	}

	isSame := func(a, b sqldb.Column) bool { return a.Name == b.Name && a.Declaration == b.Declaration }
	if table == nil || !slices.EqualFunc(table.Columns, r.plan.table.Columns, isSame) {
		return errColumnsChanged
	}
	return nil
}

// cursor passes the rows of one result on.
type cursor struct {
	*reader
	db         *sqldb.DB
	layout     *layout
	snapshotID any // nil unless the mode is bulk

	isHolding  bool // a row is held back (I1)
	key, value []byte
	heldAt     position
	complete   position // all rows up to here were added to a batch
}

func (c *cursor) begin(columns []sqldb.Column) (err error) {
	columns = columns[:len(columns)-len(c.plan.verbatim)]
	if !c.cfg.isBulk() {
		columns = columns[:len(columns)-len(c.plan.keys())]
	}
	hasSameName := func(a, b sqldb.Column) bool { return a.Name == b.Name }
	isTyped := c.db.Dialect != sqldb.SQLite && c.plan.table != nil // in SQLite the types may depend on the rows
	if c.plan.columns != nil && (!slices.EqualFunc(columns, c.plan.columns, hasSameName) ||
		isTyped && !slices.EqualFunc(columns, c.plan.columns, hasSameType)) {
		return errColumnsChanged
	}

	if c.layout, err = newLayout(c.cfg, c.db, c.name.Table, c.plan.table, columns); err != nil {
		return err
	}
	c.layout.route.Topic, c.layout.onReplacement = c.topic, c.showReplacement
	if c.route == nil || !c.route.Equal(c.layout.route) {
		c.route = c.layout.route
	}
	return nil
}

func hasSameType(a, b sqldb.Column) bool { return a.Type == b.Type && a.Scale == b.Scale }

func (c *cursor) next(row [][]byte) (err error) {
	added := row[len(c.layout.fields):]
	for i, column := range c.plan.verbatim {
		row[column] = added[i]
	}

	var at position
	if !c.cfg.isBulk() {
		if at, err = c.positionOfRow(added[len(c.plan.verbatim):]); err != nil {
			return connectapi.DataError(err)
		}
	}
	if c.isHolding {
		if err := c.release(at != c.heldAt); err != nil {
			return err
		}
	}

	if c.out.batch.Full() || c.out.batch.Len() >= int(c.cfg.MaxRows) {
		c.addPosition()
		if !c.out.yield() {
			return errStopped
		}
	}

	if c.key, c.value, err = c.layout.encode(c.key[:0], c.value[:0], row); err != nil {
		return rowError{err, at}
	}
	c.isHolding, c.heldAt = true, at
	return nil
}

// positionOfRow returns the position of the next row, given the values of its ordering columns.
func (c *cursor) positionOfRow(keys [][]byte) (position, error) {
	at, err := c.plan.positionOf(keys)
	if err != nil {
		return at, err
	}

	// A date such as 2024-06-00 has no position of its own. It must not move the reader back.
	previous := c.at
	if c.isHolding {
		previous = c.heldAt
	}
	if at.hasTime && at.wall.Equal(earliestTime) && previous.wall.After(earliestTime) {
		return previous, nil
	}

	wasReadBefore := c.at.hasID && at.wall.Equal(c.at.wall) && at.id <= c.at.id
	if wasReadBefore && c.db.Dialect == sqldb.SQLite {
		return at, fmt.Errorf("column %s has the id %d as a text, which SQLite puts after all numbers, "+
			"so its row would be read at each poll; store integers there", c.plan.idColumn.Name, at.id)
	}
	return at, nil
}

// release adds the row that was held back to the batch.
func (c *cursor) release(isLastAtItsPosition bool) error {
	row := c.out.batch.Begin(c.route, time.Time{})
	row.Key.Encoded(c.key)
	row.Value.Encoded(c.value)
	if c.snapshotID != nil {
		row.Header(snapshotHeader, connectapi.Int64Schema, c.snapshotID)
	}
	if err := row.End(); err != nil {
		return err
	}

	c.isHolding = false
	c.rows++
	if isLastAtItsPosition && !c.cfg.isBulk() {
		c.complete = c.heldAt
	}
	return nil
}

// addPosition moves the reader behind the rows that are complete (I2).
func (c *cursor) addPosition() {
	if c.complete != c.at {
		c.at, c.isAtInitial = c.complete, false
		c.out.batch.Position(c.partition, c.at.offset(c.tableID))
	}
}

// rowError is the error of a row with a value that can't be encoded.
type rowError struct {
	error
	at position
}

func (e rowError) Error() string {
	if place := e.at.String(); place != "" {
		return "the row at " + place + ": " + e.error.Error()
	}
	return e.error.Error()
}
