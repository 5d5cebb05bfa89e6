package tables

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

const (
	// Manifests below smallManifestBytes are merged when there are so many of a kind. Each query reads all manifests.
	manifestsToMerge   = 8
	smallManifestBytes = 1 << 20
)

// Change is what a commit does.
type Change struct {
	SnapshotID int64 // from NewSnapshotID
	Added      []iceberg.DataFile
	Removed    []*File // from the contents of the table that commits

	// Rewrites is the snapshot whose rows a compaction has copied into the added data files. These get its sequence number,
	// so that later equality deletes apply to them. It is nil if the commit changes rows.
	Rewrites *table.Snapshot

	ErasesRows bool // the copies of Rewrites lack some rows

	dropsRemovedEntries bool // see Table.Purge

	Properties map[string]string // are set in the table and in the summary of the snapshot

	// These are for replicas, whose commits fail if either the main or the staging branch has moved.
	TableProperties map[string]string      // are set in the table, and Properties then only in the summary
	Schema          *iceberg.Schema        // that of the branch from now on; nil: it stays
	Spec            *iceberg.PartitionSpec // that of the added data files, see [Table.WithSpec]; with Publishes, [Table.PublishedSpec]
	Publishes       bool                   // the staging branch becomes the main one, with its schema
	EndsStaging     bool                   // the staging branch is removed
}

// NewSnapshotID returns a random id for a snapshot.
func NewSnapshotID() int64 {
	return 1 + rand.Int64N(math.MaxInt64)
}

// Commit adds a snapshot to the branch. After an error the snapshot may be there, or may still come. [Attempt.IsRejected]
// can rule that out.
func (t *Table) Commit(ctx context.Context, change Change) (*Attempt, error) {
	w := &snapshotWriter{
		Table:   t.WithSchema(change.Schema).WithSpec(change.Spec),
		change:  change,
		attempt: &Attempt{base: t.HeadID(), snapshot: change.SnapshotID},
	}
	snapshot, err := w.write()
	if err != nil {
		t.Remove(w.attempt.Written...)
		return nil, fmt.Errorf("writing a snapshot of table %s: %w", t.Name, err)
	}

	var expected *int64 // nil: the branch must not exist
	if t.SnapshotByName(t.Branch) != nil {
		expected = snapshot.ParentSnapshotID
	}
	updates := []table.Update{table.NewAddSnapshotUpdate(snapshot), t.moveBranch(t.Branch, snapshot.SnapshotID)}
	requirements := []table.Requirement{table.AssertRefSnapshotID(t.Branch, expected)}
	if change.TableProperties != nil {
		updates, requirements = t.replicaUpdates(change, snapshot)
	} else if len(change.Properties) > 0 {
		updates = append(updates, table.NewSetPropertiesUpdate(change.Properties))
	}

	if err := t.update(ctx, updates, requirements...); err != nil {
		return w.attempt, fmt.Errorf("committing to table %s: %w", t.Name, err)
	}
	return w.attempt, nil
}

// moveBranch returns the update that moves a branch to a snapshot, and keeps its settings.
func (t *Table) moveBranch(branch string, id int64) table.Update {
	ref := maps.Collect(t.Metadata().Refs())[branch]
	return table.NewSetSnapshotRefUpdate(branch, id, table.BranchRef,
		valueOf(ref.MaxRefAgeMs), valueOf(ref.MaxSnapshotAgeMs), valueOf(ref.MinSnapshotsToKeep))
}

func valueOf[T any](pointer *T) (value T) {
	if pointer != nil {
		value = *pointer
	}
	return value
}

// Attempt is a commit that was sent to the catalog.
type Attempt struct {
	Written []string // the paths of its manifests

	base, snapshot int64
}

// IsRejected reports whether a later version of the table proves that the attempt has failed for good: another snapshot
// has followed its base.
func (a *Attempt) IsRejected(later *Table) bool {
	for _, s := range later.Ancestors() {
		if valueOf(s.ParentSnapshotID) == a.base {
			return later.SnapshotByID(a.snapshot) == nil && (a.base != 0 || s.SequenceNumber == 1)
		}
	}
	return false
}

// snapshotWriter writes the manifests of a snapshot, and their list.
type snapshotWriter struct {
	*Table
	change  Change
	attempt *Attempt
}

// manifestKind is what the files of one manifest have in common.
type manifestKind struct {
	content iceberg.ManifestContent
	spec    int32
}

// newManifest is what goes into a manifest.
type newManifest struct {
	added    []iceberg.DataFile
	replaced []iceberg.ManifestFile
}

