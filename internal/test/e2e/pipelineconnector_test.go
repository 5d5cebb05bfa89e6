package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// reconciler sends the requests of the tools that manage the connector shop, and accepts only the statuses that they accept.
type reconciler struct {
	t *testing.T
	s *testenv.Penstock
}

func (r reconciler) send(method, path string, body any, codes ...int) answer {
	r.t.Helper()
	var encoded []byte
	if body != nil {
		encoded, _ = json.Marshal(body)
	}
	got := call(r.t, r.s, method, path, string(encoded))
	if !slices.Contains(codes, got.code) {
		r.t.Fatalf("%s %s: %d %s, want one of %v", method, path, got.code, got.body, codes)
	}
	return got
}

func (r reconciler) status() (status api.StateInfo) {
	r.t.Helper()
	got := r.send("GET", "/connectors/shop/status", nil, 200)
	got.into(r.t, &struct{ Connector map[string]string }{}) // as Terraform's client decodes it
	got.into(r.t, &status)
	return status
}

// awaitStates waits for the state of the connector, followed by those of its tasks.
func (r reconciler) awaitStates(want string) (status api.StateInfo) {
	r.t.Helper()
	defer func(hadFailed bool) {
		if r.t.Failed() && !hadFailed {
			r.t.Logf("the last status is %+v", status)
		}
	}(r.t.Failed())
	testenv.Eventually(r.t, time.Minute, "the states are "+want, func() bool {
		status = r.status()
		states := string(status.Connector.State)
		for _, task := range status.Tasks {
			states += " " + string(task.State)
		}
		return states == want
	})
	return status
}

// strimzi does what Strimzi's operator does for a KafkaConnector with autoRestart, after it has deleted the connectors without a
// resource. It returns the requests that change something.
func (r reconciler) strimzi(spec map[string]string, state api.State) (changes []string) {
	r.t.Helper()
	change := func(method, path string, body any, codes ...int) {
		r.t.Helper()
		r.send(method, "/connectors/"+path, body, codes...)
		changes = append(changes, method+" "+path)
	}

	var listed []string
	r.send("GET", "/connectors", nil, 200).into(r.t, &listed)
	for _, name := range listed {
		if name != "shop" || spec == nil {
			change("DELETE", name, nil, 204)
		}
	}
	if spec == nil {
		return changes
	}

	sent := map[string]string{"connector.class": "pipeline", "tasks.max": "1"}
	maps.Copy(sent, spec)
	desired, current := maps.Clone(sent), map[string]string{}
	desired["name"] = "shop"
	if got := r.send("GET", "/connectors/shop/config", nil, 200, 404); got.code == 200 {
		got.into(r.t, &current)
	}
	if !maps.Equal(desired, current) {
		change("PUT", "shop/config", sent, 200, 201)
	}

	switch now := r.status().Connector.State; {
	case now == api.Failed:
		change("POST", "shop/restart?includeTasks=true&onlyFailed=true", nil, 202, 204)
	case now == state:
	case state == api.Stopped:
		change("PUT", "shop/stop", nil, 204)
	case state == api.Paused:
		change("PUT", "shop/pause", nil, 202)
	default:
		change("PUT", "shop/resume", nil, 202)
	}
	r.send("GET", "/connectors/shop/topics", nil, 200)
	return changes
}

func (r reconciler) expectChanges(got []string, want ...string) {
	r.t.Helper()
	if !slices.Equal(got, want) {
		r.t.Fatalf("the changes are %q, want %q", got, want)
	}
}

// expectConfig checks the configuration as the Terraform provider does after each change, and at each refresh.
func (r reconciler) expectConfig(want map[string]string) {
	r.t.Helper()
	var config map[string]string
	var info api.ConnectorInfo
	r.send("GET", "/connectors/shop/config", nil, 200).into(r.t, &config)
	r.send("GET", "/connectors/shop", nil, 200).into(r.t, &info)
	if d := cmp.Diff(want, config) + cmp.Diff(want, info.Config); d != "" {
		r.t.Fatal(d)
	}
}

