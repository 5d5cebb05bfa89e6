package pipelines

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

const strictZip = "mapping: {zip: {type: integer, ignore_malformed: false}}"

// zipShop is a pipeline of the table orders, whose search index takes only numbers in the text column zip.
type zipShop struct {
	*pipeline
	db     *database
	search *target
}

// newZipShop creates the table with 3,000 rows. The first target is the search index.
func newZipShop(db *database, rule string, search *target, others ...string) *zipShop {
	db.exec("CREATE TABLE orders (id INT PRIMARY KEY, zip VARCHAR(20), v INT, body TEXT)")
	for first := 0; first < 3000; first += 1000 {
		db.exec(fmt.Sprintf("INSERT INTO orders SELECT %d + seq, '10115', 0, 'short' FROM %s", first, db.series(1000)))
	}

	targets := []*target{search}
	for _, kind := range others {
		targets = append(targets, newTarget(db.t, kind))
	}
	s := &zipShop{pipeline: newPipelineOf(db.t, db.url, db.either(mySQL, postgres), targets...), db: db, search: search}
	s.useRule(rule)
	return s
}

func (s *zipShop) useRule(rule string) {
	s.useFile(s.db, s.fileWith("tables: [{match: orders, "+rule+"}]"))
}

// expectFinding runs the pipeline once, and fails the test unless it exits with 1 and prints some texts.
func (s *zipShop) expectFinding(texts ...string) {
	s.t.Helper()
	code, printed := s.tryOnce()
	for _, text := range texts {
		if code != 1 || !strings.Contains(printed, text) {
			s.t.Fatalf("sync --once has exited with %d, want 1 and %q", code, text)
		}
	}
}

// expectAllBut fails the test unless the index has the rows of the source, except for those with some ids.
func (s *zipShop) expectAllBut(ids ...string) {
	s.t.Helper()
	for _, table := range s.db.tables() {
		if table.name == "orders" {
			s.search.expect(s.t, table, slices.DeleteFunc(s.db.wantedRows(table), func(r row) bool { return slices.Contains(ids, r["id"]) }))
		}
	}
}

func (s *zipShop) index() string {
	_, index := s.search.search(s.t, "orders", `{"size": 1}`)
	return index
}

// countReads returns how many rows of the table MariaDB reads while a function runs.
func (s *zipShop) countReads(during func()) int {
	s.db.exec("SET GLOBAL userstat = 1")
	count := func() (rows int) {
		must(s.t, s.db.QueryRow("SELECT coalesce(sum(rows_read), 0) FROM information_schema.table_statistics "+
			"WHERE table_schema = ? AND table_name = 'orders'", s.db.namespace).Scan(&rows))
		return rows
	}

	before := count()
	during()
	return count() - before
}

func (s *zipShop) call(method, path, body string) {
	s.t.Helper()
	if status, answer, err := s.search.server.Do(method, path, body); err != nil || status != http.StatusOK {
		s.t.Fatalf("%s %s: %d %s %v", method, path, status, answer, err)
	}
}

// It holds the case search-refused-document.
func TestARefusedDocumentIsLeftOutAndStopsNothing(t *testing.T) {
	tier.In(t, tier.Full)
	checkRefusedDocuments(t, newTarget(t, elasticsearch))
}

func TestOpenSearchLeavesARefusedDocumentOut(t *testing.T) {
	tier.In(t, tier.Oracle)
	server, err := testenv.StartOpenSearch()
	must(t, err)
	t.Cleanup(server.Stop)
	checkRefusedDocuments(t, newSearchTarget(t, "opensearch", server))
}

