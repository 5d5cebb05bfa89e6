package lake

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/cloud"
)

func TestStoreThatHangsIsNamedAndTriedAgain(t *testing.T) {
	withoutClientRetries(t)

	for name, begin := range map[string]http.HandlerFunc{
		"before the request is read": func(http.ResponseWriter, *http.Request) {},
		"within the answer": func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			w.WriteHeader(http.StatusServiceUnavailable)
			_ = http.NewResponseController(w).Flush()
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBucket(t)
			h := b.harness(t)
			h.write(strs(0, 5)...)
			reports, mended := make(chan string, 100), make(chan struct{})
			watch := h.task.store.(*cloud.Store).Stalls
			usual := *watch
			watch.ReportAfter, watch.Timeout = 20*time.Millisecond, time.Second
			h.task.store.(*cloud.Store).ReportStallsTo(func(waitingFor string) { reports <- waitingFor })
			b.set(func(w http.ResponseWriter, r *http.Request) bool {
				if r.Method == http.MethodPut {
					begin(w, r)
					<-mended
				}
				return r.Method == http.MethodPut
			})

			_, err := h.sink.Commit(t.Context(), true)
			close(mended)

			if connectapi.KindOf(err) != connectapi.Transient {
				t.Errorf("the commit returns %v", err)
			}
			close(reports)
			isNamed, last := false, ""
			for last = range reports {
				isNamed = isNamed || strings.HasPrefix(last, "the store to respond to PUT 127.0.0.1")
			}
			if !isNamed || last != "" {
				t.Errorf("the wait was shown: %v; the last report is %q", isNamed, last)
			}

			*watch = usual
			b.set(nil)
			h.commit(true)
			checkStrs(t, b.download(t, h), 5)
		})
	}
}
