package server

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// Range is the part of a table after one bound, up to and including another one.
type Range struct {
	After, Last sourcedb.Bound
	Kind        sourcedb.ChunkKind
}

// Chunker divides a table into ranges, and reads them. It goes by a key, or else by the pages of the table's file.
type Chunker struct {
	table      *Table
	definition *Definition
	key        []int // indexes into the definition's columns
	conditions []string
	files      string // of the table and its partitions, in the snapshot of the transaction
}

const pageBytes = 8192

// filesQuery lists the files as the snapshot has them. The function pg_relation_filenode would give the present ones.
const filesQuery = `
WITH RECURSIVE tree(oid) AS (
	SELECT %d::oid
	UNION SELECT inhrelid FROM tree JOIN pg_inherits h ON inhparent = tree.oid JOIN pg_class c ON c.oid = inhrelid
	WHERE c.relispartition AND NOT ` + isDetaching + ` OR %t AND c.relkind = 'r'
) SELECT string_agg(oid || ':' || relfilenode, ' ' ORDER BY oid) FROM tree JOIN pg_class USING (oid)`

// NewChunker returns the chunker for the rows that meet all conditions. Empty ones are ignored. The session must be in
// the transaction that the definition was read in.
func (c *Conn) NewChunker(t *Table, d *Definition, key []int, conditions ...string) (*Chunker, error) {
	files, err := c.Value(fmt.Sprintf(filesQuery, t.OID, t.IsHypertable))
	if err != nil {
		return nil, err
	}
	return NewChunkerOfFiles(t, d, key, files, conditions...), nil
}

// FilesOf returns the results of filesQuery for some tables without partitions, by OID.
func (c *Conn) FilesOf(oids []uint32) (map[uint32]string, error) {
	rows, err := c.Query("SELECT oid, oid || ':' || relfilenode FROM pg_class WHERE oid = ANY ('{" + join(oids, formatOID) + "}')")

	files := map[uint32]string{}
	for _, row := range rows {
		f := fields(row)
		oid := f.oid()
		files[oid] = f.text()
	}
	return files, err
}

// NewChunkerOfFiles is like [Conn.NewChunker] for a table whose files were read together with its definition.
func NewChunkerOfFiles(t *Table, d *Definition, key []int, files string, conditions ...string) *Chunker {
	k := &Chunker{table: t, definition: d, key: key, files: files}
	if slices.ContainsFunc(key, func(i int) bool { return !d.Columns[i].IsComparable() }) {
		k.key = nil
	}
	for _, condition := range conditions {
		if strings.TrimSpace(condition) != "" {
			k.conditions = append(k.conditions, "("+condition+"\n)") // it may end with a comment
		}
	}
	return k
}

// Where returns a chunker for the rows that also meet a condition, unless that is empty.
func (k *Chunker) Where(condition string) *Chunker {
	other := *k
	if condition != "" {
		other.conditions = append(slices.Clip(k.conditions), "("+condition+")")
	}
	return &other
}

// Unfiltered returns a chunker for all rows of the table.
func (k *Chunker) Unfiltered() *Chunker {
	other := *k
	other.conditions = nil
	return &other
}

// Order describes what bounds refer to. They are valid for as long as it stays the same.
func (k *Chunker) Order() string {
	if len(k.key) == 0 {
		return "pages of " + k.files
	}
	return formatOID(k.table.OID) + " by " + join(k.key, func(i int) string {
		column := k.definition.Columns[i]
		return fmt.Sprintf("%d:%d:%d", column.Number, column.Type, column.Collation)
	})
}

// HasKey reports whether the table is divided by a key.
func (k *Chunker) HasKey() bool {
	return len(k.key) > 0
}

// HasIntegerKey reports whether that key is one integer.
func (k *Chunker) HasIntegerKey() bool {
	return len(k.key) == 1 && slices.Contains([]uint32{pgtype.Int4OID, pgtype.Int8OID}, k.definition.Columns[k.key[0]].Type)
}

// KeyNames returns the columns of that key.
func (k *Chunker) KeyNames() []string { return k.definition.Names(k.key) }

