package replicas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

// CheckColumns implements [replica.Scanner].
func (t *Target) CheckColumns(ctx context.Context, of *replica.Table, columns []replica.Column) error {
	var found map[string]struct {
		Mappings struct {
			Properties map[string]struct{ Type string }
		}
	}
	request := esapi.IndicesGetMappingRequest{Index: cluster.InPath(aliasOf(of))}
	if err := t.call(ctx, "reading the fields of index "+aliasOf(of), request, &found); errors.Is(err, errNoIndex) {
		return tablescan.ErrMissing
	} else if err != nil {
		return err
	}

	for _, index := range found {
		for _, c := range columns {
			wanted := fieldTypeOf(c.Native)
			if wanted == nativeDecimal {
				wanted = "double"
			}
			field, exists := index.Mappings.Properties[c.Name]
			name := cmp.Or(field.Type, "object")
			if hasType := name == wanted || name == openSearchTypes[wanted]; !exists || !of.IsPrepared && !hasType {
				return fmt.Errorf("%w: it has no field %s of the type %s", tablescan.ErrAltered, c.Name, wanted)
			}
		}
	}
	return nil
}

// Scan implements [replica.Scanner]. It reads the _source of the documents.
func (t *Target) Scan(
	ctx context.Context, of *replica.Table, columns []replica.Column, f *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	return t.scan(ctx, of, columns, queryFor(columns, f), emit)
}

func (t *Target) scan(
	ctx context.Context, of *replica.Table, columns []replica.Column, query object, emit func(*tablescan.Row) error,
) error {
	const pageSize, smallestPageSize = 2000, 10
	var row tablescan.Row
	hasOwnForms := make([]bool, len(columns))
	for i, c := range columns {
		hasOwnForms[i] = c.Type.Contains(hasOwnForm)
	}

	for size, hasRows := pageSize, false; ; size /= 10 {
		var failure error
		for h, err := range t.search(ctx, aliasOf(of), object{"size": size, "query": query}) {
			if failure = err; err != nil {
				break
			}

			row.Reset()
			for i, c := range columns {
				if value := h.valueOf(c, hasOwnForms[i]); value == nil {
					row.AddNull()
				} else {
					row.Add(tablescan.AppendJSON(row.Buffer(), c.Type, value))
				}
			}
			if hasRows, failure = true, emit(&row); failure != nil {
				break
			}
		}

		if errors.Is(failure, errNoIndex) {
			return tablescan.ErrChanged
		}
		if !errors.Is(failure, httpclient.ErrTooLarge) || hasRows || size < smallestPageSize {
			return failure
		}
	}
}

// valueOf returns the usual JSON of a document's column, or nil for null.
func (h hit) valueOf(c replica.Column, hasOwnForms bool) []byte {
	value := h.Source[c.Name]
	if hasOwnForms {
		if unindexed, exists := h.Source[c.Name+unindexedSuffix]; exists {
			value = unindexed
		}
		value = usualJSON(c.Type, value)
	}
	if string(value) == "null" {
		return nil
	}
	return value
}

// queryFor returns a query that leaves out most documents which a filter refuses.
func queryFor(columns []replica.Column, f *tablescan.Filter) object {
	const maxIndexedBytes = 256 // of a text's keyword
	lookup := f.Lookup(func(column int, t *table.Type) bool {
		c := columns[column]
		isAsUsual := settingsIn(c.Type, tablestream.MappingParameter) == nil && !hasOwnForm(c.Type)
		return isAsUsual && slices.Contains([]string{"long", "keyword", "text"}, fieldTypeOf(c.Native))
	})

	conditions := []object{}
	for i := 0; lookup != nil && i < len(lookup.Columns); i++ {
		var terms []string
		for _, values := range lookup.Values {
			terms = append(terms, values[i])
		}

		c := columns[lookup.Columns[i]]
		if fieldTypeOf(c.Native) == "text" {
			c.Name += ".keyword"
		}
		if !slices.ContainsFunc(terms, func(term string) bool { return len(term) > maxIndexedBytes }) {
			conditions = append(conditions, object{"terms": object{c.Name: terms}})
		}
	}
	return object{"bool": object{"filter": conditions}}
}
