package config

import (
	"cmp"
	"reflect"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // for containers without zone files

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/buckets"
)

// Version is the connector's version.
const Version = "1.0.0"

// Settings has the values of lake.Config, where they are documented. That type is public and has to stay in the top package,
// which those below can't import.
type Settings struct {
	Raw map[string]string

	// The store.
	Location, Bucket, Region, StoreURL, TopicsDir string
	AccessKey, Encryption, KMSKey, ACL            string
	SecretKey, CustomerKey                        connectapi.Password
	PathStyle, TagsObjects, ConditionalWrites     bool
	UsesDualStack                                 bool
	CloudConfig                                   buckets.Config

	// The role.
	RoleARN, RoleSession, STSEndpoint   string
	ConfluentRoleARN, ConfluentSession  string
	RoleExternalID, ConfluentExternalID connectapi.Password
	RoleSeconds                         int

	// Rotation.
	FlushSize, MaxOpenFiles                    int
	RotateBytes, BufferBytes                   int64
	RotateInterval, RotateSchedule, RotateIdle time.Duration

	// Partitioning.
	Partitioner, PathFormat, Locale     string
	Timezone, Extractor, TimestampField string
	PartitionFields                     []string
	PartitionSpan                       time.Duration

	// Formats and names.
	Format, KeysFormat, HeadersFormat                              string
	ParquetCodec, AvroCodec, Compression                           string
	Decimals, TimeType, Compatibility, NullValues, Placeholder     string
	BytesExtension, BytesSeparator, FileDelimiter, FolderDelimiter string
	InfersColumns, EscapesFormulas, StoresKeys, StoresHeaders      bool
	CompressionLevel, OffsetDigits                                 int

	// Aiven's settings.
	AivenBucket, AivenRegion, AivenEndpoint, AivenAccessKey      string
	NameTemplate, NamePrefix, OldPrefix, NameTimezone, NameClock string
	OutputType, ValueEncoding, FileCompression                   string
	AivenSecretKey                                               connectapi.Password
	OutputFields                                                 []string
	HasEnvelope                                                  bool
	MaxRecords                                                   int
}

// Of returns the settings of a lake.Config, whose fields it copies by their names. It panics if one is missing there.
func Of(cfg any) *Settings {
	c := &Settings{}
	from, to := reflect.ValueOf(cfg), reflect.ValueOf(c).Elem()
	for i := range to.NumField() {
		to.Field(i).Set(from.FieldByName(to.Type().Field(i).Name))
	}
	return c
}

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
