package tables

import (
	"context"
	"errors"
	"io"
	iofs "io/fs"
	"net/url"
	"path"
	"strings"
	"time"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/bytecache"
	"github.com/penstockio/penstock/connectors/tableformats/internal/objects"
	"github.com/penstockio/penstock/internal/objstore"
)

// KeyPrefix is what the settings of a connector have before the name of a property.
const KeyPrefix = "iceberg.catalog."

// The library opens the storage of a table through a global registry, so the clients of a catalog come with the context.
type clientsKey struct{}

// withClients returns the context for calls of the library that may open the storage.
func (c *Catalog) withClients(ctx context.Context) context.Context {
	return context.WithValue(ctx, clientsKey{}, c.clients)
}

func init() {
	for _, scheme := range []string{"s3", "s3a", "s3n", "gs", "abfs", "abfss", "wasb", "wasbs"} {
		iceio.Register(scheme, func(ctx context.Context, _ *url.URL, properties map[string]string) (iceio.IO, error) {
			clients, isOfCatalog := ctx.Value(clientsKey{}).(*objects.Clients)
			if !isOfCatalog {
				clients = objects.NewClients(KeyPrefix)
			}
			return bucketFS{ctx: ctx, clients: clients, properties: properties}, nil
		})
	}
}

// bucketFS is the library's file system for all object stores. Its names are whole URLs.
type bucketFS struct {
	ctx        context.Context // of its credentials, and of reads from its open files
	clients    *objects.Clients
	properties objects.Properties

	// reopen asks the library for the file system of the same table. The library renews the credentials that a catalog has
	// given out only then, and a load or a compaction can take longer than they last. It may be nil.
	reopen func(context.Context) (iceio.IO, error)

	cached                  *bytecache.Cache[[]byte] // may be nil
	readsCache, writesCache bool
}

// bucketAt returns a bucket with the latest credentials. If they can't be renewed, it has the first ones, which may still be
// valid: not every catalog that gives out credentials has an endpoint that renews them.
func (fs bucketFS) bucketAt(location objstore.Location) (filestore.Bucket, error) {
	properties := fs.properties
	if fs.reopen != nil {
		// The library keeps the new file system with this context, so the context can't have a timeout.
		if latest, err := fs.reopen(fs.ctx); err == nil {
			properties = latest.(bucketFS).properties
		}
	}
	return fs.clients.Open(fs.ctx, location, properties)
}

// renewingBucket reads with the latest credentials, since a file may be open for long.
type renewingBucket struct {
	objstore.Bucket
	fs       bucketFS
	location objstore.Location
}

func (b renewingBucket) Get(ctx context.Context, name string, r objstore.Range) (io.ReadCloser, objstore.Object, error) {
	latest, err := b.fs.bucketAt(b.location)
	if err != nil {
		return nil, objstore.Object{}, err
	}
	return latest.Get(ctx, name, r)
}

// with calls use with the bucket of a URL, whose Folder is the location of the object.
func (fs bucketFS) with(op, name string, use func(filestore.Bucket) error) error {
	location, err := objstore.ParseLocation(name)
	if err != nil {
		return &iofs.PathError{Op: op, Path: name, Err: err}
	}
	bucket, err := fs.bucketAt(location)
	if err != nil {
		return err
	}

	if err := use(bucket); err != nil {
		return &iofs.PathError{Op: op, Path: name, Err: filestore.Explain(bucket.Connection, err)}
	}
	return nil
}

// headBytes is how much of a file is read when it is opened. So manifests and the files of most commits take one request.
const headBytes = 1 << 20

