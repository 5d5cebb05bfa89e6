package schemas

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// DefaultProperties are those of new tables, unless iceberg.tables.auto-create-props.* has others.
var DefaultProperties = map[string]string{
	"format-version":                          "2",
	table.MaxSnapshotAgeMsKey:                 "86400000",
	table.MetadataDeleteAfterCommitEnabledKey: "true",
	table.MetadataPreviousVersionsMaxKey:      "20",
}

// Create creates the table for a record.
func (p *Planner) Create(ctx context.Context, catalog *tables.Catalog, e *rowops.Event) error {
	s := p.Settings
	if !s.CreatesTables {
		return toolkit.Reject(errors.New("it does not exist. Create it, or set iceberg.tables.auto-create-enabled=true"))
	}

	schema, err := p.newSchema(e)
	if err != nil {
		return toolkit.Reject(err)
	}
	fields, _ := rows.ParsePartitionFields(p.Partitions) // checked with the configuration
	spec, err := rows.NewPartitionSpec(schema, fields)
	if err != nil {
		return toolkit.Reject(err)
	}

	properties := maps.Clone(DefaultProperties)
	maps.Copy(properties, settings.WithPrefix(s.Raw, "iceberg.tables.auto-create-props."))
	if e.SourceTable != "" {
		properties[sourceTableProperty(s, p.Branch)] = e.SourceTable
	}
	return catalog.Create(ctx, p.Name, schema, spec, properties)
}

func (p *Planner) newSchema(e *rowops.Event) (*iceberg.Schema, error) {
	columns, err := rows.NewColumns(e.Row.Schema().Fields(), p.rules())
	if err != nil {
		return nil, err
	}
	if len(columns) == 0 {
		return nil, errors.New("the record has no field whose type is known, and a table needs a column")
	}
	if err := checkPaths(columns); err != nil {
		return nil, err
	}
	key, err := p.KeyIDs(iceberg.NewSchema(0, columns...), e, nil)
	if err != nil {
		return nil, err
	}

	for i := range columns {
		if column := &columns[i]; slices.Contains(key, column.ID) {
			// A key from a source is null only if its schema says so. Configured columns are meant as identifiers.
			field, _ := e.Row.Schema().Field(column.Name)
			column.Required = !field.Schema.Optional() || len(p.IDColumns) > 0

			// Some readers miss equality deletes for older files once a column was widened.
			if p.Settings.DeleteMode == "equality" && column.Type == iceberg.PrimitiveTypes.Int32 {
				column.Type = iceberg.PrimitiveTypes.Int64
			}
		}
	}
	return iceberg.NewSchemaWithIdentifiers(0, identifiersOf(columns, key), columns...), nil
}

// checkPaths returns an error if two columns have the same path, as a.b and the field b of a have. No catalog takes those.
func checkPaths(columns []iceberg.NestedField) error {
	if _, err := iceberg.IndexByName(iceberg.NewSchema(0, columns...)); err != nil {
		return fmt.Errorf("a name with a dot is also the path of a nested field (%w). Rename one with the transform "+
			"ReplaceField", err)
	}
	return nil
}
