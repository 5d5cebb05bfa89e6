package offsets

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// The WAL has no DDL, and a table may get no change after it. So the offset has a few bytes for each table that say what its
// older rows looked like at the last survey. They also show what has happened while the connector was stopped.

// Contents has the stamps of the streamed tables and of their partitions.
type Contents struct {
	// Stamps has for each table, in the order of their OIDs, a varint of the distance to the OID before, and a stamp.
	Stamps []byte `json:"stamps,omitempty"`

	LastLabel uint32 `json:"last_label,omitempty"` // the highest OID of any enum's label
}

// maxStoredStampBytes is enough for about 20,000 tables. The stamps of more are only kept in memory.
const maxStoredStampBytes = 256 << 10

// MarshalJSON leaves out stamps that would make the offset too large for its topic.
func (c Contents) MarshalJSON() ([]byte, error) {
	type plain Contents
	if len(c.Stamps) > maxStoredStampBytes {
		c = Contents{}
	}
	return json.Marshal(plain(c))
}

// stamp sums up a [server.Storage]. It is stored in this order, big-endian.
type stamp struct {
	LastColumn uint16
	Columns    uint32 // a checksum of the names and types of the columns up to that one
	Writers    uint16 // a checksum of the transactions that have last altered them
	File       uint16 // its lower bytes
}

// stampOf returns the stamp for the columns and the labels of enums that are not newer than the given ones.
func stampOf(s *server.Storage, labels server.Labels, lastColumn int64, lastLabel uint32) stamp {
	columns, writers := crc32.NewIEEE(), crc32.NewIEEE()
	for _, number := range slices.Sorted(maps.Keys(s.Columns)) {
		if number > lastColumn {
			break
		}

		column := s.Columns[number]
		if column.Type == pgtype.VarcharOID { // a change between the two keeps all values
			column.Type = pgtype.TextOID
		}
		known := maps.Clone(labels[column.Enum])
		maps.DeleteFunc(known, func(oid uint32, _ string) bool { return oid > lastLabel })

		fmt.Fprintf(columns, "%d %q %d %s %v;", number, column.Name, column.Type, column.Composites, known)
		fmt.Fprintf(writers, "%d;", column.Writer)
	}
	return stamp{LastColumn: uint16(lastColumn), Columns: columns.Sum32(), Writers: uint16(writers.Sum32()), File: uint16(s.File)}
}

// NewContents returns the contents of some tables, which are given by their OIDs.
func NewContents(tables map[uint32]*server.Storage, labels server.Labels) (c Contents) {
	for _, ofEnum := range labels {
		for oid := range ofEnum {
			c.LastLabel = max(c.LastLabel, oid)
		}
	}

	var last uint32
	for _, oid := range slices.Sorted(maps.Keys(tables)) {
		s := tables[oid]
		c.Stamps, last = binary.AppendUvarint(c.Stamps, uint64(oid-last)), oid
		c.Stamps, _ = binary.Append(c.Stamps, binary.BigEndian, stampOf(s, labels, s.LastColumn, c.LastLabel)) // its size is fixed
	}
	return c
}

// Rewritten returns the OIDs of those tables whose older rows may have other values or columns by now.
func (c Contents) Rewritten(tables map[uint32]*server.Storage, labels server.Labels) map[uint32]bool {
	rewritten := map[uint32]bool{}
	var oid uint32
	for rest := c.Stamps; ; {
		distance, size := binary.Uvarint(rest)
		if size <= 0 {
			return rewritten
		}
		var before stamp
		stampSize, err := binary.Decode(rest[size:], binary.BigEndian, &before)
		if err != nil {
			return rewritten
		}
		oid, rest = oid+uint32(distance), rest[size+stampSize:]

		if s := tables[oid]; s != nil && isRewritten(before, stampOf(s, labels, int64(before.LastColumn), c.LastLabel), s) {
			rewritten[oid] = true
		}
	}
}

// isRewritten compares two stamps for the same columns. A new file alone comes from TRUNCATE, VACUUM FULL or CLUSTER, and a new
// writer alone from a statement such as SET DEFAULT. Only both together can come from ALTER COLUMN … USING.
func isRewritten(before, now stamp, s *server.Storage) bool {
	hasNewFile := now.File != before.File
	for number, column := range s.Columns {
		if number > int64(before.LastColumn) && (column.HasMissing || hasNewFile) {
			return true
		}
	}
	return now.Columns != before.Columns || hasNewFile && now.Writers != before.Writers
}
