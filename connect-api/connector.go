package connectapi

import (
	"context"
	"iter"
	"log/slog"
	"time"
)

// Info describes a connector. Only Name is required.
type Info struct {
	Name    string // the value of connector.class, such as "file-source"
	Version string
	Doc     string   // one or two sentences for users
	Aliases []string // other values of connector.class, such as the names of Java classes

	Metrics   []Metric   // that tasks report with [TaskContext.Report]
	OtherKeys []OtherKey // configuration keys of similar connectors

	// Capabilities tell the worker what the connector can do. Without them, the worker goes by the names that settings have
	// in Debezium and in Confluent's connectors.
	Capabilities *Capabilities
}

// Metric declares a metric of a connector's tasks.
type Metric struct {
	Name    string
	Unit    string // such as "records" or "bytes"
	Help    string
	Counter bool // the value only grows; otherwise the metric is a gauge
}

// Connector is what a plugin passes to serve.Main: a [Source], a [Sink] or a [Definition].
type Connector interface {
	// Definition returns the connector in its general form. An error is a mistake in the connector's code, such as a
	// configuration field with an unknown type.
	Definition() (*Definition, error)
}

// Source is a source connector: it reads records from another system. Config is its configuration, a struct
// whose fields have `connect` tags (see [ConfigOf]). Only Info.Name and Open are required.
//
// The functions may be called concurrently, and in different processes.
type Source[Config any] struct {
	Info

	// Open starts a task with one of the configurations that Tasks has returned.
	Open func(ctx context.Context, cfg Config, t SourceContext) (SourceTask, error)

	// Validate checks what the tags of Config can't express. It may connect to the other system. It returns
	// [ConfigError] for a wrong value, and [errors.Join] for several.
	Validate func(ctx context.Context, cfg Config) error

	// Tasks divides the work among at most maxTasks tasks. It returns their configurations, which usually differ in
	// fields with the tag option "internal". Nil: one task does all the work.
	Tasks func(ctx context.Context, cfg Config, maxTasks int) ([]Config, error)

	// Watch runs while the connector runs, until ctx ends. It calls changed when the work should be divided anew, for
	// example because there are new tables.
	Watch func(ctx context.Context, cfg Config, changed func()) error

	// AlterOffsets is called before the connector's source offsets are changed for a user. An error refuses the change.
	// If the other system stores offsets too, AlterOffsets changes them, unless dryRun is set. It returns true if the user
	// has nothing left to change there.
	AlterOffsets func(ctx context.Context, cfg Config, to []Position, dryRun bool) (isComplete bool, err error)

	// OffsetsAt returns the offsets from which tasks read everything that happened at or after a time. The zero time
	// stands for the present end of the source. Without it, users can only give offsets, or delete them.
	OffsetsAt func(ctx context.Context, cfg Config, at time.Time) ([]Position, error)

	// Delete removes what the connector keeps in the other system, such as a replication slot. It is called when a user
	// deletes the connector, in whatever state, after its tasks have stopped, with its last configuration and its offsets.
	// It is never called when the connector is stopped, restarted or changed, nor if the user asks to keep everything.
	//
	// The connector is deleted even if Delete fails, and the user gets the error. So the error should say what is left and
	// how to remove it, also when ctx ends, which it does after some seconds. Delete may be called more than once.
	// The offsets stay, and a later connector with the same name gets them.
	Delete func(ctx context.Context, cfg Config, committed []Position) error

	// OpenScanner begins a session that needs no task. In it the worker reads ranges of tables, or asks for a preview of what the source would
	// send. It may be nil. Sessions with a running task come from [ScanOpener].
	OpenScanner func(ctx context.Context, cfg Config) (Scanner, error)

	// TransactionBoundaries says that tasks mark where transactions begin and end, see [Batch.BeginTransaction].
	TransactionBoundaries bool

	// ExactlyOnce reports whether with this configuration a task that resumes at an offset continues with exactly the
	// next record. None may be lost or repeated. Nil: that is never guaranteed.
	ExactlyOnce func(cfg Config) bool
}

