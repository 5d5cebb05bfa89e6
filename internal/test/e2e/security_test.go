package e2e

import (
	"encoding/base64"
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// passwordOf returns the password that a user has in these tests. No command may print it.
func passwordOf(user string) string { return plantedSecret + `-"of"\` + user }

// callAs makes a call such as "GET /connectors" as a user.
func callAs(t *testing.T, s *testenv.Penstock, user, line, body string) answer {
	t.Helper()
	method, path, _ := strings.Cut(line, " ")
	return call(t, s, method, path, body, "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user+":"+passwordOf(user))))
}

func expectAs(t *testing.T, s *testenv.Penstock, user, line, body string, status int, text string) {
	t.Helper()
	if got := callAs(t, s, user, line, body); got.code != status || !strings.Contains(got.body, text) {
		t.Errorf("%s as %s: %d %s, want %d with %s", line, user, got.code, got.body, status, text)
	}
}

// shellAt returns a shell without contexts in the folder where a server runs, whose data has its default name there.
func shellAt(t *testing.T, dir string) shell {
	t.Helper()
	bin, err := testenv.Build()
	if err != nil {
		t.Fatal(err)
	}
	for _, user := range []string{"admin", "shop"} {
		write(t, filepath.Join(dir, user+".password"), passwordOf(user)+"\n")
	}
	return shell{t: t, binary: filepath.Join(bin, "penstock"), home: dir}
}

func auditLogIn(t *testing.T, dir string) (lines string) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, "penstock-data", "audit", "*"))
	for _, file := range files {
		lines += readFile(t, file)
	}
	return lines
}

func TestAServerGetsUsersAndATenantWorksThroughASecondWorker(t *testing.T) {
	tier.In(t, tier.Full)
	first := testenv.NewPenstock(t, []string{"file"}, "--data-dir", "penstock-data")
	first.Start(t)
	sh := shellAt(t, first.Dir)
	servers := " --url " + first.REST + " --bootstrap-servers " + first.Broker
	first.Create(t, "bank-in", fileSource(sh.path("admin.password"), "bank.lines"))

	sh.expect(4, "acl add --allow --user shop --topic shop.* --op read", "user create NAME --super")
	sh.withInput(passwordOf("admin")).expect(4, "user create admin --super --url "+first.REST, "On its machine")
	sh.withInput(passwordOf("admin")).expect(0, "user create admin --super", "created")
	sh.expect(0, "acl add --allow --user shop --topic shop.* --op read,write", "allow User:shop write topic:shop.*")
	sh.expect(1, "acl test --user shop --op write --topic orders", "denied - no ACL allows it")
	sh.expect(0, "acl test --user shop --op write --topic shop.orders -o json", `"allowed": true`)

	sh.expect(4, "connector list --url "+first.REST, "needs a login", "--user")
	sh.expect(0, "topic list"+servers, "--user", "SASL_PLAINTEXT")
	sh.expect(4, "topic create shop.lines"+servers, "--user")
	sh.expect(0, "topic list --user admin --password-file admin.password"+servers, "SASL_PLAINTEXT")
	sh.expect(1, "doctor"+servers, "--user")

	// The broker's listener takes logins from now on.
	if err := first.Stop(); err != nil {
		t.Fatal(err)
	}
	first.Args = append(first.Args, "--broker-listen", "SASL_PLAINTEXT://"+first.Broker)
	first.Start(t)
	sh.expect(5, "group list"+servers, "--user")
	sh.expect(0, "topic create shop.lines --user admin --password-file admin.password"+servers)
	sh.expect(4, "topic list --user admin --password-file shop.password"+servers, "logging in")
	expectAs(t, first, "admin", "GET /metrics", "", 200, "penstock_broker_refusals_total{")

	// Earlier versions took the byte order mark of a file for a part of the password.
	write(t, sh.path("marked.password"), "\uFEFFmarked\r\n")
	expectAs(t, first, "admin", "POST /api/v1/access/users", `{"name":"marked","password":"\ufeffmarked"}`, 201, "marked")
	sh.expect(0, "topic list --user marked --password-file marked.password"+servers)
	sh.expect(0, "connector list --user marked --password-file marked.password --url "+first.REST)

	sh.expect(0, "user create shop --new-password-file shop.password")
	sh.withInput("w0rker").expect(0, "user create worker --super")
	sh.expect(0, "acl add --allow --user shop --on-connector shop-* --plugin * --op all")
	second := testenv.NewWorker(t, first.Broker, []string{"file"}, "--config", sh.path("worker.properties"))
	write(t, sh.path("worker.properties"), "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="worker" password="w0rker";`)
	second.Start(t)

	// The first worker leads, so the second one forwards the tenant's call.
	write(t, sh.path("lines"), "one\n")
	source, _ := json.Marshal(fileSource(sh.path("lines"), "shop.lines"))
	expectAs(t, second, "shop", "PUT /connectors/bank-in/config", string(source), 403, "lacks the right")
	expectAs(t, second, "shop", "PUT /connectors/shop-in/config", string(source), 201, "shop-in")
	if log := auditLogIn(t, first.Dir); !strings.Contains(log, `"who":"User:shop","mech":"basic","op":"put-config","res":"connector:shop-in"`) {
		t.Errorf("the leader has not audited the tenant's change:\n%s", log)
	}

	tenant := shellAt(t, t.TempDir())
	tenant.expect(0, "context set shop --user shop --password-file shop.password --url "+second.REST+" --bootstrap-servers "+first.Broker)
	tenant.await("topic consume shop.lines", "one")
	if seen := tenant.expect(0, "connector list -o name") + tenant.expect(0, "topic list -o name"); seen != "shop-in\nshop.lines\n" {
		t.Errorf("the tenant sees %q", seen)
	}
	for _, worker := range []*testenv.Penstock{first, second} {
		if logs := callAs(t, worker, "shop", "GET /api/v1/logs?connector=shop-in", ""); logs.code != 200 || strings.Contains(logs.body, `"warnings"`) {
			t.Errorf("the logs of both workers: %d %s", logs.code, logs.body)
		}
	}
	tenant.expect(4, "user list", "lacks the right")

	checkHiddenConnectorsLookMissing(t, second)
	checkSubjectsHaveTheRightsOfTopics(t, second)

	// The outcome of a made-up dead letter, or of an offset, would tell what another user's topic has.
	sh.expect(0, "acl add --allow --user shop --topic shop.failed --op write")
	sh.expect(0, "topic create bank.pins shop.failed --user admin --password-file admin.password"+servers)
	tenant.withInput("alice=0").expect(0, "topic produce shop.failed --key-separator = --header __connect.errors.topic=bank.pins "+
		"--header __connect.errors.partition=0 --header __connect.errors.offset=0 --header __connect.errors.connector.name=shop-spy")
	expectAs(t, first, "shop", "POST /connectors", `{"name":"shop-spy","initial_state":"STOPPED","config":{"connector.class":"file-sink",`+
		`"file":"`+sh.path("spied")+`","topics.regex":"bank.*","errors.tolerance":"all","errors.deadletterqueue.topic.name":"shop.failed"}}`, 201, "")
	expectAs(t, first, "shop", "POST /api/v1/connectors/shop-spy/dlq/replay?dry_run=true", `{"ids":["0:0"]}`, 403, "bank.pins")
	expectAs(t, first, "shop", "PATCH /connectors/shop-spy/offsets",
		`{"offsets":[{"partition":{"kafka_topic":"bank.pins","kafka_partition":0},"offset":{"kafka_offset":9}}]}`, 400, "there is no topic")

	sh.expect(0, "user disable shop")
	testenv.Eventually(t, 10*time.Second, "the second worker keeps the user out", func() bool {
		return callAs(t, second, "shop", "GET /connectors", "").code == 401
	})
	sh.expect(0, "audit verify", "true")
	if text := auditLogIn(t, first.Dir) + auditLogIn(t, second.Dir) + first.Log() + second.Log(); strings.Contains(text, plantedSecret) {
		t.Errorf("a password was logged:\n%s", text)
	}
}

