package pipelines

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// exactType is a type of a server, with SQL for its extreme values.
type exactType struct {
	declared string
	values   []string
}

// texts returns a type whose values are strings. They are separated by |.
func texts(declared, list string) exactType {
	t := exactType{declared: declared}
	for text := range strings.SplitSeq(list, "|") {
		t.values = append(t.values, "'"+strings.ReplaceAll(text, "'", "''")+"'")
	}
	return t
}

// expressions is like texts for values that are SQL.
func expressions(declared, list string) exactType {
	return exactType{declared, strings.Split(list, "|")}
}

const userTypesInPostgres = `CREATE TYPE mood AS ENUM ('', 'ok 👍', 'a,b', 'NULL'); CREATE TYPE pair AS (a numeric, b text[]);
	CREATE DOMAIN grid AS int[]; CREATE DOMAIN amount AS numeric; CREATE DOMAIN document AS json; CREATE EXTENSION hstore`

const (
	oddFloats     = "NaN|Infinity|-Infinity|-0|0.1|"
	oddTimestamps = "infinity|-infinity|4713-11-24 00:00:00 BC|0001-12-31 23:59:59.5 BC|1582-10-10|10000-01-01|" +
		"294247-01-10 04:00:25.2|294276-12-31 23:59:59"
)

// scalarsOfPostgres has the built-in types of PostgreSQL that a column can have, and one of each kind that users create.
var scalarsOfPostgres = []exactType{
	texts("boolean", "t|f"),
	texts("smallint", "-32768|32767"),
	texts("integer", "-2147483648|2147483647"),
	texts("bigint", "-9223372036854775808|9223372036854775807"),
	texts("oid", "0|4294967295"),
	texts("real", oddFloats+"1e-45|3.4028235e38"),
	texts("double precision", oddFloats+"5e-324|1.7976931348623157e308"),
	texts("numeric", "NaN|Infinity|-Infinity|0.000|1.10|1e1000|-1e-1000"),
	texts("numeric(10,2)", "NaN|0|-99999999.99"),
	texts("numeric(3,-2)", "NaN|-99900"),
	texts("numeric(2,5)", "0.00099"),
	texts("money", "-92233720368547758.08|92233720368547758.07|0"),
	texts("text", `|NULL|a |\N|"{😀,}"`+"|\t\r\n"),
	texts("varchar(3)", "|a  |😀😀😀"),
	texts("char(3)", "|a|😀"),
	texts("bpchar", "a  |b"),
	texts(`"char"`, `|a|\377`),
	texts("name", "|"+strings.Repeat("n", 63)),
	texts("bytea", `\x|\x00|\x5c22ff`),
	texts("bit(1)", "0|1"),
	texts("bit(70)", strings.Repeat("0", 70)+"|"+strings.Repeat("01", 35)),
	texts(`"bit"`, "|0|001|10"),
	texts("varbit", "|0|0010"),
	texts("date", "infinity|-infinity|4713-11-24 BC|0001-02-29 BC|1582-10-10|10000-01-01|5874897-12-31"),
	texts("time", "00:00|24:00|23:59:59.999999"),
	texts("time(2)", "24:00|00:00:00.01"),
	texts("timetz", "24:00-15:59|00:00+15:59:59|10:00:00.5+00"),
	texts("timestamp", oddTimestamps+".999999"),
	texts("timestamp(3)", oddTimestamps),
	texts("timestamptz", oddTimestamps+".999999"),
	texts("interval", "0|1 mon -30 days|-0.000001 s|-1 day 25:00|178956970 years 7 mons 2147483647 days 2562047788:00:54.775807|"+
		"P-178956970Y-8M-2147483648DT-2562047788H-54.775807S"),
	texts("interval day to second(1)", "1 day 00:00:00.1"),
	texts("uuid", "00000000-0000-0000-0000-000000000000|ffffffff-ffff-ffff-ffff-ffffffffffff"),
	texts("json", `null| {"b": 1,  "a": 1e400, "a": 2.50} |"\u0000"|"\ud83d\ude00"|[[1], [2]]`),
	texts("jsonb", `null|{"a": 1.50, "": 1e30}|"\\u0000"|[[1], [2]]|12345678901234567890.000000000000000000001`),
	texts("jsonpath", `$.a[*] ? (@ > 1.50)|strict $."😀"`),
	texts("xml", `|text|<a b="&amp;">😀</a>|<?xml version="1.0" standalone="yes"?><a/>`),
	texts("inet", "0.0.0.0/0|10.0.0.1|::ffff:1.2.3.4/120"),
	texts("cidr", "10.0.0.1/32|::/0"),
	texts("macaddr", "ff:ff:ff:ff:ff:ff"),
	texts("macaddr8", "00:00:00:00:00:00:00:01"),
	texts("point", "(NaN,NaN)|(-0,Infinity)|(5e-324,1e308)"),
	texts("line", "{1,-1,0.1}|{NaN,1,Infinity}"),
	texts("lseg", "[(0,0),(1e308,NaN)]"),
	texts("box", "(1,1),(0,0)|(Infinity,0.1),(-0,0)"),
	texts("path", "[(0,0),(1,1)]|((0,0))"),
	texts("polygon", "((0,0),(1,1),(0.1,2))"),
	texts("circle", "<(0,0),0>|<(1,1),NaN>"),
	texts("tsvector", "|'a b':1A,16383 😀"),
	texts("tsquery", "|!a:*B <2> 'b c'"),
	texts("int4range", "empty|(,)|[-2147483648,2147483647)"),
	texts("int8range", "empty|[1,)"),
	texts("numrange", "[1.10,NaN]|(-Infinity,Infinity)"),
	texts("daterange", "[-infinity,infinity]|[4713-11-24 BC,)"),
	texts("tsrange", "[-infinity,294276-12-31]"),
	texts("tstzrange", "(2000-01-01 00:00+05:30,infinity)"),
	texts("int4multirange", "{}|{[1,2),[5,)}"),
	texts("int8multirange", "{(,)}"),
	texts("nummultirange", "{[1.0,1.00]}"),
	texts("datemultirange", "{[2000-01-01,infinity]}"),
	texts("tsmultirange", "{(,2000-01-01)}"),
	texts("tstzmultirange", "{[2000-01-01 00:00+01,)}"),
	texts("pg_lsn", "0/0|FFFFFFFF/FFFFFFFF"),
	texts("pg_snapshot", "10:20:10,14"),
	texts("txid_snapshot", "10:20:"),
	texts("tid", "(4294967295,65535)"),
	texts("xid", "4294967295"),
	texts("xid8", "18446744073709551615"),
	texts("cid", "0|4294967295"),
	texts("int2vector", "|1 -2"),
	texts("oidvector", "|1 4294967295"),
	texts("refcursor", "a b"),
	texts("aclitem", "=r/postgres"),
	texts("regclass", "pg_class|-"),
	texts("regtype", "int[]|-"),
	texts("regproc", "now"),
	texts("regprocedure", "abs(int)"),
	texts("regoper", "0"),
	texts("regoperator", "+(int,int)"),
	texts("regconfig", "english"),
	texts("regdictionary", "simple"),
	texts("regnamespace", "public"),
	texts("regrole", "postgres"),
	texts("regcollation", `"C"`),
	texts("mood", "|ok 👍|a,b|NULL"),
	texts("pair", `(,)|(NaN,"[0:0]={""a b""}")`),
	texts("grid", "{}|[0:1]={1,2}|{{1},{2}}"),
	texts("amount", "NaN|1.0"),
	texts("document", `"\u0000"|[1.0 ]`),
	texts("hstore", `|a=>NULL, "b\""=>"😀"`),
}

