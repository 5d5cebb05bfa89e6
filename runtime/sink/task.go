package sink

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/host"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/pause"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/transform"
	"github.com/penstockio/penstock/runtime/waiting"
)

// Config is what a task needs.
type Config struct {
	Connector  string // name of the connector that the task belongs to
	Task       int
	Class      string            // name of the connector class in the plugin
	TaskConfig map[string]string // with references resolved
	Process    *host.Process
	Pause      *pause.Switch

	Clients           *kafka.Clients
	ConsumerOverrides map[string]string // the connector's keys consumer.override.*, without that prefix
	Group             string            // consumer group
	InstanceID        string            // group.instance.id; by it a restarted task gets its partitions back
	SessionTimeout    time.Duration     // unless the settings for consumers have another

	Transforms      *transform.Chain
	KeyConverter    convert.Converter
	ValueConverter  convert.Converter
	HeaderConverter convert.HeaderConverter
	ErrorPolicy     *policy.Policy
	DeadLetterQueue *DeadLetterQueue // nil: none

	CommitInterval time.Duration

	// DrainTimeout returns how long the task may take to stop. Its argument is the context of Run, whose cause tells
	// why the task has to stop.
	DrainTimeout func(stopped context.Context) time.Duration

	// OnTopicUsed is called with each topic that records come from. It must not block.
	OnTopicUsed func(topic string)

	Metrics *TaskMetrics
	Log     *slog.Logger
}

// Task is a running task.
type Task struct {
	cfg         Config
	stream      *host.Sink
	resetPolicy resetPolicy
	partitions  partitions

	// work outlives the context of Run, so that a stopped task can drain. It ends after that, or when eventLoop fails.
	work context.Context

	client      *kgo.Client
	clientReady chan struct{}      // closed when client is set: its callbacks may be called before that
	dropClient  context.CancelFunc // ends the client's requests that wait for an answer

	// The plugin's answers and wishes, from eventLoop to those who wait for them:
	assignments     requests[*host.Assigned]
	revocations     requests[*host.Revoked]
	flushes         requests[*host.Flushed]
	seeks           pendingSeeks
	commitRequested wait.Signal

	committing sync.Mutex // held by flushAndCommit

	failed     context.Context // ends with the first failure, which is its cause
	fail       context.CancelCauseFunc
	isStopping atomic.Bool // the plugin was asked to close the task

	hasPartitions     chan struct{} // closed when the first partitions are assigned
	hasPartitionsOnce sync.Once

	// For the task's status:
	waits           waiting.Reasons
	endFetchFailure atomic.Pointer[func()] // ends the wait for fetches to work again; nil while they work
	durableUpdates  atomic.Uint64          // grows when records become durable
	lastRecordTime  atomic.Int64           // timestamp of the last record that was read, in Unix ms

	converter recordConverter // of fetchLoop alone
}

// Open opens the task in its plugin. Run joins the consumer group.
func Open(ctx context.Context, cfg Config) (*Task, error) {
	t := &Task{
		cfg:             cfg,
		partitions:      partitions{states: map[connectapi.TopicPartition]*partitionState{}},
		clientReady:     make(chan struct{}),
		commitRequested: wait.NewSignal(),
		hasPartitions:   make(chan struct{}),
		converter:       newRecordConverter(),
	}
	t.failed, t.fail = context.WithCancelCause(context.Background())

	var err error
	t.stream, err = cfg.Process.OpenSink(ctx, host.SinkOptions{
		Connector: cfg.Class,
		Task:      cfg.Task,
		Config:    cfg.TaskConfig,
	})
	if err != nil {
		return nil, err
	}
	return t, nil
}

// newConsumer returns the task's client, which joins the consumer group at once.
func (t *Task) newConsumer() (*kgo.Client, error) {
	ctx, drop := context.WithCancel(context.Background())
	t.dropClient = drop
	t.resetPolicy = t.configuredResetPolicy()

	opts := []kgo.Opt{
		kgo.WithContext(ctx),
		kgo.AdjustFetchOffsetsFn(t.onAssigned),
		kgo.OnPartitionsRevoked(t.onRevoked),
		kgo.OnPartitionsLost(t.onLost),
		kgo.InstanceID(t.cfg.InstanceID),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), // see resume.go
	}
	opts = append(opts, t.sessionOptions()...)
	if pattern := t.cfg.TaskConfig["topics.regex"]; pattern != "" {
		opts = append(opts, kgo.ConsumeRegex(), kgo.ConsumeTopics("^(?:"+pattern+")$"))
	} else {
		opts = append(opts, kgo.ConsumeTopics(kafka.SplitList(t.cfg.TaskConfig["topics"])...))
	}

	role := fmt.Sprintf("connector-consumer-%s-%d", t.cfg.Connector, t.cfg.Task)
	return t.cfg.Clients.Consumer(role, t.cfg.Group, t.cfg.ConsumerOverrides, opts...)
}

