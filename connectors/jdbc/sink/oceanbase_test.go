package sink

import (
	"fmt"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/internal/testenv"
	"github.com/penstockio/penstock/internal/tier"
)

func newOceanBase(t *testing.T) *database {
	server := fmt.Sprintf("jdbc:oceanbase://127.0.0.1:%d/", testenv.SharedOceanBase(t).Port)
	connect := func(name string) *database {
		db, err := sqldb.Open(sqldb.Config{URL: server + name, User: "root"})
		must(t, err)
		t.Cleanup(func() { db.Close() })
		return &database{db, t, map[string]string{"connection.url": server + name, "connection.user": "root"}}
	}

	name := fmt.Sprint("db", databases.Add(1))
	connect("").exec("CREATE DATABASE " + name)
	return connect(name)
}

func TestAcceptanceOnOceanBase(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newOceanBase(t)
	path, err := buildPlugin()
	must(t, err)

	acceptance.Run(t, acceptance.Table{
		Binary:    path,
		Connector: "jdbc-sink",
		Config:    db.config(keepsCopy + "truncate.enabled=true"),
		Truncates: true,
		Rows: func(t *testing.T, topic string) []acceptance.Row {
			return acceptance.Query(t, db.DB.DB, "SELECT * FROM "+topic)
		},
	})
}

func TestReplicasInOceanBaseEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Chaos)
	db := newOceanBase(t)
	for _, mode := range []string{replica.Mirror, replica.SoftDelete, replica.History} {
		t.Run(mode, func(t *testing.T) {
			replicatest.Run(t, 0, replicatest.System{Open: db.replicaTarget, Read: db.readReplica, Mode: mode, Steps: 100})
		})
	}
}

func TestAnUpsertIntoOceanBaseChangesNoRowWithAnotherKey(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newOceanBase(t)
	db.exec("CREATE TABLE t (id BIGINT PRIMARY KEY, v VARCHAR(9) UNIQUE)", "INSERT INTO t VALUES (1, 'a'), (3, 'b')")
	r := db.start(keepsCopy)

	r.writeWithFailures([]int{0}, row(2, "a"), row(3, "c"))

	db.expect("SELECT id, v FROM t ORDER BY id", "1,a 3,c")
}

func TestOceanBaseGetsColumnsForTextsWithDefaults(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newOceanBase(t)
	withDefault := connectapi.NewSchema(connectapi.TypeString).Default("it's").MustBuild()
	r := db.start(keepsCopy)

	r.write(rowOf(structOf("id", integer, "a", withDefault), 1, "x"))
	r.write(rowOf(structOf("id", integer, "a", withDefault, "b", withDefault), 2, "y", "z"))

	db.expect("SELECT id, a, b FROM t ORDER BY id", "1,x,NULL 2,y,z")
}
