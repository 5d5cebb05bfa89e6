package rest

import (
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/client"
	"github.com/penstockio/penstock/runtime/schemas/registry"
)

// TestSchemaCalls makes the calls of Confluent's schema registry, one after the other, with each of the errors that clients
// know by their codes.
func TestSchemaCalls(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	schemas := registry.New(clients, kafka.TopicSpec{Name: registry.DefaultTopic, Replication: 1}, slog.New(slog.DiscardHandler))
	t.Cleanup(schemas.Close)
	config := newConfig(t)
	config.Schemas = schemas
	handler := New(config, &fakeWorker{isReady: true, isStarted: true}).endpoints[0].Handler

	const (
		number   = `{"schema":"{\"type\":\"record\",\"name\":\"A\",\"fields\":[{\"name\":\"x\",\"type\":\"int\"}]}"}`
		text     = `{"schema":"{\"type\":\"record\",\"name\":\"A\",\"fields\":[{\"name\":\"x\",\"type\":\"string\"}]}"}`
		wider    = `{"schema":"{\"type\":\"record\",\"name\":\"A\",\"fields\":[{\"name\":\"x\",\"type\":\"long\"}]}"}`
		usesA    = `{"schema":"{\"type\":\"record\",\"name\":\"B\",\"fields\":[{\"name\":\"a\",\"type\":\"A\"}]}","references":[{"name":"A","subject":"a/b","version":1}]}`
		subject  = "/subjects/a%2Fb"
		versions = subject + "/versions"
	)
	for _, step := range []struct {
		call   string
		body   string
		status int
		want   string // part of the answer
	}{
		{"GET /schemas/types", "", 200, `["JSON","PROTOBUF","AVRO"]`},
		{"GET /subjects", "", 200, `[]`},
		{"GET /config", "", 200, `{"compatibilityLevel":"BACKWARD"}`},
		{"GET /mode", "", 200, `{"mode":"READWRITE"}`},
		{"GET " + versions, "", 404, `"error_code":40401`},
		{"POST " + subject, number, 404, `"error_code":40401`},
		{"POST " + versions, `{"schema":"{"}`, 422, `"error_code":42201`},
		{"POST " + versions, `{"schema":""}`, 422, `"error_code":42201`},
		{"POST " + versions, `{"schemaType":"XML","schema":"<a/>"}`, 422, `"error_code":42201`},

		{"POST " + versions, number, 200, `"id":1`},
		{"POST " + versions, number, 200, `"id":1`},
		{"POST " + subject, number, 200, `"subject":"a/b","version":1,"id":1`},
		{"POST " + subject, text, 404, `"error_code":40403`},
		{"POST " + versions, text, 409, `"error_code":409`},
		{"POST /compatibility" + versions + "/latest", text, 200, `{"is_compatible":false}`},
		{"POST /compatibility" + versions + "/latest?verbose=true", text, 200, `TYPE_MISMATCH`},
		{"POST /compatibility" + versions, wider, 200, `{"is_compatible":true}`},
		{"POST /compatibility" + versions + "/7", text, 404, `"error_code":40402`},
		{"POST /compatibility/subjects/new/versions/latest", text, 200, `{"is_compatible":true}`},
		{"POST /compatibility/subjects/new/versions/1", text, 404, `"error_code":40402`},
		{"POST /compatibility" + versions + "?verbose=true", wider, 200, `{"is_compatible":true,"messages":[]}`},
		{"POST /compatibility" + versions + "?verbose=true", `{"schema":"{"}`, 200, `{"is_compatible":false,"messages":["Invalid schema`},
		{"POST " + versions, wider, 200, `"id":2`},
		{"POST /subjects/b/versions", usesA, 200, `"id":3`},

		{"GET /subjects", "", 200, `["a/b","b"]`},
		{"GET /subjects?subjectPrefix=a", "", 200, `["a/b"]`},
		{"GET " + versions, "", 200, `[1,2]`},
		{"GET " + versions + "?offset=1&limit=1", "", 200, `[2]`},
		{"GET " + versions + "?offset=2&deleted", "", 200, `[]`},
		{"HEAD /subjects", "", 200, ``},
		{"GET " + versions + "/1", "", 200, `"version":1,"id":1`},
		{"GET " + versions + "/latest", "", 200, `"version":2,"id":2`},
		{"GET " + versions + "/-1/schema", "", 200, `"long"`},
		{"GET " + versions + "/9", "", 404, `"error_code":40402`},
		{"GET " + versions + "/first", "", 422, `"error_code":42202`},
		{"GET " + versions + "/1/referencedby", "", 200, `[3]`},
		{"GET " + versions + "/LATEST", "", 200, `"version":2`},
		{"GET /v1/metadata/version", "", 200, `"version":`},
		{"GET /schemas/ids/1?fetchMaxId=true", "", 200, `"maxId":3`},
		{"GET /schemas/ids/3/schema?format=resolved", "", 200, `"name":"x"`},
		{"GET /subjects/b/versions/1/schema?format=resolved", "", 200, `"name":"x"`},
		{"GET /schemas/ids/3", "", 200, `"references":[{"name":"A","subject":"a/b","version":1}]`},
		{"GET /schemas/ids/1/schema", "", 200, `{"type":"record"`},
		{"GET /schemas/ids/1/subjects", "", 200, `["a/b"]`},
		{"GET /schemas/ids/1/versions", "", 200, `[{"subject":"a/b","version":1}]`},
		{"GET /schemas/ids/99", "", 404, `"error_code":40403`},

		{"GET /config" + strings.TrimPrefix(subject, "/subjects"), "", 404, `"error_code":40408`},
		{"PUT /config" + strings.TrimPrefix(subject, "/subjects"), `{"compatibility":"none"}`, 200, `{"compatibility":"NONE"}`},
		{"PUT /config" + strings.TrimPrefix(subject, "/subjects"), `{"compatibilityLevel":"NONE"}`, 200, `{"compatibility":"NONE"}`},
		{"PUT /config", `{"compatibility":"SOMETIMES"}`, 422, `"error_code":42203`},
		{"POST " + versions, text, 200, `"id":4`},
		{"DELETE /config" + strings.TrimPrefix(subject, "/subjects"), "", 200, `{"compatibilityLevel":"NONE"}`},
		{"GET /mode" + strings.TrimPrefix(subject, "/subjects"), "", 404, `"error_code":40409`},
		{"PUT /mode", `{"mode":"ASLEEP"}`, 422, `"error_code":42204`},
		{"PUT /mode" + strings.TrimPrefix(subject, "/subjects"), `{"mode":"READONLY"}`, 200, `{"mode":"READONLY"}`},
		{"POST " + versions, `{"schema":"\"int\""}`, 422, `"error_code":42205`},
		{"DELETE /mode" + strings.TrimPrefix(subject, "/subjects"), "", 200, `{"mode":"READONLY"}`},

		{"DELETE " + versions + "/1", "", 422, `"error_code":42206`},
		{"DELETE " + versions + "/3?permanent=true", "", 404, `"error_code":40407`},
		{"DELETE " + versions + "/3", "", 200, `3`},
		{"DELETE " + versions + "/3", "", 404, `"error_code":40406`},
		{"DELETE " + versions + "/3?permanent=true", "", 200, `3`},
		{"DELETE /subjects/b?permanent=true", "", 404, `"error_code":40405`},
		{"DELETE /subjects/b", "", 200, `[1]`},
		{"DELETE /subjects/b", "", 404, `"error_code":40404`},
		{"DELETE /subjects/b?permanent=true", "", 200, `[1]`},
		{"GET /subjects?deleted=true", "", 200, `["a/b"]`},

		// The same id in two contexts. A subject without a context is looked for in all of them.
		{"POST /contexts/lab/subjects/c/versions", `{"schema":"\"bytes\"","metadata":{},"ruleSet":null}`, 200, `"id":1`},
		{"GET /schemas/ids/1?subject=c", "", 200, `bytes`},
		{"GET /schemas/ids/1", "", 200, `record`},
		{"GET /subjects/c/versions/latest", "", 200, `"subject":":.lab:c"`},
		{"POST /subjects/c", `{"schema":"\"bytes\""}`, 200, `"subject":":.lab:c"`},
	} {
		method, path, _ := strings.Cut(step.call, " ")
		answer := call(handler, method, path, step.body)
		if answer.Code != step.status || !strings.Contains(answer.Body.String(), step.want) {
			t.Errorf("%s %s: got %d %s, want %d with %s", step.call, step.body, answer.Code, answer.Body, step.status, step.want)
		}
	}
}