// checkHiddenConnectorsLookMissing compares what a tenant is told about bank-in with what is said about a connector that does not exist.
func checkHiddenConnectorsLookMissing(t *testing.T, s *testenv.Penstock) {
	for line, body := range map[string]string{
		"GET /connectors/NAME": "", "GET /connectors/NAME/config": "", "GET /connectors/NAME/status": "",
		"GET /connectors/NAME/tasks": "", "GET /connectors/NAME/tasks/0/status": "", "GET /connectors/NAME/tasks-config": "",
		"GET /connectors/NAME/offsets": "", "GET /connectors/NAME/topics": "", "DELETE /connectors/NAME": "",
		"PUT /connectors/NAME/pause": "", "PUT /connectors/NAME/resume": "", "PUT /connectors/NAME/stop": "",
		"POST /connectors/NAME/restart": "", "POST /connectors/NAME/tasks/0/restart": "", "DELETE /connectors/NAME/offsets": "",
		"PATCH /connectors/NAME/config": `{}`, "POST /connectors/NAME/signals": `{"type":"stop-snapshot"}`,
		"GET /api/v1/logs?connector=NAME": "", "DELETE /api/v1/connectors/NAME/warnings": "",
		"GET /api/v1/connectors/NAME/dlq": "", "POST /api/v1/connectors/NAME/dlq/replay": `{"ids":["0:0"]}`,
		"POST /api/v1/connectors/NAME/dlq/discard": `{"ids":["0:0"]}`,
		"GET /api/v1/connectors/NAME/reload":       "", "POST /api/v1/connectors/NAME/reload": `{}`, "DELETE /api/v1/connectors/NAME/reload": "",
	} {
		missing := callAs(t, s, "shop", strings.Replace(line, "NAME", "shop-none", 1), body)
		expectAs(t, s, "shop", strings.Replace(line, "NAME", "bank-in", 1), body, missing.code, strings.ReplaceAll(missing.body, "shop-none", "bank-in"))
	}
}

