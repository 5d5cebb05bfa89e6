package http

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestHolderHonorsRetryAfterAndRepeatsOnlyTheFailedRequest(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	var askedAt, resumedAt atomic.Pointer[time.Time]
	s := startServer(t, func(w http.ResponseWriter, _ received, n int) {
		switch n {
		case 1:
			askedAt.Store(new(time.Now()))
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusTooManyRequests)
		case 2:
			resumedAt.Store(new(time.Now()))
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	task := startSink(t, "http.url="+s.URL, "http.refusals=hold")

	task.Write(values("a", "b", "c")...)

	task.Expect(3)
	expectLines(t, s.lines(), "POST / a", "POST / b", "POST / b", "POST / b", "POST / c")
	if pause := resumedAt.Load().Sub(*askedAt.Load()); pause < time.Second {
		t.Errorf("the pause was %v", pause)
	}
}

func TestHolderHalvesBatchesThatAreTooLargeAndKeepsTheSize(t *testing.T) {
	s := startServer(t, func(w http.ResponseWriter, r received, _ int) {
		if len(r.body) > 10 {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		}
	})
	task := startSink(t, "http.url="+s.URL, "http.refusals=hold", "batching.enabled=true", "batch.separator=,", "batch.suffix=.")

	task.Write(values("aaa", "bbb", "ccc", "ddd", "eee", "fff")...)
	task.Expect(6)
	task.Write(values("ggg", "hhh", "iii")...)
	task.Expect(9)

	expectLines(t, s.lines(), "POST / aaa,bbb,ccc,ddd,eee,fff.", "POST / aaa,bbb.", "POST / ccc,ddd.", "POST / eee,fff.",
		"POST / ggg,hhh.", "POST / iii.")
}