// typesOfPostgres returns the scalar types, and two arrays of each. Only one of those has values with several dimensions.
func typesOfPostgres() []exactType {
	all := slices.Clone(scalarsOfPostgres)
	for _, t := range scalarsOfPostgres {
		if strings.HasSuffix(t.declared, "vector") && t.declared != "tsvector" || t.declared == "grid" { // ARRAY takes those for arrays
			continue
		}

		elements := strings.Join(t.values, "::"+t.declared+", ") + "::" + t.declared + ", NULL"
		flat := exactType{t.declared + "[]", []string{"'{}'", "ARRAY[" + elements + "]"}}
		flat.values = append(flat.values, fmt.Sprintf("array_fill(%s::%s, '{2}', '{-1}')", t.values[0], t.declared))
		all = append(all, flat, exactType{flat.declared, []string{"ARRAY[[" + elements + "], [" + elements + "]]", flat.values[2]}})
	}
	return all
}

const oddDates = "0000-00-00|2001-00-00|2001-02-00|2001-02-31|0000-01-01|0001-01-01|1582-10-10|1970-01-01|9999-12-31"

// typesOfMySQL has the types of MySQL and MariaDB. A server that lacks one of them, or refuses a value, is tested without it.
var typesOfMySQL = []exactType{
	texts("TINYINT", "-128|127"),
	texts("TINYINT(1)", "-1|2"),
	texts("TINYINT UNSIGNED", "0|255"),
	texts("SMALLINT", "-32768|32767"),
	texts("SMALLINT UNSIGNED", "65535"),
	texts("MEDIUMINT", "-8388608|8388607"),
	texts("MEDIUMINT UNSIGNED", "16777215"),
	texts("INT", "-2147483648|2147483647"),
	texts("INT(12) UNSIGNED ZEROFILL", "0|4294967295"),
	texts("BIGINT", "-9223372036854775808|9223372036854775807"),
	texts("BIGINT UNSIGNED", "0|18446744073709551615"),
	texts("DECIMAL(65,30)", "0|-"+strings.Repeat("9", 35)+"."+strings.Repeat("9", 30)),
	texts("DECIMAL(38,38)", "0."+strings.Repeat("1", 38)),
	texts("DECIMAL(5,2) UNSIGNED ZEROFILL", "0|1.5"),
	expressions("FLOAT", "-0e0|1e-45|3.402823e38|16777216|0.1"),
	expressions("FLOAT(7,3)", "0.001|-9999.999"),
	expressions("DOUBLE", "-0e0|5e-324|1.7976931348623157e308|0.30000000000000004"),
	expressions("DOUBLE(20,2)", "0.1|7.94|-123456789012345.67"),
	expressions("BIT(1)", "0|1"),
	expressions("BIT(9)", "0|257"),
	expressions("BIT(64)", "0|18446744073709551615"),
	texts("DATE", oddDates),
	texts("DATETIME", oddDates+"|0000-00-00 10:11:12"),
	texts("DATETIME(6)", "0000-00-00 00:00:00.000001|2001-00-01 01:02:03.5|9999-12-31 23:59:59.999999"),
	texts("TIMESTAMP(3) NULL", "0000-00-00|1970-01-01 00:00:01|2038-01-19 03:14:07.999"),
	texts("TIME", "-838:59:59|838:59:59|24:00:00"),
	texts("TIME(6)", "-00:00:00.000001|00:00:00"),
	expressions("YEAR", "0|1901|2155"),
	texts("CHAR(3) CHARACTER SET utf8mb4", "|a|😀"),
	texts("VARCHAR(3) COLLATE utf8mb4_bin", "|a |A|😀"),
	expressions("VARCHAR(3) CHARACTER SET utf8mb3", "'é'|x'00'|x'eda080'"),
	expressions("VARCHAR(3) CHARACTER SET latin1", "x'81'|x'80ff'"),
	expressions("VARCHAR(3) CHARACTER SET ascii", "'a'|x'e9'"),
	expressions("VARCHAR(3) COLLATE cp1250_bin", "x'81'|x'83'|x'8a'"),
	expressions("VARCHAR(3) COLLATE cp932_bin", "x'8790'|x'81e0'|x'5c'"),
	expressions("CHAR(3) CHARACTER SET sjis", "x'5c'|x'815f'|x'f040'"),
	expressions("VARCHAR(3) CHARACTER SET gbk", "x'd6d0'|x'a140'"),
	expressions("VARCHAR(3) CHARACTER SET swe7", "x'5b'|x'7f'"),
	expressions("CHAR(3) COLLATE ucs2_bin", "''|x'0061'|x'd800'|x'00e9d83dde00'"),
	expressions("VARCHAR(3) CHARACTER SET utf16", "''|x'd83dde00'"),
	expressions("TEXT CHARACTER SET utf32", "''|x'0010ffff'"),
	texts("TINYTEXT", "|a "),
	expressions("MEDIUMTEXT", "REPEAT('a', 70000)"),
	expressions("LONGTEXT", "x'00'|'null'"),
	expressions("BINARY(3)", "x''|x'20'|x'ff00ff'"),
	expressions("VARBINARY(3)", "x''|x'00'|x'0000'"),
	expressions("TINYBLOB", "x''"),
	expressions("BLOB", "x'005c27ff'"),
	expressions("MEDIUMBLOB", "REPEAT(x'ff', 70000)"),
	expressions("LONGBLOB", "x'00'"),
	texts("ENUM('2', '1', 'ok 👍', 'it''s') CHARACTER SET utf8mb4", "invalid|1|2|ok 👍|it's"),
	texts("ENUM('', 'a')", "|a"),
	texts("SET('a', 'b', '👍') CHARACTER SET utf8mb4", "|a,b|👍"),
	texts("JSON", `null|{"b": 1.5, "a": [1e300, -0.0, 18446744073709551615]}|"😀"`),
	expressions("POINT", "POINT(-0e0, 1e308)|ST_GeomFromText('POINT(1 2)', 4326)"),
	expressions("LINESTRING", "ST_GeomFromText('LINESTRING(0 0, 0.1 1)')"),
	expressions("POLYGON", "ST_GeomFromText('POLYGON((0 0, 1 0, 1 1, 0 0))', 3857)"),
	expressions("MULTIPOINT", "ST_GeomFromText('MULTIPOINT(0 0, 1 1)')"),
	expressions("MULTILINESTRING", "ST_GeomFromText('MULTILINESTRING((0 0, 1 1))')"),
	expressions("MULTIPOLYGON", "ST_GeomFromText('MULTIPOLYGON(((0 0, 1 0, 1 1, 0 0)))')"),
	expressions("GEOMETRYCOLLECTION", "ST_GeomFromText('GEOMETRYCOLLECTION EMPTY')"),
	expressions("GEOMETRY", "POINT(1, 2)|ST_GeomFromText('GEOMETRYCOLLECTION(POINT(1 1))', 3857)"),
	expressions("VECTOR(2)", "x'0000008000000000'|x'ffff7f7f01000000'"),
	texts("UUID", "00000000-0000-0000-0000-000000000000|123e4567-e89b-12d3-a456-426614174000"),
	texts("INET4", "0.0.0.0|255.255.255.255"),
	texts("INET6", "::|::ffff:1.2.3.4|1:0:1::"),
}

