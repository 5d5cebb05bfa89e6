package oracle

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
)

// script runs random statements in a schema of its own. It asks the server which tables and columns there are.
//
// Each table has the column id, whose values are unique. Ordinary tables are named like t_1, partitioned ones like u_2,
// and their partitions like u_2_0.
type script struct {
	t              *testing.T
	session, other *pgtest.Session
	schema         string
	random         *rand.Rand
	kinds          []string // of the columns that it may create
	variant        variant
	names, ids     int // how many it has made
}

func newScript(t *testing.T, db *pgtest.Database, v variant, number int, seed uint64) *script {
	s := &script{
		t:       t,
		session: db.Session(),
		other:   db.Session(),
		schema:  fmt.Sprintf("s%03d", number),
		random:  rand.New(rand.NewPCG(seed, uint64(number))),
		kinds:   slices.Sorted(maps.Keys(columnKinds)),
		variant: v,
	}
	s.kinds = slices.DeleteFunc(s.kinds, func(kind string) bool { return slices.Contains(v.avoids, kind) })

	s.run("CREATE SCHEMA %s", s.schema)
	for _, session := range []*pgtest.Session{s.session, s.other} {
		session.Exec("SET search_path = " + s.schema + ", public")
	}
	return s
}

// fill creates the tables and rows for a snapshot.
func (s *script) fill() {
	s.createTable()
	s.createTable()
	if s.oneIn(2) {
		s.createPartitionedTable()
	}
	if !s.hidesColumns() {
		return
	}

	definitions := []string{"id int PRIMARY KEY"}
	for _, kind := range []string{"text", "bytes", "json"} {
		for range 10 { // one for each last digit
			definitions = append(definitions, s.define(s.newName(kind)))
		}
	}
	table := s.newName("t") + "1" // no filter leaves it out
	s.run("CREATE TABLE %s (%s)", table, strings.Join(definitions, ", "))
	s.run("ALTER TABLE %s REPLICA IDENTITY FULL", table)
}

// hidesColumns reports whether the connectors get masks or filters. Ours stops if those hide a key, or match no column.
func (s *script) hidesColumns() bool { return s.variant.name == "masks" || s.variant.name == "filters" }

// change makes random changes. Debezium misreads changes if their table has been altered since. So before each statement
// that does that, the script calls catchUp.
func (s *script) change(steps int, catchUp func()) {
	for range steps {
		switch table := s.anyTable(); s.random.IntN(8) {
		case 0:
			catchUp()
			s.changeTables(table)
		case 1, 2:
			catchUp()
			s.alter(table)
			s.insert(table)
		default:
			s.changeData()
		}
	}
}

// run runs a statement that must succeed.
func (s *script) run(format string, args ...any) {
	statement := fmt.Sprintf(format, args...)
	if testing.Verbose() {
		s.t.Log(statement)
	}
	s.session.Exec(statement)
}

func (s *script) createTable() {
	definitions, key := []string{"id int NOT NULL"}, "id"
	for range 3 + s.random.IntN(10) {
		column := s.newColumn()
		if kindOf(column).canBeKey && key == "id" && !s.hidesColumns() && s.oneIn(2) {
			key = column + ", id"
			definitions = append(definitions, column+" "+s.choose(kindOf(column).types)+" NOT NULL")
		} else {
			definitions = append(definitions, s.define(column))
		}
	}

	table := s.newName("t")
	constraint, identity := "PRIMARY KEY", s.choose("DEFAULT | DEFAULT | FULL | FULL | USING INDEX "+table+"_key")
	switch s.random.IntN(6) {
	case 0:
		constraint, identity = "", s.choose("FULL | FULL | DEFAULT | NOTHING")
	case 1:
		constraint = "UNIQUE"
	}
	if constraint != "" {
		definitions = append(definitions, fmt.Sprintf("CONSTRAINT %s_key %s (%s)", table, constraint, key))
	}
	if s.variant.needsFullIdentity {
		identity = "FULL"
	}

	s.run("CREATE TABLE %s (%s)", table, strings.Join(definitions, ", "))
	s.run("ALTER TABLE %s REPLICA IDENTITY %s", table, identity)
	if s.oneIn(3) {
		s.run("COMMENT ON COLUMN %s.%s IS 'a column'", table, s.pick(s.columnsOf(table)).name)
	}
	s.insert(table)
}

