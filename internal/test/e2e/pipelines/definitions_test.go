package pipelines

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestAwkwardDefinitionsAreReplicated generates tables with awkward names, keys, widths and types. Whatever the source accepts must
// arrive in each relational target, as psql, mariadb and sqlite3 read it: after the first load, and after changes and a resync.
//
//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAwkwardDefinitionsAreReplicated(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	seed := testenv.Seed(t)
	for i, source := range []string{mySQL, mariaDB, postgres} {
		t.Run(source, func(t *testing.T) {
			g := &generator{Rand: rand.New(rand.NewPCG(seed, uint64(i))), db: newDatabase(t, source)}
			for len(g.tables) < testenv.Rounds(10, 40) {
				g.createTable()
			}
			p := newPipeline(g.db, mySQL, mariaDB, postgres, sqlite)

			p.once()
			g.compare(p)

			for _, table := range g.tables {
				g.change(table)
			}
			p.once()
			g.compare(p)
		})
	}
}

// The kinds of generated values. Each has one form in which it is compared.
type valueKind int

const (
	textValue valueKind = iota
	bytesValue
	numberValue // also a boolean
	floatValue
	doubleValue
	timeValue
	jsonValue
)

// columnType is a type of a source, with SQL expressions for some of its values.
type columnType struct {
	declared string
	kind     valueKind
	values   []string
	isForKey bool
}

func typeOf(declared string, kind valueKind, isForKey bool, values ...string) columnType {
	return columnType{declared: declared, kind: kind, values: values, isForKey: isForKey}
}