func (fs bucketFS) Open(ctx context.Context, name string) (iceio.File, error) {
	if fs.readsCache {
		if content, isCached := fs.cached.Get(name); isCached {
			return cachedFile{objstore.Bytes(content), name}, nil
		}
	}

	f := &bucketFile{}
	err := fs.with("open", name, func(b filestore.Bucket) error {
		body, object, err := b.Get(ctx, b.Folder.Path, objstore.Range{Length: headBytes})
		if errors.Is(err, objstore.ErrTooShort) { // it is empty
			body, err = io.NopCloser(strings.NewReader("")), nil
		}
		if err != nil {
			return err
		}
		defer body.Close()

		object.Version = "" // Iceberg's files never change
		f.bucket, f.head = b, make([]byte, min(object.Size, headBytes))
		f.rest = objstore.NewReader(fs.ctx, renewingBucket{b.Connection, fs, b.Folder}, object)
		f.SectionReader = io.NewSectionReader(readerAtFunc(f.readAt), 0, object.Size)
		_, err = io.ReadFull(body, f.head)
		return objstore.Interrupted(ctx, err)
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

type cachedFile struct {
	*io.SectionReader
	name string
}

func (f cachedFile) Stat() (iofs.FileInfo, error) {
	return objectInfo{objstore.Object{Name: f.name, Size: f.Size()}}, nil
}

func (cachedFile) Close() error { return nil }

type readerAtFunc func(p []byte, offset int64) (int, error)

func (f readerAtFunc) ReadAt(p []byte, offset int64) (int, error) { return f(p, offset) }

type bucketFile struct {
	*io.SectionReader
	bucket filestore.Bucket
	head   []byte
	rest   *objstore.Reader
}

func (f *bucketFile) readAt(p []byte, offset int64) (n int, err error) {
	if offset < int64(len(f.head)) {
		n = copy(p, f.head[offset:])
	}
	if n == len(p) {
		return n, nil
	}
	more, err := f.rest.ReadAt(p[n:], offset+int64(n))
	return n + more, filestore.Explain(f.bucket.Connection, err)
}

// Read reads ahead, since the library takes large manifests in small pieces.
func (f *bucketFile) Read(p []byte) (int, error) {
	offset, _ := f.Seek(0, io.SeekCurrent) // that can't fail
	if have := int64(len(f.head)); offset <= have && offset+int64(len(p)) > have && have < f.Size() {
		more := make([]byte, min(have, f.Size()-have))
		if _, err := f.readAt(more, have); err != nil {
			return 0, err
		}
		f.head = append(f.head, more...)
	}
	return f.SectionReader.Read(p)
}

func (f *bucketFile) Stat() (iofs.FileInfo, error) { return objectInfo{f.rest.Object}, nil }
func (f *bucketFile) Close() error                 { return f.rest.Close() }

type objectInfo struct{ object objstore.Object }

func (i objectInfo) Name() string       { return path.Base(i.object.Name) }
func (i objectInfo) Size() int64        { return i.object.Size }
func (i objectInfo) ModTime() time.Time { return i.object.Modified }
func (objectInfo) Mode() iofs.FileMode  { return 0 }
func (objectInfo) IsDir() bool          { return false }
func (objectInfo) Sys() any             { return nil }

func (fs bucketFS) Create(ctx context.Context, name string) (iceio.FileWriter, error) {
	return &bucketUpload{ctx: ctx, fs: fs, name: name}, nil
}

// bucketUpload is stored when it is closed.
type bucketUpload struct {
	objstore.Spool
	ctx      context.Context
	fs       bucketFS
	name     string
	isClosed bool
}

func (u *bucketUpload) ReadFrom(r io.Reader) (int64, error) { return io.Copy(&u.Spool, r) }

func (u *bucketUpload) Close() error {
	if u.isClosed {
		return nil
	}
	u.isClosed = true
	return errors.Join(u.fs.put(u.ctx, u.name, u.Content()), u.Spool.Close())
}

// Abort frees an upload without storing it.
func (u *bucketUpload) Abort() {
	u.isClosed = true
	_ = u.Spool.Close()
}

func (fs bucketFS) WriteFile(ctx context.Context, name string, content []byte) error {
	return fs.put(ctx, name, objstore.Bytes(content))
}

// maxCachedFileBytes is the size of the largest file that is kept when it is written.
const maxCachedFileBytes = 8 << 20

func (fs bucketFS) put(ctx context.Context, name string, content *io.SectionReader) error {
	err := fs.with("write", name, func(b filestore.Bucket) error { return b.Put(ctx, b.Folder.Path, content, objstore.PutOptions{}) })
	if err == nil && fs.writesCache && content.Size() <= maxCachedFileBytes {
		kept := make([]byte, content.Size())
		if n, _ := content.ReadAt(kept, 0); n == len(kept) {
			fs.cached.Add(name, kept, content.Size())
		}
	}
	return err
}

func (fs bucketFS) Remove(ctx context.Context, name string) error {
	if fs.cached != nil {
		fs.cached.Remove(name)
	}
	return fs.with("remove", name, func(b filestore.Bucket) error { return b.Delete(ctx, b.Folder.Path) })
}

// WalkDir visits the files below a folder, and no folders.
func (fs bucketFS) WalkDir(ctx context.Context, root string, visit iofs.WalkDirFunc) error {
	return fs.with("list", root, func(b filestore.Bucket) error {
		prefix := b.Folder.Prefix()
		for object, err := range b.Connection.List(ctx, objstore.Query{Prefix: prefix, IsRecursive: true}) {
			if err == nil && !object.IsFolder {
				name := strings.TrimSuffix(root, "/") + "/" + strings.TrimPrefix(object.Name, prefix)
				err = visit(name, iofs.FileInfoToDirEntry(objectInfo{object}), nil)
			}
			if errors.Is(err, iofs.SkipAll) {
				return nil
			} else if err != nil {
				return err
			}
		}
		return nil
	})
}
