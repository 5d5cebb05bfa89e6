package server

import (
	"fmt"
	"iter"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
)

// Survey lists the tables and the publications of a database.
type Survey struct {
	Tables       []*Table // in the order of their names
	Publications map[string]*Publication

	HasTimescaleDB bool // only set by [Conn.FoldHypertables]

	byOID map[uint32]*Table
	byID  map[sourcedb.TableID]*Table
}

// Table is a table that is not the server's own.
type Table struct {
	OID           uint32
	ID            sourcedb.TableID
	IsPartitioned bool
	IsUnlogged    bool
	Identity      byte   // see [pgoutput.IdentityDefault]
	IdentityIndex string // with [pgoutput.IdentityIndex]
	HasPrimaryKey bool   // that can be the replica identity
	HasKey        bool   // see [Definition.Key]
	IsOwned       bool   // by the user, or by a role of the user
	Rows, Bytes   int64  // estimates

	// Since version 18, the server refuses updates while a publication leaves out a generated column of the replica
	// identity. UnsentColumn is such a column. The table then counts as one without a replica identity.
	UnsentColumn string

	HasGeneratedKey bool // before version 18, the index of its replica identity, or else its primary key, has a generated column

	// These are only set by [Conn.FoldHypertables].
	IsHypertable, IsCompressed bool

	Query string // if it stands for the result of a query; it has no OID then

	Parent     *Table // if it is a partition
	Partitions []*Table

	// ForeignPartitions are partitions whose rows a query of the table returns, but of which the WAL has no changes. They are
	// neither among Partitions nor in the survey.
	ForeignPartitions []*Table

	// Detaching are former partitions whose DETACH CONCURRENTLY waits, or was cancelled. New queries of the table no longer
	// return their rows, so they count as tables of their own.
	Detaching []*Table

	hasOwnIdentity        bool
	isUnsentColumnVirtual bool
}

// Lineage yields the table, and then those that it is a partition of.
func (t *Table) Lineage() iter.Seq[*Table] {
	return func(yield func(*Table) bool) {
		for ; t != nil && yield(t); t = t.Parent {
		}
	}
}

// AllForeignPartitions returns the [Table.ForeignPartitions] of the table and of its partitions.
func (t *Table) AllForeignPartitions() (all []*Table) {
	for _, member := range t.WithPartitions() {
		all = append(all, member.ForeignPartitions...)
	}
	return all
}

// AllDetaching returns the [Table.Detaching] of the table and of its partitions.
func (t *Table) AllDetaching() (all []*Table) {
	for _, member := range t.WithPartitions() {
		all = append(all, member.Detaching...)
	}
	return all
}

// HasIdentity reports whether the server allows updates and deletes of the table while a publication has them.
func (t *Table) HasIdentity() bool {
	if !t.IsPartitioned || len(t.Partitions) == 0 {
		return t.hasOwnIdentity && t.UnsentColumn == ""
	}
	return !slices.ContainsFunc(t.Partitions, func(partition *Table) bool { return !partition.HasIdentity() })
}

// AssumeFullIdentity makes the table look as it would after REPLICA IDENTITY FULL.
func (t *Table) AssumeFullIdentity() {
	t.Identity, t.IdentityIndex, t.hasOwnIdentity = pgoutput.IdentityFull, "", true
}

// FirstLeaf returns the first of the table's lowest partitions that matches, or nil. A table without partitions is its own.
func (t *Table) FirstLeaf(matches func(*Table) bool) *Table {
	if len(t.Partitions) == 0 && matches(t) {
		return t
	}

	for _, partition := range t.Partitions {
		if leaf := partition.FirstLeaf(matches); leaf != nil {
			return leaf
		}
	}
	return nil
}

