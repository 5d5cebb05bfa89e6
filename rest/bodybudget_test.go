package rest

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// echoWorker answers a request for a new connector with its configuration. Unlike fakeWorker it may be called
// concurrently.
type echoWorker struct{ fakeWorker }

func (*echoWorker) Create(_ context.Context, request api.CreateRequest) (api.ConnectorInfo, error) {
	return api.ConnectorInfo{Name: request.Name, Config: request.Config, Tasks: []api.TaskID{}, Type: "source"}, nil
}

// slowReader is a client that does not read its answer until it is told to.
type slowReader struct {
	*httptest.ResponseRecorder
	mayRead <-chan struct{}
}

func (r *slowReader) Write(b []byte) (int, error) {
	<-r.mayRead
	return r.ResponseRecorder.Write(b)
}

// TestClientsThatStallCannotUseUpTheMemory has clients that send half a large request, and others that do not
// read a large answer. Meanwhile small calls are answered and large ones refused. When they are gone, large
// calls are answered again.
func TestClientsThatStallCannotUseUpTheMemory(t *testing.T) {
	const largeSize = 200 << 10
	original := bodies
	bodies = newBodyBudget(5 * largeSize)
	defer func() { bodies = original }()

	s := New(newConfig(t), &echoWorker{fakeWorker{isReady: true}})
	handler := s.endpoints[0].Handler
	newRequest := func(body io.Reader, length int64) *http.Request {
		request := httptest.NewRequest(http.MethodPost, "http://127.0.0.1/connectors", body)
		request.ContentLength = length
		return request
	}
	connector := func(size int) string {
		return `{"name":"x","config":{"note":"` + strings.Repeat("x", size) + `"}}`
	}
	create := func(size int) (status int) {
		return call(handler, http.MethodPost, "/connectors", connector(size)).Code
	}

	for name, stall := range map[string]func(goOn <-chan struct{}){
		"half a request": func(goOn <-chan struct{}) {
			body, otherEnd := io.Pipe()
			go func() {
				<-goOn
				_ = otherEnd.CloseWithError(io.ErrUnexpectedEOF)
			}()
			handler.ServeHTTP(httptest.NewRecorder(), newRequest(body, largeSize))
		},
		"an unread answer": func(goOn <-chan struct{}) {
			body := connector(largeSize)
			request := newRequest(strings.NewReader(body), int64(len(body)))
			handler.ServeHTTP(&slowReader{httptest.NewRecorder(), goOn}, request)
		},
	} {
		t.Run(name, func(t *testing.T) {
			const clients = 10
			refusedBefore := refusalsFor(t, s, noBodyMemory)
			goOn, ended := make(chan struct{}), make(chan struct{})
			for range clients {
				go func() {
					stall(goOn)
					ended <- struct{}{}
				}()
			}
			// An earlier call could take the memory that the clients are to hold.
			testenv.Eventually(t, time.Minute, "a client is refused", func() bool {
				return refusalsFor(t, s, noBodyMemory) > refusedBefore
			})
			deadline := time.Now().Add(30 * time.Second)
			for create(largeSize) != http.StatusServiceUnavailable {
				if time.Now().After(deadline) {
					t.Fatal("a large call is answered beside ten that stall")
				}
			}
			if status := create(10); status != http.StatusCreated {
				t.Errorf("a small call is answered with %d", status)
			}

			close(goOn)
			for range clients {
				<-ended
			}
			if status := create(largeSize); status != http.StatusCreated {
				t.Errorf("after the others have ended, a large call is answered with %d", status)
			}
		})
	}
}
