package pipelines

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// restorable is a pipeline of the tables t and quiet, with a mirror and a history in PostgreSQL.
type restorable struct {
	*pipeline
	db, mirror, history *database
}

// newRestorable loads the tables, and changes a row. Further targets are mirrors. The file ends with a rule for t.
func newRestorable(db *database, further ...*target) *restorable {
	t := db.t
	db.exec(`CREATE TABLE t (id INT PRIMARY KEY, v INT, pin TEXT); INSERT INTO t VALUES (1, 0, 'secret');
		CREATE TABLE quiet (id INT PRIMARY KEY, v INT, pin TEXT); INSERT INTO quiet VALUES (1, 0, NULL)`)
	r := &restorable{db: db, mirror: newDatabase(t, postgres), history: newDatabase(t, postgres)}
	r.pipeline = newPipelineOf(t, db.url, db.either(mySQL, postgres), append([]*target{targetIn(r.mirror), historyIn(r.history)}, further...)...)

	file := "name: shop\nsource: {url: 'SOURCE'}\ntargets:\n  copy: {url: 'TARGET0'}\n  past: {url: 'TARGET1', mode: history, past_values: keep}\n"
	for i := range further {
		file += fmt.Sprintf("  further%d: {url: 'TARGET%d'}\n", i, i+2)
	}
	r.useFile(db, file+"tables:\n  - {match: quiet, allow: [pin]}\n  - {match: t}\n")
	r.once()
	r.update(1)
	r.once()
	return r
}

// addWholeTransactions adds a mirror that keeps transactions whole, and loads it.
func (r *restorable) addWholeTransactions() {
	whole := newDatabase(r.t, postgres)
	r.targets = append(r.targets, targetIn(whole))
	r.editFile("tables:", fmt.Sprintf("  whole: {url: '%s', consistency: transactional}\ntables:", whole.url))
	r.once()
}

func (r *restorable) update(values ...int) {
	for _, v := range values {
		r.db.exec(fmt.Sprint("UPDATE t SET v = ", v, " WHERE id = 1"))
	}
}

// copyFolder replaces a folder of the pipeline by a copy of another, as an offline backup and its restore do.
func (p *pipeline) copyFolder(from, to string) {
	p.kill()
	must(p.t, os.RemoveAll(p.pathOf(to)))
	must(p.t, exec.CommandContext(p.t.Context(), "cp", "-a", "--sparse=always", p.pathOf(from), p.pathOf(to)).Run())
}

func (r *restorable) expectHistory(table, want string) {
	r.t.Helper()
	expectRows(r.t, r.history.DB, historyOf(r.db.namespace+"."+table), want)
}

func (r *restorable) expectGaps(table string, want int) {
	r.t.Helper()
	expectRows(r.t, r.history.DB, fmt.Sprintf("SELECT count(*) FROM %s.%s WHERE _unavailable = '*'", r.db.namespace, table), fmt.Sprint(want))
}

// catchUp brings the targets up to date. The command may fail, since a history with a gap is a problem.
func (r *restorable) catchUp() {
	r.t.Helper()
	if code, printed := r.tryOnce(); code != 0 && !strings.Contains(printed, "may lack changes") {
		r.t.Fatalf("sync --once has exited with %d", code)
	}
}

func TestARestoredPipelineGoesOnWithoutAResync(t *testing.T) {
	tier.In(t, tier.Full)
	restoreOnlineBackup(t, mySQL, iceberg)
}

func TestARestoredPipelineOfMariaDBGoesOnWithoutAResync(t *testing.T) {
	tier.In(t, tier.Oracle)
	restoreOnlineBackup(t, mariaDB, elasticsearch)
}

// restoreOnlineBackup restores a backup after changes and DDL. A resync would copy the rows that the binlog lacks.
func restoreOnlineBackup(t *testing.T, source, target string) {
	db := newDatabase(t, source)
	r := newRestorable(db, newTarget(t, target))
	r.addWholeTransactions()

	backups := t.TempDir()
	r.variables = append(r.variables, "PENSTOCK_BROKER_BACKUP_DIRS="+backups)
	r.start()
	r.awaitStreaming()
	r.expect(0, []string{"backup", "night"})
	r.kill()

	r.update(2)
	db.exec("ALTER TABLE t ADD a INT; UPDATE t SET v = 3, a = 1 WHERE id = 1; ALTER TABLE t RENAME COLUMN a TO b")
	r.update(4)
	db.exec("ALTER TABLE t DROP pin; ALTER TABLE t ADD c INT; ALTER TABLE t RENAME COLUMN c TO d")
	if target != elasticsearch {
		db.exec("ALTER TABLE quiet ADD b INT; ALTER TABLE quiet DROP pin; ALTER TABLE quiet ADD d INT")
	}
	r.once()
	if target == elasticsearch { // it was resynced for that DDL, so only a later change can prove its place
		r.db.exec("INSERT INTO t (id) VALUES (2); DELETE FROM t WHERE id = 2")
		r.once()
	}

	db.exec("SET sql_log_bin = 0; INSERT INTO t (id) VALUES (99); INSERT INTO quiet (id) VALUES (99); SET sql_log_bin = 1")
	r.update(5, 6)
	must(t, os.RemoveAll(r.pathOf("state")))
	r.expect(0, []string{"restore", filepath.Join(backups, "night")})
	r.expect(4, []string{"pipeline", "resume", "shop"}, "Apply your present file first")
	r.expect(0, []string{"pipeline", "apply", "-f", r.args[1]})
	r.expect(0, []string{"pipeline", "resume", "shop"})
	r.update(7)
	r.once()

	expectRows(t, r.history.DB, historyOf(db.namespace+".t WHERE id <> 2"), "r0 u1 u2 u3 u4 u5 u6 u7")
	r.expectGaps("t", 0)
	r.expectHistory("quiet", "r0")
	expectRows(t, r.history.DB, "SELECT DISTINCT column_name FROM information_schema.columns WHERE table_name IN ('t', 'quiet') "+
		"AND column_name !~ '^_' ORDER BY 1", "b d id pin v")
	db.exec("SET sql_log_bin = 0; DELETE FROM t WHERE id = 99; DELETE FROM quiet WHERE id = 99; SET sql_log_bin = 1")
	expectEqual(db, r.targets...)
}

