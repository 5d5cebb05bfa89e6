package rest

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/peer"
)

// startWorker starts another worker and returns its URL.
func startWorker(t *testing.T, answer http.HandlerFunc) string {
	t.Helper()
	server := httptest.NewServer(answer)
	t.Cleanup(server.Close)
	return server.URL + "/"
}

// TestWritesAreForwardedToTheLeader: the leader gets the path and the body as they came, and the user gets
// the leader's answer. Reads at the follower show the write afterwards.
func TestWritesAreForwardedToTheLeader(t *testing.T) {
	type request struct{ method, uri, body string }
	var received request
	leaderURL := startWorker(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		received = request{r.Method, r.RequestURI, string(body)}
		w.Header().Set("Location", "http://leader:1/connectors/x%2Fy")
		w.WriteHeader(http.StatusCreated)
		_, _ = io.WriteString(w, `{"name":"x/y"}`)
	})

	for _, test := range []struct{ method, path, body, wantURI string }{
		{"POST", "/connectors", `{"name":"x/y"}`, "/connectors?forward=true"},
		{"PUT", existingPath + "/config", `{}`, existingPath + "/config?forward=true"},
		{"PATCH", existingPath + "/config?forward=true", `{}`, existingPath + "/config?forward=false"},
		{"DELETE", existingPath, "", existingPath + "?forward=true"},
		{"DELETE", "/connectors/x%2F", "", "/connectors/x%2F?forward=true"},
		{"DELETE", "/connectors/x%2F/", "", "/connectors/x%2F?forward=true"},
		{"PUT", existingPath + "/stop", "", existingPath + "/stop?forward=true"},
		{"POST", existingPath + "/restart?onlyFailed=True", "", existingPath + "/restart?forward=true&onlyFailed=True"},
		{"POST", existingPath + "/restart?includeTasks=true", "", existingPath + "/restart?forward=true&includeTasks=true"},
	} {
		follower := &fakeWorker{isReady: true, leaderURL: leaderURL}

		answer := call(newHandler(t, follower), test.method, test.path, test.body)

		if want := (request{test.method, test.wantURI, test.body}); received != want {
			t.Errorf("%s %s: the leader got %+v, want %+v", test.method, test.path, received, want)
		}
		location := answer.Header().Get("Location")
		if answer.Code != 201 || location != "http://localhost:8083/connectors/x%2Fy" || !follower.hasCaughtUp {
			t.Errorf("%s %s: %d, Location %s, caught up: %v",
				test.method, test.path, answer.Code, location, follower.hasCaughtUp)
		}
	}
}

func TestACallIsRepeatedUntilTheLeaderLeads(t *testing.T) {
	var calls atomic.Int32
	leaderURL := startWorker(t, func(w http.ResponseWriter, _ *http.Request) {
		if calls.Add(1) < 3 {
			writeError(w, http.StatusConflict, rebalanceMessage)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})

	answer := call(newHandler(t, &fakeWorker{isReady: true, leaderURL: leaderURL}), "DELETE", existingPath, "")

	if answer.Code != 204 || calls.Load() != 3 {
		t.Errorf("%d %s after %d calls", answer.Code, answer.Body, calls.Load())
	}
}

// TestALeaderThatLosesItsRoleTriesAgain, unless another worker has forwarded the call. Then that one does.
func TestALeaderThatLosesItsRoleTriesAgain(t *testing.T) {
	for query, want := range map[string]int{"": 204, "?forward=true": 409} {
		answer := call(newHandler(t, &fakeWorker{isReady: true, rebalances: 2}), "DELETE", existingPath+query, "")
		if answer.Code != want {
			t.Errorf("with %q: %d %s, want %d", query, answer.Code, answer.Body, want)
		}
	}
}

func TestForwardedCallsFailAtOnceInARebalance(t *testing.T) {
	leaderURL := startWorker(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	began := time.Now()
	for name, test := range map[string]struct {
		worker fakeWorker
		query  string
	}{
		"the leader is not known":           {fakeWorker{isReady: true, leaderErr: errors.New("a rebalance")}, "?forward=true"},
		"the call has been forwarded twice": {fakeWorker{isReady: true, leaderURL: leaderURL}, "?forward=false"},
		"the leader is gone":                {fakeWorker{isReady: true, leaderURL: "http://127.0.0.1:1/"}, "?forward=true"},
	} {
		answer := call(newHandler(t, &test.worker), "DELETE", existingPath+test.query, "")
		if answer.Code != 409 || !strings.Contains(answer.Body.String(), "conflicting operation") {
			t.Errorf("%s: %d %s", name, answer.Code, answer.Body)
		}
	}
	if took := time.Since(began); took > 20*time.Second {
		t.Errorf("the calls took %v", took)
	}
}

func TestCallsBetweenWorkersMustBeSigned(t *testing.T) {
	key := peer.Default.NewKey(time.Now())
	const body = `[{"a":"b"}]`
	sign := func(key peer.Key, body string) func(http.Header) {
		return func(header http.Header) { peer.Default.Sign(key, header, []byte(body)) }
	}

	for name, test := range map[string]struct {
		key    peer.Key // of the worker that is called
		sign   func(http.Header)
		status int
	}{
		"signed":     {key, sign(key, body), 204},
		"not signed": {key, func(http.Header) {}, 400},
		"by another algorithm": {key, func(header http.Header) {
			sign(key, body)(header)
			header.Set(peer.AlgorithmHeader, "HmacMD5")
		}, 400},
		"with another key":          {key, sign(peer.Default.NewKey(time.Now()), body), 403},
		"for another body":          {key, sign(key, "[]"), 403},
		"the worker has no key yet": {peer.Key{}, sign(key, body), 503},
	} {
		for path, method := range map[string]string{"/tasks": "POST", "/fence": "PUT"} {
			request := httptest.NewRequest(method, "http://localhost"+existingPath+path, strings.NewReader(body))
			test.sign(request.Header)

			answer := httptest.NewRecorder()
			newHandler(t, &fakeWorker{isReady: true, sessionKey: test.key}).ServeHTTP(answer, request)

			if answer.Code != test.status {
				t.Errorf("%s, %s: %d %s, want %d", path, name, answer.Code, answer.Body, test.status)
			}
		}
	}
}
