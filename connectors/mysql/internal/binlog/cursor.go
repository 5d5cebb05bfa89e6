package binlog

import "github.com/go-mysql-org/go-mysql/mysql"

// cursor reads the fields of an event. When the data is too short, it sets err and returns zeros.
type cursor struct {
	data []byte // what is left
	err  error
}

func (c *cursor) bytes(size uint64) []byte {
	if size > uint64(len(c.data)) {
		c.data, c.err = nil, ErrMalformed
		return nil
	}

	field := c.data[:size]
	c.data = c.data[size:]
	return field
}

func (c *cursor) skip(size uint64) {
	c.bytes(size)
}

// uint reads a little-endian integer.
func (c *cursor) uint(size uint64) uint64 {
	return mysql.FixedLengthInt(c.bytes(size))
}

// packedUint reads a length-encoded integer of MySQL's protocol.
func (c *cursor) packedUint() uint64 {
	switch first := c.uint(1); first {
	case 0xfc:
		return c.uint(2)
	case 0xfd:
		return c.uint(3)
	case 0xfe:
		return c.uint(8)
	default:
		return first
	}
}
