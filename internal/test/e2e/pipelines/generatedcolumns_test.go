package pipelines

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

const generatedQuery = `SELECT table_name, column_name FROM information_schema.columns
	WHERE table_schema = DATABASE() AND generation_expression <> '' ORDER BY 1, 2`

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAColumnBecomesGenerated(t *testing.T) {
	tier.In(t, tier.Full)
	p, db, copied := loadedMove(t, mySQL, "full", "CREATE TABLE items (id int PRIMARY KEY, net int, gross int); INSERT INTO items VALUES (1, 10, 20)")

	db.exec("ALTER TABLE items MODIFY gross int AS (net * 2) STORED")
	p.expectNoDifference()

	expectRows(t, copied.DB, generatedQuery, "items,gross")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAGeneratedColumnKeepsTheValueOfAnotherTimeZone(t *testing.T) {
	tier.In(t, tier.Full)
	const insert = "SET time_zone = '+09:00'; INSERT INTO sales (id, at) VALUES (%d, '2024-01-01 03:00:00'); SET time_zone = '+00:00'"
	p, db, copied := loadedMove(t, mySQL, "full", "CREATE TABLE sales (id int PRIMARY KEY, at timestamp, day date AS (date(at)) STORED)",
		fmt.Sprintf(insert, 1), "CREATE TABLE in_utc LIKE sales; INSERT INTO in_utc (id, at) VALUES (1, '2024-01-01 03:00:00')")

	db.exec(fmt.Sprintf(insert, 2))
	p.cutOver(1, "lacks the expression of column day, because it would change the values")
	p.cutOver(0, isIncomplete, "--allow-missing")

	expectRows(t, copied.DB, "SELECT day FROM sales", "2024-01-01 2024-01-01")
	expectRows(t, copied.DB, generatedQuery, "in_utc,day")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAnExpressionThatFailsInTheTargetDoesNotFailItsTable(t *testing.T) {
	tier.In(t, tier.Full)
	const lenient, strict = "SET sql_mode = 'NO_UNSIGNED_SUBTRACTION'; ", "; SET sql_mode = DEFAULT"
	p, db, copied := loadedMove(t, mySQL, "full",
		"CREATE TABLE items (id int PRIMARY KEY, total int, pieces int); INSERT INTO items VALUES (1, 10, 2), (2, 0, 0)",
		"ALTER TABLE items ADD price decimal(10,2) AS (total / pieces) VIRTUAL",
		"CREATE TABLE names (id int PRIMARY KEY, name text, short char(2) AS (name) STORED, size int AS (length(name)) STORED)",
		lenient+`CREATE TABLE stock (id int PRIMARY KEY, a int unsigned, b int unsigned, rest int AS (a - b) STORED);
			INSERT INTO stock (id, a, b) VALUES (1, 1, 2)`+strict)

	db.exec(lenient + "INSERT INTO names (id, name) VALUES (1, 'long')" + strict)
	p.once()

	expectRows(t, copied.DB, "SELECT price FROM items ORDER BY id", "5.00 NULL")
	expectRows(t, copied.DB, "SELECT short, size, rest FROM names, stock", "lo,4,-1")
	expectRows(t, copied.DB, generatedQuery, "items,price names,size")
	expectAll(t, p.output.String(), "the expression of column short", "the expression of column rest")
}

func TestAnAlterThatComputesOrPadsValuesCausesAResync(t *testing.T) {
	tier.In(t, tier.Full)
	p, db, copied := loadedMove(t, mySQL, "rows", "CREATE TABLE padded (id int PRIMARY KEY, v char(4)); INSERT INTO padded VALUES (1, 'a')",
		"CREATE TABLE based (id int PRIMARY KEY, n int NOT NULL DEFAULT 4, v int AS (n + DEFAULT(n)) STORED); INSERT INTO based (id, n) VALUES (1, 1)")

	db.exec("ALTER TABLE based MODIFY n int NULL DEFAULT 10",
		"SET sql_mode = 'PAD_CHAR_TO_FULL_LENGTH'; ALTER TABLE padded MODIFY v varchar(8); SET sql_mode = DEFAULT")
	p.once()

	for _, side := range []*database{db, copied} {
		expectRows(t, side.DB, "SELECT length(padded.v), based.v FROM padded, based", "4,11")
	}
}

// The statements for a publication that lists its tables are those of docs/sources/postgres.md.
func TestAVirtualColumnGetsANewExpression(t *testing.T) {
	tier.In(t, tier.Oracle)
	const alter = "ALTER TABLE t ALTER total SET EXPRESSION AS (v * FACTOR)"
	t.Run("all_tables", func(t *testing.T) { testNewExpression(t, "all_tables", alter, "") })
	t.Run("filtered", func(t *testing.T) {
		const statements = "BEGIN; LOCK TABLE t; ALTER PUBLICATION p DROP TABLE t; " + alter + "; ALTER PUBLICATION p ADD TABLE t; COMMIT"
		testNewExpression(t, "filtered", statements, "target copy has the condition changes-missing")
	})
}

func testNewExpression(t *testing.T, publicationMode, statements, problem string) {
	port := testenv.SharedPostgresVersion(t, 18).Port
	db, mirror, copied := newDatabaseAt(t, postgres, port, newName()), newDatabaseAt(t, postgres, port, newName()), newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id int PRIMARY KEY, v int, total int GENERATED ALWAYS AS (v * 2)); INSERT INTO t VALUES (1, 1), (2, 10)")
	s := startServer(db)
	s.file.Source.Config = map[string]string{"publication.name": "p", "publication.autocreate.mode": publicationMode}
	s.file.Targets = map[string]api.PipelineTarget{"copy": {URL: copied.url, Mode: "history"}, "mirror": {URL: mirror.url, Schema: "full"}}
	s.apply()
	s.awaitBarrier()

	migrate := func(factor int) {
		const update = "UPDATE t SET v = v + 1 WHERE id = 1"
		db.exec(update, strings.ReplaceAll(statements, "FACTOR", fmt.Sprint(factor)), update)
	}
	awaitFactor := func(factor int) {
		s.awaitValue(copied.DB, "SELECT total FROM t WHERE id = 2 ORDER BY _row_number DESC LIMIT 1", 10*factor)
		s.awaitValue(mirror.DB, "SELECT total FROM t WHERE id = 2", 10*factor)
		s.awaitBarrier()
	}

	migrate(3)
	awaitFactor(3)
	must(t, s.Stop())
	migrate(4)
	s.Start(t)
	awaitFactor(4)

	s.awaitProblem(problem)
	expectRows(t, copied.DB, "SELECT v FROM t WHERE _op = 'u' ORDER BY _row_number", "2 3 4 5")
	for _, side := range []*database{db, mirror} {
		expectRows(t, side.DB, "SELECT id, v, total FROM t ORDER BY id", "1,5,20 2,10,40")
	}
}
