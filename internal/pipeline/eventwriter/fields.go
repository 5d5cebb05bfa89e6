package eventwriter

import (
	"maps"
	"strconv"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/format/avroname"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
)

// fieldNames maps the names of columns to those of their fields in Avro and Protobuf, which allow fewer characters,
// and in a target with a style of names.
type fieldNames map[string]string

// extendedTo returns distinct names for all columns of a definition. A column that has a name in f keeps it. Of the other columns
// whose names would collide, the one that needs no adjustment keeps its name, or else the first. The rest get numbers.
func (f fieldNames) extendedTo(spec *eventspec.Spec, d *tablestream.Definition) fieldNames {
	names, isTaken := fieldNames{}, map[string]bool{"": true}
	offer := func(column, field string) {
		if names[column] == "" && !isTaken[field] {
			names[column], isTaken[field] = field, true
		}
	}

	for _, c := range d.Columns {
		offer(c.Name, f[c.Name])
	}
	for _, c := range d.Columns {
		if adjustedName(spec, c.Name) == c.Name {
			offer(c.Name, c.Name)
		}
	}
	for _, c := range d.Columns {
		offer(c.Name, adjustedName(spec, c.Name))
	}
	for _, c := range d.Columns {
		for n := 2; names[c.Name] == ""; n++ {
			offer(c.Name, adjustedName(spec, c.Name)+"_"+strconv.Itoa(n))
		}
	}
	return names
}

// afterChange returns the names that must be stored so that each column keeps its field when a table is altered. It returns nil
// if they follow from the next definition alone.
func (f fieldNames) afterChange(spec *eventspec.Spec, old, next *tablestream.Definition) fieldNames {
	names := f.extendedTo(spec, old).extendedTo(spec, next)
	if maps.Equal(names, fieldNames{}.extendedTo(spec, next)) {
		return nil
	}
	return names
}

func adjustedName(spec *eventspec.Spec, column string) string {
	column = spec.Names.Apply(column)
	if spec.Names != "" && !spec.NeedsAvroNames {
		return column
	}
	return avroname.Adjust("avro", eventspec.EscapeNonASCII(column))
}
