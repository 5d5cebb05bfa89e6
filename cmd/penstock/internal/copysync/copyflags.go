package copysync

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/penstockio/penstock/cmd/penstock/internal/addresses"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/logins"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// readFlags stand for parameters of a source's path.
type readFlags struct {
	sheet, delimiter string
	hasNoHeader      bool
	encoding         string
	skippedLines     skipFlag
	null             nullFlag

	keepsEmptyRows, keepsFooter bool
}

// skipFlag is the number of lines above the header. 0 says that there is no title.
type skipFlag struct {
	lines uint64
	isSet bool
}

func (f *skipFlag) String() string { return "" }
func (f *skipFlag) Type() string   { return "uint" }

func (f *skipFlag) Set(text string) (err error) {
	f.lines, err = strconv.ParseUint(text, 10, 32)
	f.isSet = true
	return err
}

// nullFlag is the cell that stands for null. An empty one means something too, and a second one would be dropped in silence.
type nullFlag struct {
	text  string
	isSet bool
}

func (f *nullFlag) String() string { return f.text }
func (f *nullFlag) Type() string   { return "string" }

func (f *nullFlag) Set(text string) error {
	if f.isSet || text != strings.TrimSpace(text) || strings.ContainsAny(text, "\",\t\r\n") {
		return errors.New("give it once, without commas, quotes or spaces at its ends")
	}
	*f = nullFlag{text, true}
	return nil
}

func (f *readFlags) addTo(flags *pflag.FlagSet) {
	flags.StringVar(&f.sheet, "sheet", "", "`name` of the only sheet to read from a workbook")
	flags.StringVar(&f.delimiter, "delimiter", "", "`character` between the cells of a CSV source, or tab (default: as the file shows)")
	flags.BoolVar(&f.hasNoHeader, "no-header", false, "the first row of a CSV source is data")
	flags.StringVar(&f.encoding, "encoding", "", "`name` of a source's encoding, such as windows-1252 or shift_jis (default: UTF-8)")
	flags.Var(&f.skippedLines, "skip", "`number` of lines above the header of a CSV source (default: a title is recognized)")
	flags.Var(&f.null, "null", "`cell` that stands for null in a CSV source, such as NULL; with another source, in exported CSV")
	flags.BoolVar(&f.keepsEmptyRows, "keep-empty-rows", false, "read a row of a CSV source that has only separators as a row of nulls")
	flags.BoolVar(&f.keepsFooter, "keep-footer", false, "read what looks like a total or a note below a table as rows")
}

// These match the names of files for which a flag would have no effect.
var (
	noWorkbookName = regexp.MustCompile(`(?i)\.([ctp]sv|txt|jsonl?|ndjson|avro|parquet)(\.\w+)?$|^stdin$`)
	noCSVName      = regexp.MustCompile(`(?i)\.(jsonl?|ndjson|avro|parquet)(\.\w+)?$`)
	noTextName     = regexp.MustCompile(`(?i)\.(avro|parquet|xls[xm])(\.\w+)?$`)
	utf8Name       = regexp.MustCompile(`(?i)^utf-?8$`)
)

// mayHaveCells reports whether the source with a URL may have CSV files or sheets.
func mayHaveCells(url string) bool {
	u, err := pipelinefile.ParseURL(url)
	return err == nil && addresses.IsOfFiles(url) && !noCSVName.MatchString(u.Query["entry"]) && cmp.Or(u.Query["format"], "csv") == "csv"
}

// takeExportedNull returns the value of --null if that can only be meant for the target, and then clears it.
func (f *readFlags) takeExportedNull(sourceURL string) (null nullFlag) {
	if !mayHaveCells(sourceURL) {
		null, f.null = f.null, nullFlag{}
	}
	return null
}

