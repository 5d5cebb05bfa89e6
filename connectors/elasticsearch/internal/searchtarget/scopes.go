package searchtarget

import (
	"context"
	"encoding/json"
	"iter"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

// scopeQuery returns a query that leaves out most documents outside a scope, but none without a value in the index.
func scopeQuery(t *replica.Table, templated []string, scope *replica.Scope) object {
	conditions := []object{}
	for _, i := range scope.Columns() {
		c, fieldType := t.Columns[i], fieldTypeOf(t.Columns[i].Native)
		if fieldType == "text" {
			c.Name, fieldType = c.Name+".keyword", "keyword"
		}

		choices := []object{{"bool": object{"must_not": object{"exists": object{"field": c.Name}}}}}
		switch {
		case isMappedByUser(t.Columns[i], templated):
			continue
		case i != scope.Column && fieldType == "keyword":
			choices = append(choices, object{"terms": object{c.Name: scope.Shards}})
		case i == scope.Column && (fieldType == "long" || fieldType == "date" || fieldType == nativeDecimal && !t.IsPrepared):
			for _, span := range scope.Spans {
				choices = append(choices, object{"range": object{c.Name: rangeOf(span, fieldType)}})
			}
		default:
			continue
		}
		conditions = append(conditions, object{"bool": object{"should": choices}})
	}
	return object{"bool": object{"filter": conditions}}
}

func rangeOf(span tablestream.Span, fieldType string) object {
	limits, unit := object{}, int64(1)
	if fieldType == "date" {
		limits["format"], unit = "epoch_millis", time.Millisecond.Microseconds()
	}
	if span[0] > math.MinInt64 {
		limits["gte"] = span[0] / unit
	}
	switch {
	case span[1] == math.MaxInt64:
	case fieldType == nativeDecimal: // the next number may be the same double
		limits["lte"] = span[1]
	default:
		limits["lt"] = (span[1] + 1) / unit
	}
	return limits
}

// searchScope yields the ids of the documents that a query matches, and that are in the scope of a step if it has one.
func (t *Target) searchScope(ctx context.Context, s *replica.Step, query object) iter.Seq2[hit, error] {
	if s.Scope == nil {
		return t.search(ctx, aliasOf(s.Table), object{"size": idsInPage, "_source": false, "query": query})
	}

	var fields []string
	var columns []replica.Column
	deciding := s.Scope.Columns()
	for _, i := range deciding {
		c := s.Table.Columns[i]
		fields, columns = append(fields, c.Name, c.Name+unindexedSuffix), append(columns, c)
	}

	return func(yield func(hit, error) bool) {
		templated, err := t.templatedFields(ctx, s.Table)
		if err != nil {
			yield(hit{}, err)
			return
		}

		query := object{"bool": object{"filter": []object{query, scopeQuery(s.Table, templated, s.Scope)}}}
		documents := newDocumentReader(columns)
		for h, err := range t.searchRaw(ctx, aliasOf(s.Table), object{"size": idsInPage, "_source": fields, "query": query}) {
			texts, isInside := documents.textsOf(h.Get("_source")), true
			for at, i := range deciding {
				isInside = isInside && s.Scope.HasText(i, texts.Text(at))
			}
			if (isInside || err != nil) && !yield(hit{ID: h.Get("_id").Str}, err) {
				return
			}
		}
	}
}

// swapScope deletes the documents of a scope that the staging index lacks, and copies the others. So none that stays is ever missing.
func (t *Target) swapScope(ctx context.Context, s *replica.Step) error {
	name := s.Table.Name.Table
	err := t.step(ctx, s, func(*slot) error {
		return t.bulk(ctx, name, func(b *bulk) error {
			if err := t.deleteVanished(ctx, s, b); err != nil {
				return err
			}
			return t.copyStaged(ctx, name, b)
		})
	})
	if err == nil {
		_ = t.dropStaging(ctx, name) // the next resync drops it otherwise
	}
	return err
}

func (t *Target) deleteVanished(ctx context.Context, s *replica.Step, b *bulk) error {
	ids := map[string]bool{}
	for h, err := range t.searchScope(ctx, s, object{"match_all": object{}}) {
		if ids[h.ID] = true; err == nil && len(ids) >= idsInPage {
			err = t.deleteUnlessStaged(ctx, ids, b)
		}
		if err != nil {
			return err
		}
	}
	return t.deleteUnlessStaged(ctx, ids, b)
}

// deleteUnlessStaged deletes those of some documents that the staging index lacks, and empties the set of their ids.
func (t *Target) deleteUnlessStaged(ctx context.Context, ids map[string]bool, b *bulk) error {
	defer clear(ids)
	query := object{"ids": object{"values": slices.AppendSeq([]string{}, maps.Keys(ids))}}
	for h, err := range t.search(ctx, stagingAlias(b.alias), object{"size": idsInPage, "_source": false, "query": query}) {
		if err != nil {
			return err
		}
		delete(ids, h.ID)
	}

	for id := range ids {
		if err := b.add(bulkOps[replica.Delete], []byte(id), nil); err != nil {
			return err
		}
	}
	return nil
}

func (t *Target) copyStaged(ctx context.Context, name string, b *bulk) error {
	const pageSize = 100 // whole documents may be large
	for h, err := range t.search(ctx, stagingAlias(name), object{"size": pageSize}) {
		if err != nil {
			return err
		}
		source, err := json.Marshal(h.Source)
		if err != nil {
			return err
		}
		if err := b.add(cluster.OpIndex, []byte(h.ID), source); err != nil {
			return err
		}
	}
	return nil
}

// ScanScope implements [replica.ScopeScanner].
func (t *Target) ScanScope(
	ctx context.Context, of *replica.Table, columns []replica.Column, scope *replica.Scope, emit func(*tablescan.Row) error,
) error {
	templated, err := t.templatedFields(ctx, of)
	if err != nil {
		return err
	}
	return t.scan(ctx, of, columns, scopeQuery(of, templated, scope), emit)
}

// RangeRows implements [replica.RangeScanner]. A field that a user has mapped may have another order, or no index.
func (t *Target) RangeRows(ctx context.Context, of *replica.Table, column int) (int64, error) {
	c := of.Columns[column]
	isNumber := fieldTypeOf(c.Native) == "long" || fieldTypeOf(c.Native) == nativeDecimal
	if !isNumber || of.IsPrepared {
		return 0, nil
	}

	templated, err := t.templatedFields(ctx, of)
	if err != nil || isMappedByUser(c, templated) {
		return 0, err
	}
	return 1, nil
}
