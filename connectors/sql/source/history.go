package source

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// look is what a reader has seen of its table at one time.
type look struct {
	from           position // of the reader
	oldest, newest position // of the rows; not set if there were none

	// These are the results of identityQuery.
	tableID, fileID int64
	lastGivenID     sql.NullInt64
}

// checkHistory warns if the table has got rows that lie before the position. That the newest rows are gone proves
// nothing: they may have been deleted.
func (r *reader) checkHistory(ctx context.Context, s *session) (err error) {
	now := &look{from: r.at}
	if err := r.identify(ctx, s, now); err != nil {
		return fmt.Errorf("looking whether the table was recreated: %w", err)
	}
	if !r.at.isSet(r.cfg) || r.isAtInitial {
		r.tableID = now.tableID
		return nil
	}

	if now.oldest, err = r.plan.queryPosition(ctx, s, r.plan.extremeStatement("MIN")); err != nil {
		return err
	}
	if now.newest, err = r.plan.queryPosition(ctx, s, r.plan.extremeStatement("MAX")); err != nil {
		return err
	}
	last := r.lastLook
	r.lastLook = now
	if !now.oldest.isSet(r.cfg) || !now.newest.isSet(r.cfg) { // an empty table is looked at again
		return nil
	}

	isAnother := r.tableID != 0 && now.tableID != 0 && now.tableID != r.tableID
	switch {
	case isAnother && !r.at.isBefore(now.oldest):
		r.warnOfUnreadRows("was recreated, and has rows that lie before")
	case now.hasCounterGoneBack(), last != nil && now.hasRowsBehind(last, r.cfg):
		r.warnOfUnreadRows("has new rows that lie before")
	case last != nil && now.mayBeRefilled(last):
		r.warnOfUnreadRows("was truncated or rewritten. If it was filled again, its new rows lie before")
	}

	if now.tableID != r.tableID {
		r.tableID = now.tableID
		r.out.batch.Position(r.partition, r.at.offset(r.tableID))
	}
	return nil
}

// hasCounterGoneBack reports whether the database gives out ids again that the reader has passed.
func (l *look) hasCounterGoneBack() bool {
	return l.lastGivenID.Valid && l.newest.id <= l.lastGivenID.Int64 && l.lastGivenID.Int64 < l.from.id
}

// hasRowsBehind reports whether the oldest or the newest row has appeared behind the reader since the last look.
func (l *look) hasRowsBehind(last *look, cfg Config) bool {
	wasEmpty := !last.newest.isSet(cfg)
	hasNewLast := (wasEmpty || last.newest.isBefore(l.newest)) && l.newest.isBefore(l.from) && last.from == l.from
	hasNewFirst := (wasEmpty || l.oldest.isBefore(last.oldest)) && l.oldest.isBefore(last.from)
	return hasNewLast || hasNewFirst
}

// mayBeRefilled reports whether the table has both got a new file and lost its newest rows since the last look. A
// delete followed by VACUUM FULL looks the same.
func (l *look) mayBeRefilled(last *look) bool {
	hasOtherEnd := l.newest.isBefore(last.newest) || last.from != l.from
	return l.fileID != last.fileID && l.newest.isBefore(l.from) && hasOtherEnd
}

// identify adds the result of identityQuery to a look. Only the ids that are read by count.
func (r *reader) identify(ctx context.Context, s *session, l *look) error {
	var column string
	if r.cfg.Mode == "incrementing" && r.plan.idColumn.IsAutoIncrement {
		column = r.plan.idColumn.Name
	}
	query, args := identityQuery(s.db.Dialect, r.name, column)
	if query == "" {
		return nil
	}

	var tableID, fileID sql.NullInt64
	err := s.conn.QueryRowContext(ctx, query, args...).Scan(&tableID, &fileID, &l.lastGivenID)
	l.tableID, l.fileID = tableID.Int64, fileID.Int64

	// SQLite creates sqlite_sequence with the first table that has AUTOINCREMENT.
	hasNoCounters := s.db.Dialect == sqldb.SQLite && sqldb.Classify(err) == sqldb.Missing
	if hasNoCounters || errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	return err
}

// isBefore compares two positions by the first key.
func (p position) isBefore(other position) bool {
	if p.hasTime && other.hasTime {
		return p.wall.Before(other.wall)
	}
	return p.id < other.id
}

func (r *reader) warnOfUnreadRows(what string) {
	r.showLoss(codeRowsBeforeOffset, "", fmt.Sprintf("%s %s its offset (%s), so they are not read. To read all its rows, set the offset "+
		"of the partition %s to null with penstock connector offsets set -f", r, what, r.at, r.partition))
}
