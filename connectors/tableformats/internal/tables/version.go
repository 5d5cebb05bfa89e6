package tables

import (
	"fmt"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

// checkVersion returns an error unless this package can write a table of that format version, with all that it uses.
func checkVersion(name string, metadata table.Metadata) error {
	switch version := metadata.FormatVersion(); {
	case version == 2:
		return nil
	case version != 3:
		return fmt.Errorf("table %s has the format version %d, which is %w: use a table of version 2 or 3",
			name, version, ErrUnsupported)
	case metadata.Properties()["encryption.key-id"] != "":
		return fmt.Errorf("table %s is encrypted, which is %w: encrypt its bucket instead", name, ErrUnsupported)
	}
	return checkColumns(name, metadata.CurrentSchema().Fields())
}

// checkColumns refuses what format version 3 has added to columns. A compaction would make null of a default value.
func checkColumns(name string, columns []iceberg.NestedField) error {
	for _, c := range columns {
		if c.InitialDefault != nil || c.WriteDefault != nil {
			return fmt.Errorf("column %s of table %s has a default value, which is %w: use a table without any",
				c.Name, name, ErrUnsupported)
		}

		switch t := c.Type.(type) {
		case iceberg.NestedType:
			if err := checkColumns(name, t.Fields()); err != nil {
				return err
			}
		case iceberg.TimestampNsType, iceberg.TimestampTzNsType, iceberg.UnknownType, iceberg.VariantType,
			iceberg.GeometryType, iceberg.GeographyType:
			return fmt.Errorf("column %s of table %s has the type %s, which is %w: use a type of format version 2",
				c.Name, name, t, ErrUnsupported)
		}
	}
	return nil
}