func (k *Chunker) keyList() string {
	return join(k.KeyNames(), QuoteName)
}

// NextBound returns the end of a chunk of about so many rows at the start of a range, or nil if that is all of it.
func (k *Chunker) NextBound(c *Conn, r Range, rows int) (sourcedb.Bound, error) {
	if k.HasKey() {
		return k.keyAt(c, fmt.Sprintf("%s ORDER BY %s OFFSET %d", where(k.keyConditions(r)), k.keyList(), rows-1))
	}

	if canScanPages := c.Version >= 14 && !k.table.IsPartitioned; !canScanPages {
		return nil, nil
	}
	size, err := firstRow(c.Query(fmt.Sprintf("SELECT pg_relation_size(%d)", k.table.OID)))
	if err != nil {
		return nil, err
	}

	rowsPerPage := max(k.table.Rows/max(k.table.Bytes/pageBytes, 1), 1)
	end := pageOf(r.After) + min(max(int64(rows)/rowsPerPage, 1), cdc.ChunkBytes/pageBytes)
	if end >= size.number()/pageBytes {
		return nil, nil
	}
	return sourcedb.Bound{strconv.FormatInt(end, 10)}, nil
}

// NextBoundAmongMatches is like NextBound for a table with a key, but counts only the rows that meet the conditions.
func (k *Chunker) NextBoundAmongMatches(c *Conn, r Range, rows int) (sourcedb.Bound, error) {
	conditions := where(slices.Concat(k.conditions, k.keyConditions(r)))
	return k.keyAt(c, fmt.Sprintf("%s ORDER BY %s OFFSET %d", conditions, k.keyList(), rows-1))
}

// CountMatches returns how many rows of a range meet the conditions, but at most limit.
func (k *Chunker) CountMatches(c *Conn, r Range, limit int) (int, error) {
	rows := "SELECT" + from(k.table) + where(slices.Concat(k.conditions, k.keyConditions(r)))
	count, err := firstRow(c.Query(fmt.Sprintf("SELECT count(*) FROM (%s LIMIT %d) AS counted", rows, limit)))
	if err != nil {
		return 0, err
	}
	return int(count.number()), nil
}

// HighestKey returns the last key of the table, or nil if it is empty.
func (k *Chunker) HighestKey(c *Conn) (sourcedb.Bound, error) {
	descending := join(k.definition.Names(k.key), func(name string) string { return QuoteName(name) + " DESC" })
	return k.keyAt(c, where(k.keyConditions(Range{}))+" ORDER BY "+descending)
}

func (k *Chunker) keyAt(c *Conn, clauses string) (bound sourcedb.Bound, err error) {
	err = c.Select("SELECT "+k.keyList()+from(k.table)+clauses+" LIMIT 1", nil, nil, func(values [][]byte) error {
		bound = boundOf(values)
		return nil
	})
	return bound, err
}

func boundOf(key [][]byte) (bound sourcedb.Bound) {
	for _, value := range key {
		bound = append(bound, url.PathEscape(string(value))) // an offset can only have UTF-8
	}
	return bound
}

func pageOf(bound sourcedb.Bound) int64 {
	f := fields(bound)
	return f.number()
}

func (k *Chunker) compareKey(operator string, bound sourcedb.Bound) string {
	columns, texts := make([]*Column, len(k.key)), make([]string, len(k.key))
	for i, column := range k.key {
		columns[i] = &k.definition.Columns[column]
		if i < len(bound) {
			texts[i], _ = url.PathUnescape(bound[i])
		}
	}
	return compare(columns, operator, texts)
}

// keyConditions returns the conditions for the rows of a range that have no NULL in their key.
func (k *Chunker) keyConditions(r Range) []string {
	var conditions []string
	if k.isKeyNullable() {
		conditions = append(conditions, "("+k.keyList()+") IS NOT NULL")
	}
	if r.After != nil {
		conditions = append(conditions, k.compareKey(">", r.After))
	}
	if r.Last != nil {
		conditions = append(conditions, k.compareKey("<=", r.Last))
	}
	return conditions
}

func (k *Chunker) isKeyNullable() bool {
	return slices.ContainsFunc(k.key, func(i int) bool { return k.definition.Columns[i].IsNullable })
}

