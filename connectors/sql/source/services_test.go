package source

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

const sessionStateQuery = `SELECT concat_ws(' ', current_setting('bytea_output'), current_setting('extra_float_digits'),
	current_setting('intervalstyle'), current_setting('transaction_isolation'))`

func TestSettingsOfAQueryEndWithIt(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.exec("ALTER DATABASE "+db.name+" SET bytea_output = escape", "ALTER DATABASE "+db.name+" SET intervalstyle = iso_8601")
	cfg := db.config("transaction.isolation.mode=SERIALIZABLE")
	own, err := openDatabase(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer own.Close()

	var during []string
	var after string
	err = withSession(t.Context(), own, cfg, func(s *session) (err error) {
		_, err = s.queryRow(t.Context(), "SELECT 1/0")
		checkContains(t, err, "division by zero")
		if during, err = s.queryRow(t.Context(), sessionStateQuery); err != nil {
			return err
		}
		return s.conn.QueryRowContext(t.Context(), sessionStateQuery).Scan(&after)
	})

	if err != nil || during[0] != "hex 3 postgres serializable" || after != "escape 1 iso_8601 read committed" {
		t.Errorf("the settings are %q in a query and %q afterwards: %v", during, after, err)
	}
}

func TestOtherClientsOfPgBouncerGetNoSessionState(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newDatabase(t, sqldb.PostgreSQL)
	db.createEvents()
	db.insert(1, 2, "2020-01-01 00:00:00")
	db.moveTo(testenv.SharedPostgres(t).StartPgBouncer(t,
		"pool_mode=transaction", "default_pool_size=1", "max_prepared_statements=0"))

	for range 2 {
		r := db.start(nil, "mode=timestamp", "transaction.isolation.mode=SERIALIZABLE", noWait)
		r.expect(1, 2)
		r.close()
	}

	other := connect(t, db.name, db.settings["connection.url"]+"?prepareThreshold=0", "postgres", "secret")
	var state string
	err := other.QueryRow(sessionStateQuery + " || ' ' || count(*) FROM pg_prepared_statements").Scan(&state)
	if err != nil || state != "hex 1 postgres read committed 0" {
		t.Errorf("another client has the settings and the number of prepared statements %q: %v", state, err)
	}
}

func TestMySQL57GetsAnEncryptedConnectionByDefault(t *testing.T) {
	tier.In(t, tier.Oracle)
	server := testenv.StartMySQLVersion(t, "5.7", testenv.RSAServerCertificate(t)...)
	db := connect(t, "", fmt.Sprintf("jdbc:mysql://127.0.0.1:%d/", server.Port), "root", "")

	var name, cipher string
	if err := db.QueryRow("SHOW STATUS LIKE 'Ssl_cipher'").Scan(&name, &cipher); err != nil || cipher == "" {
		t.Errorf("the cipher is %q: %v", cipher, err)
	}
}