var (
	shortTexts = []string{"''", "'a'", "'A'", "'a '", "'é'", "'e'", "'007'", "'1e3'", "'it''s'", "'😀'", "'NULL'", `'"?%'`}
	documents  = []string{`'{"a": [1, 2.5, null], "": {"é": "\""}}'`, "'[]'", "'null'", "'7'", `'"text"'`, "'9007199254740993'"}
	dates      = []string{"'0001-01-01'", "'1582-10-10'", "'1969-12-31'", "'2024-02-29'", "'9999-12-31'"}
	timestamps = []string{"'1000-01-01 00:00:00'", "'1969-12-31 23:59:59.999999'", "'2024-02-29 10:00:00.5'", "'9999-12-31 23:59:59.999999'"}

	// The first types of each list are small enough for wide tables.
	commonTypes = []columnType{
		typeOf("VARCHAR(5)", textValue, true, shortTexts...),
		typeOf("SMALLINT", numberValue, true, "-32768", "0", "32767"),
		typeOf("BOOLEAN", numberValue, true, "true", "false"),
		typeOf("DATE", timeValue, true, dates...),
		typeOf("INT", numberValue, true, "-2147483648", "1", "2", "2147483647"),
		typeOf("BIGINT", numberValue, true, "-9223372036854775808", "9007199254740993", "9007199254740992", "9223372036854775807"),
		typeOf("CHAR(4)", textValue, true, shortTexts...),
		typeOf("VARCHAR(700)", textValue, true, "REPEAT('😀', 700)", "CONCAT(REPEAT('a', 699), 'b')", "REPEAT('a', 700)", "'a'"),
		typeOf("TEXT", textValue, false, "REPEAT('long ', 5000)", `'back\slash'`, "'two\nlines\t'", "''"),
		typeOf("DECIMAL(5,2)", numberValue, true, "-999.99", "0", "0.1", "10"),
		typeOf("DECIMAL(20,0)", numberValue, true, "99999999999999999999", "99999999999999999998", "-1"),
		typeOf("DECIMAL(65,30)", numberValue, true, "0.000000000000000000000000000001", "-12345678901234567890123456789012345.5", "1"),
		typeOf("FLOAT4", floatValue, true, "0.1", "16777216", "16777218", "-3.4e38", "1.17549435e-38"),
		typeOf("FLOAT8", doubleValue, true, "0.30000000000000004", "0.3", "1.7976931348623157e308", "1e-300", "1e15"),
		typeOf("JSON", jsonValue, false, documents...),
	}
	mySQLTypes = []columnType{
		typeOf("ENUM('yes', 'Neither, nor', 'it''s', '2')", textValue, true, "'yes'", "'Neither, nor'", "'it''s'", "'2'"),
		typeOf("TINYINT UNSIGNED", numberValue, true, "0", "255"),
		typeOf("VARCHAR(6) CHARACTER SET latin1", textValue, true, "'Größe'", "'€'", "'a'"),
		typeOf("SET('a', 'b')", textValue, true, "''", "'a,b'", "'b'"),
		typeOf("BIGINT UNSIGNED", numberValue, true, "18446744073709551615", "18446744073709551614", "0"),
		typeOf("TINYINT(1)", numberValue, true, "-128", "2"),
		typeOf("YEAR", numberValue, true, "1901", "2155"),
		typeOf("VARCHAR(2500) CHARACTER SET latin1", textValue, true, "REPEAT('ü', 2500)", "CONCAT(REPEAT('ü', 2499), 'x')", "'a'"),
		typeOf("VARCHAR(9) COLLATE utf8mb4_bin", textValue, true, shortTexts...),
		typeOf("BINARY(3)", bytesValue, true, "x'00'", "x'ff20'", "x'010203'"),
		typeOf("VARBINARY(2000)", bytesValue, true, "x''", "x'00'", "x'0000'", "REPEAT(x'ff', 2000)"),
		typeOf("BLOB", bytesValue, false, "x''", "REPEAT(x'005c27', 9000)"),
		typeOf("DATETIME(6)", timeValue, true, timestamps...),
		typeOf("TIMESTAMP(3) NULL", timeValue, false, "'1970-01-01 00:00:01'", "'2038-01-19 03:14:07.999'"),
		typeOf("TIME(6)", timeValue, true, "'-838:59:59'", "'00:00:00'", "'24:00:00'", "'-00:00:00.000001'"),
	}
	postgresTypes = []columnType{
		typeOf("TEXT", textValue, true, shortTexts...),
		typeOf("UUID", textValue, true, "'00000000-0000-0000-0000-000000000000'", "'ffffffff-ffff-4fff-bfff-ffffffffffff'"),
		typeOf("INET", textValue, true, "'10.0.0.0/8'", "'2001:db8::/32'"),
		typeOf("TEXT", textValue, true, "REPEAT('a', 9000)", "REPEAT('a', 9000) || ' '", "REPEAT('😀', 1000)"),
		typeOf("NUMERIC", numberValue, true, "1e80", "-0.000000000000000000000000000000000001", "1.5", "10"),
		typeOf("NUMERIC(70,40)", numberValue, true, "1e-40", "-1e29"),
		typeOf("NUMERIC(5,-2)", numberValue, true, "1234500", "-100"),
		typeOf("BYTEA", bytesValue, true, `'\x'`, `'\x00'`, `'\x0000'`, "decode(REPEAT('ff', 4000), 'hex')"),
		typeOf("TIMESTAMP", timeValue, true, timestamps...),
		typeOf("TIMESTAMPTZ", timeValue, true, timestamps...),
		typeOf("TIME", timeValue, true, "'00:00:00'", "'24:00:00'", "'23:59:59.999999'"),
		typeOf("JSONB", jsonValue, true, documents...),
	}

	// Many of these collide with each other in some target, or with what a database or a pipeline names itself.
	awkwardNames = []string{
		"user", "User", "USER", "user_pkey", "order", "select", "Größe", "GRÖSSE", "größe", "é", "É", "e", "ı", "İ", "i", "I", "名前", "😀", "😁",
		"a b", "a.b", "a_b", "a ", " a", "a-b", "a/b", `a\b`, "it's", `"`, "`", "?", "$1", ":a", "%", "%s", "#", "a;--", "1", "1e3", "null",
		"_row_number", "_row_hash", "_penstock_tables", "_penstock_key", "_penstock_1", "sqlite_master", "pg_class", "rowid", "oid", "ctid",
		"xmin", "db_row_id", "my_row_id", "excluded", "t", "v", "c1", "PRIMARY", "value", strings.Repeat("n", 63), strings.Repeat("n", 62) + "N",
		strings.Repeat("n", 64), strings.Repeat("ü", 31), strings.Repeat("ü", 40) + "a", strings.Repeat("ü", 40) + "b", strings.Repeat("-", 45),
	}
)