func TestARestoredPipelineResyncsWhatTheSlotHasPassed(t *testing.T) {
	tier.In(t, tier.Oracle)
	r := newRestorable(newDatabase(t, postgres))
	r.copyFolder("state", "backup")
	r.update(2)
	r.once()
	r.update(3)

	r.copyFolder("backup", "state")
	r.catchUp()
	r.update(4)
	r.catchUp()

	expectEqual(r.db, r.targets...)
	r.expectGaps("t", 1)
}

func startOwnMariaDB(t *testing.T, id int) *testenv.MariaDB {
	t.Helper()
	testenv.NeedServers(t)
	server, err := testenv.StartMariaDB(fmt.Sprint("--server-id=", id), "--log-slave-updates")
	must(t, err)
	t.Cleanup(func() {
		server.Kill()
		_ = os.RemoveAll(server.Dir)
	})
	return server
}

func startPrimaryAndTwoReplicas(t *testing.T) []*testenv.MariaDB {
	servers := []*testenv.MariaDB{startOwnMariaDB(t, 1), startOwnMariaDB(t, 2), startOwnMariaDB(t, 3)}
	for _, replica := range servers[1:] {
		replica.Exec(t, fmt.Sprintf("CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT=%d, MASTER_USER='root', "+
			"MASTER_USE_GTID=slave_pos; START SLAVE", servers[0].Port))
	}
	servers[1].Exec(t, "FLUSH LOCAL BINARY LOGS; FLUSH LOCAL BINARY LOGS") // its positions are above those of the third server
	return servers
}

// awaitReplica returns when a server has all changes of the primary.
func awaitReplica(t *testing.T, primary, replica *testenv.MariaDB) {
	t.Helper()
	gtids := strings.TrimSpace(primary.Exec(t, "SELECT @@gtid_binlog_pos"))
	if replica != primary && strings.TrimSpace(replica.Exec(t, "SELECT MASTER_GTID_WAIT('"+gtids+"', 60)")) != "0" {
		t.Fatal("the replica has not caught up")
	}
}

// The replicas have their changes at other positions, and the restored directory counts their logs from the backup again.
func TestARestoreAfterTwoFailoversSkipsNoChange(t *testing.T) {
	tier.In(t, tier.Oracle)
	servers := startPrimaryAndTwoReplicas(t)

	for name, c := range map[string]struct {
		followed []int // the servers to which the pipeline fails over after the backup
		restored int   // the server that the restored pipeline reads
		gaps     int
	}{
		"the same era of another log":  {[]int{1}, 2, 1},
		"another era of the same log":  {[]int{1, 2}, 2, 1},
		"back at the first server":     {[]int{1, 0}, 0, 1},
		"the same era of the same log": {[]int{1}, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r, present, v := newRestorable(newDatabaseAt(t, mariaDB, servers[0].Port, newName())), 0, 1
			changeAndRead := func(next int) {
				v++
				r.db.exec(fmt.Sprintf("INSERT INTO t (id, v) VALUES (%d, %[1]d)", v))
				awaitReplica(t, servers[0], servers[next])
				r.editFile(fmt.Sprint(":", servers[present].Port, "/"), fmt.Sprint(":", servers[next].Port, "/"))
				present = next
				r.catchUp()
			}
			r.addWholeTransactions()
			r.copyFolder("state", "backup")
			for _, next := range c.followed {
				changeAndRead(next)
			}

			r.copyFolder("backup", "state")
			changeAndRead(c.restored)
			changeAndRead(c.restored)

			expectEqual(r.db, r.targets...)
			r.expectGaps("t", c.gaps)
			r.expectHistory("quiet", "r0")
		})
	}
}

