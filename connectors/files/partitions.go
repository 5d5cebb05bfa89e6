package files

import (
	"iter"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/filereader"
)

// hiveNull is the value of a partition whose rows have null.
const hiveNull = "__HIVE_DEFAULT_PARTITION__"

// partitionsOf returns the columns and values in the folders of a file, which Hive and Spark name like country=DE.
func partitionsOf(table, name string) iter.Seq2[string, string] {
	unescape := func(text string) string {
		if plain, err := url.PathUnescape(text); err == nil && utf8.ValidString(plain) {
			return plain
		}
		return text
	}

	return func(yield func(column, value string) bool) {
		folders := strings.Split(path.Dir(name), "/")
		if strings.HasPrefix(table, folders[0]) || filereader.HasParts(folders[0]) { // it names the table
			folders = folders[1:]
		}

		for _, folder := range folders {
			column, value, isPartition := strings.Cut(folder, "=")
			if isPartition && column != "" && !yield(unescape(column), unescape(value)) {
				return
			}
		}
	}
}

// withPartitions adds a text to a struct for each column that only the paths of some files have, and returns the names of those.
func (t *table) withPartitions(inFiles *connectapi.Schema) (_ *connectapi.Schema, added []string, _ error) {
	b := connectapi.NewStruct("")
	for _, field := range inFiles.Fields() {
		b.Field(field.Name, field.Schema)
	}

	for _, f := range t.files {
		for column := range partitionsOf(t.id.Name, f.path()) {
			if inFiles.FieldIndex(column) < 0 && !slices.Contains(added, column) {
				added = append(added, column)
				b.Field(column, connectapi.OptionalStringSchema)
			}
		}
	}

	schema, err := b.Build()
	return schema, added, err
}

// encodePartitions returns the encoded fields that the rows of a file have for the columns in paths.
func (t *table) encodePartitions(name string) (fields [][]byte) {
	values := maps.Collect(partitionsOf(t.id.Name, name))
	for _, column := range t.inPaths {
		if value, isSet := values[column]; isSet && value != hiveNull {
			fields = append(fields, connectapi.AppendString(connectapi.AppendNotNull(nil), value))
		} else {
			fields = append(fields, connectapi.AppendNull(nil))
		}
	}
	return fields
}
