package pipelines

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestNumbersFromFilesStayNumbers(t *testing.T) {
	tier.In(t, tier.Full)
	p, g := newCopies(t, "files"), newSQLTarget(&database{t: t}, sqlite)
	p.writeFiles("in/prices.csv", "id,price,exact\n1,9.50,0.1234567890123456\n2,10.25,1\n3,100.00,2\n",
		"in/lines.jsonl", `{"price":9.5,"exact":0.30000000000000004}`+"\n"+`{"price":10.25}`)
	p.copy(0, "3 rows", p.pathOf("in/prices.csv"), p.pathOf("in/typed.parquet"))

	p.copy(0, "column exact of public.prices becomes text", p.pathOf("in"), g.url)

	g.expectRows("SELECT max(price), sum(price > 50), min(exact) FROM prices", "100,1,0.1234567890123456")
	g.expectRows("SELECT max(price), sum(price > 50), min(exact) FROM typed", "100,1,0.1234567890123456")
	g.expectRows("SELECT max(price), typeof(max(exact)) FROM lines", "10.25,text")
	p.expectStdout(`{"price":9.50,"exact":"0.30000000000000004"}`+"\n"+`{"price":10.25,"exact":null}`+"\n",
		p.pathOf("in/lines.jsonl"), "-", "--format", "jsonl")
	p.expectOutput("stdout: column exact of public.lines becomes text")
}

func TestAPipelineWidensNumbersFromFilesToText(t *testing.T) {
	tier.In(t, tier.Full)
	p, g := newCopies(t, "files"), newSQLTarget(&database{t: t}, sqlite)
	p.args = []string{p.pathOf("in"), g.url}
	p.writeFiles("in/prices/1.csv", "price\n9.50\n100.00\n")
	p.once()
	g.expectRows("SELECT max(price) FROM prices", "100")

	p.writeFiles("in/prices/2.csv", "price\n1234567890123456.75\n")
	p.once()

	g.expectRows("SELECT price FROM prices ORDER BY 1", "100.00 1234567890123456.75 9.50")
}

func TestMergedFilesGetTheTypeThatHoldsAllTheirNumbers(t *testing.T) {
	tier.In(t, tier.Full)
	p, g := newCopies(t, "files"), newSQLTarget(&database{t: t}, sqlite)
	p.writeFiles("in/a.csv", "price\n9.50\n", "in/b.csv", "price\n1234567890123456.75\n")
	p.useFile(&database{url: p.pathOf("in")}, `{name: shop, source: {url: "SOURCE"}, tables: [{match: "*", to: prices}],
  targets: {copy: {url: "`+g.url+`"}}}`)

	p.copy(0, "becomes text")

	g.expectRows("SELECT price FROM prices ORDER BY 1", "1234567890123456.75 9.50")
}

func TestDigitsFromFilesStayExact(t *testing.T) {
	tier.In(t, tier.Full)
	p, g := newCopies(t, "files"), newSQLTarget(&database{t: t}, sqlite)
	const times = "id,t\r\n1,2024-01-01T10:00:00.123456789Z\r\n2,2024-01-01T10:00:00.5Z\r\n3,0001-01-01T00:00:00Z\r\n"
	p.writeFiles("times.csv", times, "in/e.csv", "n\n1234567890.123456789\n1E-07\n",
		"in/j.jsonl", `{"n":1234567890.123456789}`+"\n"+`{"n":1e-7}`,
		"in/both/1.csv", "n\n1234567890.123456789\n", "in/both/2.csv", "n\n1E-07\n")

	p.copy(0, "3 rows", p.pathOf("times.csv"), p.pathOf("times.parquet"))
	p.copy(0, "stays text", p.pathOf("in"), g.url)

	p.expectStdout(times, p.pathOf("times.parquet"), "-")
	for _, name := range []string{"e", "j", "both"} {
		g.expectRows("SELECT upper(replace(n, '-0', '-')) FROM "+name+" ORDER BY 1", "1234567890.123456789 1E-7")
	}
}

