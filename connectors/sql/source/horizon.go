package source

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

const (
	// innoDBMargin is how long a statement may take until InnoDB lists its transaction.
	innoDBMargin = time.Second

	// innoDBInterval is how seldom a task asks for that list. Other transactions wait while it is made.
	innoDBInterval = time.Second

	// maxStartError is by how much two answers about the start of one transaction may differ. MySQL only tells its age.
	maxStartError = 3 * time.Second

	// longWait is how long a transaction must have been open until the status names it.
	longWait = time.Minute

	// maxCountedIDs limits the rows that are counted to find out that no id is missing.
	maxCountedIDs = 1_000_000
)

// horizon says up to which time the database's transactions have ended.
type horizon struct {
	askedAt time.Time // by the task's clock
	now     time.Time // by the database's clock
	settled time.Time // all known transactions that began before this time have ended
	session string    // that has the oldest transaction
	err     error     // errIncompleteList, if that was the last answer

	untracked map[string]untrackedTransaction // by session

	// These are for InnoDB. A start that is not known is zero.
	starts          map[string]time.Time // of the writers, by their ids
	othersFrom      time.Time            // no other transaction has written before this time
	hasUnknownStart bool                 // a writer may be older than settled
}

// untrackedTransaction is what a session of PostgreSQL with track_activities=off had open when the task last asked.
type untrackedTransaction struct {
	id        string // empty if there was none
	notBefore time.Time
}

// refresh asks the database again.
func (h *horizon) refresh(ctx context.Context, s *session, cfg Config) error {
	d := s.db.Dialect
	if d.IsMySQL() && cfg.WaitsForOldest && time.Since(h.askedAt) < innoDBInterval {
		return h.err
	}

	next := horizon{askedAt: time.Now()}
	row, err := s.queryRow(ctx, clockStatement(d))
	if err == nil {
		next.now, err = parseUTC(row[0])
	}
	if err != nil {
		return fmt.Errorf("reading the database's clock: %w", err)
	}

	next.settled = next.now
	if cfg.WaitsForOldest && oldestStatement(d) != "" && !s.db.IsOceanBase() {
		if err := next.findOldest(ctx, s, h); err != nil && !lacksProcessPrivilege(err) {
			err = fmt.Errorf("looking for open transactions: %w", err)
			if errors.Is(err, errIncompleteList) {
				h.askedAt, h.err = next.askedAt, err
			}
			return err
		}
	}

	// The status must not change while the task waits for one transaction.
	isSameWait := h.waitsFor() != "" && next.session == h.session && next.settled.Sub(h.settled).Abs() < maxStartError
	if isSameWait {
		next.settled = h.settled
	}
	*h = next
	return nil
}

func (h *horizon) findOldest(ctx context.Context, s *session, previous *horizon) error {
	row, err := s.queryRow(ctx, oldestStatement(s.db.Dialect))
	if err != nil {
		return err
	}

	if row != nil {
		start, err := parseUTC(row[0])
		if err != nil {
			return err
		}
		h.holdAt(start, row[1])
	}
	if s.db.Dialect == sqldb.PostgreSQL {
		return h.findUntracked(ctx, s, previous)
	}

	// InnoDB is asked second, so that a statement which ends meanwhile is seen at least once.
	writers, err := listInnoDBWriters(ctx, s)
	if err != nil {
		return err
	}
	h.holdAtWriters(writers, previous)
	return nil
}

// holdAtWriters notes the transactions of InnoDB. The age of a recovered one may be too low, so what the task has seen
// the last time counts, too. Only one that is there at the task's first look has no known start.
func (h *horizon) holdAtWriters(writers []innoDBWriter, previous *horizon) {
	h.starts, h.othersFrom = map[string]time.Time{}, h.settled
	for _, w := range writers {
		earliest, wasOpen := previous.starts[w.id]
		if !wasOpen {
			earliest = previous.othersFrom
		}

		start := h.now.Add(-w.maxAge)
		if w.isRecovered && earliest.Before(start) {
			start = earliest
		}

		h.starts[w.id] = start
		if start.IsZero() {
			h.hasUnknownStart = true
		} else {
			h.holdAt(start, w.session)
		}
	}
	h.settled = h.settled.Add(-innoDBMargin)
}

