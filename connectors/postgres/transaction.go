package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/captures"
	"github.com/penstockio/penstock/connectors/postgres/internal/conditions"
	"github.com/penstockio/penstock/connectors/postgres/internal/offsets"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/values"
	"github.com/penstockio/penstock/connectors/postgres/internal/versions"
)

// sender turns the messages of a transaction into events.
type sender struct {
	*stream
	isBusy bool // a transaction has begun and not ended

	tx         pgoutput.Transaction
	origin     origin
	current    offsets.PartialTransaction // the change that is being sent
	visibility visibility
	hasChanges bool              // of rows
	capture    *captures.Capture // for the change that is being sent: that of its table, or a widened one

	// These keep their memory from one change to the next.
	before, after sourcedb.Row
	encodedSource []byte
}

// sendTransaction sends a transaction up to its commit.
func (s *sender) sendTransaction(ctx context.Context, begin *pgoutput.Message) error {
	s.begin(begin)
	wasSent := s.tx.Commit < s.offset.Position

	for {
		m, err := s.next(ctx, idleWait)
		if err != nil {
			return err
		}

		switch m.Kind {
		case pgoutput.Commit:
			return s.commit(m, wasSent)
		case pgoutput.Describe:
			s.describeTable(m.Relation)
		case pgoutput.TypeName:
			s.factory.NameType(m.OID, m.Name)
		case pgoutput.Origin:
			s.origin.name, s.origin.remoteLSN = m.Name, m.OriginLSN
		case pgoutput.Begin:
			return fmt.Errorf("%w: a transaction begins within another one", pgoutput.ErrMalformed)
		case pgoutput.Nothing, pgoutput.Keepalive:
			s.report()
		default:
			if !wasSent {
				err = s.sendChange(ctx, m)
			} else if m.Kind != pgoutput.Logical && s.tx != s.offset.Last {
				err = s.logDiffers("has a transaction before the offset that was never sent", s.tx)
			}
		}

		if err == nil && (s.out.IsFull() || m.Kind == pgoutput.Nothing && s.out.Size() > 0) {
			s.report()
			err = s.out.Flush(ctx)
		}
		if err != nil {
			return err
		}
	}
}

func (s *sender) begin(m *pgoutput.Message) {
	s.isBusy, s.hasChanges, s.visibility = true, false, notAsked
	s.tx, s.current = m.Transaction, offsets.PartialTransaction{XID: m.Transaction.XID}
	s.origin = origin{micros: s.tx.Micros, lastCommit: s.offset.LastCommit, xid: s.tx.XID, xmin: s.monitor.Xmin()}

	if s.settings.SendsTransactions {
		s.out.BeginTransaction(s.transactionID(m.LSN), time.UnixMicro(s.tx.Micros))
	}
}

func (s *sender) commit(m *pgoutput.Message, wasSent bool) error {
	s.isBusy, s.lastDescribed = false, 0
	if s.settings.SendsTransactions {
		s.out.RenameTransaction(s.transactionID(m.LSN))
	}
	if wasSent {
		s.out.AbandonTransaction()
		return nil
	}
	s.out.EndTransaction()

	o := &s.offset
	o.Micros, o.LastCommit, o.Partial = s.tx.Micros, m.LSN, offsets.PartialTransaction{}
	if s.hasChanges {
		o.Last, o.QuietFrom = s.tx, m.LSN
	}
	s.advance(m.LSN)
	return s.incremental.observeCommit(s.tx.XID)
}

// transactionID returns what an event at a position calls its transaction.
func (s *sender) transactionID(lsn pgoutput.LSN) string {
	if s.settings.TransactionIDs == "commit" {
		lsn = s.tx.Commit
	}
	return strconv.FormatUint(uint64(s.tx.XID), 10) + ":" + strconv.FormatInt(int64(lsn), 10)
}

