package copysync

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/mattn/go-isatty"

	"github.com/penstockio/penstock/cmd/penstock/internal/addresses"
	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/logins"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// export is a target of a copy that gets plain files.
type export struct {
	*addresses.Export
	shown    string // for messages
	isStdout bool
}

// prepareSource returns the arguments with one source. A file takes the place of the source "-", since a file is read
// more than once: first for its types.
func (r *copyRun) prepareSource(ctx context.Context, args []string) ([]string, error) {
	args, err := addresses.JoinExpanded(args, r.options.replaces)
	if err != nil {
		return nil, exit.UsageErrorf("%v", err)
	}
	if len(args) < 2 {
		return args, nil
	}
	source, _, _ := strings.Cut(args[0], "?")
	if source != "-" && source != stdinPath {
		return args, nil
	}

	if err := r.saveStdin(ctx); err != nil {
		return nil, fmt.Errorf("saving standard input: %w", err)
	}
	return append([]string{r.stdinFile + args[0][len(source):]}, args[1:]...), nil
}

func (r *copyRun) saveStdin(ctx context.Context) error {
	file, err := os.Create(filepath.Join(r.folder, "stdin"))
	if err != nil {
		return err
	}
	_, err = io.Copy(file, client.Interruptible(ctx, r.Stdin))

	head := make([]byte, 4096)
	_, _ = file.ReadAt(head, 0) // it may be shorter
	r.stdinFile = file.Name() + extensionOfZip(head)
	return cmp.Or(err, file.Close(), os.Rename(file.Name(), r.stdinFile))
}

const stdinPath = "/dev/stdin"

// SpellStdin returns the arguments of the program with a path in the place of a source such as -?header=false, which would be
// taken for a flag.
func SpellStdin(args []string) []string {
	at := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-?") && strings.Contains(arg, "=") })
	if at < 0 || !slices.Contains(args[:at], "copy") {
		return args
	}
	return slices.Concat(args[:at], []string{stdinPath + args[at][1:]}, args[at+1:])
}

// extensionOfZip returns the extension of a workbook or of another zip archive that begins with some bytes, or "".
func extensionOfZip(head []byte) string {
	switch {
	case !bytes.HasPrefix(head, []byte("PK\x03\x04")):
		return ""
	case bytes.Contains(head, []byte("[Content_Types].xml")), bytes.Contains(head, []byte("xl/")):
		return ".xlsx"
	}
	return ".zip"
}

var namedParameter = regexp.MustCompile(`parameter (\w+)(?: to ([\w-]+))?`)

// nameStdin rewrites an error that names the temporary file of standard input.
func (r *copyRun) nameStdin(err error) error {
	if err == nil || r.stdinFile == "" || !strings.Contains(err.Error(), "file "+r.stdinFile) {
		return err
	}

	text := strings.ReplaceAll(err.Error(), "file "+r.stdinFile, "standard input")
	if found := namedParameter.FindStringSubmatch(text); found != nil {
		text += fmt.Sprintf("\nParameters follow the source, as in: penstock copy '-?%s=%s' TARGET", found[1], cmp.Or(found[2], "VALUE"))
	}
	return errors.New(text)
}

// prepareExports turns the targets of a pipeline that get plain files into those of the lake sink.
func (r *copyRun) prepareExports(p api.Pipeline) error {
	r.exports = map[string]export{}
	hasCSV, null := false, r.options.reading.takeExportedNull(p.Source.URL)
	for _, name := range pipelinefile.TargetNames(p) {
		target := p.Targets[name]
		found, err := addresses.ExportOf(target.URL, r.options.format)
		if err != nil {
			return exit.UsageErrorf("%v", err)
		} else if found == nil {
			continue
		}

		e := export{Export: found, isStdout: target.URL == addresses.Stdout}
		e.shown, _, _ = strings.Cut(strings.TrimPrefix(pipelinefile.MaskedURL(target.URL), "file://"), "?")
		e.Namespace, e.EscapesFormulas = usualNamespaceOf(pipelinefile.FirstSource(p).URL), r.options.escapesFormulas
		e.KeepsOrder, e.NullText = addresses.IsOfFiles(p.Source.URL), null.text
		if e.isStdout {
			e.shown, e.Folder, e.URL, r.Stdout = "standard output", r.folder, addresses.LocalURL(installation.Parquet.Scheme(), r.folder), r.Stderr
		}
		if err := r.checkExport(e, pipelinefile.FirstSource(p).URL, target); err != nil {
			return err
		}
		if e.WorkFolder, err = r.makeWorkFolder(cmp.Or(e.Folder, r.folder)); err != nil {
			r.failure = failedTarget
			return fmt.Errorf("%s can't be written: %w", e.shown, cmp.Or(errors.Unwrap(err), err))
		}

		encoded, _ := json.Marshal(e.Export.Export) // texts always can be
		target.URL, target.Config = e.URL, pipelineclient.WithSetting(target.Config, copies.ExportKey, string(encoded))
		p.Targets[name], r.exports[name], hasCSV = target, e, hasCSV || e.HasCells()
	}

	switch {
	case r.options.format != "" && len(r.exports) == 0:
		return exit.UsageErrorf("--format is for a target that is a folder, a bucket or -. The content of a source shows its format")
	case null.isSet && !hasCSV:
		return exit.UsageErrorf("--null is for a source or a target in CSV. In other formats, null is a value of its own")
	case r.options.escapesFormulas && !hasCSV:
		return exit.UsageErrorf("--escape-formulas is for a target that gets CSV: add --format csv, or name a .csv file")
	}
	return nil
}