func TestTheRegistryAndItsListsAreBounded(t *testing.T) {
	defer func(all, list int) { registry.MaxBytesForUsers, maxListBytes = all, list }(registry.MaxBytesForUsers, maxListBytes)
	registry.MaxBytesForUsers, maxListBytes = 1, len(`"int"`)

	_, clients := kafkatest.NewCluster(t)
	cfg := newSecuredConfig(t)
	cfg.Schemas = registry.New(clients, kafka.TopicSpec{Name: registry.DefaultTopic, Replication: 1}, slog.New(slog.DiscardHandler))
	t.Cleanup(cfg.Schemas.Close)
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Topic, "*", access.Read, access.Write)
	s := New(cfg, &fakeWorker{isReady: true, isStarted: true})
	const schema = `{"schema":"\"int\""}`

	expectAnswer(t, s, requestAs("shop", "POST /subjects/a/versions", schema), 200, "")
	expectAnswer(t, s, requestAs("shop", "POST /subjects/a/versions", schema), 200, "")
	expectAnswer(t, s, requestAs("shop", "POST /subjects/b/versions", schema), 403, "only super users")
	expectAnswer(t, s, requestAs("admin", "POST /subjects/b/versions", schema), 200, "")

	settings := map[string]string{"PUT /config/a": `{"compatibility":"FULL"}`, "PUT /mode/a": `{"mode":"READWRITE"}`}
	for call, body := range settings {
		expectAnswer(t, s, requestAs("shop", call, body), 403, "only super users")
		expectAnswer(t, s, requestAs("admin", call, body), 200, "")
		expectAnswer(t, s, requestAs("shop", call, body), 200, "")
	}

	expectAnswer(t, s, requestAs("shop", "GET /schemas", ""), 422, "Ask for 1 at a time")
	expectAnswer(t, s, requestAs("shop", "GET /schemas?limit=1&offset=1", ""), 200, `"subject":"b"`)

	const withReference = `{"schema":"\"int\"","references":[{"name":"x","subject":"a","version":1}]}`
	expectAnswer(t, s, requestAs("admin", "POST /subjects/c/versions", withReference), 200, "")
	expectAnswer(t, s, requestAs("shop", "GET /schemas?offset=2", ""), 422, "")
}

