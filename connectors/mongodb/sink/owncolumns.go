package sink

import (
	"context"
	"errors"
	"slices"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
)

// LostColumns implements [replica.OwnColumnChecker]. It returns the unknown fields of the first document that has any.
func (t *target) LostColumns(ctx context.Context, s *replica.Step) (lost []string, _ error) {
	if err := t.checkUnsharded(ctx, s); err != nil {
		return nil, err
	}

	known := []string{"_id"}
	for _, c := range slices.Concat(s.From.Columns, s.Table.Columns) {
		known = append(known, c.Name, nanosPrefix+c.Name)
	}

	fields := bson.M{"$map": bson.M{"input": bson.M{"$objectToArray": "$$ROOT"}, "in": "$$this.k"}}
	filter := bson.M{"$expr": bson.M{"$not": bson.M{"$setIsSubset": bson.A{fields, known}}}}
	var document bson.D
	err := t.collectionOf(s.From).FindOne(ctx, filter).Decode(&document)
	if errors.Is(err, mongo.ErrNoDocuments) {
		return nil, nil
	}

	for _, field := range document {
		if !slices.Contains(known, field.Key) {
			lost = append(lost, field.Key)
		}
	}
	return lost, t.classify(err)
}

// checkUnsharded returns an error if a load would replace a sharded collection. A server that does not tell counts as unsharded.
func (t *target) checkUnsharded(ctx context.Context, s *replica.Step) error {
	if isLoadedInPlace := s.Table.ColumnWith(replica.RoleDeleted) != nil; isLoadedInPlace {
		return nil
	}

	stats, err := t.db().RunCommand(ctx, bson.D{{Key: "collStats", Value: s.From.Name.Table}}).Raw()
	if err := t.classify(err); err != nil && connectapi.KindOf(err) == connectapi.Transient {
		return err
	}
	if isSharded, _ := stats.Lookup("sharded").BooleanOK(); isSharded {
		return s.LosesObjects("its sharding", "Unshard or drop the collection, and shard it again after the resync")
	}
	return nil
}