// applyTo returns the URL of a source with the parameters for the flags.
func (f readFlags) applyTo(url string) (string, error) {
	if f == (readFlags{}) {
		return url, nil
	}

	u, err := pipelinefile.ParseURL(url)
	isOfFiles := err == nil && addresses.IsOfFiles(url)
	isText := isOfFiles && !noTextName.MatchString(u.Query["entry"])
	if !isText && utf8Name.MatchString(f.encoding) { // as all exports are
		f.encoding = ""
	}

	switch describesCells := f.delimiter != "" || f.hasNoHeader || f.skippedLines.isSet || f.keepsEmptyRows || f.keepsFooter; {
	case f.sheet != "" && (!isOfFiles || noWorkbookName.MatchString(u.Query["entry"])):
		return "", exit.UsageErrorf("--sheet is for a source that is a workbook. Choose other tables with --tables")
	case describesCells && (!isOfFiles || noCSVName.MatchString(u.Query["entry"])):
		return "", exit.UsageErrorf("--delimiter, --no-header, --skip, --keep-empty-rows and --keep-footer describe a source in CSV. %s",
			exportedCSVAdvice)
	case f.encoding != "" && !isText:
		return "", exit.UsageErrorf("--encoding describes a source in CSV or JSON. Exported text is always UTF-8; convert it with iconv")
	}

	parameters := map[string]string{"sheet": f.sheet, "separator": f.delimiter, "charset": f.encoding, "null": f.null.text}
	if f.skippedLines.lines > 0 {
		parameters["skip_lines"] = strconv.FormatUint(f.skippedLines.lines, 10)
	} else if f.skippedLines.isSet {
		parameters["find_title"] = "false"
	}
	if f.keepsEmptyRows {
		parameters["keep_empty_rows"] = "true"
	}
	if f.keepsFooter {
		parameters["keep_footer"] = "true"
	}
	if strings.EqualFold(f.delimiter, "tab") {
		parameters["separator"] = `\t`
	} else if len(f.delimiter) == 1 { // a setting would lose a space or a tab
		parameters["separator"] = strconv.Itoa(int(f.delimiter[0]))
	}
	if f.hasNoHeader {
		parameters["header"] = "false"
	}

	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		if parameters[name] != "" && u.Query[name] != "" {
			return "", exit.UsageErrorf("the source has the parameter %s, and a flag sets it too: leave one out", name)
		}
		url = pipelinefile.WithParameter(url, name, parameters[name])
	}
	return url, nil
}

// applyFlags returns a pipeline with the settings that the flags of a copy stand for. Its exports must be prepared.
func (r *copyRun) applyFlags(p api.Pipeline) (_ api.Pipeline, err error) {
	o := r.options
	if p.Source.URL, err = o.reading.applyTo(p.Source.URL); err != nil {
		return p, err
	}

	if o.reading.null == (nullFlag{isSet: true}) { // as in PostgreSQL, "" is then an empty text
		p.Source.Config = pipelineclient.WithSetting(p.Source.Config, "csv.null.field.indicator", "EMPTY_SEPARATORS")
	}

	takesAll := len(p.Tables) == 0 || o.file == "" && o.targets.Selection.Tables == "" // --columns makes a rule too
	for _, e := range r.exports {
		if e.File != "" && takesAll && o.targets.Selection.Excluded == "" && addresses.CanBeOneTable(p.Source.URL) {
			p.Source.URL = pipelinefile.WithParameter(p.Source.URL, "table", addresses.GlobTable)
		}
	}

	o.markExisting(p)
	return o.withTargetSchema(p)
}

func (o copyOptions) withTargetSchema(p api.Pipeline) (api.Pipeline, error) {
	if o.targetSchema == "" {
		return p, nil
	}

	for name, t := range p.Targets {
		l := logins.Parse(t.URL)
		if systemOf(t.URL) == installation.SQLite || t.Config[copies.ExportKey] != "" || l != nil && !l.IsPostgreSQL() && l.Database() != "" {
			return p, exit.UsageErrorf("target %s has no schemas: leave out --target-schema, "+
				"and name the database or the folder in the target", name)
		}
	}
	return pipelinefile.EditSources(p, func(_ string, s *api.PipelineSource) {
		s.Config = pipelineclient.WithSetting(s.Config, streamspec.NamespaceKey, o.targetSchema)
	}), nil
}
