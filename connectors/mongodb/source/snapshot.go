package source

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"slices"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
)

// FirstSnapshot implements [cdc.Snapshots].
func (t *task) FirstSnapshot(ctx context.Context) (cdc.Snapshot, error) {
	id, err := t.identify(ctx)
	if err != nil {
		return nil, err
	}
	now, err := t.clusterTime(ctx)
	if err != nil {
		return nil, err
	}
	if err := t.checkExclusions(ctx, onlyPresentNames); err != nil {
		return nil, err
	}
	if err := t.checkTimeSeries(ctx); err != nil {
		return nil, err
	}
	start := position{time: bson.Timestamp{T: now.T, I: now.I + 1}, setID: id.setID}
	if t.SnapshotMode == "no_data" || t.SnapshotMode == "never" {
		t.position = start
		return nil, nil
	}

	captured, err := t.Tables()
	if err != nil {
		return nil, err
	}
	jobs, err := t.driver.FirstJobs(captured)
	if err != nil {
		return nil, err
	}

	t.position, t.state.ConsistentJobs = start, jobs
	t.driver.AnnounceSnapshot(jobs)
	return snapshot{t, now}, nil
}

// NextSnapshot implements [cdc.Snapshots].
func (t *task) NextSnapshot(ctx context.Context) (cdc.Snapshot, error) {
	now, err := t.clusterTime(ctx)
	if err == nil && t.SnapshotMode != "initial_only" {
		err = t.withStream(ctx, func(s *stream) error { return t.driver.CatchUp(ctx, s, func() bool { return s.hasRead(now) }) })
	}
	if err == nil {
		now, err = t.clusterTime(ctx) // the stream may have read further
	}
	if err != nil {
		return nil, err
	}
	return snapshot{t, now}, nil
}

// SnapshotSource implements [cdc.Snapshots].
func (t *task) SnapshotSource(id sourcedb.TableID, mark string) []byte {
	return t.appendSource(nil, id, mark, &event{time: t.position.time})
}

// snapshot reads collections as they are at or after a time.
type snapshot struct {
	*task
	after bson.Timestamp
}

func (s snapshot) Close() {}

// DefineTables implements [cdc.TableDefiner].
func (s snapshot) DefineTables() error {
	captured, err := s.Tables()
	if err != nil {
		return err
	}

	isThere := map[sourcedb.TableID]bool{}
	for _, id := range captured {
		isThere[id] = true
	}
	s.replicas.DropUnless(func(id sourcedb.TableID, _ uint32) bool { return isThere[id] || s.isTimeSeries(id) })
	if err := s.defineAll(captured); err != nil {
		return err
	}
	return s.showUnreplicable()
}

func (s snapshot) Plan(ctx context.Context) (plan cdc.Plan, _ error) {
	s.state.ConsistentJobs = slices.DeleteFunc(s.state.ConsistentJobs, func(job sourcedb.Job) bool { return !s.captures(job.Table) })

	for _, job := range s.state.ConsistentJobs {
		c, err := s.collectionOf(job.Table)
		if c == nil {
			return plan, errors.Join(err, s.settings.driver.Err())
		}
		filter := bson.M{}
		if job.Condition != "" && bson.UnmarshalExtJSON([]byte(job.Condition), false, &filter) != nil {
			return plan, &cdc.JobError{Job: job, Err: errors.New("its filter is not a query in Extended JSON")}
		}

		plan.Tables = append(plan.Tables, cdc.TablePlan{
			Scan:      scan{ctx, s.deployment, c, s.after, filter},
			Table:     c.table,
			Order:     "_id",
			ChunkRows: s.chunkRows(ctx, job.Table),
		})
	}
	plan.Readers = s.SnapshotThreads
	return plan, nil
}

// scan is a [sourcedb.Scan]. Its bounds are positions in the _id index, because a comparison in a query only matches values of one
// type. Unlike in SQL, a chunk has its lower bound, and not its upper one.
type scan struct {
	ctx        context.Context
	deployment deployment
	collection *collection
	after      bson.Timestamp
	filter     bson.M
}

// within returns the options of a query for a chunk.
func within(c sourcedb.Chunk) (*options.FindOptionsBuilder, error) {
	o := options.Find().SetHint(bson.M{"_id": 1})
	for i, bound := range []sourcedb.Bound{c.After, c.Last} {
		if len(bound) == 0 {
			continue
		}
		key, err := base64.StdEncoding.DecodeString(bound[0])
		if err != nil {
			return nil, err
		}

		if i == 0 {
			o.SetMin(bson.Raw(key))
		} else {
			o.SetMax(bson.Raw(key))
		}
	}
	return o, nil
}

func (s scan) NextBound(c sourcedb.Chunk, rows int) (bound sourcedb.Bound, _ error) {
	o, err := within(c)
	if err != nil {
		return nil, err
	}

	query := server.Query{Filter: bson.M{}, Options: o.SetProjection(bson.M{"_id": 1}).SetSkip(int64(rows)).SetLimit(1)}
	err = s.deployment.find(s.ctx, s.collection.table.ID, s.after, query, func(key bson.Raw) error {
		bound = sourcedb.Bound{base64.StdEncoding.EncodeToString(key)}
		return nil
	})
	return bound, err
}

func (s scan) Read(ctx context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	o, err := within(c)
	if err != nil {
		return err
	}

	var w rowWriter
	query := server.Query{Filter: s.filter, Options: o.SetBatchSize(pageEvents)}
	return s.deployment.find(ctx, s.collection.table.ID, s.after, query, func(document bson.Raw) error {
		row := w.write(s.collection, bsoncore.Document(document), bsoncore.Document(document))
		if err := w.check(s.collection); err != nil {
			return err
		}
		return emit(s.collection.table, row)
	})
}

// PrepareRead implements [sourcedb.TableReader], for the stream and for the samples of a plan.
func (t *task) PrepareRead(r sourcedb.TableRead) (sourcedb.ReadFunc, error) {
	c, err := t.collectionOf(r.Table)
	if c == nil {
		return nil, cmp.Or(err, cdc.ErrTableGone)
	}

	filter := bson.M{}
	if lookup, _ := r.Lookup(func(column string, _ *table.Type) bool { return column == columnNames[0] }); lookup != nil {
		ids := bson.A{}
		for _, texts := range lookup.Values {
			ids = append(ids, parseRowID(texts[0]))
		}
		filter["_id"] = bson.M{"$in": ids}
	}

	settings := t.settings
	return func(ctx context.Context, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
		d, err := settings.connect()
		if err != nil {
			return err
		}
		defer server.Disconnect(d.client)

		now, err := d.clusterTime(ctx)
		if err != nil {
			return err
		}
		return scan{ctx, d, c, now, filter}.Read(ctx, sourcedb.Chunk{}, emit)
	}, nil
}
