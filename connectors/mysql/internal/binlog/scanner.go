package binlog

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
	"golang.org/x/text/unicode/norm"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// Scanner collects events into transactions.
type Scanner struct {
	reader *Reader
	parser *QueryParser

	transaction Transaction
	isOpen      bool // transaction has begun and not ended
	reached     Position
}

// Step is how far a call of Scanner.Next has come. All its fields may be zero.
type Step struct {
	// Transaction has ended. It is valid until the next call.
	Transaction *Transaction

	// Resume is a position between transactions, and Fingerprint belongs to the event before it.
	Resume      Position
	Fingerprint Fingerprint

	// EarlierGTIDs are those of all files before the one that has just begun. Only MySQL sets them.
	EarlierGTIDs mysql.GTIDSet

	// Domains are those of the GTIDs in all earlier files. They are nil, except at the start of a file of MariaDB.
	Domains []uint32

	// FileAfterGap has just begun, although the server has not sent the file before it.
	FileAfterGap string

	// IsHeartbeat means that the server has had nothing to send for a while.
	IsHeartbeat bool
}

// NewScanner returns a scanner. The reader must begin between two transactions.
func NewScanner(r *Reader, parser *QueryParser) *Scanner {
	return &Scanner{reader: r, parser: parser}
}

// HasReached reports whether all transactions before a position were returned, or skipped by the server.
func (s *Scanner) HasReached(p Position) bool {
	return !s.reader.order.IsBefore(s.reached, p)
}

// Next reads up to the end of a transaction, or one event that belongs to none. It also returns now and then during a
// long transaction, so that the caller can do other work.
func (s *Scanner) Next() (Step, error) {
	const maxEvents = 256

	for range maxEvents {
		e, err := s.reader.Next()
		if err != nil {
			return Step{}, err
		}
		if e.isArtificial || e.isAboutFiles() {
			return s.stepOver(e)
		}

		hasEnded, err := s.collect(e)
		if err != nil {
			return Step{}, fmt.Errorf("reading the event at %s: %w", Position{s.reader.position.File, e.Start}, err)
		}
		if hasEnded {
			s.isOpen, s.reached, s.transaction.End = false, s.reader.position, s.reader.position
			return Step{Transaction: &s.transaction, Resume: s.reached, Fingerprint: s.reader.fingerprint}, nil
		}
	}
	return Step{}, nil
}

func (e *Event) isAboutFiles() bool {
	switch e.Type {
	case replication.FORMAT_DESCRIPTION_EVENT, replication.ROTATE_EVENT, replication.STOP_EVENT,
		replication.PREVIOUS_GTIDS_EVENT, replication.MARIADB_GTID_LIST_EVENT,
		replication.MARIADB_BINLOG_CHECKPOINT_EVENT, replication.MARIADB_START_ENCRYPTION_EVENT:
		return true
	}
	return false
}

// stepOver handles an event that belongs to no transaction.
func (s *Scanner) stepOver(e *Event) (step Step, err error) {
	if e.Type == replication.ROTATE_EVENT {
		s.isOpen = false // a transaction that is open at the end of a file was cut off by a crash, and never committed
	}
	if s.isOpen {
		return Step{}, nil
	}
	s.reached = s.reader.position

	switch e.Type {
	case replication.ROTATE_EVENT:
		if s.reader.isAfterGap {
			step.FileAfterGap = s.reached.File
		}
	case replication.HEARTBEAT_EVENT:
		step.IsHeartbeat = true
	case replication.PREVIOUS_GTIDS_EVENT:
		step.EarlierGTIDs, err = decodeGTIDSet(e.Body)
		step.Resume, step.Fingerprint = s.reached, s.reader.fingerprint
	case replication.MARIADB_GTID_LIST_EVENT:
		if !e.isArtificial {
			step.Domains, err = decodeDomains(e.Body)
			step.Resume, step.Fingerprint = s.reached, s.reader.fingerprint
		}
	case replication.MARIADB_BINLOG_CHECKPOINT_EVENT:
		step.Resume, step.Fingerprint = s.reached, s.reader.fingerprint
	}
	return step, err
}