func checkRefusedDocuments(t *testing.T, search *target) {
	db := newDatabase(t, mariaDB)
	s := newZipShop(db, strictZip, search, sqlite)
	db.exec("UPDATE orders SET zip = 'EC1A' WHERE id = 2500")
	s.expectFinding(`"2500"`, "EC1A")
	s.expectAllBut("2500")
	index := s.index()

	db.exec("UPDATE orders SET zip = 'SW1A 1AA' WHERE id = 7", "UPDATE orders SET v = 1 WHERE id = 8")
	reads := s.countReads(func() {
		s.expectFinding(`"7"`, "SW1A 1AA", `"2500"`)
		s.expectFinding(`"7"`, `"2500"`) // after a restart
	})
	s.expectAllBut("7", "2500")
	expectEqual(db, s.targets[1])
	if reads > 0 {
		t.Errorf("the refusal has caused %d reads of the source", reads)
	}

	for _, flags := range [][]string{nil, {"--repair"}} {
		report := s.verify(flags...)
		if r := report.Tables[slices.IndexFunc(report.Tables, func(r api.TableVerification) bool { return r.Target == "t0" })]; r.WasResynced ||
			report.IsEqual || r.Verdict != api.VerdictDiffers || r.LeftOutRows != 2 {
			t.Errorf("verify %s says %+v", flags, r)
		}
	}

	s.start()
	s.awaitStatus("the status counts the rows", func(status api.PipelineStatus) bool {
		return s.isListening() && len(status.Tables) == 1 && status.Tables[0].Targets["t0"].LeftOutRows == 2 && status.State == api.TableStreaming
	})
	for _, command := range [][]string{{"pipeline", "status", "--check"}, {"pipeline", "wait", "shop"}} {
		if code, printed := s.run(command...); code != 1 || !strings.Contains(printed, "SW1A 1AA") {
			t.Errorf("%s exits with %d: %s", command, code, printed)
		}
	}

	db.exec("UPDATE orders SET zip = '80331' WHERE id = 7", "DELETE FROM orders WHERE id = 2500")
	s.awaitStatus("the warning has ended", func(status api.PipelineStatus) bool {
		return len(status.Targets[0].Conditions) == 0 && status.Tables[0].Targets["t0"].LeftOutRows == 0
	})
	if report := s.verify(); !report.IsEqual {
		t.Errorf("after the corrections verify says %+v", report)
	}
	if code, printed := s.run("pipeline", "status", "--check"); code != 0 {
		t.Errorf("the status still has problems: %s", printed)
	}
	s.once()
	s.expectAllBut()
	if s.index() != index {
		t.Error("the index was rebuilt")
	}
}

func TestALeftOutRowIsReadAgainIfAnUpdateLacksItsToastValues(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	s := newZipShop(db, strictZip, newTarget(t, elasticsearch))
	db.exec("ALTER TABLE orders ALTER body SET STORAGE EXTERNAL", "UPDATE orders SET body = repeat('x ', 9000) WHERE id <= 3")
	s.once()

	db.exec("UPDATE orders SET zip = 'SW1A 1AA' WHERE id <= 2")
	s.expectFinding(`"1"`, `"2"`)
	db.exec("UPDATE orders SET v = 1 WHERE id = 1", "UPDATE orders SET zip = '80331' WHERE id = 2")
	s.expectFinding(`"1"`)
	s.expectAllBut("1")

	db.exec("UPDATE orders SET zip = '80331' WHERE id = 1")
	s.once()
	s.expectAllBut()
}

func TestLeftOutRowsKeepNoComparisonFromEnding(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	s := newZipShop(db, strictZip, newTarget(t, elasticsearch))
	db.exec("UPDATE orders SET zip = 'bad' WHERE id <= 3")
	s.expectFinding(`"1"`)
	index := s.index()

	db.exec("DELETE FROM orders WHERE id = 1", "UPDATE orders SET zip = '1' WHERE id = 2", "UPDATE orders SET zip = 'bad' WHERE id = 4")
	db.loseLog()
	s.expectFinding(`"3"`, `"4"`)
	s.expectAllBut("3", "4")

	db.exec("UPDATE orders SET zip = '1' WHERE id IN (3, 4)")
	s.once()
	if s.index() != index {
		t.Error("the table was loaded")
	}
}

func TestACascadeDeletesALeftOutRowAndTheRowsBelowIt(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE customers (id INT PRIMARY KEY)", "INSERT INTO customers VALUES (1), (2)",
		"CREATE TABLE orders (id INT PRIMARY KEY, zip TEXT, customer INT REFERENCES customers (id) ON DELETE CASCADE)",
		"CREATE TABLE items (id INT PRIMARY KEY, order_id INT REFERENCES orders (id) ON DELETE CASCADE)",
		"INSERT INTO orders VALUES (10, 'bad', 1), (20, '1', 2)", "INSERT INTO items VALUES (100, 10), (200, 20)")
	s := &zipShop{pipeline: newPipeline(db, elasticsearch), db: db}
	s.useFile(db, s.fileWith("tables: [{match: orders, "+strictZip+"}, {match: '*'}]"))
	s.expectFinding(`"10"`)

	db.exec("DELETE FROM customers WHERE id = 1")
	s.once()
	expectEqual(db, s.targets...)
}

