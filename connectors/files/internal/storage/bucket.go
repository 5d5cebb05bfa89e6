package storage

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/internal/objstore"
)

// Bucket is a bucket in any cloud. Its paths have no slash at their start, and its top folder is ".".
type Bucket struct {
	Connection *buckets.Connection
	Prefix     string // of the names that are listed in a folder
}

func (b Bucket) prefixIn(folder string) string {
	if folder == "." {
		return b.Prefix
	}
	return folder + "/" + b.Prefix
}

func objectEntry(o objstore.Object) Entry {
	return Entry{Path: o.Name, Size: o.Size, Version: o.Version, IsWhole: true}
}

func objectOf(e Entry) objstore.Object {
	return objstore.Object{Name: e.Path, Size: e.Size, Version: e.Version}
}

// Check implements [Store].
func (b Bucket) Check(ctx context.Context, folder string) error {
	const patience = 10 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	if err := b.Connection.CheckListing(ctx, b.prefixIn(folder)); err != nil {
		return cmp.Or(b.Connection.CheckBucket(ctx), err)
	}
	return nil
}

// List implements [Store].
func (b Bucket) List(ctx context.Context, folder string, _ func(string) bool, each func(Entry)) error {
	for o, err := range b.Connection.List(ctx, objstore.Query{Prefix: b.prefixIn(folder), IsRecursive: true}) {
		if err != nil {
			return b.Connection.Classify(err)
		}
		if !o.IsFolder {
			each(objectEntry(o))
		}
	}
	return nil
}

// Stat implements [Store].
func (b Bucket) Stat(ctx context.Context, path string) (Entry, error) {
	o, err := b.Connection.Stat(ctx, path)
	return objectEntry(o), b.Connection.Classify(err)
}

// Open implements [Store].
func (b Bucket) Open(ctx context.Context, e Entry) (File, error) {
	return object{objstore.NewReader(ctx, b.Connection, objectOf(e)), b}, nil
}

// Move implements [Store].
func (b Bucket) Move(ctx context.Context, e Entry, to string) error {
	if err := b.Connection.Copy(ctx, objectOf(e), to); err != nil {
		return b.classifyConditional(err)
	}
	if err := CheckUnchanged(ctx, b, e); err != nil { // a copy can take long
		return err
	}
	return b.Remove(ctx, e)
}

// classifyConditional is for requests that name the version of an object. Google Cloud Storage calls an older version missing.
func (b Bucket) classifyConditional(err error) error {
	isReplaced := b.Connection.Location.Cloud == objstore.GCS && errors.Is(err, objstore.ErrNotExist)
	if isReplaced || errors.Is(err, objstore.ErrChanged) {
		return ErrChanged
	}
	return b.Connection.Classify(err)
}

// Write implements [Store].
func (b Bucket) Write(ctx context.Context, path string, content []byte) error {
	return b.Connection.Classify(b.Connection.Put(ctx, path, objstore.Bytes(content), objstore.PutOptions{}))
}

// Remove implements [Store].
func (b Bucket) Remove(ctx context.Context, e Entry) error {
	return b.Connection.Classify(b.Connection.Delete(ctx, e.Path))
}

// Close implements [Store].
func (Bucket) Close() error { return nil }

type object struct {
	*objstore.Reader
	bucket Bucket
}

func (o object) ReadAt(p []byte, offset int64) (int, error) {
	n, err := o.Reader.ReadAt(p, offset)
	return n, o.bucket.classifyConditional(err)
}
