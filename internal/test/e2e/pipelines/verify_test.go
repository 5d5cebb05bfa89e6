package pipelines

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/access/localsocket"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

// verify runs penstock verify, and returns its report.
func (p *pipeline) verify(flags ...string) (report api.Verification) {
	p.t.Helper()
	code, printed := p.run(slices.Concat([]string{"verify"}, p.args, flags, []string{"-o", "json"})...)
	_, text, _ := strings.Cut("\n"+printed, "\n{")
	err := json.NewDecoder(strings.NewReader("{" + text)).Decode(&report)
	if isGood := report.IsEqual && len(report.Losses) == 0; err != nil || (code == 0) != isGood || code > 1 {
		p.t.Fatalf("verify has exited with %d, and its report is equal=%t: %v", code, report.IsEqual, err)
	}
	return report
}

// expectVerified fails the test unless verify finds all tables equal.
func (p *pipeline) expectVerified() {
	p.t.Helper()
	for _, table := range p.verify().Tables {
		if table.Verdict != api.VerdictEqual && table.Verdict != api.VerdictSkipped {
			text, _ := json.Marshal(table)
			p.t.Errorf("verify says %s", text)
		}
	}
}

// isListening reports whether the running pipeline takes commands. Before that, a command would start a server of its own.
func (p *pipeline) isListening() bool {
	text := p.output.String()
	return strings.Contains(text[strings.LastIndex(text, "sync &"):], "The console")
}

// awaitStreaming waits until the running pipeline has tables, and all of them stream.
func (p *pipeline) awaitStreaming() {
	p.t.Helper()
	testenv.Eventually(p.t, patience, "the pipeline streams", func() bool {
		if !p.isListening() {
			return false
		}
		var status api.PipelineStatus
		text, _ := p.command(p.t.Context(), "pipeline", "status", "-o", "json").Output()
		return json.Unmarshal(text, &status) == nil && status.State == api.TableStreaming && len(status.Tables) > 0
	})
}

// summaryOf returns the verdict about a table in a target, with its named rows and their columns.
func summaryOf(report api.Verification, table, target string) string {
	for _, r := range report.Tables {
		if !strings.HasSuffix(r.Table, "."+table) || r.Target != target {
			continue
		}

		parts := []string{r.Verdict}
		for _, row := range r.Rows {
			part := row.Kind
			for _, key := range row.Key {
				if key.Value != nil {
					part += ":" + *key.Value
				}
			}
			for _, c := range row.Columns {
				part += "/" + c.Name
			}
			parts = append(parts, part)
		}
		if r.WasResynced {
			parts = append(parts, "resynced")
		}
		return strings.Join(parts, " ")
	}
	return "not reported"
}

func expectSummary(t *testing.T, report api.Verification, table, target, want string) {
	t.Helper()
	if got := summaryOf(report, table, target); got != want {
		t.Errorf("%s in %s\n got: %s\nwant: %s", table, target, got, want)
	}
}

// keepWriting runs about so many statements a second, until stop is called.
func (db *database) keepWriting(perSecond int, next func() string) (stop func()) {
	const perBatch = 20
	ctx, cancel := context.WithCancel(db.t.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		for due := time.Now(); ctx.Err() == nil; due = due.Add(perBatch * time.Second / time.Duration(perSecond)) {
			time.Sleep(time.Until(due))
			statements := []string{"BEGIN"}
			for range perBatch {
				statements = append(statements, next())
			}
			if _, err := db.Exec(strings.Join(append(statements, "COMMIT"), ";")); err != nil {
				db.t.Errorf("writing: %v", err)
				return
			}
		}
	})

	stop = func() { cancel(); writing.Wait() }
	db.t.Cleanup(stop)
	return stop
}

// fill creates a table with the ids from 1 on.
func (db *database) fill(name string, rows int) {
	db.t.Helper()
	db.exec("CREATE TABLE "+name+" (id INT PRIMARY KEY, n INT, note VARCHAR(20))", fmt.Sprintf(
		"INSERT INTO %s SELECT seq, 0, 'note' FROM "+db.either("seq_1_to_%d", "generate_series(1, %d) seq"), name, rows))
}

