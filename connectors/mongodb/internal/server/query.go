package server

import (
	"context"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
)

// Query selects documents of a collection.
type Query struct {
	Collection *mongo.Collection
	Filter     bson.M
	Options    *options.FindOptionsBuilder
}

// Each calls visit with each document, which is valid until it returns.
func (q Query) Each(ctx context.Context, visit func(bson.Raw) error) error {
	cursor, err := q.Collection.Find(ctx, q.Filter, q.Options)
	if err != nil {
		return err
	}
	defer Close(cursor)

	for cursor.Next(ctx) {
		if err := visit(cursor.Current); err != nil {
			return err
		}
	}
	return cursor.Err()
}

// Close closes a cursor. It waits only briefly for a server that is away, whose cursors expire by themselves.
func Close(cursor interface{ Close(context.Context) error }) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = cursor.Close(ctx)
}
