package pipelines

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// With these, a range has 200 rows.
const rangesFile, rangesRate = "name: shop\nsource: {url: 'SOURCE'}\nloads: {readers: 8}\n", "--rows-per-second=1600"

// expectRanges checks how many rows of a table were read in the source, and whether they were compared in several ranges.
func expectRanges(t *testing.T, report api.Verification, table, target string, rows int64, hasRanges bool) {
	t.Helper()
	for _, r := range report.Tables {
		if !strings.HasSuffix(r.Table, "."+table) || r.Target != target {
			continue
		}
		if r.SourceRows != rows || r.TargetRows != rows+r.Extra-r.Missing || (r.Ranges > 1) != hasRanges {
			t.Errorf("%s in %s has %d and %d rows in %d ranges", table, target, r.SourceRows, r.TargetRows, r.Ranges)
		}
	}
}

//tier:long It verifies three tables in five targets, at a low rate.
func TestVerifyFindsDifferencesInAllRangesFromMySQL(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE signed (id INT PRIMARY KEY, v INT); INSERT INTO signed SELECT CAST(seq AS SIGNED) - 300, 0 FROM seq_1_to_600;
		CREATE TABLE huge (id BIGINT UNSIGNED PRIMARY KEY, v INT); INSERT INTO huge SELECT 9223372036854775307 + seq, 0 FROM seq_1_to_600;
		CREATE TABLE pairs (tenant SMALLINT, name VARCHAR(9), v INT, PRIMARY KEY (tenant, name));
		INSERT INTO pairs SELECT IF(seq <= 450, 7, seq), seq, 0 FROM seq_1_to_600`)
	targets := []string{iceberg, elasticsearch, postgres, mySQL, sqlite}
	p := newPipeline(db, targets...)
	file := rangesFile + "targets:\n"
	for i, target := range targets {
		file += fmt.Sprintf("  %s: {url: 'TARGET%d'}\n", target, i)
	}
	p.useFile(db, file)
	p.start()
	p.awaitStreaming()

	db.unlogged(`DELETE FROM signed WHERE id IN (-299, 300); UPDATE signed SET v = 1 WHERE id = 0; INSERT INTO signed VALUES (9999, 0);
		DELETE FROM huge WHERE id = 9223372036854775308; UPDATE huge SET v = 1 WHERE id = 9223372036854775907;
		UPDATE pairs SET v = 1 WHERE name IN ('449', '599')`)
	report := p.verify(rangesRate)

	for _, target := range targets {
		expectSummary(t, report, "signed", target, "differs changed:0/v extra:300 extra:-299 missing:9999")
		expectSummary(t, report, "huge", target, "differs extra:9223372036854775308 changed:9223372036854775907/v")
		expectSummary(t, report, "pairs", target, "differs changed:7:449/v changed:599:599/v")

		hasIndex := target != iceberg
		expectRanges(t, report, "signed", target, 599, hasIndex)
		expectRanges(t, report, "huge", target, 599, hasIndex && target != sqlite)
		expectRanges(t, report, "pairs", target, 600, hasIndex)
	}
}

func TestVerifyFindsDifferencesInAllRangesFromPostgreSQL(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	const rows = " FROM generate_series(1, 600) n;"
	db.exec(`CREATE TABLE small (id smallint PRIMARY KEY, v int); INSERT INTO small SELECT 32167 + n, 0` + rows + `
		CREATE TABLE parts (id bigint, day int, v int, PRIMARY KEY (id, day)) PARTITION BY HASH (day);
		CREATE TABLE parts_0 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 0);
		CREATE TABLE parts_1 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 1);
		INSERT INTO parts SELECT greatest(n, 450)::bigint << 40, n, 0` + rows + `
		CREATE TABLE filtered (id int PRIMARY KEY, v int); INSERT INTO filtered SELECT n, n % 2` + rows + `
		CREATE TABLE masked (id int PRIMARY KEY, v int); INSERT INTO masked SELECT n, 0` + rows + `
		CREATE TABLE rekeyed (id int, v int NOT NULL); INSERT INTO rekeyed SELECT n, -n` + rows + `
		ALTER TABLE rekeyed REPLICA IDENTITY FULL;
		CREATE TABLE texts (id text PRIMARY KEY, v int); INSERT INTO texts SELECT n, 0` + rows)
	p := newPipeline(db, postgres)
	p.useFile(db, rangesFile+`targets: {copy: {url: 'TARGET0', mode: soft_delete}}