// unlogged runs statements in MySQL that no target learns of.
func (db *database) unlogged(statements string) {
	db.t.Helper()
	db.exec("SET sql_mode = ''; SET sql_log_bin = 0; " + statements + "; SET sql_log_bin = 1")
}

func TestVerifyNamesAndRepairsRowsWithKeysOfAnyType(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE t (name VARCHAR(9) CHARACTER SET latin1, price DECIMAL(6,2), at DATETIME(3), raw VARBINARY(4), day DATE,
			big BIGINT UNSIGNED, v TEXT, PRIMARY KEY (name, price, at, raw, day, big));
		INSERT INTO t SELECT CONCAT('Ö''\\', seq), -1.5, '2024-02-29 10:11:12.5', x'00ff', '1999-12-31', 18446744073709551615, 'a'
			FROM seq_1_to_4`)
	targets := []string{iceberg, elasticsearch, postgres, mySQL, sqlite}
	p := newPipeline(db, targets...)
	p.start()
	p.awaitStreaming()

	db.unlogged(`UPDATE t SET v = REPEAT('b', 500) WHERE name LIKE '%1'; DELETE FROM t WHERE name LIKE '%2';
		UPDATE t SET name = LOWER(name) WHERE name LIKE '%3'`)
	const rest = ":-1.5:2024-02-29T10:11:12.5:00ff:1999-12-31:18446744073709551615"
	const want = `changed:Ö'\1` + rest + `/v extra:Ö'\2` + rest + ` extra:Ö'\3` + rest + ` missing:ö'\3` + rest
	report := p.verify()
	for _, target := range targets {
		expectSummary(t, report, "t", target, "differs "+want)
	}

	report = p.verify("--repair")
	expectSummary(t, report, "t", elasticsearch, "repaired "+want) // its repair reaches all targets
	expectSummary(t, report, "t", sqlite, "equal")
	expectEqual(db, p.targets...)
}

func TestVerifyAppliesTheRulesAndShowsNoMaskedValue(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE orders_0 (id INT PRIMARY KEY, v VARCHAR(9)); CREATE TABLE orders_1 LIKE orders_0;
		INSERT INTO orders_0 VALUES (1, 'a1'), (2, 'draft'); INSERT INTO orders_1 VALUES (1, 'b1'), (2, 'b2');
		CREATE TABLE people (login VARCHAR(20) PRIMARY KEY, email VARCHAR(40), pin TEXT);
		INSERT INTO people VALUES ('secret-ada', 'secret@example.com', 'secret'), ('secret-grace', 'secret@example.org', 'secret')`)
	p := newPipeline(db, sqlite)
	p.useFile(db, `name: shop
source: {url: SOURCE}
tables:
  - {match: "orders_*", to: orders, where: 'row.v != "draft"'}
  - {match: people, exclude: [pin], mask: {login: hash, email: hash}, add: {size: 'size(row.email)'}}
targets: {copy: {url: 'TARGET0', mode: soft_delete}}`)
	p.once()
	db.exec("DELETE FROM orders_1 WHERE id = 2")
	p.expectVerified()

	p.targets[0].exec("UPDATE people SET email = 'secret, by hand'; UPDATE orders SET _is_deleted = NOT _is_deleted WHERE _shard = 'orders_1'")
	code, printed := p.run(append([]string{"verify"}, p.args...)...)
	for _, want := range []string{`missing _shard="orders_1" id=1`, `extra _shard="orders_1" id=2`, "email (masked)", "--repair"} {
		if code != 1 || !strings.Contains(printed, want) {
			t.Errorf("verify has exited with %d, and does not say %q", code, want)
		}
	}

	report := p.verify("--repair")
	text, _ := json.Marshal(report)
	if !report.IsEqual || strings.Contains(string(text)+printed, "secret") || strings.Contains(string(text), "resynced") {
		t.Errorf("the repair has failed, has needed a resync, or shows a masked value: %s", text)
	}
	expectRows(t, openTarget(t, p.targets[0]), "SELECT v FROM orders WHERE NOT _is_deleted ORDER BY v", "a1 b1")
}

