package herder

import (
	"context"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/control/service"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

// openPipelines opens the service that runs pipelines on top of the herder's connectors.
func (h *Herder) openPipelines(cfg Config) {
	h.OpenPipelines(h.loop.ctx, service.Config{
		Herder:   pipelineHost{h},
		Info:     cfg.Info,
		WorkerID: cfg.WorkerID,
		Group:    cfg.Group,
		Log:      h.log,

		Configs:  cfg.Configs,
		Statuses: cfg.Statuses,
		Runtime:  cfg.Runtime,
		Admin:    cfg.Admin,
		Clients:  cfg.Clients,
		Peers:    h.peers,
		Secrets:  cfg.Secrets,

		Lease:    cfg.Lease,
		Released: cfg.PipelinesReleased,
		Backlog: control.Limits{
			Bytes:        cfg.MaxBacklogBytes,
			Wait:         cfg.MaxBacklogWait,
			PausesSource: cfg.IsMaxBacklogSet || cfg.MaxBacklogBytes != 0 && cfg.MaxBacklogBytes != control.MaxBacklogBytes,
			Budget:       cfg.BacklogBudget,
		},

		OnlyPlans: cfg.OnlyPlans,
		RunsOnce:  cfg.RunsOnce,
		DataDir:   cfg.DataDir,

		HasRemoteState: cfg.HasRemoteState,
		ShowsSecrets:   cfg.ShowsSecrets,
	})
}

// pipelineHost is the [service.Herder]. It adds the methods that the herder does not export.
type pipelineHost struct{ *Herder }

func (h pipelineHost) Leads() bool { return h.leads() }

func (h pipelineHost) WriteAsLeader(ctx context.Context, do func(context.Context, *topics.ConfigWriter) error) error {
	return h.writeGate.writeAsLeader(ctx, do)
}

func (h pipelineHost) RunnerOf(connector string) *runtime.Runner { return h.runnerOf(connector) }

func (h pipelineHost) AwaitRunner(ctx context.Context, connector string) (*runtime.Runner, error) {
	return h.awaitRunner(ctx, connector)
}

func (h pipelineHost) VerifySignature(signed peer.SignedBody) error { return h.verifySignature(signed) }

func (h pipelineHost) TypeOf(config map[string]string) string { return h.typeOf(config) }

func (h pipelineHost) LimitedCaller(ctx context.Context) *access.Session { return h.limitedCaller(ctx) }

func (h pipelineHost) AdviceConfig(connector string, config map[string]string) map[string]string {
	return h.adviceConfig(connector, config)
}

func (h pipelineHost) ShownTrace(name, trace string, connector topics.Connector) string {
	return h.shownTrace(name, trace, connector)
}

func (h pipelineHost) ConfigToStore(ctx context.Context, given, stored map[string]string) (map[string]string, error) {
	return h.configToStore(ctx, given, stored)
}

func (h pipelineHost) Examine(ctx context.Context, config, stored map[string]string) (*runtime.Validation, error) {
	return h.examine(ctx, config, stored)
}

func (h pipelineHost) CheckUserLimits(user string, configs ...map[string]string) error {
	return h.checkUserLimits(user, configs...)
}

func (h pipelineHost) CheckSealed(config map[string]string) error { return h.checkSealed(config) }

func (h pipelineHost) Seal(connector string, config map[string]string) map[string]string {
	return h.keyring().Seal(connector, config, nil)
}

func (h pipelineHost) AwaitTasksEnded(ctx context.Context, connector string) error {
	_, err := h.awaitTasksEnded(ctx, connector)
	return err
}

func (h pipelineHost) EditOffsets(ctx context.Context, edit runtime.OffsetsEdit) error {
	_, err := h.editStopped(ctx, edit)
	return err
}

func (h pipelineHost) CleanUp(ctx context.Context, connector string, config map[string]string) error {
	return h.cleanUp(ctx, connector, config)
}

func (h pipelineHost) DeleteConnector(ctx context.Context, connector string) error {
	return h.deleteConnector(ctx, connector)
}
