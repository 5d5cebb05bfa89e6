package pipelines

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// A recipe spreads its commands over several machines, or has a section for each service. So these tests take its blocks by their
// headings, and say themselves where each one runs.

const shopTable = "CREATE TABLE orders (id INT PRIMARY KEY, total INT); INSERT INTO orders VALUES (1, 10), (2, 20)"

// blocks returns the code of the fenced blocks between a heading of a page and the next heading.
func (g *guide) blocks(page, heading string) (codes []string) {
	g.t.Helper()
	_, section, _ := strings.Cut(readFile(g.t, "docs/"+page), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")

	for _, block := range fencedBlock.FindAllStringSubmatch(section+"\n", -1) {
		codes = append(codes, strings.NewReplacer(g.replacements...).Replace(block[3]))
	}
	if len(codes) == 0 {
		g.t.Fatalf("%s has no block under the heading %q", page, heading)
	}
	return codes
}

// startLast runs the lines of a block, the last of which is penstock sync.
func (g *guide) startLast(block string) {
	before, last, _ := strings.Cut(block, "penstock sync")
	g.mustRun(before)
	g.start("penstock sync" + last)
}

// newShopInPostgres returns the database shop, whose table belongs to the role app.
func newShopInPostgres(t *testing.T, server *testenv.Postgres) *database {
	db := newDatabaseAt(t, postgres, server.Port, "shop")
	db.exec(shopTable, "CREATE ROLE app; ALTER TABLE orders OWNER TO app")
	return db
}

// setUpUser runs the statements with which the manual creates the user cdc.
func setUpUser(db *database) {
	page := readFile(db.t, "docs/sources/"+db.either(mySQL, postgres)+".md")
	for _, statement := range regexp.MustCompile(`(?m)^(CREATE|GRANT) .*? cdc.*?;`).FindAllString(page, -1) {
		db.exec(strings.Replace(statement, "...", "cdc-secret", 1))
	}
}

func newShopInMySQL(t *testing.T) (_ *database, address string) {
	server, err := testenv.StartMySQL()
	must(t, err)
	t.Cleanup(server.Stop)

	db := newDatabaseAt(t, mySQL, server.Port, "shop")
	db.exec(shopTable)
	return db, fmt.Sprint("127.0.0.1:", server.Port)
}

const hostedPage = "sources/hosted-databases.md"

// runHostedPipeline follows the last section of the page with a pipeline file, and returns the folder of its lake.
func (g *guide) runHostedPipeline(file string) (lake string) {
	lake = g.t.TempDir()
	g.save("shop.yaml", strings.Replace(file, "/var/lake", lake, 1))
	for _, block := range g.blocks(hostedPage, "Run and check the pipeline") {
		g.mustRun(block)
	}
	return lake
}

func expectOrdersIn(t *testing.T, table, want string) {
	t.Helper()
	if got := inDuckDB(t, "SELECT sum(total)::INT FROM iceberg_scan('"+table+"')"); got[0] != want {
		t.Errorf("the orders in %s have the total %s, want %s", table, got, want)
	}
}

func TestRecipesForHostedPostgreSQL(t *testing.T) {
	tier.In(t, tier.Oracle)

	// These statements do what the service does by itself, before and after those of the page.
	for heading, service := range map[string]struct{ before, after string }{
		"RDS for PostgreSQL":            {"CREATE ROLE rds_replication", "ALTER ROLE cdc REPLICATION"},
		"Cloud SQL for PostgreSQL":      {},
		"Azure Database for PostgreSQL": {},
		"Supabase":                      {after: "ALTER ROLE postgres PASSWORD 'cdc-secret'"},
		"Neon": {before: "CREATE ROLE neondb_owner LOGIN REPLICATION PASSWORD 'cdc-secret' IN ROLE app; " +
			"ALTER DATABASE shop OWNER TO neondb_owner"},
	} {
		t.Run(heading, func(t *testing.T) {
			g, authority := newGuide(t, postgres, iceberg), testenv.NewAuthority(t)
			server := testenv.StartPostgresWith(t, testenv.PostgresOptions{TLS: authority})
			blocks := g.blocks(hostedPage, heading)
			statements, file := blocks[:len(blocks)-1], blocks[len(blocks)-1]
			newShopInPostgres(t, server).exec(service.before + ";" + strings.Join(statements, "") + service.after)

			local := fmt.Sprintf("@localhost:%d/shop?$1&sslrootcert=%s", server.Port, authority.File)
			lake := g.runHostedPipeline(regexp.MustCompile(`@\S+\?(sslmode=[\w-]+)\S*`).ReplaceAllString(file, local))

			expectOrdersIn(t, lake+"/public/orders", "30")
		})
	}
}

func TestRecipesForHostedMySQL(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, address := newShopInMySQL(t)
	db.exec("CREATE PROCEDURE mysql.rds_set_configuration(name TEXT, value INT) DO 0")

	for _, heading := range []string{"RDS for MySQL and MariaDB", "Cloud SQL for MySQL", "Azure Database for MySQL"} {
		t.Run(heading, func(t *testing.T) {
			g := newGuide(t, mySQL, iceberg)
			blocks := g.blocks(hostedPage, heading)
			db.exec("DROP USER IF EXISTS cdc", blocks[0])

			lake := g.runHostedPipeline(regexp.MustCompile(`@\S+`).ReplaceAllString(blocks[1], "@"+address+"/shop"))

			expectOrdersIn(t, lake+"/shop/orders", "30")
		})
	}
}

func TestRecipesForWarehousesWriteTheirTables(t *testing.T) {
	tier.In(t, tier.Oracle)
	const page = "targets/warehouses.md"
	db, address := newShopInMySQL(t)
	setUpUser(db)
	s3, gcs := testenv.StartMinIO(t, "lake"), testenv.StartFakeGCS(t)

	for _, heading := range []string{"BigQuery", "Databricks"} {
		t.Run(heading, func(t *testing.T) {
			g := newGuide(t, mySQL, iceberg)
			defer g.interrupt()
			g.replace("db:3306", address,
				"s3://bucket/lake?", "s3://"+s3.AccessKey+":"+s3.SecretKey+"@lake/lake?endpoint="+s3.URL+"&",
				"gs://bucket/lake?", "gs://lake/lake?endpoint="+gcs.Endpoint+"&",
				"gcs.credentials.path: /etc/penstock/service-account.json", `gcs.anonymous: "true"`)

			g.save("shop.yaml", g.blocks(page, heading)[0])
			g.startLast(g.blocks(page, "Snowflake, BigQuery and Databricks")[0])

			g.awaitEqualOrders(g.blocks(page, "Check the result")[0])
		})
	}
}

// awaitEqualOrders repeats commands until they succeed, and penstock verify has found the orders equal.
func (g *guide) awaitEqualOrders(script string) {
	g.await("{ "+script+"} | tee /dev/stderr | grep -cE 'orders +[a-z]+ +equal'\n", "1")
}

func TestRecipeForAFailoverKeepsTheSlot(t *testing.T) {
	tier.In(t, tier.Oracle)
	const page = "sources/postgres-failover.md"
	g, lake := newGuide(t, postgres, iceberg), t.TempDir()
	defer g.interrupt()
	db1 := testenv.StartPostgresWith(t, testenv.PostgresOptions{Version: 17})
	db2 := testenv.StartPostgresWith(t, testenv.PostgresOptions{Version: 17})
	primary, standby := newShopInPostgres(t, db1), newShopInPostgres(t, db2)
	setUpUser(primary)
	db2.Stop()
	g.replace("host=db1", fmt.Sprint("host=127.0.0.1 port=", db1.Port), "db1:5432", db1.Addr(),
		"db1,db2", db1.Addr()+","+db2.Addr(), "/var/lake", lake)

	creation := g.blocks(page, "1. Create the standby")
	primary.exec(creation[0], "CHECKPOINT") // pg_basebackup would wait for a slow one
	t.Cleanup(func() { _ = db2.Shell("pg_ctl stop --mode immediate") })
	must(t, db2.Shell(`rm -r "$PGDATA"; `+creation[1]))
	primary.exec(strings.Split(strings.TrimSpace(g.blocks(page, "2. Keep the pipeline behind the standby")[0]), "\n")...)

	start, rehearsal := g.blocks(page, "3. Start the pipeline"), g.blocks(page, "5. Rehearse the failover")
	g.save("shop.yaml", start[0])
	g.startLast(start[1])
	g.awaitEqualOrders(rehearsal[1])
	check := g.blocks(page, "4. Check that the standby has the slot")[0]
	testenv.Eventually(t, takeoverPatience, "the standby has the slot", func() (isReady bool) {
		primary.exec("SELECT pg_log_standby_snapshot(), pg_sleep(0.2)")
		return standby.QueryRow(check).Scan(new(string), &isReady) == nil && isReady
	})

	stop, promote, _ := strings.Cut(rehearsal[0], "\n")
	must(t, db1.Shell(stop))
	must(t, db2.Shell(promote))
	standby.exec("INSERT INTO orders VALUES (3, 5)")

	g.awaitEqualOrders(rehearsal[1])
	expectOrdersIn(t, lake+"/public/orders", "35")
	if strings.Contains(g.printed.String(), "resync") {
		t.Error("the failover has caused a resync")
	}
}

const availabilityPage = "operation/high-availability.md"

// startKafkaOfRecipe starts the three brokers with the page's settings, and returns what kills each. The tests have only Kafka's
// jars, so they call the classes that its scripts would.
func (g *guide) startKafkaOfRecipe() (kills []func()) {
	blocks := g.blocks(availabilityPage, "1. Start three brokers")
	for _, listener := range []string{"1:9092", "2:9092", "3:9092", "1:9093", "2:9093", "3:9093"} {
		g.replace("kafka"+listener, fmt.Sprint("127.0.0.1:", testenv.FreePort()))
	}

	for node := 1; node <= 3; node++ {
		folder, id := g.t.TempDir(), strconv.Itoa(node)
		settings := strings.NewReplacer("node.id=1", "node.id="+id, "//kafka1", "//kafka"+id, "/var/lib/kafka", folder+"/data").Replace(blocks[0])
		settings = strings.NewReplacer(g.replacements...).Replace(settings)
		must(g.t, os.WriteFile(filepath.Join(folder, "server.properties"), []byte(settings), 0o600))

		java := "java -Xmx512m -XX:TieredStopAtLevel=1 -cp '" + testenv.Cache() + "/kafka/lib/*' "
		script := strings.NewReplacer("bin/kafka-storage.sh", java+"kafka.tools.StorageTool",
			"bin/kafka-server-start.sh", "exec "+java+"kafka.Kafka", "CLUSTER_ID", "q1Sh-9_ISia_zwGINzRvyQ").Replace(blocks[1])
		kills = append(kills, g.background("cd "+folder+"\n"+script))
	}
	return kills
}

// background starts a script whose last command takes the place of the shell, and returns what kills that command.
func (g *guide) background(script string) (kill func()) {
	cmd, printed := g.command(g.t.Context(), script), &output{}
	cmd.Stdout, cmd.Stderr = printed, printed
	must(g.t, cmd.Start())

	g.t.Cleanup(func() {
		_ = cmd.Wait() // the end of the test's context kills it
		text := printed.String()
		g.t.Logf("$ %s%s", script, text[max(0, len(text)-3000):])
	})
	return func() { must(g.t, cmd.Process.Kill()) }
}

func TestRecipeForHighAvailabilityOutlastsAWorkerAndABroker(t *testing.T) {
	tier.In(t, tier.Oracle)
	g := newGuide(t, postgres, "jdbc")
	db, warehouse := testenv.StartPostgresWith(t, testenv.PostgresOptions{}), testenv.StartPostgresWith(t, testenv.PostgresOptions{})
	source, copied := newShopInPostgres(t, db), newDatabaseAt(t, postgres, warehouse.Port, "shop")
	setUpUser(source)
	copied.exec("CREATE ROLE loader LOGIN PASSWORD 'loader-secret'; ALTER DATABASE shop OWNER TO loader")
	g.replace("worker1:8083", g.rest, "/etc/penstock", g.folder, "db:5432", db.Addr(), "warehouse:5432", warehouse.Addr())
	g.exports = "unset PENSTOCK_URL\n" // the page sets a context

	killBroker := g.startKafkaOfRecipe()[2]
	workers := g.blocks(availabilityPage, "2. Start two workers")
	g.mustRun(workers[0])
	g.save("worker.properties", workers[1])
	g.save("second.properties", strings.Replace(workers[1], g.rest, fmt.Sprint("127.0.0.1:", testenv.FreePort()), 1))
	startWorker := strings.Replace(workers[2], "penstock", "exec penstock", 1)
	g.background(startWorker)
	killWorker := g.background("mkdir second; cd second\n" + strings.Replace(startWorker, "worker.properties", "../second.properties", 1))
	g.awaitServer()

	pipeline := g.blocks(availabilityPage, "3. Apply a pipeline")
	g.save("shop.yaml", pipeline[0])
	g.await(pipeline[1], "")
	check := g.blocks(availabilityPage, "5. Rehearse the failures")[0]
	g.awaitEqualOrders(check)
	g.mustRun(g.blocks(availabilityPage, "4. Check the replicas")[0])

	for i, kill := range []func(){killWorker, killBroker} {
		kill()
		source.exec(fmt.Sprint("UPDATE orders SET total = ", i))

		testenv.Eventually(t, takeoverPatience, "the copy has the update", func() bool {
			var total int
			return copied.QueryRow("SELECT max(total) FROM orders").Scan(&total) == nil && total == i
		})
		g.awaitEqualOrders(check)
	}
}
