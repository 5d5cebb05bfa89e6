package addresses

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

const (
	intoDuckDB = "DuckDB's own files can't be written. Copy into a folder such as ./export, whose Parquet files DuckDB reads: " +
		"CREATE TABLE orders AS FROM 'export/orders.parquet'"
	intoWorkbook = "workbooks can't be written. Copy into a .csv file, and add --escape-formulas"
)

// nearestWays has advice by the extension of a format that can't be written.
var nearestWays = map[string]string{
	"duckdb": intoDuckDB,
	"ddb":    intoDuckDB,
	"xlsx":   intoWorkbook,
	"xls":    intoWorkbook,
	"ods":    intoWorkbook,
	"sql":    "SQL scripts can't be written. Copy straight into the other database, or use pg_dump or mysqldump",
}

var (
	formatsByExtension = map[string]string{
		copies.Parquet: copies.Parquet, "pq": copies.Parquet,
		"csv": copies.CSV, "tsv": copies.TSV,
		"jsonl": copies.JSONLines, "ndjson": copies.JSONLines, "json": copies.JSONLines,
	}

	// extensions has the groups format and compression. A name such as 2024.01.31 has neither.
	extensions = regexp.MustCompile(`(?:\.([a-z]{2,7}))??(?:\.(gz|zst|zip|bz2|xz|lz4|snappy))?$`)
)

// Export is a target that gets plain files.
type Export struct {
	copies.Export
	URL    string // of the lake sink for the folder; empty for standard output
	Folder string // if that is local
}

// ExportOf returns what a URL from [Target] and the value of --format mean, or nil if that target gets no plain files.
func ExportOf(text, formatFlag string) (*Export, error) {
	u, err := pipelinefile.ParseURL(text)
	if err != nil || text != Stdout && u.Scheme != "file" && u.System().Kind != installation.Bucket {
		return nil, nil // the plan reports a malformed URL
	}

	e := &Export{}
	if formatFlag != "" {
		format, compression, _ := strings.Cut(strings.ToLower(formatFlag), ".")
		if err := e.setFormat(format, compression); err != nil {
			return nil, fmt.Errorf("--format %s: %w", formatFlag, err)
		}
	}
	if text == Stdout {
		e.Format, e.File = cmp.Or(e.Format, copies.CSV), "stdout"
		return e, nil
	}

	_, name := path.Split(u.Path)
	found := extensions.FindStringSubmatch(strings.ToLower(strings.TrimLeft(name, ".")))
	if found[0] != "" && (u.Scheme != "file" || !isFolder(u.Path)) {
		if err := e.setFile(name, found[1], found[2]); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		text, u.Path = withoutLastName(text), path.Dir(u.Path)
	}

	e.Format, e.URL = cmp.Or(e.Format, copies.Parquet), parquet+"+"+text
	if u.Scheme == "file" {
		if u.Host != "" || u.RawQuery != "" {
			return nil, errors.New("a local target is a path without parameters, such as ./export. Choose the format with --format")
		}
		e.Folder, e.URL = path.Clean(u.Path), LocalURL(parquet, path.Clean(u.Path))
	}
	return e, nil
}

// setFile makes the target a single file. --format counts if the extension shows none.
func (e *Export) setFile(name, extension, compression string) error {
	given := e.Export
	if isUnknown := formatsByExtension[extension]+nearestWays[extension] == ""; isUnknown && given.Format != "" {
		extension = given.Format
	}
	if err := e.setFormat(extension, compression); err != nil {
		return err
	}

	if cmp.Or(given.Format, e.Format) != e.Format || cmp.Or(given.Compression, e.Compression) != e.Compression {
		return errors.New("the name and --format differ. Leave out --format, or choose another name")
	}
	e.File = name
	return nil
}

func (e *Export) setFormat(extension, compression string) error {
	switch e.Format, e.Compression = formatsByExtension[extension], compression; {
	case e.Format == "":
		return errors.New(cmp.Or(nearestWays[extension], "files can be parquet, csv, tsv or jsonl, and a local .db is SQLite. "+
			"If you mean a folder, end its name with a slash"))
	case compression != "" && e.Format == copies.Parquet:
		return fmt.Errorf("Parquet files are compressed within. Leave out .%s", compression)
	case compression != "" && compression != copies.Gzip && compression != copies.Zstd:
		return errors.New("the compression must be .gz or .zst")
	}
	return nil
}
