package pipelines

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const clickHouse = "clickhouse"

func clickHouseTarget(t *testing.T, server *testenv.ClickHouse) *target {
	database := newName()
	g := &target{kind: clickHouse, url: server.URL(database), plugin: clickHouse}
	g.read = func(table sourceTable) (columns []string, rows []row) {
		name := database + ".`" + table.name + "`"
		described, err := server.Query("DESCRIBE TABLE " + name)
		if err != nil { // it is missing, so it has no rows
			return nil, nil
		}

		for _, column := range described {
			columns = append(columns, column["name"])
		}
		return columns, server.MustQuery(t, "SELECT * FROM "+name+" FINAL")
	}

	g.damage = func(m *model, table sourceTable) string {
		c, some := pick(m, table.columns...), fmt.Sprintf("cityHash64(toString(%s)) %% 3 = %d", table.columns[0].name, m.IntN(3))
		change := pick(m, "DELETE", "UPDATE "+c.name+" = NULL", "UPDATE "+c.name+" = "+damagedValue(c))
		statement := fmt.Sprintf("ALTER TABLE %s.%s %s WHERE %s SETTINGS mutations_sync = 1", database, table.name, change, some)
		_, err := server.Query(statement) // one that the target refuses is as good as any other
		return fmt.Sprint(statement, " -- ", err)
	}
	return g
}

func TestClickHouseUnderRandomChangesAndFiftyKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	runModelUntilKilled(t, testenv.Seed(t), postgres, clickHouse)
}

func TestClickHouseFollowsOrdinaryChanges(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newShop(t, mariaDB)
	followChanges(db, newPipeline(db, clickHouse), ordinaryChanges, 7)
}

func TestClickHouseHoldsValuesOfAllTypes(t *testing.T) {
	tier.In(t, tier.Oracle)
	expectAllTypesVerified(t, clickHouse)
}

func TestQuietTablesAreResyncedWhenClickHouseComesBackEmpty(t *testing.T) {
	tier.In(t, tier.Chaos)
	server, err := testenv.StartClickHouse()
	must(t, err)
	t.Cleanup(server.Stop)

	expectResyncAfterLoss(newDatabase(t, postgres), clickHouseTarget(t, server), func() {
		server.Stop()
		must(t, server.RemoveData())
		must(t, server.Start())
	})
}

func TestTheExampleForClickHouseRuns(t *testing.T) {
	tier.In(t, tier.Oracle)
	g := clickHouseTarget(t, testenv.SharedClickHouse(t))
	_, address, _ := strings.Cut(g.url, "://")
	runExample(t, "examples/clickhouse/warehouse.yaml", g, "default@127.0.0.1:8123/shop", address)
}