// sendChange adds all records for a message, or with an error none.
func (s *sender) sendChange(ctx context.Context, m *pgoutput.Message) (err error) {
	if m.LSN != s.current.LSN {
		s.current.Complete, s.current.LSN, s.current.Count = s.current.LSN, m.LSN, 0
	}
	s.current.Count++
	s.current.Kind, s.origin.lsn = m.Kind, m.LSN
	if m.Kind != pgoutput.Logical {
		s.hasChanges, s.current.Commit, s.current.Micros = true, s.tx.Commit, s.tx.Micros
	}
	isRepeated := s.resumed.Covers(&s.current)
	if s.replicas != nil {
		s.lastDescribed = 0
		s.replicas.At(s.placeOf(s.tx.Commit), s.changeIndex(), time.UnixMicro(s.tx.Micros))
	}

	if s.settings.SendsTransactions {
		s.out.RenameTransaction(s.transactionID(m.LSN))
	}
	switch m.Kind {
	case pgoutput.Logical:
		err = s.addMessage(m, isRepeated, s.tx.Commit+1)
	case pgoutput.Truncate:
		err = s.sendTruncate(ctx, m, isRepeated && !s.resumed.MayEndWithin(&s.current))
	default:
		err = s.sendRow(ctx, m, isRepeated)
	}

	if err == nil && !isRepeated {
		s.offset.Partial = s.current
	}
	return err
}

func (s *sender) sendRow(ctx context.Context, m *pgoutput.Message, isRepeated bool) error {
	table, err := s.tableOf(m.OID)
	if err != nil {
		return err
	}
	columns := len(table.described.Columns)
	oldFits, newFits := !m.HasOld || len(m.Old) == columns, m.Kind == pgoutput.Delete || len(m.New) == columns
	if !oldFits || !newFits {
		return fmt.Errorf("%w: a row of %s at %s does not have %d columns", pgoutput.ErrMalformed, table.id, m.LSN, columns)
	}

	if table.isSignal && m.Kind == pgoutput.Insert && !isRepeated {
		if err := s.driver.HandleSignal(textsOf(m.New)...); err != nil {
			return err
		}
	}
	if s.replicas != nil {
		return s.replicateRow(ctx, table, m, isRepeated)
	}
	if !table.isCaptured {
		if !table.hasSkipped {
			table.hasSkipped = true
			s.noteSkippedChange(m.OID)
		}
		return nil
	}

	change, err := s.readChange(ctx, table, m)
	if err != nil {
		return err
	}
	change.IsRepeated, change.MayBeUnfinished = isRepeated, isRepeated && s.resumed.MayEndWithin(&s.current)
	s.addChange(table, &change)
	return nil
}

func textsOf(row pgoutput.Tuple) []string {
	texts := make([]string, len(row))
	for i, value := range row {
		texts[i] = string(value.Text)
	}
	return texts
}

func (s *sender) addChange(table *streamedTable, change *sourcedb.Change) {
	if len(s.offset.ConsistentJobs) > 0 && s.replicas == nil && s.isLeftToSnapshot(table) {
		return
	}

	s.origin.table, change.TableNumber = table.id, table.Relation.OID
	if makesEvents := s.replicas == nil || s.settings.SendsEvents || s.settings.Details != ""; makesEvents {
		s.encodedSource = s.source.append(s.encodedSource[:0], &s.origin)
		change.Source = s.encodedSource
	}

	s.incremental.observeChange(table)
	s.out.AddChange(change)
	s.offset.Sent = s.tx.Commit + 1
}

// isLeftToSnapshot reports whether a table without a key has yet to be read as a whole. Its changes until then are part of
// what the snapshot sends, and nobody could tell that they came twice.
func (s *sender) isLeftToSnapshot(table *streamedTable) bool {
	if table.capture.Events.HasKey() || s.settings.SelectFor(table.id) != "" {
		return false
	}
	return slices.ContainsFunc(s.offset.ConsistentJobs, func(job sourcedb.Job) bool {
		wasSentBefore := job.SignalID == "" && s.settings.SnapshotMode == "always"
		return job.TableNumber == table.Relation.OID && !job.HasBegun() && job.IsAutomatic() && !wasSentBefore
	})
}

