package smt

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// MaxTopicBytes limits the name of a topic. Each router can multiply its length, by as much as its settings are long.
const MaxTopicBytes = 1 << 10

// Transforms that copy fields can multiply a record. It may grow by a multiple of its size, up to a maximum, and by
// some bytes more.
const (
	growthFactor = 7
	maxGrowth    = 64 << 20
	freeGrowth   = 1 << 20
)

// CheckGrowth returns an error if what had some bytes must not grow to a size. The chain checks the record after each
// transform. But whatever can be repeated for each field or for each name in a setting must be checked while it is built.
func CheckGrowth(from, to int) error {
	if to <= freeGrowth {
		return nil
	}
	return checkLargeGrowth(from, to)
}

func checkLargeGrowth(from, to int) error {
	if limit := from + min(growthFactor*from, maxGrowth) + freeGrowth; to > limit {
		return fmt.Errorf("the record has grown to %d bytes, and its limit is %d; copy or add fewer fields", to, limit)
	}
	return nil
}

// AppendField appends a field to a struct that is made of a value with from bytes, unless it would grow too much.
func AppendField(dst []byte, field connectapi.Value, from int) ([]byte, error) {
	if err := CheckGrowth(from, len(dst)+len(field.Encoded())); err != nil {
		return nil, err
	}
	return connectapi.AppendNested(dst, field)
}