func (s *script) createPartitionedTable() {
	table, identity := s.newName("u"), s.choose("DEFAULT | FULL")
	s.run("CREATE TABLE %s (id int PRIMARY KEY, %s, %s) PARTITION BY HASH (id)",
		table, s.define(s.newColumn()), s.define(s.newColumn()))
	s.run("ALTER TABLE %s REPLICA IDENTITY %s", table, identity)

	for i := range 2 {
		s.run("CREATE TABLE %s_%d PARTITION OF %[1]s FOR VALUES WITH (MODULUS 2, REMAINDER %[2]d)", table, i)
		s.run("ALTER TABLE %s_%d REPLICA IDENTITY %s", table, i, identity)
	}
	s.insert(table)
}

// define returns a definition for a column.
func (s *script) define(column string) string {
	kind := kindOf(column)
	definition := column + " " + s.choose(kind.types)

	if s.oneIn(3) && !kind.needsNull {
		definition += " NOT NULL"
	}
	if kind.defaults != "" && s.oneIn(2) {
		definition += " DEFAULT " + s.choose(kind.defaults)
	}
	return definition
}

func (s *script) changeTables(table string) {
	isOrdinary := strings.HasPrefix(table, "t")
	switch n := s.random.IntN(6); {
	case n == 0 && isOrdinary:
		s.run("ALTER TABLE %s RENAME TO %s", table, s.otherName(table))
	case n == 1 && len(s.tables()) > 2:
		s.run("DROP TABLE %s", table)
	case n == 2:
		s.createPartitionedTable()
	default:
		s.createTable()
	}
}

// alter alters a table, unless its rows don't allow the change.
func (s *script) alter(table string) {
	statement := "ALTER TABLE " + table + " " + s.alteration(table)
	err := s.session.Try(statement)

	if err != nil && strings.Contains(err.Error(), "SQLSTATE 42601") && !strings.Contains(statement, "serial_") {
		s.t.Fatal(err)
	}
	if err == nil && testing.Verbose() {
		s.t.Log(statement)
	}
}

func (s *script) alteration(table string) string {
	c := s.pick(s.columnsOf(table))
	kind := kindOf(c.name)

	switch n := s.random.IntN(8); {
	case c.name == "id":
	case n == 0 && !c.isKey:
		return "DROP COLUMN " + c.name
	case n == 1:
		return "RENAME COLUMN " + c.name + " TO " + s.otherName(c.name)
	case n == 2:
		return "ALTER COLUMN " + c.name + " TYPE " + s.choose(kind.types)
	case n == 3 && !c.isKey && !kind.needsNull:
		return "ALTER COLUMN " + c.name + " " + s.choose("SET NOT NULL | DROP NOT NULL | DROP DEFAULT")
	case n == 4 && kind.defaults != "":
		return "ALTER COLUMN " + c.name + " SET DEFAULT " + s.choose(kind.defaults)
	case n == 5 && strings.HasPrefix(table, "t") && !s.variant.needsFullIdentity:
		return "REPLICA IDENTITY " + s.choose("DEFAULT | FULL")
	}
	return "ADD COLUMN " + s.define(s.newColumn())
}

// changeData makes changes that alter no table.
func (s *script) changeData() {
	switch s.random.IntN(12) {
	case 0, 1, 2:
		s.transaction()
	case 3:
		s.overlappingTransactions()
	case 4:
		s.message(false)
	case 5:
		s.run("TRUNCATE %s, %s", s.anyTable(), s.anyTable())
		s.insert(s.anyTable())
	default:
		s.changeRows(s.anyTable())
	}
}

func (s *script) transaction() {
	s.run("BEGIN")
	for range 1 + s.random.IntN(5) {
		switch s.random.IntN(6) {
		case 0:
			s.run("SAVEPOINT here")
			s.changeRows(s.anyTable())
			s.run("%s SAVEPOINT here", s.choose("ROLLBACK TO | RELEASE"))
		case 1:
			s.message(!s.oneIn(4))
		default:
			s.changeRows(s.anyTable())
		}
	}
	s.run("%s", s.choose("COMMIT | COMMIT | COMMIT | COMMIT | ROLLBACK"))
}

// overlappingTransactions commits a transaction while an older one is open or prepared.
func (s *script) overlappingTransactions() {
	s.run("BEGIN")
	s.insert(s.anyTable())
	isPrepared := s.oneIn(2)
	if isPrepared {
		s.run("PREPARE TRANSACTION '%s'", s.schema)
	}

	s.session, s.other = s.other, s.session
	s.insert(s.anyTable())
	s.session, s.other = s.other, s.session

	if isPrepared {
		s.run("COMMIT PREPARED '%s'", s.schema)
		return
	}
	s.insert(s.anyTable())
	s.run("COMMIT")
}

