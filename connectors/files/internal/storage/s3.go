package storage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/s3client"
)

// S3 is a bucket. Its paths have no slash at their start, and its top folder is ".".
type S3 struct {
	*s3client.Connection
	Bucket string
	Prefix string // of the names that are listed in a folder
}

func (s S3) prefixIn(folder string) string {
	if folder == "." {
		return s.Prefix
	}
	return folder + "/" + s.Prefix
}

func objectEntry(o minio.ObjectInfo) Entry {
	return Entry{Path: o.Key, Size: o.Size, Version: strings.Trim(o.ETag, `"`), IsWhole: true}
}

// Check implements [Store].
func (s S3) Check(ctx context.Context, folder string) error {
	const patience = 10 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	for first := range s.Client.ListObjectsIter(ctx, s.Bucket, minio.ListObjectsOptions{Prefix: s.prefixIn(folder), MaxKeys: 1}) {
		if first.Err == nil {
			break
		}
		return cmp.Or(s.CheckBucket(ctx, s.Bucket), connectapi.ConfigError(s.KeyAtFault(first.Err), first.Err))
	}
	return nil
}

// List implements [Store].
func (s S3) List(ctx context.Context, folder string, _ func(string) bool, each func(Entry)) error {
	for o := range s.Client.ListObjectsIter(ctx, s.Bucket, minio.ListObjectsOptions{Prefix: s.prefixIn(folder), Recursive: true}) {
		if o.Err != nil {
			return s.Classify(o.Err)
		}
		each(objectEntry(o))
	}
	return ctx.Err() // the client ends a canceled listing without an error
}

// Stat implements [Store].
func (s S3) Stat(ctx context.Context, path string) (Entry, error) {
	o, err := s.Client.StatObject(ctx, s.Bucket, path, minio.StatObjectOptions{})
	return objectEntry(o), s.Classify(err)
}

// Open implements [Store].
func (s S3) Open(ctx context.Context, e Entry) (File, error) {
	return &object{ctx: ctx, store: s, entry: e, offset: -1}, nil
}

// Move implements [Store].
func (s S3) Move(ctx context.Context, e Entry, to string) (err error) {
	const maxCopyBytes = 5 << 30 // of one request
	source := minio.CopySrcOptions{Bucket: s.Bucket, Object: e.Path, MatchETag: e.Version}
	if target := (minio.CopyDestOptions{Bucket: s.Bucket, Object: to}); e.Size <= maxCopyBytes {
		_, err = s.Client.CopyObject(ctx, target, source)
	} else {
		_, err = s.Client.ComposeObject(ctx, target, source)
	}

	if err != nil {
		return s.classifyConditional(err)
	}
	if err := CheckUnchanged(ctx, s, e); err != nil { // a copy can take long
		return err
	}
	return s.Remove(ctx, e)
}

// classifyConditional is for requests that name the version of an object.
func (s S3) classifyConditional(err error) error {
	if err = s.Classify(err); errors.Is(err, fs.ErrExist) {
		return ErrChanged
	}
	return err
}

// Write implements [Store].
func (s S3) Write(ctx context.Context, path string, content []byte) error {
	_, err := s.Client.PutObject(ctx, s.Bucket, path, bytes.NewReader(content), int64(len(content)), minio.PutObjectOptions{})
	return s.Classify(err)
}

// Remove implements [Store].
func (s S3) Remove(ctx context.Context, e Entry) error {
	return s.Classify(s.Client.RemoveObject(ctx, s.Bucket, e.Path, minio.RemoveObjectOptions{}))
}

// Close implements [Store].
func (S3) Close() error { return nil }

// object reads one version of an object. Large reads that follow each other share a request.
type object struct {
	ctx   context.Context
	store S3
	entry Entry

	body        io.ReadCloser // may be nil
	offset, end int64         // of what is left of it
}

func (o *object) ReadAt(b []byte, offset int64) (int, error) {
	wanted := b[:max(min(int64(len(b)), o.entry.Size-offset), 0)]
	if len(wanted) > 0 && !o.readOn(wanted, offset) {
		if err := o.request(wanted, offset); err != nil {
			return 0, o.store.classifyConditional(err)
		}
	}

	o.offset = offset + int64(len(wanted))
	if len(wanted) < len(b) {
		return len(wanted), io.EOF
	}
	return len(b), nil
}

// readOn reports whether the last request has had the bytes. The server ends one that is not read for a while.
func (o *object) readOn(b []byte, offset int64) bool {
	if o.body == nil || offset != o.offset || offset+int64(len(b)) > o.end {
		return false
	}
	_, err := io.ReadFull(o.body, b)
	return err == nil
}

func (o *object) request(b []byte, offset int64) (err error) {
	const largeRead = 512 << 10
	_ = o.Close() // nothing was written
	if o.end = offset + int64(len(b)); offset == o.offset && len(b) >= largeRead {
		o.end = o.entry.Size
	}

	var options minio.GetObjectOptions
	if err := errors.Join(options.SetRange(offset, o.end-1), options.SetMatchETag(o.entry.Version)); err != nil {
		return err
	}
	body, _, _, err := minio.Core{Client: o.store.Client}.GetObject(o.ctx, o.store.Bucket, o.entry.Path, options)
	if err != nil {
		return err
	}

	o.body = body
	_, err = io.ReadFull(body, b)
	return err
}

func (o *object) Close() error {
	body := o.body
	if o.body = nil; body == nil {
		return nil
	}
	return body.Close()
}
