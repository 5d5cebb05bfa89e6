package source

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/readconcern"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
)

// deployment is a connection with the settings that say what to read. It is safe for concurrent use.
type deployment struct {
	*settings
	client *mongo.Client
}

// connect returns a new connection.
func (s *settings) connect() (deployment, error) {
	d := deployment{settings: s}
	address, err := s.address()
	if err == nil {
		d.client, err = address.Connect()
	}
	return d, err
}

func (d deployment) command(ctx context.Context, name string) (bson.Raw, error) {
	return d.client.Database("admin").RunCommand(ctx, bson.D{{Key: name, Value: 1}}).Raw()
}

// clusterTime returns the time of the last write.
func (d deployment) clusterTime(ctx context.Context) (now bson.Timestamp, err error) {
	if d.isCopy() {
		return copyTime, nil
	}
	response, err := d.command(ctx, "ping")
	if err != nil {
		return now, err
	}

	var isReplicated bool
	if now.T, now.I, isReplicated = response.Lookup("operationTime").TimestampOK(); !isReplicated {
		return now, errors.New("the server is not part of a replica set, which change streams need. Start it with --replSet, " +
			"and run rs.initiate()")
	}
	return now, nil
}

// identity tells a replica set from one that has taken its place.
type identity struct {
	setID string // empty if the user may not know it

	// With authentication, the key that signs cluster times was made at this second. A set makes its first two keys when it is
	// initiated, and each later one months before its use.
	keySecond uint32
}

func (d deployment) identify(ctx context.Context) (id identity, err error) {
	response, err := d.command(ctx, "ping")
	if err != nil {
		return id, err
	}
	keyID, _ := response.Lookup("$clusterTime", "signature", "keyId").Int64OK()
	id.keySecond = uint32(keyID >> 32)

	response, err = d.command(ctx, "replSetGetConfig")
	if setID, isKnown := response.Lookup("config", "settings", "replicaSetId").ObjectIDOK(); isKnown {
		id.setID = setID.Hex()
	}
	if classify(err) == sourcedb.Transient {
		return id, err
	}
	return id, nil // it takes a privilege, and mongos lacks the command
}

// These are the types of what a database lists.
const (
	collectionType = "collection"
	timeSeriesType = "timeseries"
	viewType       = "view"
)

// listCaptured returns the captured collections of one type.
func (d deployment) listCaptured(ctx context.Context, kind string) ([]sourcedb.TableID, error) {
	return d.listWhere(ctx, kind, d.captures)
}

// listWhere returns the wanted collections of one type in the captured databases.
func (d deployment) listWhere(
	ctx context.Context, kind string, isWanted func(sourcedb.TableID) bool,
) (found []sourcedb.TableID, err error) {
	databases := []string{d.database}
	if d.database == "" {
		if databases, err = d.client.ListDatabaseNames(ctx, bson.D{}); err != nil {
			return nil, err
		}
	}
	slices.Sort(databases)

	for _, database := range databases {
		if !d.capturesDatabase(database) {
			continue
		}
		ownOnly := options.ListCollections().SetAuthorizedCollections(true)
		names, err := d.client.Database(database).ListCollectionNames(ctx, bson.M{"type": kind}, ownOnly)
		if err != nil {
			return nil, err
		}

		slices.Sort(names)
		for _, name := range names {
			if id := (sourcedb.TableID{Namespace: database, Name: name}); isWanted(id) {
				found = append(found, id)
			}
		}
	}
	return found, nil
}

// measure returns about how many documents a collection has, and their average size. Both are 0 if the server does not tell.
func (d deployment) measure(ctx context.Context, id sourcedb.TableID) (count, size int64) {
	stats, _ := d.client.Database(id.Namespace).RunCommand(ctx, bson.D{{Key: "collStats", Value: id.Name}}).Raw()
	count, _ = stats.Lookup("count").AsInt64OK()
	size, _ = stats.Lookup("avgObjSize").AsInt64OK()
	return count, size
}

