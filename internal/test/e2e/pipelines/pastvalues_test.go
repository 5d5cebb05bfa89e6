package pipelines

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

const laterRule = `{match: users, mask: {email: hash, phone: hash, note: "null"}, exclude: [ssn]}`

// newShopWithAPast returns a pipeline whose targets have the rows 1 and 2 of users, of which the source has deleted the second.
// Both have the same values. The file then gets laterRule.
func newShopWithAPast(t *testing.T, targets ...string) (*database, *pipeline) {
	db, p, file := newMaskedShop(t, postgres, targets)
	db.exec("CREATE TABLE users (id INT PRIMARY KEY, name TEXT, email VARCHAR(20), phone BIGINT, note TEXT, ssn TEXT)",
		"INSERT INTO users SELECT n, 'Ann', 'secret@example.com', 495550101, 'secret note', 'secret-ssn' FROM generate_series(1, 2) n")
	p.useFile(db, file+"  - {match: users}\n")
	p.once()
	db.exec("DELETE FROM users WHERE id = 2")
	p.once()

	p.editFile("{match: users}", laterRule)
	return db, p
}

func (p *pipeline) choosePast(choice string) {
	for i := range p.targets {
		p.editFile(fmt.Sprintf("'%s'", p.targets[i].url), fmt.Sprintf("'%s', past_values: %s", p.targets[i].url, choice))
	}
}

func usersIn(db *database, g *target) (columns []string, rows []row) {
	return g.read(sourceTable{db.namespace, "users", []column{{"id", "int", true}}})
}

func TestALaterMaskErasesThePastOnRequest(t *testing.T) {
	tier.In(t, tier.Full)
	expectErasedPast(t, sqlite, postgres, iceberg)
}

func TestALaterMaskErasesThePastInTheOtherTargets(t *testing.T) {
	tier.In(t, tier.Oracle)
	expectErasedPast(t, mariaDB, clickHouse, delta, hudi, mongoDB)
}

func TestAnErasureLeavesNoHashOfARowWithItsClearValue(t *testing.T) {
	tier.In(t, tier.Full)
	db, p, file := newMaskedShop(t, mariaDB, []string{sqlite + ", mode: soft_delete", iceberg + ", mode: soft_delete"})
	db.exec("CREATE TABLE users (id INT, pin CHAR(4))", "INSERT INTO users VALUES (1, '1234'), (2, '5678')")
	p.useFile(db, file+"  - {match: users}\n")
	p.once()
	db.exec("DELETE FROM users WHERE id = 2")
	p.once()
	_, before := usersIn(db, p.targets[0])

	p.editFile("{match: users}", "{match: users, mask: {pin: hash}}")
	p.choosePast("erase")
	p.once()

	for _, g := range p.targets {
		_, rows := usersIn(db, g)
		for _, r := range before {
			if len(r["_row_hash"]) != 32 || strings.Contains(fmt.Sprint(rows), r["_row_hash"]) {
				t.Errorf("%s still has the hash of %v: %v", g.kind, r, rows)
			}
		}
	}
	p.expectVerified()
}

func expectErasedPast(t *testing.T, kinds ...string) {
	var targets []string
	for _, kind := range kinds {
		targets = append(targets, kind+", mode: history", kind+", mode: soft_delete")
	}
	db, p := newShopWithAPast(t, targets...)
	p.expectFailure("keeps clear values of its column email", "targets.t0.past_values", "targets.t1.past_values")

	p.choosePast("erase")
	p.once()

	for i, g := range p.targets {
		columns, rows := usersIn(db, g)
		if text := fmt.Sprint(columns, rows); strings.Contains(text, "secret") || strings.Contains(text, "5550101") || strings.Contains(text, "ssn") {
			t.Errorf("%s has %s", targets[i], text)
		}

		hashes, ids := map[string]bool{}, map[string]bool{}
		for _, r := range rows {
			if r["name"] == "Ann" {
				hashes[r["email"]+r["phone"]], ids[r["id"]] = true, true
			}
		}
		for hash := range hashes {
			if len(hashes) != 1 || len(hash) != 128 || len(ids) != 2 {
				t.Errorf("in %s the past rows are gone, or lack the hashes of the present row: %v", targets[i], rows)
			}
		}
		if g.kind == iceberg || g.kind == delta {
			expectNoValueInParquet(t, g.folder(), "secret")
		}
	}
	p.expectVerified()
}