func TestFarDatesKeepTheirValuesInClickHouse(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE price (sku INT, valid_to DATE, at TIMESTAMP, PRIMARY KEY (sku, valid_to));
		INSERT INTO price VALUES (1, '2999-12-31', '0001-01-01'), (1, '9999-12-31', '9999-12-31 23:59:59.999999');
		CREATE TABLE open (until TIMESTAMPTZ PRIMARY KEY); INSERT INTO open VALUES ('infinity'), ('9999-12-31 23:59:59.999999'), ('12000-01-01')`)
	p := newPipeline(db, clickHouse)
	p.once()

	db.exec("INSERT INTO price VALUES (2, '2999-12-31'), (2, '9999-12-31'); DELETE FROM price WHERE sku = 2 AND valid_to = '2999-12-31'")
	p.once()

	p.expectVerified()
	if _, rows := p.targets[0].read(sourceTable{name: "open"}); len(rows) != 3 {
		t.Errorf("three keys have become %v", rows)
	}
	if got := fmt.Sprint(columnsInOriginals(db, p.targets[0], "open")); got != "[until]" {
		t.Errorf("the table has the originals of %s", got)
	}
	db.exec("DROP TABLE open")
	expectEqual(db, p.targets...)
}

func TestAnUpgradeResyncsOnlyTablesWithReplacedDatesInClickHouse(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, server := newDatabase(t, mariaDB), testenv.SharedClickHouse(t)
	db.exec(`CREATE TABLE far (id INT PRIMARY KEY, day DATE); INSERT INTO far VALUES (1, '9999-12-31');
		CREATE TABLE near (id INT PRIMARY KEY, day DATE); INSERT INTO near VALUES (1, '2024-02-29')`)
	p := newPipeline(db, clickHouse)
	p.once()
	database := path.Base(p.targets[0].url)
	for _, change := range []string{ // as an earlier release has left them
		"far UPDATE day = '2299-12-31'",
		`_penstock_tables UPDATE state = replaceRegexpOne(state, '"fidelity":"[^"]*",', '')`,
	} {
		server.MustQuery(t, "ALTER TABLE "+database+"."+change+" WHERE 1 SETTINGS mutations_sync = 1")
	}
	versionOfNear := func() string {
		return server.MustQuery(t, "SELECT _version FROM "+database+".near FINAL")[0]["_version"]
	}
	before := versionOfNear()

	p.once()

	expectEqual(db, p.targets...)
	p.expectOutput("table far is resynced after an upgrade")
	if versionOfNear() != before {
		t.Error("the table without far dates was resynced")
	}
}

func TestPreparedTablesInClickHouseKeepTheirDefinitions(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, server := newDatabase(t, mariaDB), testenv.SharedClickHouse(t)
	db.exec(`CREATE TABLE visits (id INT UNSIGNED PRIMARY KEY, ok BOOLEAN, land CHAR(2), at DATETIME, n INT);
		INSERT INTO visits VALUES (1, 1, 'de', '2024-02-29 10:00:00', 1), (2, 0, 'fr', '2024-03-01 10:00:00', 2);
		CREATE TABLE plain (id INT PRIMARY KEY)`)
	p := withOptions(db, newPipeline(db, clickHouse), "adopt: true")
	database := path.Base(p.targets[0].url)
	server.MustQuery(t, "CREATE DATABASE "+database)
	server.MustQuery(t, "CREATE TABLE "+database+".plain (id Int32) ENGINE = MergeTree ORDER BY id")
	server.MustQuery(t, "CREATE TABLE "+database+`.visits (id UInt32, ok Bool, land LowCardinality(String), at DateTime64(6), n Nullable(Int64),
		_version UInt64, _deleted UInt8) ENGINE = ReplacingMergeTree(_version, _deleted) PARTITION BY id % 2 ORDER BY id`)

	p.expectFailure("is paused", "ReplacingMergeTree(_version, _deleted) ORDER BY (id)")
	server.MustQuery(t, "DROP TABLE "+database+".plain")
	db.exec("DELETE FROM visits WHERE id = 1; ALTER TABLE visits RENAME COLUMN n TO m")
	p.once()
	db.exec("ALTER TABLE visits ADD level INT DEFAULT 3")
	p.once()

	expectEqual(db, p.targets...)
	p.expectVerified()
	definition := server.MustQuery(t, "SHOW CREATE TABLE "+database+".visits")[0]["statement"]
	for _, part := range []string{"`id` UInt32", "`ok` Bool", "LowCardinality(String)", "`m` Nullable(Int64)", "PARTITION BY id % 2"} {
		if !strings.Contains(definition, part) {
			t.Errorf("the table has lost %s: %s", part, definition)
		}
	}
}

func TestDeletesReachAPreparedTableWithATTL(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, server := newDatabase(t, mariaDB), testenv.SharedClickHouse(t)
	db.exec(`CREATE TABLE visits (id INT PRIMARY KEY, at DATETIME NOT NULL, page TEXT);
		INSERT INTO visits VALUES (1, NOW(), 'a'), (2, NOW(), 'b'), (3, NOW(), NULL)`)
	p := withOptions(db, newPipeline(db, clickHouse), "adopt: true")
	database := path.Base(p.targets[0].url)
	server.MustQuery(t, "CREATE DATABASE "+database)
	server.MustQuery(t, "CREATE TABLE "+database+`.visits (id Int32, at DateTime64(6), day Date MATERIALIZED toDate(at),
		page LowCardinality(Nullable(String)), _version UInt64, _deleted UInt8)
		ENGINE = ReplacingMergeTree(_version, _deleted) PARTITION BY toYYYYMM(day) ORDER BY id TTL day + INTERVAL 5 YEAR`)
	p.once()

	db.exec("DELETE FROM visits WHERE id <> 2; INSERT INTO visits VALUES (4, NOW(), 'd'); DELETE FROM visits WHERE id = 4")
	p.once()

	server.MustQuery(t, "OPTIMIZE TABLE "+database+".visits FINAL")
	if rows := server.MustQuery(t, "SELECT page FROM "+database+".visits FINAL"); len(rows) != 1 || rows[0]["page"] != "b" {
		t.Errorf("the table has the rows %v", rows)
	}
	p.expectVerified()
}
