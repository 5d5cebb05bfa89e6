package s3

import (
	"context"
	"crypto/md5"
	"fmt"
	"io"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"
)

// putParts stores an object with a multipart upload. The library repeats a part that fails for a passing reason.
func (b *Bucket) putParts(ctx context.Context, name string, parts []*io.SectionReader, o minio.PutObjectOptions) (err error) {
	id, err := b.client.NewMultipartUpload(ctx, b.name, name, o)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil && b.abort(ctx, name, id) != nil {
			err = fmt.Errorf("%w. Its parts may be left in the bucket: abort the multipart upload of %s there", err, name)
		}
	}()

	var customerKey encrypt.ServerSide // other kinds of encryption may only be named in the first request
	if o.ServerSideEncryption != nil && o.ServerSideEncryption.Type() == encrypt.SSEC {
		customerKey = o.ServerSideEncryption
	}

	var stored []minio.CompletePart
	for i, part := range parts {
		options := minio.PutObjectPartOptions{SSE: customerKey, DisableContentSha256: true}
		if options.Md5Base64, err = checksum(md5.New(), part); err != nil {
			return err
		}
		receipt, err := b.client.PutObjectPart(ctx, b.name, name, id, i+1, part, part.Size(), options)
		if err != nil {
			return fmt.Errorf("uploading part %d of %d: %w", i+1, len(parts), err)
		}
		stored = append(stored, minio.CompletePart{PartNumber: i + 1, ETag: receipt.ETag})
	}

	_, err = b.client.CompleteMultipartUpload(ctx, b.name, name, id, stored, minio.PutObjectOptions{ServerSideEncryption: customerKey})
	return err
}

// abort removes the parts of an upload, which cost money, even if the context has ended.
func (b *Bucket) abort(ctx context.Context, name, id string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	return b.client.AbortMultipartUpload(ctx, b.name, name, id)
}