func TestEachKindOfBadInputHasItsOwnVerdict(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	for _, name := range []string{"retyped", "narrowed", "gone", "hot"} {
		db.fill(name, 10)
	}
	db.fill("flooded", 3)
	p := newPipeline(db, postgres)
	p.start()
	p.awaitStreaming()

	p.targets[0].exec(`ALTER TABLE retyped ALTER n TYPE TEXT; ALTER TABLE narrowed DROP note; DROP TABLE gone;
		INSERT INTO flooded SELECT n, 0, '' FROM generate_series(100, 1200) n`)
	report := p.verify()
	expectSummary(t, report, "retyped", postgres, "altered")
	expectSummary(t, report, "narrowed", postgres, "altered")
	expectSummary(t, report, "gone", postgres, "missing")
	expectSummary(t, report, "hot", postgres, "equal")

	report = p.verify("--repair")
	for _, table := range []string{"retyped", "narrowed", "gone"} {
		expectSummary(t, report, table, postgres, "repaired resynced")
	}
	if r := report.Tables[0]; r.Verdict != api.VerdictDiffers || r.Extra != 1101 || !strings.Contains(r.Cause, "--yes") {
		t.Errorf("a repair that deletes most of %s ends as %s with %d extra rows: %s", r.Table, r.Verdict, r.Extra, r.Cause)
	}

	if report = p.verify("--repair", "--yes"); !report.IsEqual || report.Tables[0].WasResynced {
		t.Errorf("with --yes the report is %+v", report)
	}

	// This may take long, so it comes last: after 30 seconds the sink would find the dropped table by itself.
	stop := db.keepWriting(20_000, func() string { return "UPDATE hot SET n = n + 1 WHERE id = 7" })
	report = p.verify("--table", "hot")
	for range 20 { // it is equal if both sides happen to be read between two commits
		if report.IsEqual {
			report = p.verify("--table", "hot")
		}
	}
	stop()
	expectSummary(t, report, "hot", postgres, "undecided undecided:7")
	expectSummary(t, p.verify("--table", "hot"), "hot", postgres, "equal")
	expectEqual(db, p.targets...)
}

// awaitVerification returns the report of a verification that the server has started.
func (s *server) awaitVerification(client *api.Client, started api.Verification) (report api.Verification) {
	s.t.Helper()
	testenv.Eventually(s.t, patience, "the verification has ended", func() bool {
		var err error
		report, err = client.Verification(s.t.Context(), s.file.Name, started.ID)
		must(s.t, err)
		return report.State != api.VerificationRunning
	})
	return report
}

// catchUp waits until the one table of the pipeline streams, and has all that was asked of it.
func (s *server) catchUp() {
	s.t.Helper()
	sent, err := s.Client().SendBarrier(s.t.Context(), s.file.Name)
	must(s.t, err)
	s.await("it has caught up", func(status api.PipelineStatus) bool {
		return status.State == api.TableStreaming && len(status.Tables) == 1 && status.Tables[0].Targets["copy"].Barrier >= sent.Barrier &&
			status.Tables[0].Source.State == api.TableStreaming
	})
}

func (s *server) startVerification(request api.VerifyRequest) api.Verification {
	s.t.Helper()
	started, err := s.Client().Verify(s.t.Context(), s.file.Name, request)
	must(s.t, err)
	return started
}

