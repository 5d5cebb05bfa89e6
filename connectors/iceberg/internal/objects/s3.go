package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// requestTimeout is enough for the largest file that the sinks write, at 1 MB/s.
const requestTimeout = 3 * time.Minute

// S3Options say how a bucket is reached. What is empty comes from AWS's environment variables and files, or from the machine.
type S3Options struct {
	Bucket, Prefix                     string
	Endpoint, Region                   string
	AccessKey, SecretKey, SessionToken string
}

// bucket is the Store for a prefix in S3.
type bucket struct {
	client       *s3.Client
	name, prefix string
}

// OpenS3 returns the store for a prefix in a bucket that has conditional writes. It connects to nothing.
func OpenS3(ctx context.Context, o S3Options) (Store, error) {
	config, err := awsconfig.LoadDefaultConfig(ctx)
	if err != nil {
		return nil, err
	}
	config.Region = cmp.Or(o.Region, config.Region, "us-east-1")
	if o.AccessKey != "" {
		config.Credentials = credentials.NewStaticCredentialsProvider(o.AccessKey, o.SecretKey, o.SessionToken)
	}

	client := s3.NewFromConfig(config, func(client *s3.Options) {
		client.DisableLogOutputChecksumValidationSkipped = true
		if o.Endpoint != "" { // not all other stores know the newer checksums
			client.BaseEndpoint, client.UsePathStyle = &o.Endpoint, true
			client.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
			client.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
		}
	})
	return bucket{client, o.Bucket, strings.Trim(o.Prefix, "/")}, nil
}

func (b bucket) keyOf(name string) *string { return aws.String(path.Join(b.prefix, name)) }

func (b bucket) URL() string { return "s3://" + path.Join(b.name, b.prefix) }

func (b bucket) Sub(path string) Store { return bucket{b.client, b.name, *b.keyOf(path)} }

// request runs a request for a file, and says what its error means (I2).
func (b bucket) request(ctx context.Context, path string, run func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := run(limited)
	if err == nil || ctx.Err() != nil {
		return err
	}

	var response interface{ HTTPStatusCode() int }
	var refusal interface{ ErrorCode() string }
	status, code := 0, ""
	if errors.As(err, &response) && errors.As(err, &refusal) {
		status, code = response.HTTPStatusCode(), refusal.ErrorCode()
	}

	err = fmt.Errorf("%s: %w", b.Sub(path).URL(), err)
	switch {
	case code == "NoSuchBucket":
		return connectapi.Retry(fmt.Errorf("bucket %s does not exist. Create it: %w", b.name, err), 0)
	case status == http.StatusNotFound:
		return fmt.Errorf("%w: %w", fs.ErrNotExist, err)
	case status == http.StatusPreconditionFailed:
		return fmt.Errorf("%w: %w", fs.ErrExist, err)
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return fmt.Errorf("%w. Check s3.access-key-id and s3.secret-access-key, and that they may get, put, list and "+
			"delete objects: %w", ErrDenied, err)
	case status == 0, status == http.StatusConflict, status == http.StatusTooManyRequests, code == "RequestTimeout",
		status >= http.StatusInternalServerError && status != http.StatusNotImplemented:
		return connectapi.Retry(err, 0)
	}
	return err
}

// get passes the body of a file to read. span is a range of HTTP, or nil.
func (b bucket) get(ctx context.Context, path string, span *string, read func(io.Reader) error) error {
	return b.request(ctx, path, func(ctx context.Context) error {
		object, err := b.client.GetObject(ctx, &s3.GetObjectInput{Bucket: &b.name, Key: b.keyOf(path), Range: span})
		if err != nil {
			return err
		}
		return errors.Join(read(object.Body), object.Body.Close())
	})
}

func (b bucket) Read(ctx context.Context, path string) (contents []byte, err error) {
	err = b.get(ctx, path, nil, func(body io.Reader) (err error) {
		contents, err = io.ReadAll(body)
		return err
	})
	return contents, err
}