// generator makes tables and rows in a source. It leaves out what the source refuses.
type generator struct {
	*rand.Rand
	db     *database
	tables []*generatedTable
	rows   int
}

type generatedColumn struct {
	name string
	columnType
	isKey bool
}

// generatedTable is a table whose first column numbers its rows, and has a name that no other table has.
type generatedTable struct {
	name, definition string
	columns          []generatedColumn
}

func oneOf[T any](g *generator, choices []T) T { return choices[g.IntN(len(choices))] }

// try reports whether the source accepts a statement. Backslashes are no escapes in it.
func (g *generator) try(statement string) bool {
	_, err := g.db.Exec(g.db.either("SET sql_mode = 'STRICT_ALL_TABLES,NO_BACKSLASH_ESCAPES'; ", "") + statement)
	return err == nil
}

func (g *generator) createTable() {
	const smallTypes = 3
	own := mySQLTypes
	if g.db.kind == postgres {
		own = postgresTypes
	}
	types, width := slices.Concat(commonTypes, own), 1+g.IntN(10)
	keyWidth := oneOf(g, []int{0, 1, 1, 1, 2, 2, 3, 5, 16, 20})
	if g.IntN(6) == 0 {
		types, width = slices.Concat(commonTypes[:smallTypes], own[:smallTypes]), 150+g.IntN(600)
	}

	marker := generatedColumn{name: fmt.Sprint("row_of_", len(g.tables)), columnType: typeOf("INT", numberValue, true)}
	table := &generatedTable{name: g.name(), columns: []generatedColumn{marker}}
	parts, key := []string{marker.name + " INT"}, []string{}
	for i := range max(width, keyWidth) {
		c := generatedColumn{name: g.name(), columnType: oneOf(g, types)}
		if i >= 8 || slices.ContainsFunc(table.columns, func(other generatedColumn) bool { return other.name == c.name }) {
			c.name = fmt.Sprint("q", i)
		}
		if c.isKey = c.isForKey && len(key) < keyWidth; c.isKey {
			key = slices.Insert(key, g.IntN(len(key)+1), g.db.quote(c.name))
		}
		table.columns, parts = append(table.columns, c), append(parts, g.db.quote(c.name)+" "+c.declared)
	}
	if len(key) > 0 {
		parts = append(parts, "PRIMARY KEY ("+strings.Join(key, ", ")+")")
	}

	name := g.db.quote(table.name)
	table.definition = "CREATE TABLE " + name + " (" + strings.Join(parts, ", ") + ")"
	if g.try(table.definition + g.db.either(" CHARACTER SET utf8mb4", "; ALTER TABLE "+name+" REPLICA IDENTITY FULL")) {
		g.tables = append(g.tables, table)
		g.insert(table)
	}
}

// name returns an awkward name that the source keeps as it is, if it takes it. PostgreSQL cuts long ones, MySQL replaces emoji,
// and the queries of MariaDB take a dotless ı for a column with an i.
func (g *generator) name() string {
	for {
		name := oneOf(g, awkwardNames)
		if isPostgres := g.db.kind == postgres; isPostgres && len(name) < 64 || !isPostgres && !strings.ContainsAny(name, "😀😁ı") {
			return name
		}
	}
}

func (g *generator) value(c generatedColumn) string {
	if !c.isKey && g.IntN(5) == 0 {
		return "NULL"
	}
	return oneOf(g, c.values)
}

func (g *generator) insert(table *generatedTable) {
	for range 6 {
		g.rows++
		values := []string{strconv.Itoa(g.rows)}
		for _, c := range table.columns[1:] {
			values = append(values, g.value(c))
		}
		g.try("INSERT INTO " + g.db.quote(table.name) + " VALUES (" + strings.Join(values, ", ") + ")")
	}
}

