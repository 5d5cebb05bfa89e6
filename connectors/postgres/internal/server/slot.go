package server

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
)

// Slot is the state of a replication slot.
type Slot struct {
	Plugin, Database string // empty for a physical slot

	Confirmed pgoutput.LSN // the transactions before it are never sent again; zero while the slot is being created
	Restart   pgoutput.LSN // the server keeps its log from here
	LogEnd    pgoutput.LSN

	IsLost     bool
	LostReason string // as the server names it, such as wal_removed; empty before PostgreSQL 17
	HasLimit   bool   // max_slot_wal_keep_size is set
	SafeBytes  int64  // of log that may be written before the slot is in danger

	HolderPID         int64 // 0 if nobody uses the slot
	HolderApplication string

	IsTemporary, IsTwoPhase, IsFailover, IsSynced bool

	CatalogXmin, CatalogXminAge int64
	SpilledBytes                int64
}

// RetainedBytes returns how much log the server keeps for the slot.
func (s *Slot) RetainedBytes() int64 {
	if s.Restart == 0 || s.Restart > s.LogEnd {
		return 0
	}
	return int64(s.LogEnd - s.Restart)
}

// logEndSQL is the position up to which a slot can be read.
const logEndSQL = "CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END"

const slotQuery = `
SELECT s.plugin, s.database, s.confirmed_flush_lsn, s.restart_lsn, ` + logEndSQL + `,
	s.wal_status = 'lost' OR j ->> 'conflicting' = 'true' OR j ->> 'invalidation_reason' IS NOT NULL, j ->> 'invalidation_reason',
	s.safe_wal_size IS NOT NULL, s.safe_wal_size, s.active_pid, (SELECT application_name FROM pg_stat_activity WHERE pid = s.active_pid),
	s.temporary, j ->> 'two_phase', j ->> 'failover', j ->> 'synced', s.catalog_xmin, age(s.catalog_xmin), %s
FROM pg_replication_slots s, to_jsonb(s) j WHERE s.slot_name = %s`

// Slot returns the slot with a name, or nil if there is none.
func (c *Conn) Slot(name string) (*Slot, error) {
	spilled := "0"
	if c.Version >= 14 {
		spilled = "(SELECT spill_bytes FROM pg_stat_replication_slots WHERE slot_name = s.slot_name)"
	}
	rows, err := c.Query(fmt.Sprintf(slotQuery, spilled, QuoteText(name)))
	if err != nil {
		return nil, fmt.Errorf("reading the state of slot %s: %w", name, err)
	}
	if len(rows) == 0 {
		return nil, nil
	}

	f := fields(rows[0])
	return &Slot{
		Plugin:            f.text(),
		Database:          f.text(),
		Confirmed:         f.lsn(),
		Restart:           f.lsn(),
		LogEnd:            f.lsn(),
		IsLost:            f.flag(),
		LostReason:        f.text(),
		HasLimit:          f.flag(),
		SafeBytes:         f.number(),
		HolderPID:         f.number(),
		HolderApplication: f.text(),
		IsTemporary:       f.flag(),
		IsTwoPhase:        f.flag(),
		IsFailover:        f.flag(),
		IsSynced:          f.flag(),
		CatalogXmin:       f.number(),
		CatalogXminAge:    f.number(),
		SpilledBytes:      f.number(),
	}, nil
}

// DropSlotSQL returns the statement that drops a slot.
func DropSlotSQL(name string) string {
	return "SELECT pg_drop_replication_slot(" + QuoteText(name) + ")"
}

// DropSlot drops a slot, if it exists.
func (c *Conn) DropSlot(name string) error {
	if _, err := c.Query(DropSlotSQL(name)); err != nil && Code(err) != CodeUndefinedObject {
		return fmt.Errorf("dropping slot %s: %w", name, err)
	}
	return nil
}

