package values

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// session is a connection to a real server. All that it does is rolled back when the test ends.
type session struct {
	t    *testing.T
	conn *pgconn.PgConn
}

func newSession(t *testing.T) *session {
	const settings = "DateStyle=ISO,MDY IntervalStyle=postgres bytea_output=hex TimeZone=UTC extra_float_digits=1"
	address := fmt.Sprintf("host=127.0.0.1 port=%d user=postgres password=secret ", testenv.SharedPostgres(t).Port)
	conn, err := pgconn.Connect(t.Context(), address+settings)
	must(t, err)
	t.Cleanup(func() { conn.Close(context.Background()) })

	s := &session{t: t, conn: conn}
	s.rows("BEGIN; CREATE EXTENSION citext; CREATE EXTENSION hstore; CREATE EXTENSION ltree; CREATE EXTENSION isn;" +
		ownTypes)
	return s
}

// query runs statements and returns the rows of the last one.
func (s *session) query(sql string) (rows [][]string, err error) {
	results, err := s.conn.Exec(s.t.Context(), sql).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", sql, err)
	}

	for _, values := range results[len(results)-1].Rows {
		row := make([]string, len(values))
		for i, value := range values {
			row[i] = string(value)
		}
		rows = append(rows, row)
	}
	return rows, nil
}

func (s *session) rows(sql string) [][]string {
	s.t.Helper()
	rows, err := s.query(sql)
	if err != nil && strings.Contains(err.Error(), "NUMERIC scale") { // before PostgreSQL 15 it is from 0 to the precision
		testenv.SkipForVersion(s.t, err)
	}
	must(s.t, err)
	return rows
}

// column creates the table t with one column, and reads that from the catalog.
func (s *session) column(definition string) Column {
	s.t.Helper()
	row := s.rows(`DROP TABLE IF EXISTS t; CREATE TABLE t (c ` + definition + `);
		SELECT atttypid, atttypmod, attnotnull, pg_get_expr(adbin, adrelid)
		FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
		WHERE attrelid = 't'::regclass AND attnum = 1`)[0]

	c := Column{Name: "c", IsNullable: row[2] == "f", Default: row[3]}
	var oid uint32
	_, err := fmt.Sscan(row[0]+" "+row[1], &oid, &c.Modifier)
	must(s.t, err)

	byOID, err := ReadTypes(s.query, []uint32{oid})
	must(s.t, err)
	c.Type = byOID[oid]
	return c
}

func TestCatalogGivesTheTypesOfTheGoldenFile(t *testing.T) {
	s := newSession(t)
	for _, g := range readGoldenTypes(t) {
		extension := extensionOfType[strings.TrimPrefix(g.column.Type.Name, "_")]
		if extension == "postgis" || extension == "vector" {
			continue // they don't come with PostgreSQL
		}

		g.column = s.column(g.sql)

		for mode, settings := range goldenModes {
			g.check(t, mode, optionsOf(t, settings))
		}
	}
}

func TestTypesOfUsersAreResolved(t *testing.T) {
	s := newSession(t)
	s.rows(`CREATE DOMAIN of_domain AS dnum; CREATE DOMAIN of_enum AS mood; CREATE DOMAIN of_array AS numeric(3,1)[];
		CREATE TYPE public.int4 AS (a int); CREATE TYPE geometry AS (a int); CREATE TYPE no_labels AS ENUM ();
		CREATE TYPE ordered AS ENUM ('b'); ALTER TYPE ordered ADD VALUE 'a' BEFORE 'b'; ALTER TYPE ordered ADD VALUE ''`)

	for sql, want := range map[string]string{
		"of_domain":    "bytes kc.Decimal(connect.decimal.precision=6 scale=3)",
		"of_enum":      "string dbz.data.Enum(allowed=sad,ok,happy)",
		"of_array":     "array<bytes kc.Decimal(connect.decimal.precision=3 scale=1)>",
		"ordered":      "string dbz.data.Enum(allowed=a,b,)",
		"no_labels":    "string dbz.data.Enum(allowed=)",
		"numeric(2,5)": "bytes kc.Decimal(connect.decimal.precision=5 scale=5)",
		"public.int4":  leftOut,
		"geometry":     leftOut,
		"int2vector":   leftOut,
	} {
		o, column, got := optionsOf(t, ""), s.column(sql), leftOut

		if o.Supports(column.Type) {
			got = showSchema(o.NewCodec(column).Describe().Schema)
		}

		if got != want {
			t.Errorf("%s: got %s, want %s", sql, got, want)
		}
	}
}

