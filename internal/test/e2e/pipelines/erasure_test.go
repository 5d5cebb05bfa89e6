package pipelines

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// forgotten begins all values that have to go. It sorts last, so that it is in the statistics of each file with such a
// value.
const forgotten = "zzgone"

// filesWithForgotten returns the files below a folder in which pyarrow or DuckDB finds such a value, or that have its
// bytes.
func filesWithForgotten(t *testing.T, folder string) []string {
	const script = `
import os, __main__, pyarrow, pyarrow.parquet as pq
found = []
for root, _, names in os.walk(location):
    for name in names:
        path = os.path.join(root, name)
        data = open(path, "rb").read()
        text = path + repr(data)
        if data.startswith(b"PAR1") and data.endswith(b"PAR1"):
            text += repr(pq.ParquetFile(path).read().to_pylist()) + repr(pq.ParquetFile(path).metadata.to_dict())
        elif name.endswith(".avro"):
            text += repr(__main__.db.execute("SELECT * FROM read_avro(?)", [path]).fetchall())
        if options["value"] in text:
            found.append(os.path.relpath(path, location))
result = pyarrow.table({"path": found})`

	result, err := testenv.RunLakeScript(script, folder, map[string]string{"value": forgotten})
	must(t, err)
	return result.Lines()
}

// newShopInto returns a pipeline whose targets are given as a kind and further keys, as in "iceberg, mode: history".
func newShopInto(db *database, rest string, targets ...string) *pipeline {
	var kinds []string
	file := "name: shop\nsource: {url: 'SOURCE'" + db.either("", ", replica_identity: auto") + "}\ntargets:\n"
	for i, text := range targets {
		kind, keys, _ := strings.Cut(text, ",")
		kinds, file = append(kinds, kind), file+fmt.Sprintf("  t%d: {url: 'TARGET%[1]d', %s}\n", i, keys)
	}

	p := newPipeline(db, kinds...)
	p.useFile(db, file+rest)
	return p
}

func newCustomers(t *testing.T, kind string) *database {
	db := newDatabase(t, kind)
	db.exec("CREATE TABLE customers (id INT PRIMARY KEY, name VARCHAR(30))",
		"INSERT INTO customers VALUES (1, 'Ada'), (2, 'Grace'), (3, 'Alan'), (4, 'Edsger'), (5, 'Tony'), (42, 'zzgone first')")
	return db
}

// expectNoTrace fails the test unless the table customers has so many rows in each target, and no target has a
// forgotten value.
func (p *pipeline) expectNoTrace(db *database, rowCounts ...int) {
	p.t.Helper()
	for i, count := range rowCounts {
		g := p.targets[i]
		if _, rows := g.read(db.tables()[0]); len(rows) != count || strings.Contains(fmt.Sprint(rows), forgotten) {
			p.t.Errorf("target %d has %v, want %d rows", i, rows, count)
		}
		if g.plugin != iceberg {
			continue
		}
		if files := filesWithForgotten(p.t, g.folder()); len(files) > 0 {
			p.t.Errorf("in target %d, these files have forgotten values: %v", i, files)
		}
	}
}

