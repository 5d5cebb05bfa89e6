package pipelines

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/testenv"
	"github.com/penstockio/penstock/internal/tier"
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
	db.exec("UPDATE customers SET born = '1915-12-10' WHERE born < '1900-01-01'") // it would become 1900-01-01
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
