package e2e

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// documentedACL is a row of the table in docs/operation/kafka-acls.md.
type documentedACL struct {
	purpose, resource string
	names, operations []string
}

var aclRow = regexp.MustCompile(`(?m)^\| (.+) \| (Topic|Group|TransactionalId|Cluster) \| (.+) \| (.+) \|$`)

func readDocumentedACLs(t *testing.T) (acls []documentedACL) {
	page := readFile(t, filepath.Join(testenv.Root(), "docs/operation/kafka-acls.md"))
	for _, row := range aclRow.FindAllStringSubmatch(page, -1) {
		acls = append(acls, documentedACL{
			purpose:    row[1],
			resource:   row[2],
			names:      strings.Split(strings.ReplaceAll(row[3], "`", ""), ", "),
			operations: strings.Split(row[4], ", "),
		})
	}
	return acls
}

// strictKafka is Apache Kafka with its authorizer. The user worker has no ACLs but those that the test grants.
type strictKafka struct {
	addr       string
	admin      *kgo.Client
	documented []documentedACL
	granted    map[string]bool // by purpose
}

const plainLogin = "org.apache.kafka.common.security.plain.PlainLoginModule required "

func startStrictKafka(t *testing.T) *strictKafka {
	k := &strictKafka{documented: readDocumentedACLs(t), granted: map[string]bool{}}
	k.addr = testenv.StartKafka(t,
		"offsets.topic.num.partitions=1",
		"transaction.state.log.num.partitions=1",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:admin;User:ANONYMOUS",
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"inter.broker.listener.name=PLAINTEXT",
		"sasl.enabled.mechanisms=PLAIN",
		"sasl.mechanism.inter.broker.protocol=PLAIN",
		"listener.name.plaintext.plain.sasl.jaas.config="+plainLogin+
			`username="admin" password="admin-secret" user_admin="admin-secret" user_worker="worker-secret";`,
	)
	k.admin = k.client(t)
	testenv.Eventually(t, time.Minute, "Kafka answers", func() bool { return k.admin.Ping(t.Context()) == nil })
	return k
}

// client returns a client of the administrator.
func (k *strictKafka) client(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	login := kgo.SASL(plain.Auth{User: "admin", Pass: "admin-secret"}.AsMechanism())
	return client(t, &testenv.Penstock{Broker: k.addr}, append(opts, login)...)
}

// createTopics creates topics with one partition, and waits until the broker knows them.
func (k *strictKafka) createTopics(t *testing.T, cleanupPolicy string, topics ...string) {
	t.Helper()
	admin := kadm.NewClient(k.admin)
	created := must(admin.CreateTopics(t.Context(), 1, 1, map[string]*string{"cleanup.policy": &cleanupPolicy}, topics...))
	if err := created.Error(); err != nil {
		t.Fatal(err)
	}

	testenv.Eventually(t, time.Minute, "the broker knows the new topics", func() bool {
		listed, err := admin.ListTopics(kadm.WithAuthorizedOps(t.Context()), topics...)
		return err == nil && listed.Error() == nil
	})
}

var placeholder = regexp.MustCompile(`\{[^}]+\}`)

// grant gives the worker the documented ACLs for a purpose. The settings fill in their names.
func (k *strictKafka) grant(t *testing.T, purpose string, settings config) {
	t.Helper()
	for _, acl := range k.documented {
		if acl.purpose != purpose {
			continue
		}

		k.granted[purpose] = true
		for _, name := range acl.names {
			name = placeholder.ReplaceAllStringFunc(name, func(key string) string { return settings[strings.Trim(key, "{}")] })
			for _, operation := range acl.operations {
				k.allow(t, acl.resource, name, operation)
			}
		}
	}
	if !k.granted[purpose] {
		t.Fatalf("no ACLs are documented for %s", purpose)
	}
}

