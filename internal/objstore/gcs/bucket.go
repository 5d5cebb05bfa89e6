package gcs

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"hash/crc32"
	"io"
	"iter"
	"net/http"
	"strconv"
	"strings"
	"time"

	"google.golang.org/api/googleapi"
	storage "google.golang.org/api/storage/v1"

	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/wait"
)

const labelKey = "penstock-contents"

// send makes a request, and repeats it for a few seconds while it fails for a passing reason. The library repeats none.
func send(ctx context.Context, mayRepeat func(*objstore.Error) bool, request func() error) error {
	const firstPause, lastPause = 200 * time.Millisecond, time.Second
	for pause := firstPause; ; pause *= 2 {
		err := request()
		if err == nil || errors.Is(ctx.Err(), context.Canceled) {
			return err
		}

		e := explain(err)
		if !mayRepeat(e) || pause > lastPause || !wait.Sleep(ctx, pause) {
			return e
		}
	}
}

func isPassing(e *objstore.Error) bool { return e.Is(objstore.ErrUnavailable) }

// isThrottled reports whether a request was turned away before it had any effect (I3).
func isThrottled(e *objstore.Error) bool { return e.Status == http.StatusTooManyRequests }

// explain gives the error of a request its kind.
func explain(err error) *objstore.Error {
	if _, isOfCredentials := errors.AsType[credentialsError](err); isOfCredentials {
		return &objstore.Error{Kind: objstore.ErrDenied, Cause: err}
	}
	response, isResponse := errors.AsType[*googleapi.Error](err)
	if !isResponse {
		return objstore.NewError(0, err)
	}

	e := objstore.NewError(response.Code, err)
	if e.Is(objstore.ErrNotExist) && strings.Contains(response.Message+response.Body, "bucket does not exist") {
		e.Kind = objstore.ErrNoBucket
	}
	return e
}

// generationOf returns the generation for a version. No object has the generation 1, which stands for a malformed one.
func generationOf(version string) int64 {
	generation, _ := strconv.ParseInt(version, 10, 64)
	return max(generation, 1)
}

func objectOf(o *storage.Object) objstore.Object {
	modified, _ := time.Parse(time.RFC3339, o.Updated) // the zero time if it is missing
	return objstore.Object{
		Name:     o.Name,
		Size:     int64(o.Size),
		Modified: modified,
		Version:  strconv.FormatInt(o.Generation, 10),
		IsFolder: strings.HasSuffix(o.Name, "/"),
	}
}

// Put implements [objstore.Bucket].
func (b *Bucket) Put(ctx context.Context, name string, content *io.SectionReader, o objstore.PutOptions) error {
	crc := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	if _, err := io.Copy(crc, io.NewSectionReader(content, 0, content.Size())); err != nil {
		return err
	}

	object := &storage.Object{
		Name:        name,
		ContentType: cmp.Or(o.ContentType, "application/octet-stream"),
		Crc32c:      base64.StdEncoding.EncodeToString(crc.Sum(nil)),
	}
	if o.Label != "" {
		object.Metadata = map[string]string{labelKey: o.Label}
	}

	mayRepeat := isPassing
	if o.IsConditional() {
		mayRepeat = isThrottled
	}
	return o.Explain(send(ctx, mayRepeat, func() error {
		call := b.objects.Insert(b.name, object).Context(ctx)
		call.Media(o.Body(content), googleapi.ChunkSize(0), googleapi.ContentType(object.ContentType)) // in one request
		if o.IsNew {
			call.IfGenerationMatch(0)
		} else if o.Replaces != "" {
			call.IfGenerationMatch(generationOf(o.Replaces))
		}
		stored, err := call.Do()
		if err == nil {
			o.NoteVersion(strconv.FormatInt(stored.Generation, 10))
		}
		return err
	}))
}

