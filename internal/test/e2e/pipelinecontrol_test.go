package e2e

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// shopToCopy is a database in PostgreSQL with two tables, whose user has plantedSecret as its password.
type shopToCopy struct {
	t         *testing.T
	db        *sql.DB
	name, url string
	folder    string // for the targets
}

func newShopToCopy(t *testing.T) *shopToCopy {
	server, name := testenv.SharedPostgres(t), "d"+strings.ToLower(rand.Text()[:8])
	open := func(database string) *sql.DB {
		db, err := sql.Open("pgx", server.URL(database))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { db.Close() })
		return db
	}

	s := &shopToCopy{t: t, db: open("postgres"), name: name, folder: t.TempDir()}
	s.url = fmt.Sprintf("postgres://%s:%s@%s/%[1]s", name, plantedSecret, server.Addr())
	s.exec(fmt.Sprintf("CREATE ROLE %s LOGIN SUPERUSER PASSWORD '%s'", name, plantedSecret))
	s.exec("CREATE DATABASE " + name)
	s.db = open(name)
	s.exec(`CREATE TABLE orders (id int PRIMARY KEY, note text); INSERT INTO orders VALUES (1, 'one'), (2, 'two');
		CREATE TABLE users (id int PRIMARY KEY, email text); INSERT INTO users VALUES (1, 'ada@example.com')`)
	return s
}

func (s *shopToCopy) exec(statements string) {
	s.t.Helper()
	if _, err := s.db.Exec(statements); err != nil {
		s.t.Fatal(err)
	}
}

func (s *shopToCopy) slots() (count int) {
	s.t.Helper()
	if err := s.db.QueryRow("SELECT count(*) FROM pg_replication_slots WHERE database = $1", s.name).Scan(&count); err != nil {
		s.t.Fatal(err)
	}
	return count
}

func (s *shopToCopy) target(name string) string { return "sqlite://" + filepath.Join(s.folder, name) }

// inTarget runs a statement in a target, and returns its one value or its error.
func (s *shopToCopy) inTarget(name, query string) (value string) {
	db, err := sql.Open("sqlite", filepath.Join(s.folder, name)+"?_pragma=busy_timeout(10000)")
	if err == nil {
		defer db.Close()
		err = db.QueryRow(query).Scan(&value)
	}
	if err != nil {
		return err.Error()
	}
	return value
}

func (s *shopToCopy) await(name, query, want string) {
	s.t.Helper()
	testenv.Eventually(s.t, time.Minute, query+" returns "+want+" in "+name, func() bool { return s.inTarget(name, query) == want })
}

func (s *shopToCopy) expect(name, query, want string) {
	s.t.Helper()
	if got := s.inTarget(name, query); got != want {
		s.t.Fatalf("%s returns %s in %s, want %s", query, got, name, want)
	}
}

// write writes a file in which SOURCE stands for the URL of the source, and TARGET/ for the beginning of that of a target.
func (s *shopToCopy) write(path, text string) {
	write(s.t, path, strings.NewReplacer("SOURCE", s.url, "TARGET", s.target("")).Replace(text))
}