func (w *snapshotWriter) write() (*table.Snapshot, error) {
	existing, err := w.manifests()
	if err != nil {
		return nil, err
	}

	mustRewrite, err := w.lackingBounds(existing)
	if err != nil {
		return nil, err
	}
	for _, f := range w.change.Removed {
		mustRewrite[f.manifest] = true
	}

	for _, m := range existing {
		if w.change.dropsRemovedEntries && m.DeletedDataFiles() != 0 {
			mustRewrite[m.FilePath()] = true
		}
	}

	manifests, planned := w.plan(existing, mustRewrite)
	for kind, plan := range planned {
		manifest, err := w.writeManifest(kind, plan)
		if err != nil {
			return nil, err
		}
		manifests = append(manifests, manifest)
	}

	snapshot := &table.Snapshot{
		SnapshotID:     w.change.SnapshotID,
		SequenceNumber: w.Metadata().LastSequenceNumber() + 1,
		TimestampMs:    max(time.Now().UnixMilli(), w.Metadata().LastUpdatedMillis()), // clocks of workers differ
		ManifestList:   w.newMetadataPath(),
		Summary:        w.summary(),
		SchemaID:       new(w.Schema().ID),
	}
	if w.Head() != nil {
		snapshot.ParentSnapshotID = new(w.HeadID())
	}

	_, err = w.create(snapshot.ManifestList, func(out io.Writer) error { return w.writeList(out, snapshot, manifests) })
	return snapshot, err
}

// writeList writes the list of manifests. In format version 3 that gives ids to new rows, which it notes in the snapshot.
func (w *snapshotWriter) writeList(out io.Writer, s *table.Snapshot, manifests []iceberg.ManifestFile) error {
	if version := w.Metadata().Version(); version < 3 {
		return iceberg.WriteManifestList(version, out, s.SnapshotID, s.ParentSnapshotID, &s.SequenceNumber, 0, manifests)
	}

	first := w.Metadata().NextRowID()
	list, err := iceberg.NewManifestListWriterV3(out, s.SnapshotID, s.SequenceNumber, first, s.ParentSnapshotID)
	if err != nil {
		return err
	}
	err = errors.Join(list.AddManifests(manifests), list.Close())
	s.FirstRowID, s.AddedRows = &first, new(*list.NextRowID()-first)
	return err
}

func (w *snapshotWriter) newMetadataPath() string {
	path := w.locations.NewMetadataLocation(w.newFileName(".avro"))
	w.attempt.Written = append(w.attempt.Written, path)
	return path
}

// plan returns the manifests that stay as they are, and those to write. mustRewrite is by the paths of manifests.
func (w *snapshotWriter) plan(
	existing []iceberg.ManifestFile, mustRewrite map[string]bool,
) ([]iceberg.ManifestFile, map[manifestKind]newManifest) {
	smallCount := map[manifestKind]int{}
	for _, m := range existing {
		if m.Length() < smallManifestBytes {
			smallCount[manifestKind{m.ManifestContent(), m.PartitionSpecID()}]++
		}
	}

	var kept []iceberg.ManifestFile
	planned := map[manifestKind]newManifest{}
	for _, m := range existing {
		kind := manifestKind{m.ManifestContent(), m.PartitionSpecID()}
		switch {
		case !m.HasAddedFiles() && !m.HasExistingFiles(): // it only says what an earlier snapshot has removed
		case mustRewrite[m.FilePath()], m.Length() < smallManifestBytes && smallCount[kind] >= manifestsToMerge:
			planned[kind] = newManifest{replaced: append(planned[kind].replaced, m)}
		default:
			kept = append(kept, m)
		}
	}

	for _, f := range w.change.Added {
		kind := manifestKind{iceberg.ManifestContentDeletes, f.SpecID()}
		if f.ContentType() == iceberg.EntryContentData {
			kind.content = iceberg.ManifestContentData
		}
		planned[kind] = newManifest{append(planned[kind].added, f), planned[kind].replaced}
	}
	return kept, planned
}

func (w *snapshotWriter) writeManifest(kind manifestKind, plan newManifest) (iceberg.ManifestFile, error) {
	path, spec := w.newMetadataPath(), w.SpecByID(int(kind.spec))

	var manifest *iceberg.ManifestWriter
	size, err := w.create(path, func(out io.Writer) (err error) {
		manifest, err = iceberg.NewManifestWriter(w.Metadata().Version(), out, *spec, w.schemaFor(*spec), w.change.SnapshotID,
			iceberg.WithManifestWriterContent(kind.content))
		if err != nil {
			return err
		}
		if err := w.writeEntries(manifest, plan); err != nil {
			return err
		}
		return manifest.Close()
	})
	if err != nil {
		return nil, err
	}

	file, err := manifest.ToManifestFile(path, size)
	if err != nil {
		return nil, err
	}
	return withEmptyBounds(file), nil
}

