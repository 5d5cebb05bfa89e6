package lake

import (
	"errors"
	"io"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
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
	layouts *layouts

	// newEncoder begins a file. The layout is nil if the format has no columns.
	newEncoder func(out io.Writer, l *layout) encoder
}

// encoder writes the rows of one file. It writes nothing before drain, spill or close is called.
type encoder interface {
	// stage adds a value of a record as a row. An error is the record's fault, and leaves nothing behind (I5).
	stage(v connectapi.Value, r *connectapi.Record) error

	// unstage takes back the row that was staged last.
	unstage()

	// drain copies or writes the staged rows, so that nothing refers to the memory of their batch (I6).
	drain() error

	// spill writes the rows that are in memory.
	spill() error

	// memory returns about how many bytes the encoder takes in any case, and how many more spill would free.
	memory() (fixed, buffered int64)

	// close writes the rest of the file.
	close(c contents) error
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
		f = newCSVFormat()
	case jsonFormat:
		f = newLineFormat(jsonFormat, ".json", lineSyntax{appendLine: newJSONLine(c).append, between: "\n", end: "\n"})
	case bytesFormat:
		if err := checkNamePart("format.bytearray.extension", c.BytesExtension); err != nil {
			return nil, err
		}
		syntax := lineSyntax{appendLine: appendBytes, between: c.bytesSeparator(), end: c.bytesSeparator()}
		f = newLineFormat(bytesFormat, c.BytesExtension, syntax)
	default:
		return nil, connectapi.ConfigErrorf(key, "%s is not written by this connector: "+
			"use ParquetFormat, AvroFormat, JsonFormat, CsvFormat or ByteArrayFormat", className)
	}

	f.compression, f.compressionLevel = c.Compression, c.CompressionLevel
	f.extension += compressionExtensions[c.Compression]
	return f, nil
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