func TestSyncOnceResumesAndSaysWhatIsWrong(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	shop, plugins := newShopToCopy(t), newServer(t, "postgres", "jdbc").PluginPath
	sh := newShell(t, "http://127.0.0.1:1", "127.0.0.1:1")
	state := sh.path(strings.Repeat("long", 30))
	in := " --plugin-path " + plugins + " --data-dir " + state
	sync := "sync -f shop.yaml --once" + in

	write(t, sh.path("secrets"), "password="+plantedSecret)
	fromFile := strings.Replace(shop.url, plantedSecret, "${file:"+sh.path("secrets")+":password}", 1)
	sh.expect(0, "sync --print "+shop.url+" "+shop.target("a"), "name: "+shop.name, ":${env:DB_PASSWORD}@")
	sh.expect(1, "sync --once "+shop.url+"x "+shop.target("a")+in, "the source can't be used", "does not exist")
	sh.expect(1, "sync --once "+shop.url+" nothing:///a"+in, "sqlite://")
	shop.write(sh.path("shop.yaml"), "name: shop\nsource: {url: SOURCE}\ntarget: {}")
	sh.expect(2, sync, "line 3", "did you mean targets")

	const file = "name: shop\nschema_changes: pause\ntargets:\n  a: {url: TARGET/a}\n"
	shop.write(sh.path("shop.yaml"), file+"source: {url: '"+fromFile+"'}")
	sh.expect(0, sync, "2 streaming", "replication slot", "penstock pipeline delete shop")
	shop.expect("a", "SELECT count(*) FROM orders", "2")

	if err := os.Remove(sh.path("secrets")); err != nil {
		t.Fatal(err)
	}
	sh.expect(4, "pipeline delete shop --yes"+in, "is not deleted, since its replication slot")

	// The earlier rules must not send the new table, and a new target must not read the records from before the mask.
	shop.exec("CREATE TABLE cards (id int PRIMARY KEY, pin text); INSERT INTO cards VALUES (1, '1234')")
	shop.write(sh.path("shop.yaml"), strings.Replace(file, "pause", "evolve", 1)+`  b: {url: TARGET/b, mode: history}
source: {url: SOURCE}
tables: [{match: cards, exclude: pin}, {match: users, mask: {email: null}}, {match: "*"}]`)
	sh.expect(0, sync, "6 streaming")
	shop.expect("b", "SELECT count(*) || ' ' || count(email) FROM users", "1 0")
	shop.expect("a", "SELECT group_concat(name) FROM pragma_table_info('cards')", "id")
	sh.expect(1, "sync --once "+strings.TrimSuffix(shop.url, shop.name)+"shop "+shop.target("a")+in, "has rules for its tables")

	write(t, sh.path("shop.yaml"), strings.Replace(readFile(t, sh.path("shop.yaml")), "evolve", "pause", 1))
	shop.exec("ALTER TABLE orders DROP note; INSERT INTO orders VALUES (3); INSERT INTO users VALUES (2, 'x')")
	sh.expect(1, sync, "table public.orders is paused in target a")
	shop.expect("a", "SELECT count(*) FROM users", "2")
	sh.expect(0, "pipeline resume shop orders"+in, "resumed")
	shop.expect("a", "SELECT count(*) FROM orders", "3")

	shop.inTarget("a", "DELETE FROM orders")
	sh.expect(4, "pipeline resync shop order"+in, "did you mean orders")
	sh.expect(0, "pipeline resync shop orders --target a"+in)
	shop.expect("a", "SELECT count(*) FROM orders", "3")

	if segment := readFile(t, filepath.Join(state, "log", "00000000000000000000.log")); strings.Contains(segment, plantedSecret) {
		t.Error("the data directory has the password in clear")
	}
	sh.expect(0, "pipeline delete shop --yes"+in, "deleted")
	shop.expect("a", "SELECT count(*) FROM orders", "3")
	if shop.slots() != 0 {
		t.Error("the slot is left")
	}
}

