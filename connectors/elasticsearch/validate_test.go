package elasticsearch

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/validation"
)

func TestValidationDoesNotReadALongAnswer(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(make([]byte, 2*cluster.MaxShortReply))
	}))
	defer server.Close()

	findings, err := validation.Check(t.Context(), config.Config(configOf(t, map[string]string{"connection.url": server.URL})))

	contains(t, fmt.Sprint(findings, err), fmt.Sprint("larger than ", cluster.MaxShortReply))
}
