package types

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// The structs of TimeStructured have only optional fields. specialValue is null for all finite values.

func structuredDateSchema() *connectapi.Builder {
	return dateFields("time.StructuredDate").Field("specialValue", connectapi.OptionalStringSchema)
}

func appendStructuredDate(dst []byte, t DateTime) []byte {
	return connectapi.AppendNull(appendParts(dst, t.Year, t.Month, t.Day))
}

func structuredDurationSchema() *connectapi.Builder {
	return Semantic(connectapi.TypeStruct, "time.StructuredDuration").
		Field("years", connectapi.OptionalInt32Schema).
		Field("months", connectapi.OptionalInt32Schema).
		Field("days", connectapi.OptionalInt32Schema).
		Field("hours", connectapi.OptionalInt32Schema).
		Field("minutes", connectapi.OptionalInt32Schema).
		Field("seconds", connectapi.OptionalInt64Schema).
		Field("nanos", connectapi.OptionalInt32Schema).
		Field("precision", connectapi.OptionalInt32Schema)
}

func appendStructuredDuration(dst []byte, d time.Duration, digits int) []byte {
	dst = appendParts(dst, 0, 0, 0)
	dst = appendClockParts(dst, d)
	return appendParts(dst, digits)
}

func structuredTimestampSchema() *connectapi.Builder {
	return dateTimeFields("time.StructuredTimestamp").
		Field("specialValue", connectapi.OptionalStringSchema).
		Field("precision", connectapi.OptionalInt32Schema)
}

func appendStructuredTimestamp(dst []byte, t DateTime, digits int) []byte {
	dst = appendParts(dst, t.Year, t.Month, t.Day)
	dst = appendClockParts(dst, t.Clock)
	dst = connectapi.AppendNull(dst)
	return appendParts(dst, digits)
}

func structuredZonedSchema() *connectapi.Builder {
	return dateTimeFields("time.StructuredZonedTimestamp").
		Field("offsetSeconds", connectapi.OptionalInt32Schema).
		Field("zoneId", connectapi.OptionalStringSchema).
		Field("specialValue", connectapi.OptionalStringSchema).
		Field("precision", connectapi.OptionalInt32Schema)
}

func appendStructuredZoned(dst []byte, t DateTime, digits int) []byte {
	dst = appendParts(dst, t.Year, t.Month, t.Day)
	dst = appendClockParts(dst, t.Clock)
	dst = appendParts(dst, 0)
	dst = connectapi.AppendString(connectapi.AppendNotNull(dst), "Z")
	dst = connectapi.AppendNull(dst)
	return appendParts(dst, digits)
}

func dateFields(name string) *connectapi.Builder {
	return Semantic(connectapi.TypeStruct, name).
		Field("year", connectapi.OptionalInt32Schema).
		Field("month", connectapi.OptionalInt8Schema).
		Field("day", connectapi.OptionalInt8Schema)
}

func dateTimeFields(name string) *connectapi.Builder {
	return dateFields(name).
		Field("hour", connectapi.OptionalInt8Schema).
		Field("minute", connectapi.OptionalInt8Schema).
		Field("second", connectapi.OptionalInt8Schema).
		Field("nanos", connectapi.OptionalInt32Schema)
}

func appendClockParts(dst []byte, d time.Duration) []byte {
	return appendParts(dst, int(d/time.Hour), int(d/time.Minute%60), int(d/time.Second%60), int(d%time.Second))
}

// appendParts appends optional integers.
func appendParts(dst []byte, parts ...int) []byte {
	for _, part := range parts {
		dst = connectapi.AppendInt(connectapi.AppendNotNull(dst), int64(part))
	}
	return dst
}
