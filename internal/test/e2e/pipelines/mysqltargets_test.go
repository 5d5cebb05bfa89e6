package pipelines

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// repeated returns a pattern for each number below a count, with commas between them.
func repeated(pattern string, count int) string {
	parts := make([]string, count)
	for i := range parts {
		parts[i] = strings.ReplaceAll(pattern, "#", strconv.Itoa(i))
	}
	return strings.Join(parts, ", ")
}

func TestWideTablesGoIntoTheServerThatHoldsThem(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, kind := range []string{mySQL, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			db, copied := newDatabase(t, kind), newDatabase(t, kind)
			for name, c := range map[string]struct {
				count           int
				declared, value string
			}{
				"texts":   {370, "VARCHAR(5)", "'yes'"},
				"choices": {900, "ENUM('strongly agree', 'don''t agree at all')", "2"},
				"times":   {1000, "DATETIME", "'2024-02-29 10:00:00'"},
				"numbers": {1016, "INT UNSIGNED", "4294967295"},
			} {
				db.exec(fmt.Sprintf("CREATE TABLE %s (id INT PRIMARY KEY, %s); INSERT INTO %[1]s VALUES (1, %[3]s)",
					name, repeated("q# "+c.declared, c.count), repeated(c.value, c.count)))
			}
			db.exec("CREATE TABLE grows (id INT PRIMARY KEY, " + repeated("q# VARCHAR(3)", 150) + "); INSERT INTO grows (id, q1) VALUES (1, 'a')")

			// The user has no privilege beyond the database.
			g, user := targetIn(copied), newName()
			copied.exec("CREATE USER "+user+"@'127.0.0.1' IDENTIFIED BY 'secret'", "GRANT ALL ON "+copied.name+".* TO "+user+"@'127.0.0.1'")
			g.url = strings.Replace(g.url, "root@", user+":secret@", 1)
			p := newPipelineOf(t, db.url, mySQL, g)
			p.once()
			expectRows(t, copied.DB, "SELECT DISTINCT data_type FROM information_schema.columns WHERE table_schema = DATABASE() AND "+
				"table_name = 'grows' AND column_name <> 'id'", "longtext")

			db.exec("ALTER TABLE grows "+repeated("ADD r# VARCHAR(3)", 300), "UPDATE grows SET r9 = 'b'",
				"ALTER TABLE texts MODIFY q1 VARCHAR(9); UPDATE texts SET q1 = 'perhaps'")
			p.once()

			expectEqual(db, g)
			p.expectVerified()
		})
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestManyColumnsOfUnlimitedTextGoIntoMySQL(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied, user := newDatabase(t, postgres), newDatabase(t, mySQL), newName()
	db.exec("CREATE TABLE survey (id INT PRIMARY KEY, " + repeated("q# TEXT", 500) + "); INSERT INTO survey (id, q499) VALUES (1, 'yes')")
	copied.exec("CREATE USER "+user+" IDENTIFIED BY 'secret'", "GRANT ALL ON "+copied.name+".* TO "+user)
	g := targetIn(copied)
	g.url = strings.Replace(g.url, "root@", user+":secret@", 1)
	p := newPipelineOf(t, db.url, postgres, g)
	grant := "GRANT SESSION_VARIABLES_ADMIN ON *.* TO `" + user + "`"

	p.expectFailure(grant)
	copied.exec(grant)
	p.once()

	expectEqual(db, g)
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestLongKeysGoIntoMySQL(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE later (url TEXT PRIMARY KEY, v INT); INSERT INTO later VALUES ('short', 0);
		CREATE TABLE large (url TEXT, raw BYTEA, v INT, PRIMARY KEY (url, raw));
		INSERT INTO large SELECT repeat('é', 900) || n, 'x', n FROM generate_series(1, 1000) n;
		CREATE TABLE mixed (id UUID, name TEXT, PRIMARY KEY (id, name)); INSERT INTO mixed VALUES (gen_random_uuid(), 'a');
		CREATE TABLE many (` + repeated("k# TEXT DEFAULT 'k'", 20) + ", v INT, PRIMARY KEY (" + repeated("k#", 20) + `));
		INSERT INTO many (k19) VALUES ('a'), ('A'), ('a ')`)
	p := newPipeline(db, mySQL, mariaDB)
	p.once()

	db.exec(`INSERT INTO later SELECT repeat('a', 2000) || e, 1 FROM unnest('{a,A,"a "}'::text[]) e;
		DELETE FROM large WHERE v % 2 = 0; UPDATE large SET v = -v WHERE v < 9; UPDATE many SET v = 1 WHERE k19 = 'a'; DELETE FROM many WHERE k19 = 'A'`)
	p.once()
	expectEqual(db, p.targets...)

	db.exec("ALTER TABLE later RENAME url TO address; DELETE FROM later WHERE address LIKE '%A'; ALTER TABLE many ADD w INT DEFAULT random() * 9")
	p.once()
	expectEqual(db, p.targets...)
	p.expectVerified()
}

func TestNamesThatCollideInTheTargetGetAHash(t *testing.T) {
	tier.In(t, tier.Full)
	server, err := testenv.StartMySQL("--lower-case-table-names=1")
	must(t, err)
	t.Cleanup(server.Stop)
	db, folding := newDatabase(t, postgres), newDatabaseAt(t, mySQL, server.Port, newName())
	db.exec(`CREATE TABLE "User" (id INT CONSTRAINT first PRIMARY KEY); INSERT INTO "User" VALUES (1)`)
	p := newPipelineOf(t, db.url, postgres, targetIn(folding), newTarget(t, postgres))
	p.once()

	db.exec(`CREATE TABLE "user" (id INT PRIMARY KEY, db_row_id INT); INSERT INTO "user" VALUES (2, 2);
		CREATE TABLE "User_pkey" (id INT PRIMARY KEY); INSERT INTO "User" VALUES (3)`)
	p.once()

	p.expectVerified()
	expectRows(t, folding.DB, "SELECT id FROM user ORDER BY id", "1 3")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestNumbersThatMySQLRoundsInJSONAreKept(t *testing.T) {
	tier.In(t, tier.Full)
	db, random := newDatabase(t, postgres), rand.New(rand.NewPCG(testenv.Seed(t), 0))
	numbers := []string{"12345678901234567890123", "1234567890123456.78", "18446744073709551615", "0.5", `"12345678901234567890123"`, "1e22"}
	for range 30 { // MySQL 8 changes the last digit of some doubles
		numbers = append(numbers, strconv.FormatFloat(random.NormFloat64()*1000, 'f', -1, 64))
	}
	db.exec("CREATE TABLE pay (id INT PRIMARY KEY, " + repeated("doc# JSON", len(numbers)) + ", exact NUMERIC[], short NUMERIC[])")
	db.exec("INSERT INTO pay VALUES (1, '[" + strings.Join(numbers, "]', '[") + "]', '{1234567890123456.78}', '{1.50}')")
	p, targets := newSQLPipeline(db, mySQL, mariaDB)

	p.once()

	kept := columnsInOriginals(db, p.targets[0], "pay")
	if !slices.Contains(kept, "exact") || slices.Contains(kept, "short") || columnsInOriginals(db, p.targets[1], "pay") != nil {
		t.Errorf("MySQL has the originals of %v, or MariaDB has some", kept)
	}
	_, stored := query(t, targets[0].DB, "SELECT * FROM pay")
	for i, number := range numbers {
		name := "doc" + strconv.Itoa(i)
		if isChanged := stored[0][name] != "["+number+"]"; isChanged != slices.Contains(kept, name) {
			t.Errorf("MySQL has %s for %s, and the originals of %v", stored[0][name], number, kept)
		}
	}
}

func TestShapesOfPostGISGoIntoMySQL(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newDatabaseAt(t, postgres, testenv.SharedPostgresVersion(t, 17).Port, newName())
	db.exec(`CREATE SCHEMA gis; CREATE EXTENSION postgis SCHEMA gis;
		CREATE TABLE shop (id INT PRIMARY KEY, at gis.geometry(Point, 4326), area gis.geography, high gis.geometry, odd gis.geometry);
		INSERT INTO shop VALUES (1, 'SRID=4326;POINT(13.4 52.5)', 'MULTIPOLYGON(((100 1,101 1,101 2,100 1)))', 'SRID=3857;LINESTRING(1 2 3,4 5 6)',
			'CIRCULARSTRING(0 0,1 1,2 0)')`)
	p, targets := newSQLPipeline(db, mySQL, mariaDB)
	p.useFile(db, "name: shop\nsource: {url: SOURCE}\ntables: [{match: shop}]\ntargets: {a: {url: 'TARGET0'}, b: {url: 'TARGET1'}}")

	p.once()
	db.exec("INSERT INTO shop (id, at, odd) VALUES (2, 'SRID=4326;POINT(151.2 -33.9)', 'POINT EMPTY')")
	p.once()

	targets[0].expectRows("SELECT ST_SRID(at), ST_Longitude(at), ST_Latitude(at) FROM shop ORDER BY id", "4326,13.4,52.5 4326,151.2,-33.9")
	targets[1].expectRows("SELECT ST_SRID(at), ST_AsText(at) FROM shop WHERE id = 1", "4326,POINT(13.4 52.5)")
	for _, g := range targets {
		g.expectRows("SELECT ST_SRID(area), ST_AsText(high), odd FROM shop WHERE id = 1", "4326,LINESTRING(1 2,4 5),NULL")
	}
	for _, g := range p.targets {
		if got := fmt.Sprint(columnsInOriginals(db, g, "shop")); got != "[high odd]" {
			t.Errorf("%s has the originals of %s", g.kind, got)
		}
	}
	p.expectVerified()
}
