package tables

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// Selection selects rows in data files, see [replica.Selection].
type Selection struct {
	Layout    *rows.Layout
	Selects   func(row rows.Row, isDead bool) bool
	IsOutside func(column int, low, high any) bool
}

// tracer finds the files and the snapshots that have selected rows. It reads each file once.
type tracer struct {
	Selection
	table     *Table
	head      *Contents
	hasRows   map[string]bool     // by the paths of data files that exist
	manifests map[string][]string // the paths of their files, including the removed ones
	isDeletes map[string]bool     // the paths of position deletes, which have no values
	isOutside map[string]bool     // the paths of the files whose bounds rule the rows out
	isForeign map[string]bool     // the paths of the files that have another format than Parquet
}

func newTracer(s Selection) *tracer {
	return &tracer{
		Selection: s,
		hasRows:   map[string]bool{},
		manifests: map[string][]string{},
		isDeletes: map[string]bool{},
		isOutside: map[string]bool{},
		isForeign: map[string]bool{},
	}
}

// follow makes the tracer look at another version of the table.
func (tr *tracer) follow(ctx context.Context, t *Table) (err error) {
	tr.table = t
	tr.head, err = t.Contents(ctx)
	return err
}

// filesOf returns the manifests of a snapshot with their list, and all files that those name.
func (tr *tracer) filesOf(s table.Snapshot) (metadata, files []string, _ error) {
	manifests, err := s.Manifests(tr.table.ctx, tr.table.fs)
	if err != nil {
		return nil, nil, fmt.Errorf("reading %s: %w", s.ManifestList, err)
	}

	for _, m := range manifests {
		named, isRead := tr.manifests[m.FilePath()]
		if !isRead {
			for entry, err := range m.Entries(tr.table.ctx, tr.table.fs, false) {
				if err != nil {
					return nil, nil, fmt.Errorf("reading %s: %w", m.FilePath(), err)
				}
				f := entry.DataFile()
				named, tr.isDeletes[f.FilePath()] = append(named, f.FilePath()), f.ContentType() == iceberg.EntryContentPosDeletes
				tr.isOutside[f.FilePath()], tr.isForeign[f.FilePath()] = tr.hasOtherBounds(f), f.FileFormat() != iceberg.ParquetFile
			}
			tr.manifests[m.FilePath()] = named
		}
		metadata, files = append(metadata, m.FilePath()), append(files, named...)
	}
	return append(metadata, s.ManifestList), files, nil
}

// hasOtherBounds reports whether the statistics of a file show that it has no selected row.
func (tr *tracer) hasOtherBounds(f iceberg.DataFile) bool {
	lows, highs, nulls := f.LowerBoundValues(), f.UpperBoundValues(), f.NullValueCounts()
	for i, id := range tr.Layout.IDs() {
		columnType, _ := tr.table.Schema().FindTypeByID(id)
		count, isCounted := nulls[id]
		if isCounted && count == 0 && tr.IsOutside(i, decodeBound(columnType, lows[id]), decodeBound(columnType, highs[id])) {
			return true
		}
	}
	return false
}

// BoundsOf returns the lowest and the highest value that a file has in a column, as two int64 or two strings. A date counts in
// days, and a timestamp in microseconds. It returns nil if they are not known, or if the file may have null there.
func BoundsOf(f iceberg.DataFile, column iceberg.NestedField) (low, high any) {
	if nulls, isCounted := f.NullValueCounts()[column.ID]; !column.Required && (!isCounted || nulls > 0) {
		return nil, nil
	}
	switch column.Type.(type) {
	case iceberg.DateType, iceberg.TimestampType, iceberg.TimestampTzType:
		column.Type = iceberg.PrimitiveTypes.Int64
	}
	return decodeBound(column.Type, f.LowerBoundValues()[column.ID]), decodeBound(column.Type, f.UpperBoundValues()[column.ID])
}

// decodeBound returns the bound of an integer or a string, and otherwise nil.
func decodeBound(columnType iceberg.Type, bound []byte) any {
	isInteger := columnType == iceberg.PrimitiveTypes.Int32 || columnType == iceberg.PrimitiveTypes.Int64
	switch {
	case isInteger && len(bound) == 4:
		return int64(int32(binary.LittleEndian.Uint32(bound)))
	case isInteger && len(bound) == 8:
		return int64(binary.LittleEndian.Uint64(bound))
	case columnType == iceberg.PrimitiveTypes.String && bound != nil:
		return string(bound)
	}
	return nil
}

// namesInUse returns the base names of all files that some snapshot has. A listing may spell their folders in another way.
func (tr *tracer) namesInUse() (map[string]bool, error) {
	names := map[string]bool{}
	for _, s := range tr.table.Metadata().Snapshots() {
		metadata, files, err := tr.filesOf(s)
		if err != nil {
			return nil, err
		}
		for _, location := range append(metadata, files...) {
			names[path.Base(location)] = true
		}
	}
	return names, nil
}