func checkSubjectsHaveTheRightsOfTopics(t *testing.T, s *testenv.Penstock) {
	expectAs(t, s, "admin", "POST /subjects/bank.lines-value/versions", `{"schema":"\"long\""}`, 200, `"id":1`)
	expectAs(t, s, "shop", "POST /subjects/shop.lines-value/versions", `{"schema":"\"string\""}`, 200, `"id":2`)
	expectAs(t, s, "admin", "POST /subjects/bank.names-key/versions", `{"schema":"\"string\""}`, 200, `"id":2`)

	expectAs(t, s, "shop", "GET /subjects", "", 200, `["shop.lines-value"]`)
	expectAs(t, s, "shop", "GET /schemas/ids/2/subjects", "", 200, `["shop.lines-value"]`)
	expectAs(t, s, "shop", "GET /schemas/ids/1", "", 404, `{"error_code":40403,"message":"Schema 1 not found"}`)
	expectAs(t, s, "shop", "GET /contexts/./subjects/bank.lines-value/versions/1", "", 404, "40401")
	expectAs(t, s, "shop", "POST /subjects/bank.lines-value/versions", `{"schema":"\"long\""}`, 403, "40301")
	expectAs(t, s, "shop", "POST /subjects/shop.more-value/versions",
		`{"schema":"\"long\"","references":[{"name":"n","subject":"bank.lines-value","version":1}]}`, 403, "bank.lines")
	expectAs(t, s, "shop", "PUT /mode/shop.new-value", `{"mode":"IMPORT"}`, 403, "An import chooses ids")
	expectAs(t, s, "shop", "POST /subjects/shop.new-value/versions", `{"schema":"\"long\"","id":2147483647}`, 403, "An import")
	expectAs(t, s, "shop", "DELETE /subjects/shop.lines-value", "", 403, "delete")
	expectAs(t, s, "shop", "PUT /config", `{"compatibility":"NONE"}`, 403, "cluster")
	expectAs(t, s, "shop", "PUT /config/:.:", `{"compatibility":"NONE"}`, 403, "cluster")
}

func TestWorkersForwardOverTLS(t *testing.T) {
	tier.In(t, tier.Full)
	authority, sh := testenv.NewAuthority(t), shellAt(t, t.TempDir())
	write(t, sh.path("https.properties"), "rest.advertised.listener=https\nlisteners.https.ssl.client.auth=required\n"+
		"listeners.https.ssl.keystore.location="+authority.Issue("localhost").File+"\nlisteners.https.ssl.truststore.location="+authority.File+"\n")
	withHTTPS := func(s *testenv.Penstock) (url string) {
		url = "https://127.0.0.1:" + strconv.Itoa(testenv.FreePort())
		s.Args = append(s.Args, "--config", sh.path("https.properties"), "--rest-listen", s.REST+","+url)
		s.Start(t)
		return url
	}
	first := testenv.NewPenstock(t, []string{"file"})
	withHTTPS(first)
	url := withHTTPS(testenv.NewWorker(t, first.Broker, []string{"file"}))
	definition, _ := json.Marshal(map[string]any{"name": "in", "config": fileSource(sh.path("https.properties"), "lines")})
	write(t, sh.path("in.json"), string(definition))

	login := " --url " + url + " --ca-file " + authority.File + " --cert-file " + authority.Issue("robot").File
	sh.expect(0, "connector apply -f in.json --wait 1m"+login)

	sh.expect(7, "connector list --url "+url, "--ca-file")
	metrics := call(t, first, "GET", "/metrics", "").body
	for _, name := range []string{"penstock_tls_expiry_timestamp_seconds", "penstock_tls_reload_failing"} {
		if !strings.Contains(metrics, name+`{listener="rest"}`) {
			t.Errorf("there is no metric %s", name)
		}
	}
}

