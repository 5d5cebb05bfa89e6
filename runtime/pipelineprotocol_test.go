package runtime

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/plugins"
)

func TestAPluginStartsForAPipelineOnlyIfItSpeaksThePipelineProtocol(t *testing.T) {
	r := newTestRuntime(t)
	built, err := r.Plugins().Find(t.Context(), plugins.Selector{Class: "file-sink"})
	if err != nil {
		t.Fatal(err)
	}
	forPipelines := &connectapi.Capabilities{Endpoints: []connectapi.Endpoint{{Schemes: []string{"db"}}}}

	for name, c := range map[string]struct {
		version   int
		can       *connectapi.Capabilities
		config    string
		isRefused bool
	}{
		"the version that the SDK sets": {built.PipelineProtocol, forPipelines, "replica.enabled=true", false},
		"no version":                    {0, forPipelines, "replica.enabled=true", true},
		"a later version":               {plugins.PipelineProtocol + 1, forPipelines, "replica.enabled=true", true},
		"outside of a pipeline":         {0, forPipelines, "topics=orders", false},
		"a plain connector":             {0, nil, "replica.enabled=true", false},
	} {
		class := new(*built)
		class.PipelineProtocol, class.Capabilities = c.version, c.can

		process, err := r.startPlugin(t.Context(), class, configOf(c.config), slog.New(slog.DiscardHandler))

		if err == nil {
			_ = process.Stop(t.Context())
		}
		if (err != nil) != c.isRefused || strings.Contains(fmt.Sprint(err), "rebuild the plugin") != c.isRefused {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
}
