package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long It runs hand-written connectors with real servers.
func TestTheRemedyOfASourceRepairsAnIcebergTable(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	db := testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE DATABASE mended; CREATE TABLE mended.t (id INT PRIMARY KEY); INSERT INTO mended.t VALUES (1), (2)")
	s := server(t, "mysql", "iceberg")
	sh := newShell(t, s.REST, s.Broker)
	awaitRows := func(want string) {
		t.Helper()
		testenv.Eventually(t, time.Minute, "the table has "+want, func() bool {
			result, err := testenv.PyIceberg(lakeTable(sh, "tables", "lake").Metadata, nil)
			return err == nil && fmt.Sprint(result.Lines()) == want
		})
	}

	s.Create(t, "shop", mysqlSource(db, "mended", "mended", config{
		"skipped.operations":             "t",
		"key.converter.schemas.enable":   "true",
		"value.converter.schemas.enable": "true",
	}))
	lake := icebergSink(s, "mended.mended.t")
	lake["key.converter"], lake["value.converter"] = jsonConverter, jsonConverter
	s.Create(t, "lake", lake)
	awaitRows("[1 2]")

	db.Exec(t, "TRUNCATE mended.t; INSERT INTO mended.t VALUES (3)")
	awaitInStatus(t, s, "shop", "penstock connector snapshot shop mended.t --replace")
	sh.expect(0, "connector fix shop table-truncated --yes")
	awaitRows("[3]")

	db.Exec(t, "TRUNCATE mended.t")
	sh.expect(0, "connector snapshot shop mended.t --replace")
	awaitRows("[]")
}