// Get implements [objstore.Bucket].
func (b *Bucket) Get(ctx context.Context, name string, r objstore.Range) (io.ReadCloser, objstore.Object, error) {
	call := b.objects.Get(b.name, name).Context(ctx)
	if !r.IsWhole() {
		call.Header().Set("Range", r.Header())
	}
	if r.Version != "" {
		call.Generation(generationOf(r.Version))
	}

	var response *http.Response
	err := send(ctx, isPassing, func() (err error) {
		response, err = call.Download() //nolint:bodyclose // the caller closes it
		return err
	})
	if err != nil {
		return nil, objstore.Object{}, err
	}

	object := objstore.Object{Name: name, Version: response.Header.Get("X-Goog-Generation")}
	object.Modified, _ = http.ParseTime(response.Header.Get("Last-Modified")) // the zero time if it is missing
	if object.Size, err = r.ObjectSize(response.Header.Get("Content-Range"), response.ContentLength); err != nil {
		return nil, object, errors.Join(err, response.Body.Close())
	}
	return response.Body, object, nil
}

// Stat implements [objstore.Bucket].
func (b *Bucket) Stat(ctx context.Context, name string) (object objstore.Object, err error) {
	err = send(ctx, isPassing, func() error {
		found, err := b.objects.Get(b.name, name).Context(ctx).Do()
		if err == nil {
			object = objectOf(found)
			object.Label = found.Metadata[labelKey]
		}
		return err
	})
	return object, err
}

// List implements [objstore.Bucket].
func (b *Bucket) List(ctx context.Context, q objstore.Query) iter.Seq2[objstore.Object, error] {
	return func(yield func(objstore.Object, error) bool) {
		call := b.objects.List(b.name).Context(ctx).Prefix(q.Prefix).Fields("nextPageToken,prefixes,items(name,size,updated,generation)")
		if q.After != "" {
			call.StartOffset(q.After)
		}
		if !q.IsRecursive {
			call.Delimiter("/")
		}
		if q.PageSize > 0 {
			call.MaxResults(int64(q.PageSize))
		}

		for {
			objects, next, err := readPage(ctx, call)
			if err != nil {
				yield(objstore.Object{}, err)
				return
			}
			for _, object := range objects {
				if object.Name > q.After && !yield(object, nil) {
					return
				}
			}
			if call.PageToken(next); next == "" {
				return
			}
		}
	}
}

func readPage(ctx context.Context, call *storage.ObjectsListCall) (objects []objstore.Object, next string, err error) {
	var page *storage.Objects
	err = send(ctx, isPassing, func() (err error) {
		page, err = call.Do()
		return err
	})
	if e, isOfStore := errors.AsType[*objstore.Error](err); isOfStore && e.Is(objstore.ErrNotExist) {
		e.Kind = objstore.ErrNoBucket
	}
	if err != nil {
		return nil, "", err
	}

	for _, item := range page.Items {
		objects = append(objects, objectOf(item))
	}
	for _, prefix := range page.Prefixes {
		objects = append(objects, objstore.Object{Name: prefix, IsFolder: true})
	}
	return objects, page.NextPageToken, nil
}

// Copy implements [objstore.Bucket]. A large object takes several requests.
func (b *Bucket) Copy(ctx context.Context, from objstore.Object, to string) error {
	call := b.objects.Rewrite(b.name, from.Name, b.name, to, &storage.Object{}).Context(ctx)
	if from.Version != "" {
		call.SourceGeneration(generationOf(from.Version))
	}

	for {
		var progress *storage.RewriteResponse
		err := send(ctx, isPassing, func() (err error) {
			progress, err = call.Do()
			return err
		})
		if err != nil || progress.Done {
			return err
		}
		call.RewriteToken(progress.RewriteToken)
	}
}

// Delete implements [objstore.Bucket].
func (b *Bucket) Delete(ctx context.Context, name string) error {
	return objstore.UnlessMissing(send(ctx, isPassing, func() error { return b.objects.Delete(b.name, name).Context(ctx).Do() }))
}
