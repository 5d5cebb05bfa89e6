package copysync

import (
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
	"slices"
	"strings"

	"github.com/mattn/go-isatty"

	"github.com/penstockio/penstock/cmd/penstock/internal/addresses"
	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/logins"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/rest/api"
)

// export is a target of a copy that gets plain files.
type export struct {
	*addresses.Export
	shown    string // for messages
	isStdout bool
}

// prepareSource returns the arguments with a file in the place of the source "-", since a file is read twice: first for its types.
func (r *copyRun) prepareSource(ctx context.Context, args []string) ([]string, error) {
	if len(args) > 2 && filepath.Ext(args[0]) != "" && filepath.Ext(args[0]) == filepath.Ext(args[1]) {
		if _, err := os.Stat(args[1]); err == nil { // the shell has expanded a pattern
			return nil, exit.UsageErrorf("a copy has one source, so %s would be a target. To read several files, name their folder, "+
				"or put the pattern in quotes, as in '*%s'", args[1], filepath.Ext(args[1]))
		}
	}
	if len(args) < 2 || args[0] != "-" && args[0] != "/dev/stdin" {
		return args, nil
	}

	file, err := os.Create(filepath.Join(r.folder, "stdin"))
	if err == nil {
		_, err = io.Copy(file, client.Interruptible(ctx, r.Stdin))
		err = cmp.Or(err, file.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("saving standard input: %w", err)
	}
	return append([]string{file.Name()}, args[1:]...), nil
}

// prepareExports turns the targets of a pipeline that get plain files into those of the lake sink.
func (r *copyRun) prepareExports(p api.Pipeline) error {
	r.exports = map[string]export{}
	hasCSV := false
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
		if e.isStdout {
			e.shown, e.Folder, e.URL, r.Stdout = "standard output", r.folder, addresses.LocalURL("parquet", r.folder), r.Stderr
		}
		if err := r.checkExport(e, pipelinefile.FirstSource(p).URL, target); err != nil {
			return err
		}
		if e.WorkFolder, err = r.makeWorkFolder(cmp.Or(e.Folder, r.folder)); err != nil {
			r.failure = failedTarget
			return fmt.Errorf("%s can't be written: %w", e.shown, cmp.Or(errors.Unwrap(err), err))
		}

		encoded, _ := json.Marshal(e.Export.Export) // texts always can be
		target.URL, target.Config = e.URL, pipelineclient.WithSetting(target.Config, pollspec.ExportKey, string(encoded))
		p.Targets[name], r.exports[name], hasCSV = target, e, hasCSV || e.Format == pollspec.CSV
	}

	switch {
	case r.options.format != "" && len(r.exports) == 0:
		return exit.UsageErrorf("--format is for a target that is a folder, a bucket or -. The content of a source shows its format")
	case r.options.escapesFormulas && !hasCSV:
		return exit.UsageErrorf("--escape-formulas is for a target that gets CSV: add --format csv, or name a .csv file")
	}
	return nil
}

func (r *copyRun) checkExport(e export, sourceURL string, target api.PipelineTarget) error {
	if cmp.Or(target.Schema, "rows") != "rows" {
		return exit.UsageErrorf("plain files have no indexes or constraints: leave out --schema %s", target.Schema)
	}
	isBinary := e.Format == pollspec.Parquet || e.Compression != ""
	if out, isFile := r.out.(*os.File); e.isStdout && isBinary && isFile && isatty.IsTerminal(out.Fd()) {
		return exit.UsageErrorf("--format %s is binary: redirect standard output, or name a file as the target", r.options.format)
	}

	source, err := pipelinefile.ParseURL(sourceURL)
	if err != nil || !isSameDatabase(sourceURL, e.URL) || source.Scheme != "file" {
		return err
	}
	if entry := source.Query["entry"]; entry == e.File || e.File == "" && strings.HasSuffix(entry, e.Extension()) {
		return exit.UsageErrorf("%s is the source itself: choose another target", e.shown)
	}
	return nil
}

// usualNamespaceOf returns the schema or database that the names of exported files leave out.
func usualNamespaceOf(sourceURL string) string {
	switch l := logins.Parse(sourceURL); {
	case l == nil:
		return pollspec.AnyNamespace
	case l.IsPostgreSQL():
		return "public"
	case l.Database() == "":
		return ""
	}
	return pollspec.AnyNamespace
}

// makeWorkFolder makes a hidden folder from which files can be renamed into another. It does not make that other folder, which a
// failed copy would leave behind.
func (r *copyRun) makeWorkFolder(near string) (string, error) {
	for _, err := os.Stat(near); errors.Is(err, fs.ErrNotExist); _, err = os.Stat(near) {
		near = filepath.Dir(near)
	}
	folder, remove, err := makeCopyFolder(near, ".penstock-copy-*")
	if err != nil {
		return "", err
	}
	r.removals = append(r.removals, remove)
	return folder, os.Mkdir(folder, 0o700)
}

// checkSingleFiles returns an error if a single file would get several tables.
func (r *copyRun) checkSingleFiles(file api.Pipeline, plan api.PipelinePlan) error {
	for _, target := range slices.Sorted(maps.Keys(r.exports)) {
		var names []string
		for _, t := range plan.Tables {
			if pipelinefile.HasServers(file) {
				t.Name, _ = tablestream.CutPartName(t.Name)
			}
			if _, isTaken := t.Targets[target]; isTaken && !slices.Contains(names, t.Name) {
				names = append(names, t.Name)
			}
		}

		const maxNamed = 5
		if e := r.exports[target]; e.File != "" && len(names) > 1 {
			return fmt.Errorf("%s takes one table, but the copy has %d, such as %s. Choose one with --tables, or copy into a folder. "+
				"To make one table of the files in a folder, give its parent as the source, and its name to --tables",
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