func TestPipelineOnAServerKeepsToACLs(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	shop, s := newShopToCopy(t), newServer(t, "postgres", "jdbc")
	write(t, filepath.Join(s.Dir, "password"), "admin-password")
	s.Env = []string{
		"PENSTOCK_BOOTSTRAP_USER=admin", "PENSTOCK_BOOTSTRAP_PASSWORD_FILE=" + filepath.Join(s.Dir, "password"),
		"PENSTOCK_CONFIG_PROVIDERS=env", "PENSTOCK_CONFIG_PROVIDERS_ENV_CLASS=EnvVarConfigProvider",
	}
	s.Start(t)

	var document openAPI
	loginOf := func(user string) string {
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+user+"-password"))
	}
	as := func(user string, code int, method, path string, body any, text string) answer {
		t.Helper()
		var encoded []byte
		if body != nil {
			encoded, _ = json.Marshal(body)
		}
		got := call(t, s, method, path, string(encoded), "Authorization", loginOf(user))
		if code != 0 && got.code != code || !strings.Contains(got.body, text) || strings.Contains(got.body, plantedSecret) {
			t.Fatalf("%s %s as %s: %d %s, want %d and %q", method, path, user, got.code, got.body, code, text)
		}
		for _, problem := range document.check(method, path, got) {
			t.Errorf("%s %s: %s", method, path, problem)
		}
		return got
	}
	document = *openAPIIn(t, as("admin", 200, "GET", "/openapi.json", nil, ""))
	allow := func(kind access.ResourceType, prefix string, operations ...access.Operation) {
		var change api.RuleChange
		for _, op := range operations {
			change.Add = append(change.Add, access.Rule{
				Subject: "User:ada", Operation: op, Type: kind, Name: prefix, IsPrefix: true, From: access.Any,
			})
		}
		as("admin", 0, "PATCH", "/api/v1/access/rules", change, "")
	}
	for _, user := range []string{"ada", "eve"} {
		as("admin", 201, "POST", "/api/v1/access/users", api.NewUser{Name: user, Password: user + "-password"}, "")
	}
	fileWith := func(url string, a api.PipelineTarget) api.Pipeline {
		return api.Pipeline{Name: "shop", Source: api.PipelineSource{URL: url}, Targets: map[string]api.PipelineTarget{"a": a}}
	}
	target := api.PipelineTarget{URL: shop.target("a")}
	file := fileWith(shop.url, target)

	as("ada", 403, "POST", "/pipelines", file, "shop.source")
	allow(access.Connector, "shop.source", access.Create)
	as("ada", 403, "POST", "/pipelines", file, "shop.a")
	as("ada", 403, "POST", "/pipelines/shop/plan", file, "shop.a")
	allow(access.Connector, "shop.", access.Create, access.Describe, access.Alter, access.AlterConfigs, access.Delete)
	as("ada", 403, "POST", "/pipelines", file, "jdbc-sink")
	allow(access.Plugin, "jdbc", access.Describe)
	allow(access.Plugin, "postgres", access.Describe)
	allow(access.Topic, "shop.", access.Read, access.Write)
	as("ada", 403, "POST", "/pipelines", fileWith(strings.Replace(shop.url, plantedSecret, "${env:HOME}", 1), target), "env:HOME")
	as("ada", 201, "POST", "/pipelines", file, "created")
	as("ada", 409, "POST", "/pipelines", file, "already exists")
	shop.await("a", "SELECT count(*) FROM orders", "2")

	var shown api.Pipeline
	as("ada", 200, "GET", "/pipelines/shop", nil, ":[hidden]@").into(t, &shown)
	as("ada", 200, "PUT", "/pipelines/shop", shown, "unchanged")
	as("ada", 403, "PUT", "/pipelines/shop", fileWith(strings.Replace(shown.Source.URL, "127.0.0.1", "localhost", 1), target), "elsewhere")
	as("ada", 200, "POST", "/pipelines/shop/plan", shown, `"exists":true,"ok":true`)
	as("ada", 403, "POST", "/pipelines/shop/plan",
		fileWith(strings.Replace(shown.Source.URL, "127.0.0.1", "localhost", 1), target), "elsewhere")
	as("eve", 403, "POST", "/pipelines/shop/plan", shown, "shop.source")
	as("ada", 400, "PUT", "/pipelines/shop", fileWith(shop.url, api.PipelineTarget{URL: target.URL, Mode: "history"}), "mode can't change")
	as("ada", 200, "GET", "/pipelines/shop/status", nil, "public.orders")
	as("ada", 200, "GET", "/pipelines", nil, "shop.source")
	as("admin", 200, "GET", "/connectors?expand=info&expand=status&parts=true", nil, "shop.a")
	as("admin", 200, "GET", "/connectors", nil, "[]")
	as("eve", 200, "GET", "/pipelines", nil, "[]")
	as("eve", 404, "GET", "/pipelines/shop/status", nil, "not found")
	as("eve", 404, "GET", "/pipelines/shop/tables", nil, "not found")
	as("eve", 404, "GET", "/pipelines/shop/series", nil, "not found")
	as("eve", 404, "GET", "/api/v1/table-events?pipeline=shop", nil, "not found")
	as("ada", 200, "GET", "/pipelines/shop/tables?q=ORDERS&limit=1", nil, "public.orders")
	as("ada", 400, "GET", "/pipelines/shop/tables?show=failed", nil, "all, problems or loads")
	as("ada", 200, "GET", "/pipelines/shop/series?span=1h", nil, "written")
	as("eve", 404, "POST", "/pipelines/shop/pause", nil, "not found")
	as("admin", 400, "PATCH", "/connectors/shop.a/config", map[string]string{"tasks.max": "2"}, "belongs to pipeline shop")
	as("admin", 400, "PUT", "/connectors/shop.source/stop", nil, "belongs to pipeline shop")
	as("admin", 400, "DELETE", "/connectors/shop.a", nil, "belongs to pipeline shop")

	// A second pipeline must not take the tables of the first.
	other := fileWith(shop.url, target)
	other.Name = "other"
	as("admin", 201, "PUT", "/pipelines/other", other, "")
	testenv.Eventually(t, time.Minute, "the second pipeline names the owner", func() bool {
		return strings.Contains(as("admin", 200, "GET", "/pipelines/other/status", nil, "").body, "shop/")
	})
	as("admin", 200, "DELETE", "/pipelines/other", nil, "")

	as("ada", 200, "POST", "/pipelines/shop/pause", nil, "")
	as("ada", 200, "POST", "/pipelines/shop/resume", nil, "")
	as("ada", 400, "POST", "/pipelines/shop/resume", api.PipelineRequest{AcceptsReplacedSource: true}, "does not look restored")
	as("ada", 200, "POST", "/pipelines/shop/barrier", nil, "barrier")
	shop.exec("INSERT INTO orders SELECT n, (SELECT string_agg(md5(random()::text), '') FROM generate_series(n, n + 50)) " +
		"FROM generate_series(3, 2000) n")
	shop.await("a", "SELECT count(*) FROM orders", "2000")

	var status api.PipelineStatus
	as("ada", 200, "GET", "/pipelines/shop/status", nil, "").into(t, &status)
	testenv.Eventually(t, time.Minute, "the broker deletes what the target has", func() bool {
		var topic struct{ Ranges []struct{ Start int } }
		as("admin", 200, "GET", "/api/v1/topics/"+status.Tables[0].Topic, nil, "").into(t, &topic)
		return topic.Ranges[0].Start > 0
	})

	// Eve may see the pipeline from now on, but not read its topics.
	shop.expect("a", "UPDATE users SET email = 'wrong' RETURNING id", "1")
	as("admin", 0, "PATCH", "/api/v1/access/rules", api.RuleChange{Add: []access.Rule{{
		Subject: "User:eve", Operation: access.Describe, Type: access.Connector, Name: "shop.", IsPrefix: true, From: access.Any,
	}}}, "")
	as("eve", 403, "POST", "/pipelines/shop/verify", nil, "shop.source")
	as("ada", 404, "GET", "/pipelines/shop/verify", nil, "no such verification")
	as("ada", 400, "POST", "/pipelines/shop/verify", api.VerifyRequest{Tables: []string{"user"}}, "did you mean users")
	as("ada", 202, "POST", "/pipelines/shop/verify", nil, "running")
	testenv.Eventually(t, time.Minute, "verify shows the value that differs", func() bool {
		return strings.Contains(as("ada", 200, "GET", "/pipelines/shop/verify", nil, "").body, "ada@example.com")
	})
	if got := as("eve", 200, "GET", "/pipelines/shop/verify", nil, `"email"`); strings.Contains(got.body, `"rows"`) {
		t.Errorf("a user who may not read the table gets %s", got.body)
	}
	as("eve", 403, "DELETE", "/pipelines/shop/verify", nil, "shop.source")
	as("ada", 200, "DELETE", "/pipelines/shop/verify", nil, "done")
	as("eve", 200, "GET", "/pipelines/shop/status", nil, "differs")

	metrics := call(t, s, "GET", "/metrics", "", "Authorization", loginOf("admin"))
	for _, want := range []string{
		`penstock_pipeline_tables{pipeline="shop",state="streaming",target="a"} 2`,
		`penstock_pipeline_wrong_tables{pipeline="shop",target="a"} 1`,
		`penstock_pipeline_table_verified_timestamp_seconds{pipeline="shop",table="public.orders",target="a"} 1.`,
		`penstock_pipeline_table_verified_timestamp_seconds{pipeline="shop",table="public.users",target="a"} 0`,
	} {
		if !strings.Contains(metrics.body, want) {
			t.Errorf("the metrics lack %s", want)
		}
	}

	// The audit log, which is searched below, must not get the key.
	forget := api.ForgetRequest{Table: "users", Keys: []map[string]string{{"id": plantedSecret}}, IsConfirmed: true}
	as("eve", 403, "POST", "/pipelines/shop/forget", forget, "shop.source")
	as("ada", 202, "POST", "/pipelines/shop/forget", forget, "running")
	as("ada", 400, "POST", "/pipelines/shop/tag", api.TagRequest{Tag: "a"}, "has tags")

	as("ada", 403, "DELETE", "/pipelines/shop", nil, "topic")
	allow(access.Topic, "shop.", access.Delete)
	if got := as("ada", 200, "DELETE", "/pipelines/shop", nil, "deleted"); strings.Contains(got.body, "warnings") {
		t.Error(got.body)
	}
	for _, list := range []string{"/connectors?parts=true", "/api/v1/topics", "/api/v1/groups"} {
		if left := as("admin", 200, "GET", list, nil, "").body; strings.Contains(left, "shop.") || strings.Contains(left, "other.") {
			t.Errorf("%s has %s", list, left)
		}
	}

	records := s.Log()
	files, _ := filepath.Glob(filepath.Join(s.Dir, "data", "audit", "*"))
	for _, file := range files {
		content, _ := os.ReadFile(file)
		records += string(content)
	}
	isAudited := strings.Contains(records, "create-pipeline") && strings.Contains(records, "forget-keys")
	if !isAudited || strings.Contains(records, plantedSecret) || shop.slots() != 0 {
		t.Errorf("%d slots are left, and the log and the audit log have:\n%s", shop.slots(), records)
	}
}

