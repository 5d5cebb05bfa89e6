package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/originals"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A cell that can't hold its value gets the nearest one or null, and the row keeps the source's text in the column _originals.
// Few tables ever have such a value, so a table only gets the column when a row needs it.
//
// The task meets that row while it encodes a record, perhaps within a transaction of the target, where it can't alter a table. So it
// discards what the table has not stored, opens the table again, adds the column, and reads the records again. A writer of ranges can't
// alter the table that it shares with others. It returns a receipt without rows instead, and the load begins again with the column.

// canKeepOriginals reports whether a table may get the column _originals. A copy, a prepared table and the full schema have
// only the columns that their users expect.
func (s *setup) canKeepOriginals(t *replica.Table) bool {
	return s.cfg.Copy == "" && !t.IsPrepared && !t.IsFull
}

func (s *setup) lossesOf(t *replica.Table) rowbuffer.Losses {
	switch {
	case s.canKeepOriginals(t):
		return rowbuffer.AskForColumn
	case s.cfg.AllowsReplaced:
		return rowbuffer.Replace
	}
	return rowbuffer.Refuse
}

// reopenForOriginals makes a table begin again from its stored state, at once and without a failure.
func (d *dispatcher) reopenForOriginals(t *topic) {
	t.needsOriginals = true
	d.transactions.noteRestart(t)
	d.postpone(t, t.heldFrom)
	t.hold.Release()
	t.forget()
	d.task.Resume(t.partition)
}

// withOriginals returns a shape with the column _originals if the table needs that and may have it.
func (t *storedTable) withOriginals(s *shapes.Shape) *shapes.Shape {
	if !t.state.Originals.IsNeeded || !t.canKeepOriginals(&replica.Table{IsPrepared: t.state.IsPrepared, IsFull: s.IsFull}) {
		return s
	}
	return t.designer.WithOriginals(s)
}

// addOriginals gives the table the column _originals if it needs that. A staging table can't be altered, so its load begins again.
func (sc *schemaChanger) addOriginals(ctx context.Context) error {
	t, s := sc.table, &sc.table.state
	if t.topic != nil && t.topic.needsOriginals {
		s.Originals.IsNeeded = true
	}
	if !s.Originals.IsNeeded || !t.exists || !s.IsFollowing() || t.withOriginals(s.Current()) == s.Current() {
		return nil
	}

	if err := sc.writer.flushRows(ctx); err != nil || !s.IsFollowing() {
		return err
	}
	if s.IsStaging() {
		s.NeedLoad(rowbuffer.ErrLacksOriginals.Error())
		return nil
	}

	err := t.reshape(ctx, *s, t.withOriginals(s.Live))
	if errclass.Is(err, errclass.NeedsLoad) && s.KeepsPastRows() {
		return sc.archiveForSchemaChange(ctx)
	}
	return sc.writer.unlessLoadIsNeeded(err)
}

// takeOriginals notes what the writer of some ranges has found. It reports whether the ranges were written.
func (ld *loader) takeOriginals(receipt streamformat.Receipt) (isWritten bool, _ error) {
	s := &ld.table.state
	if receipt.LacksOriginals {
		s.Originals.IsNeeded = true
		return false, ld.writer.abandonRanges(rowbuffer.ErrLacksOriginals.Error())
	}

	loaded, _ := s.Loaded()
	for _, c := range loaded.SourceColumns() {
		if slices.Contains(receipt.Originals, c.Name) {
			s.NoteLostValue(c)
		}
	}
	return true, nil
}

// showLostValues reports the columns that do not hold some values, as the stored state has them. A cutover looks at that.
func (t *storedTable) showLostValues() {
	subject, names := connectapi.Subject{Topic: t.stored.Topic}, strings.Join(t.stored.Originals.Names(), ", ")
	t.task.Status.Clear(streamformat.CodeValuesInOriginals, subject)
	t.task.Status.Clear(streamformat.CodeReplacedAsAllowed, subject)
	if names == "" {
		return
	}

	c := connectapi.Condition{
		Code:     streamformat.CodeValuesInOriginals,
		Subject:  t.subject(),
		Severity: connectapi.SeverityInfo,
		Message:  fmt.Sprintf("table %s can't hold some values of these columns, and keeps them in _originals: %.800s", t.name, names),
	}
	if loaded, _ := t.stored.Loaded(); loaded != nil && !t.canKeepOriginals(&replica.Table{IsPrepared: t.stored.IsPrepared, IsFull: loaded.IsFull}) {
		c.Code, c.Severity = streamformat.CodeReplacedAsAllowed, connectapi.SeverityWarning
		c.Message = fmt.Sprintf("table %s can't hold some values of these columns, and has null or the nearest value in their "+
			"place, as you have allowed: %.800s", t.name, names)
	}
	t.task.Status.Set(c)
}

// addOriginalsTo gives a scanned row the texts in its column _originals. JSON that somebody else has written there makes the row
// differ from its source.
func addOriginalsTo(row *tablescan.Row, object []byte, columns []replica.Column) {
	texts, err := originals.Parse(object)
	if err != nil {
		row.AddOriginal(0, object)
		return
	}

	for i, c := range columns {
		if text, exists := texts[c.Name]; exists {
			row.AddOriginal(i, text)
		}
	}
}

var errHasNull = errors.New("the scan has found a null")

// auditZeroDates has a table of an earlier release resynced if it may have got null for a zero date of MySQL. That release stored a
// condition for every other replacement, and the worker resyncs the tables that those conditions name.
func (t *tableReplica) auditZeroDates(ctx context.Context, r *streamformat.Record) error {
	s, enc := &t.table.state, t.table.encoder
	if s.Originals.AreKept || !r.SendsOriginals || !s.IsCurrent() || s.HasLoad() || r.Kind == streamformat.LoadBegin {
		return nil
	}

	dates := slices.DeleteFunc(slices.Clone(enc.Columns), func(c replica.Column) bool { return !mayBeZeroDate(c) })
	if len(dates) > 0 && s.Mode != replica.History && t.target.Scanner != nil && t.table.canKeepOriginals(enc.Table) {
		err := t.table.inBackground(ctx, func(ctx context.Context) error {
			return t.target.Scanner.Scan(ctx, enc.Table, dates, nil, stopAtNull)
		})
		switch {
		case errors.Is(err, errHasNull):
			const why = "its null dates may stand for zero dates, which the target now keeps"
			s.NeedResync("after an upgrade, " + why)
			t.table.announce(replica.CodeCorrected, "table %s is resynced after an upgrade, since %s", t.table.name, why)
		case errors.Is(err, tablescan.ErrAltered), errors.Is(err, tablescan.ErrMissing):
			s.NeedLoad(err.Error())
		case err != nil:
			return err
		}
	}

	s.Originals.AreKept = true
	return nil
}

func stopAtNull(row *tablescan.Row) error {
	for i := range row.Len() {
		if row.Text(i) == nil {
			return errHasNull
		}
	}
	return nil
}

// mayBeZeroDate reports whether a column has dates of MySQL. Only PostgreSQL's source gives the types of dates a scale.
func mayBeZeroDate(c replica.Column) bool {
	_, hasScale := c.Type.Schema.Parameter("__debezium.source.column.scale")
	return c.Source != "" && !c.IsKey && c.Type.Kind.HasDate() && !hasScale && slices.Contains(mysqlDates, c.Type.SourceType())
}

var mysqlDates = []string{"DATE", "DATETIME", "TIMESTAMP"}
