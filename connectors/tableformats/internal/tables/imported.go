package tables

import (
	"cmp"
	"context"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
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

// isOriginal reports whether a file was imported from a folder that is not the table's. Other programs may still read it, so it is
// never removed.
func (t *Table) isOriginal(location string) bool {
	withoutScheme := func(location string) string { // it may be spelled in different ways
		_, rest, _ := strings.Cut(location, "://")
		return cmp.Or(LocalFolder(location), rest)
	}
	hasFile := func(folder string) bool {
		return folder != "" && strings.HasPrefix(withoutScheme(location), strings.TrimSuffix(withoutScheme(folder), "/")+"/")
	}

	p := t.Properties()
	return !strings.HasPrefix(path.Base(location), filePrefix) &&
		!slices.ContainsFunc([]string{t.Location(), p[table.WriteDataPathKey], p[table.WriteMetadataPathKey]}, hasFile)
}
