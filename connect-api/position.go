package connectapi

import (
	"errors"
	"fmt"
	"time"
)

// Partition names a part of a source that has an offset of its own, such as a file or a table. It is a flat
// JSON object in canonical form: equal partitions are equal strings.
type Partition string

// Offset is where a source resumes within a [Partition]. It is a flat JSON object in canonical form. The
// empty string is no offset.
type Offset string

// NewPartition returns a partition. Names and values alternate:
//
//	connectapi.NewPartition("server", "db1", "table", "orders")
//
// Values are strings, integers, floats, booleans or nil. Anything else panics, since it is a mistake in the code.
func NewPartition(namesAndValues ...any) Partition {
	return Partition(canonicalOf(namesAndValues))
}

// NewOffset returns an offset with the given names and values, like [NewPartition].
func NewOffset(namesAndValues ...any) Offset {
	return Offset(canonicalOf(namesAndValues))
}

// CanonicalPartition converts a partition into canonical form, after another program has written it in any form.
func CanonicalPartition(text []byte) (Partition, error) {
	canonical, err := canonicalJSON(text)
	return Partition(canonical), err
}

// CanonicalOffset converts an offset into canonical form, like CanonicalPartition. No text, or null, is no offset.
func CanonicalOffset(text []byte) (Offset, error) {
	if len(text) == 0 || string(text) == "null" {
		return "", nil
	}
	canonical, err := canonicalJSON(text)
	return Offset(canonical), err
}

// Fields returns the names and values. The values are of the types string, int64, float64, bool or nil.
func (p Partition) Fields() (map[string]any, error) {
	return decodeMembers(string(p))
}

// Fields returns the names and values, like those of a partition. An empty offset has none.
func (o Offset) Fields() (map[string]any, error) {
	if o == "" {
		return nil, nil
	}
	return decodeMembers(string(o))
}

// Int64 returns the value with the name, or an error if there is none or it is not an integer.
func (p Partition) Int64(name string) (int64, error) { return fieldOf[int64](p, name) }

// Text returns the value with the name, or an error if there is none or it is not a string.
func (p Partition) Text(name string) (string, error) { return fieldOf[string](p, name) }

// Int64 returns the value with the name, or an error if there is none or it is not an integer.
func (o Offset) Int64(name string) (int64, error) { return fieldOf[int64](o, name) }

// Text returns the value with the name, or an error if there is none or it is not a string.
func (o Offset) Text(name string) (string, error) { return fieldOf[string](o, name) }

// ErrNoValue is wrapped by the errors of a [Partition] or an [Offset] for a value that is missing or null.
var ErrNoValue = errors.New("no value")

// flatObject is a Partition or an Offset.
type flatObject interface {
	Fields() (map[string]any, error)
}

func fieldOf[T any](object flatObject, name string) (value T, err error) {
	fields, err := object.Fields()
	if err != nil {
		return value, err
	}
	if fields[name] == nil {
		return value, fmt.Errorf("there is %w for %q in '%v'", ErrNoValue, name, object)
	}

	value, ok := fields[name].(T)
	if !ok {
		return value, fmt.Errorf("%q in '%v' must be of type %T", name, object, value)
	}
	return value, nil
}

// Position is an offset of a source partition.
type Position struct {
	Partition Partition
	Offset    Offset // empty: the partition was forgotten
}

// TopicPartition is a partition of a topic.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// Offsets contains the next offset for each topic partition: all records below it were handled.
type Offsets map[TopicPartition]int64

// Mark is a position or a transaction mark in a [Batch].
type Mark struct {
	RowsBefore  int       // number of rows of the batch that come before it
	Partition   Partition // empty in the mark of a transaction
	Offset      Offset    // empty: forget the partition
	AckOnly     bool      // see Batch.AckOnly
	Transaction Transaction
}

// Transaction is the meaning of a [Mark] for transactions.
type Transaction uint8

// The order of the marks is part of the plugin protocol.
const (
	NoMark     Transaction = iota // the mark is a position
	BeginMark                     // a transaction begins
	CommitMark                    // it ends successfully
	AbortMark                     // it ends, and its records must not become visible
)

// NoTime is the timestamp of a record that has none. Other timestamps are in milliseconds since 1970.
const NoTime int64 = -1

func toTimestamp(t time.Time) int64 {
	if t.IsZero() {
		return NoTime
	}
	return t.UnixMilli()
}

func fromTimestamp(timestamp int64) time.Time {
	if timestamp == NoTime {
		return time.Time{}
	}
	return time.UnixMilli(timestamp)
}