// TestClientLeavesLevelsAsTheyWere: a converter that accepts incompatible schemas must not turn the check off for others.
func TestClientLeavesLevelsAsTheyWere(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	stored := registry.New(clients, kafka.TopicSpec{Name: registry.DefaultTopic, Replication: 1}, slog.New(slog.DiscardHandler))
	t.Cleanup(stored.Close)
	config := newConfig(t)
	config.Schemas = stored
	server := httptest.NewServer(New(config, &fakeWorker{isReady: true, isStarted: true}).endpoints[0].Handler)
	t.Cleanup(server.Close)
	external, err := client.New(client.Config{URLs: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	register := func(text string, options schemas.RegisterOptions) error {
		_, err := external.Register(t.Context(), "a", schemas.Schema{Type: schemas.Avro, Text: text}, options)
		return err
	}
	tolerant := schemas.RegisterOptions{AcceptIncompatible: true}

	for _, text := range []string{`"int"`, `"string"`} {
		if err := register(text, tolerant); err != nil {
			t.Fatal(err)
		}
	}
	if err := register(`"boolean"`, schemas.RegisterOptions{}); schemas.CodeOf(err) != schemas.Incompatible {
		t.Errorf("a strict registration after a tolerant one returned %v, want a refusal", err)
	}

	if _, err := stored.SetLevel(t.Context(), "a", "FULL"); err != nil {
		t.Fatal(err)
	}
	if err := register(`"double"`, tolerant); schemas.CodeOf(err) != schemas.Incompatible {
		t.Errorf("a tolerant registration under the subject's own level returned %v, want a refusal", err)
	}
}

func TestUsersSeeTheContextsInWhichTheyMayRead(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	cfg := newSecuredConfig(t)
	cfg.Schemas = registry.New(clients, kafka.TopicSpec{Name: registry.DefaultTopic, Replication: 1}, cfg.Log)
	t.Cleanup(cfg.Schemas.Close)
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Topic, "m", access.Read)
	s := New(cfg, &fakeWorker{isReady: true, isStarted: true})
	for _, subject := range []string{":.both:a", ":.both:m", ":.both:z", ":.hidden:a"} {
		expectAnswer(t, s, requestAs("admin", "POST /subjects/"+subject+"/versions", `{"schema":"\"int\""}`), 200, "")
	}

	expectAnswer(t, s, requestAs("shop", "GET /contexts", ""), 200, `[".",".both"]`)
	expectAnswer(t, s, requestAs("admin", "GET /contexts", ""), 200, `[".",".both",".hidden"]`)
}

func TestSchemasAreTakenHoweverTheyWereSavedAndUpToTheirLimits(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	schemas := registry.New(clients, kafka.TopicSpec{Name: registry.DefaultTopic, Replication: 1}, slog.New(slog.DiscardHandler))
	t.Cleanup(schemas.Close)
	config := newConfig(t)
	config.Schemas = schemas
	handler := New(config, &fakeWorker{isReady: true, isStarted: true}).endpoints[0].Handler
	check := func(subject, body string, status int, want string) {
		t.Helper()
		answer := call(handler, "POST", "/subjects/"+subject+"/versions", body)
		if answer.Code != status || !strings.Contains(answer.Body.String(), want) {
			t.Errorf("%.60q: got %d %s, want %d with %s", body, answer.Code, answer.Body, status, want)
		}
	}
	long := func(size int) string {
		return `{"schema":"{\"type\":\"record\",\"name\":\"A\",\"doc\":\"` + strings.Repeat("x", size) + `\",\"fields\":[]}"}`
	}
	deep := func(depth int) string {
		return `{"schemaType":"PROTOBUF","schema":"syntax='proto3';` + strings.Repeat("message A{", depth) + strings.Repeat("}", depth) + `"}`
	}

	for _, body := range textfiletest.Forms(`{"schema":"\"string\""}` + "\n") {
		check("s", body, 200, `"id":1`)
	}
	check("s", `{"schema":"\ufeff\"string\"\r\n"}`, 200, `"id":1`)
	check("long", long(999_000), 200, `"id":2`)
	check("longer", long(1_010_000), 422, "at most 1000000")
	check("deep", deep(31), 200, `"id":3`)
	check("deeper", deep(32), 422, "less than 32")
}
