package protorow

import (
	"errors"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// TimesKey is the setting of the converter that chooses [Times].
const TimesKey = "time.precision"

// Times says how google.protobuf.Timestamp and google.type.TimeOfDay are read. They have nanoseconds, and the logical types of
// Kafka Connect have milliseconds.
type Times int

// The ways to read times.
const (
	ExactMilliseconds Times = iota // a finer time is an error
	CutMilliseconds
	Nanoseconds // in the types of Debezium
)

var (
	errFineTime = errors.New("a time is finer than the milliseconds of Kafka Connect. Set the converter's " + TimesKey +
		"=nanoseconds to keep all digits, or " + TimesKey + "=milliseconds to cut them")
	errFarTime = errors.New("a time is not between the years 1678 and 2262, which " + TimesKey + "=nanoseconds can hold. " +
		"Set the converter's " + TimesKey + "=milliseconds")
)

// schema returns the schema of a time, given that for milliseconds and the name of that for nanoseconds.
func (t Times) schema(millis *connectapi.Builder, nanosName string) (*connectapi.Schema, error) {
	if t == Nanoseconds {
		return connectapi.NewSchema(connectapi.TypeInt64).Name(nanosName).Version(1).Build()
	}
	return millis.Build()
}

// append appends the time that has passed since 1970, or since midnight.
func (t Times) append(dst []byte, seconds, nanos int64) ([]byte, error) {
	at := time.Unix(seconds, nanos)
	switch {
	case t == Nanoseconds && !time.Unix(0, at.UnixNano()).Equal(at):
		return dst, errFarTime
	case t == Nanoseconds:
		return connectapi.AppendInt(dst, at.UnixNano()), nil
	case t == ExactMilliseconds && nanos%int64(time.Millisecond) != 0:
		return dst, errFineTime
	}
	return connectapi.AppendInt(dst, at.UnixMilli()), nil
}
