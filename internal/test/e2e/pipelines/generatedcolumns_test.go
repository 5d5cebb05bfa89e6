package pipelines

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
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
