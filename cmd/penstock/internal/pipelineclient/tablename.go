package pipelineclient

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/penstockio/penstock/cmd/penstock/internal/addresses"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
)

// severalTables matches the names of sources that may have several tables: patterns, workbooks and archives.
var severalTables = regexp.MustCompile(`(?i)[*?]|\.(xls[xm]|zip)$`)

// WithTableAsName returns the selection for a copy with --table. Other loaders name the target's table with that flag. So
// it stands for --as if the source is a file with one table, and that table has another name.
func (f Selection) WithTableAsName(source string) Selection {
	patterns := f.Tables.patterns()
	if len(patterns) != 1 || strings.ContainsAny(patterns[0], "*?") || f.name != "" || f.query != "" {
		return f
	}

	url, _ := addresses.Source(source) // PipelineToSync reports a wrong source
	u, err := pipelinefile.ParseURL(addresses.SourceOfCopy(url))
	if err != nil || u.Query["entry"] == "" || severalTables.MatchString(u.Query["entry"]) {
		return f
	}

	own := tablestream.Name{Namespace: u.Query["namespace"], Table: tableOfFile(u)}
	if !tablestream.Matches(patterns[0], own) {
		f.name, f.Tables = requiredText(patterns[0]), ""
	}
	return f
}

// tableOfFile returns the name of the table in a source that is one file.
func tableOfFile(source *pipelinefile.URL) string {
	name, entry := databaseOf(source), source.Query["entry"]
	if extensions := addresses.ExtensionsOf(entry); strings.Count(extensions, ".") > 1 { // databaseOf knows fewer compressions
		name = strings.TrimSuffix(entry, extensions)
	}
	return cmp.Or(source.Query["table"], name)
}