// TestGeneratedTablesArriveExactly gives each type a column outside a key, and some types a key. The full schema must bring all
// values to a server of the same kind, as that prints them: by a load, and through inserts, updates and deletes.
//
//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestGeneratedTablesArriveExactly(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	seed := testenv.Seed(t)

	for i, kind := range []string{postgres, mySQL, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			g := &exactGenerator{Rand: rand.New(rand.NewPCG(seed, uint64(i))), db: newDatabase(t, kind), types: typesOfMySQL}
			if kind == postgres {
				g.db.exec(userTypesInPostgres)
				g.types = typesOfPostgres()
			}
			g.createTables(testenv.Rounds(8, 60))
			p, targets := newFullPipeline(g.db, kind)

			g.insert(0)
			p.once()
			g.compare(targets[0])

			g.insert(rowsOfRound)
			g.change()
			p.once()
			g.compare(targets[0])
			g.expectOnlyStarsForJSON(p)
		})
	}
}

// expectOnlyStarsForJSON fails the test unless verify finds all tables equal. The only star that it may give is the one for
// the largest unsigned integer in MySQL's JSON, which verify compares as a float.
func (g *exactGenerator) expectOnlyStarsForJSON(p *pipeline) {
	isJSON := map[string]bool{}
	for _, table := range g.tables {
		for i, c := range table.columns {
			isJSON[fmt.Sprintf("%s.%s.c%d", g.db.name, table.name, i)] = g.db.kind == mySQL && c.declared == "JSON"
		}
	}

	report := p.verify()
	if len(report.Tables) != len(g.tables) {
		p.t.Errorf("verify reports %d of %d tables", len(report.Tables), len(g.tables))
	}
	for _, table := range report.Tables {
		isUnexpected := func(e api.Exception) bool {
			return !isJSON[table.Table+"."+e.Column] || !strings.Contains(e.Reason, "digits of a 64-bit float")
		}
		if table.Verdict != api.VerdictEqual && table.Verdict != api.VerdictSkipped || slices.ContainsFunc(table.Exceptions, isUnexpected) {
			p.t.Errorf("verify reports %+v", table)
		}
	}
}