// Sink is a sink connector: it writes records to another system. Config is its configuration, see [Source].
// Only Info.Name and Open are required.
type Sink[Config any] struct {
	Info

	// Open starts a task with one of the configurations that Tasks has returned.
	Open func(ctx context.Context, cfg Config, t SinkContext) (SinkTask, error)

	// Validate checks what the tags of Config can't express, see [Source.Validate].
	Validate func(ctx context.Context, cfg Config) error

	// Tasks returns the configurations of at most maxTasks tasks. Nil: there are maxTasks tasks with the same
	// configuration. The worker divides the topics' partitions among them.
	Tasks func(ctx context.Context, cfg Config, maxTasks int) ([]Config, error)

	// FinishRebuild puts the target that a loader has written in the place of the old one; see [RebuildIDKey]. It gets
	// the loader's configuration, and the offsets at which the sink will go on. No task of either runs meanwhile. It may be
	// called again after it has succeeded. A sink with [Capabilities.CanRebuild] needs it.
	FinishRebuild func(ctx context.Context, cfg Config, next []Position) error

	// OpenScanner begins a session without a task, in which the worker reads or loads a replica. Without it, the sink's
	// replicas can't be verified.
	OpenScanner func(ctx context.Context, cfg Config) (Scanner, error)
}

// OneTask can be used as the Tasks function of a connector whose work can't be divided.
func OneTask[Config any](_ context.Context, cfg Config, _ int) ([]Config, error) {
	return []Config{cfg}, nil
}

// SourceTask reads records. It may also be an [Acker], a [Tracker] and a [ScanOpener]. Read and Close are never called at the same time.
type SourceTask interface {
	// Read waits for data, adds rows and positions to b, and returns. It should return soon after there is some data,
	// and at once when ctx ends. Rows that were added before an error are still sent.
	//
	// After io.EOF the task has no more data, ever. Any other error fails the task, even one that wraps io.EOF; see
	// [Retry] for errors that may go away.
	Read(ctx context.Context, b *Batch) error

	// Close is called once, after the last Read and Ack. If Read does not return after its ctx has ended, the task is
	// given up after a while, and Close is not called.
	Close(ctx context.Context) error
}

// Acker is a [SourceTask] that wants to know when its records are durable, for example to remove them from a queue.
type Acker interface {
	// Ack is called with positions whose rows are durable: for each source partition the last such position, and all
	// that were added with [Batch.AckOnly]. It may run at the same time as Read.
	Ack(ctx context.Context, durable []Position) error
}

// Tracker is a [SourceTask] that wants to know where each of its rows was written, for example to translate offsets.
type Tracker interface {
	// Produced is called with one element for each row that the task has added, in their order, when the broker has
	// acknowledged them, or when their transaction has ended. That is before [Acker.Ack] is called for the positions that follow
	// them. It may run at the same time as Read and Ack. An error is logged.
	Produced(ctx context.Context, rows []ProducedRow) error
}

// ProducedRow says where a row was written. Topic is empty if a transform has dropped the row, if it has failed, or if its route
// is raw.
type ProducedRow struct {
	Topic     string
	Partition int32
	Offset    int64
	Millis    int64
}

// SinkTask writes records. It may also be a [Committer] and an [Assigner]. Its methods are never called at
// the same time.
type SinkTask interface {
	// Write writes the records. When it returns nil, all of them must be durable, except for those that were
	// failed with [Record.Fail]. A [Committer] may keep records for later.
	//
	// An error concerns the whole batch, and fails the task; see [Retry] for errors that may go away.
	Write(ctx context.Context, records *Records) error

	// Close is called once, after all other methods.
	Close(ctx context.Context) error
}

// Committer is a [SinkTask] that makes records durable later than in Write, for example because it collects
// them in files.
type Committer interface {
	// Commit returns the offsets below which all records are durable. It is called at the commit interval, and
	// after [SinkContext.RequestCommit]. Before the task stops or gives partitions to another one, it is called with
	// all set. Then it must make all records durable that the task has received.
	Commit(ctx context.Context, all bool) (Offsets, error)
}