func TestWrittenConnectorsOfATableStreamGetTheirLoads(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	shop, s := newShopToCopy(t), server(t, "postgres", "jdbc")
	const bytes = "org.apache.kafka.connect.converters.ByteArrayConverter"
	s.Create(t, "source", config{
		"connector.class": "postgres", "replica.enabled": "true", "key.converter": bytes, "value.converter": bytes,
		"database.hostname": "127.0.0.1", "database.port": fmt.Sprint(testenv.SharedPostgres(t).Port), "database.dbname": shop.name,
		"database.user": shop.name, "database.password": plantedSecret, "topic.prefix": shop.name,
	})
	s.Create(t, "sink", config{
		"connector.class": "jdbc-sink", "replica.enabled": "true", "key.converter": bytes, "value.converter": bytes,
		"connection.url": "jdbc:sqlite:" + filepath.Join(shop.folder, "a"), "topics.regex": shop.name + `\.table\..*`,
	})
	shop.await("a", "SELECT count(*) FROM orders", "2")

	shop.exec("ALTER TABLE orders ALTER note TYPE int USING 7; INSERT INTO orders VALUES (3, 7)")

	shop.await("a", "SELECT sum(note) FROM orders", "21")
	newShell(t, s.REST, s.Broker).expect(0, "topic consume "+shop.name+".table.public.users",
		`{"op":"read","row":{"id":1,"email":"ada@example.com"}}`)
}

