package tierstore

import (
	"context"
	"errors"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/objstore/s3"
)

// Store keeps objects under names without slashes. It is safe for concurrent use.
type Store interface {
	// Create stores the pieces of content, one after the other, and returns when they are durable. The error wraps
	// fs.ErrExist if the name is taken.
	Create(ctx context.Context, name string, content [][]byte) error

	// ReadAt fills b, which must not be empty, with the bytes of an object at an offset. The error wraps fs.ErrNotExist if
	// there is no such object, and ErrTooShort if it ends too early.
	ReadAt(ctx context.Context, name string, b []byte, offset int64) error

	// List returns the sizes of all objects by their names.
	List(ctx context.Context) (map[string]int64, error)

	// Delete removes an object, if there is one.
	Delete(ctx context.Context, name string) error

	// KeepsVersions reports whether a Create has shown that deleted objects stay in the store, as versions.
	KeepsVersions() bool

	// URL returns the address of the store.
	URL() string

	// Close closes idle connections.
	Close()
}

// Op is an operation of a Store.
type Op string

// The operations.
const (
	OpCreate Op = "put"
	OpRead   Op = "get"
	OpList   Op = "list"
	OpDelete Op = "delete"
)

// ErrTooShort means that an object has fewer bytes than were asked for.
var ErrTooShort = objstore.ErrTooShort

// Config says where a store is, and how it is reached.
type Config struct {
	URL string // file:///folder or s3://bucket/prefix

	Endpoint  string // empty: Amazon S3
	Region    string // empty: it is asked for
	AccessKey string // empty: the machine's credentials
	SecretKey string

	Encryption, KMSKey string // see s3.ParseEncryption
	EncryptionSettings s3.EncryptionSettings

	AvoidsDualStack bool // the host names of Amazon S3 are those that have only IPv4
}

// Open returns the store at a URL. It sends no request, and touches no file.
func Open(c Config) (Store, error) {
	// The errors don't quote the URL, since someone may have put a secret into it.
	u, err := url.Parse(c.URL)
	switch {
	case err != nil:
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return nil, errors.New("the URL must have neither credentials nor parameters: they have settings of their own")
	case u.Scheme == "file" && u.Host == "" && filepath.IsAbs(u.Path):
		return &Folder{Path: filepath.Clean(u.Path)}, nil
	case u.Scheme == "s3" && u.Host != "":
		return openS3(c, objstore.Location{Cloud: objstore.S3, Bucket: u.Host, Path: strings.Trim(u.Path, "/")})
	}
	return nil, errors.New("the URL must be file:///absolute/folder or s3://bucket/prefix")
}