// rowsOfRound is at least the number of values that a type has.
const rowsOfRound = 10

// exactTable has a column n that numbers its rows, and the columns c0, c1 and so on.
type exactTable struct {
	name    string
	columns []exactType
}

type exactGenerator struct {
	*rand.Rand
	db     *database
	types  []exactType
	tables []exactTable
}

// try reports whether the source accepts a statement.
func (g *exactGenerator) try(statement string) bool {
	_, err := g.db.Exec(g.db.either("SET sql_mode = 'ALLOW_INVALID_DATES,NO_BACKSLASH_ESCAPES'; ", "") + statement)
	return err == nil
}

// createTables spreads all types over tables with and without a key, and adds so many tables whose key has a random type.
func (g *exactGenerator) createTables(keyed int) {
	const width = 30
	types := slices.DeleteFunc(slices.Clone(g.types), func(t exactType) bool {
		return g.db.kind != postgres && !g.try("CREATE TEMPORARY TABLE probe (c "+t.declared+"); DROP TEMPORARY TABLE probe")
	})
	g.Shuffle(len(types), func(i, j int) { types[i], types[j] = types[j], types[i] })

	for columns := range slices.Chunk(types, width) {
		if !g.create(columns, []string{"", ", PRIMARY KEY (n)"}[len(g.tables)%2]) {
			g.db.t.Fatalf("the source has refused a table with %v", columns)
		}
	}

	for i := 0; i < len(types) && keyed > 0; i++ {
		if g.createKeyed(types[i]) {
			keyed--
		}
	}
	for _, t := range types {
		if slices.Contains(awkwardKeys, t.declared) {
			g.createKeyed(t)
		}
	}
}