// expectNoValueInParquet reads all Parquet files below a folder, whether or not a version has them.
func expectNoValueInParquet(t *testing.T, folder, text string) {
	t.Helper()
	_, rows := readDuckDB(t, sourceTable{}, "SELECT f::VARCHAR AS text FROM read_parquet('"+folder+"/**/*.parquet', union_by_name = true) f")
	if len(rows) == 0 || strings.Contains(fmt.Sprint(rows), text) {
		t.Errorf("the files in %s have %v", folder, rows)
	}
}

func TestAPlanSaysWhatBecomesOfPastValues(t *testing.T) {
	tier.In(t, tier.Full)
	_, p := newShopWithAPast(t, sqlite+", mode: history")
	planned := func() api.PlannedReplica { return p.plan().Tables[0].Targets["t0"] }

	if r := planned(); r.Action != api.PlanPause || !strings.Contains(r.Cause, "targets.t0.past_values") {
		t.Errorf("without a choice, the plan is to %s: %s", r.Action, r.Cause)
	}

	p.choosePast("erase")
	if r := planned(); r.Action == api.PlanPause || !strings.Contains(r.Cause, "are erased") {
		t.Errorf("with erase, the plan is to %s: %s", r.Action, r.Cause)
	}

	p.once()
	if r := planned(); r.Action != api.PlanKeep {
		t.Errorf("after the erasure, the plan is to %s: %s", r.Action, r.Cause)
	}
}

func TestPastValuesThatWereKeptCanBeErasedLater(t *testing.T) {
	tier.In(t, tier.Full)
	_, p := newShopWithAPast(t, sqlite+", mode: soft_delete")
	copied := openTarget(t, p.targets[0])

	p.choosePast("keep")
	p.once()
	expectRows(t, copied, "SELECT length(email), ssn FROM users ORDER BY id", "64,NULL 18,secret-ssn")

	p.editFile("past_values: keep", "past_values: erase")
	p.once()
	expectRows(t, copied, "SELECT count(*), count(DISTINCT email), min(length(email)) FROM users", "2,1,64")
}

func TestATableGoesOnIfItsLaterMaskIsTakenBack(t *testing.T) {
	tier.In(t, tier.Full)
	_, p := newShopWithAPast(t, sqlite+", mode: history")
	p.expectFailure("past_values")

	p.editFile(laterRule, "{match: users}")

	p.once()
	p.expectVerified()
}

func TestATargetThatCannotEraseItsPastPausesAndSaysSo(t *testing.T) {
	tier.In(t, tier.Full)
	_, p := newShopWithAPast(t, parquet)

	p.choosePast("erase")
	p.expectFailure("They can't be erased", "past_values to keep")
	p.editFile("past_values: erase", "past_values: keep")

	p.once()
}

func TestALaterMaskRemovesTheEarlierVersionsOfALakesMirror(t *testing.T) {
	tier.In(t, tier.Full)
	_, p := newShopWithAPast(t, iceberg, delta)

	p.once()

	for _, g := range p.targets {
		expectNoValueInParquet(t, g.folder(), "secret")
	}
	p.expectVerified()
}

func TestALaterMaskReachesADroppedTableAndAnArchive(t *testing.T) {
	tier.In(t, tier.Full)
	db, p, file := newMaskedShop(t, mariaDB, []string{sqlite, sqlite + ", mode: soft_delete"})
	db.exec("CREATE TABLE gone (id INT PRIMARY KEY, email TEXT)", "INSERT INTO gone VALUES (1, 'secret1')",
		"CREATE TABLE users (id INT PRIMARY KEY, n INT NOT NULL, email TEXT)", "INSERT INTO users VALUES (1, 1, 'secret2')")
	p.useFile(db, file+"  - {match: '*'}\n")
	p.once()
	db.exec("DROP TABLE gone", "ALTER TABLE users DROP PRIMARY KEY, ADD PRIMARY KEY (n)")
	p.once()

	p.editFile("tables:", "mask: {email: hash}\ntables:")
	p.expectFailure("table gone keeps clear values", "table users_archived_1 keeps clear values")
	p.choosePast("erase")
	p.once()

	for _, g := range p.targets {
		expectRows(t, openTarget(t, g), "SELECT length(email) FROM gone", "64")
	}
	expectRows(t, openTarget(t, p.targets[1]), "SELECT count(*) FROM users JOIN users_archived_1 USING (email)", "1")
}

