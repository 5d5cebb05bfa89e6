package searchtarget

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

func TestAStateIsReadWhenTheNewIndexOfStatesHasItsShard(t *testing.T) {
	var requests atomic.Int64
	starting := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Elastic-Product", "Elasticsearch")
		if requests.Add(1) <= 2 {
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprint(w, `{"error":{"type":"no_shard_available_action_exception","reason":"No shard available"},"status":503}`)
			return
		}
		fmt.Fprint(w, `{"_seq_no":1,"_primary_term":1,"_source":{"version":1,"revision":7,"state":{}}}`)
	}))
	defer starting.Close()

	s, err := connect(t, starting.URL).readSlot(t.Context(), "orders")

	if err != nil || s.Record.Revision != 7 {
		t.Errorf("got %+v and %v, want the revision 7", s, err)
	}
}