// change inserts, updates and deletes rows, also their keys. It gives some tables a column that needs a resync.
func (g *generator) change(table *generatedTable) {
	name, number := g.db.quote(table.name), table.columns[0].name
	g.insert(table)
	g.try(fmt.Sprintf("DELETE FROM %s WHERE %s %% 4 = 0", name, number))
	for remainder := range 6 {
		c := oneOf(g, table.columns[1:])
		g.try(fmt.Sprintf("UPDATE %s SET %s = %s WHERE %s %% 6 = %d", name, g.db.quote(c.name), g.value(c), number, remainder))
	}

	if g.IntN(4) == 0 && g.try("ALTER TABLE "+name+" ADD added INT DEFAULT "+g.db.either("(2 + 3)", "random() * 9")) {
		table.columns = append(table.columns, generatedColumn{name: "added", columnType: typeOf("INT", numberValue, false)})
	}
}

// client is the command line client of a database.
type client struct {
	t         *testing.T
	kind, url string
}

// read runs queries, and returns their rows. No value may have a tab or a line break.
func (c client) read(queries ...string) (rows [][]string) {
	c.t.Helper()
	address, err := url.Parse(c.url)
	must(c.t, err)

	cmd := exec.Command("mariadb", "--no-defaults", "--batch", "--skip-column-names", "--default-character-set=utf8mb4", "--binary-mode",
		"--host=127.0.0.1", "--port="+address.Port(), "--user=root", "--init-command=SET time_zone = '+00:00'", address.Path[1:])
	switch c.kind {
	case postgres:
		cmd = exec.Command("psql", "--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--field-separator=\t", "-v", "ON_ERROR_STOP=1", c.url)
		queries = slices.Insert(queries, 0, "SET client_encoding = 'UTF8'", "SET TimeZone = 'UTC'")
	case sqlite:
		cmd = exec.Command("sqlite3", "-bail", "-separator", "\t", address.Path)
	}

	var complaints strings.Builder
	cmd.Stdin, cmd.Stderr = strings.NewReader(strings.Join(queries, ";\n")+";\n"), &complaints
	printed, err := cmd.Output()
	if err != nil {
		c.t.Fatalf("the client of %s has failed: %v: %.1000s", c.kind, err, complaints.String())
	}
	for line := range strings.Lines(string(printed)) {
		rows = append(rows, strings.Split(strings.TrimSuffix(line, "\n"), "\t"))
	}
	return rows
}

func (c client) quote(name string) string {
	if c.kind == sqlite {
		c.kind = postgres
	}
	return (&database{kind: c.kind}).quote(name)
}

// hexOf returns an expression for the hexadecimal digits of a value's text, or for - if it is null.
func (c client) hexOf(name string, kind valueKind) string {
	name = c.quote(name)
	isFloat := kind == floatValue || kind == doubleValue

	var digits string
	switch {
	case c.kind == postgres && kind == bytesValue:
		digits = "encode(" + name + ", 'hex')"
	case c.kind == postgres:
		digits = "encode(convert_to(format('%s', " + name + "), 'UTF8'), 'hex')"
	case c.kind == sqlite && isFloat: // it prints too few digits
		digits = "hex(ieee754_mantissa(" + name + ") || 'p' || ieee754_exponent(" + name + "))"
	case c.kind == sqlite, kind == bytesValue:
		digits = "hex(" + name + ")"
	case isFloat:
		digits = "HEX(CONCAT(" + name + " + 0e0))"
	default:
		digits = "HEX(CONVERT(" + name + " USING utf8mb4))"
	}
	return "CASE WHEN " + name + " IS NULL THEN '-' ELSE " + digits + " END"
}

var zerosOfFraction = regexp.MustCompile(`\.0*$|(\.\d*[1-9])0+$`)

// comparable returns one form for the texts that clients print for a value.
func (k valueKind) comparable(digits string) string {
	decoded, err := hex.DecodeString(digits)
	text := string(decoded)
	if err != nil {
		return "NULL"
	}

	switch k {
	case numberValue, floatValue, doubleValue:
		number, isNumber := new(big.Rat).SetString(strings.NewReplacer("t", "1", "f", "0").Replace(text))
		if !isNumber {
			break
		}
		single, _ := number.Float32()
		double, _ := number.Float64()
		return fmt.Sprint(map[valueKind]any{numberValue: number.RatString(), floatValue: single, doubleValue: double}[k])
	case timeValue:
		return zerosOfFraction.ReplaceAllString(strings.TrimSuffix(strings.TrimSuffix(text, "+00"), "+00:00"), "$1")
	case jsonValue:
		var document any
		decoder := json.NewDecoder(strings.NewReader(text))
		if decoder.UseNumber(); decoder.Decode(&document) == nil {
			decoded, _ = json.Marshal(document)
		}
	}
	return strconv.Quote(string(decoded))
}