func TestAfterForgetNoFileOfALakeHasTheRow(t *testing.T) {
	tier.In(t, tier.Full)
	db := newCustomers(t, postgres)
	db.exec("CREATE TABLE visits (page TEXT)")
	p := newShopInto(db, "", iceberg, "iceberg, mode: history", "sqlite, mode: soft_delete", parquet)
	p.start()
	p.awaitStreaming()
	db.exec("UPDATE customers SET name = 'zzgone second' WHERE id = 42", "DELETE FROM customers WHERE id = 2")
	p.expectOf("tag shop january", 0, "tagged")

	p.expectOf("forget shop customers id=42 --yes", 4, "still has")
	p.expectOf("forget shop customers id=x --yes", 4, "not of the type")
	p.expectOf("forget shop customers name=Ada --yes", 4, "these columns: id")
	p.expectOf("forget shop visits page=a --yes", 4, "has no key")
	db.exec("DELETE FROM customers WHERE id = 42")
	p.expectOf("forget shop customers id=4222 --yes --must-find", 3, "found nowhere", "id=4222", "Nothing was removed")
	p.expectOf("forget shop customers id=42", 0, "would be removed", "snapshots, from", "january", "add --yes")
	p.expectOf("forget shop customers id=42 --yes", 4, "january", "--remove-tags")
	if files := fmt.Sprint(filesWithForgotten(t, p.targets[0].folder())); !strings.Contains(files, ".avro") {
		t.Errorf("before the erasure, the reader finds the row in no manifest: %s", files)
	}

	p.expectOf("forget shop customers id=42 --yes --remove-tags", 1, "and checked", "t3: its files are never rewritten",
		"until", "an earlier key of the row", "add --accept-unsearched")
	p.expectOf("forget shop customers id=42 --yes --accept-unsearched", 0, "nothing found", "t3: its files are never rewritten")
	db.exec("UPDATE customers SET name = 'Lovelace' WHERE id = 1")
	p.expectOf("tag shop january", 0, "tagged")

	p.kill()
	p.expectNoTrace(db, 4, 7, 5)
}

func TestForgetReachesAllLakesAndGoesOnAfterAKill(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newCustomers(t, mariaDB)
	p := newShopInto(db, "", "iceberg, mode: soft_delete, config: {iceberg.tables.auto-create-props.format-version: '3'}",
		deltaVectors, "delta, mode: history", "hudi, mode: soft_delete", hudi)
	p.once()
	db.exec("UPDATE customers SET name = 'zzgone second' WHERE id = 42",
		"ALTER TABLE customers ADD region INT NOT NULL DEFAULT 1", "DELETE FROM customers WHERE id = 2")
	p.once()
	db.exec("ALTER TABLE customers MODIFY id VARCHAR(9)") // archives the tables of the mode soft_delete
	p.once()
	db.exec("DELETE FROM customers WHERE id = '42'")
	p.start()
	p.awaitStreaming()

	var printed strings.Builder
	command := p.command(t.Context(), "pipeline", "forget", "shop", "customers", "id=42", "--yes")
	command.Stdout, command.Stderr = &printed, &printed
	must(t, command.Start())
	testenv.Eventually(t, patience, "the first Delta table has lost its history", func() bool {
		first, _ := filepath.Glob(filepath.Join(p.targets[1].folder(), "*", "customers", "_delta_log", "*00000.json"))
		return len(first) == 0
	})
	p.kill()
	p.start()
	if err := command.Wait(); err != nil || !strings.Contains(printed.String(), "customers_archived_1") {
		t.Fatalf("%v: %s", err, &printed)
	}

	db.exec("UPDATE customers SET name = 'Lovelace' WHERE id = '1'")
	p.expectOf("verify shop", 0, "equal")
	p.once()
	p.expectNoTrace(db, 4, 4, 17, 4, 4)
}

func TestLakesLoseNoChangeWhileKeysAreForgotten(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newCustomers(t, postgres)
	p := newShopInto(db, "", "iceberg, mode: history, freshness: 1s", "delta, mode: history, freshness: 1s",
		"delta2, freshness: 1s",
		"iceberg, mode: soft_delete, freshness: 1s, config: {iceberg.upkeep.interval-ms: '1000'}", "hudi, mode: soft_delete")
	p.start()
	p.awaitStreaming()

	updates := 0
	for _, id := range []string{"42", "5", "4"} {
		db.exec("UPDATE customers SET name = 'zzgone' WHERE id = "+id, "DELETE FROM customers WHERE id = "+id)
		command, ended := p.command(t.Context(), "pipeline", "forget", "shop", "customers",
			"id="+id, "--yes"), make(chan error, 1)
		command.Stdout, command.Stderr = p.output, p.output
		go func() { ended <- command.Run() }()
		for ; len(ended) == 0; updates++ {
			db.exec(fmt.Sprintf("UPDATE customers SET name = '%d' WHERE id = %d", updates, 1+updates%3))
			time.Sleep(20 * time.Millisecond)
		}
		must(t, <-ended)
	}

	p.expectOf("verify shop", 0, "equal")
	p.once()
	p.expectNoTrace(db, 3+updates, 3+updates, 3, 3, 3)
}