// allow creates one ACL, and waits until the broker has it.
func (k *strictKafka) allow(t *testing.T, resource, name, operation string) {
	t.Helper()
	acl := kmsg.CreateACLsRequestCreation{
		ResourceType:        must(kmsg.ParseACLResourceType(resource)),
		ResourceName:        strings.TrimSuffix(name, "*"),
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal:           "User:worker",
		Host:                "*",
		Operation:           must(kmsg.ParseACLOperation(operation)),
		PermissionType:      kmsg.ACLPermissionTypeAllow,
	}
	if acl.ResourceName != name {
		acl.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
	}

	create := kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{acl}}
	if result := must(create.RequestWith(t.Context(), k.admin)).Results[0]; result.ErrorCode != 0 {
		t.Fatalf("allowing %s on %s %q: error %d", operation, resource, name, result.ErrorCode)
	}

	describe := kmsg.DescribeACLsRequest{
		ResourceType:        acl.ResourceType,
		ResourceName:        &acl.ResourceName,
		ResourcePatternType: acl.ResourcePatternType,
		Operation:           acl.Operation,
		PermissionType:      acl.PermissionType,
	}
	testenv.Eventually(t, time.Minute, "the broker has the ACL", func() bool {
		return len(must(describe.RequestWith(t.Context(), k.admin)).Resources) > 0
	})
}

// awaitRecords waits until a topic has some committed records.
func (k *strictKafka) awaitRecords(t *testing.T, topic string, count int) {
	t.Helper()
	reader := &tap{cl: k.client(t, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))}
	reader.count(t, time.Minute, count)
}

// strictWorker has the settings of the worker that the documented ACLs name.
var strictWorker = config{
	"group.id":             "team",
	"config.storage.topic": "team.configs",
	"offset.storage.topic": "team.offsets",
	"status.storage.topic": "team.status",
	"schema.storage.topic": "team.schemas",
	"access.storage.topic": "team.access",
}

func (k *strictKafka) newWorker(t *testing.T) *testenv.Penstock {
	lines := []string{
		"offset.flush.interval.ms=200",
		"security.protocol=SASL_PLAINTEXT",
		"sasl.mechanism=PLAIN",
		"sasl.jaas.config=" + plainLogin + `username="worker" password="worker-secret";`,
	}
	for key, value := range strictWorker {
		lines = append(lines, key+"="+value)
	}

	w := testenv.NewWorker(t, k.addr, []string{"file", "jdbc", "mysql"})
	file := filepath.Join(w.Dir, "worker.properties")
	write(t, file, strings.Join(lines, "\n"))
	w.Args = append(w.Args, "--config", file)
	return w
}

// grantToSource grants what a source needs to write to a topic.
func (k *strictKafka) grantToSource(t *testing.T, name, topic string) {
	t.Helper()
	k.grant(t, "a source", config{"group.id": strictWorker["group.id"], "name": name, "each topic that it writes": topic})
}

// TestWorkerRunsWithTheDocumentedACLs grants each row of the documented table only when the step that needs it begins.
func TestWorkerRunsWithTheDocumentedACLs(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	k := startStrictKafka(t)
	w := k.newWorker(t)
	k.grant(t, "every worker", strictWorker)
	k.createTopics(t, "compact", "team.offsets", "team.status")

	err := w.TryStart()
	if want := "kafka-topics --create --topic team.configs --partitions 1 --config cleanup.policy=compact"; err == nil ||
		!strings.Contains(w.Log(), want) {
		t.Fatalf("without its config topic the worker starts with %v, want %q", err, want)
	}
	k.createTopics(t, "compact", "team.configs")
	w.Start(t)

	t.Run("sources", func(t *testing.T) { runSourcesOnStrictKafka(t, k, w) })
	t.Run("sink", func(t *testing.T) { runSinkOnStrictKafka(t, k, w) })
	t.Run("MySQL", func(t *testing.T) { runMySQLOnStrictKafka(t, k, w) })
	t.Run("pipeline", func(t *testing.T) { runPipelineOnStrictKafka(t, k, w) })
	t.Run("users", func(t *testing.T) { createUserOnStrictKafka(t, k, w) })

	for _, acl := range k.documented {
		if !k.granted[acl.purpose] {
			t.Errorf("the ACLs for %s are not tested", acl.purpose)
		}
	}
}

