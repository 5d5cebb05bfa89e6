package e2e

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestBusesInABrowser(t *testing.T) {
	tier.In(t, tier.Browser)
	testenv.Need(t, "browser")
	s := server(t)
	rule := api.BusRule{Name: "all", Pattern: json.RawMessage(`{"type": ["order"]}`)}
	rule.Targets = map[string]api.BusTarget{"copy": {Topic: "copies"}}
	expired := `{"specversion": "1.0", "id": "e1", "source": "/shop", "type": "order", "expirytime": "2020-01-01T00:00:00Z"}`

	err := errors.Join(s.Client().PutBus(t.Context(), api.Bus{Name: "shop"}), s.Client().PutBusRules(t.Context(), "shop", rule))
	if _, publishErr := s.Client().Publish(t.Context(), "shop", json.RawMessage(expired)); err != nil || publishErr != nil {
		t.Fatal(err, publishErr)
	}

	inBrowser(t, s, "buses.test.js")
}
