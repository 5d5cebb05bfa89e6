package searchtarget

import (
	"context"
	"slices"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

// openSearchTypes has OpenSearch's names for some types of Elasticsearch.
var openSearchTypes = map[string]string{flattenedType: "flat_object", vectorType: "knn_vector"}

// adaptToServer rewrites the fields for some columns, and the settings of their index, for the product that the server is.
func (t *Target) adaptToServer(ctx context.Context, columns []replica.Column, fields, settings object) error {
	dependsOnProduct := func(t *table.Type) bool { return formOf(t) == objectForm || formOf(t) == vectorForm }
	if !slices.ContainsFunc(columns, func(c replica.Column) bool { return c.Type.Contains(dependsOnProduct) }) {
		return nil
	}

	var product cluster.Product
	if err := t.call(ctx, "reading the server's version", esapi.InfoRequest{}, &product); err != nil {
		return err
	}
	adaptFields(product, fields, settings)
	return nil
}

func adaptFields(product cluster.Product, fields, settings object) {
	for _, value := range fields {
		field, _ := value.(object) // that of a prepared index is JSON, and stays as it is
		switch name, _ := field["type"].(string); {
		case isVectorType(name):
			adaptVector(product, field, settings)
		case name == flattenedType && product.IsOpenSearch():
			field["type"] = openSearchTypes[name]
		}
		adaptFields(product, mapping.Properties(field), settings)
	}
}

// adaptVector makes a field searchable by cosine similarity, unless the user's mapping says otherwise.
func adaptVector(product cluster.Product, field, settings object) {
	switch {
	case product.IsOpenSearch():
		field["type"] = openSearchTypes[vectorType]
		setDefault(field, "dimension", field["dims"])
		delete(field, "dims")

		setDefault(field, "method", object{})
		if method, isObject := field["method"].(object); isObject {
			setDefault(method, "name", "hnsw")
			setDefault(method, "engine", "lucene")
			if field["space_type"] == nil {
				setDefault(method, "space_type", "cosinesimil")
			}
		}
		settings["index.knn"] = true

	case product.IsElasticsearchSince(8, 0):
		if setDefault(field, "index", true); field["index"] != "false" {
			setDefault(field, "similarity", "cosine")
		}
	}

	// By default, newer servers remove vectors from the _source and rebuild them from the index, which may change their values (I3).
	switch {
	case product.IsElasticsearchSince(9, 2):
		settings["index.mapping.exclude_source_vectors"] = false
	case product.IsOpenSearchSince(3, 0):
		settings["index.knn.derived_source.enabled"] = false
	}
}

func setDefault(o object, name string, value any) {
	if _, isSet := o[name]; !isSet {
		o[name] = value
	}
}
