package index

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// valueVersion is the first byte of every value that this package encodes.
const valueVersion = 1

var (
	errTooShort = errors.New("it is too short")
	errInvalid  = errors.New("its values make no sense")
)

// decoder reads a value from front to back. It keeps the first error, after which it returns zeros.
type decoder struct {
	b   []byte
	err error
}

// newDecoder checks the version byte of a value and returns a decoder for the rest.
func newDecoder(value []byte) decoder {
	d := decoder{b: value}
	if version := d.byte(); version != valueVersion {
		d.fail(fmt.Errorf("version %d is not known", version))
	}
	return d
}

func (d *decoder) fail(err error) {
	if d.err == nil {
		d.err = err
	}
}

func (d *decoder) bytes(n int) []byte {
	if d.err != nil || len(d.b) < n {
		d.fail(errTooShort)
		return make([]byte, n)
	}
	b := d.b[:n]
	d.b = d.b[n:]
	return b
}

func (d *decoder) byte() byte {
	if d.err != nil || len(d.b) == 0 {
		d.fail(errTooShort)
		return 0
	}
	b := d.b[0]
	d.b = d.b[1:]
	return b
}

func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.b)
	if n <= 0 {
		d.fail(errTooShort)
		return 0
	}
	d.b = d.b[n:]
	return v
}

func (d *decoder) varint() int64 {
	v, n := binary.Varint(d.b)
	if n <= 0 {
		d.fail(errTooShort)
		return 0
	}
	d.b = d.b[n:]
	return v
}

// finish returns the first error, or one if bytes are left. what names the value.
func (d *decoder) finish(what string) error {
	if d.err == nil && len(d.b) > 0 {
		d.err = fmt.Errorf("%d bytes are left over", len(d.b))
	}
	if d.err != nil {
		return fmt.Errorf("decoding %s: %w", what, d.err)
	}
	return nil
}

func bitIf(set bool, bit byte) byte {
	if set {
		return bit
	}
	return 0
}