// Assigner is a [SinkTask] that needs to know its topic partitions, for example because the target stores offsets.
type Assigner interface {
	// Assigned is called before the task gets records of these partitions, with the offsets that are committed, or
	// -1 where none is. It returns the offsets to begin at. Partitions that are not in the result begin at the
	// committed offsets.
	Assigned(ctx context.Context, committed Offsets) (Offsets, error)

	// Revoked is called when the task gets no more records of these partitions. Commit has been called before, unless
	// the partitions are lost: then another task may already write their records.
	Revoked(ctx context.Context, partitions []TopicPartition, lost bool) error
}

// TaskContext is what the worker offers to every task. Its methods are safe for concurrent use.
type TaskContext interface {
	// Log returns a logger that writes into the worker's log.
	Log() *slog.Logger

	// Report shows users what the task waits for, and sets the values of metrics that are declared in [Info.Metrics].
	// Use an empty string if the task waits for nothing. [TargetMetric] makes the key of a value for one table or index.
	Report(waitingFor string, metrics map[string]float64)

	// ReportActivity shows users what the task is doing, in its status. The text stays until the next call. It may be
	// called often: the status follows within some seconds, and shows at most 4 KB. A task that also has
	// conditions to report uses a [Status] instead.
	ReportActivity(text string)
}

// SourceContext is what the worker offers to a source task.
type SourceContext interface {
	TaskContext

	// Committed returns the offset at which to resume for each source partition of the connector, including those of
	// its other tasks.
	Committed() map[Partition]Offset

	// ReadTopic returns the records of a Kafka topic, from its start. It ends with the records that the topic
	// has now, or with follow goes on with later ones until ctx ends. Each record is valid until the next
	// one.
	ReadTopic(ctx context.Context, topic string, follow bool) iter.Seq2[Record, error]
}

// SinkContext is what the worker offers to a sink task.
type SinkContext interface {
	TaskContext

	// RequestCommit asks the worker to call Commit soon, before the commit interval is over.
	RequestCommit()

	// Seek asks for the records of assigned partitions from other offsets. It is for a task that is both an [Assigner] and a
	// [Committer]: the worker calls Assigned with the new offsets, and the task ignores the records of these partitions until then.
	Seek(to Offsets)

	// AwaitFailures returns when the worker has dealt with all records that have failed so far: they are logged, or in the
	// dead letter queue. If it ends the task for one of them instead, AwaitFailures returns an error. A sink that stores
	// offsets with its data calls it before it stores one beyond a failed record. It may only be called from within Write
	// and Commit, and costs nothing if no record has failed.
	AwaitFailures() error
}

// Definition is a connector in its general form. [Source] and [Sink] are converted into it, so that their
// configuration is a struct. Use a Definition if the configuration keys are only known at run time.
//
// Exactly one of OpenSource and OpenSink must be set. All other functions are optional, and work like those
// of [Source].
type Definition struct {
	Info
	Config                *ConfigDef
	TransactionBoundaries bool

	OpenSource func(ctx context.Context, cfg map[string]string, t SourceContext) (SourceTask, error)
	OpenSink   func(ctx context.Context, cfg map[string]string, t SinkContext) (SinkTask, error)

	// Validate returns what is wrong with a configuration besides what Config finds. It is only called if
	// Config finds no errors.
	Validate func(ctx context.Context, cfg map[string]string) ([]Finding, error)

	Tasks        func(ctx context.Context, cfg map[string]string, maxTasks int) ([]map[string]string, error)
	Watch        func(ctx context.Context, cfg map[string]string, changed func()) error
	AlterOffsets func(ctx context.Context, cfg map[string]string, to []Position, dryRun bool) (isComplete bool, err error)
	OffsetsAt    func(ctx context.Context, cfg map[string]string, at time.Time) ([]Position, error)
	Delete       func(ctx context.Context, cfg map[string]string, committed []Position) error
	ExactlyOnce  func(cfg map[string]string) bool

	// OpenScanner is described at [Sink.OpenScanner] and [Source.OpenScanner].
	OpenScanner func(ctx context.Context, cfg map[string]string) (Scanner, error)
}

// Definition returns the definition itself.
func (d *Definition) Definition() (*Definition, error) {
	return d, nil
}
