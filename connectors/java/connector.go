package java

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
)

// logger writes into the worker's log.
var logger = slog.New(slog.NewJSONHandler(os.Stderr, nil))

// connector runs a connector class.
//
// In Kafka Connect a connector is an object that is started, asked for the configurations of its tasks, and stopped. Here
// Tasks and Watch are separate calls that come in any order. So the first of them starts an instance, and the end of
// Watch stops it.
type connector struct {
	class
	pool *pool

	// exactlyOnce is the last configuration for which the connector has promised exactly-once. Java answers that with
	// the validation, and the API asks for it right afterwards.
	exactlyOnce atomic.Pointer[map[string]string]

	lock    *semaphore.Weighted // guards current; unlike with a mutex, a context can end the wait
	current *instance           // nil: none
}

// instance is a started connector.
type instance struct {
	*unit
	config    map[string]string
	isWatched bool
	changed   wait.Signal // it has asked for new tasks
	raised    chan error  // it has called raiseError
}

func newConnector(pool *pool, c class) *connector {
	return &connector{class: c, pool: pool, lock: semaphore.NewWeighted(1)}
}

// definition returns the connector without its version and keys, which only a JVM can tell.
func (c *connector) definition() *connectapi.Definition {
	d := &connectapi.Definition{
		Info:     connectapi.Info{Name: c.name, Doc: "A connector of Kafka Connect, which runs in Java.", OtherKeys: otherKeys},
		Validate: c.validate,
		Tasks:    c.tasks,
		Watch:    c.watch,
	}
	if c.isSink {
		d.OpenSink = c.pool.openSink
		return d
	}

	d.OpenSource, d.AlterOffsets = c.pool.openSource, c.alterOffsets
	d.ExactlyOnce = func(cfg map[string]string) bool {
		promised := c.exactlyOnce.Load()
		return promised != nil && maps.Equal(*promised, cfg)
	}
	return d
}

func (c *connector) validate(ctx context.Context, cfg map[string]string) ([]connectapi.Finding, error) {
	var result struct {
		Findings    []connectapi.Finding
		ExactlyOnce bool
	}
	err := c.pool.call(ctx, request{Call: "validate", Class: c.name, Config: cfg}, &result)
	if e := connectapi.AsError(err); e != nil && ctx.Err() == nil {
		return []connectapi.Finding{{Key: e.Key, Errors: []string{e.Error()}}}, nil
	}

	if result.ExactlyOnce {
		c.exactlyOnce.Store(&cfg)
	}
	return result.Findings, err
}

// inheritedKeys are those that the host of a task needs. A connector need not pass them on.
var inheritedKeys = []string{
	heapKey, logLevelKey, "transaction.boundary", "consumer.override.max.poll.records",
	"errors.deadletterqueue.topic.name", "errors.log.enable",
}

func (c *connector) tasks(ctx context.Context, cfg map[string]string, maxTasks int) ([]map[string]string, error) {
	if err := c.lock.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer c.lock.Release(1)

	if !c.current.runsWith(cfg) {
		if err := c.restart(ctx, cfg); err != nil {
			return nil, err
		}
	}
	var result struct{ Tasks []map[string]string }
	if _, err := c.current.call(ctx, request{Call: "tasks", Max: maxTasks}, &result); err != nil {
		return nil, err
	}

	for _, task := range result.Tasks {
		for _, key := range inheritedKeys {
			if value, isSet := cfg[key]; isSet {
				task[key] = value
			}
		}
	}
	return result.Tasks, nil
}

// watch returns an error if the connector fails. The worker then calls it again, which starts another instance.
func (c *connector) watch(ctx context.Context, cfg map[string]string, changed func()) error {
	watched, err := c.beginWatch(ctx, cfg)
	if err != nil {
		return err
	}
	defer c.endWatch(watched)

	for {
		select {
		case <-watched.changed:
			changed()
			continue
		case <-ctx.Done():
			return nil
		case err = <-watched.raised:
		case <-watched.machine.ctx.Done():
			err = context.Cause(watched.machine.ctx)
		}

		if !errors.Is(err, errUnused) {
			logger.Error("the Java connector has failed, and is restarted", "error", err.Error())
		}
		return err
	}
}

func (c *connector) beginWatch(ctx context.Context, cfg map[string]string) (*instance, error) {
	if err := c.lock.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer c.lock.Release(1)

	// If the instance is still watched, a user has restarted the connector, and the earlier watch is about to end.
	isRestart := c.current != nil && c.current.isWatched
	if isRestart || !c.current.runsWith(cfg) {
		if err := c.restart(ctx, cfg); err != nil {
			return nil, err
		}
	}
	if isRestart {
		c.current.changed.Set() // the earlier instance may have answered Tasks
	}

	c.current.isWatched = true
	return c.current, nil
}

func (c *connector) endWatch(watched *instance) {
	_ = c.lock.Acquire(context.Background(), 1) // the calls that hold it end with their contexts
	defer c.lock.Release(1)

	if c.current == watched {
		c.stopCurrent()
	}
}

// restart replaces the current instance, if there is one. The caller holds the lock.
func (c *connector) restart(ctx context.Context, cfg map[string]string) (err error) {
	c.stopCurrent()

	started := &instance{config: cfg, changed: wait.NewSignal(), raised: make(chan error, 1)}
	started.unit, err = c.pool.start(ctx, request{Kind: "connector", Class: c.name, Config: cfg}, nil, started.handle)
	if err != nil {
		return fmt.Errorf("starting the Java connector: %w", err)
	}
	c.current = started
	return nil
}

func (c *connector) stopCurrent() {
	if c.current == nil {
		return
	}
	if err := c.current.stop(); err != nil {
		logger.Warn("stopping the Java connector", "error", err.Error())
	}
	c.current = nil
}

func (i *instance) runsWith(cfg map[string]string) bool {
	return i != nil && i.machine.ctx.Err() == nil && maps.Equal(i.config, cfg)
}

func (i *instance) handle(e event) {
	switch e.Name {
	case "changed":
		i.changed.Set()
	case "error":
		select {
		case i.raised <- e.Failure.asError():
		default: // the first error counts
		}
	}
}

// alterOffsets does not ask the connector in a dry run, since it might change offsets in the other system.
func (c *connector) alterOffsets(
	ctx context.Context, cfg map[string]string, to []connectapi.Position, isDryRun bool,
) (isComplete bool, err error) {
	var result struct{ IsComplete bool }
	if !isDryRun {
		err = c.pool.call(ctx, request{Call: "alter", Class: c.name, Config: cfg, Positions: encodePositions(to)}, &result)
	}
	return result.IsComplete, err
}
