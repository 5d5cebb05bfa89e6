package tierstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"sort"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/objstore/azure"
	"github.com/penstockio/penstock/internal/objstore/gcs"
	"github.com/penstockio/penstock/internal/objstore/s3"
)

// bucketStore keeps objects under a prefix of a bucket.
type bucketStore struct {
	bucket    objstore.Bucket
	location  objstore.Location
	transport *http.Transport

	keepsVersions atomic.Bool
}

func openS3(c Config, l objstore.Location) (Store, error) {
	if (c.AccessKey == "") != (c.SecretKey == "") {
		return nil, errors.New("an access key id and its secret access key must be set together")
	}

	encryption, err := parseEncryption(c.EncryptionSettings, c.Encryption, c.KMSKey)
	if err != nil {
		return nil, err
	}

	transport := objstore.NewTransport()
	bucket, err := s3.New(l.Bucket, s3.Options{
		Endpoint:       c.Endpoint,
		Region:         c.Region,
		UsesDualStack:  !c.AvoidsDualStack,
		AccessKey:      c.AccessKey,
		SecretKey:      c.SecretKey,
		Transport:      transport,
		Attempts:       1,
		SendsChecksums: true,

		Encryption:         encryption,
		EncryptionSettings: c.EncryptionSettings,
	})
	if err != nil {
		return nil, err
	}
	return &bucketStore{bucket: bucket, location: l, transport: transport}, nil
}

func parseEncryption(settings s3.EncryptionSettings, kind, kmsKey string) (encrypt.ServerSide, error) {
	encryption, err := s3.ParseEncryption(kind, kmsKey)
	if err != nil {
		return nil, fmt.Errorf("%w: correct %s", err, settings.Kind)
	}
	return encryption, nil
}

// OpenWithParameters returns the store at a URL of any cloud, or at a file URL. The parameters endpoint and region say where the
// bucket is, sse and sse_key say how S3 encrypts the objects, and the credentials are the machine's. Unlike those of [Open], its
// requests are repeated after a passing failure.
func OpenWithParameters(text string) (Store, error) {
	address, query, _ := strings.Cut(text, "?")
	if strings.HasPrefix(address, "file:") {
		return Open(Config{URL: text})
	}
	l, err := objstore.ParseLocation(address)
	if err != nil {
		return nil, err
	}

	// The errors quote no value, since someone may have put a secret there.
	parameters, err := url.ParseQuery(query)
	take := func(name string) string {
		defer parameters.Del(name)
		return parameters.Get(name)
	}
	endpoint, region := take("endpoint"), take("region")
	var kind, kmsKey string
	if l.Cloud == objstore.S3 {
		kind, kmsKey = take("sse"), take("sse_key")
	}
	if err != nil || len(parameters) > 0 {
		return nil, errors.New("its only parameters are endpoint and region, and for S3 sse and sse_key. " +
			"The credentials come from the environment")
	}

	settings := s3.EncryptionSettings{Kind: "the parameter sse of the data directory's URL", KMSKey: "sse_key"}
	encryption, err := parseEncryption(settings, kind, kmsKey)
	if err != nil {
		return nil, err
	}

	s := &bucketStore{location: l, transport: objstore.NewTransport()}
	switch l.Cloud {
	case objstore.GCS:
		isInClear := strings.HasPrefix(endpoint, "http://") // an emulator, which must not get a token
		s.bucket, err = gcs.New(l.Bucket, gcs.Options{Endpoint: endpoint, IsAnonymous: isInClear, Transport: s.transport})
	case objstore.Azure:
		s.bucket, err = azure.New(l, azure.Options{Endpoint: endpoint, Transport: s.transport})
	default:
		s.bucket, err = s3.New(l.Bucket, s3.Options{
			Endpoint:       cmp.Or(endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL")),
			Region:         cmp.Or(region, os.Getenv("AWS_REGION")),
			Transport:      s.transport,
			Attempts:       3,
			SendsChecksums: true,

			Encryption:         encryption,
			EncryptionSettings: settings,
		})
	}
	return s, err
}

func (s *bucketStore) URL() string { return s.location.String() }

func (s *bucketStore) Close() { s.transport.CloseIdleConnections() }

type paceKey struct{}

// WithPace returns a context with which Create may spread an upload over some time. A burst would hold up the requests of
// clients, which need the same cores and the same network.
func WithPace(ctx context.Context, spread time.Duration) context.Context {
	return context.WithValue(ctx, paceKey{}, spread)
}

func (s *bucketStore) Create(ctx context.Context, name string, content [][]byte) error {
	spread, _ := ctx.Value(paceKey{}).(time.Duration)
	options := objstore.PutOptions{IsNew: true, Spread: spread, OnVersioned: func() { s.keepsVersions.Store(true) }}
	return s.explain(s.bucket.Put(ctx, s.location.Prefix()+name, join(content), options))
}

func (s *bucketStore) KeepsVersions() bool { return s.keepsVersions.Load() }

func (s *bucketStore) ReadAt(ctx context.Context, name string, b []byte, offset int64) error {
	return s.explain(objstore.ReadAt(ctx, s.bucket, s.location.Prefix()+name, b, offset))
}

func (s *bucketStore) List(ctx context.Context) (map[string]int64, error) {
	sizes := map[string]int64{}
	for object, err := range s.bucket.List(ctx, objstore.Query{Prefix: s.location.Prefix()}) {
		if err != nil {
			return nil, s.explain(err)
		}
		if !object.IsFolder {
			sizes[strings.TrimPrefix(object.Name, s.location.Prefix())] = object.Size
		}
	}
	return sizes, nil
}

func (s *bucketStore) Delete(ctx context.Context, name string) error {
	return s.explain(s.bucket.Delete(ctx, s.location.Prefix()+name))
}

// explain adds the remedy to a refusal.
func (s *bucketStore) explain(err error) error {
	if errors.Is(err, objstore.ErrDenied) && s.location.Cloud == objstore.S3 {
		return fmt.Errorf("%w; check the clock, the credentials, and that they allow s3:GetObject, s3:PutObject, "+
			"s3:DeleteObject and s3:ListBucket", err)
	}
	return err
}

// pieces reads slices as if they were one.
type pieces struct {
	content [][]byte
	ends    []int64
}

func join(content [][]byte) *io.SectionReader {
	p, size := pieces{content: content}, int64(0)
	for _, piece := range content {
		size += int64(len(piece))
		p.ends = append(p.ends, size)
	}
	return io.NewSectionReader(p, 0, size)
}

func (p pieces) ReadAt(b []byte, offset int64) (n int, _ error) {
	for i := sort.Search(len(p.ends), func(i int) bool { return p.ends[i] > offset }); n < len(b); i++ {
		if i == len(p.ends) {
			return n, io.EOF
		}
		start := p.ends[i] - int64(len(p.content[i]))
		n += copy(b[n:], p.content[i][offset+int64(n)-start:])
	}
	return n, nil
}
