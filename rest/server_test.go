package rest

import (
	"encoding/json"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"

	"github.com/penstockio/penstock/rest/api"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestStatusesAndBodies(t *testing.T) {
	handler := newHandler(t, &fakeWorker{isReady: true, isStarted: true})
	for _, test := range []struct {
		call   string
		body   string
		status int
		want   string // part of the answer
	}{
		{"GET /", "", 200, `"version":"4.0.0"`},
		{"GET /nowhere", "", 404, `{"error_code":404,"message":"HTTP 404 Not Found"}`},
		{"POST /connectors/c/config", `{}`, 405, `{"error_code":405,"message":"HTTP 405 Method Not Allowed"}`},

		{"GET /connectors", "", 200, `["a/b c","no-status"]`},
		{"GET /connectors/", "", 200, `["a/b c"`},
		{"GET /connectors?expand=status&expand=info", "", 200, `{"a/b c":{"status":`},
		{"GET /connectors?expand=nonsense", "", 200, `"no-status":{}`},

		{"POST /connectors", `{"name":" new ","config":{"tasks.max":1,"on":true}}`, 201, `"tasks.max":"1"`},
		{"POST /connectors/", `{"name":"new","config":{}}`, 201, `"name":"new"`},
		{"POST /connectors", `{"name":"a/b c","config":{}}`, 409, `{"error_code":409,"message":"Connector a/b c already exists"}`},
		{"POST /connectors", `{"name":"slow","config":{}}`, 500, `Request timed out`},
		{"POST /connectors", `{"name":"broken","config":{}}`, 500, `{"error_code":500,"message":"the disk is on fire"}`},
		{"POST /connectors", `{"name":"panic","config":{}}`, 500, `internal error`},
		{"POST /connectors", `{"name":"x"}`, 400, `no \"config\" object`},
		{"POST /connectors", "{\"name\":\"Z\xfcrich\"}", 400, "not in UTF-8 at line 1, column 11"},
		{"POST /connectors", "x", 400, "malformed JSON at line 1, column 1"},
		{"POST /connectors", "{\n\"name\":\"x\",\n\"config\":", 400, "malformed JSON at line 3, column 10"},
		{"POST /connectors", `{"name":"x","config":{}}}`, 400, "malformed JSON"},
		{"POST /connectors", ``, 400, "no body"},
		{"POST /connectors", `{"name":"x","config":{},"Name":"y"}`, 400, `both \"Name\" and \"name\"`},
		{"PATCH /connectors/new/config", ` null`, 400, "the request's body is null"},
		{"POST /connectors", `{"name":"x","config":{},"later":1}`, 400, `unknown field`},
		{"POST /connectors", `{"name":"x","config":{"k":{"nested":1}}}`, 400, `setting \"k\"`},
		{"POST /connectors", `[]`, 400, `wrong shape: expected a JSON object with \"name\" and \"config\", found an array`},
		{"POST /connectors", `{"name":[1]}`, 400, `\"name\": a value must be a string`},
		{"POST /connectors", `{"name":"a","config":[]}`, 400, `\"config\" must be an object, found an array`},

		{"POST /connectors/flat1", `{"max.tasks":2}`, 201, `"tasks.max":"2"`},
		{"POST /connectors/flat2", `{"connect.topicnames":"a; b;"}`, 201, `"topics":"a,b"`},
		{"POST /connectors/flat3", `{"connect.topicname":"a","transforms":"t"}`, 201, `"transforms":"t,topicname"`},
		{"POST /connectors/flat4", `{"key.converter":"org.apache.rocketmq.connect.runtime.converter.record.StringConverter"}`, 201, "kafka"},
		{"POST /connectors/x", `{"connector.class":"org.apache.rocketmq.connect.file.FileSinkConnector"}`, 400, "do not run here"},
		{"POST /connectors/x", `{"max.tasks":2,"tasks.max":3}`, 400, "remove one"},
		{"POST " + existingPath, `{}`, 409, "already exists"},
		{"POST " + existingPath + "/stop", "", 204, ""},
		{"GET " + existingPath + "/stop", "", 405, "Method Not Allowed"},

		{"POST /connectors/c/signals", `{"id":"7","type":"stop-snapshot"}`, 202, `{"id":"7"}`},
		{"POST /connectors/c/signals", `{"type":"reload"}`, 400, "one of execute-snapshot"},
		{"POST /connectors/c/signals", `{"type":"execute-snapshot"}`, 400, "data-collections"},
		{"POST /connectors/c/signals", `{"type":"stop-snapshot","data":{"tables":["a.b"]}}`, 400, "unknown field"},
		{"POST /connectors/c/signals", `{"type":"stop-snapshot","data":{"type":"fast"}}`, 400, "blocking or replace"},
		{"POST /connectors/c/signals", `{"type":"log","data":{"additional-conditions":[{}]}}`, 400, "filter"},
		{"POST /connectors/c/signals", strings.Repeat(" ", maxSignalBytes+1), 413, "larger than"},

		{"GET " + existingPath, "", 200, `"name":"a/b c"`},
		{"GET /connectors/none", "", 404, `{"error_code":404,"message":"Connector none not found"}`},
		{"DELETE " + existingPath, "", 204, ""},
		{"DELETE /connectors/none", "", 404, `"error_code":404`},

		{"GET " + existingPath + "/config", "", 200, `{"html":"<&>"}`},
		{"PUT " + existingPath + "/config", `{"a":1}`, 200, `"a":"1"`},
		{"PUT /connectors/other/config", `{"a":"1"}`, 201, `"name":"other"`},
		{"PUT /connectors/other/config", `null`, 400, "body is null"},
		{"PUT /connectors/other/config", `"a"`, 400, "expected a JSON object of keys and values, found a string"},
		{"PATCH " + existingPath + "/config", `{"deleted":null}`, 200, `"name":"a/b c"`},

		{"GET " + existingPath + "/status", "", 200, `"trace":"why"`},
		{"GET " + existingPath + "/offsets", "", 200, `"offsets"`},
		{"GET " + existingPath + "/topics", "", 200, `{"a/b c":{"topics":["a"]}}`},
		{"GET /connectors/none/topics", "", 200, `{"none":{"topics":[]}}`},
		{"PUT " + existingPath + "/topics/reset", "", 202, ""},
		{"PUT " + existingPath + "/pause", "", 202, ""},
		{"PUT " + existingPath + "/resume", "", 202, ""},
		{"PUT " + existingPath + "/stop", "", 204, ""},
		{"POST " + existingPath + "/restart", "", 204, ""},
		{"POST " + existingPath + "/restart?includeTasks=true", "", 202, `"tasks":[`},
		{"POST " + existingPath + "/restart?includeTasks=perhaps", "", 400, "includeTasks"},

		{"GET " + existingPath + "/tasks", "", 200, `[]`},
		{"GET " + existingPath + "/tasks-config", "", 200, `{}`},
		{"GET " + existingPath + "/tasks/0/status", "", 200, `{"id":0,"state":"FAILED"`},
		{"GET " + existingPath + "/tasks/7/status", "", 404, "No status found for task a/b c-7"},
		{"GET " + existingPath + "/tasks/x/status", "", 404, "HTTP 404"},
		{"POST " + existingPath + "/tasks/0/restart", "", 204, ""},

		{"GET /connector-plugins", "", 200, `[{"class":"x","type":"sink"}]`},
		{"GET /connector-plugins?connectorsOnly=false", "", 200, `"class":"x"`},
		{"GET /connector-plugins/x/config", "", 200, `[]`},
		{"PUT /connector-plugins/x/config/validate", `{}`, 200, `"error_count":1`},

		{"GET /admin/loggers/", "", 200, `{"root":{"level":"INFO","last_modified":null}}`},
		{"GET /admin/loggers/worker.a%2Fb", "", 200, `{"level":"INFO","last_modified":null}`},
		{"GET /admin/loggers/none", "", 404, `{"error_code":404,"message":"Logger none not found."}`},
		{"PUT /admin/loggers/worker.a%2Fb", `{"level":"debug","more":1}`, 200, `["worker.a/b"]`},
		{"GET /admin/loggers/worker.a%2Fb", "", 200, `{"level":"DEBUG","last_modified":1`},
		{"PUT /admin/loggers/root?scope=worker", `{"level":"debug"}`, 200, `["root","worker","worker.a/b"]`},
		{"PUT /admin/loggers/root?scope=other", `{"level":"debug"}`, 200, `["root","worker","worker.a/b"]`},
		{"PUT /admin/loggers/root?scope=cluster", `{"level":"debug"}`, 204, ""},
		{"PUT /admin/loggers/root?scope=cluster", `{"level":"loud"}`, 404, "invalid log level"},
		{"PUT /admin/loggers/root", `{"level":"loud"}`, 404, "invalid log level 'loud'"},
		{"PUT /admin/loggers/root", `{}`, 400, "Desired 'level' parameter was not specified in request."},
		{"PUT /admin/loggers/root", ``, 400, "no body"},

		{"GET /health", "", 200, `"status":"healthy"`},
		{"GET /metrics", "", 200, ""},
	} {
		t.Run(test.call+test.body, func(t *testing.T) {
			method, path, _ := strings.Cut(test.call, " ")

			answer := call(handler, method, path, test.body)

			body := answer.Body.String()
			if answer.Code != test.status || !strings.Contains(body, test.want) {
				t.Fatalf("%d %s, want %d with %s", answer.Code, body, test.status, test.want)
			}
			if answer.Code >= 400 {
				var e api.Error
				if err := json.Unmarshal([]byte(body), &e); err != nil || e.ErrorCode != answer.Code || e.Message == "" {
					t.Errorf("the error is %s (%v)", body, err)
				}
			}
			hasNoBody := answer.Code == 204 || answer.Code == 202 && test.want == ""
			if hasNoBody && body != "" {
				t.Errorf("the answer has a body: %s", body)
			}
		})
	}
}

func TestACreatedConnectorHasALocation(t *testing.T) {
	worker := &fakeWorker{isReady: true}

	answer := call(newHandler(t, worker), "POST", "/connectors", `{"name":" x/y ","config":{}}`)

	if got := answer.Header().Get("Location"); got != "http://localhost:8083/connectors/x%2Fy" {
		t.Errorf("the location is %q", got)
	}
}

func TestALevelForTheWholeGroupIsRequestedFromTheWorker(t *testing.T) {
	worker := &fakeWorker{isReady: true}

	call(newHandler(t, worker), "PUT", "/admin/loggers/worker?scope=cluster", `{"level":"debug"}`)

	if worker.requestedLevel != "worker=debug" {
		t.Errorf("requested %q", worker.requestedLevel)
	}
}

func TestCallsAreRefusedUntilTheWorkerIsReady(t *testing.T) {
	handler := newHandler(t, &fakeWorker{})

	answer := call(handler, "GET", "/connectors", "")
	if answer.Code != 503 || answer.Header().Get("Retry-After") == "" {
		t.Errorf("%d %s", answer.Code, answer.Body)
	}

	// Levels of this process can be changed, since its log tells why it does not start.
	for query, want := range map[string]int{"": 200, "?scope=cluster": 503} {
		answer := call(handler, "PUT", "/admin/loggers/root"+query, `{"level":"debug"}`)
		if answer.Code != want {
			t.Errorf("a level, with %q: %d %s", query, answer.Code, answer.Body)
		}
	}
}

func TestWhereAdminIsServed(t *testing.T) {
	for name, test := range map[string]struct {
		isSeparate bool
		listeners  []net.Listener
		want       []int // status of /admin/loggers at each endpoint
	}{
		"with everything else": {false, nil, []int{200}},
		"nowhere":              {true, nil, []int{404}},
		"on its own listener":  {true, []net.Listener{newListener(t)}, []int{404, 200}},
	} {
		cfg := newConfig(t)
		cfg.SeparateAdmin, cfg.AdminListeners = test.isSeparate, test.listeners
		endpoints := New(cfg, &fakeWorker{isReady: true}).endpoints

		var got []int
		for i, endpoint := range endpoints {
			got = append(got, call(endpoint.Handler, "GET", "/admin/loggers", "").Code)

			hasConnectors := call(endpoint.Handler, "GET", "/connectors", "").Code == 200
			if hasConnectors != (i == 0) {
				t.Errorf("%s: endpoint %d serves /connectors: %v", name, i, hasConnectors)
			}
		}
		if d := cmp.Diff(test.want, got); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
}

func TestAPortInUseIsNamed(t *testing.T) {
	listeners, err := Listen("127.0.0.1:0, http://127.0.0.1:0/")
	if err != nil || len(listeners) != 2 {
		t.Fatal(listeners, err)
	}
	defer listeners[0].Close()
	defer listeners[1].Close()
	inUse := listeners[1].Addr().String()

	_, err = Listen("127.0.0.1:0,http://" + inUse)

	if err == nil || !strings.Contains(err.Error(), inUse) || !strings.Contains(err.Error(), "--rest-listen") {
		t.Fatalf("got %v", err)
	}
}

func TestATooLargeBodyIsToldTheLimit(t *testing.T) {
	handler := newHandler(t, &fakeWorker{isReady: true})
	body := strings.Repeat(" ", maxBodySize+1)
	for _, test := range []struct{ method, path string }{
		{"POST", "/connectors"},         // may be forwarded
		{"PUT", "/connectors/x/config"}, // here, too
		{"POST", "/connectors/x/tasks"}, // is signed
		{"PUT", "/connector-plugins/x/config/validate"},
	} {
		answer := call(handler, test.method, test.path, body)
		if answer.Code != http.StatusRequestEntityTooLarge || !strings.Contains(answer.Body.String(), "larger than 8388608 bytes") {
			t.Errorf("%s %s: %d %s", test.method, test.path, answer.Code, answer.Body)
		}
	}
}
