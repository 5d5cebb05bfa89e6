package source

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/pause"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/tracing"
	"github.com/penstockio/penstock/runtime/transform"
	"github.com/penstockio/penstock/runtime/waiting"
)

// credit is how many bytes of rows the plugin may send before the task has released earlier ones (I3).
const credit = 4 << 20

// manyTopics is what [Topics] may offer besides. It is not part of that interface, which programs may have implemented.
type manyTopics interface {
	// EnsureMany is like Ensure for many topics. Its result lacks those for which the task has to call Ensure.
	EnsureMany(ctx context.Context, topics []string) map[string]*kafka.TopicRules
}

// Topics creates the topics that a task writes to, and reads topics for its plugin.
type Topics interface {
	// Ensure creates a topic if that is configured, and returns which records the topic takes. A task calls it before its
	// first record for the topic.
	Ensure(ctx context.Context, topic string) (*kafka.TopicRules, error)

	// EnsureRaw does the same for the topic of a raw route. It always creates the topic, with the route's settings.
	EnsureRaw(ctx context.Context, topic string, settings map[string]string) (*kafka.TopicRules, error)

	// Read calls each with every record of a topic from its start, and with nil after each fetch. It ends where the
	// topic ends now, or with follow only when ctx ends.
	Read(ctx context.Context, topic string, follow bool, each func(*kgo.Record) error) error
}

// Config is what a task needs.
type Config struct {
	Connector  string // name of the connector that the task belongs to
	Task       int
	Class      string            // name of the connector class in the plugin
	TaskConfig map[string]string // with references resolved
	Process    *host.Process
	Pause      *pause.Switch
	Account    *budget.Account // nil: the connector has no owner

	// Producer writes the records of at-least-once tasks, and the rows of raw routes. TransactionalProducer has the
	// task's transactional id. It writes source offsets, and the records of exactly-once tasks.
	Producer              *kgo.Client
	TransactionalProducer *kgo.Client
	NewProducer           func() (*kgo.Client, error) // returns another like Producer, for a task with many topics; it may be nil
	BatchLimits           *kafka.BatchLimits          // of both producers
	Topics                Topics

	Pipeline        Pipeline
	ErrorPolicy     *policy.Policy
	DeadLetterTopic string // empty: none

	OffsetStore    OffsetStore
	CommitInterval time.Duration
	IsHurried      func() bool  // reports whether offsets should be stored without that interval; it may be nil
	ExactlyOnce    *ExactlyOnce // nil: the task writes at least once

	// CheckLease returns an error while this worker may have lost its place in the group, so that another one may run
	// the task, too. Nil if that can't happen.
	CheckLease func() error

	// AwaitUpload returns when all that the broker has acknowledged would outlast this machine. Only then may the plugin tell its
	// source to forget it. It may be nil.
	AwaitUpload func(context.Context) error

	// DrainTimeout returns how long the task may take to stop. Its argument is the context of Run, whose cause tells
	// why the task has to stop.
	DrainTimeout func(stopped context.Context) time.Duration

	// OnTopicUsed is called with the topic of each record that the broker has acknowledged. It must not block.
	OnTopicUsed func(topic string)

	Metrics *TaskMetrics
	Trace   *tracing.Source // nil: tracing is off
	Log     *slog.Logger
}

// Task is a running task.
type Task struct {
	cfg       Config
	stream    *host.Source
	producers *producers
	submitted *submittedBatches
	produced  *producedBatches // nil: the plugin does not want to know

	stopped             context.Context // of Run
	failed              context.Context // ends with the first failure of a record or a commit, which is its cause
	fail                context.CancelCauseFunc
	isCutOff            atomic.Bool               // the task did not stop within the drain timeout
	timesOutAt          atomic.Pointer[time.Time] // of the latest transaction
	waits               waiting.Reasons
	acknowledgedRecords atomic.Uint64
	outgoing            outgoingRecords

	// Only the goroutine that produces records uses these:
	topicRules      map[string]*kafka.TopicRules // of the topics that were written to
	lastTopic       usedTopic                    // that a record was checked for
	unflushedBytes  int                          // see keepBatchBelow
	record          transform.Record             // the one that is being converted; transforms take a pointer, so it is reused
	letterConverter convert.Converter            // of dead letters
	lastFailure     failedRow
}

// Open fences earlier instances of the task, reads the committed source offsets, and opens the task in its plugin.
func Open(ctx context.Context, cfg Config) (*Task, error) {
	letterConverter, err := newLetterConverter(cfg.Account)
	if err != nil {
		return nil, err
	}

	t := &Task{
		letterConverter: letterConverter,
		cfg:             cfg,
		producers:       newProducers(cfg.Producer, cfg.NewProducer),
		submitted:       newSubmittedBatches(),
		topicRules:      map[string]*kafka.TopicRules{},
	}
	t.failed, t.fail = context.WithCancelCause(context.Background())

	if err := t.waitForLease(ctx); err != nil {
		return nil, err
	}
	if err := t.fenceEarlierInstances(ctx); err != nil { // before the offsets are read: I5
		return nil, err
	}

	committed, err := cfg.OffsetStore.Committed(ctx, cfg.Connector)
	if err != nil {
		return nil, err
	}

	t.stream, err = cfg.Process.OpenSource(ctx, host.SourceOptions{
		Connector: cfg.Class,
		Task:      cfg.Task,
		Config:    cfg.TaskConfig,
		Committed: committed,
		Credit:    cfg.Account.BufferSize(credit),
		ReadTopic: t.readTopic,

		ExactlyOnce:   cfg.ExactlyOnce != nil,
		RetryTimeout:  cfg.ErrorPolicy.Retry.Timeout,
		RetryMaxDelay: cfg.ErrorPolicy.Retry.MaxDelay,
	})
	if err != nil {
		return nil, err
	}
	if t.stream.WantsProduced() {
		t.produced = &producedBatches{}
	}
	t.measureMemory()
	return t, nil
}

