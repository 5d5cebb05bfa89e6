package sink

import (
	"context"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/penstockio/penstock/connect-api/replica"
)

// RemoveRows implements [replica.Remover].
func (t *target) RemoveRows(ctx context.Context, r *replica.Removal) error {
	e, ids := newRowEncoder(r.Table, r.Keys), bson.A{}
	for _, row := range r.Keys.Rows {
		document, err := e.encode(row)
		if err != nil {
			return err
		}
		ids = append(ids, document.Lookup("_id"))
	}

	filter := bson.M{"_id": bson.M{"$in": ids}}
	if r.Mark != nil {
		filter[r.Mark.Name] = true
	}
	_, err := t.collectionOf(r.Table).DeleteMany(ctx, filter)
	return t.classify(err)
}