// awaitBarrier sends a barrier to the pipeline shop through a worker, and waits until some number of tables have it.
func awaitBarrier(t *testing.T, w *testenv.Penstock, count int) {
	t.Helper()
	var barrier api.BarrierInfo
	testenv.CatchesUp(t, 2*time.Minute, "the targets have the barrier", func() (string, bool) {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		if barrier.Barrier == 0 {
			barrier, _ = w.Client().SendBarrier(ctx, "shop")
		}

		status, _ := w.Client().PipelineStatus(ctx, "shop")
		have := 0
		for _, table := range status.Tables {
			for _, state := range table.Targets {
				if barrier.Barrier > 0 && state.Barrier >= barrier.Barrier && state.State == api.TableStreaming {
					have++
				}
			}
		}
		return fmt.Sprint(status.Counts, have), have == count
	})
}

func TestPipelineOutlivesItsLeaderOnKafka(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	shop, broker := newShopToCopy(t), testenv.StartKafka(t, "num.partitions=3")
	var workers []*testenv.Penstock
	for range 2 {
		w := testenv.NewWorker(t, broker, []string{"postgres", "jdbc"})
		w.Env = []string{
			"PENSTOCK_EXACTLY_ONCE_SOURCE_SUPPORT=enabled", "PENSTOCK_CONSUMER_AUTO_OFFSET_RESET=latest",
			"PENSTOCK_SESSION_TIMEOUT_MS=6000",
		}
		w.Start(t)
		workers = append(workers, w)
	}
	leader, follower := workers[0], workers[1]
	sh := newShell(t, follower.REST, broker)

	const file = "name: shop\nsource: {url: SOURCE}\ntargets:\n  a: {url: TARGET/a, tasks: 2}\n"
	shop.write(sh.path("shop.yaml"), file+"  b: {url: TARGET/b, tables: [orders]}")
	sh.expect(0, "pipeline apply -f shop.yaml", "created")
	awaitBarrier(t, follower, 3)
	shop.expect("b", "SELECT count(*) FROM orders", "2")
	var busy []string
	for _, name := range []string{"shop.source", "shop.a", "shop.b"} {
		status, _ := follower.Client().Status(t.Context(), name)
		for _, task := range status.Tasks {
			busy = append(busy, task.WorkerID)
		}
	}
	if slices.Sort(busy); len(slices.Compact(busy)) != 2 {
		t.Fatalf("the tasks run on %v, and not on both workers", busy)
	}

	leader.Kill()
	shop.exec(`ALTER TABLE orders ALTER note TYPE int USING 7; INSERT INTO orders VALUES (3, 7);
		CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (1)`)
	awaitBarrier(t, follower, 4)
	shop.expect("a", "SELECT sum(note) + (SELECT count(*) FROM notes) FROM orders", "22")
	shop.expect("b", "SELECT sum(note) FROM orders", "21")
	sh.await("pipeline status shop", "is streaming: 4 streaming") // a table may still move to the task that the leader had

	shop.write(sh.path("shop.yaml"), file)
	sh.expect(0, "pipeline apply -f shop.yaml", "updated")
	testenv.Eventually(t, time.Minute, "the connector of the removed target is deleted", func() bool {
		var names []string
		err := follower.Client().Get(t.Context(), "/connectors?parts=true", &names)
		return err == nil && slices.Equal(names, []string{"shop.a", "shop.source"})
	})

	sh.expect(0, "pipeline delete shop --yes", "deleted")
	admin := kadm.NewClient(client(t, follower))
	testenv.Eventually(t, time.Minute, "its topics, groups and slot are gone", func() bool {
		topics, topicsErr := admin.ListTopics(t.Context())
		groups, groupsErr := admin.ListGroups(t.Context())
		return topicsErr == nil && groupsErr == nil && !strings.Contains(fmt.Sprint(topics.Names(), groups.Groups()), "shop.") &&
			shop.slots() == 0
	})
}

