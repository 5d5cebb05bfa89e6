package lake

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

const (
	s3CheckTimeout = 10 * time.Second

	// labelHeader has the label of an object.
	labelHeader = "X-Amz-Meta-Penstock-Contents"

	// checkObject is the name for which validation begins an upload. No such object is ever made.
	checkObject = ".penstock-check"
)

// s3Store keeps the lake in a bucket. A file is written on the local disk, and then put with one conditional request. So
// an object is there whole or not at all (I1), and is never replaced (I2).
type s3Store struct {
	cfg         *Config
	client      *minio.Client
	credentials *credentials.Credentials
	location    location
	encryption  encrypt.ServerSide // may be nil
	stalls      *httpclient.StallWatch
}

// objectName returns the name of the object for a path.
func (s *s3Store) objectName(path string) string {
	if s.location.prefix == "" {
		return path
	}
	return s.location.prefix + "/" + path
}

func (s *s3Store) Check(ctx context.Context, _ store.CheckOptions) error {
	ctx, cancel := context.WithTimeout(ctx, s3CheckTimeout)
	defer cancel()

	if err := s.checkBucket(ctx); err != nil {
		return err
	}
	return s.checkRightToWrite(ctx)
}

func (s *s3Store) checkBucket(ctx context.Context) error {
	bucket, host := s.location.bucket, s.client.EndpointURL().Host

	exists, err := s.client.BucketExists(ctx, bucket)
	if err != nil {
		return connectapi.ConfigErrorf(s.keyAtFault(err), "asking %s for bucket %s: %w", host, bucket, err)
	}
	if !exists {
		return connectapi.ConfigErrorf(s.location.key, "there is no bucket %s at %s", bucket, host)
	}
	return nil
}

// checkRightToWrite begins an upload in parts and aborts it. That needs the same right as putting an object, and the store
// checks the same headers. But it leaves no object, triggers no notification, and needs no right to delete.
func (s *s3Store) checkRightToWrite(ctx context.Context) error {
	client, name := minio.Core{Client: s.client}, s.objectName(checkObject)

	id, err := client.NewMultipartUpload(ctx, s.location.bucket, name, s.putOptions(checkObject, contents{}.label()))
	if minio.ToErrorResponse(err).StatusCode == http.StatusNotImplemented {
		return s.checkHeadersAreImplemented(ctx, err)
	}
	if err != nil {
		return connectapi.ConfigErrorf(s.keyAtFault(err),
			"writing %s into bucket %s: %w; the connector needs s3:PutObject, "+
				"and the bucket must allow its encryption, ACL and tags", name, s.location.bucket, err)
	}

	_ = client.AbortMultipartUpload(ctx, s.location.bucket, name, id) // an upload without parts takes no space
	return nil
}

// checkHeadersAreImplemented finds out what a store has refused as not implemented. If that is the upload in parts, it
// does not matter: the files are not uploaded in parts.
func (s *s3Store) checkHeadersAreImplemented(ctx context.Context, refusal error) error {
	client, name := minio.Core{Client: s.client}, s.objectName(checkObject)

	id, err := client.NewMultipartUpload(ctx, s.location.bucket, name, minio.PutObjectOptions{})
	if err != nil {
		return nil //nolint:nilerr // it says nothing about the headers
	}
	_ = client.AbortMultipartUpload(ctx, s.location.bucket, name, id)

	key := s.location.key
	switch {
	case s.encryption != nil:
		key = "s3.ssea.name"
	case s.cfg.ACL != "":
		key = "s3.acl.canned"
	case s.cfg.TagsObjects:
		key = "s3.object.tagging"
	}
	return connectapi.ConfigErrorf(key,
		"bucket %s does not take the encryption, ACL or tags: %w; set the store up for them, or remove their keys",
		s.location.bucket, refusal)
}

// keyAtFault returns the key of the configuration that most likely has caused an error of a request.
func (s *s3Store) keyAtFault(err error) string {
	if refused, isOfRole := errors.AsType[*roleError](err); isOfRole {
		return refused.key
	}

	switch minio.ToErrorResponse(err).StatusCode {
	case http.StatusForbidden, http.StatusUnauthorized:
		if key, arn := s.cfg.roleARN(); arn != "" {
			return key
		}
		return "aws.access.key.id"
	case http.StatusBadRequest, http.StatusMovedPermanently:
		return s.location.key
	}
	key, _ := s.cfg.endpoint()
	return key
}