// findUntracked notes the transactions whose start PostgreSQL does not tell. Each began after its session did, and
// after the last time at which that session was seen without it.
func (h *horizon) findUntracked(ctx context.Context, s *session, previous *horizon) error {
	h.untracked = map[string]untrackedTransaction{}
	return s.query(ctx, untrackedStatement, nil, func(row [][]byte) error {
		sessionStart, err := parseUTC(string(row[0]))
		if err != nil {
			return err
		}

		session, open := string(row[1]), untrackedTransaction{id: string(row[2]), notBefore: sessionStart}
		if last, isKnown := previous.untracked[session]; isKnown && last.id == open.id {
			open = last
		} else if isKnown {
			open.notBefore = previous.now
		}

		h.untracked[session] = open
		if open.id != "" {
			h.holdAt(open.notBefore, session)
		}
		return nil
	})
}

// holdAt notes the start of an open transaction.
func (h *horizon) holdAt(start time.Time, session string) {
	if start.Before(h.settled) {
		h.settled, h.session = start, session
	}
}

func lacksProcessPrivilege(err error) bool {
	const errSpecificAccessDenied = 1227
	e, ok := errors.AsType[*mysql.MySQLError](err)
	return ok && e.Number == errSpecificAccessDenied
}

// parseUTC parses a time that a query has given in UTC.
func parseUTC(text string) (time.Time, error) {
	m, err := parseMoment([]byte(text))
	return m.wall, err
}

// waitsFor returns what the status says about a transaction that keeps rows from being read, or "".
func (h *horizon) waitsFor() string {
	if h.hasUnknownStart {
		return "the end of a prepared XA transaction whose age is not known; XA RECOVER lists it (timestamp.xmin.wait)"
	}
	if h.now.Sub(h.settled) < longWait {
		return ""
	}
	return fmt.Sprintf("the end of the transaction or statement of session %s; rows from %s on are read after it "+
		"(timestamp.xmin.wait)", h.session, h.settled.Format(time.RFC3339))
}

// timeBound returns the time of a column in a zone before which no more rows will appear. It is a whole second, since
// the column or its writer may have nothing finer.
func (h *horizon) timeBound(delay time.Duration, zone *time.Location) time.Time {
	at := h.now.Add(-delay)
	if h.settled.Before(at) {
		at = h.settled
	}
	wall := wallOf(at.Truncate(time.Second), zone)

	// Before the clocks go back, stop where they will begin again.
	if _, change := at.In(zone).ZoneBounds(); !change.IsZero() && wallOf(change, zone).Before(wall) {
		return wallOf(change, zone)
	}
	return wall
}

// seenID is the highest id at a time. Lower ids that were missing then belong to transactions that began earlier.
type seenID struct {
	position
	at time.Time // by the database's clock
}

// waitsForGaps reports whether missing ids are waited for. SQLite has one writer at a time, so it needs no wait.
func waitsForGaps(cfg Config, d sqldb.Dialect) bool {
	return cfg.GapWait > 0 || cfg.WaitsForOldest && oldestStatement(d) != ""
}

// idBound returns the id up to which no more rows will appear. isFound is false if nothing can be read. Then
// r.seenID is set if there are rows that have to wait.
func (r *reader) idBound(ctx context.Context, s *session) (bound position, isFound bool, err error) {
	var last position
	if r.seenID == nil {
		if last, err = r.plan.queryPosition(ctx, s, r.plan.lastIDStatement(r.at)); err != nil || !last.hasID {
			return bound, false, err
		}
	}
	seenAt := time.Now()
	if err := r.horizon.refresh(ctx, s, r.cfg); err != nil {
		return bound, false, err
	}
	if r.seenID == nil {
		r.seenID = &seenID{last, r.horizon.now.Add(max(seenAt.Sub(r.horizon.askedAt), 0))}
	}

	bound = r.seenID.position
	isSettled := !r.horizon.hasUnknownStart && !r.horizon.settled.Before(r.seenID.at)
	isFound = isSettled && r.horizon.now.Sub(r.seenID.at) >= r.cfg.GapWait
	if count := bound.id - r.at.id; !isFound && count > 0 && count <= maxCountedIDs {
		row, err := s.queryRow(ctx, r.plan.countStatement(r.at.id, bound.id))
		if err != nil {
			return bound, false, err
		}
		isFound = row[0] == strconv.FormatInt(count, 10)
	}

	if isFound {
		r.seenID = nil
	}
	return bound, isFound, nil
}
