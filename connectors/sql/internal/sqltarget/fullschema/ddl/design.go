package ddl

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// Server is what a design depends on in the target.
type Server struct {
	Dialect    sqldb.Dialect // MariaDB for such a server, whatever its URL says
	ColumnName func(source string) string

	TurnsOffForeignKeys bool // the user may write without them

	// These are for PostgreSQL.
	Version int
	PostGIS string // the schema in which the extension is, or can be created; empty if there is none

	// These are for MySQL.
	ExactCollation string // compares texts by their bytes
	Collations     map[string]bool
}

// Design is what a table should have in a target.
type Design struct {
	// These have an element for each column, which is empty if a new table needs nothing but the column's Native.
	Types     []string
	Generated []string // the clause that follows the type

	// These are for PostgreSQL.
	PartitionKey string
	Partitions   []tablestream.Partition
	Extensions   []replica.Name
	UserTypes    []tablestream.UserType

	Objects []Object
	Omitted []tablestream.Omission

	NeedsWarning bool // see replica.Reconciliation

	// Doubtful has what only works if the user has created something in the target.
	Doubtful []tablestream.Omission
}

// designer makes a design.
type designer struct {
	*Design
	Server
	table  *replica.Table
	source *tablestream.Structure
	taken  []string

	isSameKind bool
	lengths    map[string]int // of the columns of text that an index has limited in MySQL, by their names in the source
}

// NewDesign returns the design of a table. taken has the names that other tables have given to their indexes and sequences.
func NewDesign(server Server, t *replica.Table, s *tablestream.Structure, taken []string) *Design {
	d := designer{Server: server, table: t, source: s, taken: taken, lengths: map[string]int{}}
	d.Design = &Design{Types: make([]string, len(t.Columns)), Generated: make([]string, len(t.Columns))}
	d.isSameKind = server.Dialect.IsMySQL()
	if d.isFromPostgreSQL() {
		d.isSameKind = server.Dialect == sqldb.PostgreSQL
	}
	if d.isSameKind {
		d.Extensions, d.UserTypes = s.Extensions, s.Types
	}

	d.limitIndexedTexts()
	d.addPartitions()
	for i := range t.Columns {
		if details := s.Column(t.Columns[i].Source); details != nil {
			d.addColumn(i, details)
		}
	}
	for _, index := range s.Indexes {
		d.addIndex(index)
	}
	for _, check := range s.Checks {
		d.addCheck(check)
	}
	for _, key := range s.ForeignKeys {
		d.addForeignKey(key)
	}
	d.addTableOptions()
	return d.Design
}

// CollationFor returns the collation of MySQL that stands for one of the source, or "".
func (s Server) CollationFor(name string) string { return designer{Server: s}.collationFor(name) }

func (d designer) isFromPostgreSQL() bool { return d.source.Dialect == tablestream.PostgreSQL }

func (d designer) add(o Object) { d.Objects = append(d.Objects, o) }

func (d designer) omit(object, reason string) {
	d.Omitted = append(d.Omitted, tablestream.Omission{Object: object, Reason: reason})
}

// column returns the column that has a name in the source, or nil.
func (d designer) column(source string) *replica.Column {
	for i, c := range d.table.Columns {
		if c.Source == source || c.Source != "" && !d.isFromPostgreSQL() && strings.EqualFold(c.Source, source) {
			return &d.table.Columns[i]
		}
	}
	return nil
}

// details returns the attributes of a column. They are empty if the source has sent none.
func (d designer) details(c *replica.Column) *tablestream.ColumnDetails {
	if details := d.source.Column(c.Source); details != nil {
		return details
	}
	return &tablestream.ColumnDetails{}
}

// namesOf returns the names that some columns of the source have in the target. It leaves out those that the table lacks.
func (d designer) namesOf(sources []string) (names []string) {
	for _, source := range sources {
		if c := d.column(source); c != nil && !slices.Contains(names, c.Name) {
			names = append(names, c.Name)
		}
	}
	return names
}

