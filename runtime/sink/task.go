package sink

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/brokerinfo/topicwatch"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/internal/removal"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/pause"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/tracing"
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
	Account    *budget.Account // nil: the connector has no owner

	Clients           *kafka.Clients
	ConsumerOverrides map[string]string // the connector's keys consumer.override.*, without that prefix
	Group             string            // consumer group
	InstanceID        string            // group.instance.id; by it a task takes the place of one that crashed
	SessionTimeout    time.Duration     // unless the settings for consumers have another

	// MayRead reports whether the task may read a topic. topics.regex leaves the others out. Nil allows all.
	MayRead func(topic string) bool

	// ExpectsNewTopics makes a task with topics.regex look for them several times a second, for as long as it runs.
	ExpectsNewTopics bool

	// NoticesGaps says that the plugin sees by their offsets if records were removed before it got them, and deals with that itself.
	// The task then reads on, and raises no condition.
	NoticesGaps bool

	// BeforeCommit is called before offsets are committed. It may be nil.
	BeforeCommit func()

	Preparer Preparer // may be nil
	Screen   Screen   // may be nil

	// Removals says which deletes and truncations the plugin gets. KnownTopics is then needed too, and returns the topics that the
	// sink has read so far.
	Removals    *removal.Policy // may be nil
	KnownTopics func() []string

	Transforms      *transform.Chain
	KeyConverter    convert.Converter
	ValueConverter  convert.Converter
	HeaderConverter convert.HeaderConverter
	ErrorPolicy     *policy.Policy
	DeadLetterQueue *DeadLetterQueue // nil: none

	CommitInterval time.Duration

	// StoresOffsets says that the plugin stores its offsets in its target, so that a late commit repeats no record there.
	StoresOffsets bool

	// CommitsSeldom says that the plugin keeps records for seconds, so that it does not matter if they come a little later.
	CommitsSeldom bool

	// DrainTimeout returns how long the task may take to stop. Its argument is the context of Run, whose cause tells
	// why the task has to stop.
	DrainTimeout func(stopped context.Context) time.Duration

	// OnTopicUsed is called with each topic that records come from, and its id if that is known. It gets the number of
	// partitions for the topics for which OrdersByOffset is true, and otherwise 0. It must not block.
	OnTopicUsed    func(topic string, id [16]byte, partitions int)
	OrdersByOffset func(topic string) bool

	Metrics *TaskMetrics
	Trace   *tracing.Sink // nil: tracing is off
	Log     *slog.Logger
}

// Task is a running task.
type Task struct {
	cfg         Config
	stream      *host.Sink
	resetPolicy resetPolicy
	partitions  partitions
	held        heldRecords
	idle        idleTopics
	watcher     topicwatch.Watcher // nil unless the task reads the bundled broker

	// work outlives the context of Run, so that a stopped task can drain. Its cause is why the task has ended:
	// errDrained, or the first failure after which nothing more can be committed.
	work    context.Context
	endWork context.CancelCauseFunc

	client      *kgo.Client
	clientReady chan struct{}      // closed when client is set: its callbacks may be called before that
	dropClient  context.CancelFunc // ends the client's requests that wait for an answer

	// The plugin's answers and wishes, from eventLoop to those who wait for them:
	assignments     requests[*host.Assigned]
	revocations     requests[*host.Revoked]
	flushes         requests[*host.Flushed]
	seeks           pendingSeeks
	commitRequested wait.Signal

	committing sync.Mutex // held for a flush and its commit

	isStopping atomic.Bool // the plugin was asked to close the task

	hasPartitions     chan struct{} // closed when the first partitions are assigned
	hasPartitionsOnce sync.Once
	partitionCounts   sync.Map    // by topic; see countPartitions
	sawDeletedTopic   atomic.Bool // from fetchLoop to followPattern

	// For the task's status:
	waits            waiting.Reasons
	endFetchFailure  atomic.Pointer[func()] // ends the wait for fetches to work again; nil while they work
	hasRejected      atomic.Bool            // the plugin could not write a record
	lastFetchFailure atomic.Int64           // when a fetch last failed, in Unix ms
	durableUpdates   atomic.Uint64          // grows when records become durable
	sentRecords      atomic.Uint64
	lag              atomic.Pointer[int64]                // nil until it is measured
	lastRecordTime   atomic.Int64                         // timestamp of the last record that was read, in Unix ms
	missedRecords    atomic.Pointer[connectapi.Condition] // about the first that were removed unread, or may have been
	missingTopics    atomic.Pointer[connectapi.Condition] // nil if none is missing

	// Only fetchLoop uses these:
	converter      *recordConverter
	gate           *removal.Gate
	chargedSchemas int // bytes
}

