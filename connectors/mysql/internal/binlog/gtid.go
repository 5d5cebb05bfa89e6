package binlog

import (
	"strconv"
	"uuid"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// GTID identifies a transaction on all servers that replicate it. The zero value means that it has none.
type GTID struct {
	number uint64

	uuid [16]byte // MySQL; go-mysql has its own type for it
	tag  mysql.Tag

	isMariaDB      bool
	domain, server uint32
}

// IsZero reports whether the transaction has no GTID.
func (g GTID) IsZero() bool {
	return g.number == 0
}

// Source returns where the transaction comes from: MySQL's UUID, or MariaDB's domain-server.
func (g GTID) Source() string {
	if g.isMariaDB {
		return strconv.FormatUint(uint64(g.domain), 10) + "-" + strconv.FormatUint(uint64(g.server), 10)
	}
	return uuid.UUID(g.uuid).String()
}

// String returns the GTID as the server writes it, or "" for the zero value.
func (g GTID) String() string {
	number := strconv.FormatUint(g.number, 10)
	switch {
	case g.IsZero():
		return ""
	case g.isMariaDB:
		return g.Source() + "-" + number
	case g.tag != mysql.Tag{}:
		return g.Source() + ":" + g.tag.String() + ":" + number
	}
	return g.Source() + ":" + number
}

// AddTo adds the GTID to a set, unless that is nil.
func (g GTID) AddTo(set mysql.GTIDSet) {
	switch set := set.(type) {
	case *mysql.MariadbGTIDSet:
		set.Sets[g.domain] = &mysql.MariadbGTID{DomainID: g.domain, ServerID: g.server, SequenceNumber: g.number}

	case *mysql.MysqlGTIDSet:
		intervals := (*set)[g.uuid][g.tag]
		if last := len(intervals) - 1; last >= 0 && intervals[last].Stop == int64(g.number) {
			intervals[last].Stop++ // the usual case, without sorting
			return
		}
		set.AddGTIDWithTag(g.uuid, g.tag, int64(g.number))
	}
}

// IsIn reports whether a set of MySQL contains the GTID. It is false for MariaDB, whose numbers may be out of order.
func (g GTID) IsIn(set mysql.GTIDSet) bool {
	if set, ok := set.(*mysql.MysqlGTIDSet); ok {
		for _, interval := range (*set)[g.uuid][g.tag] {
			if interval.Start <= int64(g.number) && int64(g.number) < interval.Stop {
				return true
			}
		}
	}
	return false
}

// readMySQLGTID reads the event with which MySQL begins a transaction.
func (t *Transaction) readMySQLGTID(e *Event) (err error) {
	defer catchMalformed(&err)

	var event replication.GtidTaggedLogEvent
	if e.Type == replication.GTID_TAGGED_LOG_EVENT {
		err = event.Decode(e.Body)
	} else {
		err = event.GTIDEvent.Decode(e.Body)
	}
	if err != nil {
		return err
	}

	t.GTID = GTID{uuid: [16]byte(event.SID), tag: event.Tag, number: uint64(event.GNO)}
	t.CommitMicros = int64(event.OriginalCommitTimestamp)
	return nil
}

// readMariaDBGTID reads the event with which MariaDB begins a transaction. It also stands for BEGIN.
func (t *Transaction) readMariaDBGTID(e *Event) error {
	const (
		flagStandalone  = 1
		flagHasCommitID = 2
		flagsOfXA       = 64 | 128

		// With binlog_alter_two_phase an ALTER TABLE is logged when it starts, and again when it ends.
		extraStartAlter, extraRollbackAlter = 2, 8
	)

	c := cursor{data: e.Body}
	t.GTID = GTID{isMariaDB: true, server: e.ServerID}
	t.GTID.number = c.uint(8)
	t.GTID.domain = uint32(c.uint(4))

	flags := c.uint(1)
	t.hasBegin = flags&flagStandalone == 0
	if flags&flagHasCommitID != 0 {
		c.skip(8)
	}

	hasExtraFlags := flags&flagsOfXA == 0 && len(c.data) > 0
	if hasExtraFlags && c.uint(1)&(extraStartAlter|extraRollbackAlter) != 0 {
		t.Outcome = NoEffect
	}
	return c.err
}

// decodeGTIDSet reads the GTIDs of all earlier files, with which MySQL begins a file.
func decodeGTIDSet(body []byte) (_ mysql.GTIDSet, err error) {
	defer catchMalformed(&err)
	return mysql.DecodeMysqlGTIDSet(body)
}

// decodeDomains reads the domains in the list of GTIDs with which MariaDB begins a file. The result is not nil.
func decodeDomains(body []byte) ([]uint32, error) {
	const countMask = 1<<28 - 1 // the other bits are flags

	c := cursor{data: body}
	domains := []uint32{}
	for left := c.uint(4) & countMask; left > 0 && c.err == nil; left-- {
		domains = append(domains, uint32(c.uint(4)))
		c.skip(4 + 8) // the server and the number
	}
	return domains, c.err
}

// catchMalformed is deferred around the decoders of go-mysql, which panic if an event is too short.
func catchMalformed(err *error) {
	if recover() != nil {
		*err = ErrMalformed
	}
}