// MismatchedPartition returns a partition whose old rows are logged without the table's own replica identity, or nil.
func (t *Table) MismatchedPartition() *Table {
	return t.FirstLeaf(func(leaf *Table) bool {
		hasPrimaryKey := leaf.Identity == pgoutput.IdentityDefault && t.HasPrimaryKey && t.Identity != pgoutput.IdentityIndex
		hasIndex := leaf.Identity == pgoutput.IdentityIndex && t.Identity == pgoutput.IdentityIndex
		fits := t.hasOwnIdentity && (leaf.Identity == pgoutput.IdentityFull || hasPrimaryKey || hasIndex)
		return leaf != t && !fits
	})
}

// Publication is a set of tables whose changes a slot can send.
type Publication struct {
	OID            uint32
	Name           string
	Comment        string
	IsOwned        bool
	IsForAllTables bool
	IsViaRoot      bool // changes of partitions are sent under the name of the partitioned table
	HasGenerated   bool // it sends stored generated columns

	HasInserts, HasUpdates, HasDeletes, HasTruncates bool

	// Writer is the transaction that has last set its options, and Options has them all, with its OID. If only the former
	// changes, the publication may have been narrowed for a while.
	Writer  uint32
	Options string

	Members map[uint32]Member // the tables that were added by name
	schemas map[string]uint32 // the OIDs of their memberships
}

// Member says which parts of a table a publication has.
type Member struct {
	OID       uint32  // of the membership; a table that is removed and added again gets a higher one
	Columns   []int64 // their numbers; empty: all
	HasFilter bool
}

func (p *Publication) hasSchemaOf(t *Table) bool {
	return p.schemas[t.ID.Namespace] != 0
}

func (p *Publication) includes(t *Table) bool {
	_, isMember := p.Members[t.OID]
	return isMember || p.IsForAllTables || p.hasSchemaOf(t)
}

// Covers reports whether the publication has the changes of a table, under whatever name. It may be nil.
func (p *Publication) Covers(t *Table) bool {
	return p != nil && t != nil && !t.IsUnlogged && (p.includes(t) || !t.IsChunk() && p.Covers(t.Parent))
}

// Sends reports whether changes are sent under the name of a table. The publication may be nil.
func (p *Publication) Sends(t *Table) bool {
	if !p.Covers(t) {
		return false
	}
	if p.IsViaRoot {
		return !p.Covers(t.Parent)
	}
	return !t.IsPartitioned
}

// AddedAs returns the OID of the oldest membership through which the publication has a table, or zero if it needs none.
func (p *Publication) AddedAs(t *Table) uint32 {
	var oids []uint32
	for t := range t.Lineage() {
		if p.hasSchemaOf(t) {
			oids = append(oids, p.schemas[t.ID.Namespace])
		}
		member, isMember := p.Members[t.OID]
		if isFilterLifted := member.HasFilter && p.hasSchemaOf(t); isMember && !isFilterLifted {
			oids = append(oids, member.OID)
		}
		if t.IsChunk() {
			break
		}
	}

	if len(oids) == 0 {
		return 0
	}
	return slices.Min(oids)
}

// NewestMember returns the highest OID with which a table or a schema was added. The publication may be nil.
func (p *Publication) NewestMember() (newest uint32) {
	if p == nil {
		return 0
	}

	for _, member := range p.Members {
		newest = max(newest, member.OID)
	}
	for _, oid := range p.schemas {
		newest = max(newest, oid)
	}
	return newest
}

// Table returns the table with an OID, or nil.
func (s *Survey) Table(oid uint32) *Table {
	return s.byOID[oid]
}

// TableNamed returns the table with a name, or nil.
func (s *Survey) TableNamed(id sourcedb.TableID) *Table {
	return s.byID[id]
}

// isUsableKey is the condition for an index i that tells all rows apart.
const isUsableKey = `i.indisunique AND i.indisvalid AND i.indpred IS NULL AND i.indexprs IS NULL AND (i.indisprimary OR NOT EXISTS (
	SELECT FROM pg_attribute a
	WHERE a.attrelid = i.indrelid AND a.attnum = ANY ((i.indkey::int2[])[0:i.indnkeyatts - 1]) AND (NOT a.attnotnull OR EXISTS (
		SELECT FROM pg_constraint WHERE conrelid = a.attrelid AND contype = 'n' AND NOT convalidated AND conkey[1] = a.attnum))))`

