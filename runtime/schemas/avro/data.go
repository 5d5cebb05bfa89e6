package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Limits of CheckData. Some values take no bytes, and a record can contain itself, so short data can stand for any
// number of values.
const (
	maxDataDepth  = 1000
	maxDataValues = 1 << 20

	// These count for the text beside the names. A record counts for more, since decoding makes a map of it.
	valueTextSize  = 4
	recordTextSize = 32
)

var errMalformedData = errors.New("the data does not fit its schema")

// CheckData returns an error unless data is exactly one value of the schema, of a size that is safe to decode with a
// library that trusts the counts in it, and whose JSON has about maxTextSize bytes at most.
func (s *Schema) CheckData(data []byte, maxTextSize int) error {
	c := dataChecker{rest: data, textSize: len(data), maxTextSize: maxTextSize}
	c.value(s, 0)
	if c.err == nil && len(c.rest) > 0 {
		return fmt.Errorf("%d bytes too many", len(c.rest))
	}
	return c.err
}

// dataChecker walks through data. It does nothing after an error.
type dataChecker struct {
	rest   []byte
	values int
	err    error

	textSize    int // the data itself, and what the schema has added to it so far
	maxTextSize int
}

func (c *dataChecker) value(s *Schema, depth int) {
	if c.err != nil {
		return
	}
	if c.values++; c.values > maxDataValues || depth > maxDataDepth {
		c.err = fmt.Errorf("the data has more than %d values, or is nested deeper than %d", maxDataValues, maxDataDepth)
		return
	}

	c.addText(valueTextSize)

	switch s.Kind {
	case Boolean:
		c.skip(1)
	case Float:
		c.skip(4)
	case Double:
		c.skip(8)
	case Fixed:
		c.skip(int64(s.Size))
	case Int, Long:
		c.number()
	case Enum:
		if symbol := c.number(); symbol >= 0 && symbol < int64(len(s.Symbols)) {
			c.addText(len(s.Symbols[symbol]))
		}
	case String, Bytes:
		c.skip(c.number())
	case Array, Map:
		c.blocks(s, depth)
	case Record:
		c.addText(recordTextSize)
		for _, f := range s.Fields {
			c.addText(len(f.Name))
			c.value(f.Type, depth+1)
		}
	case Union:
		branch := c.number()
		if branch < 0 || branch >= int64(len(s.Branches)) {
			c.err = errMalformedData
			return
		}
		if s.Branches[branch].Kind != Null { // the value is within an object that names its type
			c.addText(recordTextSize + len(s.Branches[branch].Name))
		}
		c.value(s.Branches[branch], depth+1)
	}
}

func (c *dataChecker) addText(size int) {
	if c.textSize += size; c.textSize > c.maxTextSize && c.err == nil {
		c.err = fmt.Errorf("its JSON would be longer than %d bytes", c.maxTextSize)
	}
}

// blocks checks an array or a map. Avro writes them as blocks that each begin with a count; a count of 0 ends them.
func (c *dataChecker) blocks(s *Schema, depth int) {
	for count := c.number(); count != 0 && c.err == nil; count = c.number() {
		if count < 0 { // the size of the block follows
			count = -count
			c.number()
		}

		for ; count != 0 && c.err == nil; count-- {
			if s.Kind == Map {
				c.skip(c.number())
			}
			c.value(s.Elem, depth+1)
		}
	}
}

// number reads a zigzag varint.
func (c *dataChecker) number() int64 {
	n, size := binary.Varint(c.rest)
	if size == 0 {
		size = -1 // the data has ended
	}
	c.skip(int64(size))
	return n
}

func (c *dataChecker) skip(size int64) {
	switch {
	case c.err != nil:
	case size < 0 || size > int64(len(c.rest)):
		c.err = errMalformedData
	default:
		c.rest = c.rest[size:]
	}
}