func runSourcesOnStrictKafka(t *testing.T, k *strictKafka, w *testenv.Penstock) {
	in := filepath.Join(w.Dir, "in")
	write(t, in, "a\n")
	k.createTopics(t, "delete", "lines")
	k.createTopics(t, "compact", "lines.offsets", "team.schemas")
	cfg := fileSource(in, "lines")
	maps.Copy(cfg, config{
		"offsets.storage.topic":                     "lines.offsets",
		"topic.creation.default.partitions":         "3",
		"topic.creation.default.replication.factor": "1",
		"value.converter":                           "io.confluent.connect.avro.AvroConverter",
	})
	k.grantToSource(t, "lines", "lines")
	k.grant(t, "a source's own offsets", cfg)
	k.grant(t, "the built-in schema registry", strictWorker)

	w.Create(t, "lines", cfg)
	awaitAnswer(t, w, "/connectors/lines/offsets", `"position":2`)
	expect(t, w, "DELETE /connectors/lines/offsets?stop=true", 200)
	k.awaitRecords(t, "lines", 2)
	expect(t, w, "GET /subjects", 200, "lines-value")
	expect(t, w, "GET /api/v1/topics/lines", 200)

	k.grantToSource(t, "missing", "missing")
	post(t, w, "missing", fileSource(in, "missing"))
	awaitAnswer(t, w, "/connectors/missing/status", "topic missing does not exist, and the client's user may not create it")
	k.allow(t, "Topic", "missing", "Create")
	k.awaitRecords(t, "missing", 1)
}

