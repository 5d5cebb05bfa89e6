package postgres_test

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/postgres"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// findings returns the errors and the warnings of a connector's validation.
func findings(t *testing.T, c *pgtest.Connector) (errs, warnings []string) {
	t.Helper()
	all, err := c.Validate()
	must(t, err)

	for _, finding := range all {
		errs, warnings = append(errs, finding.Errors...), append(warnings, finding.Warnings...)
	}
	return errs, warnings
}

func wantFinding(t *testing.T, texts []string, words string) {
	t.Helper()
	if !slices.ContainsFunc(texts, func(text string) bool { return cdctest.ContainsWords(text, words) }) {
		t.Errorf("no finding has the words %q: %q", words, texts)
	}
}

// Each user lacks exactly one right. The statement in the error must give it.
//
//tier:long It runs a hand-written connector with real servers.
func TestValidateNamesEachMissingRight(t *testing.T) {
	const byOwner = "CREATE PUBLICATION dbz_publication FOR TABLE s.t; ALTER TABLE s.t OWNER TO postgres; "

	for name, test := range map[string]struct{ lack, remedy string }{
		"login":       {"ALTER ROLE $u NOLOGIN", `ALTER ROLE "$u" LOGIN`},
		"connect":     {"REVOKE CONNECT ON DATABASE $d FROM PUBLIC", `GRANT CONNECT ON DATABASE "$d" TO "$u"`},
		"replication": {"ALTER ROLE $u NOREPLICATION", `ALTER ROLE "$u" REPLICATION`},
		"create":      {"REVOKE CREATE ON DATABASE $d FROM $u", `GRANT CREATE ON DATABASE "$d" TO "$u"`},
		"usage":       {"REVOKE USAGE ON SCHEMA s FROM $u", `GRANT USAGE ON SCHEMA "s" TO "$u"`},
		"select":      {byOwner, `GRANT SELECT ON "s"."t" TO "$u"`},
		"policies":    {byOwner + "GRANT SELECT ON s.t TO $u; ALTER TABLE s.t ENABLE ROW LEVEL SECURITY", `ALTER ROLE "$u" BYPASSRLS`},
		"table":       {"CREATE ROLE $u_owner; ALTER TABLE s.t OWNER TO $u_owner; GRANT SELECT ON s.t TO $u", `GRANT $u_owner TO "$u"`},
		"publication": {"CREATE PUBLICATION dbz_publication", `ALTER PUBLICATION "dbz_publication" OWNER TO "$u"`},
	} {
		t.Run(name, func(t *testing.T) {
			c := connectorFor(t, settings{"publication.autocreate.mode": "filtered"})
			user := "user_" + c.Database.Name
			fill := strings.NewReplacer("$u", user, "$d", c.Database.Name).Replace
			c.Database.Exec(fill(`CREATE ROLE $u LOGIN REPLICATION PASSWORD 'secret'; GRANT CREATE ON DATABASE $d TO $u;
				CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO $u;
				CREATE TABLE s.t (id int PRIMARY KEY); INSERT INTO s.t VALUES (1); ALTER TABLE s.t OWNER TO $u`), fill(test.lack))
			c.Config["database.user"] = user

			errs, _ := findings(t, c)

			if len(errs) != 1 || !strings.Contains(errs[0], fill(test.remedy)) {
				t.Fatalf("got %q, want one error with %s", errs, fill(test.remedy))
			}
			c.Database.Exec(fill(test.remedy))
			if errs, _ := findings(t, c); len(errs) > 0 {
				t.Fatalf("after the remedy: %q", errs)
			}
			c.Start()
			c.WantEvents("r s.t id=1")
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestValidateRefuses(t *testing.T) {
	for words, config := range map[string]settings{
		"password authentication failed database.user":            {"database.password": "wrong"},
		"does not exist database.dbname":                          {"database.dbname": "nowhere"},
		"refused TLS ssl=on":                                      {"database.sslmode": "require"},
		"must be one of disable, allow":                           {"database.sslmode": "always"},
		`disabled CREATE PUBLICATION FOR TABLE ONLY "public"."t"`: {"publication.autocreate.mode": "disabled"},
		"public.log REPLICA IDENTITY FULL allow.breaking":         {"publication.autocreate.mode": "all_tables"},
		"lower-case letters":                                      {"slot.name": "My-Slot"},
		"binary=true supports origin":                             {"slot.stream.params": "binary=true"},
		"schema.table:FULL":                                       {"replica.identity.autoset.values": "public.t:ALL"},
		"host:port":                                               {"database.hostname": "/var/run/postgresql"},
		"Java classes":                                            {"database.sslfactory": "com.example.Factory"},
	} {
		t.Run(words, func(t *testing.T) {
			c := connectorFor(t, config, keyedTable, "CREATE TABLE log (n int)")

			errs, _ := findings(t, c)

			wantFinding(t, errs, words)
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestValidateWarnsOfTables(t *testing.T) {
	c := connectorFor(t, settings{
		"table.include.list":     `public\..*,orders`,
		"signal.data.collection": "public.signals",
		"message.key.columns":    "public.rekeyed:n",
		"heartbeat.action.query": "SELECT 1",
	},
		"CREATE TABLE keyless (n int)",
		"CREATE TABLE indexed (id int PRIMARY KEY, n int NOT NULL UNIQUE); ALTER TABLE indexed REPLICA IDENTITY USING INDEX indexed_n_key",
		"CREATE TABLE nothing (id int PRIMARY KEY); ALTER TABLE nothing REPLICA IDENTITY NOTHING",
		"CREATE TABLE rekeyed (id int PRIMARY KEY, n int)",
		"CREATE TABLE large (id int PRIMARY KEY, body text); ALTER TABLE large ALTER body SET STORAGE EXTERNAL",
		"INSERT INTO large VALUES (1, repeat('x', 9000))", "VACUUM large",
		"CREATE TABLE odd (id int PRIMARY KEY, shape box, twice int GENERATED ALWAYS AS (2 * id) STORED)",
		`CREATE TABLE "Odd" (id int PRIMARY KEY); CREATE TABLE "a.b" (id int PRIMARY KEY)`,
		"CREATE UNLOGGED TABLE cache (id int PRIMARY KEY); CREATE VIEW shown AS SELECT 1",
		"CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (PRIMARY KEY (id)) INHERITS (parent)",
		"CREATE SCHEMA other; CREATE TABLE root (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE other.leaf PARTITION OF root DEFAULT",
	)

	errs, warnings := findings(t, c)

	if len(errs) > 0 {
		t.Errorf("got the errors %q", errs)
	}
	for _, words := range []string{
		`will fail public.keyless table.insert.only.list ALTER TABLE "public"."keyless" REPLICA IDENTITY FULL`,
		"public.nothing lack of a replica identity",
		"public.indexed key (n) REPLICA IDENTITY DEFAULT",
		"deletes of public.rekeyed no key",
		"public.large placeholder toast.mode=fetch",
		"public.odd.shape box include.unknown.datatypes",
		"public.Odd public.odd differ only in case",
		`"a.b" dot`,
		"public.cache unlogged SET LOGGED",
		"public.shown views",
		"inherit from public.parent",
		"public.root partitions publish.via.partition.root=true",
		"orders matches no schema.table",
		`CREATE TABLE "public"."signals"`,
		"heartbeat.action.query has no effect",
		"max_slot_wal_keep_size disk",
	} {
		wantFinding(t, warnings, words)
	}
	if c.Database.Server.Version < 18 {
		wantFinding(t, warnings, "public.odd.twice generated")
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestValidateWarnsOfThePublication(t *testing.T) {
	c := connectorFor(t, settings{"publish.via.partition.root": "true"},
		"CREATE TABLE a (id int PRIMARY KEY, n int); CREATE TABLE b (id int PRIMARY KEY, n int); CREATE TABLE left_out (id int PRIMARY KEY)",
		"CREATE TABLE log (n int)",
		"CREATE PUBLICATION dbz_publication FOR TABLE a (n), b WHERE (id > 5), log WITH (publish = 'insert, update')")

	_, warnings := findings(t, c)

	for _, words := range []string{
		`public.left_out ALTER PUBLICATION "dbz_publication" ADD TABLE`,
		"refuses UPDATE public.log",
		"leaves out SET (publish",
		"no effect publish_via_partition_root = true",
		"public.a do not cover its replica identity",
		"only some rows public.b",
	} {
		wantFinding(t, warnings, words)
	}
}

func TestValidateChecksTheServer(t *testing.T) {
	c := connectorOnOwnServer(t, testenv.PostgresOptions{Settings: []string{
		"max_replication_slots=2", "max_slot_wal_keep_size=64MB", "wal_sender_timeout=1s", "synchronous_standby_names=*",
		"synchronous_commit=local",
	}}, nil, keyedTable, "SELECT pg_create_physical_replication_slot('first')")
	server := c.Database.Server

	_, warnings := findings(t, c)
	for _, words := range []string{"second slot 1 of 2", "max_slot_wal_keep_size=64MB", "wal_sender_timeout=1000ms", "synchronous_standby_names=*"} {
		wantFinding(t, warnings, words)
	}

	c.Config["slot.name"] = "first"
	errs, _ := findings(t, c)
	wantFinding(t, errs, "physical slot")

	c.Config["slot.name"] = "third"
	c.Database.Exec("SELECT pg_create_physical_replication_slot('second')")
	server.Stop()
	must(t, server.StartWith("wal_level=replica", "max_wal_senders=0"))
	errs, _ = findings(t, c)
	for _, words := range []string{"no room 2 of 2 max_replication_slots", "wal_level=replica ALTER SYSTEM", "ALTER SYSTEM SET max_wal_senders"} {
		wantFinding(t, errs, words)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestTLS(t *testing.T) {
	tier.In(t, tier.Full)
	testenv.SkipBehindPgBouncer(t, "the connector does not meet the server's certificate")
	t.Parallel()
	authority, stranger := testenv.NewAuthority(t), testenv.NewAuthority(t)
	db := pgtest.NewDatabase(t, testenv.StartPostgresWith(t, testenv.PostgresOptions{
		TLS: authority,
		HBA: []string{"hostssl all by_certificate all cert", "hostnossl all by_certificate all reject", "host all in_clear all password"},
	}))
	db.Exec(keyedTable, "INSERT INTO t VALUES (1)", "CREATE ROLE by_certificate LOGIN SUPERUSER",
		"CREATE ROLE in_clear LOGIN SUPERUSER PASSWORD 'p'")

	client := authority.Issue("by_certificate")
	der, err := x509.MarshalPKCS8PrivateKey(client.PrivateKey)
	must(t, err)
	derFile := filepath.Join(t.TempDir(), "key.pk8")
	must(t, os.WriteFile(derFile, der, 0o600))
	withKey := func(key string) string {
		return fmt.Sprintf("sslmode=require user=by_certificate sslcert=%s sslkey=%s", client.File, key)
	}

	for keys, want := range map[string]string{
		"sslmode=verify-full sslrootcert=" + authority.File: "",
		"sslmode=require channelBinding=require":            "",
		withKey(client.File):                                "",
		withKey(derFile):                                    "",

		"user=in_clear password=p":                                                "",
		"user=in_clear password=p hostname=0.0.0.0":                               "clear text only to a verified server database.sslrootcert",
		"user=in_clear password=p hostname=0.0.0.0 sslmode=require":               "",
		"user=in_clear password=p hostname=0.0.0.0 sslrootcert=" + authority.File: "",
		"sslmode=require sslrootcert=" + stranger.File:                            "unknown authority",
		"sslrootcert=" + stranger.File:                                            "unknown authority",

		"sslmode=verify-ca hostname=0.0.0.0 sslrootcert=" + authority.File:       "",
		"sslmode=verify-full sslfactory=org.postgresql.ssl.NonValidatingFactory": "",
		"sslmode=verify-full hostname=0.0.0.0 sslrootcert=" + authority.File:     "certificate 0.0.0.0",
		"sslmode=verify-ca sslrootcert=" + stranger.File:                         "unknown authority database.sslrootcert",
		"sslmode=verify-full sslrootcert=" + stranger.File:                       "unknown authority",
		"sslmode=verify-full sslrootcert=system":                                 "unknown authority",
		"sslmode=disable channelBinding=require":                                 "channel binding",
		"sslmode=disable user=by_certificate":                                    "pg_hba.conf",
		"sslmode=require user=by_certificate":                                    "client certificate",
		"sslmode=require password=not-the-password":                              "password authentication failed",
	} {
		config := settings{}
		for pair := range strings.FieldsSeq(keys) {
			key, value, _ := strings.Cut(pair, "=")
			config["database."+key] = value
		}
		c := pgtest.NewConnector(t, postgres.Source, db, config)

		c.Start()
		err := c.CatchUp()
		c.Stop()

		if (err == nil) != (want == "") || err != nil && !cdctest.ContainsWords(err.Error(), want) {
			t.Errorf("with %s: got %v, want %q", keys, err, want)
		}
		if strings.Contains(fmt.Sprint(err, c.LogLines()), "not-the-password") {
			t.Errorf("with %s the password is shown", keys)
		}
	}
}
