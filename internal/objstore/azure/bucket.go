package azure

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/wait"
)

// Keys of metadata.
const (
	labelKey  = "penstock_contents"
	folderKey = "hdi_isfolder"
)

func valueOf[T any](pointer *T) (value T) {
	if pointer != nil {
		value = *pointer
	}
	return value
}

// lookUp returns a value of metadata, whose keys change their case on the way through HTTP.
func lookUp(metadata map[string]*string, key string) string {
	for name, value := range metadata {
		if strings.EqualFold(name, key) {
			return valueOf(value)
		}
	}
	return ""
}

// versionOf returns an ETag without quotes, which only those in headers have.
func versionOf(tag *azcore.ETag) string { return strings.Trim(string(valueOf(tag)), `"`) }

// tagOf returns the ETag of a version, or nil for none.
func tagOf(version string) *azcore.ETag {
	if version == "" {
		return nil
	}
	return new(azcore.ETag(`"` + version + `"`))
}

// Put implements [objstore.Bucket].
func (b *Bucket) Put(ctx context.Context, name string, content *io.SectionReader, o objstore.PutOptions) error {
	conditions := &blob.ModifiedAccessConditions{IfMatch: tagOf(o.Replaces)}
	if o.IsNew {
		conditions.IfNoneMatch = new(azcore.ETagAny)
	}
	if o.IsConditional() {
		ctx = policy.WithRetryOptions(ctx, policy.RetryOptions{MaxRetries: -1}) // I3
	}

	options := &blockblob.UploadOptions{AccessConditions: &blob.AccessConditions{ModifiedAccessConditions: conditions}}
	if o.ContentType != "" {
		options.HTTPHeaders = &blob.HTTPHeaders{BlobContentType: &o.ContentType}
	}
	if o.Label != "" {
		options.Metadata = map[string]*string{labelKey: &o.Label}
	}

	if parts := o.Parts(content); parts != nil {
		return o.Explain(explain(ctx, b.putBlocks(ctx, name, parts, options)))
	}
	stored, err := b.client.NewBlockBlobClient(name).Upload(ctx, streaming.NopCloser(o.Body(content)), options)
	if err == nil {
		o.NoteVersion(versionOf(stored.ETag))
		o.NoteVersionID(valueOf(stored.VersionID))
	}
	return o.Explain(explain(ctx, err))
}

// putBlocks stores a blob in blocks. There is no request that aborts this: the store discards uncommitted blocks with the
// next write of the blob, or after a week.
func (b *Bucket) putBlocks(ctx context.Context, name string, parts []*io.SectionReader, o *blockblob.UploadOptions) error {
	client := b.client.NewBlockBlobClient(name)

	var ids []string
	for _, part := range parts {
		id := base64.StdEncoding.EncodeToString([]byte(rand.Text())) // so the blocks of two writers never mix
		if _, err := client.StageBlock(ctx, id, streaming.NopCloser(part), nil); err != nil {
			return err
		}
		ids = append(ids, id)
	}

	_, err := client.CommitBlockList(ctx, ids, &blockblob.CommitBlockListOptions{HTTPHeaders: o.HTTPHeaders, Metadata: o.Metadata})
	return err
}

// Get implements [objstore.Bucket].
func (b *Bucket) Get(ctx context.Context, name string, r objstore.Range) (io.ReadCloser, objstore.Object, error) {
	response, err := b.client.NewBlobClient(name).DownloadStream(ctx, &blob.DownloadStreamOptions{
		Range:            blob.HTTPRange{Offset: r.Offset, Count: r.Length},
		AccessConditions: &blob.AccessConditions{ModifiedAccessConditions: &blob.ModifiedAccessConditions{IfMatch: tagOf(r.Version)}},
	})
	if err != nil {
		return nil, objstore.Object{}, explain(ctx, err)
	}

	object := objstore.Object{Name: name, Modified: valueOf(response.LastModified), Version: versionOf(response.ETag)}
	if object.Size, err = r.ObjectSize(valueOf(response.ContentRange), valueOf(response.ContentLength)); err != nil {
		return nil, object, errors.Join(err, response.Body.Close())
	}
	return response.Body, object, nil
}

