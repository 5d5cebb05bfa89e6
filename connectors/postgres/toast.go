package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/captures"
	"github.com/penstockio/penstock/connectors/postgres/internal/conditions"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

// The server stores large values out of line (TOAST). If an update keeps such a value, the log leaves it out.

// completeRow fills in the values that the new row of an update lacks, where the old row or toast.mode allows that.
func (s *sender) completeRow(ctx context.Context, table *streamedTable, m *pgoutput.Message) error {
	if !slices.ContainsFunc(m.New, func(v pgoutput.Value) bool { return v.IsUnchanged }) {
		return nil
	}

	hasNewKey, lacksValues := m.Kind == pgoutput.Insert, false // a row filter can turn an update into an insert
	for i, column := range table.Relation.Columns {
		value, hasOld := &m.New[i], m.IsOldFull || m.HasOld && column.IsInIdentity

		// An old row that is called full has only the key if it comes from a partition without REPLICA IDENTITY FULL.
		if hasOld && value.IsUnchanged && m.Old[i].Text != nil {
			*value = m.Old[i]
		}
		lacksValues = lacksValues || value.IsUnchanged
		if hasOld && !bytes.Equal(value.Text, m.Old[i].Text) && slices.Contains(table.capture.Key, column.Name) {
			hasNewKey = true
		}
	}

	// Under a new key, no consumer has a value that it could keep.
	needsWholeRow := lacksValues && s.replicas != nil && s.replicas.NeedsWholeRows(table.id, table.Relation.OID)
	if lacksValues && (s.settings.ToastMode == "fetch" || hasNewKey || needsWholeRow) {
		return s.fetchValues(ctx, table, m.New)
	}
	return nil
}

// fetchStandIns gives the unchanged values whose types have no placeholder the texts that their table has now. A change event
// would show them as null or zero otherwise. They stay marked as unchanged, so that other targets keep their own values.
func (s *sender) fetchStandIns(ctx context.Context, table *streamedTable, row pgoutput.Tuple) error {
	needsStandIn := func(c captures.Column) bool { return row[c.Index].IsUnchanged && !c.HasPlaceholder() }
	columns := table.capture.Columns
	if s.settings.Details == "" || s.settings.ToastMode != "placeholder" || !slices.ContainsFunc(columns, needsStandIn) {
		return nil
	}

	fetched := slices.Clone(row)
	for _, c := range columns {
		fetched[c.Index].IsUnchanged = needsStandIn(c)
	}
	err := s.fetchValues(ctx, table, fetched)
	for i := range row {
		row[i].Text = fetched[i].Text
	}
	return err
}

// fetchValues reads the missing values of a row from its table. They stay missing if the row is gone by now.
func (s *sender) fetchValues(ctx context.Context, table *streamedTable, row pgoutput.Tuple) error {
	lookup, missing, err := s.lookupFor(table, row)
	if lookup.Table == nil || len(missing) == 0 {
		return err
	}
	if len(lookup.Key) == 0 {
		s.warnOfFetch(table, "its row can't be looked up by the columns of its key")
		return nil
	}

	if err := s.awaitVisibility(ctx); err != nil {
		return err
	}
	if s.visibility != visible {
		s.warnOfFetch(table, "its transaction is not visible to queries")
		return nil
	}

	texts, err := s.conn.Fetch(lookup)
	for i, text := range texts {
		if text != nil { // else a later update has removed it
			row[missing[i]] = pgoutput.Value{Text: text}
			s.counts.fetched++
		}
	}
	if err != nil && !s.conn.IsBroken() && !errors.Is(err, server.ErrTableChanged) { // the server's text may quote the key, which may be masked
		s.warnOfFetch(table, "the server has responded with the code "+server.Code(err))
		return nil
	}
	return err
}

// lookupFor returns the lookup for the missing values of a row, and their indexes. It has no table if that is gone.
func (s *sender) lookupFor(table *streamedTable, row pgoutput.Tuple) (lookup server.Lookup, missing []int, err error) {
	if table.Definition == nil {
		return lookup, nil, nil
	}
	if present := s.coverage.Table(table.Relation.OID); present == nil && table.goneAt == 0 {
		err = s.refreshCoverage()
	}
	lookup.Table = s.coverage.Table(table.Relation.OID)

	details := table.Details()
	for _, column := range table.capture.Columns {
		switch {
		case !row[column.Index].IsUnchanged:
		case table.IsStillInPlace(column.Index, details):
			missing, lookup.Columns = append(missing, column.Index), append(lookup.Columns, column.Name)
		default:
			s.warnOfFetch(table, "its column was renamed, dropped or changed")
		}
	}

	for i, column := range table.Relation.Columns {
		switch {
		case !slices.Contains(table.capture.Key, column.Name):
		case details[i] == nil || !details[i].IsComparable():
			lookup.Key = nil
			return lookup, missing, err
		default:
			lookup.Key, lookup.Texts = append(lookup.Key, details[i]), append(lookup.Texts, string(row[i].Text))
		}
	}
	return lookup, missing, err
}

func (s *sender) warnOfFetch(table *streamedTable, reason string) {
	s.status.ShowWrongRows(conditions.ToastNotFetched, table.id, relational.Resync,
		"an unchanged TOAST value could not be fetched, since "+reason)
}

// visibility says whether queries see the transaction that is being sent.
type visibility int

const (
	notAsked visibility = iota
	visible
	invisible
)

// awaitVisibility waits until queries see the transaction. Before that, they would return older values than it has
// written. The wait is limited, since the commit may be waiting for the connector as its synchronous standby.
func (s *sender) awaitVisibility(ctx context.Context) error {
	const patience = time.Minute
	backoff := wait.Backoff{First: 200 * time.Microsecond, Max: idleWait}

	for started := time.Now(); s.visibility == notAsked; {
		seen, err := s.conn.Visibility()
		switch waited := time.Since(started); {
		case err != nil:
			return err
		case seen.Has(s.tx.XID):
			s.visibility = visible
		case waited > patience:
			s.visibility = invisible
		case !wait.Sleep(ctx, backoff.Next()):
			return ctx.Err()
		case waited > time.Second:
			s.status.SetWaiting(fmt.Sprintf("transaction %d, which is logged but not yet visible", s.tx.XID))
		}
	}
	return nil
}

// appendUnavailable appends the field for an unchanged value. standIn is nil unless fetchStandIns has found a text.
func (s *sender) appendUnavailable(dst []byte, column *captures.Column, standIn []byte, limit int) []byte {
	if standIn != nil {
		if extended, err := column.AppendWithin(dst, standIn, limit); err == nil {
			return extended
		}
	}
	if s.settings.ToastMode == "omit" {
		return column.AppendAbsent(dst)
	}
	dst, _ = column.AppendUnavailable(dst) // a header names the column in any case
	return dst
}
