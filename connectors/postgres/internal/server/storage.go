package server

import (
	"fmt"
	"hash/fnv"
	"slices"
)

// Storage is what the catalog says of how a table came to be. Two of them tell whether rows may have changed in between
// without the WAL saying so.
type Storage struct {
	File       uint32 // changes when the table is rewritten or truncated; 0 for a partitioned one
	Writer     uint32 // the transaction that has last changed its row in pg_class, as each new File does
	LastColumn int64  // the highest number that a column has had
	Indexes    string // the OIDs of its unique indexes

	// These are for a partition.
	Attachment string // changes when it is attached again
	IsNative   bool   // it was created as a partition, so that all its rows came through its table

	Columns map[int64]StoredColumn // by their numbers

	hash uint64 // 0 until Hash is called
}

// Hash returns a hash of all fields, which must not change afterwards.
func (s *Storage) Hash() uint64 {
	if s.hash == 0 {
		h := fnv.New64a()
		fmt.Fprint(h, *s)
		s.hash = h.Sum64()
	}
	return s.hash
}

// StoredColumn is a column of a [Storage].
type StoredColumn struct {
	Name       string
	Type       uint32
	Writer     uint32 // the transaction that has last changed its definition
	HasMissing bool   // it was added with a default, which older rows show without having it
	Enum       uint32 // its type, or that of its elements, if that is an enum
	Composites string // a hash of the composite and row types within its type, and of their enums; empty if there are none

	// Expression is the OID of a virtual column's expression, or 0. Unlike its text, that stays when a column is renamed, and it
	// shows a change that was undone.
	Expression uint32

	Missing MissingValue // zero unless it HasMissing, and the value is short
}

// MissingValue is the value that older rows show in a column that was added with a default.
type MissingValue struct {
	Type uint32
	Text string
}

// The row for ctid in pg_attribute is written with the table, and never again. Attaching a partition writes those of its
// other columns.
const storageQuery = `
SELECT c.oid, c.relfilenode, c.xmin, c.relnatts,
	(SELECT string_agg(indexrelid::text, ' ' ORDER BY indexrelid) FROM pg_index WHERE indrelid = c.oid AND indisunique AND indisvalid),
	(SELECT min(xmin::text) FROM pg_inherits WHERE inhrelid = c.oid),
	c.relispartition AND EXISTS (
		SELECT FROM pg_attribute a JOIN pg_attribute ctid_row ON ctid_row.attrelid = a.attrelid AND ctid_row.attnum = -1
		WHERE a.attrelid = c.oid AND a.attnum > 0 AND a.xmin = ctid_row.xmin AND a.cmin = ctid_row.cmin)
FROM pg_class c WHERE c.oid IN (%s)`

// An attribute that is added or dropped changes the text of each value, although no row is written.
const compositesQuery = `
WITH RECURSIVE parts(oid) AS (
	SELECT a.atttypid
	UNION
	SELECT part.oid FROM parts JOIN pg_type y USING (oid), LATERAL (
		SELECT greatest(y.typbasetype, y.typelem)
		UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = y.typrelid AND attnum > 0
		UNION ALL SELECT rngsubtype FROM pg_range WHERE rngtypid = y.oid) AS part (oid)
	WHERE part.oid >= 16384
)
SELECT hashtextextended(string_agg(concat_ws(' ', y.oid, f.attnum, f.attname, e.enumlabel), ',' ORDER BY y.oid, f.attnum, e.oid), 0)
FROM parts JOIN pg_type y USING (oid)
LEFT JOIN pg_attribute f ON f.attrelid = y.typrelid AND f.attnum > 0 AND NOT f.attisdropped
LEFT JOIN pg_enum e ON e.enumtypid = y.oid
HAVING bool_or(y.typtype = 'c')`

const storedColumnsQuery = `
SELECT a.attrelid, a.attnum, a.attname, a.atttypid, a.xmin, a.atthasmissing, CASE WHEN a.atttypid >= 16384 THEN (
	WITH RECURSIVE chain(oid) AS (SELECT a.atttypid UNION SELECT greatest(typbasetype, typelem) FROM chain JOIN pg_type USING (oid))
	SELECT min(oid::int8) FROM chain JOIN pg_type USING (oid) WHERE typtype = 'e') END,
	CASE WHEN a.atttypid >= 16384 THEN (` + compositesQuery + `) END, missing.type, missing.text,
	CASE WHEN a.attgenerated = 'v' THEN (SELECT oid FROM pg_attrdef WHERE adrelid = a.attrelid AND adnum = a.attnum) END
FROM pg_attribute a LEFT JOIN LATERAL (
	SELECT a.atttypid AS type, text FROM array_to_string(a.attmissingval, '') text WHERE a.atthasmissing AND octet_length(text) <= 1024
) missing ON true
WHERE a.attrelid IN (%s) AND a.attnum > 0 AND NOT a.attisdropped`

func (c *Conn) readStorage(oids []uint32) (map[uint32]*Storage, error) {
	storage := map[uint32]*Storage{}
	for some := range slices.Chunk(oids, 1000) {
		list := join(some, formatOID)
		tables, err := c.Query(fmt.Sprintf(storageQuery, list))
		if err != nil {
			return nil, fmt.Errorf("reading the storage of tables: %w", err)
		}
		for _, row := range tables {
			f := fields(row)
			table := f.oid()
			storage[table] = &Storage{
				File:       f.oid(),
				Writer:     f.xid(),
				LastColumn: f.number(),
				Indexes:    f.text(),
				Attachment: f.text(),
				IsNative:   f.flag(),
				Columns:    map[int64]StoredColumn{},
			}
		}

		columns, err := c.Query(fmt.Sprintf(storedColumnsQuery, list))
		if err != nil {
			return nil, fmt.Errorf("reading the storage of columns: %w", err)
		}
		for _, row := range columns {
			f := fields(row)
			if s, number := storage[f.oid()], f.number(); s != nil {
				s.Columns[number] = StoredColumn{
					Name: f.text(), Type: f.oid(), Writer: f.xid(), HasMissing: f.flag(), Enum: f.oid(), Composites: f.text(),
					Missing: MissingValue{Type: f.oid(), Text: f.text()}, Expression: f.oid(),
				}
			}
		}
	}
	return storage, nil
}

// Labels has the labels of all enums, by their types, and then by their own OIDs.
type Labels map[uint32]map[uint32]string

// Labels returns the labels of all enums.
func (c *Conn) Labels() (Labels, error) {
	rows, err := c.Query("SELECT enumtypid, oid, enumlabel FROM pg_enum")
	labels := Labels{}
	for _, row := range rows {
		f := fields(row)
		enum, label := f.oid(), f.oid()
		if labels[enum] == nil {
			labels[enum] = map[uint32]string{}
		}
		labels[enum][label] = f.text()
	}
	return labels, err
}