// placement has the names that a table and its columns have in a database.
type placement struct {
	table   string // in quotes
	columns map[string]string
}

// placements returns those of the tables in a target, by the names of their first columns. Only the states of the tables say which
// names a pipeline has chosen.
func (c client) placements(namespace string) map[string]placement {
	prefix := ""
	if c.kind == postgres {
		prefix = c.quote(namespace) + "."
	}

	found := map[string]placement{}
	for _, r := range c.read("SELECT " + c.hexOf("name", textValue) + ", " + c.hexOf("state", textValue) + " FROM " + prefix + "_penstock_tables") {
		var state struct {
			Live struct {
				Columns []struct{ Name, Source string }
			}
		}
		name, _ := hex.DecodeString(r[0])
		text, _ := hex.DecodeString(r[1])
		must(c.t, json.Unmarshal(text, &state))

		p := placement{table: prefix + c.quote(string(name)), columns: map[string]string{}}
		for _, column := range slices.Backward(state.Live.Columns) { // those of the source are first, and win
			p.columns[column.Source] = column.Name
		}
		found[state.Live.Columns[0].Source] = p
	}
	return found
}

// readTables returns the rows of all tables by their numbers. Each begins with the index of its table.
func (c client) readTables(tables []*generatedTable, place func(*generatedTable) placement) map[string][]string {
	var queries []string
	for i, table := range tables {
		p, selected := place(table), []string{strconv.Itoa(i)}
		for _, column := range table.columns {
			selected = append(selected, c.hexOf(p.columns[column.name], column.kind))
		}
		queries = append(queries, "SELECT "+strings.Join(selected, ", ")+" FROM "+p.table)
	}

	rows := map[string][]string{}
	for _, r := range c.read(queries...) {
		index, _ := strconv.Atoi(r[0])
		for i, column := range tables[index].columns {
			r[i+1] = column.kind.comparable(r[i+1])
		}
		if rows[r[1]] != nil {
			c.t.Errorf("%s has row %s twice", c.kind, r[1])
		}
		rows[r[1]] = r
	}
	return rows
}

// compare fails the test unless each target has the rows of the source.
func (g *generator) compare(p *pipeline) {
	t, source := g.db.t, client{t: g.db.t, kind: g.db.kind, url: g.db.url}
	want := source.readTables(g.tables, func(table *generatedTable) placement {
		own := placement{table: source.quote(table.name), columns: map[string]string{}}
		for _, c := range table.columns {
			own.columns[c.name] = c.name
		}
		return own
	})
	if len(want) < len(g.tables) {
		t.Fatalf("the source has accepted only %d rows", len(want))
	}

	for _, target := range p.targets {
		c := client{t: t, kind: target.kind, url: target.url}
		placements := c.placements(g.db.namespace)
		got := c.readTables(g.tables, func(table *generatedTable) placement { return placements[table.columns[0].name] })
		if len(got) != len(want) {
			t.Errorf("%s has %d rows, and the source %d", c.kind, len(got), len(want))
		}
		for number, r := range want {
			g.compareRow(c.kind, got[number], r)
		}
	}
	if t.Failed() {
		t.FailNow()
	}
}

func (g *generator) compareRow(target string, got, want []string) {
	index, _ := strconv.Atoi(want[0])
	table := g.tables[index]
	if got == nil {
		g.db.t.Errorf("%s lacks row %s of %.600s", target, want[1], table.definition)
		return
	}

	for i, c := range table.columns {
		if got[i+1] != want[i+1] {
			g.db.t.Errorf("%s has %.80s for %.80s in row %s, column %q %s of table %q", target, got[i+1], want[i+1], want[1], c.name, c.declared, table.name)
			return
		}
	}
}
