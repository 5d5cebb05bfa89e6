package pipelines

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// startWithTenant starts a server with the users admin and ada. as makes a request as a user, and allow gives ada an ACL.
func startWithTenant(t *testing.T, s *testenv.Penstock, environment ...string) (
	as func(user, method, path string, body any) string, allow func(access.ResourceType, string, access.Operation),
) {
	password := filepath.Join(s.Dir, "password")
	must(t, os.WriteFile(password, []byte("admin-password"), 0o600))
	s.Env = append(s.Env, "PENSTOCK_BOOTSTRAP_USER=admin", "PENSTOCK_BOOTSTRAP_PASSWORD_FILE="+password)
	s.Env = append(s.Env, environment...)
	s.Start(t)

	as = func(user, method, path string, body any) string {
		encoded, _ := json.Marshal(body)
		request, err := http.NewRequestWithContext(t.Context(), method, s.Client().Base+path, bytes.NewReader(encoded))
		must(t, err)
		request.SetBasicAuth(user, user+"-password")
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		must(t, err)
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		return string(text)
	}
	allow = func(kind access.ResourceType, prefix string, op access.Operation) {
		rule := access.Rule{Subject: "User:ada", Operation: op, Type: kind, Name: prefix, IsPrefix: true, From: access.Any}
		as("admin", "PATCH", "/api/v1/access/rules", api.RuleChange{Add: []access.Rule{rule}})
	}
	as("admin", "POST", "/api/v1/access/users", api.NewUser{Name: "ada", Password: "ada-password"})
	return as, allow
}

func TestATenantsPipelinePollsButCannotUseTheServersOwnResources(t *testing.T) {
	tier.In(t, tier.Full)
	db, s := newDatabase(t, postgres), testenv.NewPenstock(t, []string{postgres, "jdbc"})
	db.exec("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1)")
	as, allow := startWithTenant(t, s)
	allow(access.Connector, "shop", access.All)
	allow(access.Topic, "shop", access.All)
	allow(access.Plugin, "postgres", access.All)
	allow(access.Plugin, "jdbc", access.All)
	expect := func(name, source, target, want string) {
		response := as("ada", "PUT", "/pipelines/"+name, api.Pipeline{
			Name:    name,
			Source:  api.PipelineSource{URL: source, Changes: "poll", Every: "1s"},
			Targets: map[string]api.PipelineTarget{"a": {URL: "sqlite://" + filepath.Join(s.Dir, target)}},
		})
		testenv.Eventually(t, patience, name+" has "+want+" after "+response, func() bool {
			return strings.Contains(response+as("ada", "GET", "/pipelines/"+name+"/status", nil), want)
		})
	}

	expect("shop", db.url, "copy.db", `"counts":{"streaming":1}`)
	expect("shop-data", db.url, "data/copy.db", "add data-directory to tenant.grants")
	expect("shop-broker", "postgres://ada@"+s.Broker+"/shop", "other.db", "add listeners to tenant.grants")
}

func TestEventsNeedTheRightsOfTheirOwner(t *testing.T) {
	tier.In(t, tier.Full)
	db, hook, s := newDatabase(t, postgres), startHook(t), testenv.NewPenstock(t, []string{postgres, "events", "http"})
	db.exec("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1)")
	as, allow := startWithTenant(t, s, "PENSTOCK_TENANT_HTTP_ALLOWED=hooks.example.com")
	apply := func(target api.PipelineTarget, want string) {
		file := api.Pipeline{Name: "shop", Source: api.PipelineSource{URL: db.url}, Targets: map[string]api.PipelineTarget{"a": target}}
		if text := as("ada", "PUT", "/pipelines/shop", file); !strings.Contains(text, want) {
			t.Fatalf("the response lacks %q: %s", want, text)
		}
	}
	awaitStatus := func(want string) {
		testenv.Eventually(t, patience, "the status has "+want, func() bool {
			return strings.Contains(as("ada", "GET", "/pipelines/shop/status", nil), want)
		})
	}
	allow(access.Connector, "shop", access.All)
	allow(access.Topic, "shop", access.All)
	allow(access.Plugin, "postgres", access.All)
	allow(access.Plugin, "events", access.All)
	allow(access.Plugin, "http", access.All)

	apply(hook.target, "tenant.http.allowed")
	apply(api.PipelineTarget{URL: "kafka://", Topic: "other.{table}"}, "created")
	awaitStatus("on topic other.t")
	allow(access.Topic, "other.", access.Write)
	awaitStatus(`"counts":{"streaming":1}`)

	// The owner leaves, and a super user takes the pipeline over.
	const ada = "/api/v1/access/users/ada"
	awaitAdminsStatus := func(want string) {
		testenv.Eventually(t, patience, "the status has "+want, func() bool {
			return strings.Contains(as("admin", "GET", "/pipelines/shop/status", nil), want)
		})
	}
	if text := as("admin", "DELETE", ada, nil); !strings.Contains(text, "owns pipeline shop.") {
		t.Fatalf("deleting the owner gives %q", text)
	}
	as("admin", "PATCH", ada, api.UserChange{IsDisabled: new(true)})
	awaitAdminsStatus("its owner ada is disabled")

	targets := map[string]api.PipelineTarget{"a": {URL: "kafka://", Topic: "other.{table}"}}
	as("admin", "PUT", "/pipelines/shop", api.Pipeline{Name: "shop", Source: api.PipelineSource{URL: db.url}, Targets: targets})
	if text := as("admin", "DELETE", ada, nil); text != "" {
		t.Errorf("deleting the former owner gives %q", text)
	}
	testenv.Eventually(t, patience, "the pipeline streams again", func() bool {
		status := as("admin", "GET", "/pipelines/shop/status", nil)
		return strings.Contains(status, `"counts":{"streaming":1}`) && !strings.Contains(status, "its owner")
	})
}
