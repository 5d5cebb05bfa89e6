package objstore

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"io/fs"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/penstockio/penstock/internal/s3auth"
)

// S3 keeps objects under a prefix of a bucket.
type S3 struct {
	client      minio.Core
	transport   *http.Transport
	machine     *s3auth.Machine
	credentials *credentials.Credentials

	bucket string
	prefix string // empty, or it ends with a slash

	// The server checks each upload against a CRC-32C, which costs next to nothing. One that does not know that checksum
	// gets an MD5 instead.
	needsMD5 atomic.Bool
}

func newS3(c Config, bucket, prefix string) (*S3, error) {
	s := &S3{machine: s3auth.NewMachine(), bucket: bucket, prefix: strings.TrimPrefix(prefix+"/", "/")}
	if (c.AccessKey == "") != (c.SecretKey == "") {
		return nil, errors.New("an access key id and its secret access key must be set together")
	}
	s.credentials = s.machine.Credentials(c.AccessKey, c.SecretKey)

	host, options := "s3.amazonaws.com", &minio.Options{Creds: s.credentials, Secure: true, Region: c.Region, MaxRetries: 1}
	if c.Endpoint != "" {
		u, ok := s3auth.ParseEndpoint(c.Endpoint)
		if !ok || u.User != nil {
			return nil, errors.New("the endpoint must be http(s)://host:port")
		}
		host, options.Secure = u.Host, u.Scheme == "https"
	}

	var err error
	if s.transport, err = minio.DefaultTransport(options.Secure); err != nil {
		return nil, err
	}
	options.Transport = s.transport
	if s.client.Client, err = minio.New(host, options); err != nil {
		return nil, fmt.Errorf("making a client of %s: %w", host, err)
	}
	s.client.SetS3EnableDualstack(!c.AvoidsDualStack)
	return s, nil
}

// URL implements Store.
func (s *S3) URL() string { return strings.TrimSuffix("s3://"+s.bucket+"/"+s.prefix, "/") }

// Close implements Store.
func (s *S3) Close() { s.transport.CloseIdleConnections() }

// Create implements Store.
func (s *S3) Create(ctx context.Context, name string, content [][]byte) error {
	options := minio.PutObjectOptions{DisableContentSha256: true}
	options.SetMatchETagExcept("*")

	var md5Sum, crc string
	if s.needsMD5.Load() {
		md5Sum = checksum(md5.New(), content)
	} else {
		crc = checksum(crc32.New(crc32.MakeTable(crc32.Castagnoli)), content)
		options.UserMetadata = map[string]string{minio.ChecksumCRC32C.Key(): crc}
	}

	size := 0
	for _, piece := range content {
		size += len(piece)
	}
	body := net.Buffers(slices.Clone(content))
	stored, err := s.client.PutObject(ctx, s.bucket, s.prefix+name, paced(ctx, &body, size), int64(size), md5Sum, "", options)

	if crc != "" && refusesChecksum(err) {
		s.needsMD5.Store(true)
		return s.Create(ctx, name, content)
	}
	if crc != "" && err == nil && stored.ChecksumCRC32C != crc {
		s.needsMD5.Store(true)
	}
	return s.classify(err)
}

// refusesChecksum reports whether an upload may have failed because the server does not know its kind of checksum.
func refusesChecksum(err error) bool {
	code := minio.ToErrorResponse(err).Code
	return code == "NotImplemented" || code == "InvalidArgument" || code == "InvalidRequest"
}

func checksum(h hash.Hash, content [][]byte) string {
	for _, piece := range content {
		h.Write(piece)
	}
	return base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// ReadAt implements Store.
func (s *S3) ReadAt(ctx context.Context, name string, b []byte, offset int64) error {
	var options minio.GetObjectOptions
	if err := options.SetRange(offset, offset+int64(len(b))-1); err != nil {
		return err
	}
	body, info, _, err := s.client.GetObject(ctx, s.bucket, s.prefix+name, options)
	if err != nil {
		return s.classify(err)
	}
	defer body.Close()

	switch {
	case info.Size > int64(len(b)):
		return errors.New("the server ignores the range of a request")
	case info.Size >= 0 && info.Size < int64(len(b)):
		return ErrTooShort
	}
	_, err = io.ReadFull(body, b)
	return err
}

// List implements Store.
func (s *S3) List(ctx context.Context) (map[string]int64, error) {
	sizes := map[string]int64{}
	for object := range s.client.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.prefix}) {
		if object.Err != nil {
			return nil, s.classify(object.Err)
		}
		if name := strings.TrimPrefix(object.Key, s.prefix); !strings.Contains(name, "/") {
			sizes[name] = object.Size
		}
	}
	return sizes, ctx.Err() // the listing ends silently with its context
}

// Delete implements Store.
func (s *S3) Delete(ctx context.Context, name string) error {
	err := s.classify(s.client.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{}))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// classify turns the error of a request into one of those that Store names, if it is one.
func (s *S3) classify(err error) error {
	if err == nil {
		return nil
	}

	response, isResponse := errors.AsType[minio.ErrorResponse](err)
	switch {
	case !isResponse: // it may wrap fs.ErrNotExist, for a file of credentials
		return errors.New(err.Error())
	case response.StatusCode == http.StatusPreconditionFailed:
		return fs.ErrExist
	case response.Code == "NoSuchKey":
		return fs.ErrNotExist
	case response.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		return ErrTooShort
	case response.Code == "ExpiredToken":
		s.credentials.Expire() // by our clock, the session may not be over yet
	case response.StatusCode == http.StatusForbidden:
		return fmt.Errorf("%w; check the clock, the credentials, and that they allow s3:GetObject, s3:PutObject, "+
			"s3:DeleteObject and s3:ListBucket", s.machine.Explain(err))
	}
	return err
}