func TestARefusedRowWithoutAKeyCanBeCorrected(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE orders (id INT, zip TEXT)", "INSERT INTO orders VALUES (1, '1'), (2, 'bad'), (2, 'bad')")
	s := &zipShop{pipeline: newPipeline(db, elasticsearch), db: db}
	s.search = s.targets[0]
	s.useRule(strictZip)
	s.expectFinding("bad")
	index := s.index()

	db.exec("INSERT INTO orders VALUES (3, 'worse')", "UPDATE orders SET zip = '2' WHERE id = 2")
	s.expectFinding("worse")
	s.expectAllBut("3")

	db.exec("DELETE FROM orders WHERE id = 3")
	s.once()
	if s.expectAllBut(); s.index() != index {
		t.Error("the index was rebuilt")
	}
}

func TestManyRefusalsFailATableWithoutReadsOfItsSource(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	s := newZipShop(db, strictZip, newTarget(t, elasticsearch))
	expectFailureWithoutReads := func(texts ...string) {
		t.Helper()
		if reads := s.countReads(func() { s.expectFinding(append(texts, "has failed")...) }); reads > 0 {
			t.Errorf("the retries have read %d rows", reads)
		}
	}

	// In a load.
	db.exec("UPDATE orders SET zip = 'bad' WHERE id > 1500")
	s.expectFinding("more rows than the 1000")
	expectFailureWithoutReads("more rows than the 1000")
	db.exec("UPDATE orders SET zip = '1' WHERE id > 1500")
	s.once()
	s.expectAllBut()

	// Among changes, exactly one too many. The documents keep their older versions.
	db.exec("UPDATE orders SET zip = 'bad' WHERE id <= 1000")
	s.expectFinding("and 995 more")
	db.exec("UPDATE orders SET zip = 'bad' WHERE id = 1001")
	expectFailureWithoutReads("more rows than the 1000")
	s.search.expectHits(t, "orders", `{"ids": {"values": ["1000", "1001"]}}`, "1001")
	s.useRule("mapping: {zip: {type: keyword}}")
	s.once()
	s.expectAllBut()

	// For a cause that is not in the values.
	s.call("PUT", "/orders/_settings", `{"index.default_pipeline": "missing"}`)
	db.exec("UPDATE orders SET v = 5 WHERE id = 1")
	expectFailureWithoutReads("pipeline with id [missing]")
	s.call("PUT", "/orders/_settings", `{"index.default_pipeline": null}`)
	s.once()
	s.expectAllBut()
}

func TestTheAliasStaysIfARebuildRefusesDocuments(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	s := newZipShop(db, "mapping: {zip: {type: keyword}}", newTarget(t, elasticsearch))
	db.exec("UPDATE orders SET zip = 'SW1A 1AA' WHERE id = 7")
	s.once()
	index := s.index()

	s.useRule(strictZip)
	s.expectFinding("has failed", `"7"`, "SW1A 1AA")
	if s.expectAllBut(); s.index() != index {
		t.Fatal("the alias has moved")
	}

	db.exec("UPDATE orders SET zip = '1' WHERE id = 7")
	if reads := s.countReads(s.once); reads > 0 || s.index() == index {
		t.Errorf("after the correction, %d rows were read, and the alias is at %s", reads, s.index())
	}
	s.expectAllBut()
}

func TestAPreparedIndexAndACopyLeaveRefusedDocumentsOut(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	s := newZipShop(db, "", newTarget(t, elasticsearch))
	db.exec("UPDATE orders SET zip = 'SW1A 1AA' WHERE id = 7")
	const prepared = `{"mappings": {"properties": {"zip": {"type": "integer"}}}}`

	s.call("PUT", "/orders", prepared)
	s.args = append(s.args, "--adopt")
	s.expectFinding(`"7"`, "SW1A 1AA")
	s.expectAllBut("7")

	// A term may have 32,766 bytes, and an analyzer of the index's template leaves this one whole.
	db.exec("CREATE TABLE notes (id INT PRIMARY KEY, body MEDIUMTEXT)", "INSERT INTO notes VALUES (1, 'a'), (2, REPEAT('x', 40000))")
	s.call("PUT", "/_index_template/whole", `{"index_patterns": ["notes*"], "template": {"settings":
		{"analysis.analyzer.default": {"type": "standard", "max_token_length": 100000}}}}`)
	defer s.call("DELETE", "/_index_template/whole", "")
	command := s.command(t.Context())
	command.Args = []string{filepath.Base(s.program), "copy", db.url, s.search.url, "--tables", "notes"}
	printed, _ := command.CombinedOutput()
	if command.ProcessState.ExitCode() != 1 || !strings.Contains(string(printed), "immense term") {
		t.Errorf("copy exits with %d: %s", command.ProcessState.ExitCode(), printed)
	}
	s.search.expectHits(t, "notes", `{"match_all": {}}`, "1")
}