// PossibleReaders returns the other slots of the database that may be read with a publication. Only a slot that is in
// use shows with which ones it is.
func (c *Conn) PossibleReaders(publication, ownSlot string) (string, error) {
	return c.Value(fmt.Sprintf(`SELECT string_agg(slot_name, ', ')
		FROM pg_replication_slots s LEFT JOIN pg_stat_activity a ON a.pid = s.active_pid
		WHERE s.database = current_database() AND s.plugin = 'pgoutput' AND NOT s.temporary AND s.slot_name <> %s
			AND (a.query LIKE 'START_REPLICATION%%)' AND strpos(lower(a.query), lower(%s)) = 0) IS NOT TRUE`,
		QuoteText(ownSlot), QuoteText(publication)))
}

// LogEnd returns the position up to which a slot can be read now.
func (c *Conn) LogEnd() (pgoutput.LSN, error) {
	text, err := c.Value("SELECT " + logEndSQL)
	return pgoutput.ParseLSN(text), err
}

// IsRefusalOfWALFunction reports whether an error of [Conn.LogEnd] says that the server does not tell its position, as
// Aurora without logical replication does.
func IsRefusalOfWALFunction(err error) bool {
	return Code(err) != "" && !IsTransient(err)
}

// ReachableEnd is like LogEnd for a stream at a position, which is going to wait for the result.
//
// The server flushes full pages of WAL by itself, so what is on disk may end within a record. No stream gets there
// until the rest is flushed, which takes a quiet server up to 15 seconds. An empty commit has it flushed soon.
func (c *Conn) ReachableEnd(streamed pgoutput.LSN) (pgoutput.LSN, error) {
	const pageBytes, idle = 8192, 'I'
	end, err := c.LogEnd()
	mayBeStuck := end%pageBytes == 0 && streamed < end // it can reach the end of a switched segment
	if err != nil || !mayBeStuck || c.IsStandby || c.pg.TxStatus() != idle {
		return end, err
	}

	if _, err = c.Value("SELECT pg_current_xact_id()"); Code(err) != "" && !IsTransient(err) {
		return end, nil // the wait is only longer
	}
	return end, err
}

// UnflushedEnd returns where the log ends with what is not on disk yet, and within what time a commit in that part will be.
func (c *Conn) UnflushedEnd() (pgoutput.LSN, time.Duration, error) {
	row, err := firstRow(c.Query(`SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_insert_lsn() END,
		(SELECT setting FROM pg_settings WHERE name = 'wal_writer_delay')`))
	if err != nil {
		return 0, 0, err
	}

	const rounds = 3 // of the writer, by the server's manual
	return row.lsn(), rounds * time.Duration(row.number()) * time.Millisecond, nil
}

// Settings returns the settings of the server by their names, in their base units. The server lists all of them even
// for a query that asks for one.
func (c *Conn) Settings() (map[string]string, error) {
	rows, err := c.Query("SELECT name, setting FROM pg_settings")

	settings := map[string]string{}
	for _, row := range rows {
		f := fields(row)
		name := f.text()
		settings[name] = f.text()
	}
	return settings, err
}

// The text of a query is left out, since it may contain secrets. The details of other users' sessions may be hidden.
const oldestTransactionsQuery = `
SELECT what, seconds FROM (
	SELECT format('process %s of user %s in database %s', pid, usename, datname), extract(epoch FROM now() - xact_start)::int8,
		age(backend_xid) FROM pg_stat_activity WHERE backend_xid IS NOT NULL
	UNION ALL
	SELECT format('the prepared transaction %L in database %s', gid, database), extract(epoch FROM now() - prepared)::int8,
		age(transaction) FROM pg_prepared_xacts
) t(what, seconds, age) ORDER BY age DESC LIMIT 3`

// OldestTransactions describes the oldest transactions that have written something, and returns for how many seconds
// the first has been open. The text is empty if there are none.
func (c *Conn) OldestTransactions() (text string, seconds int64, err error) {
	rows, err := c.Query(oldestTransactionsQuery)

	var texts []string
	for _, row := range rows {
		f := fields(row)
		what, age := f.text(), f.number()
		if age > 0 {
			what += ", open for " + strconv.FormatInt(age, 10) + " s"
		}
		texts, seconds = append(texts, what), max(seconds, age)
	}
	return strings.Join(texts, "; "), seconds, err
}
