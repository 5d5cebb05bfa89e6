package searchtarget

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

// Users and index templates may add to the mapping of an index that this package has created.

// presentMapping is the mapping of an index as the server has it.
type presentMapping struct {
	Meta       meta                                  `json:"_meta"`
	Source     struct{ Includes, Excludes []string } `json:"_source"`
	Runtime    object
	Properties map[string]object
}

func (t *Target) readMapping(ctx context.Context, index string) (presentMapping, error) {
	var found map[string]struct{ Mappings presentMapping }
	err := t.call(ctx, "reading the mapping of index "+index, esapi.IndicesGetMappingRequest{Index: cluster.InPath(index)}, &found)
	return found[index].Mappings, err
}

// keepAdditions gives the mapping of a table's next index what somebody has added to its present index: fields, runtime fields,
// and the subfields and parameters of columns. A column with another type or another mapping in its rule is defined anew.
func (t *Target) keepAdditions(ctx context.Context, table *replica.Table, index string, next mapping.Mapping) error {
	if index == "" {
		return nil
	}
	present, err := t.readMapping(ctx, index)
	if err != nil || len(present.Meta.Columns) == 0 { // without the _meta, the fields of former columns would look like additions
		return err
	}

	if len(present.Runtime) > 0 {
		next["runtime"] = present.Runtime
	}

	properties := mapping.Properties(next)
	for _, was := range present.Meta.Columns {
		if c := columnWithID(table, was.ID); c != nil && c.Native == was.Native && !isVectorType(fieldTypeOf(c.Native)) {
			field, err := asDecoded(properties[c.Name])
			if err != nil {
				return err
			}
			properties[c.Name] = withAdditions(field, present.Properties[was.Name])
		}
		delete(present.Properties, was.Name)
		delete(present.Properties, was.Name+unindexedSuffix)
	}

	for name, field := range present.Properties {
		if properties[name] == nil {
			properties[name] = field
		}
	}
	return nil
}

// asDecoded returns a copy of a field in which all objects have the type object.
func asDecoded(field any) (decoded object, _ error) {
	text, err := json.Marshal(field)
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(text, &decoded)
	return decoded, err
}

// withAdditions adds to a part of a mapping what only its present version has, unless the two have different types.
func withAdditions(next, present object) object {
	nextType, _ := next["type"].(string)
	if presentType, _ := present["type"].(string); next == nil || nextType != presentType {
		return next
	}

	for name, value := range present {
		inner, isObject := next[name].(object)
		switch added, _ := value.(object); {
		case isObject:
			withAdditions(inner, added)
		case next[name] == nil:
			next[name] = value
		}
	}
	return next
}

// createTableIndex creates an index for a table. It deletes the index again if a template has filtered its _source (I3). Each
// partial update and each rename would lose the fields that the _source lacks.
func (t *Target) createTableIndex(ctx context.Context, table *replica.Table, definition cluster.Index) error {
	index := newIndexName(table.Name.Table)
	if err := t.createIndex(ctx, index, definition); err != nil {
		return blameUser(table, err)
	}

	created, err := t.readMapping(ctx, index)
	filters := slices.Concat(created.Source.Includes, created.Source.Excludes)
	if err != nil || len(filters) == 0 {
		return err
	}

	err = t.call(ctx, "deleting index "+index, esapi.IndicesDeleteRequest{Index: cluster.InPath(index)}, nil)
	if err != nil && !errors.Is(err, errNoIndex) {
		return err
	}
	return &replica.BlockedError{Err: fmt.Errorf("an index template filters the _source of %s by %.200s, so updates would lose "+
		"fields. Remove _source.includes and _source.excludes from the template, or do not let it match %s*",
		index, strings.Join(filters, ", "), table.Name.Table+infix)}
}
