package dialect

import (
	"regexp"
	"slices"

	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
)

// Present is what the catalog says about the objects of a table with the full schema.
type Present struct {
	*catalog.Table
	Facts      map[Fact]string
	HasFactsOf func(ddl.Kind) bool // see [FullSchema]
}

// Fact names something in a catalog, such as an index or the comment on a column.
type Fact struct{ Kind, Partition, Name string }

// These kinds of facts are no kinds of objects. The others are those of [ddl.Kind].
const (
	FactGenerated = "generated"
	FactPartition = "partition key"
	FactCollation = "column collation"
)

// PartitionKey returns "" unless the table is partitioned.
func (p *Present) PartitionKey() string { return p.Facts[Fact{Kind: FactPartition}] }

// IsGenerated reports whether the table has a generated column with a name.
func (p *Present) IsGenerated(name string) bool {
	return p.Columns[name] != nil && p.Columns[name].IsGenerated
}

// Of returns the value of the fact that is about an object, and whether there is one.
func (p *Present) Of(o ddl.Object) (value string, exists bool) {
	key := Fact{string(o.Kind), o.Partition.Table, o.Name}
	switch o.Kind {
	case ddl.Unique:
		key.Kind = string(ddl.Index)
	case ddl.Always:
		key.Kind = string(ddl.Identity)
	case ddl.KeyName:
		key.Name = ""
	}
	value, exists = p.Facts[key]
	return value, exists
}

// ValuesOf returns the facts of one kind about the table itself, by their names.
func (p *Present) ValuesOf(kind string) map[string]string {
	values := map[string]string{}
	for key, value := range p.Facts {
		if key.Kind == kind && key.Partition == "" {
			values[key.Name] = value
		}
	}
	return values
}

// MayHave reports whether the table may have a recorded object, so that a statement can remove it.
func (p *Present) MayHave(o ddl.Object) bool {
	if !p.HasFactsOf(o.Kind) {
		return !o.Kind.IsOfColumn() || p.Columns[o.Name] != nil || o.Kind == ddl.Sequence
	}
	_, exists := p.Of(o)
	isInKey := o.Kind == ddl.NotNull && slices.Contains(p.Description.Key, o.Name)
	return exists && !isInKey
}

// Has reports whether the table has a recorded object as it should be.
func (p *Present) Has(o ddl.Object) bool {
	if !p.HasFactsOf(o.Kind) {
		return o.IsDone
	}

	value, exists := p.Of(o)
	switch o.Kind {
	case ddl.Type:
		collation := p.Facts[Fact{FactCollation, "", o.Name}]
		return withoutSchema(value) == withoutSchema(o.SQL) && withoutSchema(collation) == withoutSchema(o.Collation)
	case ddl.Default, ddl.Partitioning: // the server prints them in its own way
		return exists && o.IsDone
	case ddl.Always:
		return value == "a"
	case ddl.KeyName:
		return value == o.Name
	case ddl.Remark, ddl.TableRemark:
		return value == o.Comment
	}
	return exists
}

var schemaOrQuote = regexp.MustCompile(`^(?:"(?:[^"]|"")*"|[^".(]+)\.|"`)

// withoutSchema returns the name of a type or a collation in the form that does not depend on the search path.
func withoutSchema(name string) string { return schemaOrQuote.ReplaceAllString(name, "") }
