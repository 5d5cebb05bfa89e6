package pipelines

import (
	"archive/zip"
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/xuri/excelize/v2"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func (p *pipeline) writeFiles(namesAndTexts ...string) {
	for i := 0; i < len(namesAndTexts); i += 2 {
		path := p.pathOf(namesAndTexts[i])
		must(p.t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(p.t, os.WriteFile(path, []byte(namesAndTexts[i+1]), 0o600))
	}
}

func zipped(t *testing.T, namesAndTexts ...string) string {
	var archive bytes.Buffer
	writer := zip.NewWriter(&archive)
	for i := 0; i < len(namesAndTexts); i += 2 {
		member, err := writer.Create(namesAndTexts[i])
		must(t, err)
		member.Write([]byte(namesAndTexts[i+1]))
	}
	must(t, writer.Close())
	return archive.String()
}

// quarters returns a workbook with the sheets Q1 and Q2, whose column n has the sheet's number.
func quarters(t *testing.T) string {
	book := excelize.NewFile()
	for i, sheet := range []string{"Q1", "Q2"} {
		_, err := book.NewSheet(sheet)
		must(t, err)
		must(t, book.SetSheetCol(sheet, "A1", &[]any{"n", i + 1}))
	}
	content, err := book.WriteToBuffer()
	must(t, err)
	return content.String()
}

func TestACopyOfFilesReadsAndReplacesOnlyTheChosenTables(t *testing.T) {
	p, db := newCopies(t, "files"), newDatabase(t, postgres)
	db.exec("CREATE TABLE orders (id BIGINT); INSERT INTO orders VALUES (7)")
	p.writeFiles("in/wanted.csv", "id\n1\n", "in/orders.csv", "id\n2\n", "in/ambiguous.csv", "n,d\na,01/02/2024\n",
		"in/logs/a.csv", "id\n3\n", "book.xlsx", quarters(t), "all.zip", zipped(t, "a.csv", "id\n4\n", "b.csv", "id\n5\n"))

	p.copy(0, "Copied 1 table ", p.pathOf("in"), db.url, "--tables", "wanted", "--replace")
	p.copy(0, "Copied 2 tables", p.pathOf("in"), db.url, "--exclude-tables", "orders,amb*", "--replace")

	expectRows(t, db.DB, "SELECT id FROM orders UNION ALL SELECT id FROM wanted", "7 1")
	p.expectStdout("id\r\n3\r\n", p.pathOf("in"), "-", "--tables", "logs")
	p.expectStdout("n\r\n2\r\n", p.pathOf("book.xlsx"), "-", "--tables", "book_Q2")
	p.expectStdout("id\r\n5\r\n", p.pathOf("all.zip"), "-", "--exclude-tables", "all_a")
}

func TestAMisspelledMaskPausesATableFromFiles(t *testing.T) {
	tier.In(t, tier.Full)
	copied := newTarget(t, sqlite)
	p := newPipelineOf(t, "", "files", copied)
	p.writeFiles("in/people.csv", "id,email\n1,ada@example.com\n", "in/orders.csv", "id\n1\n")
	useMask := func(rules string) {
		p.useFile(&database{url: p.pathOf("in")}, `{name: shop, source: {url: "SOURCE"}, targets: {t: {url: "TARGET0"}}, tables: `+rules+"}")
	}

	useMask(`[{match: "*", exclude: emial}]`)
	p.expectFailure("has the column email", "hides emial")
	expectNowhere(t, filepath.Dir(copied.url[len("sqlite://"):]), "ada@example.com")

	useMask(`[{match: "p*", exclude: email}]`)
	p.once()
	p.expectOutput("orders is not replicated, because of the pipeline's selection of tables. The targets keep the rows")
	expectRows(t, openTarget(t, copied), "SELECT id FROM people UNION ALL SELECT id FROM orders", "1 1")

	p.writeFiles("in/partners.csv", "id,E-Mail\n2,bob@example.com\n")
	p.expectFailure("has the column E-Mail")
}

func TestATableFromFilesLosesNoRowsWithoutAWord(t *testing.T) {
	tier.In(t, tier.Full)
	copied := newTarget(t, sqlite)
	p := newPipelineOf(t, "", "files", copied)
	p.writeFiles("in/o_1.csv", "id\n1\n", "in/o_2.csv", "id\n2\n", "in/c.jsonl", `{"id":3}`)
	const file = `{name: shop, source: {url: "SOURCE"}, targets: {t: {url: "TARGET0"}}, tables: [{match: "o_*", to: o}, {match: "*"}]}`
	p.useFile(&database{url: p.pathOf("in/*")}, file)
	p.once()

	p.useFile(&database{url: p.pathOf("in/*.csv")}, file)
	p.once()
	must(t, os.Remove(p.pathOf("in/o_2.csv")))
	p.once()

	p.expectOutput("o_2")
	expectRows(t, openTarget(t, copied), "SELECT id FROM o UNION ALL SELECT id FROM c", "1 3")
}

func TestTheFlagsChooseAmongTheTablesOfTopics(t *testing.T) {
	tier.In(t, tier.Full)
	s, copied := startTopicServer(t, api.PipelineSource{}), newTarget(t, sqlite)
	const event = `{"op":"c","before":null,"after":{"id":1},"source":{"connector":"postgresql","schema":"public","table":"c"}}`
	for topic, value := range map[string]string{"shop.a": `{"id":1}`, "shop.b": `{"id":1}`, "shop.public.c": event} {
		s.produce(&kgo.Record{Topic: topic, Value: []byte(value)})
	}
	p := newPipelineOf(t, "kafka://"+s.Broker+"?topics=shop.*", "events", copied)
	urls := p.args

	p.args = append(urls, "--exclude-tables", "b,c")
	p.once()
	expectRows(t, openTarget(t, copied), "SELECT name FROM sqlite_master WHERE name IN ('a', 'b', 'c')", "a")

	s.produce(&kgo.Record{Topic: "shop.a", Value: []byte(`{"id":2}`)})
	p.args = append(urls, "--exclude-tables", "a")
	p.once()
	expectRows(t, openTarget(t, copied), "SELECT id FROM a UNION ALL SELECT id FROM c", "1 1")
}