func TestAnAdoptedTableKeepsAnExcludedColumnOnlyOnRequest(t *testing.T) {
	tier.In(t, tier.Full)
	const table = "CREATE TABLE users (id INT PRIMARY KEY, name TEXT, ssn TEXT); INSERT INTO users VALUES (1, 'Ann', 'secret')"
	db, p, file := newMaskedShop(t, mariaDB, []string{sqlite + ", adopt: true"})
	db.exec(table)
	p.targets[0].exec(table)
	p.useFile(db, file+"  - {match: users, exclude: [ssn]}\n")
	p.expectFailure("keeps clear values of its column ssn")

	p.choosePast("erase")
	p.once()

	expectRows(t, openTarget(t, p.targets[0]), "SELECT name, ssn FROM users", "Ann,NULL")
	p.expectVerified()
}

func TestAColumnThatTakesAHiddenNameHasAPast(t *testing.T) {
	tier.In(t, tier.Full)
	db, p, file := newMaskedShop(t, mariaDB, []string{sqlite + ", mode: history"})
	db.exec("CREATE TABLE staff (id INT PRIMARY KEY, ssn TEXT)", "CREATE TABLE users (id INT PRIMARY KEY, tax_id TEXT)",
		"INSERT INTO users VALUES (1, 'secret')")
	p.useFile(db, file+"  - {match: '*', mask: {ssn: hash}}\n")
	p.once()

	db.exec("ALTER TABLE users RENAME COLUMN tax_id TO ssn")

	p.expectFailure("table users keeps clear values of its column tax_id")
}

func TestErasingLeavesTheColumnsThatAPreparedTableHasOfItsOwn(t *testing.T) {
	tier.In(t, tier.Full)
	db, p, file := newMaskedShop(t, mariaDB, []string{sqlite + ", adopt: true, past_values: erase"})
	db.exec("CREATE TABLE staff (id INT PRIMARY KEY, note TEXT)", "CREATE TABLE users (id INT PRIMARY KEY)", "INSERT INTO users VALUES (1)")
	p.targets[0].exec("CREATE TABLE users (id INT PRIMARY KEY, note TEXT); INSERT INTO users VALUES (1, 'mine')")
	p.useFile(db, file+"  - {match: '*', exclude: [note]}\n")

	p.expectFailure("the values may be your own")

	expectRows(t, openTarget(t, p.targets[0]), "SELECT note FROM users", "mine")
}

func TestALaterMaskReachesTheFilesOfARenamedTableAndOfADroppedColumn(t *testing.T) {
	tier.In(t, tier.Full)
	db, p, file := newMaskedShop(t, mariaDB, []string{iceberg, delta + ", mode: soft_delete, past_values: erase"})
	db.exec("CREATE TABLE users (id INT PRIMARY KEY, phone TEXT)", "INSERT INTO users VALUES (1, 'secret1')",
		"CREATE TABLE staff (id INT PRIMARY KEY, phone TEXT)", "INSERT INTO staff VALUES (1, 'secret2')")
	p.useFile(db, file+"  - {match: '*'}\n")
	p.once()
	db.exec("ALTER TABLE staff DROP phone")
	p.once()

	db.exec("RENAME TABLE users TO clients")
	p.editFile("tables:", "mask: {phone: hash}\ntables:")
	p.once()

	for _, g := range p.targets {
		expectNoValueInParquet(t, g.folder(), "secret")
	}
	p.expectVerified()
}

func TestATableThatIsRenamedAndMaskedDuringAnOutageLeavesNoClearCopy(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newHidingShop(t, mariaDB, "tables: [{match: '*'}]",
		"CREATE TABLE users (id INT PRIMARY KEY, phone TEXT)", "INSERT INTO users VALUES (1, 'secret')")
	p.once()
	copied := openTarget(t, p.targets[0])
	expectRows(t, copied, "SELECT phone FROM users", "secret")

	// The sink gets the records of both names at once, since it can't write while the source sends them.
	lock, err := copied.Begin()
	must(t, err)
	_, err = lock.Exec("UPDATE users SET id = id")
	must(t, err)
	db.exec("RENAME TABLE users TO clients")
	p.editFile("tables:", "mask: {phone: hash}\ntables:")
	p.start()
	p.awaitOutput("database is locked")
	must(t, lock.Rollback())
	p.expectOf("wait shop", 0, "")

	expectRows(t, copied, "SELECT name FROM sqlite_schema WHERE name IN ('users', 'clients')", "clients")
	expectRows(t, copied, "SELECT length(phone) FROM clients", "64")
}
