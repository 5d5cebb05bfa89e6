package service

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	cutovercalls "github.com/penstockio/penstock/internal/pipeline/requests/cutovers"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/traffic"
	"github.com/penstockio/penstock/worker/topics"
)

// worker is one run of the leader's process.
type worker struct {
	Service
	alive context.Context
	kill  context.CancelFunc
}

// fault is what goes wrong with an effect.
type fault int

const (
	noFault       fault = iota
	fails               // it does not happen
	losesResponse       // it happens, but the caller gets an error
	crashes             // it happens, and then the worker is killed
)

var errInjected = errors.New("injected failure")

// host is the herder, the runtime and the plugins of a worker. A method that it does not fake panics.
type host struct {
	Herder
	connectorRuntime
	pluginRegistry

	w       *world
	worker  *worker
	traffic traffic.Store
}

// effect does something that outlasts the worker, unless the worker is dead or a fault prevents it. do may be nil.
func (h *host) effect(name string, do func() error) error {
	outcome := noFault
	h.w.locked(func() {
		if h.worker.alive.Err() != nil {
			outcome = fails
		} else if h.w.fault != nil {
			outcome = h.w.fault(name)
		}
		if outcome != fails {
			h.w.effects = append(h.w.effects, name)
		}
	})

	var err error
	if outcome != fails && do != nil {
		err = do()
	}
	if outcome == crashes {
		h.worker.kill()
	}
	if outcome != noFault {
		return errInjected
	}
	return err
}

var sourceClass, sinkClass = newClasses()

func newClasses() (source, sink *plugins.ConnectorClass) {
	source, sink = &plugins.ConnectorClass{}, &plugins.ConnectorClass{}
	source.PipelineProtocol, sink.PipelineProtocol = plugins.PipelineProtocol, plugins.PipelineProtocol
	source.Name, source.Config = "database", must(connectapi.NewConfigDef(
		connectapi.ConfigKey{Name: streamspec.ServerKey},
	))
	source.Capabilities = &connectapi.Capabilities{
		LoadsRanges: true,
		Changes:     &connectapi.ChangeStream{TopicPrefix: connectapi.Derived{"{prefix}"}, SignalTopic: connectapi.Derived{"{prefix}-signal"}},
		Resources:   []connectapi.Resource{{Kind: "slot", Name: connectapi.Derived{"{slot}"}, IsDeleted: true}},
		Endpoints: []connectapi.Endpoint{{Schemes: []string{"db"}, Settings: map[string]string{
			"host": "{host}", "database": "{database}", "user": "{user}", "password": "{password}", "slot": "{pipeline}",
		}}},
	}

	sink.Name, sink.Sink = "copy", true
	sink.Config = must(connectapi.NewConfigDef(
		connectapi.ConfigKey{Name: streamspec.ServersKey},
	))
	sink.Capabilities = &connectapi.Capabilities{
		LoadsRanges: true,
		CutsOver:    true,
		Endpoints: []connectapi.Endpoint{
			{Schemes: []string{"sql"}, Settings: map[string]string{"host": "{host}"}},
			{Schemes: []string{"postgres"}, Settings: map[string]string{"host": "{host}?{query}"}},
		},
	}
	return source, sink
}

type settings = map[string]string

func (h *host) classOf(c settings) *plugins.ConnectorClass { return h.Select(plugins.SelectorOf(c)) }

func (*host) Select(wanted plugins.Selector) *plugins.ConnectorClass {
	if wanted.Class == sourceClass.Name {
		return sourceClass
	}
	return sinkClass
}

func (h *host) Plugins() pluginRegistry { return h }

func (*host) All() []*plugins.ConnectorClass {
	return []*plugins.ConnectorClass{sourceClass, sinkClass}
}

func (*host) Unavailable() []plugins.Problem { return nil }

func (*host) AwaitURLs(context.Context, []plugins.URLKind) {}

func (h *host) Capabilities(c settings) *connectapi.Capabilities { return h.classOf(c).Capabilities }

func (h *host) KeysOf(c settings) *connectapi.ConfigDef { return h.classOf(c).Config }

func (h *host) TypeOf(c settings) string { return h.classOf(c).Type() }

func (h *host) MayNeedCleanup(_ context.Context, c settings) bool { return !h.classOf(c).Sink }

func (*host) hurryOffsets(string) {}

func (*host) hashFolder() string { return "" }

func (h *host) Traffic() *traffic.Store { return &h.traffic }

func (*host) Owner(context.Context, api.TaskID) (string, error) { return "", nil }

func (*host) AdviceConfig(_ string, c settings) settings { return c }

func (*host) ShownTrace(_, trace string, _ topics.Connector) string { return trace }

func (*host) Seal(_ string, c settings) settings { return c }

func (*host) CheckSealed(settings) error { return nil }

func (*host) ConfigToStore(_ context.Context, given, _ settings) (settings, error) { return given, nil }

func (*host) Offsets(context.Context, string, settings) ([]connectapi.Position, error) {
	return nil, nil
}

func (h *host) Leads() (leads bool) {
	h.w.locked(func() { leads = !h.w.isFollower })
	return leads
}

func (h *host) LimitedCaller(context.Context) (caller *access.Session) {
	h.w.locked(func() { caller = h.w.caller })
	return caller
}

