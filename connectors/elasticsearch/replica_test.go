package elasticsearch

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
)

func TestEndpointGivesValidSettings(t *testing.T) {
	parts := map[string]string{"host": "search", "path": "/es/", "user": "me", "password": "secret"}
	values := endpoint("https").Fill(func(name string) string { return parts[name] })
	values["replica.enabled"] = "true"

	set, err := config.Check(config.Config(configOf(t, values)), connectapi.RecordShape{})
	if err != nil {
		t.Fatal(err)
	}
	if got := set.Servers[0].String(); got != "https://search:9200/es" || set.Username != "me" || set.Password != "secret" {
		t.Errorf("got %s for the user %s", got, set.Username)
	}

	values["index.name.format"] = "x-${topic}"
	if _, err = config.Check(config.Config(configOf(t, values)), connectapi.RecordShape{}); err == nil {
		t.Fatal("a setting without effect was accepted")
	}
	contains(t, err.Error(), "index.name.format", "replica.enabled")
}
