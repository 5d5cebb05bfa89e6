package source

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// checkHistory warns if the table has got rows that lie before the position. That the newest rows are gone proves
// nothing: they may have been deleted.
func (r *reader) checkHistory(ctx context.Context, s *session) error {
	tableID, lastGivenID, err := r.identity(ctx, s)
	if err != nil {
		return fmt.Errorf("looking whether the table was created anew: %w", err)
	}
	if !r.at.isSet(r.cfg) || r.isAtInitial {
		r.tableID = tableID
		return nil
	}

	newest, err := r.plan.queryPosition(ctx, s, r.plan.extremeStatement("MAX"))
	if err != nil {
		return err
	}
	isBehind := newest.isSet(r.cfg) && newest.isBefore(r.at)
	hasGrown := r.hasLooked && (!r.newest.isSet(r.cfg) || r.newest.isBefore(newest))
	hasCounterGoneBack := lastGivenID.Valid && newest.id <= lastGivenID.Int64 && lastGivenID.Int64 < r.at.id
	if isBehind && (hasGrown && r.lookedFrom == r.at || hasCounterGoneBack) {
		r.warnOfUnreadRows("has new rows that lie before")
	}
	r.newest, r.lookedFrom, r.hasLooked = newest, r.at, true

	if r.tableID != 0 && tableID != 0 && tableID != r.tableID {
		oldest, err := r.plan.queryPosition(ctx, s, r.plan.extremeStatement("MIN"))
		if err != nil || !oldest.isSet(r.cfg) { // an empty table is looked at again
			return err
		}
		if !r.at.isBefore(oldest) {
			r.warnOfUnreadRows("was created anew, and has rows that lie before")
		}
	}
	if tableID != r.tableID {
		r.tableID = tableID
		r.out.batch.Position(r.partition, r.at.offset(tableID))
	}
	return nil
}

// identity returns the result of identityQuery. Only the ids that are read by count.
func (r *reader) identity(ctx context.Context, s *session) (tableID int64, lastGivenID sql.NullInt64, err error) {
	var column string
	if r.cfg.Mode == "incrementing" && r.plan.idColumn.IsAutoIncrement {
		column = r.plan.idColumn.Name
	}
	query, args := identityQuery(s.db.Dialect, r.name, column)
	if query == "" {
		return 0, lastGivenID, nil
	}

	var id sql.NullInt64
	if err = s.conn.QueryRowContext(ctx, query, args...).Scan(&id, &lastGivenID); errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return id.Int64, lastGivenID, err
}

// isBefore compares two positions by the first key.
func (p position) isBefore(other position) bool {
	if p.hasTime && other.hasTime {
		return p.wall.Before(other.wall)
	}
	return p.id < other.id
}

func (r *reader) warnOfUnreadRows(what string) {
	r.historyWarning = fmt.Sprintf("%s %s its offset (%s), so they are not read. To read all its rows, set the offset "+
		"of the partition %s to null with penstock connector offsets set -f", r, what, r.at, r.partition)
}
