package parquetwrite

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// element is like format.SchemaElement, which would lose the field id 0.
type element struct {
	Type           thrift.Null[format.Type]                `thrift:"1,optional"`
	TypeLength     thrift.Null[int32]                      `thrift:"2,optional"`
	RepetitionType thrift.Null[format.FieldRepetitionType] `thrift:"3,optional"`
	Name           string                                  `thrift:"4,required"`
	NumChildren    thrift.Null[int32]                      `thrift:"5,optional"`
	ConvertedType  thrift.Null[deprecated.ConvertedType]   `thrift:"6,optional"`
	Scale          thrift.Null[int32]                      `thrift:"7,optional"`
	Precision      thrift.Null[int32]                      `thrift:"8,optional"`
	FieldID        thrift.Null[int32]                      `thrift:"9,optional"`
	LogicalType    format.LogicalType                      `thrift:"10,optional"`
}

// footer is the part of format.FileMetaData that is written.
type footer struct {
	Version      int32                `thrift:"1,required"`
	Schema       []element            `thrift:"2,required"`
	NumRows      int64                `thrift:"3,required"`
	RowGroups    []format.RowGroup    `thrift:"4,required"`
	Metadata     []format.KeyValue    `thrift:"5,optional"`
	CreatedBy    string               `thrift:"6,optional"`
	ColumnOrders []format.ColumnOrder `thrift:"7,optional"`
}

// Leaf describes a primitive field, which is a column of a file.
type Leaf struct {
	Path   []string
	Type   format.Type
	Length int // of a fixed-length value

	MaxDefinition, MaxRepetition byte

	isDecimal bool // its bytes are a signed number
	isUUID    bool
}

// Schema is the schema of files. It never changes.
type Schema struct {
	Leaves   []Leaf
	elements []element
}

// magic begins and ends a file. The length of the footer precedes the second one.
const magic = "PAR1"

// SchemaOf returns the schema of a file, which a library has usually written without any rows. It must have no unsigned integers,
// since their bounds have another order.
func SchemaOf(file []byte) (*Schema, error) {
	f, _, err := readFooter(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return nil, err
	}

	s := &Schema{elements: f.Schema}
	_, err = s.addChildren(Leaf{}, f.Schema[0], f.Schema[1:])
	return s, err
}

// addChildren adds the leaves below a group. They are at the start of some elements, and it returns the others.
func (s *Schema) addChildren(parent Leaf, group element, rest []element) (_ []element, err error) {
	for range group.NumChildren.V {
		e, leaf := rest[0], parent
		leaf.Path, rest = append(slices.Clip(parent.Path), e.Name), rest[1:]
		if leaf.MaxDefinition == math.MaxUint8 {
			return nil, fmt.Errorf("the column %s has more than %d levels", leaf.Path[0], math.MaxUint8)
		}

		if e.RepetitionType.V != format.Required {
			leaf.MaxDefinition++
		}
		if e.RepetitionType.V == format.Repeated {
			leaf.MaxRepetition++
		}

		if !e.Type.Valid {
			if rest, err = s.addChildren(leaf, e, rest); err != nil {
				return nil, err
			}
			continue
		}

		leaf.Type, leaf.Length = e.Type.V, int(e.TypeLength.V)
		_, leaf.isDecimal = e.LogicalType.Value.(*format.DecimalType)
		_, leaf.isUUID = e.LogicalType.Value.(*format.UUIDType)
		s.Leaves = append(s.Leaves, leaf)
	}
	return rest, nil
}

// hasNumbers reports whether the values of a leaf are in [Values.Numbers].
func (l *Leaf) hasNumbers() bool {
	return l.Type != format.ByteArray && l.Type != format.FixedLenByteArray
}
