package files

import (
	"iter"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// hiveNull is the value of a partition whose rows have null.
const hiveNull = "__HIVE_DEFAULT_PARTITION__"

// partitionsOf returns the columns and values in the folders of a file, which Hive and Spark name like country=DE.
func partitionsOf(name string) iter.Seq2[string, string] {
	unescape := func(text string) string {
		if plain, err := url.PathUnescape(text); err == nil {
			text = plain
		}
		return strings.ToValidUTF8(text, "\uFFFD")
	}

	return func(yield func(column, value string) bool) {
		for _, folder := range strings.Split(path.Dir(name), "/")[1:] { // the first names the table
			column, value, isPartition := strings.Cut(folder, "=")
			if isPartition && column != "" && !yield(unescape(column), unescape(value)) {
				return
			}
		}
	}
}

// withPartitions adds a text to a struct for each column that only the paths of some files have, and returns the names of those.
func withPartitions(inFiles *connectapi.Schema, files []inboxFile) (_ *connectapi.Schema, added []string, _ error) {
	b := connectapi.NewStruct("")
	for _, field := range inFiles.Fields() {
		b.Field(field.Name, field.Schema)
	}

	for _, f := range files {
		for column := range partitionsOf(f.path()) {
			if inFiles.FieldIndex(column) < 0 && !slices.Contains(added, column) {
				added = append(added, column)
				b.Field(column, connectapi.OptionalStringSchema)
			}
		}
	}

	schema, err := b.Build()
	return schema, added, err
}

// encodePartitions returns the encoded fields that the rows of a file have for some columns.
func encodePartitions(name string, columns []string) (fields [][]byte) {
	values := maps.Collect(partitionsOf(name))
	for _, column := range columns {
		if value, isSet := values[column]; isSet && value != hiveNull {
			fields = append(fields, connectapi.AppendString(connectapi.AppendNotNull(nil), value))
		} else {
			fields = append(fields, connectapi.AppendNull(nil))
		}
	}
	return fields
}
