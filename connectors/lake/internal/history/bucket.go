package history

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/internal/inflight"
	"github.com/penstockio/penstock/internal/objstore"
)

// A bucket has neither locks nor renames. So all files take the way of a load: they are uploaded into loadFolder, a conditional
// write of the state commits them, and whoever reads that state copies them to their names. A rename is committed in the same way,
// by a state in the old folder that names the new one.

// BucketTarget is like [Target] for a prefix in a bucket. Its files and states have the same names.
type BucketTarget struct {
	format
	bucket *buckets.Connection

	// published has, by replica.Name, the first file of the last state whose files are known to have their names. A state is still
	// read for each step, and such a file has a random name, so this can't be stale.
	published sync.Map
}

var _ interface {
	replica.Loader
	replica.RangeCommitter
} = (*BucketTarget)(nil)

// NewInBucket returns the target for the location of a connection.
func NewInBucket(bucket *buckets.Connection, o Options) *BucketTarget {
	return &BucketTarget{format: format{o}, bucket: bucket}
}

// Traits lets the steps of several tables overlap, since they mostly wait for the store.
func (t *BucketTarget) Traits() replica.Traits {
	traits := t.format.Traits()
	traits.Concurrency = 16
	return traits
}

// bucketState is the content of a state's object.
type bucketState struct {
	storedState
	MovedTo   *replica.Name `json:"moved_to,omitempty"`   // the state is that of this table, to which the files are to be moved
	MovedFrom *replica.Name `json:"moved_from,omitempty"` // that table may still have files of this one

	version string // of the object; empty if there is none
}

// folder returns what the names of a table's objects begin with.
func (t *BucketTarget) folder(name replica.Name) string {
	return t.bucket.Location.Join(name.Namespace, name.Table).Prefix()
}

func (t *BucketTarget) loadFolder(name replica.Name) string { return t.folder(name) + loadFolder + "/" }

func (t *BucketTarget) stateObject(name replica.Name) string { return statePath(t.folder(name), name) }

// Check returns an error unless the store has the conditional writes on which commits depend.
func (t *BucketTarget) Check(ctx context.Context) error {
	name := t.bucket.Location.Prefix() + ".penstock-check-" + rand.Text()
	if err := objstore.CheckConditions(ctx, t.bucket, name); err != nil {
		return err
	}

	err := t.bucket.Put(ctx, name, objstore.Bytes([]byte("first")), objstore.PutOptions{})
	if err == nil {
		err = t.bucket.Put(ctx, name, objstore.Bytes([]byte("second")), objstore.PutOptions{Replaces: "1"})
		if err == nil {
			err = errors.New("the store ignores If-Match, so commits could overwrite each other. Use one with conditional writes")
		} else if errors.Is(err, objstore.ErrChanged) {
			err = nil
		}
	}
	return errors.Join(err, t.bucket.Delete(ctx, name))
}

// readStored returns the state of a table as it is stored.
func (t *BucketTarget) readStored(ctx context.Context, name replica.Name) (s bucketState, _ error) {
	text, object, err := objstore.ReadAll(ctx, t.bucket, t.stateObject(name))
	if err == nil {
		s.version, err = object.Version, json.Unmarshal(text, &s)
	}
	if objstore.UnlessMissing(err) != nil {
		return s, fmt.Errorf("reading %s: %w", t.stateObject(name), err)
	}
	return s, nil
}

// readState returns the state of a table, and completes its step.
func (t *BucketTarget) readState(ctx context.Context, name replica.Name) (bucketState, error) {
	s, err := t.readStored(ctx, name)
	switch {
	case err != nil:
		return s, err
	case s.MovedTo != nil:
		return bucketState{}, t.completeRename(ctx, name, *s.MovedTo)
	case s.MovedFrom != nil:
		return s, t.completeRename(ctx, *s.MovedFrom, name)
	}
	return s, t.publish(ctx, name, s.storedState, t.bucket.Stat)
}

