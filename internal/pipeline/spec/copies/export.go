package copies

import (
	"path/filepath"
	"strings"
)

// ExportKey is the setting of the lake sink that has an [Export] as JSON. Only penstock copy sets it.
const ExportKey = "replica.export"

// These are the formats of exported files, and also their extensions.
const (
	Parquet   = "parquet"
	CSV       = "csv"
	TSV       = "tsv" // CSV with tabs in the place of commas
	JSONLines = "jsonl"
)

// These are the compressions of exported text, and also their extensions.
const (
	Gzip = "gz"
	Zstd = "zst"
)

// AnyNamespace is the [Export.Namespace] of a source whose tables are all in one namespace.
const AnyNamespace = "*"

// Export says how a copy writes plain files into the location of a lake sink.
type Export struct {
	Format          string `json:"format"`
	Compression     string `json:"compression,omitempty"`
	EscapesFormulas bool   `json:"escape_formulas,omitempty"`
	NullText        string `json:"null_text,omitempty"`  // of CSV and TSV
	KeepsOrder      bool   `json:"keep_order,omitempty"` // rows follow the order of their ranges

	File      string `json:"file,omitempty"`      // for the only table; empty: each file is named after its table
	Namespace string `json:"namespace,omitempty"` // which the names of files leave out

	// WorkFolder is a local folder that holds the rows until all tables are loaded. The command removes it.
	WorkFolder string `json:"work_folder"`
}

// Extension returns what follows the name of a table in that of its file, such as .csv.gz.
func (e Export) Extension() string { return strings.TrimSuffix("."+e.Format+"."+e.Compression, ".") }

// EmptyRowsMarker returns the path of the file that the sink creates when it writes a row of CSV that has only separators. The
// command then tells the user how to read such rows back.
func (e Export) EmptyRowsMarker() string { return filepath.Join(e.WorkFolder, "empty-rows") }

// HasCells reports whether the format is CSV or TSV.
func (e Export) HasCells() bool { return e.Format == CSV || e.Format == TSV }