// search reports whether a file has a selected row. An imported file can't be read. It counts as having one if the branch no
// longer needs it, as after the load that has adopted its table.
func (tr *tracer) search(ctx context.Context, location string) (isFound bool, _ error) {
	if isFound, isRead := tr.hasRows[location]; isRead || tr.isDeletes[location] {
		return isFound, nil
	}
	if tr.isForeign[location] && tr.head.Data[location] == nil {
		return true, nil
	}
	file, err := tr.table.fs.Open(tr.table.ctx, location)
	if err != nil {
		return false, fmt.Errorf("opening %s: %w", location, err)
	}
	defer func() { _ = file.Close() }()

	isDead := func(uint32) bool { return true }
	if current := tr.head.Data[location]; current != nil {
		isDead = tr.head.Deleted(current).Contains
	}
	err = rows.Read(ctx, file, tr.Layout, func(position uint32, row rows.Row) error {
		isFound = tr.Selects(row, isDead(position)) || isFound // the selection notes each key that it sees
		return nil
	})
	if errors.Is(err, rows.ErrNoFieldIDs) && tr.head.Data[location] == nil {
		isFound = true
	} else if err != nil {
		return false, fmt.Errorf("reading %s: %w", location, err)
	}
	tr.hasRows[location] = isFound
	return isFound, nil
}

// findSnapshots returns the snapshots that may have values of the selected rows. A manifest keeps the bounds of a file
// that it has removed, even after the file is gone. And before a resync, the columns may have had other ids.
func (tr *tracer) findSnapshots(ctx context.Context) (found []table.Snapshot, _ error) {
	for _, s := range tr.table.Metadata().Snapshots() {
		_, files, err := tr.filesOf(s)
		if err != nil {
			return nil, err
		}

		mayHaveRows := !tr.hasColumns(s)
		for _, location := range files {
			hasRows, err := tr.search(ctx, location)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
			mayHaveBounds := err != nil && !tr.isOutside[location]
			mayHaveRows = mayHaveRows || hasRows || mayHaveBounds
		}
		if mayHaveRows {
			found = append(found, s)
		}
	}
	return found, nil
}

func (tr *tracer) hasColumns(s table.Snapshot) bool {
	return slices.ContainsFunc(tr.table.Metadata().Schemas(), func(schema *iceberg.Schema) bool {
		return schema.ID == valueOf(s.SchemaID) && !slices.ContainsFunc(tr.Layout.IDs(), func(id int) bool {
			_, exists := schema.FindFieldByID(id)
			return !exists
		})
	})
}

// refsOf returns the tags and branches of some snapshots, without the main branch.
func (t *Table) refsOf(snapshots []table.Snapshot) (names []string) {
	for name, ref := range t.Metadata().Refs() {
		isNamed := func(s table.Snapshot) bool { return s.SnapshotID == ref.SnapshotID }
		if name != table.MainBranch && slices.ContainsFunc(snapshots, isNamed) {
			names = append(names, name)
		}
	}
	return names
}

// ownFile is a file in the table's folder that this package has written.
type ownFile struct {
	location     string
	mayBeSpooled bool // a task may be about to commit it, whatever else is committed first
}

func (t *Table) listOwnFiles() (files []ownFile, _ error) {
	const maxSpoolAge = time.Hour
	listable, canList := t.fs.(iceio.ListableIO)
	if !canList || t.IsManaged() {
		return nil, nil
	}

	err := listable.WalkDir(t.ctx, t.Location(), func(location string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasPrefix(path.Base(location), t.FilePrefix()) {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}

		isOfLoad := strings.HasPrefix(path.Base(location), t.FilePrefix()+loadPrefix)
		files = append(files, ownFile{location, isOfLoad && time.Since(info.ModTime()) < maxSpoolAge})
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("listing %s: %w", t.Location(), err)
	}
	return files, nil
}

// FindTraces reads the data files of all snapshots, and the orphans.
func (t *Table) FindTraces(ctx context.Context, s Selection) (replica.Traces, error) {
	traces, _, err := newTracer(s).survey(ctx, t)
	return traces, err
}

// survey returns the traces in a table. It also reports whether no file, orphan or statistic can have a selected row.
func (tr *tracer) survey(ctx context.Context, t *Table) (traces replica.Traces, isClean bool, _ error) {
	if err := tr.follow(ctx, t); err != nil {
		return traces, false, err
	}
	snapshots, err := tr.findSnapshots(ctx)
	if err != nil {
		return traces, false, err
	}

	traces.Tags = map[string]string{}
	for _, name := range t.refsOf(snapshots) {
		if moment, isTag := t.Tags()[name]; isTag {
			traces.Tags[name] = moment
		}
	}
	if len(snapshots) > 0 && t.CollectsGarbage() {
		traces.Versions = t.describeSnapshots(snapshots)
	}

	listed, listErr := t.listOwnFiles()
	isInUse, err := tr.namesInUse()
	if err = errors.Join(listErr, err); err != nil {
		return traces, false, err
	}

	hasUnreadOrphans := t.IsManaged() // its files can't be listed
	for _, f := range listed {
		if isInUse[path.Base(f.location)] {
			continue
		}
		if path.Ext(f.location) != ".parquet" {
			hasUnreadOrphans = true
		} else if _, err := tr.search(ctx, f.location); err != nil {
			hasUnreadOrphans = true
			if f.mayBeSpooled { // Purge removes any other orphan unread
				traces.Unfinished++
			}
		}
	}

	for _, hasRows := range tr.hasRows {
		if hasRows {
			traces.Files++
		}
	}
	return traces, len(snapshots) == 0 && traces.Files == 0 && !hasUnreadOrphans, ctx.Err()
}

func (t *Table) describeSnapshots(some []table.Snapshot) string {
	var times []string
	for _, s := range some {
		times = append(times, time.UnixMilli(s.TimestampMs).UTC().Format(time.RFC3339))
	}
	return fmt.Sprintf("%d of its %d snapshots, from %s to %s",
		len(some), len(t.Metadata().Snapshots()), slices.Min(times), slices.Max(times))
}