// awkwardKeys are the types that get a key with every seed, since each needs code of its own there.
var awkwardKeys = []string{"amount[]", "bit(70)[]", `"bit"[]`, "CHAR(3) COLLATE ucs2_bin"}

// createKeyed creates a table whose key has a type, if the source can have such a key. PostgreSQL accepts any array as a key, but
// if it can't compare the elements, the table takes no second row.
func (g *exactGenerator) createKeyed(t exactType) bool {
	isComparable := g.db.kind != postgres || g.try(fmt.Sprintf("SELECT %s::%s < %[1]s::%[2]s", t.values[0], t.declared))
	return isComparable && !strings.HasSuffix(t.declared, " NULL") && g.create([]exactType{t}, ", PRIMARY KEY (c0)")
}

func (g *exactGenerator) create(columns []exactType, key string) bool {
	table := exactTable{fmt.Sprint("t", len(g.tables)), columns}
	statement := "CREATE TABLE " + table.name + " (n INT"
	for i, c := range columns {
		statement += fmt.Sprintf(", c%d %s", i, c.declared)
	}

	if statement += key + ")"; key == "" && g.db.kind == postgres {
		statement += "; ALTER TABLE " + table.name + " REPLICA IDENTITY FULL"
	}
	if !g.try(statement) {
		return false
	}
	g.tables = append(g.tables, table)
	return true
}