func (w *snapshotWriter) writeEntries(manifest *iceberg.ManifestWriter, plan newManifest) error {
	for _, f := range plan.added {
		var sequence *int64 // nil: that of the new snapshot
		if w.change.Rewrites != nil && f.ContentType() == iceberg.EntryContentData {
			sequence = &w.change.Rewrites.SequenceNumber
		}
		if err := manifest.Add(iceberg.NewManifestEntry(iceberg.EntryStatusADDED, nil, sequence, nil, f)); err != nil {
			return err
		}
	}

	isRemoved := map[fileID]bool{}
	for _, f := range w.change.Removed {
		isRemoved[idOf(f)] = true
	}

	for _, replaced := range plan.replaced {
		for entry, err := range replaced.Entries(w.fs, true) {
			switch {
			case err != nil:
			case isRemoved[idOf(entry.DataFile())]:
				err = manifest.Delete(entry)
			default:
				err = manifest.Existing(entry)
			}
			if err != nil {
				return fmt.Errorf("copying the entries of %s: %w", replaced.FilePath(), err)
			}
		}
	}
	return nil
}

// summary returns the summary of the snapshot, with the counts that query engines use for their plans.
func (w *snapshotWriter) summary() *table.Summary {
	var added, removed counts
	for _, f := range w.change.Added {
		added.add(f)
	}
	for _, f := range w.change.Removed {
		removed.add(f)
	}

	properties := w.InheritedProperties()
	maps.Copy(properties, w.change.Properties)
	for i, names := range countNames {
		if added[i] > 0 {
			properties[names.added] = strconv.FormatInt(added[i], 10)
		}
		if removed[i] > 0 {
			properties[names.removed] = strconv.FormatInt(removed[i], 10)
		}
		if before := w.Total(names.total); before >= 0 {
			properties[names.total] = strconv.FormatInt(before+added[i]-removed[i], 10)
		}
	}

	operation := table.OpOverwrite
	switch {
	case w.change.Rewrites != nil && !w.change.ErasesRows:
		operation = table.OpReplace
	case added[deleteFiles] == 0 && len(w.change.Removed) == 0:
		operation = table.OpAppend
	case added[dataFiles] == 0:
		operation = table.OpDelete
	}
	return &table.Summary{Operation: operation, Properties: properties}
}

// OffsetsPrefix begins the names of the properties that say which records a table has.
const OffsetsPrefix = "penstock.offsets."

// InheritedProperties returns the offsets in the summary of the newest snapshot that has any. Every new snapshot copies them.
// So after a rollback the sink finds the offsets in the head, even if all other snapshots have expired.
func (t *Table) InheritedProperties() iceberg.Properties {
	inherited := iceberg.Properties{}
	for s := t.Head(); s != nil && len(inherited) == 0; s = t.SnapshotByID(valueOf(s.ParentSnapshotID)) {
		for name, value := range valueOf(s.Summary).Properties {
			if strings.HasPrefix(name, OffsetsPrefix) {
				inherited[name] = value
			}
		}
	}
	return inherited
}

// Total returns a total from the summary of Head, such as total-data-files. It returns -1 if that is not known.
func (t *Table) Total(name string) int64 {
	if t.Head() == nil {
		return 0
	}

	total, err := strconv.ParseInt(valueOf(t.Head().Summary).Properties[name], 10, 64)
	if err != nil {
		return -1
	}
	return total
}

// What a summary counts.
const (
	dataFiles = iota
	deleteFiles
	records
	positionDeletes
	equalityDeletes
	filesSize
)

var countNames = [...]struct{ added, removed, total string }{
	dataFiles:       {"added-data-files", "deleted-data-files", "total-data-files"},
	deleteFiles:     {"added-delete-files", "removed-delete-files", "total-delete-files"},
	records:         {"added-records", "deleted-records", "total-records"},
	positionDeletes: {"added-position-deletes", "removed-position-deletes", "total-position-deletes"},
	equalityDeletes: {"added-equality-deletes", "removed-equality-deletes", "total-equality-deletes"},
	filesSize:       {"added-files-size", "removed-files-size", "total-files-size"},
}

type counts [len(countNames)]int64

func (c *counts) add(f iceberg.DataFile) {
	c[filesSize] += SizeOf(f)
	switch f.ContentType() {
	case iceberg.EntryContentData:
		c[dataFiles]++
		c[records] += f.Count()
	case iceberg.EntryContentPosDeletes:
		c[deleteFiles]++
		c[positionDeletes] += f.Count()
	case iceberg.EntryContentEqDeletes:
		c[deleteFiles]++
		c[equalityDeletes] += f.Count()
	}
}