// sessionOptions returns the timeouts of the task's session in the consumer group. They are the worker's unless the user
// has set others for consumers.
func (t *Task) sessionOptions() []kgo.Opt {
	sessionTimeout := t.cfg.SessionTimeout
	setting := t.cfg.Clients.ConsumerSetting("session.timeout.ms", t.cfg.ConsumerOverrides)
	if ms, err := strconv.ParseInt(setting, 10, 32); err == nil { // Clients.Consumer refuses a wrong value
		sessionTimeout = time.Duration(ms) * time.Millisecond
	}

	opts := []kgo.Opt{kgo.SessionTimeout(sessionTimeout)}
	if t.cfg.Clients.ConsumerSetting("heartbeat.interval.ms", t.cfg.ConsumerOverrides) == "" {
		opts = append(opts, kgo.HeartbeatInterval(sessionTimeout/3))
	}
	return opts
}

// Run moves records until ctx ends or the task fails. Then it drains, if the plugin still works: the plugin flushes, and
// its durable offsets are committed. Run returns nil after a clean stop, or else why the task failed.
//
// In the end the task leaves its consumer group, also after a failure. Only a stopped task whose drain failed stays a
// member until its session times out: the broker may be away, and the time for stopping is used up.
func (t *Task) Run(ctx context.Context) error {
	work, endWork := context.WithCancel(context.WithoutCancel(ctx))
	defer endWork()
	t.work = work

	client, err := t.newConsumer()
	if err != nil {
		t.dropClient()
		t.stream.Close()
		return err
	}
	t.client = client
	close(t.clientReady)

	var goroutines sync.WaitGroup
	eventLoopEnded := make(chan error, 1)
	goroutines.Go(func() {
		err := t.eventLoop(work)
		eventLoopEnded <- err
		if err != nil {
			endWork()
		}
	})

	// Reading ends earlier than work: the task writes and commits what it has read.
	reading, stopReading := context.WithCancel(ctx)
	defer stopReading()
	defer context.AfterFunc(t.failed, stopReading)()
	defer context.AfterFunc(work, stopReading)()
	goroutines.Go(func() { t.commitLoop(reading) })
	goroutines.Go(func() { t.discoverTopics(reading) })
	goroutines.Go(func() { t.measureLag(reading) })

	drained := make(chan struct{})
	goroutines.Go(func() { t.closeStreamAfterDrainTimeout(ctx, drained) })

	err = t.fetchLoop(reading)
	stopReading()
	var drainErr error // of a stopped task
	if ctx.Err() != nil {
		drainErr = t.drain(ctx, work)
	} else if err != nil {
		_ = t.drain(ctx, work) // records before the one that failed are written and committed
		t.fail(err)
	}
	close(drained)

	t.stream.Close()
	endWork()
	goroutines.Wait()
	t.closeClient()
	if drainErr == nil {
		t.leaveGroup()
	}

	if failure := context.Cause(t.failed); failure != nil {
		return failure
	}
	if err := <-eventLoopEnded; err != nil && ctx.Err() == nil {
		return err
	}
	return drainErr
}

// discoverTopics looks for new topics twice a second until the first partitions are assigned, for 30 seconds at most: a
// source that was just created will create its topics soon.
func (t *Task) discoverTopics(ctx context.Context) {
	const (
		interval = 500 * time.Millisecond
		attempts = 60
	)
	tick := time.NewTicker(interval)
	defer tick.Stop()

	for range attempts {
		select {
		case <-ctx.Done():
			return
		case <-t.hasPartitions:
			return
		case <-tick.C:
			t.client.ForceMetadataRefresh()
		}
	}
}

// Report returns what the plugin last reported about the task.
func (t *Task) Report() host.Report { return t.stream.Report() }

// Waits returns what the task itself waits for.
func (t *Task) Waits() waiting.Reason { return t.waits.Longest() }

// Progress returns a number that grows when records become durable.
func (t *Task) Progress() uint64 { return t.durableUpdates.Load() }

// LastRecordTime returns the timestamp of the last record that was read, or the zero time if there was none.
func (t *Task) LastRecordTime() time.Time {
	ms := t.lastRecordTime.Load()
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}
