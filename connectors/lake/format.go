package lake

import (
	"errors"
	"io"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
)

// formatName is a value of format.class, without package and suffix, in lower case.
type formatName string

const (
	parquetFormat  formatName = "parquet"
	avroFormat     formatName = "avro"
	jsonFormat     formatName = "json"
	csvFormat      formatName = "csv"
	bytesFormat    formatName = "bytearray"
	aivenCSVFormat formatName = "aiven-csv" // it has the parts of a record, and not the columns of its value
)

// format says how one kind of file is written. It belongs to one task.
type format struct {
	name      formatName
	extension string

	compression      string // of the whole file: a key of compressionExtensions, or empty
	compressionLevel int

	// layouts is nil if the format has no columns. Then one file takes values of all schemas.
	layouts *encoding.Layouts

	// newEncoder begins a file. The layout is nil if the format has no columns.
	newEncoder func(out io.Writer, l *encoding.Layout) encoding.Encoder
}

var compressionExtensions = map[string]string{"gzip": ".gz", "zstd": ".zst", "snappy": ".snappy"}

// newFormats returns the format of the values, and then those of the side files: keys before headers.
func newFormats(c *Config) ([]*format, error) {
	values, err := newValueFormat(c)
	formats, errs := []*format{values}, []error{err}

	addSideFile := func(key, className, extension string) {
		f, err := newFormat(c, key, className)
		if err == nil {
			f.extension = extension + f.extension
		}
		formats, errs = append(formats, f), append(errs, err)
	}
	if c.StoresKeys {
		addSideFile("keys.format.class", c.KeysFormat, ".keys")
	}
	if c.StoresHeaders {
		addSideFile("headers.format.class", c.HeadersFormat, ".headers")
		if formatName(class(c.HeadersFormat, "Format")) == bytesFormat {
			errs = append(errs, connectapi.ConfigErrorf("headers.format.class",
				"headers are not bytes: use JsonFormat or AvroFormat"))
		}
	}

	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return formats, nil
}

func newValueFormat(c *Config) (*format, error) {
	if c.isAiven() {
		f := newAivenFormat(c)
		if c.NullValues == "write" && f.hasColumns() {
			return nil, connectapi.ConfigErrorf("behavior.on.null.values",
				"write needs format.output.type=csv, json or jsonl")
		}
		return f, nil
	}

	f, err := newFormat(c, "format.class", c.Format)
	if err == nil && c.NullValues == "write" && f.name == bytesFormat {
		return nil, connectapi.ConfigErrorf("behavior.on.null.values",
			"write is not possible with ByteArrayFormat: use ignore or fail")
	}
	return f, err
}

// newFormat returns the format of a class, which is the value of the key.
func newFormat(c *Config, key, className string) (*format, error) {
	var f *format
	switch formatName(class(className, "Format")) {
	case parquetFormat:
		return newParquetFormat(c, c.ParquetCodec), nil
	case avroFormat:
		return newAvroFormat(c), nil
	case csvFormat:
		f = &format{name: csvFormat, extension: ".csv", layouts: &encoding.Layouts{}, newEncoder: encoding.NewCSV}
	case jsonFormat:
		f = newLineFormat(jsonFormat, ".json", encoding.LineSyntax{AppendLine: newJSONLine(c).append, Between: "\n", End: "\n"})
	case bytesFormat:
		if err := checkNamePart("format.bytearray.extension", c.BytesExtension); err != nil {
			return nil, err
		}
		syntax := encoding.LineSyntax{AppendLine: appendBytes, Between: c.bytesSeparator(), End: c.bytesSeparator()}
		f = newLineFormat(bytesFormat, c.BytesExtension, syntax)
	default:
		return nil, connectapi.ConfigErrorf(key, "%s is not written by this connector: "+
			"use ParquetFormat, AvroFormat, JsonFormat, CsvFormat or ByteArrayFormat", className)
	}

	f.compression, f.compressionLevel = c.Compression, c.CompressionLevel
	f.extension += compressionExtensions[c.Compression]
	return f, nil
}

func newParquetFormat(c *Config, codec string) *format {
	return &format{
		name:      parquetFormat,
		extension: ".parquet",
		layouts:   encoding.ParquetLayouts(c.TimeType == "micros"),
		newEncoder: func(out io.Writer, l *encoding.Layout) encoding.Encoder {
			return encoding.NewParquet(out, l, codec, Version)
		},
	}
}

func newAvroFormat(c *Config) *format {
	return &format{
		name:       avroFormat,
		extension:  ".avro",
		layouts:    encoding.AvroLayouts(c.TimeType == "micros"),
		newEncoder: func(out io.Writer, l *encoding.Layout) encoding.Encoder { return encoding.NewAvro(out, l, c.AvroCodec) },
	}
}

func (f *format) hasColumns() bool {
	return f.layouts != nil
}

func (f *format) withoutExtension() *format {
	f.extension = ""
	return f
}

// bytesSeparator returns what follows each value of ByteArrayFormat.
func (c *Config) bytesSeparator() string {
	separator := c.BytesSeparator
	if raw, isSet := c.Raw["format.bytearray.separator"]; isSet {
		separator = raw // with its white space
	}

	if unescaped, err := strconv.Unquote(`"` + separator + `"`); err == nil {
		return unescaped
	}
	return separator
}