func runSinkOnStrictKafka(t *testing.T, k *strictKafka, w *testenv.Penstock) {
	k.createTopics(t, "delete", "numbers", "failed")
	if err := k.admin.ProduceSync(t.Context(), value("numbers", "1"), value("numbers", "two"), value("numbers", "3")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	out := filepath.Join(w.Dir, "out")
	cfg := fileSink(out, "numbers")
	maps.Copy(cfg, config{
		"name":                              "out",
		"value.converter":                   jsonConverter,
		"value.converter.schemas.enable":    "false",
		"errors.tolerance":                  "all",
		"errors.deadletterqueue.topic.name": "failed",
		"errors.deadletterqueue.context.headers.enable": "true",
	})
	k.grant(t, "a sink", cfg)
	k.grant(t, "a dead letter queue", cfg)

	w.Create(t, "out", cfg)
	awaitContent(t, out, "1 3")
	awaitAnswer(t, w, "/connectors/out/offsets", `"kafka_offset":3`)
	dlq(t, w, "list out", "numbers:0:1 VALUE_CONVERTER false")

	k.grant(t, "deleting a sink's offsets", cfg)
	expect(t, w, "DELETE /connectors/out/offsets?stop=true", 200)
	awaitContent(t, out, "1 3 1 3")

	k.grant(t, "replaying a sink's dead letters", cfg)
	dlq(t, w, "replay out 0:0 --yes", "0:0 replayed numbers")
	expect(t, w, "DELETE /connectors/out", 204)
}

func runMySQLOnStrictKafka(t *testing.T, k *strictKafka, w *testenv.Penstock) {
	db := testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE OR REPLACE DATABASE strict; CREATE TABLE strict.t (id INT PRIMARY KEY); INSERT INTO strict.t VALUES (1)")
	db.Exec(t, "CREATE TABLE strict.c (id INT PRIMARY KEY, t INT REFERENCES strict.t (id) ON DELETE CASCADE); INSERT INTO strict.c VALUES (1, 1)")
	k.createTopics(t, "delete", "db.strict.t", "db.strict.c", "db.history", "db.signals")
	k.createTopics(t, "compact", "db-child-keys")
	cfg := mysqlSource(db, "db", "strict", config{
		"schema.history.internal.kafka.topic": "db.history",
		"signal.kafka.topic":                  "db.signals",
		"include.schema.changes":              "false",
	})
	k.grantToSource(t, "db", "db.strict.t")
	k.grantToSource(t, "db", "db.strict.c")
	k.grant(t, "the [keys of MySQL's child rows](../sources/cascades.md#the-store-of-keys)", cfg)
	k.grant(t, "a MySQL schema history", cfg)
	k.grant(t, "signals", cfg)

	w.Create(t, "db", cfg)
	awaitAnswer(t, w, "/connectors/db/status", "streaming")
	newShell(t, w.REST, w.Broker).expect(0, "connector snapshot db strict.t --wait 0")
	k.awaitRecords(t, "db.strict.t", 2)

	expect(t, w, "POST /connectors/db/tasks/0/restart", 204) // it reads its history then
	db.Exec(t, "INSERT INTO strict.t VALUES (2)")
	k.awaitRecords(t, "db.strict.t", 3)
	db.Exec(t, "DELETE FROM strict.t WHERE id = 1")
	k.awaitRecords(t, "db.strict.c", 3) // the row, its delete and its tombstone
	expect(t, w, "DELETE /connectors/db", 204)
}

func runPipelineOnStrictKafka(t *testing.T, k *strictKafka, w *testenv.Penstock) {
	db, copies := testenv.SharedMariaDB(t), &shopToCopy{t: t, folder: t.TempDir()}
	db.Exec(t, "CREATE OR REPLACE DATABASE piped; CREATE TABLE piped.t (id INT PRIMARY KEY); INSERT INTO piped.t VALUES (1)")
	file := api.Pipeline{
		Name:    "shop",
		Source:  api.PipelineSource{URL: fmt.Sprintf("mysql://root@127.0.0.1:%d/piped", db.Port)},
		Targets: map[string]api.PipelineTarget{"a": {URL: copies.target("a")}},
		Topics:  "debezium",
	}
	names := config{"group.id": strictWorker["group.id"], "pipeline": file.Name}
	k.grant(t, "a pipeline", names)

	if _, err := w.Client().ApplyPipeline(t.Context(), file); err != nil {
		t.Fatal(err)
	}
	copies.await("a", "SELECT count(*) FROM t", "1")

	// A restarted source reads its own topics. The new column and the new target each need a load.
	expect(t, w, "POST /connectors/shop.source/tasks/0/restart", 204)
	db.Exec(t, "ALTER TABLE piped.t ADD n INT DEFAULT 5; INSERT INTO piped.t VALUES (2, 7)")
	file.Targets["b"] = api.PipelineTarget{URL: copies.target("b")}
	if _, err := w.Client().ApplyPipeline(t.Context(), file); err != nil {
		t.Fatal(err)
	}
	copies.await("a", "SELECT sum(n) FROM t", "12")
	copies.await("b", "SELECT sum(n) FROM t", "12")

	k.grant(t, "deleting a pipeline", names)
	if result, err := w.Client().DeletePipeline(t.Context(), file.Name, api.PipelineRequest{}); err != nil || len(result.Warnings) > 0 {
		t.Fatalf("deleting the pipeline: %v, with the warnings %q", err, result.Warnings)
	}
	testenv.Eventually(t, time.Minute, "its topics and groups are gone", func() bool {
		admin := kadm.NewClient(k.admin)
		left := slices.Concat(must(admin.ListTopics(t.Context())).Names(), must(admin.ListGroups(t.Context())).Groups())
		return !slices.ContainsFunc(left, func(name string) bool { return strings.Contains(name, "shop.") })
	})
}

func createUserOnStrictKafka(t *testing.T, k *strictKafka, w *testenv.Penstock) {
	k.createTopics(t, "compact", "team.access")
	k.grant(t, "users of the REST API", strictWorker)
	if err := w.Stop(); err != nil {
		t.Fatal(err)
	}
	password := filepath.Join(w.Dir, "password")
	write(t, password, "a-long-secret")
	w.Env = append(w.Env, "PENSTOCK_BOOTSTRAP_USER=ann", "PENSTOCK_BOOTSTRAP_PASSWORD_FILE="+password)

	w.Start(t)

	expect(t, w, "GET /connectors", 401)
	const annsLogin = "Basic YW5uOmEtbG9uZy1zZWNyZXQ="
	if got := call(t, w, "GET", "/connectors", "", "Authorization", annsLogin); got.code != 200 {
		t.Errorf("the first user gets %d %s", got.code, got.body)
	}
}
