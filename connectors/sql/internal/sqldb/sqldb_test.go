package sqldb

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:slowrace Compiling the drivers a second time takes minutes.

func TestMain(m *testing.M) { testenv.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func connect(t *testing.T, url string) *DB {
	t.Helper()
	db, err := Open(Config{URL: url})
	must(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

func postgresURL(t *testing.T) string {
	return fmt.Sprintf("jdbc:postgresql://127.0.0.1:%d/postgres?user=postgres&password=secret",
		testenv.SharedPostgres(t).Port)
}

func TestURLsOfTheJavaDrivers(t *testing.T) {
	for url, want := range map[string]string{
		"jdbc:postgresql:shop": "[localhost:5432] shop ",
		"jdbc:postgresql://a,[::1]:1/my%20db?ssl&password=a%26b": "[a:5432 [::1]:1] my db a&b",
		"jdbc:mysql://a/?password=a+b":                           "[a:3306]  a b",
		"jdbc:oceanbase://a/shop":                                "[a:2881] shop ",
		"jdbc:mariadb://a:1/shop?password=a+b":                   "[a:1] shop a+b",
		"jdbc:sqlite:file:/a/b.db?journal_mode=WAL":              "[] /a/b.db ",
		"jdbc:sqlserver://a;databaseName=shop;password={a;}}b};": "[a:1433] shop a;}b",
		`jdbc:sqlserver://a\instance:1;Password=a`:               "[a:1]  a",
		"jdbc:oracle:thin:@//a/service":                          "[a:1521] service ",
		"jdbc:oracle:thin:@a:1:sid":                              "[a:1]  ",
	} {
		u, err := parseURL(url)
		must(t, err)

		if got := fmt.Sprintf("%v %s %s", u.hosts, u.database, u.take("password")); got != want {
			t.Errorf("%s: got %q, want %q", url, got, want)
		}
	}
}

func TestWrongURLIsRefusedWithoutItsPassword(t *testing.T) {
	for _, url := range []string{
		"postgres://u:canary@a/shop",
		"jdbc:postgresql://u:canary@a/shop",
		"jdbc:postgresql://a/shop&password=canary",
		"jdbc:postgresql://a;password=canary",
		"jdbc:postgresql://a/shop?password=a&canary",
		"jdbc:postgresql://a/shop?password=canary&sslmode=sometimes",
		"jdbc:postgresql://a/shop?sslmode=verify-ca&sslrootcert=/dev/zero",
		"jdbc:postgresql://a/shop?sslcert=/dev/zero&sslkey=/dev/zero&sslpassword=canary",
		"jdbc:mysql://(host=a,password=canary)/shop",
		"jdbc:mysql://a,b/shop?password=canary",
		"jdbc:mysql:loadbalance://a/shop?password=canary",
		"jdbc:sqlite::memory:",
		"jdbc:sqlite:relative.db",
		"jdbc:sqlite:/a.db?journal_mode=wal);attach(x",
		"jdbc:sqlserver://a;password=a;canary",
		"jdbc:sqlserver://a;integratedSecurity=true",
		"jdbc:oracle:thin:u/canary@a:1:sid",
	} {
		_, err := Open(Config{URL: url})

		if e := connectapi.AsError(err); e == nil || e.Key != URLKey || strings.Contains(e.Error(), "canary") {
			t.Errorf("%s: got %v", url, err)
		}
	}
}

func TestAFailedConnectionToPostgreSQLHasOneLine(t *testing.T) {
	for url, want := range map[string]string{
		postgresURL(t) + "x": `password authentication failed for user "postgres"`,
		strings.Replace(postgresURL(t), "/postgres?", "/x?", 1): `database "x" does not exist`,
		"jdbc:postgresql://127.0.0.1:1,127.0.0.1:2/x":           "connection refused; 127.0.0.1:2",
	} {
		got := fmt.Sprint(connect(t, url).PingContext(t.Context()))

		if !strings.Contains(got, want) || strings.Contains(got, "\n") || strings.Contains(got, "TLS") {
			t.Errorf("got %q, want one line with %q", got, want)
		}
	}
}

func TestUnknownPropertiesAreNamed(t *testing.T) {
	db := connect(t, "jdbc:mysql://a/shop?useSSL=false&allowLoadLocalInfile=true&allowAllFiles=true")

	if got := fmt.Sprint(db.Warnings()); !strings.HasSuffix(got, ": allowAllFiles, allowLoadLocalInfile") {
		t.Errorf("got %s", got)
	}
}

func TestTLSOfPostgreSQL(t *testing.T) {
	authority, other := testenv.NewAuthority(t), testenv.NewAuthority(t)
	server := testenv.SharedPostgres(t)
	data := filepath.Join(server.Dir, "data")
	info, err := os.Stat(data)
	must(t, err)
	for name, from := range map[string]string{
		"server.pem": authority.Issue("localhost").File,
		"ca.pem":     authority.File,
	} {
		content, err := os.ReadFile(from)
		must(t, err)
		must(t, os.WriteFile(filepath.Join(data, name), content, 0o600))
		must(t, os.Chown(filepath.Join(data, name), int(info.Sys().(*syscall.Stat_t).Uid), -1))
	}

	admin := connect(t, postgresURL(t))
	for _, setting := range []string{
		"ssl_cert_file='server.pem'", "ssl_key_file='server.pem'",
		"ssl_ca_file='ca.pem'", "ssl=on",
	} {
		_, err := admin.Exec("ALTER SYSTEM SET " + setting)
		must(t, err)
	}
	_, err = admin.Exec("SELECT pg_reload_conf()")
	must(t, err)
	testenv.Eventually(t, time.Minute, "TLS", func() bool {
		return connect(t, postgresURL(t)+"&sslmode=require").Ping() == nil
	})

	client := authority.Issue("client").File
	for properties, want := range map[string]string{
		"":                "true",
		"sslmode=disable": "false",
		"ssl=true":        "certificate",
		"ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory": "true",
		"sslmode=verify-full&sslrootcert=" + authority.File:           "true",
		"sslmode=verify-ca&sslrootcert=" + other.File:                 "certificate",
		"sslrootcert=system": "certificate",
		"sslmode=require&sslcert=" + client + "&sslkey=" + client: "true/CN=client",
	} {
		var got string
		query := "SELECT ssl::text || COALESCE(client_dn, '') FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
		if err := connect(t, postgresURL(t)+"&"+properties).QueryRow(query).Scan(&got); err != nil {
			got = err.Error()
			if Classify(err) != Refused {
				t.Errorf("%s: a wrong certificate must not look like an outage: %v", properties, err)
			}
		}

		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", properties, got, want)
		}
	}
}

func TestRequiredChannelBindingRefusesAConnectionWithoutTLS(t *testing.T) {
	err := connect(t, postgresURL(t)+"&sslmode=disable&channel_binding=require").Ping()

	if !strings.Contains(fmt.Sprint(err), "channel binding") {
		t.Errorf("got %v", err)
	}
}

// Linux connects 0.0.0.0 to the server of the test, but it does not count as loopback.
func TestAClearPasswordGoesOnlyToAVerifiedServer(t *testing.T) {
	authority := testenv.NewAuthority(t)
	server := testenv.StartPostgresWith(t, testenv.PostgresOptions{TLS: authority, HBA: []string{"host all all all password"}})

	for _, c := range []struct{ host, properties, want string }{
		{"127.0.0.1", "", "<nil>"},
		{"0.0.0.0", "", "clear text, which goes only to a verified server"},
		{"0.0.0.0", "sslmode=require", "<nil>"},
		{"0.0.0.0", "sslrootcert=" + authority.File, "<nil>"},
		{"127.0.0.1", "sslmode=require&sslrootcert=" + testenv.NewAuthority(t).File, "unknown authority"},
	} {
		url := fmt.Sprintf("jdbc:postgresql://%s:%d/postgres?user=postgres&password=secret&%s", c.host, server.Port, c.properties)

		err := connect(t, url).Ping()

		if !strings.Contains(fmt.Sprint(err), c.want) || err != nil && Classify(err) != Refused {
			t.Errorf("%s: got %v, want %s", url, err, c.want)
		}
	}
}

func TestTheErrorAboutAWrongAuthorityNamesItsSetting(t *testing.T) {
	authority, other := testenv.NewAuthority(t), testenv.NewAuthority(t)
	postgres := testenv.StartPostgresWith(t, testenv.PostgresOptions{TLS: authority})
	certificate := authority.Issue("localhost").File
	mariaDB, err := testenv.StartMariaDB("--ssl-cert="+certificate, "--ssl-key="+certificate)
	must(t, err)
	t.Cleanup(mariaDB.Stop)

	for setting, url := range map[string]string{
		"sslrootcert": fmt.Sprintf("jdbc:postgresql://127.0.0.1:%d/postgres?user=postgres", postgres.Port),
		"ssl-ca":      fmt.Sprintf("jdbc:mariadb://127.0.0.1:%d/?user=root", mariaDB.Port),
	} {
		err := connect(t, url+"&"+setting+"="+other.File).Ping()

		if !strings.Contains(fmt.Sprint(err), "authority in the URL's "+setting) || Classify(err) != Refused {
			t.Errorf("%s: got %v", url, err)
		}
	}
}

// The server makes itself a certificate without its name.
func TestTLSOfMySQL(t *testing.T) {
	server := testenv.SharedMySQL(t)
	trusted := "&trustCertificateKeyStoreUrl=file:" + filepath.Join(server.Dir, "data", "ca.pem")

	for properties, want := range map[string]string{
		"":                                       "version TLS",
		"useSSL=false":                           "version .",
		"sslMode=REQUIRED":                       "version TLS",
		"ssl-ca=" + testenv.NewAuthority(t).File: "certificate",
		"verifyServerCertificate=true":           "certificate",
		"sslMode=VERIFY_CA" + trusted:            "version TLS",
		"sslMode=VERIFY_IDENTITY" + trusted:      "certificate",
	} {
		var name, version string
		db := connect(t, fmt.Sprintf("jdbc:mysql://127.0.0.1:%d/?user=root&%s", server.Port, properties))
		err := db.QueryRow("SHOW SESSION STATUS LIKE 'Ssl_version'").Scan(&name, &version)

		if got := fmt.Sprintf("%s %s. %v", name, version, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", properties, got, want)
		}
	}
}

func TestDescribeAndClassify(t *testing.T) {
	mysql := testenv.SharedMySQL(t)
	must(t, mysql.Exec("CREATE DATABASE shop"))

	for _, url := range []string{
		postgresURL(t),
		fmt.Sprintf("jdbc:mysql://127.0.0.1:%d/shop?user=root", mysql.Port),
		"jdbc:sqlite:" + filepath.Join(t.TempDir(), "a b.db"),
	} {
		db := connect(t, url)
		const create = "CREATE TABLE t (a INT NOT NULL, b INT NOT NULL, c DECIMAL(10,2) DEFAULT 1, PRIMARY KEY (b, a))"
		for _, statement := range []string{create, "INSERT INTO t (a, b) VALUES (1, 2)"} {
			_, err := db.Exec(statement)
			must(t, err)
		}

		table, err := db.Describe(t.Context(), db, TableName{Table: "t"})
		must(t, err)
		a, c := table.Column("A"), table.Column("c")
		got := fmt.Sprint(table.Key, a.IsNullable, a.HasDefault, c.Size, c.Scale, c.IsNullable, c.HasDefault)
		if got != "[b a] false false 10 2 true true" {
			t.Errorf("%s: got %s", db, got)
		}
		if missing, err := db.Describe(t.Context(), db, TableName{Table: "other"}); missing != nil || err != nil {
			t.Errorf("%s: got %v, %v for a missing table", db, missing, err)
		}

		for statement, want := range map[string]Class{
			create:                                  Exists,
			"ALTER TABLE t ADD c INT":               Exists,
			"SELECT * FROM other":                   Missing,
			"INSERT INTO t (d) VALUES (1)":          Missing,
			"INSERT INTO t (a, b) VALUES (1, 2)":    Constraint,
			"INSERT INTO t (a, b) VALUES (1, NULL)": BadValue,
			"INSERT INTO t (a) VALUES (1)":          BadValue,
			"SELEC":                                 Refused,
		} {
			if _, err := db.Exec(statement); Classify(err) != want {
				t.Errorf("%s: %s: got class %d for %v, want %d", db, statement, Classify(err), err, want)
			}
		}
	}
}
