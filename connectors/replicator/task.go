package replicator

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
)

// The codes of the conditions.
const (
	codeCopyReset    = "copy-reset"
	codeJobFailed    = "replication-job-failed"
	codeRecordsLost  = "records-lost"
	codeSourceReset  = "source-topic-reset"
	codeTwoWayGroups = "two-way-offsets"
)

// ownRecord is a checkpoint or a heartbeat.
type ownRecord struct {
	topic      string
	key, value []byte
	source     connectapi.Partition
}

// task runs the parts of a connector.
type task struct {
	*flow
	status *connectapi.Status
	copier *copier     // nil without partitions
	syncs  *syncWriter // nil if no offset syncs are written

	outbox chan ownRecord // from the jobs to Read
	routes map[string]*connectapi.Route

	jobContext context.Context
	stopJobs   context.CancelFunc
	jobs       sync.WaitGroup
}

// trackingTask is a task that learns where its records were written.
type trackingTask struct{ *task }

// Produced implements [connectapi.Tracker].
func (t trackingTask) Produced(_ context.Context, rows []connectapi.ProducedRow) error {
	t.syncs.produced(rows)
	return nil
}

func (p parts) open(ctx context.Context, cfg Config, host connectapi.SourceContext) (connectapi.SourceTask, error) {
	f, err := p.newFlow(cfg)
	if err != nil {
		return nil, err
	}
	t := &task{
		flow:   f,
		status: connectapi.NewStatus(host),
		outbox: make(chan ownRecord, 1024),
		routes: map[string]*connectapi.Route{},
	}
	t.jobContext, t.stopJobs = context.WithCancel(context.WithoutCancel(ctx))

	if cfg.IsEnabled && p.records && len(cfg.Partitions) > 0 {
		if err := t.startCopying(host); err != nil {
			return nil, errors.Join(err, t.Close(ctx))
		}
	}
	if cfg.IsEnabled && p.checkpoints && cfg.Task == 0 {
		c := newCheckpointer(f, t.send)
		t.repeat("emit.checkpoints.enabled", interval(cfg.EmitCheckpoints, cfg.CheckpointSeconds), c.emitCheckpoints)
		t.repeat("sync.group.offsets.enabled", interval(cfg.SyncGroups, cfg.GroupsSeconds), c.syncGroups)
	}
	if cfg.IsEnabled && p.heartbeats && cfg.Task == 0 {
		t.repeat("emit.heartbeats.enabled", interval(cfg.EmitHeartbeats, cfg.HeartbeatSeconds), t.heartbeatJob())
	}

	if t.syncs != nil {
		return trackingTask{t}, nil
	}
	return t, nil
}

func (t *task) startCopying(host connectapi.SourceContext) (err error) {
	if t.cfg.EmitSyncs {
		t.syncs = newSyncWriter(t.flow)
		t.repeat("emit.offset-syncs.enabled", syncPause, t.syncs.flushWhenDue)
	}
	if t.copier, err = newCopier(t.flow, host, t.status, t.syncs); err != nil {
		return err
	}
	countCopiers(+1)

	var owned []string // the settings of a topic belong to the task that has its first partition
	for p := range t.copier.partitions {
		if p.Partition == 0 {
			owned = append(owned, p.Topic)
		}
	}
	copied := topicSettings{}
	t.repeat("sync.topic.configs.enabled", interval(t.cfg.SyncSettings && len(owned) > 0, t.cfg.SettingsSeconds),
		func(ctx context.Context) error { return t.syncSettings(ctx, owned, copied) })
	return nil
}

// repeat runs a job now and then at an interval, unless that is 0. A failure is retried with exponential backoff (I4).
func (t *task) repeat(setting string, every time.Duration, job func(context.Context) error) {
	if every == 0 {
		return
	}

	subject := connectapi.Subject{Setting: setting}
	retry := backoff.Backoff{First: time.Second, Max: max(every, 5*time.Second)}
	t.jobs.Go(func() {
		for pause := time.Duration(0); backoff.Sleep(t.jobContext, pause) == nil; {
			ctx, cancel := context.WithTimeout(t.jobContext, t.cfg.AdminTimeout)
			err := job(ctx)
			cancel()

			if pause = every; err == nil {
				retry.Reset()
				t.status.Clear(codeJobFailed, subject)
			} else if t.jobContext.Err() == nil {
				pause = retry.Next()
				t.status.Set(connectapi.Condition{
					Code:     codeJobFailed,
					Subject:  subject,
					Severity: connectapi.SeverityWarning,
					Message:  err.Error() + ". It is tried again, unless " + setting + " is false",
				})
			}
		}
	})
}

func (t *task) heartbeatJob() func(context.Context) error {
	hasTopic := false
	return func(ctx context.Context) error {
		if !hasTopic {
			replicas := t.cfg.replication("heartbeats.topic.replication.factor", t.cfg.HeartbeatReplicas)
			if err := t.target.ensureOwnTopic(ctx, heartbeatsTopic, replicas); err != nil {
				return err
			}
			hasTopic = true
		}
		return t.send(encodeHeartbeat(t.cfg.SourceAlias, t.cfg.TargetAlias, time.Now().UnixMilli()))
	}
}

// send hands a record to Read. It waits while the task is paused, or the target is slow.
func (t *task) send(record ownRecord) error {
	select {
	case t.outbox <- record:
		return nil
	case <-t.jobContext.Done():
		return t.jobContext.Err()
	}
}

// Read implements [connectapi.SourceTask].
func (t *task) Read(ctx context.Context, b *connectapi.Batch) error {
	if t.copier != nil && len(t.outbox) == 0 {
		return t.copier.read(ctx, b)
	}

	select {
	case record := <-t.outbox:
		t.addOwn(b, record)
	case <-ctx.Done():
	}
	for len(t.outbox) > 0 && !b.Full() {
		t.addOwn(b, <-t.outbox)
	}
	return nil
}

func (t *task) addOwn(b *connectapi.Batch, record ownRecord) {
	if t.routes[record.topic] == nil {
		t.routes[record.topic] = newRoute(record.topic, 0)
	}

	b.AppendEncoded(t.routes[record.topic], time.Now().UnixMilli(), record.key, record.value, connectapi.Headers{})
	b.Position(record.source, connectapi.NewOffset(offsetField, 0))
	t.syncs.expect([]span{{count: 1}})
}

func newRoute(topic string, partition int32) *connectapi.Route {
	bytes := connectapi.OptionalBytesSchema
	return &connectapi.Route{Topic: topic, Partition: partition, Key: bytes, Value: bytes}
}

// Close implements [connectapi.SourceTask].
func (t *task) Close(ctx context.Context) (err error) {
	t.stopJobs()
	t.jobs.Wait()
	if t.copier != nil {
		t.copier.disconnect()
		countCopiers(-1)
	}

	if t.syncs != nil {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		err = t.syncs.flush(ctx)
	}
	t.close()
	return err
}

func keysOf[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
