package rest

import (
	"context"

	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/offsets"
	"github.com/penstockio/penstock/runtime/traffic"
	"github.com/penstockio/penstock/worker/browse"
)

// Worker does what the calls of the REST interface ask for. worker.Worker implements it, mostly with the methods of its
// herder.Herder. Errors may have a kind; see package internal/errs. Methods without a context answer at once, from memory.
// Each context has the session of the caller; see access.FromContext.
type Worker interface {
	ServerInfo() api.ServerInfo

	// Ready reports whether the worker has read its internal topics. Before that, only Ready and Health may be called.
	Ready() bool

	// Health returns nil if the worker works. started is false until its start is over.
	Health(ctx context.Context) (started bool, err error)

	// Leader returns the URL of the worker that writes configurations, or "" if it is this one. An error of kind
	// errs.Failed means that no leader will be known soon. After other errors it helps to ask again.
	Leader(ctx context.Context) (url string, err error)

	// Owner returns the URL of the worker that runs a task, or the connector itself if the number of the task is
	// negative. It is "" if that is this worker. If only the leader can tell, Owner returns the URL of the leader.
	// Its errors are like those of Leader.
	Owner(ctx context.Context, id api.TaskID) (url string, err error)

	// CatchUp waits until this worker knows all configurations that were written before the call.
	CatchUp(ctx context.Context) error

	Connectors() []string
	ActiveWorkOf(owner string) []string // such as "connector a" and "pipeline b"
	Info(name string) (api.ConnectorInfo, error)
	HasConfig(name string, config api.Config) bool // also compares the secrets, which Info masks
	Status(name string) (api.StateInfo, error)
	Tasks(name string) ([]api.TaskInfo, error)
	Summaries() []api.ConnectorSummary
	Details(name string) (api.ConnectorDetails, error)
	Events(name string) []api.Event
	Offsets(ctx context.Context, name string) (api.OffsetsInfo, error)
	EditOffsets(ctx context.Context, name string, request offsets.Request, options api.OffsetsOptions) (api.OffsetsResult, error)
	ActiveTopics(name string) ([]string, error)
	ResetActiveTopics(ctx context.Context, name string) error

	Create(ctx context.Context, request api.CreateRequest) (api.ConnectorInfo, error)
	PutConfig(ctx context.Context, name string, config api.Config) (info api.ConnectorInfo, created bool, err error)
	PatchConfig(ctx context.Context, name string, patch api.Patch) (api.ConnectorInfo, error)
	Delete(ctx context.Context, name string, options api.DeleteOptions) (api.DeleteResult, error)
	Pause(ctx context.Context, name string) error
	Resume(ctx context.Context, name string) error
	Stop(ctx context.Context, name string) error
	AcknowledgeWarnings(ctx context.Context, name string) error
	Signal(ctx context.Context, name string, signal api.Signal) (api.SignalInfo, error)

	DeadLetters(ctx context.Context, name string, from deadletter.ID, limit int) (api.DeadLetters, error)
	DeadLetter(ctx context.Context, name string, id deadletter.ID) (api.DeadLetterRecord, error)
	Replay(ctx context.Context, name string, request deadletter.ReplayRequest) (api.ReplayResult, error)
	Discard(ctx context.Context, name string, ids []deadletter.ID, isDryRun bool) (api.ReplayResult, error)
	FindSuperseded(ctx context.Context, name string, ids []deadletter.ID) ([]string, error)

	StartReload(ctx context.Context, name string, request api.ReloadRequest) (api.ReloadInfo, error)
	Reload(name string) (api.ReloadInfo, error)
	CancelReload(ctx context.Context, name string) (api.ReloadInfo, error)

	// RestartConnector restarts a connector without its tasks, and RestartTask a task. Both run on this worker.
	RestartConnector(ctx context.Context, name string) error
	RestartTask(ctx context.Context, id api.TaskID) error

	// RequestRestart asks all workers to restart their parts of a connector, and does not wait for that. In the
	// states that it returns, everything that will be restarted is RESTARTING.
	RequestRestart(ctx context.Context, name string, includeTasks, onlyFailed bool) (api.StateInfo, error)

	// Signer returns how the group signs calls between workers. Its key has no secret if none has been read yet.
	Signer() peer.Signer

	// PutTasks and FenceTasks are for calls that other workers make. They verify the signature.
	PutTasks(ctx context.Context, name string, signed peer.SignedBody) error
	FenceTasks(ctx context.Context, name string, signed peer.SignedBody) error

	// Traffic and Series are about the tasks that run on this worker.
	Traffic() []api.TaskTraffic
	Series(span traffic.Span, isWanted func(connector string) bool) api.Series

	Browser() *browse.Browser

	PluginDetails(ctx context.Context) api.Page[api.PluginDetails]
	Plugins(ctx context.Context, connectorsOnly bool) []api.PluginInfo
	PluginConfig(ctx context.Context, class, versions string) ([]api.ConfigKey, error)
	Validate(ctx context.Context, class string, config api.Config) (api.ConfigInfos, error)

	// RequestLogLevel asks all workers of the group to change the level of a logger.
	RequestLogLevel(ctx context.Context, logger, level string) error
}
