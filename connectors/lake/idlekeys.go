package lake

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/formats"
	"github.com/penstockio/penstock/connectors/lake/internal/paths"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/settingname"
)

// warnOfIdleKeys returns a [connectapi.ConfigWarning] for each setting that the user has changed, but that has no effect.
func warnOfIdleKeys(c *config.Settings, all []*formats.Format, shape connectapi.RecordShape) error {
	warnings := idlekeys.Warnings[Config](c.Raw, idleKeys(c, all, shape))

	if key, address := c.Endpoint(); strings.Contains(address, "storage.googleapis.com") && c.ConditionalWrites {
		const text = "Google Cloud Storage ignores the condition of an upload. The name is looked up first, so only two " +
			"writers at the same moment can replace each other's file. Set enable.conditional.writes=false to accept that"
		warnings = errors.Join(warnings, &connectapi.ConfigWarning{Key: key, Text: text})
	}

	// Only the default gets here. It is not refused, because forms send defaults.
	if c.IsAiven() && c.IsSet("format.class") {
		const text = "format.class has no effect, since other keys select the formats of Aiven's S3 sink"
		return errors.Join(warnings, &connectapi.ConfigWarning{Key: "format.class", Text: text})
	}
	return warnings
}

// idleKeys lists the keys whose effect depends on others.
func idleKeys(c *config.Settings, all []*formats.Format, shape connectapi.RecordShape) []idlekeys.Condition {
	return slices.Concat(partitioningKeys(c), rotationKeys(c), formatKeys(c, all, shape), storeKeys(c), aivenKeys(c))
}

// without returns the condition for keys that need something.
func without(isMet bool, need string, keys ...string) idlekeys.Condition {
	return idlekeys.When(!isMet, "without "+need, keys...)
}

func partitioningKeys(c *config.Settings) []idlekeys.Condition {
	when := idlekeys.When
	partitioner, extractor := config.Class(c.Partitioner, "Partitioner"), config.Class(c.Extractor, "TimestampExtractor")
	hasTimeFolders := partitioner == "timebased" || partitioner == "daily" || partitioner == "hourly" || paths.HasTimeInNames(c)
	isWallclock := extractor == "wallclock" // the default, perhaps with its package

	const timeFolders = "partitioner.class=TimeBasedPartitioner, DailyPartitioner or HourlyPartitioner"
	const withEventTime = "with file.name.timestamp.source=event"
	return []idlekeys.Condition{
		without(partitioner == "field", "partitioner.class=FieldPartitioner", "partition.field.name"),
		without(partitioner == "timebased", "partitioner.class=TimeBasedPartitioner", "partition.duration.ms", "path.format"),
		without(hasTimeFolders || c.RotateSchedule > 0, timeFolders+", or rotate.schedule.interval.ms", "timezone"),
		without(isWallclock || hasTimeFolders || c.RotateInterval > 0, timeFolders+", or rotate.interval.ms",
			"timestamp.extractor"),
		without(extractor == "recordfield", "timestamp.extractor=RecordField", "timestamp.field"),
		when(c.UsesEventTime() && !isWallclock, withEventTime, "timestamp.extractor", "timestamp.field"),
		when(c.IsAiven() && c.NameTimezone != "", "beside file.name.timestamp.timezone", "timezone"),
		without(hasTimeFolders && !c.IsAiven(), timeFolders, "locale"),
		when(c.IsAiven(), "where file.name.template makes the names", "file.delim", "filename.offset.zero.pad.width"),
	}
}

func rotationKeys(c *config.Settings) []idlekeys.Condition {
	when := idlekeys.When
	isSingle := c.RecordsPerFile() == 1
	isWallclock := config.Class(c.Extractor, "TimestampExtractor") == "wallclock" && !c.UsesEventTime()
	comesLater := func(span time.Duration) bool { return c.RotateSchedule > 0 && span >= c.RotateSchedule }

	const single = "on files of a single record"
	scheduled := fmt.Sprintf("while files end each %d ms: set a longer rotate.schedule.interval.ms, or -1",
		c.RotateSchedule.Milliseconds())
	return []idlekeys.Condition{
		when(isSingle, single, "rotate.bytes", "rotate.interval.ms", "rotate.idle.ms"),
		when(isSingle && c.RotateSchedule > 0, single, "rotate.schedule.interval.ms"),
		when(isWallclock && comesLater(c.RotateInterval), scheduled, "rotate.interval.ms"),
		when(comesLater(c.RotateIdle), scheduled, "rotate.idle.ms"),
	}
}

