package java

import (
	"context"
	"sync/atomic"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// topicOffset is an offset in a partition that a sink consumes.
type topicOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

func (o topicOffset) partition() connectapi.TopicPartition {
	return connectapi.TopicPartition{Topic: o.Topic, Partition: o.Partition}
}

// sinkTask is a Java sink task.
type sinkTask struct {
	*unit
	worker       connectapi.SinkContext
	stopWatching func() bool

	// anyRecord is one that the task has got. A copy of it with another origin fails the record at that origin.
	anyRecord atomic.Pointer[connectapi.Record]

	catalog    *connectapi.Catalog
	batch      *connectapi.Batch
	routes     map[routeKey]*connectapi.Route
	isRetrying bool // the JVM still has the records of the last Write
}

type routeKey struct {
	topic, readFrom string
	partition       int32
	key, value      *connectapi.Schema
}

func (p *pool) openSink(
	ctx context.Context, cfg map[string]string, worker connectapi.SinkContext,
) (_ connectapi.SinkTask, err error) {
	t := &sinkTask{worker: worker, catalog: connectapi.NewCatalog(), routes: map[routeKey]*connectapi.Route{}}
	t.batch = connectapi.NewBatch(t.catalog)
	t.batch.SetBase(0)
	if t.unit, err = p.start(ctx, request{Kind: "sink", Config: cfg}, nil, t.handle); err != nil {
		return nil, err
	}

	// If the JVM ends, the commit fails. So an idle task does not seem to be running.
	t.stopWatching = context.AfterFunc(t.machine.ctx, worker.RequestCommit)
	return t, nil
}

func (t *sinkTask) handle(e event) {
	switch e.Name {
	case "commit":
		t.worker.RequestCommit()
	case "seek":
		t.worker.Seek(connectapi.Offsets{e.At.partition(): e.At.Offset})
	case "failed":
		if known := t.anyRecord.Load(); known != nil {
			record := *known
			record.Original = connectapi.Origin{Topic: e.At.Topic, Partition: e.At.Partition, Offset: e.At.Offset}
			record.Fail(connectapi.DataError(e.Failure.asError()))
		}
	}
}

func (t *sinkTask) Write(ctx context.Context, records *connectapi.Records) error {
	r := request{Call: "putAgain"}
	if !t.isRetrying {
		r = request{Call: "put", rows: t.encode(records)}
		r.announcements = announce(t.catalog)
	}

	_, err := t.call(ctx, r, nil)
	t.isRetrying = connectapi.KindOf(err) == connectapi.Transient
	if err != nil {
		return err
	}
	return t.worker.AwaitFailures() // the task may store its offsets itself, at any time
}

// encode returns records as rows. They are valid until the next call.
func (t *sinkTask) encode(records *connectapi.Records) []byte {
	t.batch.Reset()
	var route *connectapi.Route
	var lastKey routeKey
	for record := range records.All() {
		key := routeKey{record.Topic, record.Original.Topic, record.Partition, record.Key.Schema(), record.Value.Schema()}
		if route == nil || key != lastKey {
			route, lastKey = t.route(key), key
		}
		if t.anyRecord.Load() == nil {
			t.anyRecord.Store(record.Clone())
		}

		var headers connectapi.Headers
		if record.Headers.Len() > 0 {
			for header := range record.Headers.All() {
				headers = headers.AppendHeader(t.catalog, header.Name, header.Value)
			}
		}
		millis := connectapi.NoTime
		if !record.Time.IsZero() {
			millis = record.Time.UnixMilli()
		}
		t.batch.AppendConsumed(route, millis, record.Offset, record.Key.Encoded(), record.Value.Encoded(), headers)
	}
	return t.batch.Encoded()
}

func (t *sinkTask) route(k routeKey) *connectapi.Route {
	if t.routes[k] == nil {
		t.routes[k] = &connectapi.Route{Topic: k.topic, ReadFrom: k.readFrom, Partition: k.partition, Key: k.key, Value: k.value}
	}
	return t.routes[k]
}

// Commit calls the task's preCommit. A Java task can't be told to write all that it has; the rest is read again.
func (t *sinkTask) Commit(ctx context.Context, _ bool) (connectapi.Offsets, error) {
	return t.callWithOffsets(ctx, "commit", nil)
}

// Assigned calls the task's open for the partitions that are new.
func (t *sinkTask) Assigned(ctx context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	return t.callWithOffsets(ctx, "assign", committed)
}

// Revoked calls the task's close.
func (t *sinkTask) Revoked(ctx context.Context, partitions []connectapi.TopicPartition, _ bool) error {
	offsets := connectapi.Offsets{}
	for _, tp := range partitions {
		offsets[tp] = -1
	}
	_, err := t.callWithOffsets(ctx, "revoke", offsets)
	return err
}

func (t *sinkTask) callWithOffsets(ctx context.Context, call string, offsets connectapi.Offsets) (connectapi.Offsets, error) {
	r := request{Call: call}
	for tp, offset := range offsets {
		r.Offsets = append(r.Offsets, topicOffset{tp.Topic, tp.Partition, offset})
	}

	var result struct{ Offsets []topicOffset }
	if _, err := t.call(ctx, r, &result); err != nil {
		return nil, err
	}

	answered := connectapi.Offsets{}
	for _, o := range result.Offsets {
		answered[o.partition()] = o.Offset
	}
	return answered, nil
}

func (t *sinkTask) Close(context.Context) error {
	t.stopWatching()
	return t.stop()
}
