package config

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	_ "time/tzdata" // for containers without zone files

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Settings is a configuration with the methods that interpret it. They are not those of Config, which is public.
type Settings struct{ Config }

// IsSet reports whether the user has given a value for a key.
func (c *Settings) IsSet(key string) bool {
	_, isSet := c.Raw[key]
	return isSet
}

// Class returns the last part of a class name without its suffix, in lower case.
func Class(name, suffix string) string {
	name = name[strings.LastIndexAny(name, ".$")+1:]
	return strings.ToLower(strings.TrimSuffix(name, suffix))
}

// RecordsPerFile returns the number of records of a topic partition after which its files end.
func (c *Settings) RecordsPerFile() int {
	return cmp.Or(c.MaxRecords, c.FlushSize)
}

// Zone returns the time zone of folders and of rotate.schedule.interval.ms.
func (c *Settings) Zone() (*time.Location, error) {
	key, name := "timezone", c.Timezone
	if c.IsAiven() && c.NameTimezone != "" {
		key, name = "file.name.timestamp.timezone", c.NameTimezone
	}

	if offset, err := time.Parse("Z07:00", name); err == nil {
		_, seconds := offset.Zone()
		return time.FixedZone(name, seconds), nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil || name == "" || name == "Local" {
		return nil, connectapi.ConfigErrorf(key, "%q is no time zone known here, such as UTC or Europe/Berlin", name)
	}
	return zone, nil
}

// Separator returns what follows each value of ByteArrayFormat.
func (c *Settings) Separator() string {
	separator := c.BytesSeparator
	if raw, isSet := c.Raw["format.bytearray.separator"]; isSet {
		separator = raw // with its white space
	}

	if unescaped, err := strconv.Unquote(`"` + separator + `"`); err == nil {
		return unescaped
	}
	return separator
}

// CompressionExtensions has what a compression adds to the name of a file.
var CompressionExtensions = map[string]string{"gzip": ".gz", "zstd": ".zst", "snappy": ".snappy"}

// CheckNamePart returns an error if the value of a key can't be a part of a file's name.
func CheckNamePart(key, value string) error {
	if value == "" || strings.ContainsAny(value, "/\\\x00") {
		return connectapi.ConfigErrorf(key, "%q can't be a part of a name: it must not be empty or have a slash", value)
	}
	return nil
}
