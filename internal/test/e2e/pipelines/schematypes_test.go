package pipelines

import (
	"slices"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run pipelines or copies into other targets than search and lakes.

func TestAKeyMayHaveTheTypeOfAnExtensionInAnotherSchema(t *testing.T) {
	tier.In(t, tier.Full)
	p, db, copied := loadedMove(t, postgres, "full", `CREATE SCHEMA ext; CREATE EXTENSION ltree SCHEMA ext;
		CREATE TABLE tree (p ext.ltree PRIMARY KEY, v int); INSERT INTO tree VALUES ('a', 1), ('a.b', 2), ('c', 3)`)

	db.exec("UPDATE tree SET v = 9 WHERE v = 2; DELETE FROM tree WHERE v = 3")
	p.once()

	expectRows(t, copied.DB, "SELECT * FROM tree ORDER BY v", "a,1 a.b,9")
	p.expect(0, slices.Concat([]string{"verify"}, p.args))
}

func TestAMultirangeBringsItsRangeType(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	if _, err := db.Exec("SELECT int4multirange()"); err != nil {
		t.Skip("the server has no multiranges")
	}
	db.exec(`CREATE TYPE timerange AS RANGE (subtype = time); CREATE TABLE shops (id int PRIMARY KEY, open timemultirange);
		INSERT INTO shops VALUES (1, '{[08:00,12:00), [13:00,18:00)}');
		CREATE TYPE span AS RANGE (subtype = float8, subtype_diff = float8mi, multirange_type_name = spans);
		CREATE TABLE bands (id int PRIMARY KEY, all_spans spans[])`)

	newMove(db, copied, "full").once()

	expectSameRows(db, copied, "shops")
	if got, want := dumpOf(t, copied.url), dumpOf(t, db.url); !slices.Equal(got, want) {
		t.Errorf("the copy has %q, want %q", got, want)
	}
}

func TestArraysDomainsAndNaNAreVerifiedAsEqual(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE prices (id int PRIMARY KEY, steps numeric[]); INSERT INTO prices VALUES (1, '{2.1,3.3}');
		CREATE DOMAIN grid AS int[]; CREATE TABLE boards (id int PRIMARY KEY, cells grid); INSERT INTO boards VALUES (1, '{{1,2},{3,4}}');
		CREATE TABLE spots (id int PRIMARY KEY, p point); INSERT INTO spots VALUES (1, '(NaN,NaN)')`)
	p, _ := newFullPipeline(db, postgres)

	p.once()

	p.expect(0, slices.Concat([]string{"verify"}, p.args))
}

func TestANumberThatBecomesTextIsNamed(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE bill (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, amount numeric);
		INSERT INTO bill (amount) VALUES (9.5), (100), (20)`)
	p, _ := newFullPipeline(db, mySQL)

	p.once()

	expectAll(t, p.output.String(), "the type of column amount")
	p.cutOver(0, "the type of column amount", "--allow-missing")
}

func TestAnEnumKeepsTheCharacterSetBinary(t *testing.T) {
	tier.In(t, tier.Full)
	p, _, copied := loadedMove(t, mySQL, "full",
		"CREATE TABLE marks (id int PRIMARY KEY, grade enum('a','A') CHARACTER SET binary); INSERT INTO marks VALUES (1, 'A')",
		"CREATE TABLE flags (id int PRIMARY KEY, f set('r','R') CHARACTER SET binary DEFAULT 'R'); INSERT INTO flags VALUES (1, 'r,R')")

	p.expectNoDifference("--verify")

	expectRows(t, copied.DB, "SELECT grade + 0, CHARSET(grade) FROM marks", "2,binary")
}