// isDetaching is the condition for a row h of pg_inherits whose DETACH CONCURRENTLY has not ended. It also works before
// PostgreSQL 14, which has added the column.
const isDetaching = `((to_jsonb(h) ->> 'inhdetachpending') IS NOT DISTINCT FROM 'true')`

// Objects below the OID 16384 come with the server. The argument says whether to look for [Table.UnsentColumn].
//
// The indexes are looked up for each table. Until the catalog is analyzed, the planner expects a single table, and would repeat
// a subquery over all indexes for each table.
const tablesQuery = `
SELECT c.oid, n.nspname, c.relname, c.relkind = 'p', c.relpersistence = 'u', c.relreplident, x.identity_index,
	x.has_primary_key, x.has_key, pg_has_role(c.relowner, 'USAGE'),
	CASE WHEN c.relkind = 'r' THEN greatest(c.reltuples, 0)::int8 END, greatest(c.relpages, 0)::int8 * 8192,
	g.attname, g.attgenerated = 'v', NOT %[1]t AND x.has_generated_key, h.inhparent, ` + isDetaching + `, c.relkind = 'f'
FROM pg_class c
JOIN pg_namespace n ON n.oid = c.relnamespace
LEFT JOIN pg_inherits h ON h.inhrelid = c.oid AND c.relispartition
LEFT JOIN LATERAL (
	SELECT i.indrelid, bool_or(i.indisprimary AND i.indimmediate) AS has_primary_key, true AS has_key,
		min(r.relname::text) FILTER (WHERE i.indisreplident) AS identity_index,
		(array_agg(EXISTS (
			SELECT FROM pg_attribute WHERE attrelid = i.indrelid AND attgenerated <> ''
				AND attnum = ANY ((i.indkey::int2[])[0:i.indnkeyatts - 1])
		) ORDER BY i.indisreplident DESC) FILTER (WHERE i.indisprimary OR i.indisreplident))[1] AS has_generated_key
	FROM pg_index i JOIN pg_class r ON r.oid = i.indexrelid
	WHERE i.indrelid = c.oid AND ` + isUsableKey + ` GROUP BY 1
) x ON true
LEFT JOIN LATERAL (
	SELECT attname, attgenerated FROM pg_attribute
	WHERE %[1]t AND attrelid = c.oid AND attgenerated <> '' AND NOT attisdropped AND (c.relreplident = 'f' OR EXISTS (
		SELECT FROM pg_index WHERE indrelid = c.oid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])
			AND CASE c.relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END))
	ORDER BY attgenerated DESC LIMIT 1
) g ON true
WHERE (c.relkind IN ('r', 'p') OR c.relkind = 'f' AND c.relispartition)
	AND c.relpersistence <> 't' AND c.oid >= 16384 AND n.nspname <> 'information_schema'
ORDER BY n.nspname, c.relname`

// Columns that only later versions have are taken from the row as JSON.
const publicationsQuery = `
SELECT p.oid, p.pubname, obj_description(p.oid, 'pg_publication'), pg_has_role(p.pubowner, 'USAGE'), p.puballtables, p.pubviaroot,
	to_jsonb(p) ->> 'pubgencols' = 's', p.pubinsert, p.pubupdate, p.pubdelete, p.pubtruncate, p.xmin, to_jsonb(p)
FROM pg_publication p WHERE p.pubname IN (%s)`

