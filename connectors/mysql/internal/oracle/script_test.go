package oracle

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
)

// endTable gets a row at the end of a script. It is the last table of the snapshot, too.
const endTable = "zz_end"

// script runs random statements in the database shop. It asks the server which tables and columns there are.
type script struct {
	t       *testing.T
	session *mysqltest.Session
	random  *rand.Rand
	kinds   []string // of the columns that it may create
	names   int      // how many it has made

	// hidesColumns says that the connectors get masks or filters. Ours stops if those hide a key, or match no column.
	hidesColumns bool
}

// newScript empties the database and returns a script for it.
func newScript(t *testing.T, server *mysqltest.Server, seed uint64) *script {
	s := &script{t: t, session: server.Session(t), random: rand.New(rand.NewPCG(seed, 0))}
	for _, name := range slices.Sorted(maps.Keys(columnKinds)) {
		if only := columnKinds[name].only; only == "" || only == server.Flavor {
			s.kinds = append(s.kinds, name)
		}
	}

	s.session.Exec("SET sql_mode = ''", "DROP DATABASE IF EXISTS shop", "CREATE DATABASE shop", "USE shop",
		"CREATE TABLE "+endTable+" (id INT AUTO_INCREMENT PRIMARY KEY)")
	s.end()
	return s
}

// avoid keeps the script from creating columns of some kinds.
func (s *script) avoid(kinds ...string) {
	s.kinds = slices.DeleteFunc(s.kinds, func(kind string) bool { return slices.Contains(kinds, kind) })
}

// fill creates the tables and rows for a snapshot.
func (s *script) fill() {
	for range 3 {
		s.createTable()
	}
	if !s.hidesColumns {
		return
	}

	definitions := []string{s.newName("id") + " INT PRIMARY KEY"}
	for _, kind := range []string{"text", "blob"} {
		for range 10 { // one for each last digit
			definitions = append(definitions, s.define(s.newName(kind)))
		}
	}
	s.run("CREATE TABLE z_1 (%s)", strings.Join(definitions, ", "))
}

// change makes random changes, and marks their end.
func (s *script) change(steps int) {
	s.createTable()
	for range steps {
		switch table := s.anyTable(); s.random.IntN(10) {
		case 0:
			s.changeTables(table)
		case 1, 2, 3:
			s.run("ALTER TABLE %s %s", table, s.alteration(table))
			s.insert(table)
		case 4, 5:
			s.transaction()
		default:
			s.changeRows(table)
		}
	}
	s.end()
}

func (s *script) end() {
	s.session.Exec("INSERT INTO " + endTable + " VALUES ()")
}

// run runs a statement. The server may refuse it, for example because of a duplicate key, but not for its syntax.
func (s *script) run(format string, args ...any) {
	statement := fmt.Sprintf(format, args...)
	err := s.session.Try(statement)

	if err != nil && strings.Contains(err.Error(), "ERROR 1064") {
		s.t.Fatal(err)
	}
	if err == nil && testing.Verbose() {
		s.t.Log(statement)
	}
}

func (s *script) createTable() {
	id := s.newName("id")
	definitions, key := []string{id + " INT NOT NULL"}, id
	for range 3 + s.random.IntN(10) {
		column := s.newColumn()
		if kindOf(column).canBeKey && key == id && !s.hidesColumns {
			key = column + ", " + id
			definitions = append(definitions, column+" "+s.choose(kindOf(column).types)+" NOT NULL")
		} else {
			definitions = append(definitions, s.define(column))
		}
	}

	switch s.random.IntN(6) {
	case 0: // no key
	case 1:
		definitions = append(definitions, "UNIQUE KEY ("+key+")")
	case 2:
		definitions[0] += " AUTO_INCREMENT PRIMARY KEY"
	default:
		definitions = append(definitions, "PRIMARY KEY ("+key+")")
	}

	table := s.newTable()
	options := s.choose("ENGINE=InnoDB | DEFAULT CHARSET=utf8mb4 | COMMENT='a table'")
	s.run("CREATE TABLE %s (%s) %s", table, strings.Join(definitions, ", "), options)
	s.insert(table)
}

// define returns a definition for a column.
func (s *script) define(column string) string {
	kind := kindOf(column)
	definition := column + " " + s.choose(kind.types)

	if isComputed := kind.values == "DEFAULT"; !isComputed {
		definition += " " + s.choose("NULL | NULL | NOT NULL")
	}
	if kind.defaults != "" && s.oneIn(2) {
		definition += " DEFAULT " + s.choose(kind.defaults)
	}

	// Debezium stops at a comment on a spatial column.
	isSpatial := strings.Contains(kind.types, "POINT") || strings.Contains(kind.types, "GEOMETRY")
	if !isSpatial && s.oneIn(5) {
		definition += " COMMENT 'a column'"
	}
	return definition
}

func (s *script) changeTables(table string) {
	switch s.random.IntN(7) {
	case 0:
		s.run("RENAME TABLE %s TO %s", table, s.newTable())
	case 1:
		s.run("ALTER TABLE %s RENAME TO %s", table, s.newTable())
	case 2:
		s.run("CREATE TABLE %s LIKE %s", s.newTable(), table)
	case 3:
		s.run("TRUNCATE TABLE %s", table)
	case 4:
		s.run("CREATE INDEX %s ON %s (%s)", s.newName("index"), table, s.idOf(table))
	case 5:
		shadow := s.newTable()
		s.run("CREATE TABLE %s LIKE %s", shadow, table)
		s.run("RENAME TABLE %s TO %s, %s TO %[1]s", table, s.newTable(), shadow)
	default:
		s.run("DROP TABLE %s", table)
		s.createTable()
	}
}