// errOutdated means that a row did not fit the table's capture, so that was replaced, and the row has to be read
// again. It happens for a column that turns out to be nullable or has to be widened, and once for the labels of enums.
var errOutdated = errors.New("the capture is out of date")

func (s *sender) readChange(ctx context.Context, table *streamedTable, m *pgoutput.Message) (change sourcedb.Change, err error) {
	if err := s.prepareCapture(ctx, table, s.tx); err != nil {
		return change, err
	}
	if m.Kind != pgoutput.Delete {
		if err := s.completeRow(ctx, table, m); err != nil {
			return change, err
		}
	}
	if err := s.computeColumns(ctx, table, m); err != nil {
		return change, err
	}
	if m.Kind == pgoutput.Update {
		if err := s.fetchStandIns(ctx, table, m.New); err != nil {
			return change, err
		}
	}

	for s.capture = table.capture; ; {
		c := s.capture
		change = sourcedb.Change{Table: c.Events, IsBeforePartial: !m.IsOldFull, LacksOldKey: c.LacksOldKey && !m.IsOldFull}
		s.after.Reset()
		if m.Kind != pgoutput.Delete {
			change.After, err = &s.after, s.readTuple(table, &s.after, m.New, false)
		}
		if m.HasOld && err == nil {
			change.Before, err = &s.before, s.readTuple(table, &s.before, m.Old, !m.IsOldFull)
		}
		if !errors.Is(err, errOutdated) {
			break
		}
		err = nil
	}

	switch m.Kind {
	case pgoutput.Insert:
		change.Operation = sourcedb.Create
	case pgoutput.Update:
		change.Operation = sourcedb.Update
		s.counts.unavailable += int64(len(s.after.Unavailable))
	default:
		change.Operation = sourcedb.Delete
		s.warnIfKeyless(table, &change)
	}
	return change, err
}

func (s *sender) warnIfKeyless(table *streamedTable, deleted *sourcedb.Change) {
	if !deleted.LacksOldKey || s.replicas != nil || s.status.Has(conditions.DeleteWithoutKey, connectapi.Subject{Table: table.id.String()}) {
		return
	}

	remedy := relational.Run(publications.FullIdentitySQL(&server.Table{ID: table.id}))
	s.status.ShowWrongRows(conditions.DeleteWithoutKey, table.id, remedy,
		"a delete is sent without a key, since the WAL lacks the columns of message.key.columns; "+
			"give the table REPLICA IDENTITY FULL")
}

// readTuple encodes a row of the stream. A partial one has only the columns of the replica identity.
func (s *sender) readTuple(table *streamedTable, row *sourcedb.Row, tuple pgoutput.Tuple, isPartial bool) (err error) {
	c := s.capture
	row.Reset()
	limit := captures.MaxEventBytes - len(s.after.Data) // the old row gets what the new one has left

	for i := range c.Columns {
		column := &c.Columns[i]
		switch value := &tuple[column.Index]; {
		case isPartial && !column.IsInIdentity:
			row.Data = column.AppendAbsent(row.Data)
		case value.IsUnchanged:
			row.Data, row.Unavailable = s.appendUnavailable(row.Data, column, value.Text, limit), append(row.Unavailable, i)
		case value.Text == nil && !column.IsNullable: // it was made NOT NULL after this change
			table.Nullable = append(table.Nullable, column.Name)
			if err := s.buildCapture(table); err != nil {
				return err
			}
			s.capture = table.capture
			return errOutdated
		default:
			if row.Data, err = column.AppendWithin(row.Data, value.Text, limit); err != nil {
				err = c.AddOriginal(row, i, column.Codec, value.Text, err)
			}
			if err != nil {
				if err := s.handleBadValue(table, i, err); err != nil {
					return err
				}
			}
		}
		row.Ends = append(row.Ends, len(row.Data))
	}
	return nil
}

