package export

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/internal/localfile"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// Target is the [replica.Loader] for the files in one place.
type Target struct {
	copies.Export
	Place    Place
	Replaces bool   // the files of an earlier copy may be replaced
	Version  string // of the connector, which Parquet files name
}

// The engine finds these interfaces at run time, so it would silently do without one whose methods no longer match.
var _ interface {
	replica.Loader
	replica.RangeCommitter
	replica.CaseFolder
	replica.OriginalKeeper
} = (*Target)(nil)

// Traits asks for large batches, since each becomes a row group.
func (*Target) Traits() replica.Traits {
	const maxNameBytes = 255
	return replica.Traits{
		MaxNameBytes:    maxNameBytes,
		HasAtomicWrites: true,
		HasAtomicDDL:    true,
		CopiesPlainly:   true,
		Linger:          10 * time.Second,
	}
}

// notInFileName matches what would lead into another folder, hide a file, or make its name a pattern.
var notInFileName = regexp.MustCompile(`^\.|[\p{Cc}/\\*?\[\]{}:]`)

// TableName returns the name of a table's file without its extension.
func (t *Target) TableName(source replica.Name) replica.Name {
	if t.Namespace == copies.AnyNamespace || t.Namespace == source.Namespace {
		source.Namespace = ""
	}
	return replica.Name{
		Namespace: notInFileName.ReplaceAllString(source.Namespace, "_"),
		Table:     notInFileName.ReplaceAllString(source.Table, "_"),
	}
}

// FoldsTableNames implements [replica.CaseFolder], since some file systems ignore case.
func (*Target) FoldsTableNames() bool { return true }

// ColumnName returns the name, since all formats allow any.
func (*Target) ColumnName(source string) string { return source }

// ColumnType returns limits only for Parquet, since text holds every value.
func (t *Target) ColumnType(c replica.Column) (native string, limits table.Limits) {
	switch {
	case t.Format == copies.Parquet:
		limits = encoding.ParquetLimits(c.Type)
		limits.OnlyTimesOfDay = c.Type.Contains(encoding.IsTimeOfDay)
	case t.Format == copies.JSONLines && c.Type.Kind == table.Decimal && !c.Type.FitsDouble():
		return table.String.String(), limits
	}
	return c.Type.String(), limits
}

func (t *Target) fileOf(name replica.Name) string { return cmp.Or(t.File, name.String()+t.Extension()) }

// stagedTable is what the work folder has about a table.
type stagedTable struct {
	State replica.State
	Parts []string // paths
}

func (t *Target) statePath(name replica.Name) string {
	return filepath.Join(t.WorkFolder, fmt.Sprintf("%x.json", sha256.Sum256([]byte(strings.ToLower(name.String())))))
}

func (t *Target) read(name replica.Name) (staged stagedTable, _ error) {
	text, err := os.ReadFile(t.statePath(name))
	if err == nil {
		err = json.Unmarshal(text, &staged)
	}
	return staged, objstore.UnlessMissing(err)
}

// step stores the state of a step, with the parts that change returns for the present ones.
func (t *Target) step(s *replica.Step, change func(parts []string) ([]string, error)) error {
	before, err := t.read(s.Table.Name)
	if err != nil {
		return err
	}
	if before.State.Revision != s.State.Revision-1 {
		return replica.ErrConflict
	}
	parts, err := change(before.Parts)
	if err != nil {
		return err
	}

	path := t.statePath(s.Table.Name)
	text, _ := json.Marshal(stagedTable{s.State, parts}) // texts and numbers always can be
	if err := localfile.Write(path, text); err != nil {
		return err
	}

	if len(parts) == 0 {
		for _, part := range before.Parts {
			os.Remove(part)
		}
	}
	return nil
}