// insert adds a row for each value. Only a key that exists, or a value that MySQL does not know, may be refused.
func (g *exactGenerator) insert(first int) {
	for _, table := range g.tables {
		for n := range rowsOfRound {
			values := []string{fmt.Sprint(first + n)}
			for _, c := range table.columns {
				values = append(values, slices.Concat(c.values, slices.Repeat([]string{"NULL"}, rowsOfRound))[n])
			}

			statement := "INSERT INTO " + table.name + " VALUES (" + strings.Join(values, ", ") + ")"
			if !g.try(statement) && len(table.columns) > 1 {
				g.db.exec(statement)
			}
		}
	}
}

// change deletes some rows, and gives others the values of their neighbors, also in their keys.
func (g *exactGenerator) change() {
	for _, table := range g.tables {
		g.try(fmt.Sprintf("DELETE FROM %s WHERE n %% 3 = %d", table.name, g.IntN(3)))
		for range rowsOfRound {
			i := g.IntN(len(table.columns))
			value := table.columns[i].values[g.IntN(len(table.columns[i].values))]
			g.try(fmt.Sprintf("UPDATE %s SET c%d = %s WHERE n = %d", table.name, i, value, g.IntN(2*rowsOfRound)))
		}
		g.try("UPDATE " + table.name + " SET n = n + 100 WHERE n % 2 = 0")
	}
}

// compare reads the types and the values of both sides with the server's own client.
func (g *exactGenerator) compare(target *sqlTarget) {
	t := g.db.t
	t.Helper()

	var queries, names []string
	for _, table := range g.tables {
		for i, c := range table.columns {
			name := fmt.Sprint("c", i)
			queries = append(queries, fmt.Sprintf("SELECT %d, n, %s FROM %s ORDER BY n", len(names), g.formOf(name, c), table.name))
			queries = append(queries, fmt.Sprintf("SELECT %d, 'type', %s", len(names), g.typeOf(table.name, name)))
			names = append(names, fmt.Sprintf("%s.%s %s", table.name, name, c.declared))
		}
	}

	read := func(url string) map[string][]string {
		byColumn := map[string][]string{}
		for _, r := range (client{t: t, kind: g.db.kind, url: url}).read(slices.Clip(queries)...) {
			byColumn[r[0]] = append(byColumn[r[0]], strings.Join(r[1:], "="))
		}
		return byColumn
	}

	want, got := read(g.db.url), read(target.url)
	for i, name := range names {
		if key := fmt.Sprint(i); !slices.Equal(got[key], want[key]) {
			t.Errorf("%s differs:\n got: %.100q\nwant: %.100q", name, without(got[key], want[key]), without(want[key], got[key]))
		}
	}
}

func without(all, others []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(text string) bool { return slices.Contains(others, text) })
}

// formOf returns an expression for all that the server has of a value, in one line.
func (g *exactGenerator) formOf(name string, t exactType) string {
	switch {
	case g.db.kind == postgres:
		return "to_json(CASE WHEN num_nulls(" + name + ") = 0 THEN format('%s', " + name + ") END)"
	case strings.HasPrefix(t.declared, "FLOAT"), strings.HasPrefix(t.declared, "DOUBLE"):
		return name + " * 1e0"
	case strings.HasPrefix(t.declared, "ENUM"):
		return "CONCAT(" + name + " + 0, ' ', HEX(" + name + "))"
	}
	return "HEX(CAST(" + name + " AS BINARY))"
}

func (g *exactGenerator) typeOf(table, column string) string {
	return fmt.Sprintf(g.db.either(
		"CONCAT_WS(' ', column_type, collation_name) FROM information_schema.columns "+
			"WHERE table_schema = DATABASE() AND table_name = '%s' AND column_name = '%s'",
		"format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = '%s'::regclass AND attname = '%s'"), table, column)
}
