package addresses

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
)

// Stdout is the URL that stands for the target "-".
const Stdout = "stdout://"

// FileNamespace is that of the tables which come from a path. With it, people.csv becomes the table people in PostgreSQL too.
const FileNamespace = "public"

var (
	// These are the schemes of two systems, and also the names of their file formats.
	sqlite, parquet = installation.SQLite.Scheme(), installation.Parquet.Scheme()

	sqliteExtensions = []string{".db", ".db3", ".sqlite", ".sqlite3"}

	// readableName matches the names from which the source for files knows their format.
	readableName = regexp.MustCompile(`(?i)\.((csv|tsv|psv|txt|jsonl?|ndjson|avro|parquet)(\.(gz|gzip|zst|bz2|snappy))?|xls[xm]|zip)$`)

	errNoScheme = errors.New("it is neither a path nor a URL such as postgres://user@host:5432/database. " +
		"Begin a path with ./ if it has a colon or an @")
	errFromDuckDB = errors.New("DuckDB's own files can't be read. In DuckDB, run EXPORT DATABASE 'export' (FORMAT parquet), " +
		"and use the folder ./export as the source")
)

// PathOf returns the absolute path that a text names, with a slash at its end if the text has one. It returns "" for a URL, unless
// that has a relative path, as in file://out.csv.
func PathOf(text string) (string, error) {
	scheme, rest, isURL := strings.Cut(text, "://")
	switch {
	case isURL && (scheme == "file" || scheme == sqlite) && !strings.HasPrefix(rest, "/") && !strings.ContainsAny(rest, "?$@"):
		text = rest
	case isURL, text == "":
		return "", nil
	case strings.ContainsAny(text, ":@") && !strings.ContainsAny(text[:1], "./~") && !exists(text):
		return "", errNoScheme
	}

	if home, err := os.UserHomeDir(); err == nil && strings.HasPrefix(text, "~/") {
		text = home + text[1:]
	}
	absolute, err := filepath.Abs(text)
	if strings.HasSuffix(text, "/") {
		absolute += "/"
	}
	return absolute, err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func extensionOf(path string) string { return strings.ToLower(filepath.Ext(path)) }

// LocalURL returns the URL of an absolute path.
func LocalURL(scheme, path string) string {
	return scheme + "://" + strings.NewReplacer("%", "%25", "?", "%3F").Replace(path)
}

// Source returns the URL of a source.
func Source(text string) (string, error) {
	if strings.HasPrefix(text, "duckdb:") {
		return "", errFromDuckDB
	}
	text = withSourceParameters(fromOtherForms(text))
	if relative, isSQLite := strings.CutPrefix(text, sqlite+":///"); isSQLite && !exists("/"+relative) && exists(relative) {
		text = "./" + relative // as in SQLAlchemy
	}

	path, err := PathOf(text)
	if path != "" {
		return sourceAt(path, "")
	}
	if u, err := pipelinefile.ParseURL(text); err == nil && u.Scheme == "file" && exists(u.Path) && !isFolder(u.Path) {
		return sourceAt(u.Path, u.RawQuery)
	}
	return text, err
}

// sourceAt returns the URL for a local file, a folder or a pattern. Parameters may follow the path.
func sourceAt(path, query string) (string, error) {
	if before, after, _ := strings.Cut(path, "?"); strings.Contains(after, "=") && !exists(path) {
		path, query = before, after
	}
	path = filepath.Clean(path)
	in := func(folder string) string {
		return pipelinefile.WithParameter(strings.TrimSuffix(LocalURL("file", folder)+"?"+query, "?"), "namespace", FileNamespace)
	}
	entry := pipelinefile.WithParameter(in(filepath.Dir(path)), "entry", filepath.Base(path))

	info, err := os.Stat(path)
	switch {
	case err != nil:
		if matches, _ := filepath.Glob(path); len(matches) > 0 && isFolder(filepath.Dir(path)) {
			return entry, nil
		}
		return "", fmt.Errorf("%s: %w", path, errors.Unwrap(err))
	case info.IsDir() && readableName.MatchString(path): // one table in parts, as Spark writes it
		return entry, nil
	case info.IsDir():
		return in(path), nil
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("%s is no regular file. To read a pipe, give penstock copy the source -", path)
	}

	switch format, err := formatOfContent(path); {
	case err != nil:
		return "", err
	case format == sqlite:
		return LocalURL(sqlite, path), nil
	default:
		return pipelinefile.WithParameter(entry, "format", format), nil
	}
}

// formatOfContent returns the format that the start of a file shows, or "" if its name decides.
func formatOfContent(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()

	const headBytes = 512
	var content io.Reader = io.NewSectionReader(file, 0, headBytes)
	if unpacked, err := gzip.NewReader(file); err == nil {
		content = io.LimitReader(unpacked, headBytes)
	}
	start, _ := io.ReadAll(content) // the source reports a damaged file

	head, extension := string(start), extensionOf(path)
	switch {
	case strings.HasPrefix(head, "SQLite format 3\x00"):
		return sqlite, nil
	case strings.HasPrefix(head, "PAR1\x15"):
		return parquet, nil
	case strings.HasPrefix(head, "Obj\x01"):
		return "avro", nil
	case jsonStart.MatchString(head):
		return "jsonl", nil
	case readableName.MatchString(path):
		return "", nil
	case strings.Index(head, "DUCK") == 8, extension == ".duckdb":
		return "", errFromDuckDB
	case strings.HasPrefix(head, "PGDMP"), strings.HasSuffix(strings.TrimSuffix(path, ".gz"), ".sql"):
		return "", fmt.Errorf("%s is a dump. Restore it with the database's own client, and use that database as the source", path)
	case slices.Contains(sqliteExtensions, extension):
		return sqlite, nil
	case strings.HasPrefix(head, "<"), strings.Contains(head, "\x00\x00"):
		return "", fmt.Errorf("%s has a format that can't be read. Save it as .csv, .xlsx, .jsonl, .avro or .parquet", path)
	}
	return "csv", nil
}

var jsonStart = regexp.MustCompile(`^\x{FEFF}?\s*(\[\s*)?\{\s*"`)

// IsOfFiles reports whether the URL of a source names files.
func IsOfFiles(text string) bool {
	u, err := pipelinefile.ParseURL(text)
	return err == nil && (u.System().Kind == installation.Folder || u.System().Kind == installation.Bucket)
}

// GlobTable is the name of the table that all files of a pattern make together.
const GlobTable = "files"

// CanBeOneTable reports whether the tables of a source may be meant as the parts of one. They are then the files of a
// pattern, or local folders such as year=2024.
func CanBeOneTable(text string) bool {
	u, err := pipelinefile.ParseURL(text)
	if err != nil || u.Query["table"] != "" {
		return false
	}
	if entry := u.Query["entry"]; entry != "" {
		return strings.ContainsAny(entry, "*?")
	}
	return u.Scheme == "file" && hasOnlyPartitions(u.Path)
}

func hasOnlyPartitions(folder string) bool {
	entries, _ := os.ReadDir(folder) // the source reports an error
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return skippedName.MatchString(e.Name()) })
	isOther := func(e os.DirEntry) bool { return !e.IsDir() || !strings.Contains(e.Name(), "=") }
	return len(entries) > 0 && !slices.ContainsFunc(entries, isOther)
}

