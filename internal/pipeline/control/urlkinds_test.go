package control

import (
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/plugins"
)

func TestASlowPluginIsNotCalledMissing(t *testing.T) {
	for path, isCertain := range map[string]bool{
		"/slow/penstock-connector-files":       true,
		"/slow/penstock-connector-files-1.2.0": true,
		"/slow/penstock-connector-file":        false,
	} {
		timeout := &host.StartError{Path: path, Reason: host.NoHandshake, Timeout: 30 * time.Second}
		file := api.Pipeline{Name: "shop", Source: api.PipelineSource{URL: "file:///exports"}}
		in := Input{Pipeline: features.Resolve(file, nil), Unavailable: []plugins.Problem{{Path: path, Err: timeout}}}

		_, err := Compile(in)

		if err == nil || !strings.Contains(err.Error(), path+": no handshake within 30s") {
			t.Fatalf("the error for %s is %v", path, err)
		}
		if advises := strings.Contains(err.Error(), "plugin install"); advises == isCertain {
			t.Errorf("the error for %s is %v", path, err)
		}
	}
}