// writeState stores a state in the place of the version that it has.
func (t *BucketTarget) writeState(ctx context.Context, name replica.Name, s bucketState) error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}

	err = t.bucket.Put(ctx, t.stateObject(name), objstore.Bytes(text), objstore.PutOptions{IsNew: s.version == "", Replaces: s.version})
	if errors.Is(err, objstore.ErrExist) || errors.Is(err, objstore.ErrChanged) {
		return replica.ErrConflict
	}
	return err
}

// list returns the objects directly in a folder.
func (t *BucketTarget) list(ctx context.Context, folder string) (objects []objstore.Object, _ error) {
	for object, err := range t.bucket.List(ctx, objstore.Query{Prefix: folder}) {
		if err != nil {
			return nil, err
		}
		if !object.IsFolder {
			objects = append(objects, object)
		}
	}
	return objects, nil
}

// move renames an object, unless another task has done so.
func (t *BucketTarget) move(ctx context.Context, from objstore.Object, to string) error {
	if err := t.bucket.Copy(ctx, from, to); err != nil {
		return objstore.UnlessMissing(err)
	}
	return t.bucket.Delete(ctx, from.Name)
}

// statFunc describes an object.
type statFunc func(ctx context.Context, name string) (objstore.Object, error)

// publish shows readers the files that a state has committed, as far as that is not done. It copies only those that stat finds,
// since a copy is charged like a write even if it fails.
func (t *BucketTarget) publish(ctx context.Context, name replica.Name, s storedState, stat statFunc) error {
	if first, _ := t.published.Load(name); len(s.Loaded) == 0 || first == s.Loaded[0] {
		return nil
	}

	indexes := make([]int, len(s.Loaded))
	for i := range indexes {
		indexes[i] = i
	}
	err := filestore.ForEach(indexes, func(i int) error {
		object, err := stat(ctx, t.loadFolder(name)+path.Base(s.Loaded[i]))
		if err == nil {
			err = t.move(ctx, object, t.folder(name)+loadedName(s.Revision, i))
		}
		return objstore.UnlessMissing(err)
	})
	if err == nil {
		t.published.Store(name, s.Loaded[0])
	}
	return err
}

// Inspect takes a folder without objects for none.
func (t *BucketTarget) Inspect(ctx context.Context, name replica.Name) (exists bool, state replica.State, err error) {
	s, err := t.readState(ctx, name)
	if err != nil || s.Revision != 0 {
		return true, replica.State{Revision: s.Revision, Data: s.State}, t.bucket.Classify(err)
	}

	for object, err := range t.bucket.List(ctx, objstore.Query{Prefix: t.folder(name), IsRecursive: true}) {
		if err != nil || !object.IsFolder && !strings.HasPrefix(object.Name, t.loadFolder(name)) {
			return true, state, t.bucket.Classify(err)
		}
	}
	return false, state, nil
}

// commit stores the state of a step with some files in loadFolder. plan returns those, and is called once the revision is checked.
func (t *BucketTarget) commit(ctx context.Context, s *replica.Step, plan func() ([]string, error)) (err error) {
	defer func() { err = t.bucket.Classify(err) }()
	name := s.Table.Name

	before, err := t.readState(ctx, name)
	if err != nil {
		return err
	}
	if before.Revision != s.State.Revision-1 {
		return fmt.Errorf("%w, or somebody has removed its folder", replica.ErrConflict)
	}

	// The listing comes first, since a later one could have the files of the next task's step.
	var leftOver []objstore.Object
	if !s.AwaitsRanges && s.EndsRanges {
		if leftOver, err = t.list(ctx, t.loadFolder(name)); err != nil {
			return err
		}
	}

	after := bucketState{storedState: storedState{Revision: s.State.Revision, State: s.State.Data}, version: before.version}
	if after.Loaded, err = plan(); err != nil {
		return err
	}
	if err := t.writeState(ctx, name, after); err != nil {
		return err
	}
	isThere := func(_ context.Context, name string) (objstore.Object, error) { return objstore.Object{Name: name}, nil }
	if err := t.publish(ctx, name, after.storedState, isThere); err != nil {
		return err
	}

	return filestore.ForEach(leftOver, func(object objstore.Object) error {
		_ = t.bucket.Delete(ctx, object.Name) // or else it stays until the next load has ended
		return nil
	})
}