func TestVerifyEndsWhenItsTableResyncsOrTheSourceGoesAway(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.fill("t", 5000)
	s, target := startServer(db), newTarget(t, postgres)
	s.file.Targets["copy"] = api.PipelineTarget{URL: target.url}
	s.apply()
	s.catchUp()
	slowly := api.VerifyRequest{RowsPerSecond: 10}

	// A reader of the target keeps the resync from ending.
	started := s.startVerification(slowly)
	if _, err := s.Client().Verify(t.Context(), s.file.Name, slowly); err == nil || !strings.Contains(err.Error(), "already") {
		t.Errorf("a second verification has got %v", err)
	}
	reader, err := openTarget(t, target).Begin()
	must(t, err)
	_, err = reader.Exec("LOCK TABLE t IN SHARE MODE")
	must(t, err)
	_, err = s.Client().ResyncPipeline(t.Context(), s.file.Name, api.PipelineRequest{})
	must(t, err)
	expectSummary(t, s.awaitVerification(s.Client(), started), "t", "copy", "resyncing")
	must(t, reader.Rollback())
	s.catchUp()

	// A verification goes on for as long as one of its readers has a connection.
	started = s.startVerification(slowly)
	const others = " FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()"
	testenv.Eventually(t, patience, "the last reader has lost its connection", func() bool {
		query(t, db.DB, "SELECT pg_terminate_backend(pid)"+others+` AND query LIKE '%FROM ONLY "public"."t"%ORDER BY "id"'`)
		report, err := s.Client().Verification(t.Context(), s.file.Name, started.ID)
		return err == nil && report.State != api.VerificationRunning
	})
	report := s.awaitVerification(s.Client(), started)
	expectSummary(t, report, "t", "copy", "unreachable")
	if report.IsEqual || !strings.Contains(report.Tables[0].Cause, "source") {
		t.Errorf("the report is %+v", report)
	}
}

func TestScheduleVerifiesAndRepairs(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.fill("t", 10)
	s, target := startServer(db), newTarget(t, sqlite)
	s.file.Targets["copy"], s.file.Verify = api.PipelineTarget{URL: target.url}, api.VerifySchedule{Every: "1s", RowsPerSecond: 1000}
	s.apply()
	awaitVerified := func(what string, isMet func(api.LastVerified) bool) {
		s.await(what, func(status api.PipelineStatus) bool {
			return len(status.Tables) == 1 && status.Tables[0].Targets["copy"].Verified != nil && isMet(*status.Tables[0].Targets["copy"].Verified)
		})
	}
	awaitVerified("it is equal", func(v api.LastVerified) bool { return v.Verdict == api.VerdictEqual && v.EqualAt == v.At })

	target.exec("DELETE FROM t WHERE id = 3")
	awaitVerified("it differs", func(v api.LastVerified) bool { return v.IsWrong && 0 < v.EqualAt && v.EqualAt < v.At })

	s.file.Verify.Repairs = true
	s.apply()
	awaitVerified("it is repaired", func(v api.LastVerified) bool { return !v.IsWrong })
	expectEqual(db, target)
}

// keepVerifying verifies the running pipeline again and again, until stop is called. Whatever happens to the source or to the
// processes, nothing may be found wrong.
func (p *pipeline) keepVerifying(name string) (stop func()) {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return localsocket.Dial(ctx, filepath.Join(p.folder, "state"))
	}
	client := &api.Client{Base: "http://localhost", HTTP: &http.Client{Transport: &http.Transport{DialContext: dial}}}

	ctx, cancel := context.WithCancel(p.t.Context())
	var verifying sync.WaitGroup
	verifying.Go(func() {
		defer client.HTTP.CloseIdleConnections()
		for wait.Sleep(ctx, 20*time.Millisecond) {
			report, _ := client.Verification(ctx, name, "") // the server may be down
			for _, r := range report.Tables {
				if r.Verdict == api.VerdictDiffers || r.Verdict == api.VerdictAltered || r.Verdict == api.VerdictMissing {
					text, _ := json.Marshal(r)
					p.t.Errorf("while the source changes, verify says %s", text)
				}
			}
			if report.State != api.VerificationRunning {
				_, _ = client.Verify(ctx, name, api.VerifyRequest{})
			}
		}
	})

	stop = func() { cancel(); verifying.Wait() }
	p.t.Cleanup(stop)
	return stop
}

// busyRows is how many rows the table has that the model writes to while it verifies. The last hundred are left alone.
const busyRows = 5000