func (b bucket) Open(ctx context.Context, path string) (Reader, error) {
	return object{ctx, b, path}, nil
}

type object struct {
	ctx    context.Context
	bucket bucket
	path   string
}

func (o object) ReadAt(p []byte, offset int64) (n int, err error) {
	if len(p) == 0 {
		return 0, nil
	}
	span := fmt.Sprintf("bytes=%d-%d", offset, offset+int64(len(p))-1)
	err = o.bucket.get(o.ctx, o.path, &span, func(body io.Reader) (err error) {
		n, err = io.ReadFull(body, p)
		return err
	})
	return n, err
}

func (object) Close() error { return nil }

// Create begins a local file without a name, so that a killed process leaves nothing behind.
func (b bucket) Create(path string) (Upload, error) {
	file, err := os.CreateTemp("", "penstock-upload-")
	if err != nil {
		return nil, fmt.Errorf("beginning a file to upload: %w", err)
	}
	os.Remove(file.Name())
	return &s3Upload{file, b, path}, nil
}

type s3Upload struct {
	*os.File
	bucket bucket
	path   string
}

func (u *s3Upload) Publish(ctx context.Context) error    { return u.put(ctx, nil) }
func (u *s3Upload) PublishNew(ctx context.Context) error { return u.put(ctx, aws.String("*")) }
func (u *s3Upload) Close()                               { _ = u.File.Close() }

func (u *s3Upload) put(ctx context.Context, ifNoneMatch *string) error {
	size, err := u.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}

	b := u.bucket
	input := &s3.PutObjectInput{Bucket: &b.name, Key: b.keyOf(u.path), Body: io.NewSectionReader(u, 0, size), IfNoneMatch: ifNoneMatch}
	return b.request(ctx, u.path, func(ctx context.Context) error {
		_, err := b.client.PutObject(ctx, input, func(o *s3.Options) {
			if ifNoneMatch != nil { // a second attempt would take the first one's file for that of another writer
				o.RetryMaxAttempts = 1
			}
		})
		return err
	})
}

func (b bucket) Move(ctx context.Context, from, to string) error {
	source := (&url.URL{Path: b.name + "/" + *b.keyOf(from)}).EscapedPath()
	err := b.request(ctx, from, func(ctx context.Context) error {
		_, err := b.client.CopyObject(ctx, &s3.CopyObjectInput{Bucket: &b.name, Key: b.keyOf(to), CopySource: &source})
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		_, err = object{ctx, b, to}.ReadAt(make([]byte, 1), 0)
	}
	if err != nil {
		return err
	}
	return b.Remove(ctx, from)
}

func (b bucket) List(ctx context.Context, folder, after string) (files []Entry, _ error) {
	prefix := strings.TrimPrefix(*b.keyOf(folder)+"/", "/")
	input := &s3.ListObjectsV2Input{Bucket: &b.name, Prefix: &prefix, Delimiter: aws.String("/")}
	if after != "" {
		input.StartAfter = aws.String(prefix + after)
	}

	for pages := s3.NewListObjectsV2Paginator(b.client, input); pages.HasMorePages(); {
		var page *s3.ListObjectsV2Output
		err := b.request(ctx, folder, func(ctx context.Context) (err error) {
			page, err = pages.NextPage(ctx)
			return err
		})
		if err != nil {
			return nil, err
		}

		for _, found := range page.Contents {
			if name := strings.TrimPrefix(aws.ToString(found.Key), prefix); name > after {
				files = append(files, Entry{name, aws.ToTime(found.LastModified)})
			}
		}
	}
	return files, nil
}

func (b bucket) Remove(ctx context.Context, path string) error {
	return unlessMissing(b.request(ctx, path, func(ctx context.Context) error {
		_, err := b.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &b.name, Key: b.keyOf(path)})
		return err
	}))
}

func (bucket) RemoveEmpty() {}
