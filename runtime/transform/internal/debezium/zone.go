package debezium

import (
	"time"
	_ "time/tzdata" // a container without zone files knows time zones too

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// zone converts times to a time zone as Debezium's TimezoneConverter does. Offsets are in seconds.
type zone struct{ location *time.Location }

func parseZone(name string) (zone, bool) {
	for _, layout := range []string{"-07:00", "-07:00:00"} {
		if t, err := time.Parse(layout, name); err == nil {
			_, offset := t.Zone()
			return zone{time.FixedZone(name, offset)}, true
		}
	}

	location, err := time.LoadLocation(name)
	return zone{location}, err == nil && name != "" && name != "Local"
}

// sourceUnits has the units of the times in the source of an event, whose schemas have no names.
var sourceUnits = map[string]time.Duration{"ts_ms": time.Millisecond, "ts_us": time.Microsecond, "ts_ns": time.Nanosecond}

// conversion returns the conversion for a field of before, after or source, or nil if it holds no time.
func (z zone) conversion(parent string, f connectapi.Field) smt.Conversion {
	switch name := f.Schema.Name(); {
	case name == "io.debezium.time.ZonedTimestamp":
		return z.convertZonedTimestamp
	case name == "io.debezium.time.ZonedTime":
		return z.convertZonedTime
	case timestampUnits[name] != 0: // a local time in the zone becomes UTC
		return shift(timestampUnits[name], func(seconds int64) int64 { return -z.offsetAtLocal(seconds) })
	case parent == "source" && sourceUnits[f.Name] != 0: // UTC becomes a local time
		return shift(sourceUnits[f.Name], z.offsetAt)
	}
	return nil
}

// shift returns the conversion that adds an offset to timestamps.
func shift(unit time.Duration, offset func(seconds int64) int64) smt.Conversion {
	perSecond := int64(time.Second / unit)
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		n, err := v.Int64()
		seconds := n / perSecond
		if n%perSecond < 0 {
			seconds--
		}
		return connectapi.AppendInt(dst, n+offset(seconds)*perSecond), err
	}
}

func (z zone) offsetAt(seconds int64) int64 {
	_, offset := time.Unix(seconds, 0).In(z.location).Zone()
	return int64(offset)
}

// offsetAtLocal returns the offset for a local time. If that occurs twice or never, it is the one before the change.
func (z zone) offsetAtLocal(seconds int64) int64 {
	const day = 24 * 60 * 60
	before, after := z.offsetAt(seconds-day), z.offsetAt(seconds+day)
	if z.offsetAt(seconds-before) != before && z.offsetAt(seconds-after) == after {
		return after
	}
	return before
}

const (
	timeLayout      = "15:04:05.999999999Z07:00"
	timestampLayout = "2006-01-02T" + timeLayout
)

func (z zone) convertZonedTimestamp(dst []byte, v connectapi.Value) ([]byte, error) {
	t, err := time.Parse(timestampLayout, string(v.Encoded()))
	_, oldOffset := t.Zone()
	return appendWithOffset(dst, t, timestampLayout, z.offsetAtLocal(t.Unix()+int64(oldOffset))), err
}

// convertZonedTime uses today's offset, since the time has no date.
func (z zone) convertZonedTime(dst []byte, v connectapi.Value) ([]byte, error) {
	t, err := time.Parse(timeLayout, string(v.Encoded()))
	return appendWithOffset(dst, t, timeLayout, z.offsetAt(time.Now().Unix())), err
}

func appendWithOffset(dst []byte, t time.Time, layout string, offset int64) []byte {
	if offset%60 != 0 {
		layout += ":00"
	}
	return t.In(time.FixedZone("", int(offset))).AppendFormat(dst, layout)
}
