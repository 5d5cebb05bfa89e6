package postgres

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

// The server stores large values out of line (TOAST). If an update keeps such a value, the log leaves it out.

// completeRow fills in the values that the new row of an update lacks, where the old row or toast.mode allows that.
func (s *sender) completeRow(ctx context.Context, table *streamedTable, m *pgoutput.Message) error {
	isKeyChange, lacksValues := false, false
	for i := range m.New {
		value, hasOld := &m.New[i], m.IsOldFull || m.HasOld && table.relation.Columns[i].IsInIdentity

		// An old row that is called full has only the key if it comes from a partition without REPLICA IDENTITY FULL.
		if hasOld && value.IsUnchanged && m.Old[i].Text != nil {
			*value = m.Old[i]
		}
		lacksValues = lacksValues || value.IsUnchanged
		isKeyChange = isKeyChange || hasOld && !m.IsOldFull && !bytes.Equal(value.Text, m.Old[i].Text)
	}

	// Under a new key, no consumer has a value that it could keep.
	if lacksValues && (s.settings.ToastMode == "fetch" || isKeyChange) {
		return s.fetchValues(ctx, table, m.New)
	}
	return nil
}

// fetchValues reads the missing values of a row from its table. They stay missing if the row is gone by now.
func (s *sender) fetchValues(ctx context.Context, table *streamedTable, row pgoutput.Tuple) error {
	var missing []int
	var names []string
	for _, column := range table.capture.columns {
		if row[column.index].IsUnchanged {
			missing, names = append(missing, column.index), append(names, server.QuoteName(column.name))
		}
	}

	var conditions []string
	for i, column := range table.relation.Columns {
		if column.IsInIdentity {
			conditions = append(conditions, server.QuoteName(column.Name)+" = "+server.QuoteText(string(row[i].Text)))
		}
	}
	if len(missing) == 0 || len(conditions) == 0 {
		return nil
	}

	if err := s.awaitVisibility(ctx); err != nil {
		return err
	}
	if s.visibility != visible {
		s.warnOfFetch(table, "its transaction is not visible to queries")
		return nil
	}

	from := " FROM ONLY "
	if present := s.coverage.Table(table.relation.OID); present != nil && present.IsPartitioned {
		from = " FROM "
	}
	query := "SELECT " + strings.Join(names, ", ") + from + server.QuoteTable(table.id) + " WHERE " + strings.Join(conditions, " AND ")

	err := s.conn.Select(query+" LIMIT 1", nil, func(texts [][]byte) error {
		for i, index := range missing {
			if texts[i] != nil { // else a later update has removed it
				row[index] = pgoutput.Value{Text: bytes.Clone(texts[i])}
				s.counts.fetched++
			}
		}
		return nil
	})
	if err != nil && !s.conn.IsBroken() { // the server's text may quote the key, which may be masked
		s.warnOfFetch(table, "the server has answered with the code "+server.Code(err))
		return nil
	}
	return err
}

func (s *sender) warnOfFetch(table *streamedTable, reason string) {
	s.status.WarnAndShow(cdc.Warning{Subject: table.id.String(), Message: "a large value could not be fetched, since " + reason})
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

func (s *sender) appendUnavailable(dst []byte, column *capturedColumn) []byte {
	if s.settings.ToastMode == "omit" {
		return column.AppendAbsent(dst)
	}
	dst, _ = column.AppendUnavailable(dst) // a header names the column in any case
	return dst
}
