package runtime

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/pipeline/eventwriter"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/sink"
)

// WritesEvents reports whether a sink turns table streams into change events. The worker runs its task, and not its plugin.
func WritesEvents(cfg map[string]string) bool { return IsReplica(cfg) && cfg[eventspec.Key] != "" }

// followsEvents reports whether a sink reads the queues of such a sink.
func followsEvents(cfg map[string]string) bool { return cfg[eventspec.FollowerKey] != "" }

// newScreen returns what hides columns in the queued events of a follower. Other sinks have none.
func (b *taskBuilder) newScreen() (screen sink.Screen, _ error) {
	if !followsEvents(b.connectorConfig) {
		return screen, nil
	}

	var hiding *streamspec.Hiding
	if err := json.Unmarshal([]byte(cmp.Or(b.connectorConfig[streamspec.HidingKey], "null")), &hiding); err != nil {
		return nil, &permanentError{fmt.Errorf("reading %s: %w", streamspec.HidingKey, err)}
	}
	return eventwriter.NewMask(hiding, b.clients(), b.rights.mayRead), nil
}

// commitIntervalOf returns how often a sink commits. A pipeline waits for the offsets of a follower.
func (e *environment) commitIntervalOf(cfg map[string]string) time.Duration {
	if followsEvents(cfg) {
		return min(e.cfg.OffsetCommitInterval, 500*time.Millisecond)
	}
	return e.cfg.OffsetCommitInterval
}

// eventsTask is the task of a sink that [WritesEvents].
type eventsTask struct {
	*eventwriter.Task
	process *host.Process
}

func (t *eventsTask) Run(ctx context.Context) error {
	return runWithProcess(ctx, t.process, t.Task.Run)
}

// runWithProcess ends a task of the worker with the process of its plugin, as the runner expects of all tasks.
func runWithProcess(ctx context.Context, process *host.Process, run func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-process.Done():
			cancel()
		case <-ctx.Done():
		}
	}()
	return run(ctx)
}

func (b *taskBuilder) openEvents(ctx context.Context) (runningTask, error) {
	settings := b.connectorConfig
	cfg, err := readEventSettings(settings)
	if err != nil {
		return nil, &permanentError{err}
	}

	cfg.Clients, cfg.TransactionalID = b.clients(), b.rt.taskIDPrefix(b.connector)+b.taskLabel()
	cfg.Group, cfg.FollowerGroup = b.rt.consumerGroup(b.connector, settings), b.rt.consumerGroup(cfg.Spec.Follower, nil)
	if b.rt.ReplicationOf(settings).ApplyTo(&cfg.OwnTopic); settings[eventspec.ServersKey] == "" {
		b.rt.ReplicationOf(settings).ApplyTo(&cfg.NewTopic)
	}

	cfg.KeyConverter, cfg.ValueConverter = b.converters.key, b.converters.value
	cfg.MayRead, cfg.CheckWrite, cfg.CheckLease = b.rights.mayRead, b.checkEventTopic, b.rt.cfg.CheckLease
	cfg.Folder = filepath.Join(cmp.Or(b.rt.plugins.HashFolder(), os.TempDir()), pollspec.FolderOf(cfg.Spec.Prefix), "sweeps")
	cfg.Pause, cfg.HideSecrets, cfg.Log = b.task.pause, b.hideSecrets, b.log

	task, err := eventwriter.Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	b.onClose(task.Close)
	return &eventsTask{task, b.task.process}, nil
}

func readEventSettings(settings map[string]string) (cfg eventwriter.Config, err error) {
	const defaultQueueBytes = 128 << 20

	number := func(key string) int64 {
		n, _ := strconv.ParseInt(strings.TrimSpace(settings[key]), 10, 64) // the plugin has checked it
		return n
	}
	cfg.QueueBytes = cmp.Or(number("events.queue.bytes"), defaultQueueBytes)
	cfg.NewTopic.Partitions = int32(number("events.partitions"))
	cfg.Tables, cfg.Overrides = kafka.SplitList(settings["replica.tables"]), kafka.Overrides(settings, "producer")

	cfg.Spec, err = eventspec.Parse(settings[eventspec.Key])
	skipsErr := json.Unmarshal([]byte(cmp.Or(settings[streamspec.SkippedKey], "null")), &cfg.Skips)
	hidingErr := json.Unmarshal([]byte(cmp.Or(settings[streamspec.HidingKey], "null")), &cfg.Hiding)
	return cfg, errors.Join(err, skipsErr, hidingErr)
}

// checkEventTopic returns an error unless the task may write to a topic. A denial fails only the table that needs the topic.
func (b *taskBuilder) checkEventTopic(topic string) error {
	if strings.HasPrefix(topic, "_") || slices.Contains(b.rt.cfg.InternalTopics, topic) {
		return fmt.Errorf("the name %s is reserved for internal topics. Choose another topic for the target", topic)
	}
	if err := cmp.Or(kafka.CheckTopicName(topic), b.rights.check(right{access.Write, access.Topic, topic})); err != nil {
		return err
	}
	return b.rights.require(access.Write, access.Topic, topic)
}

// NewEventSession returns the session in which a copier passes rows to a sink that [WritesEvents]. call must take each message to
// [Runner.ServeEvents] on the worker of the sink's task.
func NewEventSession(connector string, call load.Call) connectapi.Scanner {
	return eventwriter.NewSession(connector, call)
}

// EventConnectorOf returns the connector that a message of such a session is for, or "" for any other message.
func EventConnectorOf(message []byte) string { return eventwriter.ConnectorOf(message) }

// ServeEvents passes such a message to the task. The runner may be nil.
func (r *Runner) ServeEvents(message []byte) ([]byte, error) {
	if r != nil {
		if task := r.events.Load(); task != nil {
			return task.Serve(message)
		}
	}
	return nil, errors.New("the target's task does not run")
}