func (h *host) Status(connector string) (info api.StateInfo, _ error) {
	task, _ := h.w.config.Statuses.Task(connector, 0)
	info.Connector.State = api.State(task.State)
	h.w.locked(func() { info.Conditions = h.w.conditions[connector] })
	return info, nil
}

// Examine refuses the host nowhere.
func (h *host) Examine(_ context.Context, config, _ settings) (*runtime.Validation, error) {
	var result runtime.Validation
	if config["host"] == "nowhere" {
		result.Items = []runtime.Item{{Value: connectapi.ConfigValue{Name: "host", Errors: []string{"no such server"}}}}
	}
	return &result, h.effect("validate "+config["name"], nil)
}

func (h *host) WriteAsLeader(_ context.Context, do func(context.Context, *topics.ConfigWriter) error) error {
	return h.effect("write", func() error { return h.w.write(do) })
}

func (h *host) Pause(ctx context.Context, name string) error {
	return h.setState(ctx, name, runtime.TargetPaused)
}

func (h *host) Resume(ctx context.Context, name string) error {
	return h.setState(ctx, name, runtime.TargetStarted)
}

func (h *host) Stop(ctx context.Context, name string) error {
	return h.setState(ctx, name, runtime.TargetStopped)
}

func (h *host) setState(ctx context.Context, name string, state runtime.TargetState) error {
	configs := h.w.config.Configs
	if _, exists := configs.Get(name); !exists {
		return errs.Errorf(errs.NotFound, "Unknown connector %s", name)
	}
	if err := RefuseIfInPipeline(ctx, configs, name); err != nil {
		return err
	}
	return h.effect(fmt.Sprint(state, " ", name), func() error { return configs.PutTargetState(h.w.ctx, name, state) })
}

func (h *host) RequestRestart(_ context.Context, name string, _, _ bool) (api.StateInfo, error) {
	return api.StateInfo{}, h.effect("restart "+name, nil)
}

func (h *host) AcknowledgeConditions(_ context.Context, name, code string) error {
	return h.effect("acknowledge "+name+" "+code, nil)
}

func (h *host) hasTasks(name string) bool {
	connector, _ := h.w.config.Configs.Get(name)
	return len(connector.Tasks) > 0
}

func (h *host) AwaitTasksEnded(ctx context.Context, name string) error {
	for h.hasTasks(name) {
		if !wait.Sleep(ctx, tick) {
			return ctx.Err()
		}
	}
	return nil
}

// effectOnStopped is an effect that would do harm while a task of the connector runs.
func (h *host) effectOnStopped(effect, connector string) error {
	if h.hasTasks(connector) {
		h.w.Errorf("%s %s: the connector still has a task", effect, connector)
	}
	return h.effect(effect+" "+connector, nil)
}

func (h *host) CleanUp(_ context.Context, name string, _ settings) error {
	return h.effectOnStopped("clean up", name)
}

func (h *host) EditOffsets(_ context.Context, edit runtime.OffsetsEdit) error {
	return h.effectOnStopped("reset offsets", edit.Connector)
}

func (h *host) DeleteConnector(ctx context.Context, name string) error {
	return h.WriteAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error { return w.DeleteConnector(ctx, name) })
}

func (h *host) WriteSignal(_ context.Context, _ settings, value []byte) error {
	var record struct{ Data streamformat.Signal }
	if err := json.Unmarshal(value, &record); err != nil {
		return err
	}
	return h.effect(fmt.Sprint("signal ", record.Data.Action), func() error {
		h.w.locked(func() { h.w.signals = append(h.w.signals, record.Data) })
		return nil
	})
}

func (h *host) callSource(ctx context.Context, name string, request []byte) ([]byte, error) {
	if asked := requests.NameOf(request); asked == cutovercalls.ReadActivity.Name || asked == cutovercalls.ReadSequences.Name {
		return session{h, name}.Scan(ctx, request, nil)
	}
	h.w.locked(func() { h.w.askedForRangesAt = time.Now() })
	return nil, errors.New("the model has no ranges")
}

func (h *host) withScanner(_ context.Context, connector string, _ settings, do func(connectapi.Scanner) error) error {
	return do(session{h, connector})
}

// session serves the requests of a cutover.
type session struct {
	host      *host
	connector string
}

func (session) Close(context.Context) error { return nil }

func (session) Hide(err error) error { return err }

// Scan gives one response to all requests. It has the members of each result of a cutover.
func (s session) Scan(_ context.Context, request []byte, _ func([]byte) error) ([]byte, error) {
	var result struct {
		cutovercalls.Activity
		cutovercalls.Gaps
		cutovercalls.Sequences
	}
	w, name, sequences := s.host.w, requests.NameOf(request), []tablescan.Sequence{{Next: "42"}}
	w.locked(func() {
		result.Activity.Activity, result.Gaps.Gaps, result.Sequences.Sequences = w.activity, w.gaps[s.connector], sequences
	})

	switch name {
	case cutovercalls.SetSequences.Name:
		var set cutovercalls.Sequences
		if err := requests.DecodeRequest(request, &set); err != nil {
			return nil, err
		}
		w.equal("sequences", set.Sequences, sequences)
	case cutovercalls.AddDeferred.Name, cutovercalls.HandOver.Name:
		w.equal("connectors during "+string(name), w.config.Configs.Names(), "[]")
	}

	if err := s.host.effect(s.connector+" "+string(name), nil); err != nil {
		return nil, err
	}
	return json.Marshal(result)
}
