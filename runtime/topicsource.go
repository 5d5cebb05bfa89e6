package runtime

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/pipeline/topicreader"
	"github.com/penstockio/penstock/internal/pipeline/topicreader/topictables"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
)

// topicsTask is the task of a source that reads topics. The worker runs it, and not its plugin.
type topicsTask struct {
	*topicreader.Task
	process *host.Process
}

func (t *topicsTask) Run(ctx context.Context) error {
	return runWithProcess(ctx, t.process, t.Task.Run)
}

func (b *taskBuilder) openTopics(ctx context.Context) (runningTask, error) {
	cfg, err := b.rt.readTopicSettings(b.connectorConfig, b.rights, b.account)
	if err != nil {
		return nil, &permanentError{err}
	}
	for _, suffix := range []string{streamformat.StateTopicSuffix, topicspec.SignalSuffix} {
		if err := b.rights.require(access.Read, access.Topic, cfg.Spec.Prefix+suffix); err != nil {
			return nil, err
		}
	}

	client, err := cfg.Clients.Internal(b.clientRole("connector-topics"))
	if err != nil {
		return nil, err
	}
	b.onClose(client.Close)
	topics, err := b.newSourceTopics(client)
	if err != nil {
		return nil, err
	}

	cfg.Connector, cfg.Group = b.connector, "connect-"+b.connector
	cfg.TransactionalID = b.rt.taskIDPrefix(b.connector) + b.taskLabel()
	cfg.CheckLease, cfg.Pause, cfg.Log = b.rt.cfg.CheckLease, b.task.pause, b.log
	cfg.EnsureTopic = func(ctx context.Context, topic string, settings map[string]string) (err error) {
		if settings == nil {
			_, err = topics.Ensure(ctx, topic)
		} else {
			_, err = topics.EnsureRaw(ctx, topic, settings)
		}
		return err
	}

	task, err := topicreader.Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	b.onClose(task.Close)
	return &topicsTask{task, b.task.process}, nil
}

// readTopicSettings returns what both the task and the plan of such a source need. The account may be nil.
func (e *environment) readTopicSettings(
	settings map[string]string, rights *connectorRights, account *budget.Account,
) (cfg topicreader.Config, _ error) {
	keys, err := connectapi.ConfigOf[topicspec.Config]()
	if err != nil {
		return cfg, err
	}
	own, err := connectapi.DecodeConfig[topicspec.Config](keys, settings)
	if err != nil {
		return cfg, err
	}

	cfg.Clients, cfg.Overrides = e.clientsFor(settings).ChargedTo(account), kafka.Overrides(settings, "consumer")
	cfg.MayRead, cfg.IsInternal = rights.mayRead, e.isInternalTopic

	options, registry := e.converterOptions(rights, account), keysUnder(settings, "value.converter.")
	cfg.LacksRegistry = cfg.Overrides["bootstrap.servers"] != "" && registry["schema.registry.url"] == ""
	problems := make([]error, 4)
	cfg.Spec, problems[0] = topicspec.Parse(own.Spec)
	cfg.Settings, problems[1] = topictables.NewSettings(own)
	cfg.Keys, problems[2] = convert.NewDetector(options.Of(convert.Key), registry)
	cfg.Values, problems[3] = convert.NewDetector(options.Of(convert.Value), registry)

	for _, pattern := range own.Patterns {
		if !strings.ContainsAny(pattern, "*?") {
			problems = append(problems, rights.check(right{access.Read, access.Topic, pattern}))
		}
	}
	if topic := cfg.Spec.DeadLetterTopic; topic != "" && e.isInternalTopic(topic) {
		problems = append(problems, errors.New("source.dead_letter_topic names an internal topic. Choose another"))
	}
	return cfg, errors.Join(problems...)
}

func (e *environment) isInternalTopic(topic string) bool {
	store := e.cfg.Secrets.Access
	return slices.Contains(e.cfg.InternalTopics, topic) || topic == store.Topic() || topic == store.RequestTopic()
}

// OpenTopicPlanner returns the session that makes the plan of a source which reads topics. Its configuration may hold
// references.
func (e *environment) OpenTopicPlanner(connector string, config map[string]string) (connectapi.Scanner, error) {
	resolved, err := e.resolve(config)
	if err != nil {
		return nil, err
	}
	if err := e.checkAllowed(resolved.Values); err != nil {
		return nil, resolved.HideInError(err)
	}
	cfg, err := e.readTopicSettings(resolved.Values, e.rightsOf(connector, config), nil)
	if err != nil {
		return nil, resolved.HideInError(err)
	}
	cfg.Log = slog.New(slog.DiscardHandler)

	router := requests.Router{}
	plans.OfSource.Handle(router, func(ctx context.Context, r plans.Request) (plans.Source, error) {
		plan, err := topicreader.Plan(ctx, cfg, r.Plan.Records)
		if err != nil {
			return plans.Source{}, fmt.Errorf("%w: %w", plans.ErrNoPlan, err)
		}
		return plans.Source{Plan: plan}, nil
	})
	return discreetScanner{router, resolved.HideInError}, nil
}
