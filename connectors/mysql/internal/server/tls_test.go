package server

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestMain(m *testing.M) {
	testenv.Main(m)
}

const encrypted, plain = "encrypted", "plain"

// wantConnection connects with settings of the form "key=value key=value", in which keys lack their "database.". want
// is encrypted, plain, or the key of an error.
func wantConnection(t *testing.T, s *mysqltest.Server, settings, want string) {
	t.Helper()
	raw := map[string]string{
		"database.hostname":         "127.0.0.1",
		"database.port":             strconv.Itoa(s.Port),
		"database.user":             "root",
		truststoreKey + ".password": storePassword,
		keystoreKey + ".password":   storePassword,
	}
	for setting := range strings.FieldsSeq(settings) {
		key, value, _ := strings.Cut(setting, "=")
		raw["database."+key] = value
	}
	definition, err := connectapi.ConfigOf[Config]()
	must(t, err)
	cfg, err := connectapi.DecodeConfig[Config](definition, raw)
	must(t, err)

	conn, err := Connect(t.Context(), &cfg)
	if err != nil {
		if key := connectapi.AsError(err).Key; key != want || IsTransient(err) {
			t.Errorf("%s: want %s, got an error for %s: %v", settings, want, key, err)
		}
		return
	}
	defer conn.Close()

	cipher, err := conn.Row(2, "SHOW STATUS LIKE 'Ssl_cipher'")
	must(t, err)
	got := encrypted
	if cipher[1] == "" {
		got = plain
	}
	if got != want {
		t.Errorf("%s: want %s, got a connection that is %s", settings, want, got)
	}
}

var tlsCases = []struct{ settings, want string }{
	{"ssl.mode=disabled", plain},
	{"ssl.mode=disable", plain},
	{"ssl.mode=preferred", plain},
	{"ssl.mode=required", encrypted},
	{"ssl.mode=trust", encrypted},
	{"user=tls", encrypted},
	{"user=tls password=wrong", "database.password"},

	{"ssl.mode=verify_ca ssl.ca=ca.pem hostname=localhost", encrypted},
	{"ssl.mode=verify-ca ssl.truststore=ca.jks ssl.truststore.password=", encrypted},
	{"ssl.mode=verify_identity ssl.truststore=ca.jks", encrypted},
	{"ssl.mode=verify-full ssl.truststore=ca.p12", encrypted},
	{"ssl.ca=ca.pem", encrypted},
	{"ssl.ca=other-ca.pem", caKey},
	{"ssl.mode=required ssl.truststore=other-ca.p12", truststoreKey},
	{"ssl.mode=verify_ca", truststoreKey},
	{"ssl.mode=verify-ca ssl.ca=other-ca.pem", caKey},
	{"ssl.mode=verify_identity ssl.truststore=other-ca.p12", truststoreKey},
	{"ssl.mode=verify_identity ssl.truststore=ca.pem hostname=localhost", "database.hostname"},
	{"ssl.mode=verify-full ssl.truststore=ca.pem hostname=localhost", "database.hostname"},
	{"ssl.mode=verify_ca ssl.truststore=ca.jks ssl.truststore.password=wrong", truststoreKey + ".password"},

	{"user=certified ssl.keystore=client.pem", encrypted},
	{"user=certified ssl.keystore=client.jks", encrypted},
	{"user=certified ssl.keystore=client.p12", encrypted},
	{"user=certified ssl.keystore=other-client.pem", keystoreKey},
	{"user=certified", "database.password"}, // the server does not say what is missing
	{"ssl.keystore=ca.jks", keystoreKey},
	{"ssl.keystore=client.p12 ssl.keystore.password=wrong", keystoreKey + ".password"},
	{"ssl.keystore=client.jks ssl.keystore.password=", keystoreKey + ".password"},
}

func TestConnectionsAreProtectedAsConfigured(t *testing.T) {
	dir := writeStores(t)

	for _, flavor := range mysqltest.Flavors {
		t.Run(string(flavor), func(t *testing.T) {
			s := mysqltest.StartServer(t, flavor,
				"--ssl-ca="+dir+"/ca.pem", "--ssl-cert="+dir+"/server.pem", "--ssl-key="+dir+"/server.pem")
			if s.IsMySQL57(t) {
				testenv.SkipForVersion(t, "TLS 1.2")
			}
			s.Exec(t, "CREATE USER tls REQUIRE SSL", "CREATE USER certified REQUIRE X509")
			t.Chdir(dir)

			for _, c := range tlsCases {
				wantConnection(t, s, c.settings, c.want)
			}
			if flavor == mysqltest.MySQL {
				checkPassword(t, s, "WITH caching_sha2_password BY '%s'")
			}

			s.Exec(t, "SET GLOBAL require_secure_transport=ON")
			wantConnection(t, s, "ssl.mode=preferred", encrypted)
			if flavor == mysqltest.MySQL { // MariaDB 10 answers as for a wrong password
				wantConnection(t, s, "ssl.mode=disabled", modeKey)
			}
		})
	}
}

