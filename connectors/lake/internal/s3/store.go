package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/s3client"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/files"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

const (
	checkTimeout = 10 * time.Second

	// labelHeader has the label of an object.
	labelHeader = "X-Amz-Meta-Penstock-Contents"

	// CheckObject is the name for which validation begins an upload. No such object is ever made.
	CheckObject = ".penstock-check"
)

// Store keeps the lake in a bucket. A file is written on the local disk, and then put with one conditional request. So
// an object is there whole or not at all, and is never replaced.
type Store struct {
	*s3client.Connection

	cfg        *config.Settings
	location   config.Destination
	encryption encrypt.ServerSide // may be nil
	needsMD5   atomic.Bool        // the bucket has refused an upload without a checksum
}

// objectName returns the name of the object for a path.
func (s *Store) objectName(path string) string {
	if s.location.Prefix == "" {
		return path
	}
	return s.location.Prefix + "/" + path
}

// Check implements [store.Store].
func (s *Store) Check(ctx context.Context, _ store.CheckOptions) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	if err := s.CheckBucket(ctx, s.location.Bucket); err != nil {
		return err
	}
	return s.checkRightToWrite(ctx)
}

// checkRightToWrite begins an upload in parts and aborts it. That needs the same right as putting an object, and the store
// checks the same headers. But it leaves no object, triggers no notification, and needs no right to delete.
func (s *Store) checkRightToWrite(ctx context.Context) error {
	client, name := minio.Core{Client: s.Client}, s.objectName(CheckObject)

	id, err := client.NewMultipartUpload(ctx, s.location.Bucket, name, s.putOptions(CheckObject, files.Contents{}.Label()))
	if minio.ToErrorResponse(err).StatusCode == http.StatusNotImplemented {
		return s.checkHeadersAreImplemented(ctx, err)
	}
	if err != nil {
		return connectapi.ConfigErrorf(s.KeyAtFault(err),
			"writing %s into bucket %s: %w; the connector needs s3:PutObject, "+
				"and the bucket must allow its encryption, ACL and tags", name, s.location.Bucket, err)
	}

	_ = client.AbortMultipartUpload(ctx, s.location.Bucket, name, id) // an upload without parts takes no space
	return nil
}

// checkHeadersAreImplemented finds out what a store has refused as not implemented. If that is the upload in parts, it
// does not matter: the files are not uploaded in parts.
func (s *Store) checkHeadersAreImplemented(ctx context.Context, refusal error) error {
	client, name := minio.Core{Client: s.Client}, s.objectName(CheckObject)

	id, err := client.NewMultipartUpload(ctx, s.location.Bucket, name, minio.PutObjectOptions{})
	if err != nil {
		return nil //nolint:nilerr // it says nothing about the headers
	}
	_ = client.AbortMultipartUpload(ctx, s.location.Bucket, name, id)

	key := s.location.Key
	switch {
	case s.encryption != nil:
		key = "s3.ssea.name"
	case s.cfg.ACL != "":
		key = "s3.acl.canned"
	case s.cfg.TagsObjects:
		key = "s3.object.tagging"
	}
	return connectapi.ConfigErrorf(key,
		"bucket %s does not take the encryption, ACL or tags: %w; set the store up for them, or remove their settings",
		s.location.Bucket, refusal)
}

// classify is [s3client.Connection.Classify], with a hint at the only header that a store may lack.
func (s *Store) classify(err error) error {
	if answer, _ := errors.AsType[minio.ErrorResponse](err); answer.StatusCode == http.StatusNotImplemented {
		return fmt.Errorf("%w (if the store has no conditional writes, set enable.conditional.writes=false)", err)
	}
	return s.Classify(err)
}

// Create begins a local file.
func (s *Store) Create(string) (store.Upload, error) {
	f, err := store.NewSpool()
	if err != nil {
		return nil, err
	}
	return &upload{Spool: f, store: s}, nil
}

// RemoveUnfinished implements [store.Store].
func (s *Store) RemoveUnfinished(map[string]bool) error { return nil }

