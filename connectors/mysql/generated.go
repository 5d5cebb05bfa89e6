package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/conditions"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

// MariaDB 11.8 leaves generated columns out of most row images. They are fetched from the table, which may be ahead of the
// stream. A row that has changed since comes again later, so consumers end with the right values.

// readChanges is [values.ImageReader.Read], with the generated columns that after images lack.
func (s *sender) readChanges(
	ctx context.Context, table *mappedTable, rows values.Rows, each func(before, after *sourcedb.Row) error,
) error {
	unlogged := table.images.Unlogged(rows)
	if len(unlogged) == 0 {
		return table.images.Read(rows, each)
	}

	lookup, err := s.fetchGenerated(table, rows, unlogged)
	if err != nil {
		return err
	}

	isSameTable := false // the log has shown that the lookup has read this table
	return table.images.Read(rows, func(before, after *sourcedb.Row) error {
		if after == nil || lookup == nil {
			return each(before, after)
		}

		completed, isCurrent := lookup.Complete(after)
		if !isCurrent && !isSameTable {
			effect, err := s.effectAfter(ctx, table.id, s.commit.End)
			if err != nil {
				return err
			}
			if isSameTable = effect != server.Changed; !isSameTable {
				lookup, completed = nil, after
				if err := s.missGenerated(table, unlogged, "the table was altered, renamed or dropped since"); err != nil {
					return err
				}
			}
		}
		return each(before, completed)
	})
}

// fetchGenerated returns a lookup with the present rows for an event. It is nil if they are not needed or can't be read.
func (s *sender) fetchGenerated(table *mappedTable, rows values.Rows, unlogged []string) (*values.Lookup, error) {
	isInKey := func(name string) bool { return slices.Contains(table.capture.Events.KeyNames, name) }
	if i := slices.IndexFunc(unlogged, isInKey); i >= 0 && rows.Kind != values.Insert {
		return nil, fmt.Errorf("MariaDB has not logged the generated column %s of table %s, so the old key of a row is not known: "+
			"choose a key without generated columns", unlogged[i], table.id)
	}
	if rows.Kind == values.Delete {
		return nil, nil
	}

	lookup, err := table.capture.Values.NewLookup(table.decoded, rows)
	if err != nil {
		return nil, s.missGenerated(table, unlogged, err.Error())
	}
	lookup.NullsGoneRows = s.replicas != nil // a later change removes the row, so its table needs no load

	switch err := s.selectPresent(table.capture.Definition.ID, lookup); {
	case err == nil || server.IsTransient(err):
		return lookup, err
	case server.Code(err) != 0: // the server's text may quote the key, which may be masked
		return nil, s.missGenerated(table, unlogged, fmt.Sprint("the server has responded with error ", server.Code(err)))
	default:
		return nil, s.missGenerated(table, unlogged, err.Error())
	}
}

// selectPresent reads the rows of a lookup, as they are after the transaction or later.
func (s *sender) selectPresent(id schema.TableID, lookup *values.Lookup) error {
	lockClause, err := s.awaitCommit()
	if err != nil {
		return err
	}

	needs := queryNeeds{utc: lookup.KeyHasType("timestamp"), invalidDates: lookup.KeyHasType("date", "datetime")}
	return needs.run(s.conn, lookup.Table, func(columns string) error {
		for condition := range lookup.Conditions() {
			query := "SELECT " + columns + " FROM " + server.QuoteTable(id) + " WHERE " + condition + lockClause
			if err := lookup.Table.Select(s.conn.Client, query, lookup.Add); err != nil {
				return err
			}
		}
		return nil
	})
}

// awaitCommit waits until queries see the transaction that is being sent. It returns the clause that they need for that.
func (s *sender) awaitCommit() (lockClause string, _ error) {
	if s.commit.Outcome == binlog.XACommitted { // MariaDB logs that before it carries it out
		lockClause = " LOCK IN SHARE MODE"
	}
	if s.conn.Order.IsBefore(s.commit.Start, s.visibleUpTo) {
		return lockClause, nil
	}

	end, err := s.conn.LogEnd()
	if err == nil {
		err = s.conn.AwaitVisible()
	}
	if err == nil {
		s.visibleUpTo = end
	}
	return lockClause, err
}

// missGenerated reports that generated columns can't be fetched. For a replica it returns an error, which leads to a load.
func (s *sender) missGenerated(table *mappedTable, unlogged []string, reason string) error {
	cause := fmt.Sprintf("MariaDB has not logged its generated columns (%s), and they can't be fetched, since %s",
		strings.Join(unlogged, ", "), reason)
	if s.replicas != nil {
		return errors.New(cause)
	}

	s.status.ShowWrongRows(conditions.GeneratedNotFetched, schema.ToCDC(table.id), relational.Resync, cause)
	return nil
}
