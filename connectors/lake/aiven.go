package lake

import (
	"cmp"
	"errors"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
)

// AivenConfig has the keys of Aiven's S3 sink. That connector has other formats and file names than Confluent's. They are
// used if aws.s3.bucket.name, format.output.type or file.name.template is set.
type AivenConfig struct {
	AivenBucket    string              `connect:"aws.s3.bucket.name,importance=low,group=Aiven" doc:"Bucket, instead of a location. The files get the formats and names of Aiven's S3 sink."`
	AivenRegion    string              `connect:"aws.s3.region,importance=low,group=Aiven" doc:"Another name of s3.region."`
	AivenEndpoint  string              `connect:"aws.s3.endpoint,importance=low,group=Aiven" doc:"Another name of store.url."`
	AivenAccessKey string              `connect:"s3.credentials.provider.access_key_id,importance=low,group=Aiven" doc:"Access key. It is used if aws.access.key.id is not set."`
	AivenSecretKey connectapi.Password `connect:"s3.credentials.provider.secret_access_key,importance=low,group=Aiven" doc:"Secret key of s3.credentials.provider.access_key_id."`

	NameTemplate string `connect:"file.name.template,importance=low,group=Aiven" doc:"Path of a file, with {{topic}}, {{partition}}, {{start_offset}} and {{timestamp:unit=yyyy}} (or MM, dd, HH). Partition and offset take :padding=true. Empty: {{topic}}-{{partition}}-{{start_offset}}."`
	NamePrefix   string `connect:"file.name.prefix,importance=low,group=Aiven" doc:"What stands before file.name.template."`
	OldPrefix    string `connect:"aws.s3.prefix,importance=low,group=Aiven" doc:"Like file.name.prefix, but offsets are padded unless there is a template."`
	NameTimezone string `connect:"file.name.timestamp.timezone,importance=low,group=Aiven" doc:"Another name of timezone."`
	NameClock    string `connect:"file.name.timestamp.source,default=wallclock,one_of=wallclock|event,importance=low,group=Aiven" doc:"Whether {{timestamp}} is the time of the clock or of the record."`
	MaxRecords   int    `connect:"file.max.records,default=0,min=0,importance=low,group=Aiven" doc:"If not 0, it takes the place of flush.size."`

	OutputType      string   `connect:"format.output.type,one_of=csv|json|jsonl|parquet|avro,importance=low,group=Aiven" doc:"Format, as Aiven's S3 sink writes it. Empty: csv with aws.s3.bucket.name or file.name.template, and else format.class."`
	OutputFields    []string `connect:"format.output.fields,default=value,importance=low,group=Aiven" doc:"What is written of a record: some of key, value, offset, timestamp and headers."`
	ValueEncoding   string   `connect:"format.output.fields.value.encoding,default=base64,one_of=base64|none,importance=low,group=Aiven" doc:"How format.output.type=csv writes values."`
	HasEnvelope     bool     `connect:"format.output.envelope,default=true,importance=low,group=Aiven" doc:"false: write the value itself, and not an object with format.output.fields."`
	FileCompression string   `connect:"file.compression.type,default=gzip,one_of=none|gzip|zstd|snappy,importance=low,group=Aiven" doc:"Compression with format.output.type; snappy only for Parquet."`
}

// isAiven reports whether the files have the formats and names of Aiven's S3 sink.
func (c *Config) isAiven() bool {
	return c.AivenBucket != "" || c.NameTemplate != "" || c.OutputType != ""
}

// outputType returns format.output.type, with Aiven's default.
func (c *Config) outputType() string {
	return cmp.Or(c.OutputType, "csv")
}

// maxRecords returns the number of records of a topic partition after which its files end.
func (c *Config) maxRecords() int {
	return cmp.Or(c.MaxRecords, c.FlushSize)
}

// checkAivenKeys returns what is wrong with the keys of Aiven's S3 sink, except for the template.
func (c *Config) checkAivenKeys() error {
	if !c.isAiven() {
		return nil
	}

	var errs []error
	refuseIf := func(isChanged bool, key string) {
		if isChanged {
			errs = append(errs, connectapi.ConfigErrorf(key, "can't be used with the keys of Aiven's S3 sink: "+
				"use format.output.type and file.name.template, or s3.bucket.name without them"))
		}
	}
	refuseIf(c.Format != "ParquetFormat", "format.class")
	refuseIf(class(c.Partitioner, "Partitioner") != "default", "partitioner.class")
	refuseIf(c.FolderDelimiter != "/", "directory.delim")

	if len(c.OutputFields) == 0 {
		errs = append(errs, connectapi.ConfigErrorf("format.output.fields", "names no field"))
	}
	for i, field := range c.OutputFields {
		if !slices.Contains(envelopeFields, field) || slices.Contains(c.OutputFields[:i], field) {
			errs = append(errs, connectapi.ConfigErrorf("format.output.fields",
				"%q is there twice, or is none of key, value, offset, timestamp and headers", field))
		}
	}

	if !c.HasEnvelope && c.outputType() != "csv" && !slices.Equal(c.OutputFields, []string{valueField}) {
		errs = append(errs, connectapi.ConfigErrorf("format.output.envelope", "false needs format.output.fields=value"))
	}
	if c.FileCompression == "snappy" && c.OutputType != "parquet" {
		errs = append(errs, connectapi.ConfigErrorf("file.compression.type",
			"snappy is only for Parquet: use gzip, zstd or none"))
	}
	return errors.Join(errs...)
}

// newAivenFormat returns the format of format.output.type. It has no extension, because the template makes the whole name.
func newAivenFormat(c *Config) *format {
	var f *format
	switch c.outputType() {
	case "parquet":
		return newParquetFormat(c, c.FileCompression).withoutExtension()
	case "avro":
		f = newAvroFormat(c)
	case "csv":
		line := aivenCSVLine{fields: c.OutputFields, encodesValue: c.ValueEncoding == "base64"}
		f = newLineFormat(aivenCSVFormat, "", encoding.LineSyntax{AppendLine: line.append, Between: "\n", End: "\n"})
	default:
		f = newLineFormat(jsonFormat, "", aivenJSONSyntax(c))
	}

	f.compression, f.compressionLevel = c.FileCompression, c.CompressionLevel
	return f.withoutExtension()
}

func aivenJSONSyntax(c *Config) encoding.LineSyntax {
	syntax := encoding.LineSyntax{AppendLine: newJSONLine(c).append, Between: "\n", End: "\n"}
	if c.HasEnvelope {
		syntax.AppendLine = aivenJSONLine{json: newJSONLine(c), fields: c.OutputFields}.append
	}
	if c.OutputType == "json" { // the file is one array
		syntax.Start, syntax.Between, syntax.End = "[\n", ",\n", "\n]"
	}
	return syntax
}

// template returns the template of the paths of files.
func (c *Config) template() string {
	prefix := c.OldPrefix + c.NamePrefix
	if c.NameTemplate != "" {
		return prefix + c.NameTemplate
	}

	name := "{{topic}}-{{partition}}-{{start_offset}}"
	if c.OldPrefix != "" {
		name = "{{topic}}-{{partition}}-{{start_offset:padding=true}}"
	}
	if c.OutputType == "avro" {
		name += ".avro"
	}
	return prefix + name + compressionExtensions[c.FileCompression]
}