func (s *sender) handleBadValue(table *streamedTable, index int, problem error) (err error) {
	switch column := &s.capture.Columns[index]; {
	case s.capture.NeedsNull(column, problem):
		s.capture, err = s.capture.Widen(index)
		return cmp.Or(err, errOutdated)
	case !errors.Is(problem, values.ErrUnknownLabel):
		return s.capture.HandleBadValue(column, problem)
	}

	isNew, err := s.readLabelsAgain(table, s.tx)
	if isNew && err == nil {
		s.capture = table.capture
		return errOutdated
	}
	return err
}

func (s *sender) sendTruncate(ctx context.Context, m *pgoutput.Message, isRepeated bool) error {
	if isRepeated && s.replicas != nil {
		return nil
	}

	var tables []*streamedTable
	for _, oid := range m.OIDs {
		table, err := s.tableOf(oid)
		if err == nil && table.isLeaf() {
			s.truncateLeaf(table)
		} else if err == nil && s.replicas != nil {
			var isSent bool
			if isSent, err = s.prepareReplica(ctx, table); isSent {
				tables = append(tables, table)
				s.truncations[oid] = versions.Truncation{XID: s.tx.XID}
			}
		} else if err == nil && table.isCaptured {
			tables = append(tables, table)
			err = s.prepareCapture(ctx, table, s.tx)
		}
		if err != nil {
			return err
		}
	}

	for _, table := range tables {
		if slices.Contains(s.settings.SkippedOperations, string(sourcedb.Truncate)) && !isRepeated {
			const text = "a table was truncated, and no event says so (skipped.operations)"
			s.status.ShowWrongRows(relational.CodeTableTruncated, table.id, relational.Rebuild, text)
		}
		s.addChange(table, &sourcedb.Change{Table: table.capture.Events, Operation: sourcedb.Truncate, IsRepeated: isRepeated})
	}
	return nil
}

// sendLoneMessage sends a logical message that belongs to no transaction.
func (s *sender) sendLoneMessage(m *pgoutput.Message) error {
	if m.LSN > s.offset.Position && (s.end == 0 || m.LSN <= s.end) {
		s.origin = origin{micros: time.Now().UnixMicro(), lastCommit: m.LSN, lsn: m.LSN}
		if err := s.addMessage(m, false, m.LSN); err != nil {
			return err
		}
		s.offset.LastCommit = m.LSN // as in Debezium, it counts as a commit
	}
	s.advance(m.LSN)
	return nil
}

var largeMessage = cdc.Loss{
	Keep:       "raise logical.message.max.bytes, and the limits of its topic and of the producer",
	Instead:    "leave out the messages with its prefix, use message.prefix.exclude.list. To leave out all above a size",
	AcceptedBy: []cdc.Choice{{Key: "logical.message.max.bytes"}},
}

// addMessage adds a logical message. sent is the value that the offset's field Sent gets.
func (s *sender) addMessage(m *pgoutput.Message, isRepeated bool, sent pgoutput.LSN) error {
	prefix := strings.ToValidUTF8(m.Name, "\uFFFD")
	if !s.settings.Prefixes(prefix) {
		return nil
	}

	if size := len(prefix) + len(m.Content); size > s.settings.MaxMessageBytes {
		if err := s.settings.CheckLoss(largeMessage, "a logical message at %s has %d bytes, which is too large", m.LSN, size); err != nil {
			return err
		}

		w := cdc.Warning{Subject: "logical messages", Message: "one is too large"}
		s.status.Count(captures.ReplacedValues, w, "bytes", size, "lsn", m.LSN.String())
		s.status.ShowTaskLoss(conditions.MessageTooLarge, relational.NoRemedy,
			"a logical message was left out, since it is larger than logical.message.max.bytes; the log has its size")
		return nil
	}

	s.origin.table, s.offset.Sent = sourcedb.TableID{}, sent
	s.out.AddMessage(cdc.Message{
		Prefix:     prefix,
		Content:    s.settings.BinaryMode.Append(nil, m.Content),
		Source:     s.source.append(nil, &s.origin),
		IsRepeated: isRepeated,
	})
	return nil
}
