package s3

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"iter"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/penstockio/penstock/internal/objstore"
)

const labelHeader = "X-Amz-Meta-Penstock-Contents"

// Put implements [objstore.Bucket].
func (b *Bucket) Put(ctx context.Context, name string, content *io.SectionReader, o objstore.PutOptions) error {
	if parts := o.Parts(content); parts != nil {
		// Some stores have no multipart uploads. With SSE-KMS they need the privilege kms:Decrypt, which one request does not.
		err := o.Explain(b.explain(ctx, b.putParts(ctx, name, parts, b.headersOf(o))))
		isRefused := errors.Is(err, objstore.ErrDenied) || errors.Is(err, objstore.ErrUnsupported)
		if !isRefused || content.Size() > objstore.MaxRequestBytes {
			return err
		}
	}

	hadMD5 := b.needsMD5.Load()
	err := b.put(ctx, name, content, o, hadMD5)
	if !hadMD5 && b.wantsMD5(err) {
		b.needsMD5.Store(true)
		err = b.put(ctx, name, content, o, true)
	}
	return o.Explain(b.explainUpload(ctx, err))
}

func (b *Bucket) put(ctx context.Context, name string, content *io.SectionReader, o objstore.PutOptions, sendsMD5 bool) (err error) {
	options := b.headersOf(o)
	var body io.Reader = o.Body(content)
	if o.IsConditional() {
		body = struct{ io.Reader }{body} // the library repeats only what it can rewind (I3)
	}
	if o.IsNew {
		options.SetMatchETagExcept("*")
	} else if o.Replaces != "" {
		options.SetMatchETag(o.Replaces)
	}

	var md5Sum, crc string
	if sendsMD5 {
		md5Sum, err = checksum(md5.New(), content)
	} else if b.options.SendsChecksums {
		crc, err = checksum(crc32.New(crc32.MakeTable(crc32.Castagnoli)), content)
		options.UserMetadata[minio.ChecksumCRC32C.Key()] = crc
	}
	if err != nil {
		return err
	}

	stored, err := b.client.PutObject(ctx, b.name, name, body, content.Size(), md5Sum, "", options)
	if crc != "" && err == nil && stored.ChecksumCRC32C != crc {
		b.needsMD5.Store(true)
	}
	if err == nil {
		o.NoteVersion(strings.Trim(stored.ETag, `"`))
		o.NoteVersionID(stored.VersionID)
	}
	return err
}

func (b *Bucket) headersOf(o objstore.PutOptions) minio.PutObjectOptions {
	options := minio.PutObjectOptions{
		ContentType:          o.ContentType,
		UserTags:             o.Tags,
		UserMetadata:         map[string]string{},
		ServerSideEncryption: b.options.Encryption,
		DisableContentSha256: b.options.SendsChecksums || b.hasPath, // signed chunks could not be signed again
	}
	if o.Label != "" {
		options.UserMetadata[labelHeader] = o.Label
	}
	if b.options.ACL != "" {
		options.UserMetadata["X-Amz-Acl"] = b.options.ACL
	}
	return options
}

// wantsMD5 reports whether an upload was refused for the lack of a checksum, or may have been for its kind of checksum.
func (b *Bucket) wantsMD5(err error) bool {
	response := minio.ToErrorResponse(err)
	if response.StatusCode == http.StatusBadRequest && strings.Contains(strings.ToLower(response.Message), "content-md5") {
		return true
	}
	code := response.Code
	return b.options.SendsChecksums && (code == "NotImplemented" || code == "InvalidArgument" || code == "InvalidRequest")
}

func checksum(h hash.Hash, content *io.SectionReader) (string, error) {
	_, err := io.Copy(h, io.NewSectionReader(content, 0, content.Size()))
	return base64.StdEncoding.EncodeToString(h.Sum(nil)), err
}

// TryPut begins an upload in parts and aborts it. That needs the same privilege as Put, and the store checks the same headers. But
// it leaves no object, triggers no notification, and needs no privilege to delete.
func (b *Bucket) TryPut(ctx context.Context, name string, o objstore.PutOptions) error {
	return b.tryPut(ctx, name, b.headersOf(o))
}

// HasMultipartUploads reports whether TryPut works without any headers.
func (b *Bucket) HasMultipartUploads(ctx context.Context, name string) bool {
	return b.tryPut(ctx, name, minio.PutObjectOptions{}) == nil
}

func (b *Bucket) tryPut(ctx context.Context, name string, options minio.PutObjectOptions) error {
	id, err := b.client.NewMultipartUpload(ctx, b.name, name, options)
	if err == nil {
		_ = b.client.AbortMultipartUpload(ctx, b.name, name, id) // an upload without parts takes no space
	}
	return b.explainUpload(ctx, err)
}

// Exists reports whether there is such a bucket.
func (b *Bucket) Exists(ctx context.Context) (bool, error) {
	exists, err := b.client.BucketExists(ctx, b.name)
	return exists, b.explain(ctx, err)
}

