package filereader

import (
	"cmp"
	"errors"
	"path"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/internal/settingname"
)

// The values of [Config.Format].
const (
	CSV       = "csv"
	JSONLines = "jsonl"
	Lines     = "lines"
	Avro      = "avro"
	Parquet   = "parquet"
)

// Config has the settings for reading files. An empty field stands for the default, except for InfersTypes.
type Config struct {
	Format         string `connect:"input.format,default=auto,one_of=auto|csv|jsonl|lines|avro|parquet,importance=high,group=Format,affects=values" doc:"Format of the files; auto: as their extensions say."`
	Charset        string `connect:"file.charset,old_name=csv.file.charset,default=,group=Format,affects=values" doc:"Encoding of text without a byte order mark. Empty: UTF-8."`
	MaxRecordBytes int    `connect:"record.max.bytes,default=8388608,min=1024,max=1073741824,importance=low,group=Format" doc:"Size above which a row counts as broken."`
	MaxExpansion   int    `connect:"file.max.expansion,default=200,min=1,max=1000000,importance=low,group=Format" doc:"How many times its size a compressed file may expand to, beyond the first 64 MiB."`

	Separator   string `connect:"csv.separator.char,default=,group=CSV,affects=values" doc:"Separator of cells, as a character or its decimal code. Empty: a comma, semicolon, tab or bar, as the file shows."`
	Quote       string `connect:"csv.quote.char,default=34,importance=low,group=CSV,affects=values" doc:"Character around cells, or its code; 0: none."`
	Escape      string `connect:"csv.escape.char,default=0,importance=low,group=CSV,affects=values" doc:"Character before a quote within quotes, or its code; 0: none. A doubled quote always counts."`
	SkipLines   int    `connect:"csv.skip.lines,default=0,min=0,max=1000,group=CSV,affects=rows" doc:"Lines above the header; 0: a title is recognized."`
	HasHeader   string `connect:"csv.first.row.as.header,default=auto,one_of=auto|true|false,group=CSV,affects=values" doc:"Whether the first row names the columns; auto: it does, and one that looks like data is an error."`
	Nulls       string `connect:"csv.null.field.indicator,default=auto,one_of=auto|BOTH|EMPTY_SEPARATORS|EMPTY_QUOTES|NEITHER,importance=low,group=CSV,affects=values" doc:"Which empty cells of text are null: those without quotes, those with quotes, both or neither. auto: those without quotes, and also the others if the first row has quotes around all cells."`
	InfersTypes bool   `connect:"csv.infer.types,default=true,group=CSV,affects=values" doc:"Whether columns of numbers, booleans, dates and times get those types. Otherwise all are text."`
	DecimalMark string `connect:"csv.decimal.separator,default=auto,one_of=auto|point|comma,group=CSV,affects=values" doc:"What stands before the fraction of a number; auto: as the file shows."`
	DateOrder   string `connect:"csv.date.order,default=auto,one_of=auto|day-first|month-first,group=CSV,affects=values" doc:"How to read 01/02/2024; auto: as other dates of the file show."`
}

// Check returns a [connectapi.ConfigError] for each wrong value.
func (c *Config) Check() error {
	_, err := c.dialect()
	if _, charsetErr := textfile.Lookup(c.Charset); charsetErr != nil {
		return errors.Join(err, connectapi.ConfigError("file.charset", charsetErr))
	}
	return err
}

// copyFlags has the flags of penstock copy by the settings that they stand for.
var copyFlags = map[string]string{
	"file.charset":        "--encoding",
	"csv.separator.char":  "--delimiter",
	"csv.skip.lines":      "--skip",
	"csv.null.text":       "--null",
	"csv.keep.empty.rows": "--keep-empty-rows",
	"csv.keep.footer":     "--keep-footer",
}

// nameOf returns the name of a setting for a message. A plugin can't tell a copy from a pipeline in all its steps, so the name for
// both also has the flag of the copy.
func nameOf(setting string) string {
	name := settingname.Of(setting)
	if name == setting || copyFlags[setting] == "" {
		return name
	}
	return name + " (" + copyFlags[setting] + " in a copy)"
}

// dialect returns what the settings say about CSV. Its separator is 0 if the file has to show it.
func (c *Config) dialect() (d dialect, err error) {
	parse := func(key, text string) byte {
		if code, codeErr := strconv.ParseUint(cmp.Or(text, "0"), 10, 7); codeErr == nil {
			return byte(code)
		}
		if text == `\t` {
			return '\t'
		}
		if len(text) > 1 {
			err = errors.Join(err, connectapi.ConfigErrorf(key, "%q is neither one ASCII character nor its decimal code", text))
		}
		return text[0]
	}

	d.separator = parse("csv.separator.char", c.Separator)
	d.quote = parse("csv.quote.char", cmp.Or(c.Quote, `"`))
	d.escape = parse("csv.escape.char", c.Escape)
	return d, err
}

func (c *Config) maxRecordBytes() int { return cmp.Or(c.MaxRecordBytes, 8<<20) }

var (
	compressionExtensions = map[string]bool{".gz": true, ".gzip": true, ".zst": true, ".bz2": true, ".snappy": true, ".zip": true}

	formatsByExtension = map[string]string{
		".csv": CSV, ".tsv": CSV, ".psv": CSV, ".txt": CSV,
		".jsonl": JSONLines, ".ndjson": JSONLines, ".json": JSONLines,
		".avro":    Avro,
		".parquet": Parquet,
	}
)

// IsCompressed reports whether a name ends with the extension of a compression.
func IsCompressed(name string) bool { return compressionExtensions[strings.ToLower(path.Ext(name))] }

// FormatOf returns the format in which a file is read, or "" if its name shows none. stem is the name without the extensions
// of a format and a compression.
func (c *Config) FormatOf(name string) (format, stem string) {
	for stem = name; ; stem = strings.TrimSuffix(stem, path.Ext(stem)) {
		extension := strings.ToLower(path.Ext(stem))
		if formatsByExtension[extension] == "" && !compressionExtensions[extension] {
			break
		}
		format = cmp.Or(format, formatsByExtension[extension])
	}

	if c.Format != "" && c.Format != "auto" {
		format = c.Format
	}
	return format, stem
}