// Inspect returns a *BlockedError if a file is in the way of a table that has not begun.
func (t *Target) Inspect(ctx context.Context, name replica.Name) (exists bool, _ replica.State, _ error) {
	staged, err := t.read(name)
	if err == nil && staged.State.Revision == 0 {
		err = t.checkFile(ctx, t.fileOf(name), t.Replaces)
	}
	return true, staged.State, err
}

// checkFile returns an error unless a file may be written (I2).
func (t *Target) checkFile(ctx context.Context, file string, mayReplace bool) error {
	switch isOfCopy, err := t.Place.isOfCopy(ctx, file); {
	case err != nil:
		return objstore.UnlessMissing(err)
	case !isOfCopy:
		return &replica.BlockedError{Err: fmt.Errorf("%s exists already, and is not as a copy has written it, so not even "+
			"--replace overwrites it. Remove it, or choose another target", t.Place.describe(file))}
	case !mayReplace:
		return &replica.BlockedError{Err: fmt.Errorf("%s exists already. To replace it, add --replace", t.Place.describe(file))}
	}
	return nil
}

// Stage begins a table without parts.
func (t *Target) Stage(_ context.Context, s *replica.Step) error {
	return t.step(s, func([]string) ([]string, error) { return nil, nil })
}

// Write adds one part, if there are rows.
func (t *Target) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	w := &partWriter{target: t, table: s.Table}
	defer w.Close()
	for _, b := range batches {
		if err := w.Add(ctx, 0, b); err != nil {
			return err
		}
	}

	receipt, err := w.Commit(ctx)
	if err != nil {
		return err
	}
	return t.CommitRanges(ctx, s, [][]byte{receipt}, false)
}

// OpenRanges implements [replica.Loader]. Its writer needs no fence, since only the sink commits parts.
func (t *Target) OpenRanges(_ context.Context, l *replica.Load) (replica.RangeWriter, error) {
	if l.MayOverlap {
		return nil, errChanged
	}
	return &partWriter{target: t, table: l.Table}, nil
}

// CommitRanges implements [replica.RangeCommitter]. A receipt is the name of a part.
func (t *Target) CommitRanges(_ context.Context, s *replica.Step, receipts [][]byte, _ bool) error {
	return t.step(s, func(parts []string) ([]string, error) {
		for _, name := range receipts {
			if len(name) > 0 {
				parts = append(parts, filepath.Join(t.WorkFolder, filepath.Base(string(name))))
			}
		}
		return parts, nil
	})
}

// Swap publishes the file of a table. It may replace the file of its own earlier attempt.
func (t *Target) Swap(ctx context.Context, s *replica.Step) error {
	file := t.fileOf(s.Table.Name)
	return t.step(s, func(parts []string) ([]string, error) {
		if err := t.checkFile(ctx, file, true); err != nil {
			return nil, err
		}

		sortParts(parts)
		return nil, t.Place.publish(ctx, file, t.WorkFolder, func(out io.Writer) error { return t.join(ctx, out, s.Table, parts) })
	})
}

var errChanged = &replica.BlockedError{Err: errors.New("the table has changed while it was exported. Run the copy again")}

// Create is never needed, since every table counts as existing.
func (*Target) Create(context.Context, *replica.Step) error { return errors.ErrUnsupported }

// Alter fails, since a file takes no changes.
func (*Target) Alter(context.Context, *replica.Step) error { return errChanged }

// Truncate fails, since a file takes no changes.
func (*Target) Truncate(context.Context, *replica.Step) error { return errChanged }

// Rename fails, since a file takes no changes.
func (*Target) Rename(context.Context, *replica.Step) error { return errChanged }

// Sweep fails, since a file takes no changes.
func (*Target) Sweep(context.Context, *replica.Step, int64) error { return errChanged }

// Find fails, since a file takes no changes.
func (*Target) Find(context.Context, *replica.Table, map[string]int) (map[string][]int64, error) {
	return nil, errChanged
}

// Close does nothing, since no file stays open.
func (*Target) Close(context.Context) error { return nil }
