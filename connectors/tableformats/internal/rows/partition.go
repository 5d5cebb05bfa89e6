package rows

import (
	"fmt"
	"regexp"
	"strings"
	"uuid"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/format/avroname"
)

// PartitionField is an entry of a partition spec as users write it, such as day(created).
type PartitionField struct {
	Column    string
	Name      string
	Transform iceberg.Transform
}

// specEntry matches an entry up to the next comma outside of parentheses.
var specEntry = regexp.MustCompile(`(?:[^,(]|\([^)]*\)?)+`)

// ParsePartitionFields reads a list such as "region, day(created), bucket(id, 16)".
func ParsePartitionFields(text string) (fields []PartitionField, err error) {
	for _, entry := range specEntry.FindAllString(text, -1) {
		if entry = strings.TrimSpace(entry); entry == "" {
			continue
		}

		field, err := tablestream.ParseLayoutField(entry)
		if err != nil {
			return nil, err
		}
		fields = append(fields, PartitionFieldOf(field))
	}
	return fields, nil
}

// PartitionFieldOf returns a field of a layout with Iceberg's transform, and with the name that Iceberg would give it.
func PartitionFieldOf(f tablestream.LayoutField) PartitionField {
	switch f.Transform {
	case tablestream.ByValue:
		return PartitionField{f.Column, f.Column, iceberg.IdentityTransform{}}
	case tablestream.ByBucket:
		return PartitionField{f.Column, f.Column + "_bucket", iceberg.BucketTransform{NumBuckets: f.Number}}
	case tablestream.ByTruncate:
		return PartitionField{f.Column, f.Column + "_trunc", iceberg.TruncateTransform{Width: f.Number}}
	}
	transform, _ := iceberg.ParseTransform(string(f.Transform)) // the others have the same names
	return PartitionField{f.Column, f.Column + "_" + string(f.Transform), transform}
}

// NewPartitionSpec returns the partition spec of a new table.
func NewPartitionSpec(schema *iceberg.Schema, fields []PartitionField) (iceberg.PartitionSpec, error) {
	var options []iceberg.PartitionOption
	for _, f := range fields {
		column, isFound := schema.FindFieldByName(f.Column)
		if !isFound {
			return iceberg.PartitionSpec{}, fmt.Errorf("the records have no field %s to partition by", f.Column)
		}
		if !f.Transform.CanTransform(column.Type) {
			return iceberg.PartitionSpec{}, fmt.Errorf("column %s has the type %s, which can't be partitioned by %s",
				f.Column, column.Type, f.Transform)
		}

		name := avroname.Adjust("avro", f.Name) // manifests are Avro files
		options = append(options, iceberg.AddPartitionFieldBySourceID(column.ID, name, f.Transform, schema, nil))
	}
	return iceberg.NewPartitionSpecOpts(options...)
}

// Partitioner finds the partitions of rows. It is not safe for concurrent use.
type Partitioner struct {
	sources []partitionSource
	key     Row
}

type partitionSource struct {
	field iceberg.PartitionField
	path  []int // the indexes of the structs around the column, and that of the column
	typ   iceberg.Type
}

// NewPartitioner returns a partitioner for rows of a layout.
func NewPartitioner(l *Layout, spec iceberg.PartitionSpec) (*Partitioner, error) {
	p := &Partitioner{}
	for _, field := range spec.Fields() {
		if _, isVoid := field.Transform.(iceberg.VoidTransform); isVoid {
			continue
		}

		path, typ := pathOf(l.columns, field.FirstSourceID())
		_, isUnknown := field.Transform.(iceberg.UnknownTransform)
		if path == nil || isUnknown {
			return nil, fmt.Errorf("the partition field %s can't be computed from the columns", field.Name)
		}
		p.sources = append(p.sources, partitionSource{field, path, typ})
	}
	return p, nil
}

func pathOf(columns []iceberg.NestedField, id int) ([]int, iceberg.Type) {
	for i, column := range columns {
		if column.ID == id {
			return []int{i}, column.Type
		}
		if s, isStruct := column.Type.(*iceberg.StructType); isStruct {
			if path, typ := pathOf(s.FieldList, id); path != nil {
				return append([]int{i}, path...), typ
			}
		}
	}
	return nil, nil
}

// Group divides rows by their partitions.
func (p *Partitioner) Group(all []Row) (groups [][]Row) {
	if len(p.sources) == 0 && len(all) > 0 {
		return [][]Row{all}
	}

	indexes := map[string]int{}
	for _, row := range all {
		key := p.KeyOf(row)
		i, isKnown := indexes[string(key)]
		if !isKnown {
			i = len(groups)
			indexes[string(key)], groups = i, append(groups, nil)
		}
		groups[i] = append(groups[i], row)
	}
	return groups
}

// KeyOf returns bytes that are equal for the rows of one partition. They are valid until the next call.
func (p *Partitioner) KeyOf(row Row) []byte {
	p.key = p.key[:0]
	for _, source := range p.sources {
		value := source.valueOf(row)
		if !value.Valid {
			p.key = p.key.Append(nil)
			continue
		}

		encoded, _ := value.Val.MarshalBinary() // only fails for literals that no column has
		key, start := beginField(p.key)
		p.key = endField(append(key, encoded...), start)
	}
	return p.key
}

// Values returns the partition of a row, by the ids of the partition fields.
func (p *Partitioner) Values(row Row) map[int]any {
	values := map[int]any{}
	for _, source := range p.sources {
		if value := source.valueOf(row); value.Valid {
			values[source.field.FieldID] = value.Val.Any()
		}
	}
	return values
}

func (s partitionSource) valueOf(row Row) iceberg.Optional[iceberg.Literal] {
	for _, index := range s.path {
		if row = row.Field(index); row == nil {
			return iceberg.Optional[iceberg.Literal]{}
		}
	}
	return s.field.Transform.Apply(iceberg.Optional[iceberg.Literal]{Valid: true, Val: literalOf(s.typ, row)})
}

func literalOf(t iceberg.Type, value []byte) iceberg.Literal {
	switch t := t.(type) {
	case iceberg.BooleanType:
		return iceberg.BoolLiteral(value[0] != 0)
	case iceberg.Int32Type:
		return iceberg.Int32Literal(Int(value))
	case iceberg.Int64Type:
		return iceberg.Int64Literal(Int(value))
	case iceberg.DateType:
		return iceberg.DateLiteral(Int(value))
	case iceberg.TimeType:
		return iceberg.TimeLiteral(Int(value))
	case iceberg.TimestampType, iceberg.TimestampTzType:
		return iceberg.TimestampLiteral(Int(value))
	case iceberg.Float32Type:
		return iceberg.Float32Literal(floatOf(value))
	case iceberg.Float64Type:
		return iceberg.Float64Literal(floatOf(value))
	case iceberg.DecimalType:
		return iceberg.DecimalLiteral{Val: decimalOf(value), Scale: t.Scale()}
	case iceberg.StringType:
		return iceberg.StringLiteral(value)
	case iceberg.UUIDType:
		return iceberg.UUIDLiteral(uuid.UUID(value))
	case iceberg.FixedType:
		return iceberg.FixedLiteral(value)
	}
	return iceberg.BinaryLiteral(value)
}
