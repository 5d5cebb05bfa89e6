package formats

import (
	"errors"
	"io"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
)

// Name is a value of format.class, without package and suffix, in lower case.
type Name string

// The formats.
const (
	Parquet        Name = "parquet"
	Avro           Name = "avro"
	JSON           Name = "json"
	CSV            Name = "csv"
	Bytes          Name = "bytearray"
	aivenCSVFormat Name = "aiven-csv" // it has the parts of a record, and not the columns of its value
)

// Format says how one kind of file is written. It belongs to one task.
type Format struct {
	Name      Name
	Extension string

	Compression      string // of the whole file: a key of CompressionExtensions, or empty
	CompressionLevel int

	// Layouts is nil if the format has no columns. Then one file takes values of all schemas.
	Layouts *encoding.Layouts

	// newEncoder begins a file. The layout is nil if the format has no columns.
	NewEncoder func(out io.Writer, l *encoding.Layout) encoding.Encoder
}

// New returns the format of the values, and then those of the side files: keys before headers.
func New(c *config.Settings) ([]*Format, error) {
	values, err := newValueFormat(c)
	formats, errs := []*Format{values}, []error{err}

	addSideFile := func(key, className, extension string) {
		f, err := newFormat(c, key, className)
		if err == nil {
			f.Extension = extension + f.Extension
		}
		formats, errs = append(formats, f), append(errs, err)
	}
	if c.StoresKeys {
		addSideFile("keys.format.class", c.KeysFormat, ".keys")
	}
	if c.StoresHeaders {
		addSideFile("headers.format.class", c.HeadersFormat, ".headers")
		if Name(config.Class(c.HeadersFormat, "Format")) == Bytes {
			errs = append(errs, connectapi.ConfigErrorf("headers.format.class",
				"headers are not bytes: use JsonFormat or AvroFormat"))
		}
	}

	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return formats, nil
}

func newValueFormat(c *config.Settings) (*Format, error) {
	if c.IsAiven() {
		f := newAivenFormat(c)
		if c.NullValues == "write" && f.HasColumns() {
			return nil, connectapi.ConfigErrorf("behavior.on.null.values",
				"write needs format.output.type=csv, json or jsonl")
		}
		return f, nil
	}

	f, err := newFormat(c, "format.class", c.Format)
	if err == nil && c.NullValues == "write" && f.Name == Bytes {
		return nil, connectapi.ConfigErrorf("behavior.on.null.values",
			"write is not possible with ByteArrayFormat: use ignore or fail")
	}
	return f, err
}

// newFormat returns the format of a class, which is the value of the key.
func newFormat(c *config.Settings, key, className string) (*Format, error) {
	var f *Format
	switch Name(config.Class(className, "Format")) {
	case Parquet:
		return newParquetFormat(c, c.ParquetCodec), nil
	case Avro:
		return newAvroFormat(c), nil
	case CSV:
		f = &Format{Name: CSV, Extension: ".csv", Layouts: &encoding.Layouts{}, NewEncoder: encoding.NewCSV}
		if c.EscapesFormulas {
			f.NewEncoder = encoding.NewCSVWithoutFormulas
		}
	case JSON:
		f = newLineFormat(JSON, ".json", encoding.LineSyntax{AppendLine: newJSONLine(c).append, Between: "\n", End: "\n"})
	case Bytes:
		if err := config.CheckNamePart("format.bytearray.extension", c.BytesExtension); err != nil {
			return nil, err
		}
		syntax := encoding.LineSyntax{AppendLine: appendBytes, Between: c.Separator(), End: c.Separator()}
		f = newLineFormat(Bytes, c.BytesExtension, syntax)
	default:
		return nil, connectapi.ConfigErrorf(key, "%s is not written by this connector: "+
			"use ParquetFormat, AvroFormat, JsonFormat, CsvFormat or ByteArrayFormat", className)
	}

	f.Compression, f.CompressionLevel = c.Compression, c.CompressionLevel
	f.Extension += config.CompressionExtensions[c.Compression]
	return f, nil
}

func newParquetFormat(c *config.Settings, codec string) *Format {
	return &Format{
		Name:      Parquet,
		Extension: ".parquet",
		Layouts:   encoding.ParquetLayouts(c.TimeType == "micros"),
		NewEncoder: func(out io.Writer, l *encoding.Layout) encoding.Encoder {
			return encoding.NewParquet(out, l, codec, config.Version)
		},
	}
}

func newAvroFormat(c *config.Settings) *Format {
	return &Format{
		Name:       Avro,
		Extension:  ".avro",
		Layouts:    encoding.AvroLayouts(c.TimeType == "micros"),
		NewEncoder: func(out io.Writer, l *encoding.Layout) encoding.Encoder { return encoding.NewAvro(out, l, c.AvroCodec) },
	}
}

// HasColumns reports whether a file only takes values of one layout.
func (f *Format) HasColumns() bool {
	return f.Layouts != nil
}

func (f *Format) withoutExtension() *Format {
	f.Extension = ""
	return f
}
