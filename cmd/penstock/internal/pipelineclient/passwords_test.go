package pipelineclient

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/rest/api"
)

func TestAnotherServerGetsNoPasswordOfTheClient(t *testing.T) {
	t.Setenv("PGPASSWORD", "secret")
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	s := &Session{Session: &client.Session{Worker: &api.Client{Base: server.URL, HTTP: server.Client()}}}
	p := api.Pipeline{Name: "shop", Source: api.PipelineSource{URL: "postgres://a@db/shop"}}

	if got := s.WithPasswords(t.Context(), p); got.Source.URL != p.Source.URL {
		t.Errorf("the server gets %s", got.Source.URL)
	}
}

func TestAPasswordVariableServesOneLogin(t *testing.T) {
	for target, want := range map[string]bool{"postgres://a@other/x": false, "postgres://a@db:5432/x": true, "mysql://a@other/x": true} {
		p := api.Pipeline{Targets: map[string]api.PipelineTarget{"t": {URL: target}}}
		p.Source.URL = "postgres://a@db/shop"

		if found := LoginsOf(p); !found[0].usesVariable || found[1].usesVariable != want {
			t.Errorf("%s gives %+v", target, found)
		}
	}
}
