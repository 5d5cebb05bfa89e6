package herder

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/worker/topics"
)

// publishTimeout bounds one attempt to publish the tasks of a connector.
const publishTimeout = 30 * time.Second

// generatedTaskSet has, for each connector that runs on this worker, the task configurations that it has
// generated last. They are published by writing them to the config topic, which only the leader may do. It
// belongs to the goroutine of the event loop.
type generatedTaskSet map[string]*generatedTasks

// generatedTasks are the task configurations that a connector has generated from a configuration.
type generatedTasks struct {
	from         map[string]string
	tasks        []map[string]string
	isPublishing bool // an attempt is under way, or the wait after one that failed
	backoff      wait.Backoff
}

// forget is called when a connector does not run on this worker any more. Wherever it runs next it generates
// its tasks anew.
func (s generatedTaskSet) forget(connector string) { delete(s, connector) }

// taskPublisher gets the task configurations that connectors generate here into the config topic. It uses units and
// generated only on the goroutine of loop.
type taskPublisher struct {
	configs *topics.Config
	signing peer.Signing

	log        *slog.Logger
	loop       *eventLoop
	membership *membership
	peers      *peer.Client
	units      unitSet
	writeGate  *writeGate
	keys       *sessionKeys

	generated generatedTaskSet
}

// tasksGenerated is called by a runner when its connector has generated tasks.
func (p *taskPublisher) tasksGenerated(name string, from map[string]string, tasks []map[string]string) {
	generated := &generatedTasks{from: from, backoff: wait.Backoff{First: time.Second, Max: time.Minute}}
	for _, task := range tasks {
		generated.tasks = append(generated.tasks, storedTaskConfig(from, task))
	}

	p.loop.post(func() {
		p.generated[name] = generated
		p.publishTasksIfDue(name)
	})
}

// storedTaskConfig returns the configuration of a task as it is written to the config topic. As in Kafka Connect, it has
// the task class of the Java connector, so that a Java worker can take over, and the topics of a sink are always those of
// the connector's configuration, whatever the plugin has set.
func storedTaskConfig(connector, task map[string]string) map[string]string {
	stored := map[string]string{}
	maps.Copy(stored, task)
	if stored["task.class"] == "" { // the Java host names it itself
		stored["task.class"] = plugins.TaskClass(connector["connector.class"])
	}
	for _, key := range []string{"topics", "topics.regex"} {
		if value, ok := connector[key]; ok {
			stored[key] = value
		}
	}
	return stored
}

// publishTasksIfDue publishes the tasks that a connector has generated if the config topic does not have them.
// That is so when they are new, when the last attempt failed, or when others were committed since: stopping a
// connector commits that it has none.
func (p *taskPublisher) publishTasksIfDue(name string) {
	generated := p.generated[name]
	if generated == nil || p.loop.isStopping() {
		return
	}
	connector, exists := p.configs.Get(name)
	if !exists || !p.units.hasConnector(name) {
		p.generated.forget(name)
		return
	}

	isCurrent := connector.Target == runtime.TargetStarted && maps.Equal(connector.Config, generated.from)
	if !isCurrent || generated.isPublishing || areInForce(generated.tasks, connector) {
		return
	}
	generated.isPublishing = true
	go p.publishTasks(name, generated)
}

// areInForce reports whether tasks that were generated from the present configuration of a connector are the
// committed ones.
func areInForce(tasks []map[string]string, connector topics.Connector) bool {
	return !connector.TasksIncomplete &&
		maps.Equal(connector.AppliedConfig, connector.Config) &&
		slices.EqualFunc(tasks, connector.Tasks, maps.Equal[map[string]string])
}

// publishTasks makes one attempt to publish tasks, and waits for a while if it fails. Then it has the loop
// look whether another one is due.
func (p *taskPublisher) publishTasks(name string, generated *generatedTasks) {
	ctx, cancel := context.WithTimeout(p.loop.ctx, publishTimeout)
	err := p.sendTasksToLeader(ctx, name, generated.tasks)
	cancel()

	if err == nil {
		generated.backoff.Reset()
	} else if !p.loop.isStopping() {
		pause := generated.backoff.Next()
		level := slog.LevelError
		if errs.KindOf(err) == errs.NotFound {
			level = slog.LevelDebug // the connector was deleted; this worker will read that soon
		}
		p.log.Log(p.loop.ctx, level, "publishing the tasks of a connector failed, trying again",
			"connector", name, "error", err, "in", pause)
		wait.Sleep(p.loop.ctx, pause)
	}

	p.loop.post(func() {
		generated.isPublishing = false
		p.publishTasksIfDue(name)
	})
}

// sendTasksToLeader has the leader write the tasks of a connector, or writes them if this worker leads.
func (p *taskPublisher) sendTasksToLeader(ctx context.Context, name string, tasks []map[string]string) error {
	leaderURL, err := p.membership.Leader(ctx)
	if err != nil {
		return err
	}
	if leaderURL == "" {
		return p.writeTasks(ctx, name, tasks)
	}

	key, ok := p.configs.SessionKey()
	if !ok {
		return errors.New("the group's session key has not been read yet")
	}
	signer := peer.Signer{Signing: p.signing, Key: key}
	if err := p.peers.PutTasks(ctx, leaderURL, signer, name, tasks); err != nil {
		return err
	}
	return p.configs.ReadToEnd(ctx) // so that publishTasksIfDue sees them
}

// writeTasks writes the tasks of a connector as the leader.
func (p *taskPublisher) writeTasks(ctx context.Context, name string, tasks []map[string]string) error {
	return p.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		connector, exists := p.configs.Get(name)
		if !exists {
			return notFoundError(name)
		}
		isStopped := connector.Target == runtime.TargetStopped
		if isStopped && len(tasks) > 0 || areInForce(tasks, connector) {
			return nil
		}
		return w.PutTasks(ctx, name, tasks)
	})
}

// PutTasks writes the tasks of a connector at the request of the worker on which it runs. The body has the tasks.
func (p *taskPublisher) PutTasks(ctx context.Context, name string, signed peer.SignedBody) error {
	if err := p.keys.verifySignature(signed); err != nil {
		return err
	}
	var tasks []map[string]string
	if err := json.Unmarshal(signed.Body, &tasks); err != nil {
		return errs.Errorf(errs.Invalid, "decoding the tasks of connector %s: %v", name, err)
	}
	if err := p.membership.requireLeader(ctx); err != nil {
		return err
	}
	return p.writeTasks(ctx, name, tasks)
}
