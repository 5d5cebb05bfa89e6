package inventory

import (
	_ "embed" // for the queries
	"encoding/json"
	"fmt"

	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

var (
	//go:embed common.sql
	commonClauses string

	//go:embed objects.sql
	objectsQuery string

	//go:embed properties.sql
	propertiesQuery string
)

// PostgreSQL returns the objects of a database, followed by the properties of its tables and of itself. Only properties
// have their SQL, and only objects have an address.
func PostgreSQL(query Query) (objects []dbobjects.Object, _ error) {
	for _, text := range []string{objectsQuery, propertiesQuery} {
		rows, err := query(commonClauses + text)
		if err != nil {
			return nil, fmt.Errorf("listing the objects of the database: %w", err)
		}

		for _, row := range rows {
			var o dbobjects.Object
			if err := json.Unmarshal([]byte(row[0]), &o); err != nil {
				return nil, fmt.Errorf("reading the list of the database's objects: %w", err)
			}
			objects = append(objects, o)
		}
	}
	return objects, nil
}
