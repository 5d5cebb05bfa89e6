package ddl

import (
	"database/sql"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	_ "modernc.org/sqlite"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// designerFor returns a designer for a table with the numbers a and b, the text s, and the case-insensitive text ci.
func designerFor(from string, to sqldb.Dialect) designer {
	t := &replica.Table{}
	for _, name := range []string{"a", "b", "s", "ci"} {
		schema := connectapi.Int64Schema
		if name > "b" {
			schema = connectapi.StringSchema
		}
		t.Columns = append(t.Columns, replica.Column{Name: name, Source: name, Type: table.TypeOf(schema)})
	}
	s := &tablestream.Structure{Dialect: from, Columns: []tablestream.ColumnDetails{{Name: "ci", IsLoose: true}}}
	return designer{Server: Server{Dialect: to}, table: t, source: s}
}

func TestExpressionsAreTranslatedOrRefused(t *testing.T) {
	toMySQL, toPostgreSQL := designerFor(tablestream.PostgreSQL, sqldb.MySQL), designerFor(tablestream.MySQL, sqldb.PostgreSQL)
	for _, c := range []struct {
		designer
		sql, want string // a refusal begins with !
	}{
		{toMySQL, `((a > (0)::numeric) AND (b IS NOT NULL))`, "((`a` > 0) AND (`b` IS NOT NULL))"},
		{toMySQL, `((s)::text = ANY ((ARRAY['it''s'::character varying, '\'::character varying])::text[]))`, "(`s` IN ('it''s', '\\\\'))"},
		{toMySQL, `(s <> ALL (ARRAY['x'::text]))`, "(NOT (`s` IN ('x')))"},
		{toMySQL, `(length(s) > '-1'::integer)`, "(char_length(`s`) > -1)"},
		{toMySQL, `((a / 2) > 1)`, "!/ in its expression"},
		{toMySQL, `(s ~ '^a'::text)`, "!~ in its expression"},
		{toMySQL, `(s < 'a'::text)`, "!collation"},
		{toMySQL, `((s)::character varying(2) = 'a'::text)`, "!a cast"},
		{toMySQL, `public.is_valid(s)`, "!is_valid()"},
		{toPostgreSQL, "(`a` not between -(1) and `b` * 2)", `(NOT (("a" >= -1) AND ("a" <= ("b"::numeric * 2))))`},
		{toPostgreSQL, "(`s` <> _utf8mb4'a\\'); DROP TABLE t; --\\\\')", `("s" <> E'a''); DROP TABLE t; --\\')`},
		{toPostgreSQL, "(`ci` <> '')", `("ci" <> '')`},
		{toPostgreSQL, "(lower(`ci`) = 'a')", "!collation"},
		{toPostgreSQL, "(length(`s`) < 9)", "!length()"},
		{toPostgreSQL, "(`s` = 1)", "!a comparison"},
		{toPostgreSQL, "(`s` = 'open)", "!not closed"},
		{toPostgreSQL, strings.Repeat("(", 100_000), "!too deeply"},
		{designerFor(tablestream.MySQL, sqldb.SQLite), "(json_valid(`s`))", "(CASE WHEN `s` IS NOT NULL THEN json_valid(`s`) END)"},
	} {
		got, err := c.translate(c.sql, nil)

		if reason, isRefused := strings.CutPrefix(c.want, "!"); isRefused && (err == nil || !strings.Contains(err.Error(), reason)) {
			t.Errorf("%.80s has become %q with the error %v", c.sql, got, err)
		} else if !isRefused && got != c.want {
			t.Errorf("%s has become %s, and not %s: %v", c.sql, got, c.want, err)
		}
	}
}

// randomCondition returns one with few brackets, which means the same in MySQL and in SQLite.
func randomCondition(r *rand.Rand, depth int) string {
	pick := func(all ...string) string { return all[r.IntN(len(all))] }
	number := func() string {
		return pick("`a`", "`b`", "2", "- 1", "abs(`a`)") + pick("", " + `b`", " - 3 * `a`", " * (`b` - 1)", " - `a` - 1")
	}
	if depth == 0 {
		return number() + pick(" < "+number(), " <> "+number(), " is null", " not in (1, 2)", " between 0 and "+number())
	}
	left, right := randomCondition(r, depth-1), randomCondition(r, r.IntN(depth))
	return pick(left+" and "+right, left+" or "+right, "not "+left, "not ("+left+") and ("+right+")")
}

func TestTranslatedConditionsKeepTheirMeaning(t *testing.T) {
	r, d := rand.New(rand.NewPCG(testenv.Seed(t), 0)), designerFor(tablestream.MySQL, sqldb.SQLite)
	db, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	for range 300 {
		original := randomCondition(r, 3)
		translated, err := d.translate(original, nil)
		var differences int
		if err == nil {
			err = db.QueryRow(fmt.Sprintf("WITH n (v) AS (VALUES (-2), (0), (1), (3), (NULL)) SELECT count(*) FROM "+
				"(SELECT x.v AS a, y.v AS b FROM n x, n y) WHERE (%s) IS NOT (%s)", original, translated)).Scan(&differences)
		}
		if err != nil || differences > 0 {
			t.Fatalf("%s has become %s, which differs in %d rows: %v", original, translated, differences, err)
		}

		cut := r.IntN(len(original))
		_, _ = d.translate(original[:cut]+original[cut+r.IntN(len(original)-cut):], nil) // damage must not panic or hang
	}
}

func TestDefaultsAndTermsKeepTheirValues(t *testing.T) {
	toPostgreSQL := designerFor(tablestream.MySQL, sqldb.PostgreSQL)
	if got, err := toPostgreSQL.translateDefault(&toPostgreSQL.table.Columns[2], "x'F09F9880'"); got != "'😀'" {
		t.Errorf("a text in hexadecimal has become %s: %v", got, err)
	}

	toSQLite := designerFor(tablestream.PostgreSQL, sqldb.SQLite)
	toSQLite.table.Columns[0].Type.Kind = table.Decimal
	toSQLite.source.Columns = []tablestream.ColumnDetails{{Name: "s", Type: "character(3)"}}
	if got, err := toSQLite.translate("(abs(a) + b = 1)", nil); err == nil {
		t.Errorf("a sum of decimals has become %s, which SQLite would round", got)
	}
	if got, err := toSQLite.translate("(s = 'A '::bpchar)", nil); got != "(rtrim(`s`) = 'A')" {
		t.Errorf("a padded text has become %s: %v", got, err)
	}
}
