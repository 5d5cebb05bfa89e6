package rows

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/schema"
	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/table"
)

// Parquet stores only the primitive fields, which it calls leaves. Two levels of each value say where it belongs. The
// definition level counts the optional fields and the lists around it that are not null or empty. The repetition level
// says in which of those lists it begins a new element.
type levels struct {
	definition, repetition int16
}

// node is a column, or a field of one.
type node struct {
	isOptional bool
	leaves     []*leaf // that are below it, or itself
	children   []node  // none for a leaf
	listDepth  int16   // for a list or a map, the repetition level of its elements; otherwise 0
}

// planNodes returns the nodes of fields, whose leaves are the first of some.
func planNodes(fields []iceberg.NestedField, listDepth int16, leaves []*leaf) (nodes []node, rest []*leaf) {
	for _, f := range fields {
		n, depth := node{isOptional: !f.Required}, listDepth
		switch f.Type.(type) {
		case *iceberg.ListType, *iceberg.MapType:
			depth++
			n.listDepth = depth
		}

		if children := childrenOf(f.Type); children == nil {
			rest = leaves[1:]
		} else {
			n.children, rest = planNodes(children, depth, leaves)
		}
		n.leaves, leaves = leaves[:len(leaves)-len(rest)], rest
		nodes = append(nodes, n)
	}
	return nodes, leaves
}

// addFields adds one field to each node, and returns the fields after them.
func addFields(nodes []node, fields Row, at levels) Row {
	for i := range nodes {
		var value []byte
		value, fields = fields.Next()
		nodes[i].add(value, at)
	}
	return fields
}

func (n *node) add(value []byte, at levels) {
	if value != nil && n.isOptional {
		at.definition++
	}

	switch {
	case value != nil && n.children == nil:
		n.leaves[0].add(value, at)
	case value == nil, n.listDepth > 0 && len(value) == 0:
		for _, l := range n.leaves {
			l.addLevels(at)
			l.lacksValue = l.lacksValue || value == nil && !n.isOptional
		}
	case n.listDepth == 0:
		addFields(n.children, value, at)
	default:
		for at.definition++; len(value) > 0; at.repetition = n.listDepth {
			value = addFields(n.children, value, at)
		}
	}
}

// leaf collects the values of a primitive field.
type leaf struct {
	physical                 parquet.Type
	length                   int // of a value with a fixed one
	isOptional, isRepeated   bool
	definitions, repetitions []int16
	lacksValue               bool // a required field has null, which no levels can say
	hasUncheckedText         bool // see hasValidText
	known                    dictionary

	// Its type uses one of these.
	booleans []bool
	int32s   []int32
	int64s   []int64
	floats   []float32
	doubles  []float64
	bytes    []byte
	ends     []int // of the values in bytes
}

func newLeaf(c *schema.Column) *leaf {
	return &leaf{
		physical:   c.PhysicalType(),
		length:     c.TypeLength(),
		isOptional: c.MaxDefinitionLevel() > 0,
		isRepeated: c.MaxRepetitionLevel() > 0,
		bytes:      []byte{}, // an empty value must not be nil, which statistics take for none
	}
}

func (l *leaf) addLevels(at levels) {
	if l.isOptional {
		l.definitions = append(l.definitions, at.definition)
	}
	if l.isRepeated {
		l.repetitions = append(l.repetitions, at.repetition)
	}
}

// add adds a value. Of a decimal it takes the last bytes, as many as the type has.
func (l *leaf) add(value []byte, at levels) {
	l.addLevels(at)
	switch l.physical {
	case parquet.Types.Int32:
		l.int32s = append(l.int32s, int32(Int(value[len(value)-8:])))
	case parquet.Types.Int64:
		l.int64s = append(l.int64s, Int(value[len(value)-8:]))
	case parquet.Types.Double:
		l.doubles = append(l.doubles, floatOf(value))
	case parquet.Types.Float:
		l.floats = append(l.floats, float32(floatOf(value)))
	case parquet.Types.Boolean:
		l.booleans = append(l.booleans, value[0] != 0)
	case parquet.Types.FixedLenByteArray:
		value = value[len(value)-l.length:]
		fallthrough
	default:
		l.bytes = append(l.bytes, value...)
		l.ends = append(l.ends, len(l.bytes))
	}
}

// arrays is memory that all leaves use in turn, to pass their bytes on.
type arrays struct {
	variable []parquet.ByteArray
	fixed    []parquet.FixedLenByteArray
	indexes  []int32
}

// drain passes the values to the writer of their column.
func (l *leaf) drain(column file.ColumnChunkWriter, a *arrays) (err error) {
	if l.lacksValue {
		return fmt.Errorf("a row has null in the required field %s, or in one around it", column.Descr().Path())
	}
	if l.hasUncheckedText && !l.hasValidText() {
		return table.Reject(fmt.Errorf("field %s: the text is not valid UTF-8", column.Descr().Path()))
	}

	switch w := column.(type) {
	case *file.BooleanColumnChunkWriter:
		_, err = w.WriteBatch(l.booleans, l.definitions, l.repetitions)
	case *file.Int32ColumnChunkWriter:
		_, err = w.WriteBatch(l.int32s, l.definitions, l.repetitions)
	case *file.Int64ColumnChunkWriter:
		_, err = w.WriteBatch(l.int64s, l.definitions, l.repetitions)
	case *file.Float32ColumnChunkWriter:
		_, err = w.WriteBatch(l.floats, l.definitions, l.repetitions)
	case *file.Float64ColumnChunkWriter:
		_, err = w.WriteBatch(l.doubles, l.definitions, l.repetitions)
	case *file.ByteArrayColumnChunkWriter:
		var isWritten bool
		if isWritten, err = l.writeKnown(w, a); !isWritten {
			a.variable = split(a.variable[:0], l.bytes, l.ends)
			_, err = w.WriteBatch(a.variable, l.definitions, l.repetitions)
		}
	case *file.FixedLenByteArrayColumnChunkWriter:
		a.fixed = split(a.fixed[:0], l.bytes, l.ends)
		_, err = w.WriteBatch(a.fixed, l.definitions, l.repetitions)
	default:
		err = fmt.Errorf("columns of the type %s can't be written", l.physical)
	}

	l.definitions, l.repetitions, l.booleans, l.bytes, l.ends = l.definitions[:0], l.repetitions[:0], l.booleans[:0], l.bytes[:0], l.ends[:0]
	l.int32s, l.int64s, l.floats, l.doubles = l.int32s[:0], l.int64s[:0], l.floats[:0], l.doubles[:0]
	return err
}

func split[Value ~[]byte](values []Value, bytes []byte, ends []int) []Value {
	values, start := slices.Grow(values, len(ends)), 0
	for _, end := range ends {
		values, start = append(values, bytes[start:end:end]), end
	}
	return values
}
