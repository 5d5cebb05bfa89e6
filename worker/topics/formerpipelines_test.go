package topics

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/rest/api"
)

func TestRecordsOfAConnectorThatIsAPipelineKeepTheirFormats(t *testing.T) {
	file := api.Pipeline{Name: "shop", Source: api.PipelineSource{URL: "db://u:[hidden]@h/shop"}}
	secret := map[string]string{"replica.secret": "s"}
	present := &Pipeline{
		Version:       pipelineVersion,
		ID:            "klmnopqrst",
		File:          file,
		Connectors:    map[string]map[string]string{"shop.source": secret},
		Settings:      map[string]string{"connector.class": "pipeline", "name": "shop", "source.url": file.Source.URL},
		PlainSettings: map[string]string{"secret": "${sealed:0a1b2c3d:c2VhbGVk}"},
		Predecessors:  []string{"abcdefghij"},
		IsPaused:      true,
		IsStopped:     true,
	}
	former := FormerPipeline{Version: 1, IDs: []string{"abcdefghij"}, File: file, Connector: "shop.source", Config: secret}

	golden.Compare(t, "pipelines/pipeline-7.json", encodeJSON(present))
	golden.Compare(t, "pipelines/former-1.json", encodeJSON(former))
	if got := decodePipeline("shop", encodeJSON(present)); !reflect.DeepEqual(got, present) {
		t.Errorf("got %+v, want %+v", got, present)
	}
	if got := decodeFormerPipeline(encodeJSON(former)); !reflect.DeepEqual(got, former) {
		t.Errorf("got %+v, want %+v", got, former)
	}
	if later := decodeFormerPipeline([]byte(`{"version": 2}`)); !strings.Contains(fmt.Sprint(later.Problem), "upgrade") {
		t.Errorf("a later version gives %+v", later)
	}
}