// classify turns the error of a request into fs.ErrExist or fs.ErrNotExist, or marks it as retriable if it may go away.
func (s *s3Store) classify(err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	if refused, isOfRole := errors.AsType[*roleError](err); isOfRole && refused.isFinal {
		return connectapi.ConfigError(refused.key, err)
	}

	answer, _ := errors.AsType[minio.ErrorResponse](err)
	switch status := answer.StatusCode; {
	case status == http.StatusPreconditionFailed || answer.Code == "PreconditionFailed":
		return fs.ErrExist
	case answer.Code == "NoSuchKey":
		return fs.ErrNotExist
	case status == http.StatusNotImplemented:
		return fmt.Errorf("%w (if the store has no conditional writes, set enable.conditional.writes=false)", err)
	case status == 0, // no answer came
		status == http.StatusTooManyRequests,
		status == http.StatusRequestTimeout,
		answer.Code == "RequestTimeout", // S3 gives it the status 400
		status == http.StatusConflict,
		status >= http.StatusInternalServerError:
		return connectapi.Retry(err, 0)
	case answer.Code == "ExpiredToken":
		s.credentials.Expire() // by our clock, the session may not be over yet
		return connectapi.Retry(err, 0)
	case status == http.StatusForbidden, status == http.StatusUnauthorized:
		key := s.keyAtFault(answer)
		return connectapi.ConfigErrorf(key,
			"%w; check %s, and that it may do s3:PutObject, s3:GetObject and s3:ListBucket", err, key)
	}
	return err
}

// Create begins a local file without a name, so that a killed task leaves nothing behind.
func (s *s3Store) Create(string) (store.Upload, error) {
	f, err := os.CreateTemp("", "penstock-lake-*")
	if err != nil {
		return nil, fmt.Errorf("beginning a file to upload: %w", err)
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(fmt.Errorf("hiding a file to upload: %w", err), f.Close())
	}
	return &s3Upload{store: s, file: f}, nil
}

func (s *s3Store) RemoveUnfinished(map[string]bool) error { return nil }

func (s *s3Store) Open(ctx context.Context, path string) (store.File, error) {
	options := minio.GetObjectOptions{ServerSideEncryption: s.encryption} // only a customer's key is sent
	object, err := s.client.GetObject(ctx, s.location.bucket, s.objectName(path), options)
	if err != nil {
		return nil, s.classify(err)
	}

	info, err := object.Stat()
	if err != nil {
		return nil, errors.Join(s.classify(err), object.Close())
	}
	return &s3Object{Object: object, store: s, info: info}, nil
}

func (s *s3Store) List(ctx context.Context, prefix, after string, each func(path string)) error {
	options := minio.ListObjectsOptions{Prefix: s.objectName(prefix)}
	if after != "" {
		options.StartAfter = s.objectName(after)
	}

	for object := range s.client.ListObjectsIter(ctx, s.location.bucket, options) {
		if object.Err != nil {
			return s.classify(object.Err)
		}
		each(strings.TrimPrefix(object.Key, s.objectName("")))
	}
	return ctx.Err() // the client ends a canceled listing without an error
}

// putOptions returns the headers of an object.
func (s *s3Store) putOptions(path, label string) minio.PutObjectOptions {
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
			"startOffset": values.Get(metaFirst),
			"endOffset":   values.Get(metaLast),
			"recordCount": values.Get(metaRows),
		}
	}
	return options
}

type s3Object struct {
	*minio.Object
	store *s3Store
	info  minio.ObjectInfo
}

func (o *s3Object) Size() int64   { return o.info.Size }
func (o *s3Object) Label() string { return o.info.Metadata.Get(labelHeader) }

func (o *s3Object) ReadAt(b []byte, offset int64) (int, error) {
	n, err := o.Object.ReadAt(b, offset)
	if err != nil && !errors.Is(err, io.EOF) {
		err = o.store.classify(err)
	}
	return n, err
}

type s3Upload struct {
	store *s3Store
	file  *os.File
	size  int64
}

func (u *s3Upload) Write(b []byte) (int, error) {
	n, err := u.file.Write(b)
	u.size += int64(n)
	return n, err
}

func (u *s3Upload) Publish(ctx context.Context, path string, label string) error {
	s := u.store
	options := s.putOptions(path, label)
	if s.cfg.ConditionalWrites {
		options.SetMatchETagExcept("*")
	} else if err := s.checkIsFree(ctx, path); err != nil {
		return err
	}

	body := io.NewSectionReader(u.file, 0, u.size)
	if _, err := s.client.PutObject(ctx, s.location.bucket, s.objectName(path), body, u.size, options); err != nil {
		return fmt.Errorf("putting object %s into bucket %s: %w", s.objectName(path), s.location.bucket, s.classify(err))
	}
	return nil
}

// checkIsFree returns fs.ErrExist if there is an object for a path.
func (s *s3Store) checkIsFree(ctx context.Context, path string) error {
	object, err := s.Open(ctx, path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("looking for object %s: %w", s.objectName(path), err)
	}
	return errors.Join(fs.ErrExist, object.Close())
}

func (u *s3Upload) Discard() error {
	return u.file.Close()
}