// Open opens the task in its plugin. Run joins the consumer group.
func Open(ctx context.Context, cfg Config) (*Task, error) {
	t := &Task{
		cfg:             cfg,
		partitions:      partitions{states: map[connectapi.TopicPartition]*partitionState{}},
		clientReady:     make(chan struct{}),
		commitRequested: wait.NewSignal(),
		hasPartitions:   make(chan struct{}),
		converter:       newRecordConverter(cfg.Account),
	}
	t.work, t.endWork = context.WithCancelCause(waiting.NewContext(context.Background(), &t.waits))
	t.gate = removal.NewGate(cfg.Removals, cfg.Transforms, inputs{t})

	pluginConfig := cfg.TaskConfig
	if cfg.Removals != nil {
		pluginConfig = cfg.Removals.TaskConfig(pluginConfig)
	}

	var err error
	t.stream, err = cfg.Process.OpenSink(ctx, host.SinkOptions{
		Connector: cfg.Class,
		Task:      cfg.Task,
		Config:    pluginConfig,

		RetryTimeout:  cfg.ErrorPolicy.Retry.Timeout,
		RetryMaxDelay: cfg.ErrorPolicy.Retry.MaxDelay,
		EndsAtFailure: !cfg.ErrorPolicy.SkipsFailures(),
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
	if patternOf(t.cfg.TaskConfig) == "" { // otherwise followPattern adds the topics
		opts = append(opts, kgo.ConsumeTopics(kafka.SplitList(t.cfg.TaskConfig["topics"])...))
	}

	role := fmt.Sprintf("connector-consumer-%s-%d", t.cfg.Connector, t.cfg.Task)
	return t.cfg.Clients.Consumer(role, t.cfg.Group, t.cfg.ConsumerOverrides, opts...)
}

// sessionOptions returns the timeouts of the task's session in the consumer group. They are the worker's unless the user
// has set others for consumers.
func (t *Task) sessionOptions() []kgo.Opt {
	sessionTimeout := t.cfg.SessionTimeout
	heartbeat := t.cfg.Clients.ConsumerSetting("heartbeat.interval.ms", t.cfg.ConsumerOverrides)
	if ms, err := strconv.ParseInt(heartbeat, 10, 32); err == nil { // it may be meant for Kafka's longer default session
		sessionTimeout = max(sessionTimeout, 3*time.Duration(ms)*time.Millisecond)
	}
	setting := t.cfg.Clients.ConsumerSetting("session.timeout.ms", t.cfg.ConsumerOverrides)
	if ms, err := strconv.ParseInt(setting, 10, 32); err == nil { // Clients.Consumer refuses a wrong value
		sessionTimeout = time.Duration(ms) * time.Millisecond
	}

	opts := []kgo.Opt{kgo.SessionTimeout(sessionTimeout)}
	if heartbeat == "" {
		opts = append(opts, kgo.HeartbeatInterval(sessionTimeout/3))
	}
	return opts
}

// Run moves records until ctx ends or the task fails. Then it drains, if the plugin still works, and leaves its consumer
// group. It returns nil after a clean stop, or else why the task failed.
func (t *Task) Run(ctx context.Context) (err error) {
	defer func() { t.cfg.Trace.Close(err) }()
	client, err := t.newConsumer()
	if err != nil {
		t.dropClient()
		t.stream.Close()
		return err
	}
	t.client, t.watcher = client, t.cfg.Clients.OfConsumers(t.cfg.ConsumerOverrides).Watcher()
	close(t.clientReady)

	var goroutines sync.WaitGroup
	goroutines.Go(func() { t.endWork(t.eventLoop(t.work)) })

	// Read until the task is stopped or fails.
	reading, stopReading := context.WithCancel(ctx)
	context.AfterFunc(t.work, stopReading)
	goroutines.Go(func() { t.commitLoop(reading) })
	goroutines.Go(func() { t.discoverTopics(reading) })
	goroutines.Go(func() { t.watchCluster(reading) })
	goroutines.Go(func() { t.pauseIdleTopics(reading) })
	goroutines.Go(func() { t.measureLag(reading) })
	goroutines.Go(func() {
		<-reading.Done()
		t.closeStreamWithin(t.cfg.DrainTimeout(ctx))
	})
	readErr := t.fetchLoop(reading)
	isStopped := ctx.Err() != nil
	if isStopped || t.hasEnded() {
		readErr = nil // fetchLoop was only interrupted
	}
	stopReading()

	// Drain, also after a read error: the records before it are not at fault.
	isCommitted := t.drain()
	goroutines.Wait()

	// A stopped task that could not commit does not try to leave: the broker may be away, and its time is used up.
	t.closeClient()
	if isCommitted || !isStopped {
		t.leaveGroup()
	}

	hasReadFailed := readErr != nil && !errors.Is(readErr, ErrFullOfSchemas)
	if cause := context.Cause(t.work); !hasReadFailed && !errors.Is(cause, errDrained) {
		return cause
	}
	return readErr
}

// Report returns what the plugin last reported about the task.
func (t *Task) Report() host.Report { return t.stream.Report() }

// LastingReports delivers each status of the plugin that changes which conditions are stored.
func (t *Task) LastingReports() <-chan connectapi.StatusReport { return t.stream.LastingReports() }

// TableReports receives a value when Report has changed and has tables.
func (t *Task) TableReports() <-chan struct{} { return t.stream.TableReports() }

// Waits returns what the task itself waits for.
func (t *Task) Waits() waiting.Reason { return t.cfg.Account.Waits(t.waits.Longest()) }

// Progress returns a number that grows when records become durable.
func (t *Task) Progress() uint64 { return t.durableUpdates.Load() }

// SentRecords returns the number of records that were sent to the plugin.
func (t *Task) SentRecords() uint64 { return t.sentRecords.Load() }

// LastRecordTime returns the timestamp of the last record that was read, or the zero time if there was none.
func (t *Task) LastRecordTime() time.Time {
	ms := t.lastRecordTime.Load()
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}
