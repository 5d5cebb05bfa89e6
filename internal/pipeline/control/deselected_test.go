package control

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
)

func TestATableShowsAsDroppedIfItsSourceDoesNotTellTheSinks(t *testing.T) {
	target := Side{Tables: map[string]connectapi.TableStatus{"t": {State: connectapi.TableStreaming}}}
	for cause, want := range map[string]string{"": api.TableStreaming, "its topic is deselected": api.TableDropped} {
		source := connectapi.TableStatus{State: connectapi.TableDropped, Cause: cause}

		if got := describeInTarget(source, target, "t", false); got.State != want || got.Cause != cause {
			t.Errorf("with the cause %q, got %+v, want %s", cause, got, want)
		}
	}
}