func (r *copyRun) checkExport(e export, sourceURL string, target api.PipelineTarget) error {
	if cmp.Or(target.Schema, "rows") != "rows" {
		return exit.UsageErrorf("plain files have no indexes or constraints: leave out --schema %s", target.Schema)
	}
	isBinary := e.Format == copies.Parquet || e.Compression != ""
	if out, isFile := r.out.(*os.File); e.isStdout && isBinary && isFile && isatty.IsTerminal(out.Fd()) {
		return exit.UsageErrorf("--format %s is binary: redirect standard output, or name a file as the target", r.options.format)
	}

	source, err := pipelinefile.ParseURL(sourceURL)
	if err != nil || !isSameDatabase(sourceURL, e.URL) || source.Scheme != "file" {
		return err
	}
	entry := source.Query["entry"]
	if isMatched, _ := filepath.Match(entry, e.File); isMatched && e.File != "" && entry != e.File && r.options.replaces {
		return exit.UsageErrorf("the source's pattern also matches %s, which would be read again: choose another folder or name", e.shown)
	}
	if entry == e.File || e.File == "" && strings.HasSuffix(entry, e.Extension()) {
		return exit.UsageErrorf("%s is the source itself: choose another target", e.shown)
	}
	return nil
}

// usualNamespaceOf returns the schema or database that the names of exported files leave out.
func usualNamespaceOf(sourceURL string) string {
	switch l := logins.Parse(sourceURL); {
	case l == nil:
		return copies.AnyNamespace
	case l.IsPostgreSQL():
		return "public"
	case l.Database() == "":
		return ""
	}
	return copies.AnyNamespace
}

// makeWorkFolder makes a hidden folder from which files can be renamed into another. It does not make that other folder, which a
// failed copy would leave behind.
func (r *copyRun) makeWorkFolder(near string) (string, error) {
	for _, err := os.Stat(near); errors.Is(err, fs.ErrNotExist); _, err = os.Stat(near) {
		near = filepath.Dir(near)
	}
	folder, remove, err := client.MakeTemporaryFolder(near, ".penstock-copy-*")
	if err != nil {
		return "", err
	}
	r.removals = append(r.removals, remove)
	return folder, os.Mkdir(folder, 0o700)
}

// checkSingleFiles returns an error if a single file would get several tables.
func (r *copyRun) checkSingleFiles(file api.Pipeline, plan api.PipelinePlan) error {
	if !slices.ContainsFunc(plan.Tables, func(t api.PlannedTable) bool { return t.Problem == "" }) {
		return nil // choosing one would not help
	}

	for _, target := range slices.Sorted(maps.Keys(r.exports)) {
		var names []string
		for _, t := range plan.Tables {
			if pipelinefile.HasServers(file) {
				t.Name, _ = streamspec.CutPartName(t.Name)
			}
			if _, isTaken := t.Targets[target]; isTaken && !slices.Contains(names, t.Name) {
				names = append(names, t.Name)
			}
		}

		const maxNamed = 5
		if e := r.exports[target]; e.File != "" && len(names) > 1 {
			return fmt.Errorf("%s takes one table, but the copy has %d, such as %s. Choose one with --tables, or copy into a folder. "+
				"To make one table of the files in a folder, name them in quotes, as in 'logs/*.csv'. Choose a sheet with --sheet",
				e.shown, len(names), pipelineclient.ListSome(names[:min(len(names), maxNamed)]))
		}
	}
	return nil
}

// printRows writes the file of the target "-" to standard output.
func (r *copyRun) printRows(ctx context.Context) error {
	for _, e := range r.exports {
		if !e.isStdout {
			continue
		}
		rows, err := os.Open(filepath.Join(e.Folder, e.File))
		if err != nil {
			return err
		}
		defer rows.Close()

		r.removeFolders() // a closed pipe ends the process at once
		written := make(chan error, 1)
		go func() {
			_, err := io.Copy(r.out, rows)
			written <- err
		}()
		select {
		case err = <-written:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// describeExports returns a line for each folder that has got files.
func (r *copyRun) describeExports() (text string) {
	for _, target := range slices.Sorted(maps.Keys(r.exports)) {
		if e := r.exports[target]; e.File == "" {
			text += fmt.Sprintf("Each table is a %s file in %s\n", e.Extension(), e.shown)
		}
	}
	return text
}

// noteEmptyRows prints the flag that reads an export back whole. It is needed if rows look like the empty rows of a spreadsheet.
func (r *copyRun) noteEmptyRows() {
	for _, e := range r.exports {
		if _, err := os.Stat(e.EmptyRowsMarker()); err == nil {
			r.NoteOnce([]string{"the exported CSV has rows with only nulls, which look like empty rows. " +
				"To read them back, add --keep-empty-rows"})
		}
	}
}