// chunkRows returns how many documents of a collection make about [cdc.ChunkBytes].
func (d deployment) chunkRows(ctx context.Context, id sourcedb.TableID) int {
	const usualDocumentBytes = 1 << 10
	_, size := d.measure(ctx, id)
	return int(max(cdc.ChunkBytes/cmp.Or(size, usualDocumentBytes), 1))
}

// uuidOf returns the UUID of a collection. It is nil if there is no such collection, or if the user may not know it.
func (d deployment) uuidOf(ctx context.Context, id sourcedb.TableID) ([]byte, error) {
	const unauthorized = 13
	found, err := d.client.Database(id.Namespace).ListCollectionSpecifications(ctx, bson.M{"name": id.Name})
	switch {
	case server.HasCode(err, unauthorized):
		return nil, nil
	case len(found) == 0 || found[0].UUID == nil:
		return nil, err
	}
	return found[0].UUID.Data, nil
}

// find visits documents as a majority has them at or after a time.
func (d deployment) find(ctx context.Context, id sourcedb.TableID, after bson.Timestamp, q server.Query, visit func(bson.Raw) error) error {
	majority := options.Collection().SetReadConcern(readconcern.Majority())
	q.Collection = d.client.Database(id.Namespace).Collection(id.Name, majority)
	if d.isCopy() {
		return q.Each(ctx, visit)
	}

	return d.client.UseSession(ctx, func(ctx context.Context) error {
		if err := mongo.SessionFromContext(ctx).AdvanceOperationTime(&after); err != nil {
			return err
		}
		return q.Each(ctx, visit)
	})
}

// watch opens a change stream after a position.
func (d deployment) watch(ctx context.Context, p position) (*mongo.ChangeStream, error) {
	o := options.ChangeStream().SetBatchSize(pageEvents).SetMaxAwaitTime(pageWait)
	if p.token != nil {
		o.SetStartAfter(p.token)
	} else {
		o.SetStartAtOperationTime(&p.time)
	}

	if strings.Contains(d.Mode, "update_full") {
		o.SetFullDocument(options.UpdateLookup)
		if d.UpdateType == "post_image" {
			o.SetFullDocument(options.WhenAvailable)
		}
	}
	if strings.HasSuffix(d.Mode, "pre_image") {
		o.SetFullDocumentBeforeChange(options.WhenAvailable)
	}

	switch {
	case d.collection != "":
		return d.client.Database(d.database).Collection(d.collection).Watch(ctx, d.stages(p), o)
	case d.database != "":
		return d.client.Database(d.database).Watch(ctx, d.stages(p), o)
	}
	return d.client.Watch(ctx, d.stages(p), o)
}

// stages spare the server from sending what is not needed. Table streams get all events, so that their places do not depend on
// the settings.
//
// A stream can only resume at an event that it would send. The lists may have changed since the position was stored, so the
// events at that position always pass.
func (d deployment) stages(p position) (stages []bson.M) {
	if d.IsReplica {
		return []bson.M{{"$project": bson.M{"updateDescription": 0}}}
	}

	include := func(list string, name any) {
		if patterns := cdc.SplitPatterns(list); len(patterns) > 0 {
			match := bson.M{"input": name, "regex": "^(?:" + strings.Join(patterns, "|") + ")$", "options": "i"}
			stages = append(stages, bson.M{"$match": bson.M{"$or": bson.A{
				bson.M{"$expr": bson.M{"$regexMatch": match}},
				bson.M{"clusterTime": p.time},
				bson.M{"operationType": "invalidate"}, // a stream that has ended resumes only after that event
			}}})
		}
	}
	include(d.DatabaseInclude, "$ns.db")
	include(d.CollectionInclude, bson.M{"$concat": bson.A{"$ns.db", ".", "$ns.coll"}})
	return append([]bson.M{}, stages...)
}
