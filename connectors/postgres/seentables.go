package postgres

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"slices"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// seenTables is what a task knew of the tables when it last looked. The zero value means that it never has.
type seenTables struct {
	// Streamed has the sorted marks of the tables, each as a varint of its distance to the one before.
	Streamed []byte `json:"streamed,omitempty"`
	Names    []byte `json:"names,omitempty"` // two bytes of a checksum for each

	// These are the highest OIDs of any table: when the task last looked, and when the connector first did.
	Newest      uint32 `json:"newest"`
	NewestFirst uint32 `json:"newest_first"`

	// NewestMember is the highest OID with which anything was added to the publications. A table with a higher one has
	// been out of its publication since, or has got another row filter or column list.
	NewestMember uint32 `json:"newest_member,omitempty"`

	// Filters is a checksum of the keys that choose the tables.
	Filters uint32 `json:"filters,omitempty"`

	// Former has the OIDs of tables of which rows were sent, and that are not streamed now.
	Former []uint32 `json:"former,omitempty"`
}

// otherPublication is the NewestMember after publication.name was changed. The members of the two can't be compared.
const otherPublication = math.MaxUint32

// tableMark is twice the OID of a table, plus one if only its inserts are published.
type tableMark uint64

func markOf(oid uint32, isInsertOnly bool) tableMark {
	if isInsertOnly {
		return 2*tableMark(oid) + 1
	}
	return 2 * tableMark(oid)
}

func markIn(p *server.Publication, t *server.Table) tableMark {
	return markOf(t.OID, !p.HasUpdates && !p.HasDeletes)
}

func (s seenTables) marks() (marks []tableMark) {
	var mark tableMark
	for rest := s.Streamed; ; {
		distance, size := binary.Uvarint(rest)
		if size <= 0 {
			return marks
		}
		mark += tableMark(distance)
		marks, rest = append(marks, mark), rest[size:]
	}
}

// hasLooked reports whether the task has ever surveyed the tables.
func (s seenTables) hasLooked() bool {
	return s.Newest != 0
}

// names returns the checksum of each table's name.
func (s seenTables) names() map[tableMark]uint16 {
	names := map[tableMark]uint16{}
	for i, mark := range s.marks() {
		if 2*i+2 <= len(s.Names) {
			names[mark] = binary.BigEndian.Uint16(s.Names[2*i:])
		}
	}
	return names
}

func (s *seenTables) setNames(names map[tableMark]uint16) {
	s.Streamed, s.Names = nil, nil // copies of the offset share the old memory

	var last tableMark
	for _, mark := range slices.Sorted(maps.Keys(names)) {
		s.Streamed, last = binary.AppendUvarint(s.Streamed, uint64(mark-last)), mark
		s.Names = binary.BigEndian.AppendUint16(s.Names, names[mark])
	}
}

func checksumOf(id cdc.TableID) uint16 {
	return uint16(crc32.ChecksumIEEE([]byte(id.String())))
}

func hasMark(marks []tableMark, mark tableMark) bool {
	_, isFound := slices.BinarySearch(marks, mark)
	return isFound
}

// has reports whether the changes of a table are streamed.
func (s seenTables) has(oid uint32) bool {
	marks := s.marks()
	return hasMark(marks, markOf(oid, false)) || hasMark(marks, markOf(oid, true))
}

// addFormer notes that rows of a table were sent, although its changes are not. Only the last ones are kept.
func (s *seenTables) addFormer(oid uint32) {
	const maxFormer = 1000
	if !slices.Contains(s.Former, oid) {
		all := append(slices.Clone(s.Former), oid) // copies of the offset share the old memory
		s.Former = all[max(len(all)-maxFormer, 0):]
	}
}

// removeFormer removes a table from Former, and reports whether it was there.
func (s *seenTables) removeFormer(oid uint32) bool {
	i := slices.Index(s.Former, oid)
	if i >= 0 {
		s.Former = slices.Concat(s.Former[:i], s.Former[i+1:])
	}
	return i >= 0
}

// filterChecksum returns a value for seenTables.Filters.
func (s *settings) filterChecksum() uint32 {
	return crc32.ChecksumIEEE(fmt.Appendf(nil, "%q", []string{s.SchemaInclude, s.SchemaExclude, s.TableInclude, s.TableExclude}))
}

// forget makes a table count as one that has earlier rows, and whose changes were not streamed.
func (s *seenTables) forget(oid uint32) {
	names := s.names()
	delete(names, markOf(oid, false))
	delete(names, markOf(oid, true))
	s.setNames(names)
	s.Newest = max(s.Newest, oid)
}