func TestForgetFindsHashedKeysShardsAndEmbeddedRows(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newCustomers(t, postgres)
	db.exec(`CREATE TABLE orders (id INT PRIMARY KEY, customer_id INT REFERENCES customers ON DELETE SET NULL);
		CREATE INDEX ON orders (customer_id); INSERT INTO orders VALUES (1, 1), (2, 42), (3, 42);
		CREATE TABLE users_1 (email TEXT PRIMARY KEY, note TEXT); INSERT INTO users_1 VALUES ('a,ä@x.org', 'zzgone'), ('b', 'zzgone');
		CREATE TABLE users_2 (email TEXT PRIMARY KEY, note TEXT); INSERT INTO users_2 VALUES ('b', 'stays')`)
	p := newShopInto(db, `
tables: [{match: "users_*", to: users, mask: {email: hash}}]
documents:
  orders: {root: orders, embed: {customer: {table: customers, columns: [name]}}}
  bare: {root: orders, columns: [id], embed: {customer: {table: customers, columns: [name]}}}`,
		iceberg, "iceberg, mode: history, tables: [users, orders]", "postgres, mode: soft_delete")
	p.start()
	p.awaitStreaming()
	p.expectOf("tag shop one", 0, "Not consistent", "public.bare, public.orders")
	db.exec("DELETE FROM orders WHERE id = 3", "DELETE FROM customers WHERE id = 42", "DELETE FROM users_1",
		"DELETE FROM users_2")
	copied := openTarget(t, p.targets[2])
	_, shards := query(t, copied, "SELECT min(_shard) AS first FROM users")
	keys := fmt.Sprintf("\ufeffemail,_shard\r\n\"a,ä@x.org\",%s\r\nb,%[1]s\r\n", shards[0]["first"])
	must(t, os.WriteFile(p.pathOf("keys.csv"), []byte(keys), 0o600))

	p.expectOf("forget shop users email=b --yes", 4, "_shard, email")
	p.expectOf("forget shop users --yes --remove-tags --keys "+p.pathOf("keys.csv"), 0, "and checked")
	p.expectOf("forget shop customers id=42 --yes", 1, "public.bare in t2: its past documents embed rows without their key")

	p.expectOf("verify shop", 0, "equal")
	p.kill()
	expectRows(t, copied, "SELECT note FROM users", "stays")
	expectRows(t, copied, "SELECT id FROM orders ORDER BY id", "1 2")
	for _, lake := range p.targets[:2] {
		if files := filesWithForgotten(t, lake.folder()); len(files) > 0 {
			t.Errorf("these files have forgotten values: %v", files)
		}
	}
}

// expectKeep checks how many rows a target has after forget, and then after they have become too old.
func expectKeep(t *testing.T, target string, afterForget, afterKeep int) {
	db := newCustomers(t, postgres)
	db.exec("ALTER TABLE customers ADD bio TEXT", "ALTER TABLE customers ALTER bio SET STORAGE EXTERNAL",
		"UPDATE customers SET bio = repeat('x', 3000) WHERE id = 1")
	p := newShopInto(db, "", target+", keep: 1h")
	countRows := func() int {
		p.once()
		_, rows := p.targets[0].read(db.tables()[0])
		return len(rows)
	}
	p.once()
	db.exec("UPDATE customers SET name = 'a' WHERE id IN (1, 3)", "UPDATE customers SET name = 'b' WHERE id = 1",
		"DELETE FROM customers WHERE id IN (2, 42)")

	p.expectOf("forget shop customers id=42 --yes", 0, "and checked")
	if count := countRows(); count != afterForget {
		t.Fatalf("the target has %d rows, want %d", count, afterForget)
	}

	file, err := os.ReadFile(p.pathOf("pipeline.yaml"))
	must(t, err)
	p.useFile(db, strings.ReplaceAll(string(file), "keep: 1h", "keep: 1s"))
	testenv.Eventually(t, 30*time.Second, "the old rows are gone", func() bool { return countRows() == afterKeep })
}

