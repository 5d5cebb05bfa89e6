package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/targetloss"
	"github.com/penstockio/penstock/connectors/internal/truncations"
	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
)

const writesMetric = "writes"

// writer sends a batch of records as bulk writes, one collection after the other.
type writer struct {
	*connection
	cfg    Config
	task   *table.Task
	loss   *targetloss.Detector
	events *table.Reader // for the change events of tables

	truncations *truncations.Filter

	topics map[string]*Config
	types  map[*connectapi.Schema]*table.Type // of this batch
	bulks  map[namespace]*bulk
}

type namespace struct{ database, collection string }

// bulk has the writes for one collection, and the record that each is for.
type bulk struct {
	cfg     *Config
	models  []mongo.WriteModel
	records []connectapi.Record
}

func openWriter(ctx context.Context, cfg Config, host connectapi.SinkContext, conn *connection) (connectapi.SinkTask, error) {
	taskOptions := table.Options{ReaderOptions: table.ReaderOptions{Raw: true}, IsTransactional: true}
	return table.Open(ctx, host, taskOptions, func(task *table.Task) (table.Writer, error) {
		return &writer{
			cfg:        cfg,
			task:       task,
			connection: conn,
			loss:       targetloss.New(task.Status),
			events:     table.NewReader(connectapi.ShapeOf(ctx), table.ReaderOptions{Placeholder: table.DefaultPlaceholder}),
			topics:     map[string]*Config{},
			types:      map[*connectapi.Schema]*table.Type{},
			bulks:      map[namespace]*bulk{},

			truncations: truncations.NewFilter(cfg.Raw),
		}, nil
	})
}

// countBatch increments the counter for package targetloss.
func (w *writer) countBatch(ctx context.Context) (int64, error) {
	const collection = server.OwnPrefix + "batches"
	var counter struct{ Count int64 }
	err := w.db().Collection(collection).FindOneAndUpdate(ctx,
		bson.M{"_id": w.cfg.Raw["name"]},
		bson.M{"$inc": bson.M{"count": int64(1)}},
		options.FindOneAndUpdate().SetUpsert(true).SetReturnDocument(options.After),
	).Decode(&counter)
	if err != nil {
		return 0, fmt.Errorf("counting a batch in the collection %s: %w", collection, w.classify(err))
	}
	return counter.Count, nil
}

// Assigned implements [connectapi.Assigner].
func (w *writer) Assigned(ctx context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	count, err := w.countBatch(ctx)
	if err == nil {
		w.loss.Assigned(committed, count)
	}
	return nil, err
}

// Revoked implements [connectapi.Assigner].
func (w *writer) Revoked(context.Context, []connectapi.TopicPartition, bool) error { return nil }

// BeginBatch implements [table.BatchWriter].
func (w *writer) BeginBatch(context.Context, *connectapi.Records) error {
	const maxTopics = 10_000 // transforms can make any number
	if len(w.topics) > maxTopics {
		clear(w.topics)
	}
	clear(w.types)
	clear(w.bulks)
	return nil
}

// Write implements [table.Writer].
func (w *writer) Write(ctx context.Context, c *table.Change) error {
	record := c.Record
	cfg := w.topics[record.Topic]
	if cfg == nil {
		own, err := w.cfg.forTopic(record.Topic)
		if err != nil {
			return err
		}
		cfg, w.topics[record.Topic] = &own, &own
	}

	name := namespace{cfg.Database, cmp.Or(cfg.Collection, record.Topic)}
	if w.truncations.Is(record) {
		return w.truncate(ctx, name)
	}

	models, err := w.modelsFor(cfg, record)
	if err != nil {
		return table.Reject(err)
	}

	if w.bulks[name] == nil {
		w.bulks[name] = &bulk{cfg: cfg}
	}
	for _, model := range models {
		b := w.bulks[name]
		b.models, b.records = append(b.models, model), append(b.records, *record)
	}
	return nil
}

// truncate deletes the documents of a collection, so that its indexes stay. The writes that wait for it are obsolete.
func (w *writer) truncate(ctx context.Context, name namespace) error {
	delete(w.bulks, name)
	if _, err := w.client.Load().Database(name.database).Collection(name.collection).DeleteMany(ctx, bson.D{}); err != nil {
		return fmt.Errorf("emptying %s.%s after a truncation: %w", name.database, name.collection, w.classify(err))
	}
	return nil
}

// EndBatch implements [table.BatchWriter]. It sends the writes (I1).
func (w *writer) EndBatch(ctx context.Context, err error) error {
	if err != nil || len(w.bulks) == 0 {
		return err
	}
	for name, b := range w.bulks {
		if err := w.send(ctx, w.client.Load().Database(name.database).Collection(name.collection), b); err != nil {
			return fmt.Errorf("writing to %s.%s: %w", name.database, name.collection, w.classify(err))
		}
	}

	count, err := w.countBatch(ctx)
	if err == nil {
		w.loss.Observe(count)
	}
	return err
}

// send carries out the writes of a bulk, and fails the records that the server refuses.
func (w *writer) send(ctx context.Context, collection *mongo.Collection, b *bulk) error {
	for len(b.models) > 0 {
		count := min(len(b.models), cmp.Or(int(b.cfg.MaxBatch), len(b.models)))
		_, err := collection.BulkWrite(ctx, b.models[:count], options.BulkWrite().SetOrdered(b.cfg.IsOrdered))
		refusals := refusalsIn(err)
		if err != nil && refusals == nil {
			return err
		}

		for _, refusal := range refusals {
			w.task.Fail(&b.records[refusal.Index], refusalError(refusal.WriteError))
			if b.cfg.IsOrdered { // the server has stopped there
				count = refusal.Index + 1
			}
		}
		w.task.Meter.Add(collection.Name(), writesMetric, int64(count-len(refusals)))
		b.models, b.records = b.models[count:], b.records[count:]
	}
	return nil
}

// refusalsIn returns the writes that the server has refused for their content, unless the error also has another cause.
func refusalsIn(err error) []mongo.BulkWriteError {
	failure, isOfWrites := errors.AsType[mongo.BulkWriteException](err)
	if !isOfWrites || failure.WriteConcernError != nil || connectapi.KindOf(server.Classify(err)) != connectapi.System {
		return nil
	}
	for _, refusal := range failure.WriteErrors {
		if !server.IsOfContent(refusal.Code) {
			return nil
		}
	}
	return failure.WriteErrors
}

// refusalError leaves out the values of a duplicate key, and the details of a validation, which have values too.
func refusalError(refusal mongo.WriteError) error {
	message, _, _ := strings.Cut(refusal.Message, " dup key:")
	return fmt.Errorf("MongoDB refuses a document (code %d): %.500s", refusal.Code, message)
}
