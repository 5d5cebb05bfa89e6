package pipelines

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"

	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestCopyKeepsTheOrderOfALargeFile(t *testing.T) {
	tier.In(t, tier.Full)
	p := newCopies(t, "files")
	text := []byte("id,price,day,at,note\r\n")
	for id := range 110_000 {
		size := 300
		if id == 70_000 { // no vector holds that
			size = 2 << 20
		}
		text = fmt.Appendf(text, "%d,-%d.25,1969-12-31,2024-02-29T10:00:00.5,\"a\n\"\"%s\"\r\n", id, id, strings.Repeat("b", size))
	}
	must(t, os.WriteFile(p.pathOf("a.csv"), text, 0o600))

	p.copy(0, "110,000 rows", p.pathOf("a.csv"), p.pathOf("b.parquet"))
	p.copy(0, "110,000 rows", p.pathOf("b.parquet"), p.pathOf("c.csv"))

	if copied, err := os.ReadFile(p.pathOf("c.csv")); !bytes.Equal(copied, text) {
		t.Errorf("the copy has other rows, or another order: %v", err)
	}
}

func TestCopyTakesWhatPeopleTypeForFiles(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newDatabase(t, postgres), newCopies(t, "files")
	for name, text := range map[string]string{
		"in/1.csv": "a:1\n", "in/2.csv": "b:2\n", "list.csv": "id\n1\n\n",
		"mixed/1.csv": "column_1\na\n", "mixed/2.csv": "other\nb\n",
		"lake/i/metadata/v1.metadata.json": "{}", "lake/i/data/0.parquet": "PAR1",
		"lake/t/_delta_log/0.json": "{}", "lake/t/0.parquet": "PAR1", "lake/t/1.parquet": "PAR1",
	} {
		must(t, os.MkdirAll(filepath.Dir(p.pathOf(name)), 0o700))
		must(t, os.WriteFile(p.pathOf(name), []byte(text), 0o600))
	}
	book := excelize.NewFile()
	_, err := book.NewSheet("Q2")
	must(t, errors.Join(err, book.SetCellStr("Sheet1", "A1", "x"), book.SetSheetCol("Q2", "A1", &[]any{"n", 2})))
	must(t, book.SaveAs(p.pathOf("b.xlsx")))

	p.expectStdout("column_1,column_2\r\na,1\r\nb,2\r\n", p.pathOf("in/*.csv"), "-", "--delimiter", ":", "--no-header")
	p.expectStdout("n\r\n2\r\n", p.pathOf("b.xlsx"), "-", "--sheet", "Q2")
	p.copy(1, `["Sheet1" "Q2"]`, p.pathOf("b.xlsx"), "-", "--sheet", "Q3")
	p.copy(1, "delta_scan", p.pathOf("lake/t"), "-")
	p.copy(1, "delta_scan", p.pathOf("lake/t/*.parquet"), "-")
	p.copy(1, "iceberg_scan", p.pathOf("lake/i/data"), "-")
	p.copy(1, "has several sheets", p.pathOf("*.xlsx"), db.url, "--as", "t")
	p.copy(2, "curl", "http://127.0.0.1/a.csv", "-")

	p.copy(0, "1 table with 2 rows", p.pathOf("in/*.csv"), db.url, "--no-header", "--as", "t", "--target-schema", "raw")
	expectRows(t, db.DB, "SELECT * FROM raw.t ORDER BY 1", "a:1 b:2")
	p.copy(1, "one at a time", p.pathOf("mixed/*.csv"), db.url, "--append", "--as", "t", "--target-schema", "raw")

	t.Log("An empty line is a row in a copy, but not in a pipeline.")
	p.copy(0, "with 2 rows", p.pathOf("list.csv"), "-")
	p.expectPrinted([]string{"sync", "--once", p.pathOf("list.csv"), db.url}, 0, "caught up")
	expectRows(t, db.DB, "SELECT count(*) FROM public.list", "1")

	for source, want := range map[string]string{"-": "'-?date_order=day-first'", "-?date_order=day-first": "a,2024-02-01"} {
		command := p.command(t.Context(), "copy", source, "-")
		command.Stdin = strings.NewReader("n,d\na,01/02/2024\n")
		if printed, _ := command.CombinedOutput(); !strings.Contains(string(printed), want) {
			t.Errorf("the source %s gives %s, want %s", source, printed, want)
		}
	}
}

func TestCopyTakesTableForAsAndAnUnquotedPattern(t *testing.T) {
	tier.In(t, tier.Full)
	p, g := newCopies(t, "files"), newTarget(t, sqlite)
	p.writeFiles("in/a.csv", "n\n1\n", "in/b (+1).csv", "n\n2\n", "in/c.csv", "n\n3\n", "other/d.csv", "n\n4\n")
	a, b, c := p.pathOf("in/a.csv"), p.pathOf("in/b (+1).csv"), p.pathOf("in/c.csv")

	p.copy(0, "1 row", a, g.url, "--table", "orders")
	p.copy(0, "2 inserted", b, c, g.url, "--as", "orders", "--append")
	command := p.command(t.Context(), "copy", "-", g.url, "--table", "orders", "--append")
	command.Stdin, command.Stderr = strings.NewReader("n\n9\n"), p.output
	must(t, command.Run())
	expectRows(t, openTarget(t, g), "SELECT n FROM orders ORDER BY n", "1 2 3 9")

	p.expectStdout("n\r\n1\r\n", a, "-", "--table", "public.a")
	p.expectStdout("n\r\n1\r\n2\r\n3\r\n", a, b, c, "-")
	p.copy(1, "matches no table", a, b, g.url, "--table", "c")
	p.copy(2, "may be one of them", a, b, c, "--replace")
	p.copy(2, "the source itself", a, b, p.pathOf("in"), "--format", "csv")
	p.copy(2, "may be a target", a, b, g.url, "--replace")
	p.copy(2, "not all arguments", a, b, p.pathOf("in/misspelled.csv"), g.url)
	p.copy(2, "another folder", a, p.pathOf("other/d.csv"), g.url)
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAFolderOfPartitionsCanBeOneTable(t *testing.T) {
	tier.In(t, tier.Full)
	p, g := newCopies(t, "files"), newTarget(t, sqlite)
	p.writeFiles("in/year=2023/a.csv", "n\n1\n", "in/year=2024/a.csv", "n\n2\n", "in/_SUCCESS", "")

	p.copy(0, "2 rows", p.pathOf("in"), g.url, "--as", "hits")

	expectRows(t, openTarget(t, g), "SELECT year || ':' || n FROM hits ORDER BY n", "2023:1 2024:2")
	p.expectStdout("n,year\r\n1,2023\r\n2,2024\r\n", p.pathOf("in"), "-")
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestReplacingKeepsTheEmptyLinesThatATableTakesAsNull(t *testing.T) {
	tier.In(t, tier.Full)
	p, g := newCopies(t, "files"), newSQLTarget(&database{t: t}, sqlite)
	g.run("CREATE TABLE loose (n INT); CREATE TABLE required (n INT NOT NULL); CREATE TABLE keyed (n INTEGER PRIMARY KEY)")
	wanted := map[string]string{"absent": "NULL 1 5", "loose": "NULL 1 5", "required": "1 5", "keyed": "1 5"}
	for name := range wanted {
		p.writeFiles("in/"+name+".csv", "n\n1\n\n5\n")
	}

	p.copy(0, "4 tables", p.pathOf("in"), g.url, "--replace")

	for name, want := range wanted {
		g.expectRows("SELECT n FROM "+name+" ORDER BY n", want)
	}
}
