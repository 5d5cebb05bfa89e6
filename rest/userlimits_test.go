package rest

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/penstockio/penstock/access"
	"github.com/penstockio/penstock/access/accesstest"
	"github.com/penstockio/penstock/internal/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// stallingWorker does not finish creating the connector slow until it is told to.
type stallingWorker struct {
	echoWorker
	stalled atomic.Int64
	goOn    chan struct{}
}

func (w *stallingWorker) Create(ctx context.Context, request api.CreateRequest) (api.ConnectorInfo, error) {
	if request.Name == "slow" {
		w.stalled.Add(1)
		<-w.goOn
	}
	return w.echoWorker.Create(ctx, request)
}

// CatchUp is safe for concurrent use, unlike that of fakeWorker.
func (*stallingWorker) CatchUp(context.Context) error { return nil }

func TestCallsOfOneUserTakeTurns(t *testing.T) {
	cfg := newSecuredConfig(t)
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Connector, "*", access.All)
	worker := &stallingWorker{echoWorker: echoWorker{fakeWorker{isReady: true}}, goOn: make(chan struct{})}
	s := New(cfg, worker)

	const calls = 6
	var callers sync.WaitGroup
	for range calls {
		callers.Go(func() {
			expectAnswer(t, s, requestAs("shop", "POST /connectors", `{"name":"slow","config":{}}`), http.StatusCreated, "slow")
		})
	}
	testenv.Eventually(t, time.Minute, "all calls but the first ones wait", func() bool {
		return worker.stalled.Load() == maxUserConnectorCalls && refusalsFor(t, s, tooManyUserCalls) == calls-maxUserConnectorCalls
	})

	expectAnswer(t, s, requestAs("admin", "POST /connectors", `{"name":"other","config":{}}`), http.StatusCreated, "other")
	close(worker.goOn)
	callers.Wait()
}

func TestLargeBodiesOfOneUserAreLimited(t *testing.T) {
	s := New(newSecuredConfig(t), &stallingWorker{echoWorker: echoWorker{fakeWorker{isReady: true}}})
	body := `{"name":"x","config":{"note":"` + strings.Repeat("x", maxUserBodySize) + `"}}`

	expectAnswer(t, s, requestAs("admin", "POST /connectors", body), http.StatusCreated, "")
	expectAnswer(t, s, requestAs("shop", "POST /connectors", body), http.StatusRequestEntityTooLarge, "1048576")

	for range 20 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // a call that would wait for longer ends at once
		s.endpoints[0].Handler.ServeHTTP(httptest.NewRecorder(), requestAs("shop", "POST /connectors", body).WithContext(ctx))
		cancel()
	}
	if refusalsFor(t, s, tooManyUserBytes) == 0 {
		t.Error("none of 20 large calls had to wait")
	}
}