// expectKeepInBothModes expects that a history keeps the loaded row of customer 1, which alone has her bio.
func expectKeepInBothModes(t *testing.T, kind string) {
	t.Run("history", func(t *testing.T) { expectKeep(t, kind+", mode: history", 9, 5) })
	t.Run("soft_delete", func(t *testing.T) { expectKeep(t, kind+", mode: soft_delete", 5, 4) })
}

func TestKeepRemovesOldRowsButNoUnchangedValue(t *testing.T) {
	tier.In(t, tier.Full)
	expectKeepInBothModes(t, postgres)
}

func TestKeepAndForgetWorkInEachKindOfTarget(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, kind := range []string{iceberg, deltaVectors, hudi, mariaDB, sqlite, clickHouse, mongoDB, redis, elasticsearch} {
		t.Run(kind, func(t *testing.T) { expectKeepInBothModes(t, kind) })
	}
}

func TestKeepIsRefusedWhereItCannotWork(t *testing.T) {
	db := newCustomers(t, postgres)
	p := newShopInto(db, "", "sqlite, keep: 90d", "parquet, keep: 90d", "sqlite, mode: history, keep: 3 months",
		"sqlite, mode: history, keep: 6m")

	p.expectFailure("t0: a mirror has no past rows", "t1.keep is not supported by a target with parquet://", "t2.keep must be a time",
		"t3.keep must be a time in days")
}

func TestForgetTakesKeysAsDatabasesPrintThem(t *testing.T) {
	tier.In(t, tier.Oracle)
	const id = "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE old ("Price" NUMERIC(6, 2), note TEXT, at TIMESTAMPTZ, id UUID, code CHAR(5) DEFAULT 'äb',
		PRIMARY KEY (id, at, "Price", code))`,
		"INSERT INTO old VALUES (1.5, 'zzgone', '2027-01-31 09:00Z', '"+id+"'), (2, 'stays', now(), '"+id+"')")
	p := newShopInto(db, "", "iceberg, mode: history", "sqlite, mode: soft_delete",
		"postgres, mode: soft_delete, consistency: transactional")
	p.once()
	db.exec("ALTER TABLE old RENAME TO customers", "DELETE FROM customers WHERE note = 'zzgone'")
	command := []string{
		"pipeline", "forget", "shop", "public.customers", "id=" + id, "at=2027-01-31 10:00:00+01",
		"Price=1.50", "code=äb", "--yes",
	}

	p.expectPrinted(command, 0, "and checked")
	p.expectPrinted(command, 0, "nothing found")

	p.expectNoTrace(db, 1, 1, 1)
}

func TestAPolledSourceHasForgetAndKeepButNoTag(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newCustomers(t, postgres)
	p := newPipeline(db, iceberg)
	p.useFile(db, `{name: shop, source: {url: "SOURCE", changes: poll, every: 1h}, targets: {t: {url: "TARGET0", mode: history, keep: 1s}}}`)
	p.start()
	p.awaitStreaming()
	db.exec("DELETE FROM customers WHERE id IN (2, 42)")

	p.expectOf("tag shop one", 4, "needs the source's binlog or WAL")
	p.expectOf("forget shop customers id=42 --yes", 0, "and checked")

	testenv.Eventually(t, 3*time.Minute, "the running pipeline applies keep", func() bool {
		time.Sleep(time.Second)
		_, rows := p.targets[0].read(db.tables()[0])
		return len(rows) == 4
	})
	p.expectNoTrace(db, 4)
}
