package offsets

import (
	"encoding/binary"
	"hash/crc32"
	"maps"
	"math"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// StreamedTables is what a task knew of the tables when it last looked. The zero value means that it never has.
type StreamedTables struct {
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

	// These are the [server.Publication.Writer] of the main publication, and a checksum of its options.
	PublicationWriter  uint32 `json:"publication_writer,omitempty"`
	PublicationOptions uint32 `json:"publication_options,omitempty"`

	// Former has the OIDs of tables of which rows were sent, and that are not streamed now.
	Former []uint32 `json:"former,omitempty"`
}

// OtherPublication is the NewestMember after publication.name was changed. The members of the two can't be compared.
const OtherPublication = math.MaxUint32

// TableMark is twice the OID of a table, plus one if only its inserts are published.
type TableMark uint64

// MarkOf returns the mark of a table.
func MarkOf(oid uint32, isInsertOnly bool) TableMark {
	if isInsertOnly {
		return 2*TableMark(oid) + 1
	}
	return 2 * TableMark(oid)
}

// MarkIn returns the mark of a table in a publication.
func MarkIn(p *server.Publication, t *server.Table) TableMark {
	return MarkOf(t.OID, !p.HasUpdates && !p.HasDeletes)
}

// Marks returns the marks of the streamed tables, sorted.
func (s StreamedTables) Marks() (marks []TableMark) {
	var mark TableMark
	for rest := s.Streamed; ; {
		distance, size := binary.Uvarint(rest)
		if size <= 0 {
			return marks
		}
		mark += TableMark(distance)
		marks, rest = append(marks, mark), rest[size:]
	}
}

// HasLooked reports whether the task has ever surveyed the tables.
func (s StreamedTables) HasLooked() bool {
	return s.Newest != 0
}

// Checksums returns the checksum of each table's name.
func (s StreamedTables) Checksums() map[TableMark]uint16 {
	names := map[TableMark]uint16{}
	for i, mark := range s.Marks() {
		if 2*i+2 <= len(s.Names) {
			names[mark] = binary.BigEndian.Uint16(s.Names[2*i:])
		}
	}
	return names
}

// SetChecksums replaces the streamed tables. It is the reverse of Checksums.
func (s *StreamedTables) SetChecksums(names map[TableMark]uint16) {
	s.Streamed, s.Names = nil, nil // copies of the offset share the old memory

	var last TableMark
	for _, mark := range slices.Sorted(maps.Keys(names)) {
		s.Streamed, last = binary.AppendUvarint(s.Streamed, uint64(mark-last)), mark
		s.Names = binary.BigEndian.AppendUint16(s.Names, names[mark])
	}
}

// ChecksumOf returns the checksum of a table's name.
func ChecksumOf(id sourcedb.TableID) uint16 {
	return uint16(crc32.ChecksumIEEE([]byte(id.String())))
}

// HasMark reports whether sorted marks contain one.
func HasMark(marks []TableMark, mark TableMark) bool {
	_, isFound := slices.BinarySearch(marks, mark)
	return isFound
}

// Has reports whether the changes of a table are streamed.
func (s StreamedTables) Has(oid uint32) bool {
	marks := s.Marks()
	return HasMark(marks, MarkOf(oid, false)) || HasMark(marks, MarkOf(oid, true))
}

// AddFormer notes that rows of a table were sent, although its changes are not. Only the last ones are kept.
func (s *StreamedTables) AddFormer(oid uint32) {
	const maxFormer = 1000
	if !slices.Contains(s.Former, oid) {
		all := append(slices.Clone(s.Former), oid) // copies of the offset share the old memory
		s.Former = all[max(len(all)-maxFormer, 0):]
	}
}

// RemoveFormer removes a table from Former, and reports whether it was there.
func (s *StreamedTables) RemoveFormer(oid uint32) bool {
	i := slices.Index(s.Former, oid)
	if i >= 0 {
		s.Former = slices.Concat(s.Former[:i], s.Former[i+1:])
	}
	return i >= 0
}

// Forget makes a table count as one that has earlier rows, and whose changes were not streamed.
func (s *StreamedTables) Forget(oid uint32) {
	names := s.Checksums()
	delete(names, MarkOf(oid, false))
	delete(names, MarkOf(oid, true))
	s.SetChecksums(names)
	s.Newest = max(s.Newest, oid)
}
