package rest

import (
	"context"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/providers"
)

// fakeGroup has the connectors of a worker group whose leader changes once.
type fakeGroup struct {
	mu         sync.Mutex
	connectors map[string]api.Config
	leaderURL  string // "" is the worker that the user calls
}

// memberOfGroup is a worker of a fakeGroup.
type memberOfGroup struct {
	fakeWorker
	group    *fakeGroup
	isLeader bool // always
}

func (m *memberOfGroup) Leader(context.Context) (string, error) {
	if m.isLeader {
		return "", nil
	}
	m.group.mu.Lock()
	defer m.group.mu.Unlock()
	return m.group.leaderURL, nil
}

func (m *memberOfGroup) Info(name string) (api.ConnectorInfo, error) {
	m.group.mu.Lock()
	defer m.group.mu.Unlock()
	config, exists := m.group.connectors[name]
	if !exists {
		return api.ConnectorInfo{}, errs.Errorf(errs.NotFound, "Connector %s not found", name)
	}
	return api.ConnectorInfo{Name: name, Config: providers.Mask(config, nil), Tasks: []api.TaskID{}}, nil
}

func (m *memberOfGroup) HasConfig(name string, config api.Config) bool {
	m.group.mu.Lock()
	defer m.group.mu.Unlock()
	return maps.Equal(m.group.connectors[name], config)
}

func (m *memberOfGroup) Create(_ context.Context, request api.CreateRequest) (api.ConnectorInfo, error) {
	if _, err := m.Info(request.Name); err == nil {
		return api.ConnectorInfo{}, errs.Errorf(errs.AlreadyExists, "Connector %s already exists", request.Name)
	}
	config := maps.Clone(request.Config)
	config["name"] = request.Name

	m.group.mu.Lock()
	m.group.connectors[request.Name] = config
	m.group.mu.Unlock()
	return m.Info(request.Name)
}

func (m *memberOfGroup) PutConfig(_ context.Context, name string, config api.Config) (api.ConnectorInfo, bool, error) {
	m.group.mu.Lock()
	_, exists := m.group.connectors[name]
	m.group.connectors[name] = config
	m.group.mu.Unlock()

	info, err := m.Info(name)
	return info, !exists, err
}

func (m *memberOfGroup) Delete(_ context.Context, name string, _ api.DeleteOptions) (api.DeleteResult, error) {
	if _, err := m.Info(name); err != nil {
		return api.DeleteResult{}, err
	}
	m.group.mu.Lock()
	defer m.group.mu.Unlock()
	delete(m.group.connectors, name)
	return api.DeleteResult{}, nil
}