// events returns the changes in the states of the connectors that the pipeline compiles to.
func (r reconciler) events() string {
	var all []api.Event
	for _, part := range []string{"shop.source", "shop.a"} {
		var details api.ConnectorDetails
		r.send("GET", "/api/v1/connectors/"+part, nil, 200).into(r.t, &details)
		all = append(all, details.Events...)
	}
	encoded, _ := json.Marshal(all)
	return string(encoded)
}

func TestStrimziManagesAPipeline(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	shop, s := newShopToCopy(t), newServer(t, "postgres", "jdbc")
	s.Env = []string{
		"PENSTOCK_CONFIG_PROVIDERS=env", "PENSTOCK_CONFIG_PROVIDERS_ENV_CLASS=EnvVarConfigProvider", "SHOP_PASSWORD=" + plantedSecret,
	}
	s.Start(t)
	r, sh := reconciler{t, s}, newShell(t, s.REST, s.Broker)
	spec := map[string]string{
		"source.url":     strings.Replace(shop.url, plantedSecret, "${env:SHOP_PASSWORD}", 1),
		"targets.a.url":  shop.target("a"),
		"schema_changes": "pause",
		"tables":         "- {match: users, mask: {email: hash}}\n- match: '*'\n",
	}

	// The operator must not find a pipeline of a file, or its connectors.
	shop.write(sh.path("other.yaml"), "{name: other, source: {url: 'SOURCE'}, targets: {b: {url: 'TARGET/b'}}}")
	sh.expect(0, "pipeline apply -f other.yaml", "created")
	r.expectChanges(r.strimzi(spec, api.Running), "PUT shop/config")
	r.send("DELETE", "/connectors/other", nil, 404)
	sh.expect(0, "pipeline delete other --yes")
	awaitBarrier(t, s, 2)
	r.awaitStates("RUNNING RUNNING RUNNING")
	r.expectChanges(r.strimzi(spec, api.Running))
	sh.expect(0, "pipeline verify shop")
	sh.expect(0, "connector list", "shop source pipeline RUNNING 2/2")
	hash := shop.inTarget("a", "SELECT email FROM users")

	r.expectChanges(r.strimzi(spec, api.Paused), "PUT shop/pause")
	r.awaitStates("PAUSED PAUSED PAUSED")
	r.expectChanges(r.strimzi(spec, api.Stopped), "PUT shop/stop")
	r.awaitStates("STOPPED")
	shop.exec("INSERT INTO orders VALUES (3, 'three')")
	r.expectChanges(r.strimzi(spec, api.Running), "PUT shop/resume")
	shop.await("a", "SELECT count(*) FROM orders", "3")

	// No request of the operator approves a schema change.
	shop.exec("ALTER TABLE orders DROP note; INSERT INTO orders VALUES (4)")
	if status := r.awaitStates("FAILED RUNNING FAILED"); !strings.Contains(status.Connector.Trace, "need approval") {
		t.Errorf("the trace lacks the cause: %s", status.Connector.Trace)
	}
	r.expectChanges(r.strimzi(spec, api.Running), "POST shop/restart?includeTasks=true&onlyFailed=true")
	r.send("PUT", "/connectors/shop/resume", nil, 202)
	r.send("POST", "/connectors/shop/restart", nil, 204)
	r.send("POST", "/connectors/shop/restart?includeTasks=true", nil, 202)
	r.send("POST", "/connectors/shop/tasks/1/restart", nil, 204)
	r.send("POST", "/connectors/shop/tasks/2/restart", nil, 404)
	shop.exec("INSERT INTO users VALUES (2, 'bob@example.com')")
	shop.await("a", "SELECT count(*) FROM users", "2")
	r.awaitStates("FAILED RUNNING FAILED")
	shop.expect("a", "SELECT count(note) FROM orders", "3")
	sh.expect(0, "pipeline resume shop orders")
	shop.await("a", "SELECT count(*) FROM orders", "4")

	// The next pipeline takes back its own tables, and not that of a stranger.
	r.expectChanges(r.strimzi(nil, api.Running), "DELETE shop")
	if shop.slots() != 0 {
		t.Error("the slot is left")
	}
	shop.exec("DELETE FROM users WHERE id = 2; INSERT INTO users VALUES (3, 'ada@example.com'); CREATE TABLE notes (id int PRIMARY KEY)")
	shop.inTarget("a", "CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (7)")
	r.expectChanges(r.strimzi(spec, api.Running)[:1], "PUT shop/config")
	shop.await("a", "SELECT group_concat(id || email, ' ') FROM users", "1"+hash+" 3"+hash)
	if status := r.awaitStates("FAILED RUNNING FAILED"); !strings.HasPrefix(status.Connector.Trace, "paused in target a: public.notes\n") {
		t.Errorf("the trace is %s", status.Connector.Trace)
	}
	shop.expect("a", "SELECT id FROM notes", "7")

	// Nor does it send a column that would have waited for an approval.
	r.expectChanges(r.strimzi(nil, api.Running), "DELETE shop")
	shop.exec("DROP TABLE notes; ALTER TABLE users ADD login text; UPDATE users SET login = email")
	r.expectChanges(r.strimzi(spec, api.Running)[:1], "PUT shop/config")
	if status := r.awaitStates("FAILED RUNNING FAILED"); !strings.Contains(status.Connector.Trace, "hidden values: login") {
		t.Errorf("the trace is %s", status.Connector.Trace)
	}
	shop.expect("a", "SELECT group_concat(name) FROM pragma_table_info('users')", "id,email")
}