// Open implements [store.Store].
func (s *Store) Open(ctx context.Context, path string) (store.File, error) {
	options := minio.GetObjectOptions{ServerSideEncryption: s.encryption} // only a customer's key is sent
	found, err := s.Client.GetObject(ctx, s.location.Bucket, s.objectName(path), options)
	if err != nil {
		return nil, s.classify(err)
	}

	info, err := found.Stat()
	if err != nil {
		return nil, errors.Join(s.classify(err), found.Close())
	}
	return &object{Object: found, store: s, info: info}, nil
}

// List implements [store.Store].
func (s *Store) List(ctx context.Context, prefix, after string, each func(path string)) error {
	options := minio.ListObjectsOptions{Prefix: s.objectName(prefix)}
	if after != "" {
		options.StartAfter = s.objectName(after)
	}

	for found := range s.Client.ListObjectsIter(ctx, s.location.Bucket, options) {
		if found.Err != nil {
			return s.classify(found.Err)
		}
		each(strings.TrimPrefix(found.Key, s.objectName("")))
	}
	return ctx.Err() // the client ends a canceled listing without an error
}

// putOptions returns the headers of an object.
func (s *Store) putOptions(path, label string) minio.PutObjectOptions {
	options := minio.PutObjectOptions{
		DisableMultipart:     true,
		ServerSideEncryption: s.encryption,
		UserMetadata:         map[string]string{labelHeader: label},
	}

	if strings.HasSuffix(path, ".parquet") {
		options.ContentType = "application/vnd.apache.parquet"
	}
	if s.cfg.ACL != "" {
		options.UserMetadata["X-Amz-Acl"] = s.cfg.ACL
	}
	if s.cfg.TagsObjects {
		values, _ := url.ParseQuery(label) // it is our own
		options.UserTags = map[string]string{
			"startOffset": values.Get(files.MetaFirst),
			"endOffset":   values.Get(files.MetaLast),
			"recordCount": values.Get(files.MetaRows),
		}
	}
	return options
}

type object struct {
	*minio.Object
	store *Store
	info  minio.ObjectInfo
}

func (o *object) Size() int64   { return o.info.Size }
func (o *object) Label() string { return o.info.Metadata.Get(labelHeader) }

func (o *object) ReadAt(b []byte, offset int64) (int, error) {
	n, err := o.Object.ReadAt(b, offset)
	if err != nil && !errors.Is(err, io.EOF) {
		err = o.store.classify(err)
	}
	return n, err
}

type upload struct {
	*store.Spool
	store *Store
}

func (u *upload) Publish(ctx context.Context, path string, label string) error {
	s := u.store
	options := s.putOptions(path, label)
	if s.cfg.ConditionalWrites {
		options.SetMatchETagExcept("*")
	}

	// Stores other than Amazon's may ignore the condition, as Google Cloud Storage does.
	if !s.cfg.ConditionalWrites || !s3utils.IsAmazonEndpoint(*s.Client.EndpointURL()) {
		if err := s.checkIsFree(ctx, path); err != nil {
			return err
		}
	}

	options.SendContentMd5 = s.needsMD5.Load()
	err := u.put(ctx, path, options)
	if !options.SendContentMd5 && asksForChecksum(err) {
		s.needsMD5.Store(true)
		options.SendContentMd5 = true
		err = u.put(ctx, path, options)
	}
	if err != nil {
		return fmt.Errorf("putting object %s into bucket %s: %w", s.objectName(path), s.location.Bucket, s.classify(err))
	}
	return nil
}

func (u *upload) put(ctx context.Context, path string, options minio.PutObjectOptions) error {
	s, body := u.store, u.Content()
	_, err := s.Client.PutObject(ctx, s.location.Bucket, s.objectName(path), body, body.Size(), options)
	return err
}

// asksForChecksum reports whether an upload was refused for the lack of one, as a bucket with Object Lock does. Other
// buckets get none, since it takes another pass over the file.
func asksForChecksum(err error) bool {
	answer := minio.ToErrorResponse(err)
	return answer.StatusCode == http.StatusBadRequest && strings.Contains(strings.ToLower(answer.Message), "content-md5")
}

// checkIsFree returns fs.ErrExist if there is an object for a path.
func (s *Store) checkIsFree(ctx context.Context, path string) error {
	found, err := s.Open(ctx, path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("looking for object %s: %w", s.objectName(path), err)
	}
	return errors.Join(fs.ErrExist, found.Close())
}
