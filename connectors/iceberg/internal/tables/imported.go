package tables

import (
	"cmp"
	"context"
	"io"
	"path"
	"strings"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
)

// CheckImportedFiles returns the error that [Table.Read] would return for the format or the field ids of a data file that
// another program has written.
//
// Only a table with a name mapping can have files without field ids, as add_files leaves them. So no other table's files are opened.
func (t *Table) CheckImportedFiles(ctx context.Context, c *Contents) error {
	_, hasMapping := t.Properties()[table.DefaultNameMappingKey]

	var suspects []*File
	for _, f := range c.Data {
		isOurs := strings.HasPrefix(path.Base(f.FilePath()), t.FilePrefix())
		if !isOurs && (hasMapping || f.FileFormat() != iceberg.ParquetFile) {
			suspects = append(suspects, f)
		}
	}

	return forEach(suspects, func(_ int, f *File) error {
		return t.withParquet(f, func(in *io.SectionReader) error { return rows.CheckFieldIDs(ctx, in) })
	})
}

// hasInFolder reports whether a file is below the table's location. The two may spell their scheme in different ways.
func (t *Table) hasInFolder(location string) bool {
	withoutScheme := func(location string) string {
		_, rest, _ := strings.Cut(location, "://")
		return cmp.Or(LocalFolder(location), rest)
	}
	return strings.HasPrefix(withoutScheme(location), strings.TrimSuffix(withoutScheme(t.Location()), "/")+"/")
}