// The whole machine goes back to a snapshot, so the server writes other changes at the positions that the targets know. It also
// has a column again that the targets have dropped.
func TestARestoreTogetherWithTheSourceSkipsNoChange(t *testing.T) {
	tier.In(t, tier.Oracle)
	server := startOwnMariaDB(t, 1)
	r := newRestorable(newDatabaseAt(t, mariaDB, server.Port, newName()))
	r.db.exec("UPDATE quiet SET pin = 'kept'", "CREATE TABLE jobs (id INT PRIMARY KEY, v INT)", "INSERT INTO jobs VALUES (1, 0), (2, 0), (3, 0)")
	r.editFile("  - {match: t}", "  - {match: t}\n  - {match: jobs}")
	r.addWholeTransactions()
	copyServer := func(from, to string) {
		server.Stop()
		must(t, os.RemoveAll(filepath.Join(server.Dir, to)))
		must(t, exec.CommandContext(t.Context(), "cp", "-a", filepath.Join(server.Dir, from), filepath.Join(server.Dir, to)).Run())
		must(t, server.Start())
		r.db.SetMaxIdleConns(0)
	}
	r.copyFolder("state", "backup")
	copyServer("data", "snapshot")
	r.db.exec("SET TIMESTAMP = 1700000000; UPDATE jobs SET v = 1 WHERE id = 1; UPDATE jobs SET v = 9 WHERE id = 3; SET TIMESTAMP = DEFAULT")
	r.update(2)
	r.db.exec("ALTER TABLE quiet DROP pin")
	r.once()

	r.copyFolder("backup", "state")
	copyServer("snapshot", "data")
	r.db.exec("UPDATE jobs SET v = 1 WHERE id = 2; UPDATE jobs SET v = 9 WHERE id = 3") // the same last change, at the same place
	r.update(3)
	r.catchUp()

	expectEqual(r.db, r.targets...)
	r.expectGaps("t", 1)
}

func TestTheRulesOfABackupUndoNoMask(t *testing.T) {
	tier.In(t, tier.Full)
	const oldRule, newRule = "{match: t}", "{match: t, mask: {pin: 'null'}}"
	r := newRestorable(newDatabase(t, mariaDB))
	countSecrets := "SELECT count(pin) FROM " + r.db.namespace + ".t"
	r.copyFolder("state", "backup")
	r.editFile(oldRule, newRule)
	r.once()
	restore := func(v int) {
		r.copyFolder("backup", "state")
		r.editFile(newRule, oldRule)
		r.db.exec(fmt.Sprintf("UPDATE t SET v = %d; UPDATE quiet SET v = %[1]d", v))
		if code, printed := r.tryOnce(); code == 0 || !strings.Contains(printed, "has got other rules since the backup") {
			t.Fatalf("sync --once has exited with %d, and does not name the rules", code)
		}
		expectRows(t, r.mirror.DB, countSecrets, "0")
		expectRows(t, r.mirror.DB, "SELECT v FROM "+r.db.namespace+".quiet", fmt.Sprint(v))
	}

	t.Log("The user applies the present file.")
	restore(2)
	r.editFile(oldRule, newRule)
	r.catchUp()
	expectRows(t, r.mirror.DB, "SELECT v, pin FROM "+r.db.namespace+".t", "2,NULL")
	expectRows(t, r.history.DB, countSecrets+" WHERE v = 2", "0")

	t.Log("The user accepts the rules of the backup.")
	restore(3)
	r.run("pipeline", "resume", "shop", "t")
	r.catchUp()
	expectRows(t, r.mirror.DB, "SELECT v, pin FROM "+r.db.namespace+".t", "3,secret")
}

func TestTheRulesOfABackupUndoNoMaskOfAPolledTable(t *testing.T) {
	tier.In(t, tier.Full)
	const oldRule, newRule = "{match: t}", "{match: t, mask: {pin: 'null'}}"
	copied := newDatabase(t, postgres)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, v INT, pin TEXT); INSERT INTO t VALUES (1, 1, 'secret')")
	p := newPipelineOf(t, db.url, mySQL, targetIn(copied))
	p.useFile(db, "name: shop\nsource: {url: 'SOURCE', changes: poll}\ntargets: {copy: {url: 'TARGET0'}}\ntables: ["+oldRule+"]")
	p.once()
	p.copyFolder("state", "backup")
	p.editFile(oldRule, newRule)
	p.once()

	p.copyFolder("backup", "state")
	p.editFile(newRule, oldRule)
	db.exec("UPDATE t SET v = 2")
	if code, printed := p.tryOnce(); code == 0 || !strings.Contains(printed, "has got other rules since the backup") {
		t.Errorf("sync --once has exited with %d, and does not name the rules", code)
	}
	expectRows(t, copied.DB, "SELECT v, pin FROM "+db.namespace+".t", "1,NULL")

	p.editFile(oldRule, newRule)
	p.once()
	expectRows(t, copied.DB, "SELECT v, pin FROM "+db.namespace+".t", "2,NULL")
}