func formatKeys(c *config.Settings, all []*formats.Format, shape connectapi.RecordShape) []idlekeys.Condition {
	writes := func(among []*formats.Format, names ...formats.Name) bool {
		return slices.ContainsFunc(among, func(f *formats.Format) bool { return slices.Contains(names, f.Name) })
	}
	compresses := func(among []*formats.Format, compression string) bool {
		return slices.ContainsFunc(among, func(f *formats.Format) bool { return f.Compression == compression })
	}
	ofConfluent := all // Aiven's format has file.compression.type
	if c.IsAiven() {
		ofConfluent = all[1:]
	}
	mayHaveSchemas := !shape.Schemaless || len(all) > 1 || c.IsAiven() || c.NullValues == "write"
	dropping := shape.TombstonesDroppedBy.Setting

	return []idlekeys.Condition{
		idlekeys.When(c.NullValues == "write" && dropping != "",
			"while a transform drops null values: set "+dropping+"=tombstone", "behavior.on.null.values"),
		without(compresses(ofConfluent, c.Compression),
			"format.class=JsonFormat, CsvFormat or ByteArrayFormat; the others have parquet.codec and avro.codec",
			"s3.compression.type"),
		without(compresses(all, "gzip"), "s3.compression.type=gzip", "s3.compression.level"),
		without(writes(all, formats.JSON), "format.class=JsonFormat", "json.decimal.format"),
		without(writes(all, formats.CSV), "format.class=CsvFormat", "csv.escape.formulas"),
		without(writes(ofConfluent, formats.Parquet), "format.class=ParquetFormat", "parquet.codec"),
		without(writes(all, formats.Avro), "format.class=AvroFormat", "avro.codec"),
		without(writes(all, formats.Parquet, formats.Avro), "format.class=ParquetFormat or AvroFormat", "time.type"),
		idlekeys.When(!mayHaveSchemas, idlekeys.WithoutSchemas, "json.decimal.format", "time.type"),
		without(all[0].HasColumns(), "format.class=ParquetFormat, AvroFormat or CsvFormat",
			"infer.columns", "schema.compatibility"),
		without(c.StoresKeys || config.Class(c.KeysFormat, "Format") == "avro", "store.kafka.keys=true", "keys.format.class"),
		without(c.StoresHeaders || config.Class(c.HeadersFormat, "Format") == "avro", "store.kafka.headers=true",
			"headers.format.class"),
		without(writes(all, formats.Bytes), "format.class=ByteArrayFormat",
			"format.bytearray.extension", "format.bytearray.separator"),
	}
}

func storeKeys(c *config.Settings) []idlekeys.Condition {
	const aiven, confluent = "aws.sts.role.", "s3.credentials.provider.sts.role."
	when := idlekeys.When
	destination, _ := c.Destination() // there are no warnings if it is wrong
	_, endpoint := c.Endpoint()
	roleKey, role := c.Role()

	elsewhere := "on a local folder"
	if destination.Bucket != "" {
		elsewhere = "outside S3"
	}

	return append(buckets.IdleKeys(destination.Cloud), []idlekeys.Condition{
		when(destination.Cloud != objstore.S3, elsewhere,
			"s3.region", "store.url", "s3.path.style.access.enabled", "aws.access.key.id",
			"s3.ssea.name", "s3.sse.kms.key.id", "s3.sse.customer.key", "s3.acl.canned", "s3.object.tagging",
			"enable.conditional.writes", "s3.dualstack.enabled",
			"aws.s3.region", "aws.s3.endpoint", "s3.credentials.provider.access_key_id", roleKey),
		without(endpoint != "", "store.url", "s3.path.style.access.enabled"),
		when(c.Region != "", "beside "+settingname.Of("s3.region"), "aws.s3.region"),
		when(c.StoreURL != "", "beside "+settingname.Of("store.url"), "aws.s3.endpoint"),
		when(c.AccessKey != "", "beside "+settingname.Of("aws.access.key.id"), "s3.credentials.provider.access_key_id"),

		without(role != "", aiven+"arn or "+confluent+"arn",
			aiven+"external.id", aiven+"session.name", aiven+"session.duration", "aws.sts.config.endpoint",
			confluent+"external.id", confluent+"session.name"),
		when(c.RoleExternalID != "", "beside "+aiven+"external.id", confluent+"external.id"),
		when(c.RoleSession != "", "beside "+aiven+"session.name", confluent+"session.name"),
	}...)
}

func aivenKeys(c *config.Settings) []idlekeys.Condition {
	const encodingKey, timeInNames = "format.output.fields.value.encoding", "{{timestamp}} in file.name.template"
	isCSV, hasTime := c.IsAiven() && c.AivenType() == "csv", paths.HasTimeInNames(c)

	return []idlekeys.Condition{
		without(c.IsAiven(), "format.output.type", "aws.s3.prefix", "file.name.prefix", "file.name.timestamp.timezone",
			"file.name.timestamp.source", "file.compression.type", "format.output.fields"),
		without(c.IsAiven() && !isCSV, "format.output.type=json, jsonl, parquet or avro", "format.output.envelope"),
		without(isCSV, "format.output.type=csv", encodingKey),
		without(slices.Contains(c.OutputFields, config.ValueField), "value in format.output.fields", encodingKey),
		without(hasTime || c.RotateSchedule > 0, timeInNames+", or rotate.schedule.interval.ms", "file.name.timestamp.timezone"),
		without(hasTime || c.RotateInterval > 0, timeInNames+", or rotate.interval.ms", "file.name.timestamp.source"),
		idlekeys.When(c.MaxRecords != 0, "beside file.max.records", "flush.size"),
	}
}
