package mysql_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/tier"
)

// startRDS returns a stand-in for Amazon RDS: a server with its folder, and with its table and procedure for settings.
func startRDS(t *testing.T) *mysqltest.Server {
	folder := filepath.Join(t.TempDir(), "rdsdbbin", "mariadb")
	if err := os.MkdirAll(folder, 0o755); err != nil {
		t.Fatal(err)
	}

	s := mysqltest.StartServer(t, mysqltest.MariaDB, "--basedir="+folder, "--binlog-expire-logs-seconds=2592000")
	s.Exec(t, "CREATE TABLE mysql.rds_configuration (name VARCHAR(100), value VARCHAR(100))",
		"INSERT INTO mysql.rds_configuration VALUES ('binlog retention hours', NULL)",
		`CREATE PROCEDURE mysql.rds_set_configuration(n VARCHAR(30), v INT)
			UPDATE mysql.rds_configuration SET value = v WHERE name = n`)
	return s
}

func TestRetentionOnRDSIsThatOfItsOwnSetting(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := startRDS(t)

	for _, c := range []findingCase{
		{want: "warning database.hostname.*at any time.*CALL"},
		{sql: "CALL mysql.rds_set_configuration('binlog retention hours', 2)", want: "warning .*7200 seconds.*CALL"},
		{
			sql:  "REVOKE SELECT ON *.* FROM cdc; GRANT SELECT ON shop.* TO cdc",
			want: "warning database.user.*GRANT SELECT ON mysql.rds_configuration",
		},
	} {
		c.run(t, s)
	}

	connector := findingCase{}.prepare(t, s)
	connector.Start()
	connector.MustCatchUp()
	err := connector.Await(func() bool {
		seconds, _ := connector.Metric("log_retention_seconds")
		return seconds == 168*3600
	})
	if err != nil {
		t.Fatal(err)
	}

	connector.Stop()
	s.KillConnections(t)
	s.Exec(t, "INSERT INTO shop.t VALUES (1, 1)")
	s.PurgeLog(t)
	connector.Start()
	if err := connector.CatchUp(); err == nil || !cdctest.ContainsWords(err.Error(), "purged rds_set_configuration") {
		t.Errorf("got %v, want an error with the advice for RDS", err)
	}
}
