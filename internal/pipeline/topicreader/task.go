package topicreader

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/pipeline/topicreader/topictables"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/pause"
)

// Config holds the settings and the dependencies of a [Task].
type Config struct {
	Spec     topicspec.Spec
	Settings *topictables.Settings

	Clients      *kafka.Clients
	Overrides    map[string]string // of the clients that read the topics
	Keys, Values *convert.Detector
	Log          *slog.Logger

	// LacksRegistry is true if the topics are on another cluster, whose schema ids mean nothing in the worker's own registry.
	LacksRegistry bool

	IsInternal func(topic string) bool
	MayRead    func(topic string) bool

	// A plan does not need the rest.
	Connector, Group, TransactionalID string

	// EnsureTopic checks that the task may write to a topic, and creates it. Without settings, the topic is a table stream.
	EnsureTopic func(ctx context.Context, topic string, settings map[string]string) error
	CheckLease  func() error // may be nil
	Pause       *pause.Switch
}

// Task reads the topics of a pipeline. Only the methods in status.go may be called while it runs.
type Task struct {
	Config
	*reporter

	cluster  *kafka.Clients // that has the topics
	client   *kgo.Client    // of that cluster
	admin    *kadm.Client
	consumer consumer
	store    store

	streams   []*stream
	inputs    map[string]*input   // by topic
	unused    map[string]*leftOut // the selected topics that have no input
	refreshAt time.Time

	own     taskState
	barrier int64 // the highest that was asked for
}

func newTask(cfg Config) (*Task, error) {
	k := &Task{Config: cfg, reporter: newReporter(cfg.Log), inputs: map[string]*input{}, unused: map[string]*leftOut{}}
	k.cluster, k.consumer.task, k.store.task = cfg.Clients.OfConsumers(cfg.Overrides), k, k

	client, err := k.cluster.Raw("topics-admin", kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		return nil, err
	}
	k.client, k.admin = client, kadm.NewClient(client)
	return k, nil
}

// Open fences all earlier tasks of the source, and reads their state. The caller closes the task.
func Open(ctx context.Context, cfg Config) (*Task, error) {
	k, err := newTask(cfg)
	if err != nil {
		return nil, err
	}
	if err := k.store.open(ctx); err != nil {
		k.Close()
		return nil, err
	}
	return k, nil
}

// Close closes the clients. Run must have returned.
func (k *Task) Close() {
	k.consumer.close()
	k.store.close()
	k.admin.Close()
}

// Run reads the topics until ctx ends.
func (k *Task) Run(ctx context.Context) error {
	const drainTimeout = 3 * time.Second

	running, stop := context.WithCancelCause(ctx)
	var following sync.WaitGroup
	signals := make(chan signal, 64)
	following.Go(func() { stop(k.followSignals(running, signals)) })
	defer following.Wait()
	defer stop(nil)

	for running.Err() == nil {
		if err := k.step(running, signals); err != nil {
			stop(err)
		}
	}
	if ctx.Err() == nil {
		return context.Cause(running)
	}

	// The runtime stores the conditions of a task that stops. If this write fails, the next task goes on as after a crash.
	draining, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTimeout)
	defer cancel()
	for _, s := range k.streams {
		s.forgetLosses()
	}
	if err := errors.Join(k.store.flush(draining), k.store.await(draining)); err != nil {
		k.Log.Debug("the last records of the topics were not written", "error", err)
	}
	return nil
}

func (k *Task) step(ctx context.Context, signals <-chan signal) error {
	var taken []signal
	for range len(signals) {
		taken = append(taken, <-signals)
	}
	if len(taken) > 0 || !time.Now().Before(k.refreshAt) {
		if err := k.refresh(ctx); err != nil {
			return err
		}
	}
	for _, s := range taken {
		k.obey(s)
	}

	// A paused task still lists its tables, since their backlogs decide when the budget lets it go on.
	if k.Pause.IsPaused() {
		wait.Sleep(ctx, pollTime)
		return k.store.flush(ctx)
	}

	for _, s := range k.streams {
		if err := s.advance(ctx); err != nil {
			return err
		}
	}
	if err := k.store.flushIfDue(ctx); err != nil {
		return err
	}
	return k.consumer.poll(ctx)
}

// signal is a request of the pipeline's controller, with its offset in the signal topic.
type signal struct {
	streamformat.Signal
	offset int64
}

func (k *Task) followSignals(ctx context.Context, signals chan<- signal) error {
	topic := k.Spec.Prefix + topicspec.SignalSuffix
	err := k.Clients.ReadTopic(ctx, k.store.admin, topic, kafka.ReadOptions{Follow: true}, func(r *kgo.Record) error {
		var record struct {
			Type string
			Data streamformat.Signal
		}
		if r != nil && json.Unmarshal(r.Value, &record) == nil && record.Type == streamformat.SignalType {
			select {
			case signals <- signal{record.Data, r.Offset}:
			case <-ctx.Done():
			}
		}
		return ctx.Err()
	})
	return fmt.Errorf("reading the pipeline's signals: %w", err)
}

// obey carries out a signal. The ends of the topics were listed after it had come.
func (k *Task) obey(s signal) {
	if s.Action == streamformat.ActionBarrier {
		k.barrier = max(k.barrier, s.Barrier)
		return
	}
	if s.offset < k.own.NextSignal {
		return
	}

	k.own.NextSignal, k.store.isOwnStateDirty = s.offset+1, true
	for _, stream := range k.streams {
		switch {
		case len(s.Topics) > 0 && !slices.Contains(s.Topics, stream.topic):
		case s.Action == streamformat.ActionLoad:
			stream.resync(s.Targets, s.Reason)
		case s.Action == streamformat.ActionResume:
			stream.resume()
		case s.Action == streamformat.ActionApprove && len(s.Topics) > 0:
			stream.approve(s.Columns)
		}
	}
	if s.Action == streamformat.ActionResume {
		k.unused, k.refreshAt = map[string]*leftOut{}, time.Time{}
	}
}