// CheckSourceOfCopy returns the way to read a source that a copy has no plugin for.
func CheckSourceOfCopy(text string) error {
	scheme, _, _ := strings.Cut(text, "://")
	switch system := installation.FamilyOf(scheme); {
	case system.Name == "http", system.Name == "https":
		return errors.New("read a file on the web from standard input, as in: curl -fsSL URL | penstock copy - TARGET")
	case system.Kind == installation.Lake:
		return errors.New("a lake can only be a target. Export its table with a reader such as DuckDB or Spark")
	}
	return nil
}

// SourceOfCopy adjusts the URL of some files for a copy. In a bucket or on an SFTP server, it may name a single file.
func SourceOfCopy(text string) string {
	u, err := pipelinefile.ParseURL(text)
	if err != nil || !IsOfFiles(text) {
		return text
	}
	if u.Query["entry"] == "" && readableName.MatchString(u.Path) {
		text = pipelinefile.WithParameter(withoutLastName(text), "entry", filepath.Base(u.Path))
	}
	return pipelinefile.WithParameter(text, "namespace", FileNamespace)
}

// withoutLastName returns the URL of the folder that has a file.
func withoutLastName(text string) string {
	location, query, _ := strings.Cut(text, "?")
	return strings.TrimSuffix(location[:strings.LastIndexByte(location, '/')+1]+"?"+query, "?")
}

// Target returns the URL of a target. That of plain files is for [ExportOf].
func Target(text string) (string, error) {
	switch text = fromOtherForms(text); {
	case text == "-", text == "/dev/stdout":
		return Stdout, nil
	case strings.HasPrefix(text, "duckdb:"):
		return "", errors.New(intoDuckDB)
	}

	path, err := PathOf(text)
	switch {
	case path == "":
		return text, err
	case strings.HasPrefix(text, sqlite+"://"), slices.Contains(sqliteExtensions, extensionOf(path)) && !isFolder(path):
		if _, err := formatOfContent(path); errors.Is(err, errFromDuckDB) {
			return "", errors.New(intoDuckDB)
		}
		return LocalURL(sqlite, path), nil
	}
	return LocalURL("file", path), nil
}
