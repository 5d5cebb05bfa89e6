package lake

import (
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// dependentKey is a key that has an effect only with certain values of other keys.
type dependentKey struct {
	name      string
	isChanged bool   // it has another value than its default
	hasEffect bool   // the other keys have such values
	needs     string // those values, for the user
}

// warnings returns a [connectapi.ConfigWarning] for each key that the user has changed, but that has no effect.
func (c *Config) warnings(formats []*format, shape connectapi.RecordShape) error {
	var warnings []error
	hasWarning := map[string]bool{}
	for _, key := range c.dependentKeys(formats, shape) {
		if key.isChanged && !key.hasEffect && !hasWarning[key.name] {
			hasWarning[key.name] = true
			text := fmt.Sprintf("%s has no effect: it needs %s", key.name, key.needs)
			warnings = append(warnings, &connectapi.ConfigWarning{Key: key.name, Text: text})
		}
	}
	return errors.Join(warnings...)
}

// dependentKeys lists the keys whose effect depends on others. One that needs several things is there several times.
func (c *Config) dependentKeys(formats []*format, shape connectapi.RecordShape) []dependentKey {
	return slices.Concat(c.partitioningKeys(), c.rotationKeys(), c.formatKeys(formats, shape),
		c.storeKeys(), c.roleKeys(), c.aivenKeys())
}

// hasTimeInNames reports whether file.name.template or its prefix has a {{timestamp}}.
func (c *Config) hasTimeInNames() bool {
	t, err := parseTemplate(c.template())
	return c.isAiven() && err == nil && t.timeUnits > 0
}

// usesEventTime reports whether file.name.timestamp.source takes the place of timestamp.extractor.
func (c *Config) usesEventTime() bool { return c.isAiven() && c.NameClock == "event" }

func (c *Config) rotationKeys() []dependentKey {
	holdsSeveral := c.maxRecords() > 1
	isWallclock := class(c.Extractor, "TimestampExtractor") == "wallclock" && !c.usesEventTime()
	comesFirst := func(span time.Duration) bool { return c.RotateSchedule <= 0 || span < c.RotateSchedule }

	const several = "files of more than one record"
	longer := fmt.Sprintf("a longer rotate.schedule.interval.ms or -1, since files now end each %d ms", c.RotateSchedule.Milliseconds())
	return []dependentKey{
		{"rotate.bytes", c.RotateBytes != 128<<20, holdsSeveral, several},
		{"rotate.interval.ms", c.RotateInterval > 0, holdsSeveral, several},
		{"rotate.idle.ms", c.RotateIdle > 0, holdsSeveral, several},
		{"rotate.schedule.interval.ms", c.RotateSchedule > 0 && c.RotateSchedule != time.Minute, holdsSeveral, several},
		{"rotate.interval.ms", c.RotateInterval > 0, !isWallclock || comesFirst(c.RotateInterval), longer},
		{"rotate.idle.ms", c.RotateIdle > 0, comesFirst(c.RotateIdle), longer},
	}
}

func (c *Config) partitioningKeys() []dependentKey {
	partitioner := class(c.Partitioner, "Partitioner")
	extractor := class(c.Extractor, "TimestampExtractor")
	isTimeBased := partitioner == "timebased"
	hasTimeFolders := isTimeBased || partitioner == "daily" || partitioner == "hourly" || c.hasTimeInNames()

	const (
		timeBased   = "partitioner.class=TimeBasedPartitioner"
		timeFolders = "partitioner.class=TimeBasedPartitioner, DailyPartitioner or HourlyPartitioner"
		noEventTime = "that file.name.timestamp.source is not event"
		ownNames    = "the file names of Confluent's S3 sink, but file.name.template makes the names"
	)
	return []dependentKey{
		{"partition.field.name", len(c.PartitionFields) > 0, partitioner == "field", "partitioner.class=FieldPartitioner"},
		{"partition.duration.ms", c.PartitionSpan > 0, isTimeBased, timeBased},
		{"path.format", c.PathFormat != "", isTimeBased, timeBased},
		{
			"timezone", c.Timezone != "UTC", hasTimeFolders || c.RotateSchedule > 0,
			timeFolders + ", or rotate.schedule.interval.ms",
		},
		{
			"timestamp.extractor", extractor != "wallclock", hasTimeFolders || c.RotateInterval > 0,
			timeFolders + ", or rotate.interval.ms",
		},
		{"timestamp.field", c.TimestampField != "timestamp", extractor == "recordfield", "timestamp.extractor=RecordField"},
		{"timestamp.extractor", extractor != "wallclock", !c.usesEventTime(), noEventTime},
		{"timestamp.field", c.TimestampField != "timestamp", !c.usesEventTime(), noEventTime},
		{"timezone", c.Timezone != "UTC", !c.isAiven() || c.NameTimezone == "", "that file.name.timestamp.timezone is not set"},
		{"locale", c.Locale != "en", hasTimeFolders && !c.isAiven(), timeFolders},
		{"file.delim", c.FileDelimiter != "+", !c.isAiven(), ownNames},
		{"filename.offset.zero.pad.width", c.OffsetDigits != 10, !c.isAiven(), ownNames},
	}
}

func (c *Config) formatKeys(formats []*format, shape connectapi.RecordShape) []dependentKey {
	writes := func(names ...formatName) bool {
		return slices.ContainsFunc(formats, func(f *format) bool { return slices.Contains(names, f.name) })
	}
	ofConfluent := formats // Aiven's format has file.compression.type
	if c.isAiven() {
		ofConfluent = formats[1:]
	}
	isCompressed := slices.ContainsFunc(ofConfluent, func(f *format) bool { return f.compression == c.Compression })
	hasCodec := slices.ContainsFunc(ofConfluent, func(f *format) bool { return f.name == parquetFormat })
	hasGzip := slices.ContainsFunc(formats, func(f *format) bool { return f.compression == "gzip" })
	mayHaveSchemas := !shape.Schemaless || len(formats) > 1 || c.isAiven() || c.NullValues == "write"

	const schemas = "values with schemas, but value.converter.schemas.enable is false"
	const withColumns = "format.class=ParquetFormat, AvroFormat or CsvFormat"
	nullsSetting := shape.TombstonesDroppedBy.Setting
	return []dependentKey{
		{
			"behavior.on.null.values", c.NullValues == "write", nullsSetting == "",
			"null values, but a transform drops them: set " + nullsSetting + "=tombstone",
		},
		{
			"s3.compression.type", c.Compression != "none", isCompressed,
			"format.class=JsonFormat, CsvFormat or ByteArrayFormat; the others have parquet.codec and avro.codec",
		},
		{"s3.compression.level", c.CompressionLevel != -1, hasGzip, "s3.compression.type=gzip"},
		{"json.decimal.format", c.Decimals != "BASE64", writes(jsonFormat), "format.class=JsonFormat"},
		{"parquet.codec", c.ParquetCodec != "snappy", hasCodec, "format.class=ParquetFormat"},
		{"avro.codec", c.AvroCodec != "null", writes(avroFormat), "format.class=AvroFormat"},
		{"time.type", c.TimeType != "time", writes(parquetFormat, avroFormat), "format.class=ParquetFormat or AvroFormat"},
		{"json.decimal.format", c.Decimals != "BASE64", mayHaveSchemas, schemas},
		{"time.type", c.TimeType != "time", mayHaveSchemas, schemas},
		{"infer.columns", !c.InfersColumns, formats[0].hasColumns(), withColumns},
		{"schema.compatibility", c.Compatibility != "NONE", formats[0].hasColumns(), withColumns},
		{"keys.format.class", class(c.KeysFormat, "Format") != "avro", c.StoresKeys, "store.kafka.keys=true"},
		{"headers.format.class", class(c.HeadersFormat, "Format") != "avro", c.StoresHeaders, "store.kafka.headers=true"},
		{"format.bytearray.extension", c.BytesExtension != ".bin", writes(bytesFormat), "format.class=ByteArrayFormat"},
		{"format.bytearray.separator", c.bytesSeparator() != "\n", writes(bytesFormat), "format.class=ByteArrayFormat"},
	}
}

func (c *Config) storeKeys() []dependentKey {
	l, _ := c.location() // there are no warnings if it is wrong
	isS3 := l.bucket != ""
	_, endpoint := c.endpoint()

	const bucket = "a bucket, but location is a local folder"
	return []dependentKey{
		{"s3.region", c.Region != "", isS3, bucket},
		{"store.url", c.StoreURL != "", isS3, bucket},
		{"s3.path.style.access.enabled", !c.PathStyle, isS3, bucket},
		{"s3.path.style.access.enabled", !c.PathStyle, endpoint != "", "store.url"},
		{"aws.access.key.id", c.AccessKey != "", isS3, bucket},
		{"s3.ssea.name", c.Encryption != "", isS3, bucket},
		{"s3.sse.kms.key.id", c.KMSKey != "", isS3, bucket},
		{"s3.sse.customer.key", c.CustomerKey != "", isS3, bucket},
		{"s3.acl.canned", c.ACL != "", isS3, bucket},
		{"s3.object.tagging", c.TagsObjects, isS3, bucket},
		{"enable.conditional.writes", !c.ConditionalWrites, isS3, bucket},
		{"aws.s3.region", c.AivenRegion != "", isS3 && c.Region == "", "a bucket, and that s3.region is not set"},
		{"aws.s3.endpoint", c.AivenEndpoint != "", isS3 && c.StoreURL == "", "a bucket, and that store.url is not set"},
		{
			"s3.credentials.provider.access_key_id", c.AivenAccessKey != "", isS3 && c.AccessKey == "",
			"a bucket, and that aws.access.key.id is not set",
		},
	}
}

func (c *Config) roleKeys() []dependentKey {
	l, _ := c.location()
	key, arn := c.roleARN()
	hasRole := arn != ""

	const role = "aws.sts.role.arn or s3.credentials.provider.sts.role.arn"
	return []dependentKey{
		{key, hasRole, l.bucket != "", "a bucket, but location is a local folder"},
		{"aws.sts.role.external.id", c.RoleExternalID != "", hasRole, role},
		{"aws.sts.role.session.name", c.RoleSession != "", hasRole, role},
		{"aws.sts.role.session.duration", c.RoleSeconds != 3600, hasRole, role},
		{"aws.sts.config.endpoint", c.STSEndpoint != "", hasRole, role},
		{"s3.credentials.provider.sts.role.external.id", c.ConfluentExternalID != "", hasRole, role},
		{"s3.credentials.provider.sts.role.session.name", c.ConfluentSession != "", hasRole, role},
		{
			"s3.credentials.provider.sts.role.external.id", c.ConfluentExternalID != "", c.RoleExternalID == "",
			"that aws.sts.role.external.id is not set",
		},
		{
			"s3.credentials.provider.sts.role.session.name", c.ConfluentSession != "", c.RoleSession == "",
			"that aws.sts.role.session.name is not set",
		},
	}
}

func (c *Config) aivenKeys() []dependentKey {
	isAiven := c.isAiven()
	isCSV := isAiven && c.outputType() == "csv"

	const outputType = "format.output.type"
	return []dependentKey{
		{"aws.s3.prefix", c.OldPrefix != "", isAiven, outputType},
		{"file.name.prefix", c.NamePrefix != "", isAiven, outputType},
		{"file.name.timestamp.timezone", c.NameTimezone != "", isAiven, outputType},
		{"file.name.timestamp.source", c.NameClock != "wallclock", isAiven, outputType},
		{"file.compression.type", c.FileCompression != "gzip", isAiven, outputType},
		{"format.output.fields", !slices.Equal(c.OutputFields, []string{valueField}), isAiven, outputType},
		{"format.output.envelope", !c.HasEnvelope, isAiven && !isCSV, "format.output.type=json, jsonl, parquet or avro"},
		{"format.output.fields.value.encoding", c.ValueEncoding != "base64", isCSV, "format.output.type=csv"},
		{
			"format.output.fields.value.encoding", c.ValueEncoding != "base64", slices.Contains(c.OutputFields, valueField),
			"value in format.output.fields",
		},
		{
			"file.name.timestamp.timezone", c.NameTimezone != "", c.hasTimeInNames() || c.RotateSchedule > 0,
			"{{timestamp}} in file.name.template, or rotate.schedule.interval.ms",
		},
		{
			"file.name.timestamp.source", c.NameClock != "wallclock", c.hasTimeInNames() || c.RotateInterval > 0,
			"{{timestamp}} in file.name.template, or rotate.interval.ms",
		},
		{"flush.size", c.FlushSize != 100_000, c.MaxRecords == 0, "that file.max.records is not set"},

		// Its default is not refused, because forms send defaults.
		{"format.class", c.isSet("format.class"), !isAiven, "that no key selects the formats of Aiven's S3 sink"},
	}
}
