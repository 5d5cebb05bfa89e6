package copysync

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/addresses"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/rest/api"
)

// A copy from large texts first makes an attempt in which the source guesses their types (see [copies.Guess]). The source pauses
// a table whose rows contradict the guess. But a wrong type can also spoil the plan, or make a target fail the table first. So the
// command does not ask why such an attempt has failed. It starts a new server, and copies again without a guess, just as a user
// would repeat a failed copy. The user sees only the warnings and the errors of the attempt that counts.

// errMayBeWrongGuess ends an attempt whose failure may be the result of a guess.
var errMayBeWrongGuess = errors.New("a table has failed with guessed types")

// mayGuess reports whether all targets of a copy can take rows back at little cost. Lakes and search indexes would keep traces of
// the first attempt. MySQL, SQLite and compressed text are written so slowly that a guess would save little, and a wrong one
// would double the time.
func (r *copyRun) mayGuess(file api.Pipeline) bool {
	for name, t := range file.Targets {
		e, isExport := r.exports[name]
		isQuickExport := isExport && !e.isStdout && e.Compression == ""
		if !isQuickExport && (isExport || systemOf(t.URL) != installation.PostgreSQL) {
			return false
		}
	}
	return addresses.IsOfFiles(file.Source.URL)
}

// attemptCopy makes one attempt, or two if the first has failed with a guess.
func (r *copyRun) attemptCopy(ctx context.Context, command *cobra.Command, file api.Pipeline) error {
	if !r.mayGuess(file) {
		return r.copyWithServer(ctx, command, file)
	}

	r.guess = copies.Guess{IsAllowed: true, Folder: filepath.Join(r.folder, "guesses")}
	r.HoldWarnings()
	err := r.copyWithServer(ctx, command, withGuess(file, r.guess))
	if !errors.Is(err, errMayBeWrongGuess) || ctx.Err() != nil {
		r.ReleaseWarnings()
		return err
	}

	r.DropWarnings()
	r.guess.IsAllowed, r.hasLoadedBefore = false, r.failure == failedLoad
	r.failure, r.report = "", newCopyReport(r.report.began)
	if err := r.emptyFolders(command.Flag("data-dir").Value.String()); err != nil {
		return err
	}
	return r.copyWithServer(ctx, command, withGuess(file, r.guess))
}

func withGuess(file api.Pipeline, g copies.Guess) api.Pipeline {
	encoded, _ := json.Marshal(g) // texts always can be
	file.Source.Config = pipelineclient.WithSetting(file.Source.Config, copies.GuessKey, string(encoded))
	return file
}

// emptyFolders removes what an attempt has left in its data directory, and the rows that it has exported.
func (r *copyRun) emptyFolders(dataDir string) error {
	err := os.RemoveAll(dataDir)
	for _, e := range r.exports {
		err = errors.Join(err, os.RemoveAll(e.WorkFolder), os.Mkdir(e.WorkFolder, 0o700))
	}
	return err
}

// hasGuessed reports whether the present attempt depends on a guess that is not confirmed yet.
func (r *copyRun) hasGuessed() bool {
	if !r.guess.IsAllowed {
		return false
	}
	_, err := os.Stat(r.guess.MarkerPath())
	return err == nil
}

// endGuess is called when the attempt is known to count.
func (r *copyRun) endGuess() {
	r.guess.IsAllowed = false
	r.ReleaseWarnings()
}

// mayShowWrongGuess reports whether a table has halted with a guess, other than because a server is down.
func (r *copyRun) mayShowWrongGuess(status api.PipelineStatus) bool {
	hasSourceIn := func(state string) bool {
		return slices.ContainsFunc(status.Tables, func(t api.PipelineTable) bool { return t.Source != nil && t.Source.State == state })
	}
	hasHalted := hasSourceIn(api.TableFailed) || slices.ContainsFunc(pipelineclient.RowsOf(status), pipelineclient.TableRow.IsHalted)
	isDown := status.Source.IsDown() || slices.ContainsFunc(status.Targets, api.PipelineConnector.IsDown)

	return (hasSourceIn(api.TablePaused) || hasHalted && !isDown) && r.hasGuessed()
}
