package tables

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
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

	// ErasesColumns says that the removed files have columns whose values must go. Their entries then lose their bounds, since later
	// snapshots keep the manifests with those entries.
	ErasesColumns bool

	dropsRemovedEntries bool // see Table.Purge

	Properties map[string]string // are set in the table and in the summary of the snapshot

	// These are for replicas, whose commits fail if either the main or the staging branch has moved.
	TableProperties map[string]string      // are set in the table, and Properties then only in the summary
	Schema          *iceberg.Schema        // that of the branch from now on; nil: it stays
	Spec            *iceberg.PartitionSpec // that of the added data files, see [Table.WithSpec]; with Publishes, [Table.PublishedSpec]
	Publishes       bool                   // the main branch gets the files and the schema of the staging branch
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
		attempt: &Attempt{snapshot: change.SnapshotID},
	}
	snapshot, err := w.write(ctx)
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

	updated, err := t.apply(ctx, updates, requirements)
	if err == nil {
		err = t.restoreRetention(ctx, updated, w.Branch)
	}
	if err != nil {
		return w.attempt, fmt.Errorf("committing to table %s: %w", t.Name, err)
	}

	for _, f := range change.Removed {
		t.catalog.files.Remove(f.FilePath())
	}
	if change.Publishes {
		t.removeStagedFiles(snapshot)
	}
	return w.attempt, nil
}

// moveBranch returns the update that moves a branch to a snapshot, and keeps its settings.
func (t *Table) moveBranch(branch string, id int64) table.Update {
	return retentionOf(t.Metadata(), branch).update(branch, id)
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

	branch         string
	base, snapshot int64
}