func TestLoginWithEd25519(t *testing.T) {
	tier.In(t, tier.Oracle)

	dir := writeStores(t)
	download := exec.Command("sh", "-c", "apt-get download mariadb-server && dpkg -x *.deb unpacked")
	download.Dir = dir
	if out, err := download.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	s := mysqltest.StartServer(t, mysqltest.MariaDB, "--ssl-cert="+dir+"/server.pem", "--ssl-key="+dir+"/server.pem",
		"--plugin-dir="+dir+"/unpacked/usr/lib/mysql/plugin", "--plugin-load-add=auth_ed25519")

	checkPassword(t, s, "VIA ed25519 USING PASSWORD('%s')")
}

// checkPassword logs in with and without TLS. method is what follows IDENTIFIED, with %s for the password.
func checkPassword(t *testing.T, s *mysqltest.Server, method string) {
	const password = "longer-than-the-twenty-bytes-of-a-salt"
	s.Exec(t, "CREATE USER u IDENTIFIED "+fmt.Sprintf(method, password))

	for mode, want := range map[string]string{"disabled": plain, "required": encrypted} {
		s.Exec(t, "FLUSH PRIVILEGES") // empties MySQL's cache, which the first login fills for the second
		for range 2 {
			wantConnection(t, s, "user=u password="+password+" ssl.mode="+mode, want)
		}
		wantConnection(t, s, "user=u password=wrong ssl.mode="+mode, "database.password")
	}
}

func TestOnlyPreferredAcceptsAServerWithoutTLS(t *testing.T) {
	s := mysqltest.StartServer(t, mysqltest.MariaDB, "--skip-ssl")

	wantConnection(t, s, "ssl.mode=preferred ssl.keystore="+writeStores(t)+"/client.pem", plain)
	wantConnection(t, s, "ssl.mode=preferred password=wrong", "database.password")
	wantConnection(t, s, "ssl.mode=required", modeKey)
}

func TestDriverKeysOnlyRaiseTheMode(t *testing.T) {
	const refused = ""
	for _, c := range []struct{ mode, key, value, want string }{
		{"preferred", "database.useSSL", "true", "required"},
		{"preferred", "driver.requireSSL", "YES", "required"},
		{"required", "database.verifyServerCertificate", "true", "verify_ca"},
		{"preferred", "driver.sslMode", "VERIFY_IDENTITY", "verify_identity"},
		{"verify_ca", "driver.useSsl", "false", "verify_ca"},
		{"disabled", "database.requireSSL", "true", refused},
		{"preferred", "database.sslMode", "strict", refused},
	} {
		cfg := Config{SSLMode: c.mode}

		if err := cfg.ApplyDriverKeys(map[string]string{c.key: c.value}); err != nil {
			cfg.SSLMode = refused
		}

		if cfg.SSLMode != c.want {
			t.Errorf("%v: got %q", c, cfg.SSLMode)
		}
	}
}

// A later build of MySQL 5.7 has TLS 1.2, and of Go's cipher suites only those with RSA key exchange.
func TestServerWithoutECDHEGetsAnEncryptedConnection(t *testing.T) {
	tier.In(t, tier.Full)
	s := mysqltest.StartServer(t, mysqltest.MariaDB,
		append(testenv.RSAServerCertificate(t), "--tls-version=TLSv1.2", "--ssl-cipher=DHE-RSA-AES128-SHA:AES128-GCM-SHA256")...)
	s.Exec(t, "CREATE USER tls REQUIRE SSL")

	wantConnection(t, s, "ssl.mode=required", encrypted)
	wantConnection(t, s, "ssl.mode=preferred user=tls", encrypted)
}

func TestOnlyPreferredAcceptsTheOldTLSOfMySQL57(t *testing.T) {
	tier.In(t, tier.Oracle)
	old := testenv.StartMySQLVersion(t, "5.7", testenv.RSAServerCertificate(t)...)
	must(t, old.Exec("CREATE USER tls REQUIRE SSL"))
	s := &mysqltest.Server{Port: old.Port}

	wantConnection(t, s, "ssl.mode=preferred user=tls", encrypted)
	wantConnection(t, s, "ssl.mode=required", modeKey)
}