func where(conditions []string) string {
	if len(conditions) == 0 {
		return ""
	}
	return " WHERE " + strings.Join(conditions, " AND ")
}

// Query returns the query for some columns of the rows in a range. Rows with a NULL in their key are in the first one.
func (k *Chunker) Query(columns []string, r Range) string {
	head, conditions := "SELECT "+join(columns, QuoteName)+from(k.table), slices.Clone(k.conditions)
	if !k.HasKey() || r.Kind == sourcedb.PageRange {
		if r.After != nil {
			conditions = append(conditions, fmt.Sprintf("ctid OPERATOR(pg_catalog.>=) '(%d,0)'", pageOf(r.After)))
		}
		if r.Last != nil {
			conditions = append(conditions, fmt.Sprintf("ctid OPERATOR(pg_catalog.<) '(%d,0)'", pageOf(r.Last)))
		}
		return head + where(conditions)
	}

	inRange := k.keyConditions(r)
	if k.isKeyNullable() && r.After == nil {
		inRange = []string{"(" + strings.Join(inRange, " AND ") + " OR NOT (" + k.keyList() + ") IS NOT NULL)"}
	}
	if head += where(append(conditions, inRange...)); r.Kind == sourcedb.UnorderedKeyRange {
		return head
	}
	return head + " ORDER BY " + k.keyList()
}

// Hold keeps others from altering the table, and returns ErrTableChanged if somebody has since the transaction's
// snapshot. A query would read the present columns and files then, in which old rows are missing.
func (k *Chunker) Hold(c *Conn, columns []string) error {
	if k.table.Query != "" {
		return k.holdQuery(c)
	}

	var present []pgconn.FieldDescription
	result := c.pg.ExecParams(c.ctx, "SELECT "+join(columns, QuoteName)+from(k.table)+" LIMIT 0", nil, nil, nil, nil)
	present = append(present, result.FieldDescriptions()...)
	if _, err := result.Close(); isMissing(err) {
		return ErrTableChanged
	} else if err != nil {
		return err
	}

	for _, field := range present {
		i := slices.IndexFunc(k.definition.Columns, func(c Column) bool { return c.Number == int64(field.TableAttributeNumber) })
		if i < 0 || k.definition.Columns[i].Name != field.Name {
			return ErrTableChanged
		}
		if column := k.definition.Columns[i]; column.Type != field.DataTypeOID && !column.IsDomain {
			return ErrTableChanged
		}
	}

	tables := "(SELECT %s::regclass) t(relid)"
	if k.table.IsHypertable {
		tables = `(SELECT %[1]s::regclass UNION ALL SELECT inhrelid FROM pg_inherits JOIN pg_class c ON c.oid = inhrelid
			WHERE inhparent = %[1]s::regclass AND c.relkind = 'r') t(relid)`
	} else if k.table.IsPartitioned {
		tables = "pg_partition_tree(%s::regclass)"
	}
	files, err := c.Value("SELECT string_agg(relid::oid || ':' || coalesce(pg_relation_filenode(relid), 0), ' ' ORDER BY relid::oid) FROM " +
		fmt.Sprintf(tables, QuoteText(QuoteTable(k.table.ID))))
	if err == nil && files != k.files {
		return ErrTableChanged
	}
	return err
}

// Select runs one query that reads rows, without a time limit. It passes the names of the columns to begin, which may be
// nil, and then each row to each. A value is valid during the call, and nil is NULL.
// formats has a code for each column, or is nil for text.
func (c *Conn) Select(query string, formats []int16, begin func(columns []string) error, each func(values [][]byte) error) (err error) {
	result := c.pg.ExecParams(c.ctx, query, nil, nil, nil, formats)

	for isFirst := true; err == nil && result.NextRow(); isFirst = false {
		if isFirst && begin != nil {
			var columns []string
			for _, field := range result.FieldDescriptions() {
				columns = append(columns, field.Name)
			}
			if err = begin(columns); err != nil {
				break
			}
		}
		err = each(result.Values())
	}

	if _, closeErr := result.Close(); err == nil {
		return closeErr
	}
	return err
}