// Run moves records until ctx ends. Then it drains: what the plugin has sent is produced, committed and acknowledged,
// within the drain timeout. Run returns nil after a clean stop, or else why the task failed.
//
// Functions of the task take two contexts. ctx ends when the task is to stop. work lives on while it drains, and ends
// when it is cut off or has failed.
func (t *Task) Run(ctx context.Context) (err error) {
	defer t.stream.Close()
	defer t.producers.close()
	defer func() { t.cfg.Trace.Close(err) }()
	t.stopped = ctx
	work, cutOff := context.WithCancel(waiting.NewContext(context.WithoutCancel(ctx), &t.waits))
	defer cutOff()
	stopWatching := t.watchForStop(ctx, work, cutOff)
	defer stopWatching()

	if t.cfg.ExactlyOnce != nil {
		err = t.runExactlyOnce(ctx, work)
	} else {
		err = t.runAtLeastOnce(ctx, work, cutOff)
	}

	if failure := context.Cause(t.failed); failure != nil {
		return failure
	}
	if err != nil && t.isCutOff.Load() {
		return fmt.Errorf("the task did not drain within %v and was cut off; what was not committed is read again",
			t.cfg.DrainTimeout(ctx))
	}
	return err
}

// watchForStop starts a goroutine that lets the plugin close the task when ctx ends, and calls cutOff when that takes
// longer than the drain timeout, or when the task fails. The function it returns ends the goroutine.
func (t *Task) watchForStop(ctx, work context.Context, cutOff context.CancelFunc) (stop func()) {
	quit := make(chan struct{})
	done := make(chan struct{})

	go func() {
		defer close(done)

		select {
		case <-ctx.Done():
		case <-t.failed.Done():
			cutOff()
			return
		case <-quit:
			return
		}

		// The timer also closes the stream, because a plugin that receives nothing any more would block even Stop.
		timer := time.AfterFunc(t.cfg.DrainTimeout(ctx), func() {
			t.isCutOff.Store(true)
			cutOff()
			t.stream.Close()
		})
		defer timer.Stop()
		_ = t.stream.Stop() // if the stream is broken, Recv returns why

		select {
		case <-t.failed.Done():
			cutOff()
		case <-quit:
		case <-work.Done():
		}
	}()

	return func() {
		close(quit)
		<-done
	}
}

// isEndOfInput reports whether the plugin has nothing more to read. The task stays open then, until it is stopped.
func isEndOfInput(err error) bool {
	var pluginError *connectapi.Error
	return errors.As(err, &pluginError) && pluginError.Kind == connectapi.EndOfInput
}

// waitForStop waits at the end of the input until the task is stopped.
func (t *Task) waitForStop(ctx, work context.Context) {
	t.cfg.Log.Info("the source has come to its end; the task stays until it is stopped")

	select {
	case <-ctx.Done():
	case <-work.Done():
	}
}

// readTopic hands a topic to the plugin, which reads its own schema history this way.
func (t *Task) readTopic(ctx context.Context, topic string, follow bool, w *host.TopicWriter) error {
	return t.cfg.Topics.Read(ctx, topic, follow, func(r *kgo.Record) error {
		if r == nil { // the end of a fetch
			return w.Flush()
		}
		return w.Append(r.Partition, r.Offset, r.Timestamp.UnixMilli(), r.Key, r.Value)
	})
}

// Report returns what the plugin last reported about the task.
func (t *Task) Report() host.Report { return t.stream.Report() }

// LastingReports delivers each status of the plugin that changes which conditions are stored.
func (t *Task) LastingReports() <-chan connectapi.StatusReport { return t.stream.LastingReports() }

// TableReports receives a value when Report has changed and has tables.
func (t *Task) TableReports() <-chan struct{} { return t.stream.TableReports() }

// Waits returns what the task itself waits for. Records that are not acknowledged yet are the reason only if there is no other:
// a batch is not acknowledged either while its rows wait for a schema registry or for a new topic.
func (t *Task) Waits() waiting.Reason {
	reason := t.cfg.Account.Waits(t.waits.Longest())

	since := t.submitted.oldest()
	if since.IsZero() {
		return reason
	}
	if reason.For == "" {
		return waiting.Reason{For: "the broker to acknowledge records", Since: since}
	}
	if since.Before(reason.Since) {
		reason.Since = since
	}
	return reason
}

// Progress returns a number that grows when records are acknowledged.
func (t *Task) Progress() uint64 { return t.acknowledgedRecords.Load() }