// commitFile commits a step with one file.
func (t *BucketTarget) commitFile(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	return t.commit(ctx, s, func() ([]string, error) {
		file, err := t.beginUpload(s.Table)
		if err != nil {
			return nil, err
		}
		defer file.close()

		for _, b := range batches {
			if err := file.encoder.Add(b.Rows); err != nil {
				return nil, err
			}
		}
		return []string{file.name}, t.upload(ctx, file)
	})
}

// Create commits a file that has the columns and no rows.
func (t *BucketTarget) Create(ctx context.Context, s *replica.Step) error {
	return t.commitFile(ctx, s, nil)
}

// Write writes one file, if there are rows.
func (t *BucketTarget) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	if len(batches) == 0 {
		return t.commit(ctx, s, func() ([]string, error) { return nil, nil })
	}
	return t.commitFile(ctx, s, batches)
}

// Alter adds columns, with a file that has no rows.
func (t *BucketTarget) Alter(ctx context.Context, s *replica.Step) error {
	if err := checkOnlyAdds(s); err != nil {
		return err
	}
	return t.commitFile(ctx, s, nil)
}

// Stage is only called to adopt a folder, whose files could not be told from ours.
func (t *BucketTarget) Stage(_ context.Context, s *replica.Step) error {
	return cannotAdopt(t.bucket.Location.Join(s.Table.Name.Namespace, s.Table.Name.Table).String())
}

// Rename copies the objects within the store, and removes them. Meanwhile readers of either folder see only some of them.
func (t *BucketTarget) Rename(ctx context.Context, s *replica.Step) (err error) {
	defer func() { err = t.bucket.Classify(err) }()
	from, to := s.From.Name, s.Table.Name

	before, err := t.readState(ctx, from)
	if err != nil {
		return err
	}
	isTaken, _, err := t.Inspect(ctx, to)
	if err != nil {
		return err
	}
	if isTaken || before.Revision != s.State.Revision-1 {
		return replica.ErrConflict
	}

	moving := bucketState{storedState: storedState{Revision: s.State.Revision, State: s.State.Data}, MovedTo: &to, version: before.version}
	if err := t.writeState(ctx, from, moving); err != nil {
		return err
	}
	return t.completeRename(ctx, from, to)
}

// completeRename does what is left of a rename that is committed.
func (t *BucketTarget) completeRename(ctx context.Context, from, to replica.Name) error {
	isMoving := func(s bucketState) bool { return s.MovedTo != nil && *s.MovedTo == to }
	s, err := t.readStored(ctx, from)
	if err != nil || !isMoving(s) {
		return err
	}

	// The state is read again after the listing, which could otherwise have the files of a new table with the old name.
	objects, err := t.list(ctx, t.folder(from))
	if err != nil {
		return err
	}
	if again, err := t.readStored(ctx, from); err != nil || again.version != s.version {
		return err
	}

	err = t.writeState(ctx, to, bucketState{storedState: s.storedState, MovedFrom: &from})
	if err != nil && !errors.Is(err, replica.ErrConflict) {
		return err
	}
	objects = slices.DeleteFunc(objects, func(object objstore.Object) bool { return object.Name == t.stateObject(from) })
	err = filestore.ForEach(objects, func(object objstore.Object) error {
		return t.move(ctx, object, t.folder(to)+path.Base(object.Name))
	})
	if err != nil {
		return err
	}

	request, cancel := inflight.WithGrace(ctx) // a new table may get the former name at once
	defer cancel()
	return t.bucket.Delete(request, t.stateObject(from))
}