// IsRejected reports whether a later version of the table proves that the attempt has failed for good: another snapshot
// has followed its base.
func (a *Attempt) IsRejected(later *Table) bool {
	moved := *later
	moved.Branch = a.branch
	for _, s := range moved.Ancestors() {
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

	overwritten map[manifestKind][]iceberg.ManifestEntry // see publish.go
}

// manifestKind is what the files of one manifest have in common.
type manifestKind struct {
	content iceberg.ManifestContent
	spec    int32
}

func kindOf(m iceberg.ManifestFile) manifestKind {
	return manifestKind{m.ManifestContent(), m.PartitionSpecID()}
}

// newManifest is what goes into a manifest.
type newManifest struct {
	kind     manifestKind
	added    []iceberg.DataFile
	replaced []iceberg.ManifestFile
	deleted  []iceberg.ManifestEntry // besides those of Change.Removed
}

// write writes the files of the snapshot. It uploads them all at once, since nobody reads any before the commit.
func (w *snapshotWriter) write(ctx context.Context) (_ *table.Snapshot, err error) {
	manifests, planned, err := w.plan(ctx)
	if err != nil {
		return nil, err
	}
	w.attempt.branch, w.attempt.base = w.Branch, w.HeadID()

	var u uploads
	defer func() { err = cmp.Or(u.wait(), err) }()
	for _, plan := range planned {
		manifest, err := w.writeManifest(&u, plan)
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

	_, err = u.create(w.Table, snapshot.ManifestList, func(out io.Writer) error { return w.writeList(out, snapshot, manifests) })
	return snapshot, err
}

// writeList writes the list of manifests. In format version 3 that gives ids to new rows, which it notes in the snapshot.
func (w *snapshotWriter) writeList(out io.Writer, s *table.Snapshot, manifests []iceberg.ManifestFile) error {
	if version := w.Metadata().FormatVersion(); version < 3 {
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

// plan returns the manifests that stay as they are, and those to write.
func (w *snapshotWriter) plan(ctx context.Context) (kept []iceberg.ManifestFile, planned []*newManifest, err error) {
	byKind := map[manifestKind]*newManifest{}
	planOf := func(kind manifestKind) *newManifest {
		if byKind[kind] == nil {
			byKind[kind] = &newManifest{kind: kind}
			planned = append(planned, byKind[kind])
		}
		return byKind[kind]
	}

	var replaced []iceberg.ManifestFile
	if !w.change.Publishes {
		kept, replaced, err = w.sortOutManifests()
	} else if err = w.planPublication(ctx); err == nil {
		w.overwritten, err = w.overwrittenEntries()
	}
	if err != nil {
		return nil, nil, err
	}

	for kind, entries := range w.overwritten { // the next commit drops these manifests
		planned = append(planned, &newManifest{kind: kind, deleted: entries})
	}
	for _, m := range replaced {
		plan := planOf(kindOf(m))
		plan.replaced = append(plan.replaced, m)
	}
	for _, f := range w.change.Added {
		kind := manifestKind{iceberg.ManifestContentDeletes, f.SpecID()}
		if f.ContentType() == iceberg.EntryContentData {
			kind.content = iceberg.ManifestContentData
		}
		plan := planOf(kind)
		plan.added = append(plan.added, f)
	}
	return kept, planned, nil
}

// sortOutManifests divides the manifests of the branch into those that stay as they are, and those whose entries are copied.
func (w *snapshotWriter) sortOutManifests() (kept, replaced []iceberg.ManifestFile, _ error) {
	existing, err := w.manifests()
	if err != nil {
		return nil, nil, err
	}
	mustRewrite, err := w.lackingBounds(existing)
	if err != nil {
		return nil, nil, err
	}
	for _, f := range w.change.Removed {
		mustRewrite[f.manifest] = true
	}

	smallCount := map[manifestKind]int{}
	for _, m := range existing {
		if m.Length() < smallManifestBytes {
			smallCount[kindOf(m)]++
		}
	}

	for _, m := range existing {
		isMerged := m.Length() < smallManifestBytes && smallCount[kindOf(m)] >= manifestsToMerge
		switch {
		case !m.HasAddedFiles() && !m.HasExistingFiles(): // it only says what an earlier snapshot has removed
		case isMerged, mustRewrite[m.FilePath()], w.change.dropsRemovedEntries && m.DeletedDataFiles() != 0:
			replaced = append(replaced, m)
		default:
			kept = append(kept, m)
		}
	}
	return kept, replaced, nil
}

func (w *snapshotWriter) writeManifest(u *uploads, plan *newManifest) (iceberg.ManifestFile, error) {
	path, spec := w.newMetadataPath(), w.SpecByID(int(plan.kind.spec))

	var manifest *iceberg.ManifestWriter
	size, err := u.create(w.Table, path, func(out io.Writer) (err error) {
		manifest, err = iceberg.NewManifestWriter(w.Metadata().FormatVersion(), out, *spec, w.schemaFor(*spec), w.change.SnapshotID,
			iceberg.WithManifestWriterContent(plan.kind.content))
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

	return manifest.ToManifestFile(path, size)
}

func (w *snapshotWriter) writeEntries(manifest *iceberg.ManifestWriter, plan *newManifest) error {
	for _, f := range plan.added {
		var sequence *int64 // nil: that of the new snapshot
		if w.change.Rewrites != nil && f.ContentType() == iceberg.EntryContentData {
			sequence = &w.change.Rewrites.SequenceNumber
		}
		if err := manifest.Add(iceberg.NewManifestEntry(iceberg.EntryStatusADDED, nil, sequence, nil, f)); err != nil {
			return err
		}
	}

	for _, entry := range plan.deleted {
		if err := manifest.Delete(entry); err != nil {
			return err
		}
	}

	isRemoved := idsOf(w.change.Removed)
	for _, replaced := range plan.replaced {
		for entry, err := range w.liveEntries(replaced) {
			switch {
			case err != nil:
			case isRemoved[idOf(entry.DataFile())]:
				err = w.writeRemoved(manifest, entry)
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

func (w *snapshotWriter) writeRemoved(manifest *iceberg.ManifestWriter, entry iceberg.ManifestEntry) (err error) {
	if w.change.ErasesColumns {
		if entry, err = w.withoutStatistics(entry); err != nil {
			return err
		}
	}
	return manifest.Delete(entry)
}