func TestCommandsLogInWithTokensAndCertificates(t *testing.T) {
	tier.In(t, tier.Full)
	authority, issuer, sh := testenv.NewAuthority(t), testenv.NewIssuer(t), shellAt(t, t.TempDir())
	settings := "super.users=User:ann;User:CN=robot\nbroker.ssl.client.auth=requested\n" +
		"broker.ssl.keystore.location=" + authority.Issue("localhost").File + "\nbroker.ssl.truststore.location=" + authority.File + "\n"
	for key, value := range issuer.Settings("broker.") {
		settings += key + "=" + value + "\n"
	}
	write(t, sh.path("server.properties"), settings)
	write(t, sh.path("token"), issuer.Token("ann", nil))
	s, withCertificates := testenv.NewPenstock(t, nil), "127.0.0.1:"+strconv.Itoa(testenv.FreePort())
	s.Args = []string{"--config", sh.path("server.properties"), "--broker-listen", "SASL_SSL://" + s.Broker + ",SSL://" + withCertificates}
	s.Start(t)

	sh.expect(0, "context set ann --token-file token --ca-file "+authority.File+" --url "+s.REST+" --bootstrap-servers "+s.Broker)
	sh.expect(0, "connector list")
	sh.expect(0, "topic create lines")
	sh.withInput("one\n").expect(0, "topic produce lines")

	certificate := authority.Issue("robot").File
	login := " --bootstrap-servers " + withCertificates + " --ca-file " + authority.File + " --cert-file " + certificate
	sh.expect(0, "topic consume lines"+login, "one")
	sh.expect(0, "topic list --key-file "+certificate+login, "lines")
}

func TestWorkersOnKafkaShareTheirUsers(t *testing.T) {
	tier.In(t, tier.Oracle)
	broker, sh := testenv.StartKafka(t), shellAt(t, t.TempDir())
	open := testenv.NewWorker(t, broker, nil)
	open.Start(t)
	if got := call(t, open, "GET", "/connectors", ""); got.code != 200 {
		t.Fatalf("without users: %d %s", got.code, got.body)
	}

	write(t, sh.path("worker.properties"), "bootstrap.user=admin\nbootstrap.password.file="+sh.path("admin.password"))
	second := testenv.NewWorker(t, broker, nil, "--config", sh.path("worker.properties"))
	second.Start(t)

	testenv.Eventually(t, 30*time.Second, "the first worker has found the users", func() bool {
		return call(t, open, "GET", "/connectors", "").code == 401
	})
	sh.expect(0, "user create shop --new-password-file shop.password --user admin --password-file admin.password --url "+open.REST)
	testenv.Eventually(t, 30*time.Second, "the second worker knows the new user", func() bool {
		return strings.Contains(callAs(t, second, "admin", "GET /api/v1/access/users", "").body, "shop")
	})
}

func TestUsersAndRulesOfABrokerAloneAreManagedThroughItsSocket(t *testing.T) {
	tier.In(t, tier.Full)
	sh := shellAt(t, t.TempDir())
	write(t, sh.path("broker.properties"), "bootstrap.user=admin\nbootstrap.password.file=admin.password\n")
	broker := sh.command("broker --broker-listen 127.0.0.1:0 --config broker.properties")
	if err := broker.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = broker.Wait() }) // the end of the test kills it
	sh.await("user list --data-dir penstock-data", "admin")

	sh.expect(0, "message parked", "LOCATION")
	sh.expect(3, "message find orders --key a", "no topic orders")
	sh.expect(0, "user create ann --no-password --role guests")
	sh.expect(0, "user role ann --add operators --remove guests", "ann false false false operators")
	sh.withInput(passwordOf("ann")).expect(0, "user passwd ann")
	sh.expect(2, "user passwd ann", "empty")
	sh.expect(4, "user delete admin --yes", "last enabled super user")
	sh.expect(2, "acl add --allow --role operators --topic a*b* --op read", "only be at the end")
	sh.expect(0, "acl add --allow --role operators --topic * --op read --from 10.0.0.0/8")
	sh.expect(0, "acl test --user ann --topic orders --op read --from 10.1.2.3", "allowed")
	sh.expect(0, "user show ann", "Role:operators read topic:*")
	sh.expect(0, "acl list --match topic:orders", "10.0.0.0/8")
	sh.expect(1, "access lint", "includes the dead letters")

	export := sh.expect(0, "access export")
	sh.expect(0, "acl remove --role operators --yes")
	sh.expect(0, "user delete ann --yes")
	sh.expect(1, "acl test --role operators --topic orders --op read --from 10.1.2.3", "denied")
	sh.withInput(export).expect(0, "access import -")
	sh.expect(0, "acl test --user ann --topic orders --op read --from 10.1.2.3", "allowed")
	if strings.Contains(export, "key") || strings.Contains(export, "salt") {
		t.Errorf("the export has credentials: %s", export)
	}

	files, _ := filepath.Glob(sh.path("penstock-data/audit/*"))
	for _, file := range files {
		if err := os.WriteFile(file, []byte(strings.Replace(readFile(t, file), "guests", "admins", 1)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	sh.expect(1, "audit verify penstock-data/audit", "false")
}
