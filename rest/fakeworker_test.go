package rest

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/rest/logging"
)

const (
	existing     = "a/b c" // a connector that fakeWorker has
	existingPath = "/connectors/a%2Fb%20c"
)

// fakeWorker is a Worker that has one connector with a status and one without. Calls to create or change
// connectors have no effect.
type fakeWorker struct {
	Worker // nil: other calls are tested with a real worker, in internal/test/e2e

	isReady   bool
	isStarted bool
	healthErr error

	leaderURL  string // of the owner of all tasks, too
	leaderErr  error
	sessionKey peer.Key

	rebalances     int // so many calls of Delete still find that another worker leads
	hasCaughtUp    bool
	created        api.CreateRequest // the last request
	requestedLevel string            // "logger=level"
}

func (w *fakeWorker) ServerInfo() api.ServerInfo {
	return api.ServerInfo{Version: "4.0.0", Commit: "c", KafkaClusterID: "k", Penstock: "1"}
}

func (w *fakeWorker) Ready() bool { return w.isReady }

func (w *fakeWorker) Health(context.Context) (bool, error) { return w.isStarted, w.healthErr }

func (w *fakeWorker) Leader(context.Context) (string, error) { return w.leaderURL, w.leaderErr }

func (w *fakeWorker) Owner(context.Context, api.TaskID) (string, error) {
	return w.leaderURL, w.leaderErr
}

func (w *fakeWorker) CatchUp(context.Context) error {
	w.hasCaughtUp = true
	return nil
}

func (w *fakeWorker) Connectors() []string { return []string{existing, "no-status"} }

func (w *fakeWorker) ActiveWorkOf(string) []string { return nil }

func (w *fakeWorker) Summaries() []api.ConnectorSummary {
	return []api.ConnectorSummary{{Name: existing, FailedTasks: 1}}
}

func (w *fakeWorker) HasConfig(string, api.Config) bool { return false }

func (w *fakeWorker) Info(name string) (api.ConnectorInfo, error) {
	if name != existing && name != "no-status" {
		return api.ConnectorInfo{}, errs.Errorf(errs.NotFound, "Connector %s not found", name)
	}
	config := map[string]string{"html": "<&>"}
	return api.ConnectorInfo{Name: name, Config: config, Tasks: []api.TaskID{}, Type: "sink"}, nil
}

func (w *fakeWorker) Status(name string) (api.StateInfo, error) {
	if name != existing {
		return api.StateInfo{}, errs.Errorf(errs.NotFound, "No status found for connector %s", name)
	}
	return api.StateInfo{
		Name:      name,
		Connector: api.ConnectorState{State: api.Running},
		Tasks:     []api.TaskState{{ID: 0, State: api.Failed, Trace: "why"}},
		Type:      "sink",
	}, nil
}

func (w *fakeWorker) Tasks(name string) ([]api.TaskInfo, error) {
	return []api.TaskInfo{}, w.mustExist(name)
}

func (w *fakeWorker) Offsets(context.Context, string) (api.OffsetsInfo, error) {
	return api.OffsetsInfo{}, nil
}

func (w *fakeWorker) ActiveTopics(name string) ([]string, error) {
	if name == existing {
		return []string{"a"}, nil
	}
	return []string{}, nil
}

func (w *fakeWorker) ResetActiveTopics(context.Context, string) error { return nil }

func (w *fakeWorker) Create(_ context.Context, request api.CreateRequest) (api.ConnectorInfo, error) {
	w.created = request
	switch request.Name {
	case existing:
		return api.ConnectorInfo{}, errs.Errorf(errs.AlreadyExists, "Connector %s already exists", request.Name)
	case "slow":
		return api.ConnectorInfo{}, context.DeadlineExceeded
	case "broken":
		return api.ConnectorInfo{}, errors.New("the disk is on fire")
	case "panic":
		panic("at the disco")
	}
	name, _ := request.Stored()
	return api.ConnectorInfo{Name: name, Config: request.Config, Tasks: []api.TaskID{}, Type: "source"}, nil
}

