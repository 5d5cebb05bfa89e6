package config

import (
	"cmp"
	"errors"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// The values of format.output.fields. With them, Aiven's S3 sink writes more of a record than its value.
const (
	KeyField       = "key"
	ValueField     = "value"
	OffsetField    = "offset"
	TimestampField = "timestamp"
	HeadersField   = "headers"
)

var envelopeFields = []string{KeyField, ValueField, OffsetField, TimestampField, HeadersField}

// IsAiven reports whether the files have the formats and names of Aiven's S3 sink.
func (c *Settings) IsAiven() bool {
	return c.AivenBucket != "" || c.NameTemplate != "" || c.OutputType != ""
}

// AivenType returns format.output.type, with Aiven's default.
func (c *Settings) AivenType() string {
	return cmp.Or(c.OutputType, "csv")
}

// UsesEventTime reports whether file.name.timestamp.source takes the place of timestamp.extractor.
func (c *Settings) UsesEventTime() bool { return c.IsAiven() && c.NameClock == "event" }

// CheckAivenKeys returns what is wrong with the keys of Aiven's S3 sink, except for the template.
func (c *Settings) CheckAivenKeys() error {
	if !c.IsAiven() {
		return nil
	}

	var errs []error
	refuseIf := func(isChanged bool, key string) {
		if isChanged {
			errs = append(errs, connectapi.ConfigErrorf(key, "can't be used with the settings of Aiven's S3 sink: "+
				"use format.output.type and file.name.template, or s3.bucket.name without them"))
		}
	}
	refuseIf(c.Format != "ParquetFormat", "format.class")
	refuseIf(Class(c.Partitioner, "Partitioner") != "default", "partitioner.class")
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

	if !c.HasEnvelope && c.AivenType() != "csv" && !slices.Equal(c.OutputFields, []string{ValueField}) {
		errs = append(errs, connectapi.ConfigErrorf("format.output.envelope", "false needs format.output.fields=value"))
	}
	if c.FileCompression == "snappy" && c.OutputType != "parquet" {
		errs = append(errs, connectapi.ConfigErrorf("file.compression.type",
			"snappy is only for Parquet: use gzip, zstd or none"))
	}
	return errors.Join(errs...)
}

// Template returns the template of the paths of files.
func (c *Settings) Template() string {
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
	return prefix + name + CompressionExtensions[c.FileCompression]
}