// Stat implements [objstore.Bucket].
func (b *Bucket) Stat(ctx context.Context, name string) (objstore.Object, error) {
	response, err := b.client.NewBlobClient(name).GetProperties(ctx, nil)
	return objstore.Object{
		Name:     name,
		Size:     valueOf(response.ContentLength),
		Modified: valueOf(response.LastModified),
		Version:  versionOf(response.ETag),
		Label:    lookUp(response.Metadata, labelKey),
	}, explain(ctx, err)
}

// List implements [objstore.Bucket]. The store also sends the names before [objstore.Query.After].
func (b *Bucket) List(ctx context.Context, q objstore.Query) iter.Seq2[objstore.Object, error] {
	return func(yield func(objstore.Object, error) bool) {
		for marker := (*string)(nil); ; {
			objects, next, err := b.readPage(ctx, q, marker)
			if err != nil {
				yield(objstore.Object{}, explain(ctx, err))
				return
			}
			for _, object := range objects {
				if object.Name > q.After && !yield(object, nil) {
					return
				}
			}
			if marker = next; valueOf(next) == "" {
				return
			}
		}
	}
}

func (b *Bucket) readPage(ctx context.Context, q objstore.Query, marker *string) (objects []objstore.Object, next *string, err error) {
	var pageSize *int32
	if q.PageSize > 0 {
		pageSize = new(int32(q.PageSize))
	}
	include := container.ListBlobsInclude{Metadata: true}

	if q.IsRecursive {
		options := &container.ListBlobsFlatOptions{Prefix: &q.Prefix, Marker: marker, MaxResults: pageSize, Include: include}
		page, err := b.client.NewListBlobsFlatPager(options).NextPage(ctx)
		return objectsOf(valueOf(page.Segment).BlobItems), page.NextMarker, err
	}

	options := &container.ListBlobsHierarchyOptions{Prefix: &q.Prefix, Marker: marker, MaxResults: pageSize, Include: include}
	page, err := b.client.NewListBlobsHierarchyPager("/", options).NextPage(ctx)
	objects = objectsOf(valueOf(page.Segment).BlobItems)
	for _, prefix := range valueOf(page.Segment).BlobPrefixes {
		objects = append(objects, objstore.Object{Name: valueOf(prefix.Name), IsFolder: true})
	}
	return objects, page.NextMarker, err
}

func objectsOf(items []*container.BlobItem) (objects []objstore.Object) {
	for _, item := range items {
		properties := valueOf(item.Properties)
		object := objstore.Object{
			Name:     valueOf(item.Name),
			Size:     valueOf(properties.ContentLength),
			Modified: valueOf(properties.LastModified),
			Version:  versionOf(properties.ETag),
		}
		if lookUp(item.Metadata, folderKey) == "true" {
			object.Name += "/"
		}
		object.IsFolder = strings.HasSuffix(object.Name, "/")
		objects = append(objects, object)
	}
	return objects
}

// Copy implements [objstore.Bucket]. The store may copy in the background, but within one account it is usually done at once.
func (b *Bucket) Copy(ctx context.Context, from objstore.Object, to string) error {
	const pollInterval = 200 * time.Millisecond
	target := b.client.NewBlobClient(to)

	begun, err := target.StartCopyFromURL(ctx, b.client.NewBlobClient(from.Name).URL(), &blob.StartCopyFromURLOptions{
		SourceModifiedAccessConditions: &blob.SourceModifiedAccessConditions{SourceIfMatch: tagOf(from.Version)},
	})
	status := valueOf(begun.CopyStatus)
	for err == nil && status == blob.CopyStatusTypePending {
		if !wait.Sleep(ctx, pollInterval) {
			return ctx.Err()
		}
		var properties blob.GetPropertiesResponse
		properties, err = target.GetProperties(ctx, nil)
		status = valueOf(properties.CopyStatus)
	}

	if err == nil && status != blob.CopyStatusTypeSuccess {
		err = fmt.Errorf("the copy of %s has the status %q", from.Name, status)
	}
	return explain(ctx, err)
}

// Delete implements [objstore.Bucket].
func (b *Bucket) Delete(ctx context.Context, name string) error {
	_, err := b.client.NewBlobClient(name).Delete(ctx, nil)
	return objstore.UnlessMissing(explain(ctx, err))
}