func objectOf(info minio.ObjectInfo) objstore.Object {
	return objstore.Object{Name: info.Key, Size: info.Size, Modified: info.LastModified, Version: strings.Trim(info.ETag, `"`)}
}

// Get implements [objstore.Bucket].
func (b *Bucket) Get(ctx context.Context, name string, r objstore.Range) (io.ReadCloser, objstore.Object, error) {
	options := minio.GetObjectOptions{ServerSideEncryption: b.options.Encryption} // only a customer's key is sent
	if !r.IsWhole() {
		options.Set("Range", r.Header())
	}
	if r.Version != "" {
		options.Set("If-Match", `"`+r.Version+`"`)
	}

	body, info, header, err := b.client.GetObject(ctx, b.name, name, options)
	if err != nil {
		return nil, objstore.Object{}, b.explain(ctx, err)
	}

	object := objectOf(info)
	if object.Size, err = r.ObjectSize(header.Get("Content-Range"), info.Size); err != nil {
		return nil, object, errors.Join(err, body.Close())
	}
	return body, object, nil
}

// Stat implements [objstore.Bucket].
func (b *Bucket) Stat(ctx context.Context, name string) (objstore.Object, error) {
	info, err := b.client.StatObject(ctx, b.name, name, minio.StatObjectOptions{ServerSideEncryption: b.options.Encryption})
	object := objectOf(info)
	object.Label = info.Metadata.Get(labelHeader)
	return object, b.explain(ctx, err)
}

// List implements [objstore.Bucket].
func (b *Bucket) List(ctx context.Context, q objstore.Query) iter.Seq2[objstore.Object, error] {
	options := minio.ListObjectsOptions{Prefix: q.Prefix, StartAfter: q.After, Recursive: q.IsRecursive, MaxKeys: q.PageSize}
	return func(yield func(objstore.Object, error) bool) {
		for info := range b.client.ListObjectsIter(ctx, b.name, options) {
			if info.Err != nil {
				yield(objstore.Object{}, b.explain(ctx, info.Err))
				return
			}

			object := objectOf(info)
			object.IsFolder = strings.HasSuffix(object.Name, "/")
			if object.Name > q.After && !yield(object, nil) {
				return
			}
		}
		if ctx.Err() != nil { // the library ends the listing without an error
			yield(objstore.Object{}, ctx.Err())
		}
	}
}

// Copy implements [objstore.Bucket].
func (b *Bucket) Copy(ctx context.Context, from objstore.Object, to string) (err error) {
	const maxCopyBytes = 5 << 30 // of one request
	source := minio.CopySrcOptions{Bucket: b.name, Object: from.Name, MatchETag: from.Version}
	target := minio.CopyDestOptions{Bucket: b.name, Object: to, Encryption: b.options.Encryption}
	if from.Size <= maxCopyBytes {
		_, err = b.client.Client.CopyObject(ctx, target, source)
	} else {
		_, err = b.client.ComposeObject(ctx, target, source)
	}
	return b.explain(ctx, err)
}

// Delete implements [objstore.Bucket].
func (b *Bucket) Delete(ctx context.Context, name string) error {
	return objstore.UnlessMissing(b.explain(ctx, b.client.RemoveObject(ctx, b.name, name, minio.RemoveObjectOptions{})))
}

// explainUpload is like explain for a request that has the headers for encryption.
func (b *Bucket) explainUpload(ctx context.Context, err error) error {
	if minio.ToErrorResponse(err).Code == "AccessDenied" { // wrong credentials have other codes
		err = b.options.EncryptionSettings.advise(err, b.options.Encryption)
	}
	return b.explain(ctx, err)
}

// explain gives the error of a request its kind.
func (b *Bucket) explain(ctx context.Context, err error) error {
	if err == nil || errors.Is(ctx.Err(), context.Canceled) {
		return err
	}
	if refused, isOfRole := errors.AsType[*RoleError](err); isOfRole && refused.isFinal {
		return &objstore.Error{Kind: objstore.ErrDenied, Cause: err}
	}

	response, _ := errors.AsType[minio.ErrorResponse](err)
	if response.Code != "" && !strings.Contains(err.Error(), response.Code) {
		err = fmt.Errorf("%s: %w", response.Code, err)
	}

	e := objstore.NewError(response.StatusCode, err)
	switch response.Code {
	case "NoSuchBucket":
		e.Kind = objstore.ErrNoBucket
	case "PreconditionFailed": // a copy may report it with the status 200
		e.Kind = objstore.ErrChanged
	case "RequestTimeout": // it has the status 400
		e.Kind = objstore.ErrUnavailable
	case "NoSuchUpload": // somebody has aborted it, or a repeated request finds it complete
		e.Kind = objstore.ErrUnavailable
	case "ExpiredToken":
		e.Kind = objstore.ErrUnavailable
		b.credentials.Expire() // by our clock, the session may not be over yet
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken":
		b.credentials.Expire() // the keys may have been rotated
	}
	if e.Is(objstore.ErrDenied) {
		e.Cause = b.machine.explain(err)
	}
	return e
}