func TestThreeWorkersOnKafkaShareTheTablesOfAPipeline(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	const tables = 12
	shop, broker := newShopToCopy(t), testenv.StartKafka(t)
	for i := range tables - 2 {
		shop.exec(fmt.Sprintf("CREATE TABLE t%d (id int PRIMARY KEY); INSERT INTO t%[1]d SELECT generate_series(1, 1000)", i))
	}
	var worker *testenv.Penstock
	for range 3 {
		worker = testenv.NewWorker(t, broker, []string{"postgres", "jdbc"})
		worker.Start(t)
	}

	sh := newShell(t, worker.REST, broker)
	shop.write(sh.path("shop.yaml"), "name: shop\nsource: {url: SOURCE}\ntargets:\n  a: {url: TARGET/a, tasks: 6}\n")
	sh.expect(0, "pipeline apply -f shop.yaml", "created")

	admin := kadm.NewClient(client(t, worker))
	testenv.CatchesUp(t, 2*time.Minute, "each task has two tables, and each worker has tasks", func() (string, bool) {
		groups, _ := admin.DescribeGroups(t.Context(), "connect-shop.a")
		var shares []int
		for _, member := range groups["connect-shop.a"].Members {
			if assigned, ok := member.Assigned.AsConsumer(); ok {
				shares = append(shares, len(assigned.Topics))
			}
		}

		sink, _ := worker.Client().Status(t.Context(), "shop.a")
		busy := map[string]bool{}
		for _, task := range sink.Tasks {
			busy[task.WorkerID] = true
		}

		status, _ := worker.Client().PipelineStatus(t.Context(), "shop")
		isShared := slices.Equal(shares, slices.Repeat([]int{2}, 6)) && len(busy) == 3
		return fmt.Sprint(shares, busy, status.Counts), isShared && status.Counts[api.TableStreaming] == tables
	})
	for i := range tables - 2 {
		shop.expect("a", fmt.Sprintf("SELECT count(*) FROM t%d", i), "1000")
	}

	shop.expect("a", "DELETE FROM t0 WHERE id = 7 RETURNING id", "7")
	sh.expect(0, "pipeline verify shop t0 --repair", "missing id=7")
	shop.expect("a", "SELECT count(*) FROM t0", "1000")
}
