package objstore

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"time"
)

// Bucket is a bucket of S3 or Google Cloud Storage, or a container of Azure Blob Storage. It is safe for concurrent use. The error
// of a request is an [*Error], unless its context has ended.
type Bucket interface {
	// Put stores an object.
	Put(ctx context.Context, name string, content *io.SectionReader, o PutOptions) error

	// Get returns bytes of an object, and the description of the whole object. The error is [ErrTooShort] if the object ends
	// before the offset.
	Get(ctx context.Context, name string, r Range) (io.ReadCloser, Object, error)

	// Stat describes an object, with its label.
	Stat(ctx context.Context, name string) (Object, error)

	// List returns objects in the order of their names. The folders of a page may follow its objects. It ends after an error.
	List(ctx context.Context, q Query) iter.Seq2[Object, error]

	// Copy copies an object as it was listed or described, in the place of any other.
	Copy(ctx context.Context, from Object, to string) error

	// Delete removes an object, if there is one.
	Delete(ctx context.Context, name string) error
}

// Object describes an object.
type Object struct {
	Name     string
	Size     int64
	Modified time.Time
	Version  string // changes with the content
	Label    string // see PutOptions; only Stat sets it

	IsFolder bool // it stands for all names that begin with Name, which ends with a slash
}

// PutOptions say how an object is stored.
type PutOptions struct {
	IsNew    bool   // the error is fs.ErrExist if the name is taken
	Replaces string // a version; the error is ErrChanged if the object has another, or is gone

	// Version, unless it is nil, gets the version of the stored object. That is empty if the store does not tell it, and after an
	// upload in parts.
	Version *string

	// OnVersioned, unless it is nil, is called if the store says that it keeps the object after it is replaced or deleted. Only
	// S3 and Azure say so, and not after an upload in parts.
	OnVersioned func()

	ContentType string
	Label       string            // ASCII text that is kept in the object's metadata
	Tags        map[string]string // only S3 keeps them

	// PartSize lets S3 and Azure take a larger content in parts of about this size, unless the write is conditional. It must be
	// at least 5 MiB. Without it, an object there can't exceed [MaxRequestBytes]. A killed process leaves its parts behind.
	PartSize int64

	// Spread is the time over which an upload in one request is stretched. A burst would hold up other work on the same cores
	// and network.
	Spread time.Duration
}

// IsConditional reports whether the write depends on the object that is there.
func (o PutOptions) IsConditional() bool { return o.IsNew || o.Replaces != "" }

// NoteVersion is called by a [Bucket] when it has stored the object.
func (o PutOptions) NoteVersion(version string) {
	if o.Version != nil {
		*o.Version = version
	}
}

// NoteVersionID is called by a [Bucket] with the ID that versioning has given the object, which is empty without versioning.
func (o PutOptions) NoteVersionID(id string) {
	if isKept := id != "" && id != "null"; isKept && o.OnVersioned != nil { // S3 has that ID while versioning is suspended
		o.OnVersioned()
	}
}

// Range selects bytes of an object. The zero value selects all.
type Range struct {
	Offset  int64
	Length  int64  // at most; 0: up to the end
	Version string // if it is set, the error is ErrChanged or fs.ErrNotExist unless the object has this version
}

// Query selects objects.
type Query struct {
	Prefix      string
	After       string // only names that sort behind this one
	IsRecursive bool   // otherwise the names with a further slash are summed up as folders
	PageSize    int    // 0: the store decides
}

// Bytes returns the content for [Bucket.Put] that a slice has.
func Bytes(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

// ReadAll returns the content of a small object.
func ReadAll(ctx context.Context, b Bucket, name string) ([]byte, Object, error) {
	body, object, err := b.Get(ctx, name, Range{})
	if err != nil {
		return nil, object, err
	}
	defer body.Close()

	content, err := io.ReadAll(body)
	return content, object, Interrupted(ctx, err)
}

// ReadAt fills p, which must not be empty, with one request. The error is [ErrTooShort] if the object ends too early.
func ReadAt(ctx context.Context, b Bucket, name string, p []byte, offset int64) error {
	body, object, err := b.Get(ctx, name, Range{Offset: offset, Length: int64(len(p))})
	if err != nil {
		return err
	}
	defer body.Close()

	if object.Size < offset+int64(len(p)) {
		return ErrTooShort
	}
	_, err = io.ReadFull(body, p)
	return Interrupted(ctx, err)
}

// ErrNoConditions is the error of [CheckConditions] for a store that takes a conditional write for a plain one.
var ErrNoConditions = errors.New("the store ignores If-None-Match, so commits could overwrite each other. Use one with conditional writes")

// CheckConditions returns an error unless an object can be written and removed, but not created twice. The name must be unused.
func CheckConditions(ctx context.Context, b Bucket, name string) error {
	if err := b.Put(ctx, name, Bytes([]byte("check")), PutOptions{IsNew: true}); err != nil {
		return err
	}

	err := b.Put(ctx, name, Bytes([]byte("again")), PutOptions{IsNew: true})
	if err == nil {
		err = ErrNoConditions
	} else if errors.Is(err, ErrExist) {
		err = nil
	}
	return errors.Join(err, b.Delete(ctx, name))
}
