package searchtarget

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/elastic/go-elasticsearch/v8/esapi"
	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

// An index that a user has prepared passes the mappings of its fields on to each index that replaces it.

// Survey implements [replica.Adopter].
func (t *Target) Survey(ctx context.Context, name replica.Name) (found replica.Survey, err error) {
	fields, err := t.readFields(ctx, name.Table)
	if err != nil {
		return found, err
	}

	var counted struct{ Count int64 }
	request := esapi.CountRequest{Index: cluster.InPath(name.Table), TerminateAfter: new(1)}
	err = t.call(ctx, "counting the documents of index "+name.Table, request, &counted)
	return replica.Survey{Columns: slices.Collect(maps.Keys(fields)), HasRows: counted.Count > 0}, err
}

// HasRows implements [replica.RowChecker]. It only refreshes an index that seems to have too few documents.
func (t *Target) HasRows(ctx context.Context, of *replica.Table, count int64) (bool, error) {
	alias := aliasOf(of)
	hasEnough := func() (bool, error) {
		var counted struct{ Count int64 }
		request := esapi.CountRequest{Index: cluster.InPath(alias), TerminateAfter: new(int(count))}
		err := t.call(ctx, "counting the documents of index "+alias, request, &counted)
		return counted.Count >= count, err
	}

	if isFound, err := hasEnough(); isFound || err != nil {
		return isFound, err
	}
	if err := t.refresh(ctx, alias); err != nil { // it also fails if a shard is missing
		return false, err
	}
	return hasEnough()
}

// readFields returns the mappings of the fields that a name has. Of several indices, that with the last name wins.
func (t *Target) readFields(ctx context.Context, name string) (map[string]any, error) {
	var found map[string]struct {
		Mappings struct{ Properties map[string]json.RawMessage }
	}
	err := t.call(ctx, "reading the fields of index "+name, esapi.IndicesGetMappingRequest{Index: cluster.InPath(name)}, &found)
	if err != nil && !errors.Is(err, errNoIndex) {
		return nil, err
	}

	fields := map[string]any{}
	for _, index := range slices.Sorted(maps.Keys(found)) {
		for field, mapping := range found[index].Mappings.Properties {
			fields[field] = mapping
		}
	}
	return fields, nil
}

// keepPreparedFields gives the properties of a mapping those that a prepared table has now.
func (t *Target) keepPreparedFields(ctx context.Context, table *replica.Table, properties map[string]any) error {
	if !table.IsPrepared {
		return nil
	}
	fields, err := t.readFields(ctx, table.Name.Table)
	maps.Copy(properties, fields)

	for _, c := range table.Columns {
		field, _ := fields[c.Name].(json.RawMessage)
		if hasHex(c) && gjson.GetBytes(field, "type").Str == binaryType {
			return needsOtherForm("the adopted index", c.Name, binaryType)
		}
	}
	return err
}
