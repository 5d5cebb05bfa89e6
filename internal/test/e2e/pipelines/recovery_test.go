package pipelines

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func (p *pipeline) loseDataDirectory() {
	must(p.t, os.RemoveAll(filepath.Join(p.folder, "state")))
}

// adoptOnce is like once with --adopt, and returns what the command has printed.
func (p *pipeline) adoptOnce() string {
	p.t.Helper()
	code, printed := p.run(slices.Concat([]string{"sync"}, p.args, []string{"--once", "--adopt"})...)
	if code != 0 {
		p.t.Fatalf("sync --once --adopt has exited with %d", code)
	}
	return printed
}

func TestOneCommandRecoversFromALostDataDirectory(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1), (2)")
	p, targets := newSQLPipeline(db, sqlite)
	p.once()
	db.exec("DELETE FROM t WHERE id = 1")
	p.loseDataDirectory()

	printed := p.adoptOnce()

	targets[0].expectRows("SELECT id FROM t", "2")
	statements := regexp.MustCompile(`run this in the source: (.*)`).FindStringSubmatch(printed)
	if statements == nil {
		t.Fatal("the output does not say how to drop the former slot")
	}

	// A later run does not validate the source again, and has the warning from its status.
	earlier := len(p.output.String())
	p.start()
	testenv.Eventually(t, time.Minute, "the status names the former slot", func() bool {
		return strings.Contains(p.output.String()[earlier:], statements[1])
	})

	db.exec(strings.SplitAfterN(statements[1], ";", 2)...)
	expectRows(t, db.DB, "SELECT count(*), (SELECT count(*) FROM pg_publication) AS p FROM pg_replication_slots "+
		"WHERE database = current_database()", "1,1")

	db.exec("INSERT INTO t VALUES (3)")
	p.once()
	targets[0].expectRows("SELECT id FROM t ORDER BY id", "2 3")
}

func TestHashedHistoriesAreContinuedOnlyWithTheirSecret(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, email TEXT); INSERT INTO t VALUES (1, 'a@b.org')",
		"CREATE TABLE plain (id INT PRIMARY KEY); INSERT INTO plain VALUES (1)")
	p, targets := newSQLPipeline(db, sqlite)
	const file = "name: shop\nsource: {url: SOURCE}\ntables: [{match: t, mask: {email: hash}}, {match: plain}]\n" +
		"targets: {copy: {url: 'TARGET0', mode: history}}\n"
	const events = "SELECT _op || coalesce(_unavailable, '') AS op FROM t ORDER BY _row_number"
	p.variables = []string{"MASK_SECRET=the secret of hashes"}
	p.useFile(db, file+"mask_secret: ${env:MASK_SECRET}")
	p.once()

	p.loseDataDirectory()
	p.onceWithGaps("--adopt")
	targets[0].expectRows(events, "r t* r")
	targets[0].expectRows("SELECT count(DISTINCT email) FROM t", "1")

	p.loseDataDirectory()
	p.useFile(db, file)
	p.onceWithGaps("--adopt")
	p.expectOutput("without the secret of its former pipeline", "now in t_archived_1")
	targets[0].expectRows(events, "r")
	targets[0].expectRows("SELECT count(*), (SELECT count(*) FROM plain) AS continued FROM t_archived_1", "3,5")

	p.useFile(db, file+"mask_secret: ${env:MASK_SECRET}")
	p.once()
	p.expectOutput("hashes of another secret", "now in t_archived_2")
	targets[0].expectRows("SELECT count(*) FROM t WHERE email IN (SELECT email FROM t_archived_1)", "1")
	if strings.Contains(p.output.String(), "the secret of hashes") {
		t.Error("the output has the secret")
	}
}

func TestAFormerOwnerTakesItsTablesBack(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1)")
	p, targets := newSQLPipeline(db, sqlite)
	owner, mistaken := withOptions(db, p, "adopt: true"), withOptions(db, p, "adopt: true")
	owner.once()
	mistaken.once()
	db.exec("INSERT INTO t VALUES (2)")
	owner.expectFailure("To take the table back")

	owner.adoptOnce()

	targets[0].expectRows("SELECT id FROM t ORDER BY id", "1 2")
	mistaken.expectFailure("To take the table back")
}

func TestOfTwoInstancesThatStartTogetherOneGetsAllTables(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	for _, table := range strings.Fields("a b c d e f") {
		db.exec("CREATE TABLE " + table + " (id INT PRIMARY KEY); INSERT INTO " + table + " VALUES (1)")
	}
	p, targets := newSQLPipeline(db, postgres)
	first, second := withOptions(db, p, "mode: soft_delete"), withOptions(db, p, "mode: soft_delete")

	first.start()
	second.start()

	testenv.Eventually(t, 2*time.Minute, "one instance has loaded all tables", func() bool {
		var owners, loaded int
		err := targets[0].QueryRow(`SELECT count(DISTINCT state::json->>'owner'), count(state::json->>'loaded')
			FROM `+targets[0].schema+"_penstock_tables WHERE revision > 0").Scan(&owners, &loaded)
		return err == nil && owners == 1 && loaded == 6
	})
}

func TestAMaskSecretThatIsEasyToGuessIsRefused(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, email TEXT)")
	p, _ := newSQLPipeline(db, sqlite)
	const file = "name: shop\nsource: {url: SOURCE}\ntables: [{match: t, mask: {email: hash}}]\ntargets: {copy: {url: 'TARGET0'}}\n"
	p.variables = []string{"MASK_SECRET=hunter2"}

	p.useFile(db, file+"mask_secret: ${missing:MASK_SECRET}")
	p.expectFailure("mask_secret: the reference ${missing:MASK_SECRET} can't be resolved",
		"it refers to a provider that this worker does not have")

	p.useFile(db, file+"mask_secret: ${env:MASK_SECRET}")
	p.expectFailure("mask_secret must have at least 16 bytes")
}

func TestReadersSeeACommitToIcebergThatWasKilledBeforeItsHint(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.fill("t", 3)
	p := newPipeline(db, iceberg)
	p.once()
	hint := filepath.Join(strings.TrimPrefix(p.targets[0].url, "iceberg://"), db.name, "t", "metadata", "version-hint.text")
	earlier, err := os.ReadFile(hint)
	must(t, err)
	db.exec("UPDATE t SET n = 1")
	p.once()

	must(t, os.WriteFile(hint, earlier, 0o600))
	p.once()

	expectEqual(db, p.targets...)
}