// TestTheAnswerOfALeaderThatDiedIsFound has a leader that dies, or hangs and is replaced, before or after it
// did what it was asked for. The user gets the answer that the leader would have given. The next leader is
// the worker that the user calls, or another one.
func TestTheAnswerOfALeaderThatDiedIsFound(t *testing.T) {
	const create = `{"name":"x","config":{"a":"1","password":"mine"}}`
	wanted := map[string]api.Config{"x": {"a": "1", "password": "mine", "name": "x"}}
	other := map[string]api.Config{"x": {"a": "1", "password": "theirs", "name": "x"}}
	none := map[string]api.Config{}

	for name, test := range map[string]struct {
		method, path, body string
		hangs              bool                  // the first leader, instead of dying
		before, after      map[string]api.Config // the connectors before the call, and when the first leader has died
		status             int
		want               string
	}{
		"created":                       {"POST", "/connectors", create, false, none, wanted, 201, `"a":"1"`},
		"not created":                   {"POST", "/connectors", create, false, none, none, 201, `"a":"1"`},
		"created by somebody else":      {"POST", "/connectors", create, false, none, other, 409, "already exists"},
		"created by one that hangs":     {"POST", "/connectors", create, true, none, wanted, 201, `"a":"1"`},
		"deleted":                       {"DELETE", "/connectors/x", "", false, wanted, none, 204, ""},
		"not deleted":                   {"DELETE", "/connectors/x", "", false, wanted, wanted, 204, ""},
		"not deleted by one that hangs": {"DELETE", "/connectors/x", "", true, wanted, wanted, 204, ""},
		"created by PUT":                {"PUT", "/connectors/x/config", `{"a":"1"}`, false, none, wanted, 201, `"a":"1"`},
		"changed":                       {"PUT", "/connectors/x/config", `{"a":"1"}`, false, wanted, wanted, 200, `"a":"1"`},
		"not changed by one that hangs": {"PUT", "/connectors/x/config", `{"a":"1"}`, true, wanted, none, 201, `"a":"1"`},
	} {
		for where, nextIsHere := range map[string]bool{"here": true, "elsewhere": false} {
			t.Run(name+", the next leader is "+where, func(t *testing.T) {
				group := &fakeGroup{connectors: maps.Clone(test.before)}
				nextLeaderURL := ""
				if !nextIsHere {
					nextLeader := &memberOfGroup{fakeWorker: fakeWorker{isReady: true}, group: group, isLeader: true}
					leader := newHandler(t, nextLeader)
					nextLeaderURL = startWorker(t, func(w http.ResponseWriter, r *http.Request) {
						r.Host = "localhost"
						leader.ServeHTTP(w, r)
					})
				}
				group.leaderURL = startWorker(t, func(_ http.ResponseWriter, r *http.Request) {
					group.mu.Lock()
					group.connectors = maps.Clone(test.after)
					group.leaderURL = nextLeaderURL
					group.mu.Unlock()
					if test.hangs {
						_, _ = io.Copy(io.Discard, r.Body) // else the end of the connection is not noticed
						<-r.Context().Done()
					}
					panic(http.ErrAbortHandler)
				})

				called := newHandler(t, &memberOfGroup{fakeWorker: fakeWorker{isReady: true}, group: group})
				answer := call(called, test.method, test.path, test.body)

				if answer.Code != test.status || !strings.Contains(answer.Body.String(), test.want) {
					t.Errorf("%d %s, want %d with %s", answer.Code, answer.Body, test.status, test.want)
				}
				location := answer.Header().Get("Location")
				if answer.Code == 201 && location != "http://localhost:8083/connectors/x" {
					t.Errorf("Location is %q", location)
				}
				if test.method == "DELETE" && len(group.connectors) > 0 {
					t.Error("the connector is still there")
				}
			})
		}
	}
}

func TestCallsThatMustNotHappenTwiceAreNotRepeated(t *testing.T) {
	for _, c := range []struct{ method, path, body string }{
		{"POST", "/dlq/replay", `{"all":true}`},
		{"POST", "/reload", `{}`},
		{"DELETE", "/reload", ""},
	} {
		var calls atomic.Int32
		leaderURL := startWorker(t, func(w http.ResponseWriter, _ *http.Request) {
			if calls.Add(1) == 1 {
				panic(http.ErrAbortHandler)
			}
		})
		follower := newHandler(t, &fakeWorker{isReady: true, leaderURL: leaderURL})

		answer := call(follower, c.method, "/api/v1"+existingPath+c.path, c.body)

		if calls.Load() != 1 || answer.Code != 500 || !strings.Contains(answer.Body.String(), "may still take effect") {
			t.Errorf("%s %s was sent %d times, and answered with %d %s", c.method, c.path, calls.Load(), answer.Code, answer.Body)
		}
	}
}

// TestALostWriteIsNotCalledUndone has a leader that takes a call and dies, and no other one follows. The
// write may have been made, so the user must not be told that the group was rebalancing and nothing was done.
func TestALostWriteIsNotCalledUndone(t *testing.T) {
	for _, method := range []string{"PUT", "PATCH"} {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		leaderURL := startWorker(t, func(http.ResponseWriter, *http.Request) {
			time.AfterFunc(2*forwardRetryWait, cancel) // not before the call has reached the leader
			panic(http.ErrAbortHandler)
		})
		follower := &fakeWorker{isReady: true, leaderURL: leaderURL}
		request := httptest.NewRequestWithContext(ctx, method, "http://localhost:8083"+existingPath+"/config", strings.NewReader(`{}`))
		answer := httptest.NewRecorder()

		newHandler(t, follower).ServeHTTP(answer, request)

		if body := answer.Body.String(); answer.Code != 500 || !strings.Contains(body, "may still take effect") {
			t.Errorf("%s is answered with %d %s", method, answer.Code, body)
		}
	}
}
