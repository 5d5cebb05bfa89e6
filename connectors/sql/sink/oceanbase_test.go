package sink

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connectors/sql/internal/dbtest"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestAcceptanceOnOceanBase(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := &database{dbtest.NewOceanBase(t)}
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

func TestAnUpsertIntoOceanBaseChangesNoRowWithAnotherKey(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := &database{dbtest.NewOceanBase(t)}
	db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v VARCHAR(9) UNIQUE)", "INSERT INTO t VALUES (1, 'a'), (3, 'b')")
	r := db.start(keepsCopy)

	r.writeWithFailures([]int{0}, row(2, "a"), row(3, "c"))

	db.Expect("SELECT id, v FROM t ORDER BY id", "1,a 3,c")
}

func TestOceanBaseGetsColumnsForTextsWithDefaults(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := &database{dbtest.NewOceanBase(t)}
	withDefault := connectapi.NewSchema(connectapi.TypeString).Default("it's").MustBuild()
	r := db.start(keepsCopy)

	r.write(rowOf(structOf("id", integer, "a", withDefault), 1, "x"))
	r.write(rowOf(structOf("id", integer, "a", withDefault, "b", withDefault), 2, "y", "z"))

	db.Expect("SELECT id, a, b FROM t ORDER BY id", "1,x,NULL 2,y,z")
}
