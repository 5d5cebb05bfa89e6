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

	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/schemas/registry"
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
		return worker.stalled.Load() == maxUserCalls && refusalsFor(t, s, tooManyUserCalls) == calls-maxUserCalls
	})

	expectAnswer(t, s, requestAs("admin", "POST /connectors", `{"name":"other","config":{}}`), http.StatusCreated, "other")
	close(worker.goOn)
	callers.Wait()
}

func TestLargeBodiesOfOneUserAreLimited(t *testing.T) {
	tier.In(t, tier.Full)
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

// TestEveryCallOfAUserNeedsATurn also holds for routes that are added later.
func TestEveryCallOfAUserNeedsATurn(t *testing.T) {
	cfg := newSecuredConfig(t)
	cfg.Schemas = registry.New(nil, kafka.TopicSpec{}, cfg.Log)
	s := New(cfg, &fakeWorker{isReady: true})
	expectAnswer(t, s, requestAs("shop", "GET /", ""), http.StatusOK, "") // the login is known from now on
	limit := s.userLimits.of("shop")
	for _, turns := range []*semaphore.Weighted{limit.reads, limit.changes, limit.schemas, limit.events, limit.others} {
		for turns.TryAcquire(1) {
		}
	}
	expectAnswer(t, s, requestAs("admin", "GET /", ""), http.StatusOK, "")
	gone, cancel := context.WithCancel(t.Context())
	cancel()

	for _, route := range allRoutes(s) {
		request := requestAs("shop", route.Method+" "+route.Path, "").WithContext(gone)
		expectAnswer(t, s, request, http.StatusServiceUnavailable, "make fewer at a time")
	}
}

func TestUnreadAnswersAreChargedAndHoldNoTurn(t *testing.T) {
	cfg := newSecuredConfig(t)
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Connector, "*", access.All)
	s := New(cfg, &stallingWorker{echoWorker: echoWorker{fakeWorker{isReady: true}}})
	const calls, size = maxUserCalls + 2, 2 * smallBodySize
	body := `{"name":"x","config":{"note":"` + strings.Repeat("x", size) + `"}}`

	mayRead := make(chan struct{})
	var callers sync.WaitGroup
	defer callers.Wait()
	defer close(mayRead)
	for range calls {
		callers.Go(func() {
			reader := &slowReader{httptest.NewRecorder(), mayRead}
			s.endpoints[0].Handler.ServeHTTP(reader, requestAs("shop", "POST /connectors", body))
		})
	}

	testenv.Eventually(t, time.Minute, "all requests and answers are charged", func() bool {
		bodies.mu.Lock()
		defer bodies.mu.Unlock()
		return bodies.byUser["shop"] >= 2*calls*size
	})
}

func TestCallsThatHoldMuchMemoryAreRefused(t *testing.T) {
	s := New(newSecuredConfig(t), &fakeWorker{isReady: true})
	withHeaders := requestAs("shop", "GET /", "")
	withHeaders.Header["A"] = make([]string, maxRequestFields)
	withQuery := requestAs("shop", "GET /?"+strings.Repeat("a&", maxRequestFields), "")

	expectAnswer(t, s, withHeaders, http.StatusRequestHeaderFieldsTooLarge, "send fewer")
	expectAnswer(t, s, withQuery, http.StatusRequestHeaderFieldsTooLarge, "send fewer")

	expectAnswer(t, s, requestAs("shop", "GET /", ""), http.StatusOK, "")
	if !s.userLimits.of("shop").calls.TryAcquire(maxOpenUserCalls) {
		t.Fatal("a call that has ended still counts")
	}
	expectAnswer(t, s, requestAs("shop", "GET /", ""), http.StatusServiceUnavailable, "requests that run or wait")
	expectAnswer(t, s, requestAs("admin", "GET /", ""), http.StatusOK, "")
}