// collect adds an event to the open transaction, or begins one with it.
func (s *Scanner) collect(e *Event) (hasEnded bool, err error) {
	t := &s.transaction
	isFirst := e.isMySQLGTID() || e.Type == replication.MARIADB_GTID_EVENT
	if isFirst && s.isOpen {
		return false, fmt.Errorf("the transaction at %s has no end", t.Start)
	}
	if !s.isOpen {
		s.begin(e)
	}
	if e.isMySQLGTID() {
		return false, t.readMySQLGTID(e)
	}

	t.add(e)
	t.IsCompressed = t.IsCompressed || s.reader.payload.hasMore()
	switch {
	case e.Type == replication.MARIADB_GTID_EVENT:
		return false, t.readMariaDBGTID(e)
	case e.Type == replication.XID_EVENT:
		return true, nil
	case e.Type == replication.INCIDENT_EVENT:
		return !t.hasBegin, nil
	case e.Type == replication.XA_PREPARE_LOG_EVENT:
		if isOnePhase := len(e.Body) > 0 && e.Body[0] != 0; !isOnePhase {
			t.Outcome = XAPrepared
		}
		return true, nil
	case e.IsQuery():
		query, err := s.parser.Parse(e)
		return err == nil && t.collectQuery(query, s.parser.Dialect), err
	case !e.isKnown():
		return false, fmt.Errorf("events of type %d are not known; the server may be newer than this connector", e.Type)
	}
	return false, nil
}

func (s *Scanner) begin(e *Event) {
	t := &s.transaction
	clear(t.events)

	s.isOpen = true
	*t = Transaction{
		Start:    Position{s.reader.position.File, e.Start},
		ServerID: e.ServerID,
		Seconds:  e.Seconds,
		events:   t.events[:0],
		bodies:   t.bodies[:0],
	}
}

// isKnown reports whether the event is understood or may be ignored.
func (e *Event) isKnown() bool {
	return e.Type <= replication.GTID_TAGGED_LOG_EVENT || e.HasRows() || e.IsAnnotation() ||
		e.flags&replication.LOG_EVENT_IGNORABLE_F != 0
}

// collectQuery notes what a statement means for the transaction, and reports whether it ends it.
func (t *Transaction) collectQuery(q Query, dialect schema.Dialect) (hasEnded bool) {
	switch q.Kind {
	case schema.Begin, schema.XAStart:
		t.hasBegin, t.Thread, t.Charset = true, q.Thread, q.Charset
	case schema.Definition:
		t.Definitions = append(t.Definitions, q)
	case schema.Commit:
		return true
	case schema.Rollback:
		t.rollBackTo(0)
		return true

	case schema.Savepoint:
		if t.savepoints == nil {
			t.savepoints = map[string]int{}
		}
		t.savepoints[savepointKey(q.Savepoint, dialect)] = t.count
	case schema.RollbackToSavepoint:
		t.rollBackTo(t.savepoints[savepointKey(q.Savepoint, dialect)]) // one before the first change is not logged

	case schema.XAEnd:
		t.XID = q.XID
	case schema.XACommit:
		if t.XID == "" { // otherwise the rows are in this very transaction
			t.Outcome, t.XID = XACommitted, q.XID
		}
		return true
	case schema.XARollback:
		t.Outcome, t.XID = XARolledBack, q.XID
		return true
	}
	return !t.hasBegin
}

// savepointKey returns the same for names that the server takes as equal. It ignores case, and except in newer
// versions of MariaDB also the accents of most European letters.
func savepointKey(name string, dialect schema.Dialect) string {
	if dialect.TellsAccentsInNames() {
		return strings.ToUpper(name)
	}

	return strings.Map(func(r rune) rune {
		switch r = unicode.ToUpper(r); {
		case r == 'ß':
			return 'S'
		case r != 'Й' && unicode.In(r, unicode.Latin, unicode.Greek, unicode.Cyrillic): // Й is a letter of its own
			return []rune(norm.NFD.String(string(r)))[0]
		}
		return r
	}, strings.TrimRight(name, " "))
}
