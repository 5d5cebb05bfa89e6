package rows

import (
	"fmt"
	"math"
	"strings"

	"github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go/format"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/parquetwrite"
)

// levels say where a value belongs, see [parquetwrite.Values]. Parquet stores only the primitive fields, which it calls leaves.
type levels struct {
	definition, repetition byte
}

// node is a column, or a field of one.
type node struct {
	isOptional bool
	leaves     []*leaf // that are below it, or itself
	children   []node  // none for a leaf
	listDepth  byte    // for a list or a map, the repetition level of its elements; otherwise 0
}

// planNodes returns the nodes of fields, whose leaves are the first of some.
func planNodes(fields []iceberg.NestedField, listDepth byte, leaves []*leaf) (nodes []node, rest []*leaf) {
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
	parquetwrite.Values
	column *parquetwrite.Column

	lacksValue       bool // a required field has null, which no levels can say
	hasUncheckedText bool // see hasValidText
}

func (l *leaf) addLevels(at levels) {
	if l.column.MaxDefinition > 0 {
		l.Definitions = append(l.Definitions, at.definition)
	}
	if l.column.MaxRepetition > 0 {
		l.Repetitions = append(l.Repetitions, at.repetition)
	}
}

// add adds a value. Of a decimal it takes the last bytes, as many as the type has.
func (l *leaf) add(value []byte, at levels) {
	l.addLevels(at)
	switch l.column.Type {
	case format.Int32, format.Int64, format.Double:
		l.Numbers = append(l.Numbers, Int(value[len(value)-8:]))
	case format.Float:
		l.Numbers = append(l.Numbers, int64(math.Float32bits(float32(floatOf(value)))))
	case format.Boolean:
		l.Numbers = append(l.Numbers, int64(min(value[0], 1)))
	case format.FixedLenByteArray:
		l.AppendBytes(value[len(value)-l.column.Length:])
	default:
		l.AppendBytes(value)
	}
}

// drain passes the values to their column.
func (l *leaf) drain() error {
	if l.lacksValue {
		return fmt.Errorf("a row has null in the required field %s, or in one around it", strings.Join(l.column.Path, "."))
	}
	if l.hasUncheckedText && !l.hasValidText() {
		return table.Reject(fmt.Errorf("field %s: the text is not valid UTF-8", strings.Join(l.column.Path, ".")))
	}

	l.column.Add(&l.Values)
	l.Reset()
	return nil
}