// The requests go to a worker that does not lead.
func TestTerraformManagesAPipeline(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	shop, leader := newShopToCopy(t), newServer(t, "postgres", "jdbc")
	env := []string{"PENSTOCK_REST_SECRETS_PLAIN=true", "PENSTOCK_SECRETS_KEY_FILE=" + filepath.Join(leader.Dir, "key")}
	write(t, filepath.Join(leader.Dir, "key"), base64.StdEncoding.EncodeToString(make([]byte, 32)))
	leader.Env = env
	leader.Start(t)
	follower := testenv.NewWorker(t, leader.Broker, []string{"postgres", "jdbc"})
	follower.Env = env
	follower.Start(t)
	r := reconciler{t, follower}
	config := map[string]string{
		"name": "shop", "connector.class": "pipeline", "source.url": shop.url, "targets.a.url": shop.target("a"),
		"tables": `[{"match":"orders"}]`, "targets.a.adopt": "false",
	}

	r.send("POST", "/connectors", api.CreateRequest{Name: "shop", Config: config, InitialState: new("STOPPED")}, 201)
	r.send("POST", "/connectors", api.CreateRequest{Name: "shop", Config: config}, 409)
	r.expectConfig(config)
	r.awaitStates("STOPPED")
	r.send("PUT", "/connectors/shop/resume", nil, 202)
	awaitBarrier(t, follower, 1)
	r.awaitStates("RUNNING RUNNING RUNNING")

	before := r.events()
	r.send("PUT", "/connectors/shop/config", config, 200)
	config["tables"] = "- match: orders"
	r.send("PUT", "/connectors/shop/config", config, 200)
	r.expectConfig(config)
	awaitBarrier(t, follower, 1)
	if after := r.events(); after != before {
		t.Errorf("the same configuration has restarted something:\n%s\n%s", before, after)
	}

	// An edit of the file is a drift, which the next update undoes.
	var file api.Pipeline
	r.send("GET", "/pipelines/shop", nil, 200).into(t, &file)
	file.Targets["b"] = api.PipelineTarget{URL: shop.target("b")}
	r.send("PUT", "/pipelines/shop", file, 200)
	drifted := maps.Clone(config)
	drifted["targets.b.url"] = shop.target("b")
	r.expectConfig(drifted)
	r.awaitStates("RUNNING RUNNING RUNNING RUNNING")
	r.send("PUT", "/connectors/shop/config", config, 200)
	r.expectConfig(config)
	if got := r.send("GET", "/pipelines/shop", nil, 200).body; strings.Contains(got, `"b"`) {
		t.Errorf("the file still has the target: %s", got)
	}

	r.send("DELETE", "/connectors/shop", nil, 204)
	r.send("GET", "/connectors/shop", nil, 404)
	r.send("GET", "/pipelines/shop", nil, 404)
	stored := string(testenv.Kcat(t, nil, "-b", leader.Broker, "-t", "connect-configs", "-C", "-e", "-q"))
	if !strings.Contains(stored, `"plain_settings":{"secret":"${sealed:`) || strings.Contains(stored, plantedSecret) {
		t.Errorf("the config topic does not have the settings in their sealed form:\n%s", stored)
	}
}