func TestExportedCSVComesBackAsItWas(t *testing.T) {
	tier.In(t, tier.Full)
	p := newCopies(t, "files")
	source, g := newSQLTarget(&database{t: t}, sqlite), newSQLTarget(&database{t: t}, sqlite)
	source.run(`CREATE TABLE t (a text, b text);
		INSERT INTO t VALUES ('x', ''), (NULL, NULL), ('a', 'b'), ('l1' || char(13, 10) || 'l2', 'y'), ('', ''), (' ', NULL)`)
	url, _, _ := strings.Cut(source.url, "?") // a source has no such parameters

	p.copy(0, "add --keep-empty-rows", url, p.pathOf("t.csv"))
	p.copy(0, "with 5 rows", p.pathOf("t.csv"), g.url, "--as", "valued")
	p.copy(0, "with 6 rows", p.pathOf("t.csv"), g.url, "--keep-empty-rows")
	p.copy(0, "with 6 rows", p.pathOf("t.csv"), p.pathOf("again.csv"), "--keep-empty-rows")
	p.copy(0, "with 6 rows", p.pathOf("again.csv"), g.url, "--keep-empty-rows")

	for _, name := range []string{"t", "again"} {
		g.expectRows("SELECT iif(a IS NULL, '-', 'x' || hex(a)), quote(b) FROM "+name+" ORDER BY a",
			"-,NULL x,'' x20,NULL x61,'b' x6C310D0A6C32,'y' x78,''")
	}
}

func TestCopyNamesTheFlagThatEndsADoubt(t *testing.T) {
	tier.In(t, tier.Full)
	p := newCopies(t, "files")
	p.writeFiles("polish.csv", "city\n\xa3\xf3d\x9f\n", "tags.csv", "tags\nred;blue\ngreen;grey\n", "sums.csv", "a,n\nx,1\nTotal,1\n")

	p.copy(1, "--encoding", p.pathOf("polish.csv"), "-")
	p.copy(1, "--skip", p.pathOf("tags.csv"), "-")
	p.copy(1, "--keep-footer", p.pathOf("sums.csv"), "-")

	p.expectStdout("city\r\nŁódź\r\n", p.pathOf("polish.csv"), "-", "--encoding", "windows-1250")
	p.expectStdout("tags\r\nred;blue\r\ngreen;grey\r\n", p.pathOf("tags.csv"), "-", "--skip", "0")
	p.expectStdout("a,n\r\nx,1\r\nTotal,1\r\n", p.pathOf("sums.csv"), "-", "--keep-footer")
}

func TestCopyTakesFlagsForTheFormOfFiles(t *testing.T) {
	tier.In(t, tier.Full)
	p, g := newCopies(t, "files"), newSQLTarget(&database{t: t}, sqlite)
	p.writeFiles("a.csv", "made,on,Monday,by Ann\nzip,version,n,name\n12345,1.10,-,\x8aimon\n-,1.5,2,\n7,2.0,3,\"-\"\n",
		"report.sql", "\ufeff-- all rows\r\nSELECT zip, version, name || char(9) AS name FROM a\r\nWHERE n IS NOT 3;\r\n")
	g.url, _, _ = strings.Cut(g.url, "?") // a source has no such parameters
	form := []string{p.pathOf("a.csv"), g.url, "--skip", "1", "--encoding", "cp1250", "--null", "-"}

	p.copy(1, `The nearest is "zip"`, slices.Concat(form, []string{"--types", "zipp=text"})...)
	p.copy(0, "3 rows", slices.Concat(form, []string{"--types", "zip=text,a.version=varchar(9)", "--types", "n=decimal(5,2)"})...)

	g.expectRows("SELECT quote(zip), version, n, quote(name) FROM a", "'12345',1.10,NULL,'Šimon' NULL,1.5,2,'' '7',2.0,3,'-'")
	p.expectStdout("zip\tversion\tname\r\n12345\t1.10\t\"Šimon\t\"\r\n\\N\t1.5\t\"\t\"\r\n",
		g.url, "-", "--format", "tsv", "--null", `\N`, "--query", "@"+p.pathOf("report.sql"))
	p.copy(0, "3 rows", g.url, p.pathOf("out/a.tsv"))
	expectInFolder(t, filepath.Dir(p.pathOf("out/a.tsv")), "a.tsv")
	p.copy(2, "--null is for", g.url, p.pathOf("a.parquet"), "--null", "NA")
	p.copy(2, "always UTF-8", g.url, p.pathOf("b.csv"), "--encoding", "latin1")
}
