package control

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
)

func TestADocumentThatIsTooLargeIsAProblemOfEachTarget(t *testing.T) {
	source := connectapi.TableStatus{State: connectapi.TableStreaming, LeftOutRows: 1, Cause: "id=7 is too large"}
	target := Side{Name: "copy", Tables: map[string]connectapi.TableStatus{"t": {State: connectapi.TableStreaming}}}

	state := describeInTarget(source, target, "t", false)
	problems := problemsOf(&api.PipelineStatus{
		Targets: []api.PipelineConnector{{Name: "copy"}},
		Tables:  []api.PipelineTable{{Name: "products", Targets: map[string]api.TableState{"copy": state}}},
	})

	if state.LeftOutRows != 1 || state.Cause != source.Cause || len(problems) != 1 {
		t.Errorf("the state is %+v, and the problems are %q", state, problems)
	}
}