func TestTypesThatDoNotExistAreMissing(t *testing.T) {
	const boxArray, box, missing = 1020, 603, 4_000_000_000

	byOID, err := ReadTypes(newSession(t).query, []uint32{boxArray, missing})

	must(t, err)
	if array := byOID[boxArray]; byOID[missing] != nil || array.Element != byOID[box] || array.Delimiter != ';' {
		t.Errorf("got %+v and %+v", array, byOID[missing])
	}
}

func TestColumnsAreDescribedWithTheirSizes(t *testing.T) {
	s := newSession(t)
	for sql, want := range map[string]string{
		"int4":         "INT4 10 0 false",
		"varchar(7)":   "VARCHAR 7 0 true",
		"text":         "TEXT 2147483647 0 true",
		"numeric(5,2)": "NUMERIC 5 2 false",
		"timestamp":    "TIMESTAMP 29 6 false",
		"interval(2)":  "INTERVAL 49 2 false",
		"char(3)[]":    "_BPCHAR 3 0 false",
		"dnum":         "DNUM 6 3 false",
	} {
		d := optionsOf(t, "").NewCodec(s.column(sql)).Describe()

		if got := fmt.Sprint(d.TypeName, " ", d.Length, d.Scale, d.IsText); got != want {
			t.Errorf("%s: got %s, want %s", sql, got, want)
		}
	}
}

func showDefault(t *testing.T, c *Codec) string {
	if !c.Describe().Schema.HasDefault() {
		return "none"
	}
	schema := c.Describe().Schema
	text, err := jsonvalue.Format{}.Append(nil, connectapi.NewValue(schema, schema.EncodedDefault()))
	must(t, err)
	return string(text)
}

func TestConstantDefaultsAreWhatTheServerStores(t *testing.T) {
	s := newSession(t)
	for _, definition := range []string{
		"bool DEFAULT true", "int2 DEFAULT -5", "int8 DEFAULT 9223372036854775807", "int8 DEFAULT 0::bigint",
		"float4 DEFAULT 1.1", "float8 DEFAULT -1e-7", "float8 DEFAULT 'NaN'",
		"numeric(5,2) DEFAULT 1", "numeric(5,2) DEFAULT -1.005", "numeric(5,2) DEFAULT -0.001",
		"text DEFAULT 'it''s'", "text DEFAULT ''", `text DEFAULT 'f(x)::y\'`, `text DEFAULT E'a\nb'`,
		"varchar(9) DEFAULT 'é'", "varchar(9) DEFAULT 'a'::varchar(9)", "mood DEFAULT 'ok'",
		`jsonb DEFAULT '{"b":1, "a":"''"}'`, "uuid DEFAULT 'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11'",
		"bit DEFAULT B'1'", "bit(10) DEFAULT B'1000000001'", "varbit DEFAULT '101'",
		"date DEFAULT 'March 15, 44 BC'", "time(3) DEFAULT '1:02:03.5'", "timestamp DEFAULT 'infinity'",
		"timestamptz DEFAULT '2020-01-01 10:00+02'", "interval DEFAULT '-1 day 3 hours'", "interval day DEFAULT '2'",
	} {
		column := s.column(definition)
		stored := s.rows("INSERT INTO t DEFAULT VALUES RETURNING c")[0][0]

		for mode, settings := range goldenModes {
			codec := optionsOf(t, settings).NewCodec(column)
			if want, _ := show(t, codec, stored); showDefault(t, codec) != want {
				t.Errorf("%s (%s) in mode %s: got %s, want %s", definition, column.Default, mode, showDefault(t, codec), want)
			}
		}
	}
}

func TestOtherDefaultsAreZeroOrLeftOut(t *testing.T) {
	s := newSession(t)
	for definition, want := range map[string]string{
		"serial":                                                 "0",
		"int4 GENERATED ALWAYS AS IDENTITY":                      "none",
		"uuid NOT NULL DEFAULT gen_random_uuid()":                `"00000000-0000-0000-0000-000000000000"`,
		"timestamptz NOT NULL DEFAULT now()":                     `"1970-01-01T00:00:00.000000Z"`,
		"timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP":           "0",
		"timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP(3)":        "0",
		"timestamp NOT NULL DEFAULT (now() - '1 day'::interval)": "0",
		"jsonb NOT NULL DEFAULT jsonb_build_object()":            `"{}"`,
		"timestamptz DEFAULT now()":                              "none",
		"text NOT NULL DEFAULT 'a' || 'b'":                       "none",
		"int4 NOT NULL DEFAULT 1 + 2":                            "none",
		"varchar(5) DEFAULT NULL":                                "none",
		"numeric DEFAULT 1.5":                                    "none",
		"int4[] DEFAULT '{}'":                                    "none",
	} {
		if got := showDefault(t, optionsOf(t, "").NewCodec(s.column(definition))); got != want {
			t.Errorf("%s: got %s, want %s", definition, got, want)
		}
	}
}
