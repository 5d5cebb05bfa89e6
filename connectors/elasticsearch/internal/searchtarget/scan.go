package searchtarget

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/elastic/go-elasticsearch/v8/esapi"
	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

// CheckColumns implements [replica.Scanner].
func (t *Target) CheckColumns(ctx context.Context, of *replica.Table, columns []replica.Column) error {
	var found map[string]struct {
		Mappings struct {
			Meta       meta `json:"_meta"`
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
			isUsers := of.IsPrepared || slices.Contains(index.Mappings.Meta.Templated, c.Name)
			if hasType := name == wanted || name == openSearchTypes[wanted]; !exists || !isUsers && !hasType {
				return fmt.Errorf("%w: it has no field %s of the type %s", tablescan.ErrAltered, c.Name, wanted)
			}
		}
	}
	return nil
}

// NoteDetails implements [replica.Scanner].
func (t *Target) NoteDetails(_ context.Context, _ *replica.Table, columns []replica.Column) error {
	for i, c := range columns {
		columns[i].Type = c.Type.WithDetails(keptDetails(c.Type))
	}
	return nil
}

// keptDetails returns the details that all parts of a column keep in the _source.
func keptDetails(column *table.Type) table.Details {
	isPlace := func(t *table.Type) bool { return formOf(t) == placeForm }
	isObject := func(t *table.Type) bool { return t.Kind == table.JSON && formOf(t) == objectForm }
	embedsJSON := func(t *table.Type) bool { return t.Kind != table.JSON && hasMembers(t) }

	kept := table.KeepsAll
	switch {
	case column.Contains(isObject): // a partial update turns its numbers into integers and doubles
		kept = kept&^table.KeepsJSON | table.KeepsJSONOrder | table.KeepsJSONRepeats | table.KeepsJSONFractions
	case column.Contains(embedsJSON):
		kept = table.KeepsAllButSpaces
	}
	if column.Contains(isPlace) {
		kept = kept&^table.KeepsSRID | table.KeepsProjectedSRID
	}
	return kept
}

// Scan implements [replica.Scanner]. It reads the _source of the documents.
func (t *Target) Scan(
	ctx context.Context, of *replica.Table, columns []replica.Column, f *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	var templated []string
	if len(f.Columns()) > 0 {
		var err error
		if templated, err = t.templatedFields(ctx, of); err != nil {
			return err
		}
	}
	return t.scan(ctx, of, columns, queryFor(columns, templated, f), emit)
}

func (t *Target) scan(
	ctx context.Context, of *replica.Table, columns []replica.Column, query object, emit func(*tablescan.Row) error,
) error {
	const pageSize, smallestPageSize = 2000, 10
	documents := newDocumentReader(columns)
	for size, hasRows := pageSize, false; ; size /= 10 {
		var failure error
		for h, err := range t.searchRaw(ctx, aliasOf(of), object{"size": size, "query": query}) {
			if failure = err; err != nil {
				break
			}
			if hasRows, failure = true, emit(documents.textsOf(h.Get("_source"))); failure != nil {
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

// documentReader makes the canonical texts of documents. It reuses its memory, since decoding each document into a map would be
// most of the work of a scan.
type documentReader struct {
	columns     []replica.Column
	hasOwnForms []bool
	inHex       []hexTypes
	places      map[string]int // in values, by the names of members

	values [][]byte // the JSON of each column, and then that of each column's unindexed member; empty if it is missing
	row    tablescan.Row
}

func newDocumentReader(columns []replica.Column) *documentReader {
	r := &documentReader{columns: columns, places: map[string]int{}, values: make([][]byte, 2*len(columns))}
	for i, c := range columns {
		r.places[c.Name], r.hasOwnForms = i, append(r.hasOwnForms, c.Type.Contains(hasOwnForm) || hasHex(c))
		r.inHex = append(r.inHex, hexTypesOf(c))
		if r.hasOwnForms[i] {
			r.places[c.Name+unindexedSuffix] = len(columns) + i
		}
	}
	return r
}

// textsOf returns the texts of a _source. They are valid until the next call.
func (r *documentReader) textsOf(source gjson.Result) *tablescan.Row {
	for i := range r.values {
		r.values[i] = r.values[i][:0]
	}
	for name, value := range source.ForEach {
		if i, isWanted := r.places[name.Str]; isWanted {
			r.values[i] = append(r.values[i][:0], value.Raw...)
		}
	}

	r.row.Reset()
	for i, c := range r.columns {
		value := r.values[i]
		if unindexed := r.values[len(r.columns)+i]; len(unindexed) > 0 {
			value = unindexed
		}
		if r.hasOwnForms[i] {
			value = usualJSON(c.Type, r.inHex[i], value)
		}

		if len(value) == 0 || string(value) == "null" {
			r.row.AddNull()
		} else {
			r.row.Add(tablescan.AppendJSON(r.row.Buffer(), c.Type, value))
		}
	}
	return &r.row
}

// queryFor returns a query that leaves out most documents which a filter refuses.
func queryFor(columns []replica.Column, templated []string, f *tablescan.Filter) object {
	const maxIndexedBytes = 256 // of a text's keyword
	lookup := f.Lookup(func(column int, t *table.Type) bool {
		c := columns[column]
		isAsUsual := !isMappedByUser(c, templated) && !hasOwnForm(c.Type)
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