func (w *fakeWorker) PutConfig(_ context.Context, name string, config api.Config) (api.ConnectorInfo, bool, error) {
	return api.ConnectorInfo{Name: name, Config: config, Tasks: []api.TaskID{}}, name != existing, nil
}

func (w *fakeWorker) PatchConfig(_ context.Context, name string, patch api.Patch) (api.ConnectorInfo, error) {
	if value, ok := patch["deleted"]; ok && value != nil {
		return api.ConnectorInfo{}, errors.New("null was lost")
	}
	return w.Info(name)
}

func (w *fakeWorker) mustExist(name string) error {
	_, err := w.Info(name)
	return err
}

func (w *fakeWorker) Delete(_ context.Context, name string, _ api.DeleteOptions) (api.DeleteResult, error) {
	if w.rebalances > 0 {
		w.rebalances--
		return api.DeleteResult{}, errs.Errorf(errs.Rebalancing, "another leads")
	}
	return api.DeleteResult{}, w.mustExist(name)
}

func (w *fakeWorker) Pause(_ context.Context, name string) error  { return w.mustExist(name) }
func (w *fakeWorker) Resume(_ context.Context, name string) error { return w.mustExist(name) }
func (w *fakeWorker) Stop(_ context.Context, name string) error   { return w.mustExist(name) }

func (w *fakeWorker) RestartConnector(_ context.Context, name string) error { return w.mustExist(name) }

func (w *fakeWorker) RestartTask(_ context.Context, id api.TaskID) error {
	return w.mustExist(id.Connector)
}

func (w *fakeWorker) RequestRestart(_ context.Context, name string, _, _ bool) (api.StateInfo, error) {
	return w.Status(name)
}

func (w *fakeWorker) Signal(_ context.Context, _ string, signal api.Signal) (api.SignalInfo, error) {
	return api.SignalInfo{ID: signal.ID}, nil
}

func (w *fakeWorker) Signer() peer.Signer {
	return peer.Signer{Signing: peer.Default, Key: w.sessionKey}
}

func (w *fakeWorker) PutTasks(_ context.Context, _ string, signed peer.SignedBody) error {
	return peer.Default.Verify(w.sessionKey, signed)
}

func (w *fakeWorker) FenceTasks(_ context.Context, _ string, signed peer.SignedBody) error {
	return peer.Default.Verify(w.sessionKey, signed)
}

func (w *fakeWorker) Plugins(context.Context, bool) []api.PluginInfo {
	return []api.PluginInfo{{Class: "x", Type: "sink"}}
}

func (w *fakeWorker) PluginConfig(context.Context, string, string) ([]api.ConfigKey, error) {
	return []api.ConfigKey{}, nil
}

func (w *fakeWorker) Validate(context.Context, string, api.Config) (api.ConfigInfos, error) {
	return api.ConfigInfos{Name: "x", ErrorCount: 1, Groups: []string{}, Configs: []api.ConfigInfo{}}, nil
}

func (w *fakeWorker) RequestLogLevel(_ context.Context, logger, level string) error {
	w.requestedLevel = logger + "=" + level
	return nil
}

func newListener(t *testing.T) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	return listener
}

// newConfig returns the configuration of a server with one listener on a loopback address.
func newConfig(t *testing.T) Config {
	return Config{
		Listeners: []net.Listener{newListener(t)},
		Log:       slog.New(slog.DiscardHandler),
		Metrics:   prometheus.NewRegistry(),
		Levels:    logging.New(slog.LevelInfo, "worker"),
	}
}

// newHandler returns what serves the interface of a worker.
func newHandler(t *testing.T, worker Worker) http.Handler {
	t.Helper()
	return New(newConfig(t), worker).endpoints[0].Handler
}

// call makes a call without a network.
func call(handler http.Handler, method, path, body string) *httptest.ResponseRecorder {
	recorder := httptest.NewRecorder()
	handler.ServeHTTP(recorder, httptest.NewRequest(method, "http://localhost:8083"+path, strings.NewReader(body)))
	return recorder
}
