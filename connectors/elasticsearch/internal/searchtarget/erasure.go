package searchtarget

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/connect-api/replica"
)

// RemoveRows implements [replica.Remover]. It fails with a version conflict if the task writes one of the documents
// meanwhile.
func (t *Target) RemoveRows(ctx context.Context, r *replica.Removal) error {
	var ids []string
	e, op := newEncoder(r.Table, r.Keys.Columns), bulkOps[replica.Delete]
	for _, row := range r.Keys.Rows {
		if err := e.encode(op, row); err != nil {
			return err
		}
		ids = append(ids, string(e.id))
	}

	conditions := []object{{"ids": object{"values": ids}}}
	if r.Mark != nil {
		conditions = append(conditions, term(r.Mark.Name, true))
	}
	query := object{"bool": object{"filter": conditions}}
	search := object{"size": idsInPage, "_source": false, "seq_no_primary_term": true, "query": query}

	err := t.bulk(ctx, aliasOf(r.Table), func(b *bulk) error {
		for h, err := range t.search(ctx, b.alias, search) {
			if err != nil {
				return err
			}
			isUnchanged := fmt.Sprintf(`,"if_seq_no":%d,"if_primary_term":%d`, h.Sequence, h.Term)
			if err := b.addIf(op, []byte(h.ID), nil, isUnchanged); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return t.refresh(ctx, aliasOf(r.Table))
}