// Survey reads all tables, and those of the named publications that exist. main is the one for updates and deletes.
func (c *Conn) Survey(main string, others ...string) (*Survey, error) {
	s := &Survey{Publications: map[string]*Publication{}, byOID: map[uint32]*Table{}, byID: map[sourcedb.TableID]*Table{}}

	// Without one snapshot, a table that gets its replica identity and is published meanwhile would seem to be published
	// without one.
	err := c.atOneMoment(func() error {
		if err := c.surveyTables(s); err != nil {
			return fmt.Errorf("listing the tables: %w", err)
		}
		if err := c.surveyPublications(s, append([]string{main}, others...)); err != nil {
			return fmt.Errorf("reading the publications: %w", err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	// Stored generated columns can be published. A publication that the connector has yet to create will have them.
	p := s.Publications[main]
	for _, t := range s.Tables {
		sendsStored := p == nil || p.HasGenerated || len(p.Members[t.OID].Columns) > 0
		if sendsStored && !t.isUnsentColumnVirtual {
			t.UnsentColumn = ""
		}
	}
	return s, nil
}

func (c *Conn) surveyTables(s *Survey) error {
	rows, err := c.querySurvey(fmt.Sprintf(tablesQuery, c.Version >= 18))
	if err != nil {
		return err
	}

	c.cache.tableCount = len(rows)
	var partitions []attachment
	for _, row := range rows {
		f := fields(row)
		t := &Table{
			OID:           f.oid(),
			ID:            sourcedb.TableID{Namespace: f.text(), Name: f.text()},
			IsPartitioned: f.flag(),
			IsUnlogged:    f.flag(),
			Identity:      f.letter(),
			IdentityIndex: f.text(),
			HasPrimaryKey: f.flag(),
			HasKey:        f.flag(),
			IsOwned:       f.flag(),
			Rows:          f.number(),
			Bytes:         f.number(),
			UnsentColumn:  f.text(),

			isUnsentColumnVirtual: f.flag(),
			HasGeneratedKey:       f.flag(),
		}
		t.hasOwnIdentity = t.Identity == 'f' || t.Identity == 'd' && t.HasPrimaryKey || t.Identity == 'i' && t.IdentityIndex != ""

		a := attachment{partition: t, parent: f.oid(), isDetaching: f.flag(), isForeign: f.flag()}
		if a.parent != 0 {
			partitions = append(partitions, a)
		}
		if !a.isForeign {
			s.Tables, s.byOID[t.OID], s.byID[t.ID] = append(s.Tables, t), t, t
		}
	}

	for _, a := range partitions {
		if err := s.attach(a); err != nil {
			return err
		}
	}
	for _, t := range s.Tables {
		for ancestor := range t.Parent.Lineage() {
			if !t.IsPartitioned {
				ancestor.Rows, ancestor.Bytes = ancestor.Rows+t.Rows, ancestor.Bytes+t.Bytes
			}
		}
	}
	return nil
}

// attachment is a row of pg_inherits for a partition.
type attachment struct {
	partition              *Table
	parent                 uint32
	isDetaching, isForeign bool
}

func (s *Survey) attach(a attachment) error {
	switch t, parent := a.partition, s.byOID[a.parent]; {
	case parent == nil:
	case slices.Contains(slices.Collect(parent.Lineage()), t):
		return fmt.Errorf("the server says that table %s is a partition of itself", t.ID)
	case a.isDetaching:
		parent.Detaching = append(parent.Detaching, t)
	case a.isForeign:
		t.Parent, parent.ForeignPartitions = parent, append(parent.ForeignPartitions, t)
	default:
		t.Parent, parent.Partitions = parent, append(parent.Partitions, t)
	}
	return nil
}

func (c *Conn) surveyPublications(s *Survey, names []string) error {
	rows, err := c.Query(fmt.Sprintf(publicationsQuery, join(names, QuoteText)))
	if err != nil {
		return err
	}

	for _, row := range rows {
		f := fields(row)
		p := &Publication{
			OID:            f.oid(),
			Name:           f.text(),
			Comment:        f.text(),
			IsOwned:        f.flag(),
			IsForAllTables: f.flag(),
			IsViaRoot:      f.flag(),
			HasGenerated:   f.flag(),
			HasInserts:     f.flag(),
			HasUpdates:     f.flag(),
			HasDeletes:     f.flag(),
			HasTruncates:   f.flag(),
			Writer:         f.xid(),
			Options:        f.text(),
			Members:        map[uint32]Member{},
			schemas:        map[string]uint32{},
		}
		if err := c.readMembers(p); err != nil {
			return err
		}
		s.Publications[p.Name] = p
	}
	return nil
}

func (c *Conn) readMembers(p *Publication) error {
	query := fmt.Sprintf("SELECT '', prrelid, oid FROM pg_publication_rel WHERE prpubid = %d", p.OID)
	if c.Version >= 15 {
		query = fmt.Sprintf(`SELECT '', prrelid, oid, prattrs, prqual IS NOT NULL FROM pg_publication_rel WHERE prpubid = %d
			UNION ALL SELECT nspname, 0, m.oid, NULL, false
			FROM pg_publication_namespace m JOIN pg_namespace n ON n.oid = pnnspid WHERE pnpubid = %[1]d`, p.OID)
	}

	rows, err := c.querySurvey(query)
	for _, row := range rows {
		f := fields(row)
		schema, table := f.text(), f.oid()
		if schema != "" {
			p.schemas[schema] = f.oid()
		} else {
			p.Members[table] = Member{OID: f.oid(), Columns: f.numbers(), HasFilter: f.flag()}
		}
	}
	return err
}

// ViewsAndForeignTables returns the names of [Conn.Views].
func (c *Conn) ViewsAndForeignTables() (ids []sourcedb.TableID, _ error) {
	views, err := c.Views()
	for _, v := range views {
		ids = append(ids, v.ID)
	}
	return ids, err
}

// IsEmpty reports whether the file of a table is known to have no pages.
func (c *Conn) IsEmpty(t *Table) bool {
	size, err := c.Value(fmt.Sprintf("SELECT pg_relation_size(%d)", t.OID))
	return err == nil && size == "0"
}

// AreEmpty is like IsEmpty for some tables, by their OIDs.
func (c *Conn) AreEmpty(tables []*Table) map[uint32]bool {
	areEmpty := map[uint32]bool{}
	for some := range slices.Chunk(tables, 1000) {
		sizeOf := func(t *Table) string { return fmt.Sprintf("pg_relation_size(%d)", t.OID) }
		sizes, err := firstRow(c.Query("SELECT " + join(some, sizeOf)))
		for _, t := range some {
			if err != nil { // one of them may be locked
				areEmpty[t.OID] = c.IsEmpty(t)
			} else {
				areEmpty[t.OID] = sizes.text() == "0"
			}
		}
	}
	return areEmpty
}

// RowFilter returns the condition for the rows of a table that a publication sends, or "" if it sends all. Unlike the
// other questions, it may lock the table.
func (c *Conn) RowFilter(p *Publication, t *Table) (string, error) {
	return c.RowFilterOf(p.FilterOf(t))
}

// FilterOf returns the OID of a table's membership if that has a row filter, and else zero. The publication may be nil.
func (p *Publication) FilterOf(t *Table) uint32 {
	if p == nil || !p.Members[t.OID].HasFilter || p.hasSchemaOf(t) {
		return 0
	}
	return p.Members[t.OID].OID
}

// RowFilterOf is like RowFilter for a result of FilterOf. It returns ErrTableChanged if that membership is gone.
func (c *Conn) RowFilterOf(membership uint32) (string, error) {
	if membership == 0 {
		return "", nil
	}

	filter, err := c.Value(fmt.Sprintf("SELECT pg_get_expr(prqual, prrelid) FROM pg_publication_rel WHERE oid = %d", membership))
	if filter == "" && err == nil {
		return "", ErrTableChanged
	}
	return filter, err
}

// ListTables returns tables as CREATE and ALTER PUBLICATION name them. Tables that inherit from them are not meant.
func ListTables(tables []*Table) string {
	return join(tables, func(t *Table) string { return "ONLY " + QuoteTable(t.ID) })
}
