package elasticsearch

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

func TestALongAnswerSplitsTheRequestAndThenFailsTheTask(t *testing.T) {
	f := newFake(t, func(int) fault { return fault{garbage: strings.Repeat(" ", 2<<20)} })
	r := newRun(t, "t", f.URL, map[string]string{"max.retries": "1", "max.in.flight.requests": "1", "linger.ms": "60000"})

	r.write(t, rec{key: text("a"), value: jsonValue(`{}`)}, rec{key: text("b"), value: jsonValue(`{}`)})

	contains(t, r.flushErr(t).Error(), "sending 1 documents", "the response is too long")
}

func TestOfManyLargeMappingsOnlyTheNewestIsRead(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/logs/_mapping":
			_, _ = w.Write(make([]byte, cluster.MaxIndexReply+1))
		case "/logs/_settings/index.uuid":
			_, _ = io.WriteString(w, `{"logs-1":{},"logs-2":{}}`)
		case "/logs-2/_mapping":
			_, _ = io.WriteString(w, `{"logs-2":{"mappings":{"properties":{"n":{"type":"long"}}}}}`)
		}
	}))
	defer server.Close()

	current, err := newRun(t, "logs", server.URL, nil).env.Admin.ReadMapping(t.Context(), "logs")

	if err != nil || len(current.ByIndex) != 2 || mapping.FindField(mapping.Properties(current.Newest), "n") == nil {
		t.Errorf("got %v, %v", current, err)
	}
}
