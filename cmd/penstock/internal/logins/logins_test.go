package logins

import (
	"os"
	"strings"
	"testing"
)

func useHome(t *testing.T, files map[string]string) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "PG") || strings.HasPrefix(name, "MYSQL") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("PGSYSCONFDIR", t.TempDir())
	for name, text := range files {
		os.WriteFile(inHome(name), []byte(text), 0o600)
	}
}

func TestLoginsAreFoundAsByTheClients(t *testing.T) {
	useHome(t, map[string]string{
		".pgpass":          "db:5432:*:app:a\\:b\n",
		".pg_service.conf": "[prod]\nhost=far\ndbname=shop\nuser=svc\npassword=of service\n",
		".my.cnf":          "[client]\nuser = me # who\npassword = \"x#y;\\\\z\"\n[mysqld]\nuser=mysql\n",
	})
	for name, value := range map[string]string{"PGHOST": "other", "PGPORT": "6", "PGUSER": "u", "PGPASSWORD": "pg", "MYSQL_PWD": "my"} {
		t.Setenv(name, value)
	}

	for given, want := range map[string][3]string{ // the URL, and its password with and without the variable
		"postgres://app@db/shop":   {"postgres://app@db/shop", "pg", "a:b"},
		"postgres:///shop":         {"postgres://u@other:6/shop", "pg", ""},
		"postgres://?service=prod": {"postgres://svc@far:6/shop", "of service", "of service"},
		"mysql://db/shop":          {"mysql://me@db/shop", `x#y;\z`, `x#y;\z`},
		"mysql://you@db/shop":      {"mysql://you@db/shop", "my", ""},
	} {
		var f Finder
		url, err := f.Complete(given)
		if err != nil {
			t.Fatal(err)
		}
		with, _ := f.Password(Parse(url), true)
		without, _ := f.Password(Parse(url), false)

		if got := [3]string{url, with, without}; got != want || WithoutReference(Parse(url).WithReference()) != url {
			t.Errorf("%s gives %q, want %q", given, got, want)
		}
	}
}

func TestAPasswordFileThatOthersCanReadIsIgnored(t *testing.T) {
	useHome(t, map[string]string{".pgpass": "*:*:*:*:secret"})
	os.Chmod(inHome(".pgpass"), 0o644)

	var f Finder
	if password, _ := f.Password(Parse("postgres://a@db/shop"), true); password != "" || len(f.Warnings) != 1 {
		t.Errorf("got %q with the warnings %q", password, f.Warnings)
	}
}

func TestTheOptionFileCanAskToVerifyTheServer(t *testing.T) {
	const url, verified = "mysql://a@db/shop", "?ssl-ca=ca.pem&ssl-verify-server-cert=true"
	for options, want := range map[string]string{
		"ssl-verify-server-cert":                              url + verified,
		"loose_ssl_verify_server_cert = ON # why":             url + verified,
		"ssl-verify-server-cert=0":                            url,
		"ssl-verify-server-cert\nskip-ssl-verify-server-cert": url,
		"ssl-verify-server-cert\nhost=other":                  url,
	} {
		useHome(t, map[string]string{".my.cnf": "[client]\nssl-ca=ca.pem\n" + options})

		if got, err := new(Finder).Complete(url); got != want || err != nil {
			t.Errorf("%q gives %s (%v), want %s", options, got, err, want)
		}
	}
}

func TestARootCertificateThatOnlyPsqlWouldUseIsReported(t *testing.T) {
	useHome(t, map[string]string{"ca.pem": ""})
	t.Setenv("PGSSLROOTCERT", inHome("ca.pem"))

	for url, want := range map[string]int{"postgres://a@db/shop?sslmode=require": 1, "postgres:///shop?sslmode=require": 0} {
		var f Finder
		if _, err := f.Complete(url); err != nil || len(f.Warnings) != want {
			t.Errorf("%s gives %v and the warnings %q", url, err, f.Warnings)
		}
	}
}