tables: [{match: filtered, where: "row.v == 1", allow: [id]}, {match: masked, mask: {id: hash}},
  {match: rekeyed, key: [v], allow: [id]}, {match: "*", allow: [id]}]`)
	p.once()

	p.targets[0].exec(`UPDATE small SET id = -5 WHERE id = 32767; UPDATE parts SET v = 1 WHERE day IN (449, 600);
		UPDATE filtered SET _is_deleted = true WHERE id = 301; UPDATE texts SET v = 1 WHERE id = '599'`)
	report := p.verify(rangesRate)

	for _, c := range []struct {
		table, summary string
		rows           int64
		hasRanges      bool
	}{
		{"small", "differs extra:-5 missing:32767", 600, true},
		{"parts", fmt.Sprintf("differs changed:%d:449/v changed:%d:600/v", 450<<40, 600<<40), 600, true},
		{"filtered", "differs missing:301", 300, true},
		{"masked", "equal", 600, false},
		{"rekeyed", "equal", 600, false},
		{"texts", "differs changed:599/v", 600, false},
	} {
		expectSummary(t, report, c.table, "copy", c.summary)
		expectRanges(t, report, c.table, "copy", c.rows, c.hasRanges)
	}
}

func TestDocumentsAreComparedInTheRangesOfTheirRoot(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.fill("orders", 600)
	db.exec(`CREATE TABLE items (id INT PRIMARY KEY, order_id INT, v INT, FOREIGN KEY (order_id) REFERENCES orders (id));
		INSERT INTO items SELECT id, id, 0 FROM orders`)
	p := newPipeline(db, sqlite)
	p.useFile(db, rangesFile+"targets: {copy: {url: 'TARGET0'}}\ndocuments: {joined: {root: orders, embed: {items: {table: items}}}}")
	p.once()

	db.unlogged("UPDATE items SET v = 1 WHERE id = 450")
	report := p.verify(rangesRate)

	if r := report.Tables[0]; len(report.Tables) != 1 || r.Changed != 1 || r.SourceRows != 600 || r.TargetRows != 600 || r.Ranges < 3 {
		t.Errorf("the report is %+v", report)
	}
}

func TestRangesUseTheIndexOfAPostgreSQLTableWithoutStatistics(t *testing.T) {
	tier.In(t, tier.Full)
	const rows = 1600
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.fill("orders", rows)
	p := newPipelineOf(t, db.url, postgres, targetIn(copied))
	p.useFile(db, rangesFile+"targets: {copy: {url: 'TARGET0'}}")
	p.once()
	countScannedRows := func() (scanned [2]int) {
		for i, side := range []*database{db, copied} {
			side.pageTouches("orders") // it waits until all sessions have reported their work
			must(t, side.QueryRow("SELECT seq_tup_read FROM pg_stat_user_tables WHERE relname = 'orders'").Scan(&scanned[i]))
		}
		return scanned
	}
	before := countScannedRows()

	expectRanges(t, p.verify(rangesRate), "orders", "copy", rows, true)

	const checksForEmptiness = 3 // each reads one row of the target
	if after := countScannedRows(); after[0] != before[0] || after[1] > before[1]+checksForEmptiness {
		t.Errorf("the source and the target had read %v rows without an index, and now %v", before, after)
	}
}

// storedComparedRows returns how many rows the source's stored offset counts as compared.
func (s *server) storedComparedRows() (rows int) {
	offsets, _ := s.Client().Offsets(s.t.Context(), pipelinefile.ConnectorName("shop", pipelinefile.SourceName)) // none after an error
	for _, o := range offsets.Offsets {
		if match := regexp.MustCompile(`done[^,]*,\\*"rows\\*":(\d+)`).FindSubmatch(o.Offset); match != nil {
			rows, _ = strconv.Atoi(string(match[1]))
		}
	}
	return rows
}

func TestAComparisonDoesNotReadItsFinishedRangesAgainAfterAKill(t *testing.T) {
	tier.In(t, tier.Full)
	const rows, spacing = 20_000, 25
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.fill("orders", rows)
	s := startServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url}
	s.apply()
	isStreaming := func(status api.PipelineStatus) bool {
		return status.State == api.TableStreaming && len(status.Tables) == 1
	}
	s.await("the table streams", isStreaming)
	damage := func(remainder int) {
		copied.exec(fmt.Sprintf("UPDATE orders SET n = %d WHERE id %% %d = %[1]d", remainder, spacing))
	}

	damage(1)
	s.file.Loads = api.LoadLimits{Readers: 2, RowsPerSecond: 200}
	s.apply()
	_, err := s.Client().ResyncPipeline(t.Context(), "shop", api.PipelineRequest{Compares: true})
	must(t, err)
	doneRows := 0
	status := s.await("some ranges are stored as done", func(status api.PipelineStatus) bool {
		doneRows = s.storedComparedRows()
		return doneRows >= 200 && status.Tables[0].Targets["copy"].Ranges > 0
	})
	if shown := status.Tables[0].Targets["copy"]; shown.Rows == 0 || shown.ExpectedRanges <= shown.Ranges {
		t.Errorf("the status shows %+v", shown)
	}
	s.Kill()

	// This damage stays only in the rows that are not read again.
	damage(2)
	s.Start(t)
	s.await("the comparison goes on", func(status api.PipelineStatus) bool {
		return len(status.Tables) == 1 && status.Tables[0].Targets["copy"].IsCompared
	})
	s.file.Loads.RowsPerSecond = 20_000
	s.apply()
	s.await("the comparison has ended", isStreaming)

	var first, second int
	must(t, copied.QueryRow("SELECT count(*) FILTER (WHERE n = 1), count(*) FILTER (WHERE n = 2) FROM orders").Scan(&first, &second))
	if first != 0 || second < doneRows/spacing || second == rows/spacing {
		t.Errorf("after %d rows were done, %d rows have the first damage, and %d the second", doneRows, first, second)
	}
}

func TestVerifyAndAComparisonMakeDoWithOneSpareConnection(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	user := db.name + "@'%'"
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, v INT); INSERT INTO t SELECT seq, 0 FROM seq_1_to_1000",
		"CREATE USER "+user+"; GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO "+user)
	t.Cleanup(func() { db.exec("DROP USER " + user) })
	p := newPipeline(db, sqlite)
	p.useFile(db, "name: shop\nsource: {url: 'SOURCE'}\nloads: {readers: 8, rows_per_second: 1600}\ntargets: {copy: {url: 'TARGET0'}}")
	p.editFile("root@", db.name+"@")
	p.once()

	// The stream takes two connections.
	db.exec("ALTER USER " + user + " WITH MAX_USER_CONNECTIONS 3")
	db.unlogged("UPDATE t SET v = 1 WHERE id = 500")
	expectSummary(t, p.verify(rangesRate), "t", "copy", "differs changed:500/v")

	if code, _ := p.run("pipeline", "resync", "shop", "--compare"); code != 0 {
		t.Errorf("pipeline resync has exited with %d", code)
	}
	expectEqual(db, p.targets...)
}
