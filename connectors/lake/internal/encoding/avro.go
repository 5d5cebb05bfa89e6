package encoding

import (
	"bytes"
	"crypto/sha256"
	"io"
	"math/big"
	"unicode/utf8"

	"github.com/linkedin/goavro/v2"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const (
	// maxAvroBlockMemory is how much memory the rows of a block may take before it is written.
	maxAvroBlockMemory = 1 << 20

	// avroValueOverhead is about how many bytes each value in a row takes as a Go value, beyond its encoding.
	avroValueOverhead = 150

	// avroEncoderOverhead is about how many bytes an open file takes without rows.
	avroEncoderOverhead = 16 << 10
)

// AvroLayouts is like ParquetLayouts for Avro files.
func AvroLayouts(timesAreIntegers bool) *Layouts {
	return &Layouts{timesAreIntegers: timesAreIntegers, complete: addAvroSchema}
}

// NewAvro returns an encoder with the name of a codec.
func NewAvro(out io.Writer, l *Layout, codec string) Encoder {
	return &avroEncoder{out: out, schema: l.avro, compression: codec}
}

// avroEncoder writes an Avro container file with goavro. That library checks few values, and finds a wrong one only when
// it writes a whole block. So each value is checked here, while it is converted into the Go values that goavro takes.
type avroEncoder struct {
	out         io.Writer
	schema      *avroSchema
	compression string
	writer      *goavro.OCFWriter // nil until the first block is written

	block       []any // the rows of the next block. They do not refer to a batch.
	blockMemory int64
	rowMemory   int64 // of the row that was staged last
}

func (e *avroEncoder) Stage(v connectapi.Value, _ *connectapi.Record) error {
	e.rowMemory = int64(len(v.Encoded()))
	row, err := e.convertWhole(v)
	if err != nil {
		return err
	}

	e.block = append(e.block, row)
	e.blockMemory += e.rowMemory
	return nil
}

func (e *avroEncoder) Unstage() {
	e.block = e.block[:len(e.block)-1]
	e.blockMemory -= e.rowMemory
}

func (e *avroEncoder) Drain() error {
	if e.blockMemory < maxAvroBlockMemory {
		return nil
	}
	return e.Spill()
}

// Spill writes the rows as a block.
func (e *avroEncoder) Spill() (err error) {
	if len(e.block) == 0 {
		return nil
	}

	if e.writer == nil {
		schemaHash := sha256.Sum256([]byte(e.schema.codec.Schema()))
		e.writer, err = goavro.NewOCFWriter(goavro.OCFConfig{
			W:               e.out,
			Codec:           e.schema.codec,
			CompressionName: e.compression,
			SyncMarker:      [16]byte(schemaHash[:16]), // it is random otherwise
		})
		if err != nil {
			return err
		}
	}

	err = e.writer.Append(e.block)
	e.block, e.blockMemory = nil, 0
	return err
}

func (e *avroEncoder) Memory() (fixed, buffered int64) {
	return avroEncoderOverhead, e.blockMemory
}

func (e *avroEncoder) Close([]Metadata) error {
	return e.Spill()
}

// convertWhole converts the value of a record.
func (e *avroEncoder) convertWhole(v connectapi.Value) (any, error) {
	root := e.schema.root
	if isStringOrBytes(root.schema) {
		return avroBytes(root.column, v.Encoded())
	}

	in := v.Reader()
	convert := e.convert
	if root.kind == structKind {
		convert = e.convertFields // the paths in errors begin with the field
	}
	row, err := convert(root, &in)
	if err != nil {
		return nil, err
	}
	return row, CheckEnd(&in)
}

// convertNested converts a value that is part of another one, and may be null.
func (e *avroEncoder) convertNested(n *avroNode, in *connectapi.Reader) (any, error) {
	e.rowMemory += avroValueOverhead

	if n.schema.Optional() && !in.Union() {
		if in.Err() == nil && !n.isOptional {
			return nil, n.nullError()
		}
		return nil, in.Err()
	}

	value, err := e.convert(n, in)
	if err != nil || !n.isOptional {
		return value, err
	}
	e.rowMemory += 2 * avroValueOverhead // a union is a map
	return goavro.Union(n.unionName, value), nil
}

// convert converts a value that is not null.
func (e *avroEncoder) convert(n *avroNode, in *connectapi.Reader) (value any, err error) {
	switch n.kind {
	case boolKind:
		return in.Bool(), nil
	case floatKind:
		return in.Float32(), nil
	case doubleKind:
		return in.Float64(), nil
	case int32Kind, int64Kind, checkedKind, dateKind:
		return avroInteger(n.column, in.Int())
	case emptyStructKind:
		return "{}", nil
	case structKind:
		value, err = e.convertFields(n, in)
	case listKind, mapKind:
		value, err = e.convertElements(n, in)
	default:
		b := n.readWhole(in)
		if in.Err() != nil {
			return nil, in.Err()
		}
		return avroBytes(n.column, b)
	}

	if err != nil {
		return nil, n.addToPath(err)
	}
	return value, nil
}

// convertFields converts a struct, or an entry of a map that is an array in Avro.
func (e *avroEncoder) convertFields(n *avroNode, in *connectapi.Reader) (any, error) {
	record := make(map[string]any, len(n.nodes))
	for _, field := range n.nodes {
		value, err := e.convertNested(field, in)
		if err != nil {
			return nil, err
		}
		record[field.fieldName] = value
	}
	return record, in.Err()
}

// convertElements converts an array or a map.
func (e *avroEncoder) convertElements(n *avroNode, in *connectapi.Reader) (any, error) {
	if n.isMap {
		return e.convertMap(n, in)
	}

	convertElement, node := e.convertNested, n.nodes[0]
	if n.kind == mapKind {
		convertElement, node = e.convertFields, n
	}

	elements := []any{}
	for count := in.Block(n.schema); count > 0; count = in.Block(n.schema) {
		for range count {
			element, err := convertElement(node, in)
			if err != nil {
				return nil, err
			}
			elements = append(elements, element)
		}
	}
	return elements, in.Err()
}

func (e *avroEncoder) convertMap(n *avroNode, in *connectapi.Reader) (any, error) {
	entries := map[string]any{}
	for count := in.Block(n.schema); count > 0; count = in.Block(n.schema) {
		for range count {
			key, err := e.convertNested(n.nodes[0], in)
			if err != nil {
				return nil, err
			}
			text, _ := key.(string) // its column is a required string
			if entries[text], err = e.convertNested(n.nodes[1], in); err != nil {
				return nil, err
			}
		}
	}
	return entries, in.Err()
}

func avroInteger(c *column, n int64) (any, error) {
	if c.schema.Type() != connectapi.TypeInt64 && !isInt32(n) {
		return nil, c.int32Error(n)
	}
	if c.kind == int32Kind || c.kind == int64Kind {
		return n, nil
	}

	scaled, err := c.checked(n)
	if _, isLogical := c.avroLogicalType(); isLogical { // those have the unit of the schema
		return n, err
	}
	return scaled, err
}

// avroBytes converts a value whose schema has the type string or bytes.
func avroBytes(c *column, b []byte) (any, error) {
	switch c.kind {
	case stringKind:
		if !utf8.Valid(b) {
			return nil, c.utf8Error(b)
		}
		return string(b), nil
	case bytesKind:
		return bytes.Clone(b), nil
	case zonedKind:
		return c.zonedTicks(b)
	case decimalTextKind:
		text, err := c.appendText(nil, connectapi.NewValue(c.schema, b))
		return string(text), err
	}

	unscaled := connectapi.ParseUnscaled(b)
	if unscaled.CmpAbs(c.limit) >= 0 {
		return nil, c.precisionError(b)
	}
	return new(big.Rat).SetFrac(unscaled, powerOfTen(c.scale)), nil
}