// QuoteName returns the name of a table, a type or a sequence for a statement.
func QuoteName(dialect sqldb.Dialect, name replica.Name) string {
	return dialect.QuoteTable(sqldb.TableName{Schema: name.Namespace, Table: name.Table})
}

// QuoteText returns a string literal. MySQL must not have the mode NO_BACKSLASH_ESCAPES.
func QuoteText(dialect sqldb.Dialect, text string) string {
	text = strings.ReplaceAll(text, "'", "''")
	switch {
	case dialect == sqldb.SQLite || !strings.Contains(text, `\`):
		return "'" + text + "'"
	case dialect == sqldb.PostgreSQL:
		return "E'" + strings.ReplaceAll(text, `\`, `\\`) + "'"
	}
	return "'" + strings.ReplaceAll(text, `\`, `\\`) + "'"
}

// fitName returns a name that is short enough for all servers, and that no other table has taken.
func (d designer) fitName(name string) string {
	maxBytes := 63
	if d.Dialect.IsMySQL() {
		maxBytes = 64
	}
	if len(name) <= maxBytes && !slices.Contains(d.taken, name) {
		return name
	}

	suffix := "_" + replica.Name{Namespace: d.table.Name.Table, Table: name}.Hash()
	return strings.ToValidUTF8(name[:min(len(name), maxBytes-len(suffix))], "") + suffix
}

// withTableName returns a name that begins with the table's. It is for a name that the source only keeps unique within its table.
func (d designer) withTableName(name string) string {
	if table := d.table.Name.Table + "_"; !strings.HasPrefix(name, table) {
		name = table + name
	}
	return d.fitName(name)
}

// sqlOf returns an expression for the target. If there is none, it notes the omission of an object, and returns "".
func (d designer) sqlOf(object string, e tablestream.Expression) string {
	if !d.isSameKind {
		sql, err := d.translate(e.SQL, nil)
		if err != nil {
			d.omit(object, err.Error())
		}
		return sql
	}

	d.noteRoutines(object, e)
	return e.SQL
}

func (d designer) noteRoutines(object string, e tablestream.Expression) {
	if len(e.Routines) > 0 {
		reason := "it calls " + strings.Join(e.Routines, ", ") + ", unless you create that in the target"
		d.Doubtful = append(d.Doubtful, tablestream.Omission{Object: object, Reason: reason, IsOfDatabase: true})
	}
}

func (d designer) addPartitions() {
	p := d.source.Partitioning
	isOutsideKey := func(source string) bool { return d.column(source) == nil || !d.column(source).IsKey }
	isKeyless := d.table.ColumnWith(replica.RoleID) != nil

	switch {
	case p == nil:
	case !d.isSameKind:
		d.omit("the partitioning", "partitions are only copied between servers of the same kind")
	case (d.Dialect.IsMySQL() || !isKeyless) && slices.ContainsFunc(p.Columns, isOutsideKey):
		d.omit("the partitioning", "the key of the replica lacks a column of the partition key")
	case d.Dialect.IsMySQL():
		d.add(Object{Kind: Partitioning, SQL: p.SQL, Columns: d.namesOf(p.Columns)})
	default:
		d.PartitionKey, d.Partitions = p.SQL, p.Partitions
	}
}

// hasPartition reports whether the table has the partition that an object belongs to, if it belongs to one.
func (d designer) hasPartition(object string, partition replica.Name) bool {
	if partition != (replica.Name{}) && d.PartitionKey == "" {
		d.omit(object, "it belongs to a partition")
		return false
	}
	return true
}

func (d designer) addTableOptions() {
	switch comment := d.source.Comment; {
	case comment == "":
	case d.Dialect == sqldb.SQLite:
		d.omit("the comment", noCommentsInSQLite)
	default:
		d.add(Object{Kind: TableRemark, Comment: comment})
	}

	if collation := d.collationFor(d.source.Collation); d.isSameKind && collation != "" {
		d.add(Object{Kind: TableCollation, SQL: collation})
	}
}

const noCommentsInSQLite = "SQLite has no comments"