func TestPipelineConnectorValidatesAndKeepsToACLs(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	shop, s := newShopToCopy(t), newServer(t, "postgres", "jdbc", "file")
	write(t, filepath.Join(s.Dir, "password"), "admin-password")
	s.Env = []string{"PENSTOCK_BOOTSTRAP_USER=admin", "PENSTOCK_BOOTSTRAP_PASSWORD_FILE=" + filepath.Join(s.Dir, "password")}
	s.Start(t)

	var document openAPI
	as := func(user string, code int, method, path string, body any, text string) answer {
		t.Helper()
		var encoded []byte
		if body != nil {
			encoded, _ = json.Marshal(body)
		}
		login := "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+user+"-password"))
		got := call(t, s, method, path, string(encoded), "Authorization", login)
		if code != 0 && got.code != code || !strings.Contains(got.body, text) || strings.Contains(got.body, plantedSecret) {
			t.Fatalf("%s %s as %s: %d %s, want %d and %q", method, path, user, got.code, got.body, code, text)
		}
		for _, problem := range document.check(method, path, got) {
			t.Errorf("%s %s: %s", method, path, problem)
		}
		return got
	}
	document = *openAPIIn(t, as("admin", 200, "GET", "/openapi.json", nil, ""))
	allow := func(user string, kind access.ResourceType, name string, operations ...access.Operation) {
		var change api.RuleChange
		for _, op := range operations {
			name, isPrefix := strings.CutSuffix(name, "*")
			change.Add = append(change.Add, access.Rule{
				Subject: "User:" + user, Operation: op, Type: kind, Name: name, IsPrefix: isPrefix, From: access.Any,
			})
		}
		as("admin", 0, "PATCH", "/api/v1/access/rules", change, "")
	}
	for _, user := range []string{"ada", "eve"} {
		as("admin", 201, "POST", "/api/v1/access/users", api.NewUser{Name: user, Password: user + "-password"}, "")
	}
	with := func(name string, value any) map[string]any {
		config := map[string]any{"name": "shop", "connector.class": "pipeline", "source.url": shop.url, "targets.a.url": shop.target("a")}
		config[name] = value
		return config
	}
	config := with("tables", []map[string]string{{"match": "orders"}})
	creation := map[string]any{"name": "shop", "config": config}

	as("admin", 200, "GET", "/connector-plugins", nil, `{"class":"pipeline","type":"source"`)
	as("admin", 200, "GET", "/connector-plugins/pipeline/config", nil, `"targets.NAME.url"`)
	for name, value := range map[string]string{
		"source.url":     shop.url + "x",
		"source.uri":     shop.url,
		"targets.a.mode": "copy",
		"targets.b.url":  "nothing://user:" + plantedSecret + "@127.0.0.1",
		"targets.a.keep": "90d",
		"tables":         "[{macth: orders}]",
		"name":           "a.b",
		"tasks.max":      "4",
	} {
		var result api.ConfigInfos
		as("admin", 200, "PUT", "/connector-plugins/pipeline/config/validate", with(name, value), "").into(t, &result)
		var wrong []string
		for _, item := range result.Configs {
			if len(item.Value.Errors) > 0 {
				wrong = append(wrong, item.Value.Name)
			}
		}
		if want := strings.TrimPrefix(name, "tasks.max"); strings.Join(wrong, " ") != want || (result.ErrorCount == 0) != (want == "") {
			t.Errorf("%s=%s: %d errors in %v", name, value, result.ErrorCount, wrong)
		}
	}

	// The name of the connector gives no right on the pipeline.
	all := []access.Operation{access.Create, access.Describe, access.DescribeConfigs, access.Alter, access.AlterConfigs, access.Delete}
	allow("eve", access.Connector, "shop", all...)
	as("eve", 403, "POST", "/connectors", creation, "shop.source")
	as("eve", 403, "PUT", "/connector-plugins/pipeline/config/validate", config, "shop.source")
	allow("ada", access.Connector, "shop.source", all...)
	as("ada", 403, "POST", "/connectors", creation, "shop.a")
	allow("ada", access.Connector, "shop.*", all...)
	allow("ada", access.Plugin, "jdbc*", access.Describe)
	allow("ada", access.Plugin, "postgres*", access.Describe)
	allow("ada", access.Topic, "shop.*", access.Read, access.Write)
	as("ada", 201, "POST", "/connectors", creation, `"tables":"[{\"match\":\"orders\"}]"`)
	shop.await("a", "SELECT count(*) FROM orders", "2")
	as("eve", 200, "GET", "/connectors", nil, "[]")
	as("eve", 200, "GET", "/connectors/shop/topics", nil, "[]")
	for _, request := range []string{"GET ", "GET /config", "GET /status", "GET /tasks", "GET /offsets", "PUT /pause", "DELETE "} {
		method, path, _ := strings.Cut(request, " ")
		as("eve", 404, method, "/connectors/shop"+path, nil, "")
	}

	var shown map[string]string
	as("ada", 200, "GET", "/connectors?expand=info&expand=status", nil, `{"shop":{"status"`)
	as("ada", 200, "GET", "/connectors/shop/config", nil, ":[hidden]@").into(t, &shown)
	as("ada", 200, "PUT", "/connectors/shop/config", shown, ":[hidden]@")
	as("ada", 200, "GET", "/connectors/shop/tasks", nil, `"name":"shop.a"`)
	as("ada", 200, "GET", "/connectors/shop/tasks/1/status", nil, "target a")
	as("ada", 200, "GET", "/connectors/shop/offsets", nil, "offsets")
	as("ada", 400, "DELETE", "/connectors/shop/offsets", nil, "is a pipeline")
	as("ada", 400, "GET", "/api/v1/logs?connector=shop", nil, "shop.source")
	elsewhere := strings.Replace(shown["source.url"], "127.0.0.1", "localhost", 1)
	as("ada", 403, "PATCH", "/connectors/shop/config", map[string]string{"source.url": elsewhere}, "elsewhere")
	as("admin", 200, "PATCH", "/connectors/shop/config", map[string]any{"tables": nil, "exclude": []string{"email"}}, "email")
	shop.await("a", "SELECT group_concat(name) FROM pragma_table_info('users')", "id")
	as("ada", 200, "GET", "/pipelines/shop", nil, `"exclude":["email"]`)

	file := map[string]string{"connector.class": "file-source", "file": filepath.Join(s.Dir, "password"), "topic": "lines"}
	as("admin", 400, "PUT", "/connectors/shop/config", file, "delete it first")
	as("admin", 409, "POST", "/connectors", map[string]any{"name": "shop", "config": file}, "already exists")
	as("admin", 201, "POST", "/connectors", map[string]any{"name": "lines", "config": file}, "")
	as("admin", 400, "PUT", "/connectors/lines/config", with("name", "lines"), "is no pipeline")
	as("admin", 400, "PUT", "/connectors/shop/config", with("targets.b", fmt.Sprintf("{secret: %s, ulr: x}", plantedSecret)), "ulr")

	as("ada", 403, "DELETE", "/connectors/shop", nil, "topic")
	allow("ada", access.Topic, "shop.*", access.Delete)
	as("ada", 204, "DELETE", "/connectors/shop", nil, "")

	records := s.Log()
	files, _ := filepath.Glob(filepath.Join(s.Dir, "data", "audit", "*"))
	for _, file := range files {
		content, _ := os.ReadFile(file)
		records += string(content)
	}
	if !strings.Contains(records, "pipeline:shop") || strings.Contains(records, plantedSecret) {
		t.Errorf("the log and the audit log have:\n%s", records)
	}
}