func (s *script) message(isInTransaction bool) {
	s.run("SELECT pg_logical_emit_message(%t, %s, %s::bytea)",
		isInTransaction, s.choose("'audit' | 'outbox'"), s.fillDigits(s.choose(`'\xfbff##' | 'text ####'`)))
}

func (s *script) changeRows(table string) {
	canUpdate := s.session.Value("SELECT relreplident = 'f' OR relreplident <> 'n' AND EXISTS (SELECT FROM pg_index "+
		"WHERE indrelid = c.oid AND (indisprimary OR indisreplident)) FROM pg_class c WHERE oid = '"+table+"'::regclass") == "t"
	some := fmt.Sprintf("id %% 3 <> %d", s.random.IntN(3))

	switch n := s.random.IntN(8); {
	case n < 2 || !canUpdate:
		s.insert(table)
	case n == 2:
		s.run("DELETE FROM %s WHERE id %% 2 = %d", table, s.random.IntN(2))
	case n == 3:
		s.run("UPDATE %s SET id = %d WHERE id = (SELECT min(id) FROM %[1]s)", table, s.newID())
	case n == 4:
		s.run("UPDATE %s SET id = id WHERE %s", table, some)
	default:
		if c := s.pick(s.columnsOf(table)); c.name != "id" {
			s.run("UPDATE %s SET %s = %s WHERE %s", table, c.name, s.value(c), some)
		}
	}
}

func (s *script) insert(table string) {
	columns := s.columnsOf(table)

	rows := make([]string, 1+s.random.IntN(4))
	for i := range rows {
		values := make([]string, len(columns))
		for j, c := range columns {
			values[j] = s.value(c)
		}
		rows[i] = "(" + strings.Join(values, ", ") + ")"
	}
	s.run("INSERT INTO %s VALUES %s", table, strings.Join(rows, ", "))
}

func (s *script) value(c column) string {
	switch {
	case c.name == "id":
		return strconv.Itoa(s.newID())
	case c.isNullable && s.oneIn(5):
		return "NULL"
	}
	return s.fillDigits(s.choose(kindOf(c.name).values))
}

func (s *script) fillDigits(text string) string {
	return strings.Map(func(r rune) rune {
		if r == '#' {
			return '0' + s.random.Int32N(10)
		}
		return r
	}, text)
}

// column is a column that exists.
type column struct {
	name              string
	isNullable, isKey bool
}

func (s *script) columnsOf(table string) (columns []column) {
	rows := s.session.Query("SELECT attname, attnotnull, EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND " +
		"attnum = ANY (indkey)) FROM pg_attribute WHERE attrelid = '" + table + "'::regclass AND attnum > 0 AND " +
		"NOT attisdropped ORDER BY attnum")
	for _, row := range rows {
		columns = append(columns, column{name: row[0], isNullable: row[1] == "f", isKey: row[2] == "t"})
	}
	return columns
}

func (s *script) tables() [][]string {
	return s.session.Query("SELECT relname FROM pg_class WHERE relnamespace = '" + s.schema + "'::regnamespace AND " +
		"relkind IN ('r', 'p') AND NOT relispartition ORDER BY relname")
}

func (s *script) anyTable() string {
	tables := s.tables()
	return tables[s.random.IntN(len(tables))][0]
}

func (s *script) pick(columns []column) column {
	return columns[s.random.IntN(len(columns))]
}

func (s *script) newColumn() string {
	return s.newName(s.kinds[s.random.IntN(len(s.kinds))])
}

func (s *script) newName(prefix string) string {
	s.names++
	return prefix + "_" + strconv.Itoa(s.names)
}

// otherName returns a new name with the same prefix and the same last digit, so that filters and masks treat it alike.
// Debezium misses a rename that excludes a table, and our connector stops at one that uncovers a column.
func (s *script) otherName(name string) string {
	prefix, _, _ := strings.Cut(name, "_")
	return s.newName(prefix) + "00" + name[len(name)-1:]
}

func (s *script) newID() int {
	s.ids++
	return s.ids
}

// choose returns one of several alternatives that are separated by " | ".
func (s *script) choose(alternatives string) string {
	list := strings.Split(alternatives, " | ")
	return list[s.random.IntN(len(list))]
}

func (s *script) oneIn(n int) bool {
	return s.random.IntN(n) == 0
}