func (s *script) alteration(table string) string {
	column := s.pick(s.columnsOf(table))
	kind, _, _ := strings.Cut(column, "_")
	place := s.pick([]string{"", " FIRST", " AFTER " + s.idOf(table)})

	switch n := s.random.IntN(9); {
	case n == 0:
		return "RENAME COLUMN " + column + " TO " + s.newNameFor(column)
	case (n == 1 || kind == "id" || kindOf(column).canBeKey) && s.hasUniqueIndex(table):
		// Debezium does not follow the changes of a unique index that serves as the key.
	case n == 1 || kind == "id":
		add := "ADD PRIMARY KEY (" + s.idOf(table) + ")"
		return s.pick([]string{add, "DROP PRIMARY KEY", "DROP PRIMARY KEY, " + add})
	case n == 2:
		return "DROP COLUMN " + column
	case n == 3:
		return "MODIFY " + s.define(column) + place
	case n == 4:
		return "CHANGE " + column + " " + s.define(s.newNameFor(column)) + place
	case n == 5 && kindOf(column).defaults != "" && kind != "now":
		return "ALTER COLUMN " + column + " SET DEFAULT " + s.choose(kindOf(column).defaults)
	case n == 6:
		return "ADD " + s.define(s.newColumn()) + ", ADD " + s.define(s.newColumn())
	}
	return "ADD COLUMN " + s.define(s.newColumn()) + place
}

func (s *script) transaction() {
	s.run("BEGIN")
	for range 2 + s.random.IntN(3) {
		s.changeRows(s.anyTable())
	}
	s.run("%s", s.choose("COMMIT | COMMIT | COMMIT | ROLLBACK"))
}

func (s *script) changeRows(table string) {
	id := s.idOf(table)
	someRows := fmt.Sprintf("ORDER BY %s LIMIT %d", id, 1+s.random.IntN(3))

	switch s.random.IntN(6) {
	case 0:
		s.run("DELETE FROM %s %s", table, someRows)
	case 1:
		s.run("UPDATE %s SET %s = %[2]s + 1 %s", table, id, someRows)
	case 2, 3:
		column := s.pick(s.columnsOf(table))
		s.run("UPDATE %s SET %s = %s %s", table, column, s.valueFor(column), someRows)
	default:
		s.insert(table)
	}
}

func (s *script) insert(table string) {
	columns := s.session.Query("SHOW COLUMNS FROM " + table)

	var rows []string
	for range 1 + s.random.IntN(4) {
		var values []string
		for _, column := range columns {
			value := s.valueFor(column[0])
			if isNullable := column[2] == "YES"; isNullable && value != "DEFAULT" && s.oneIn(4) {
				value = s.choose("NULL | DEFAULT")
			}
			values = append(values, value)
		}
		rows = append(rows, "("+strings.Join(values, ", ")+")")
	}

	s.run("%s INTO %s VALUES %s", s.choose("INSERT | REPLACE"), table, strings.Join(rows, ", "))
}

func (s *script) valueFor(column string) string {
	return strings.Map(func(r rune) rune {
		if r == '#' {
			return '0' + s.random.Int32N(10)
		}
		return r
	}, s.choose(kindOf(column).values))
}

func (s *script) anyTable() string {
	return "`" + s.pick(s.list("SHOW TABLES LIKE 't%'")) + "`"
}

func (s *script) columnsOf(table string) []string {
	return s.list("SHOW COLUMNS FROM " + table)
}

func (s *script) hasUniqueIndex(table string) bool {
	return len(s.list("SHOW INDEX FROM "+table+" WHERE NOT non_unique AND key_name <> 'PRIMARY'")) > 0
}

func (s *script) idOf(table string) string {
	return s.list("SHOW COLUMNS FROM " + table + " LIKE 'id%'")[0]
}

// list returns the first column of a query.
func (s *script) list(query string) (values []string) {
	for _, row := range s.session.Query(query) {
		values = append(values, row[0])
	}
	return values
}

func (s *script) newTable() string {
	return "`" + s.newName(s.choose("t | t | t-x | t$")) + "`"
}

func (s *script) newColumn() string {
	return s.newName(s.pick(s.kinds)) + s.pick([]string{"", "", "", "$", "é"})
}

func (s *script) newName(prefix string) string {
	s.names++
	return fmt.Sprintf("%s_%d", prefix, s.names)
}

// newNameFor returns a new name for a column that the same masks and filters match. They go by its kind and its last
// digit. The connector would stop at a rename that uncovers a column.
func (s *script) newNameFor(column string) string {
	kind, _, _ := strings.Cut(column, "_")
	return s.newName(kind) + "00" + column[strings.LastIndexAny(column, "0123456789"):]
}

func (s *script) choose(alternatives string) string {
	return s.pick(strings.Split(alternatives, " | "))
}

func (s *script) pick(values []string) string {
	return values[s.random.IntN(len(values))]
}

func (s *script) oneIn(n int) bool {
	return s.random.IntN(n) == 0
}
