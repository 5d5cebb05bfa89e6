package pipelines

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

const (
	plainToken = "0123456789abcdef0123456789abcdef"
	usualToken = "01234567-89ab-cdef-0123-456789abcdef"
)

// createPages creates tables with the types that Django and WordPress use in MySQL.
func createPages(db *database) {
	db.exec(`CREATE TABLE users (id BIGINT UNSIGNED PRIMARY KEY AUTO_INCREMENT, score BIGINT UNSIGNED, wakes TIME)`,
		`CREATE TABLE pages (token CHAR(32) PRIMARY KEY, author BIGINT UNSIGNED, published DATETIME(6) DEFAULT '2024-01-01 00:00:00',
			body LONGTEXT, takes BIGINT, raw BINARY(16), is_live TINYINT(1) DEFAULT 1, FOREIGN KEY (author) REFERENCES users (id))`,
		`CREATE TABLE drafts (page CHAR(32) PRIMARY KEY, FOREIGN KEY (page) REFERENCES pages (token))`,
		`CREATE TABLE edits (draft CHAR(32), note VARCHAR(9), FOREIGN KEY (draft) REFERENCES drafts (page))`,
		`INSERT INTO users VALUES (1, 18446744073709551615, '07:30:00')`,
		strings.ReplaceAll(`INSERT INTO pages VALUES ('T', 1, '2024-07-01 10:00:00.5', '{"b":1,   "a": 2}', 90000000001, X'T', 1);
			INSERT INTO drafts VALUES ('T'); INSERT INTO edits VALUES ('T', 'a'), ('T', 'A'), ('T', 'A')`, "'T'", "'"+plainToken+"'"))
}

func pageTypes(zone string) string {
	return `types: [{from: datetime, to: timestamptz, zone: ` + zone + `}, {column: "*.token", to: uuid}, {column: pages.body, to: jsonb},
    {column: pages.takes, to: interval}, {from: binary(16), to: uuid}, {from: tinyint(1), to: boolean}]`
}

func (g *sqlTarget) expectTypes(table, want string) {
	g.t.Helper()
	g.expectRows(`SELECT atttypid::regtype::text FROM pg_attribute WHERE attrelid = '@`+table+`'::regclass AND attnum > 0
		AND NOT attisdropped AND attname NOT LIKE '\_%' ORDER BY attnum`, want)
}

func TestChosenTypesConvertValuesAndForeignKeysFollow(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	createPages(db)
	p, targets := newSQLPipeline(db, postgres, postgres)
	p = withOptions(db, p, "schema: full, "+pageTypes("Europe/Berlin"), pageTypes("Europe/Berlin"))
	full := targets[0]

	p.once()
	db.exec("CREATE TABLE likes (id INT PRIMARY KEY, fan BIGINT UNSIGNED); INSERT INTO likes VALUES (1, 1)",
		"UPDATE pages SET published = '2024-12-01 10:00:00.5'", "DELETE FROM edits LIMIT 1")
	p.once()
	db.exec("ALTER TABLE likes ADD FOREIGN KEY (fan) REFERENCES users (id)")
	p.once()

	for _, g := range targets {
		g.expectTypes("edits", map[bool]string{true: "uuid character varying", false: "uuid text"}[g == full])
		g.expectRows("SELECT token, (published AT TIME ZONE 'UTC')::text, body->>'a' AS a, takes::text, raw, is_live FROM @pages",
			usualToken+",2024-12-01 09:00:00.5,2,25:00:00.000001,"+usualToken+",true")
	}
	full.expectTypes("users", "bigint numeric interval")
	full.expectTypes("likes", "integer bigint")
	full.expectRows("SELECT count(*) FROM pg_constraint WHERE contype = 'f'", "4")
	p.expectVerified()

	full.run("UPDATE @pages SET published = published + interval '1 hour'")
	if report := p.verify("--repair"); !strings.Contains(fmt.Sprint(report), "published") {
		t.Errorf("verify should name the column that differs: %+v", report)
	}
	full.expectRows("SELECT (published AT TIME ZONE 'UTC')::text FROM @pages", "2024-12-01 09:00:00.5")

	db.exec("UPDATE pages SET body = 'no JSON'")
	if code, _ := p.tryOnce(); code != 1 {
		t.Errorf("sync has exited with %d for a value that can't be converted", code)
	}
	p.expectOutput(`in the row with token = "`+plainToken+`"`, "it is no JSON")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestChosenTypesWorkInEverySQLTargetAndCanBeEdited(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE events (id UUID PRIMARY KEY, at TIMESTAMPTZ, takes INTERVAL, code TEXT)",
		"INSERT INTO events VALUES ('"+usualToken+"', '2024-10-27 00:30:00+00', '1 day 1 second', '007')")
	p, targets := newSQLPipeline(db, mariaDB, sqlite)
	useTypes := func(types string) {
		p.useFile(db, fmt.Sprintf("name: shop\nsource: {url: SOURCE}\ntargets:\n  a: {url: 'TARGET0', types: [%s]}\n"+
			"  b: {url: 'TARGET1', types: [%[1]s]}", types))
	}

	useTypes("{from: uuid, to: nonsense}")
	if code, printed := p.tryOnce(); code != 1 || !strings.Contains(printed, "names the type nonsense") {
		t.Errorf("sync has exited with %d for an unknown type", code)
	}
	useTypes("")
	p.once()
	useTypes(`{from: uuid, to: char(32)}, {from: timestamp with time zone, to: datetime, zone: Europe/Berlin},
    {column: events.takes, to: bigint}, {column: "public.ev*.code", to: integer}, {from: text, to: date}`)
	p.once()

	for _, g := range targets {
		g.expectRows("SELECT id, CONCAT(at, ''), takes, code FROM events", plainToken+",2024-10-27 02:30:00,86401000000,7")
	}
	p.expectVerified()
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestPreparedTablesGetConversionsWithoutAnEntry(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	createPages(db)
	p, targets := newSQLPipeline(db, postgres)
	targets[0].run(`CREATE TABLE @pages (token UUID PRIMARY KEY, author BIGINT, published TIMESTAMPTZ, body JSONB, takes INTERVAL,
		raw UUID, is_live BOOLEAN)`)
	p = withOptions(db, p, "adopt: true, tables: [pages]")

	p.once()

	targets[0].expectRows("SELECT token, (published AT TIME ZONE 'UTC')::text, body->>'a' AS a, takes::text FROM @pages",
		usualToken+",2024-07-01 10:00:00.5,2,25:00:00.000001")
	p.expectVerified()
}