// verifyAndRepair damages the targets at random, and verifies them under 1,000 writes a second.
func (m *model) verifyAndRepair(p *pipeline) {
	t, db := p.t, m.db
	t.Helper()
	tables := db.tables()
	db.exec("CREATE TABLE busy (id INT PRIMARY KEY, n INT)", "INSERT INTO busy VALUES "+listOf(busyRows, "(%d, 0)"))
	p.once()
	p.start()
	p.awaitStreaming()

	writes := rand.New(rand.NewPCG(m.Uint64(), 0))
	stop := db.keepWriting(1000, func() string {
		statement := []string{
			"UPDATE busy SET n = 1 - n WHERE id = %d",
			"DELETE FROM busy WHERE id = %d",
			db.either("REPLACE INTO busy VALUES (%d, 0)", "INSERT INTO busy VALUES (%d, 0) ON CONFLICT DO NOTHING"),
		}[writes.IntN(3)]
		return fmt.Sprintf(statement, 1+writes.IntN(busyRows-100))
	})

	// Iceberg's files are hard to damage. A change that the binlog lacks has the same effect.
	lost, wantInBusy := busyRows-m.IntN(100), ""
	if db.kind != postgres {
		db.unlogged(fmt.Sprint("UPDATE busy SET n = 5 WHERE id = ", lost))
		wantInBusy = fmt.Sprintf("changed:%d/n", lost)
	}
	for _, table := range tables {
		for _, target := range p.targets {
			for n := m.IntN(3); n > 0 && target.damage != nil; n-- {
				m.story = append(m.story, fmt.Sprintf("-- in %s: %s", target.kind, target.damage(m, table)))
			}
		}
	}

	report := p.verify()
	for _, r := range report.Tables {
		target := p.targets[slices.IndexFunc(p.targets, func(g *target) bool { return g.kind == r.Target })]
		i := slices.IndexFunc(tables, func(table sourceTable) bool { return table.namespace+"."+table.name == r.Table })
		switch got := r.Missing + r.Extra + 2*r.Changed; {
		case r.Verdict == api.VerdictSkipped && (target.kind == parquet || i < 0 && !strings.HasSuffix(r.Table, ".busy")):
		case i < 0: // a key may be undecided if the machine stalls
			words := strings.Fields(summaryOf(report, "busy", r.Target))
			named := slices.DeleteFunc(words[1:], func(word string) bool { return strings.HasPrefix(word, "undecided:") })
			if strings.Join(named, " ") != wantInBusy || r.SourceRows == 0 {
				t.Errorf("verify says of busy in %s: %s %s %s", r.Target, r.Verdict, named, r.Cause)
			}
		default:
			want := target.countDifferences(db, tables[i])
			if got != want || r.Verdict != map[bool]string{true: api.VerdictEqual, false: api.VerdictDiffers}[want == 0] {
				t.Errorf("%s in %s differs by %d rows, and verify says %s by %d. %s", r.Table, r.Target, want, r.Verdict, got, r.Cause)
			}
		}
	}

	p.verify("--repair")
	stop()
	p.expectVerified()
	p.once() // verify does not wait for a history
	expectEqual(db, p.targets...)
}

func listOf(count int, format string) string {
	items := make([]string, count)
	for i := range items {
		items[i] = fmt.Sprintf(format, i+1)
	}
	return strings.Join(items, ", ")
}

// countDifferences returns how many rows only the source or only the target has.
func (g *target) countDifferences(db *database, table sourceTable) (count int64) {
	want := db.wantedRows(table)
	_, rows := g.read(table)
	surplus := map[string]int64{}
	for _, r := range rows {
		surplus[textOf(table.columns, r)]++
	}
	for _, r := range want {
		surplus[textOf(table.columns, r)]--
	}

	for _, n := range surplus {
		count += max(n, -n)
	}
	return count
}

func TestASingleSyncFailsUntilTheDifferencesThatVerifyHasFoundAreRepaired(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, n INT); INSERT INTO t VALUES (1, 1), (2, 2)")
	p := newPipeline(db, sqlite)
	p.once()
	_, err := openTarget(t, p.targets[0]).Exec("UPDATE t SET n = 3 WHERE id = 2")
	must(t, err)

	p.verify()
	p.expectFailure("verify has found differences", db.name+".t", "--repair")

	p.verify("--repair")
	p.once()
}
