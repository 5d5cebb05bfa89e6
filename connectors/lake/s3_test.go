package lake

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/minio/minio-go/v7"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/cloud"
	"github.com/penstockio/penstock/internal/objstore"
)

// bucket is an S3 server in process with one bucket.
type bucket struct {
	url string
	mu  sync.Mutex
	// answer, if set, may answer a request itself; true: it did.
	answer func(w http.ResponseWriter, r *http.Request) bool
}

func newBucket(t *testing.T) *bucket {
	t.Helper()
	back := s3mem.New()
	if err := back.CreateBucket("lake-bucket"); err != nil {
		t.Fatal(err)
	}
	b := &bucket{}
	fake := gofakes3.New(back, gofakes3.WithLogger(gofakes3.StdLog(log.New(io.Discard, "", 0)))).Server()
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b.mu.Lock()
		answer := b.answer
		b.mu.Unlock()
		if answer == nil || !answer(w, r) {
			fake.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(func() { srv.Close(); http.DefaultTransport.(*http.Transport).CloseIdleConnections() })
	b.url = srv.URL
	return b
}

func (b *bucket) set(f func(w http.ResponseWriter, r *http.Request) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.answer = f
}

func (b *bucket) config(kv ...string) []string {
	return append([]string{
		"location", "s3://lake-bucket/raw/zone", "store.url", b.url, "s3.region", "eu-central-1",
		"aws.access.key.id", "key", "aws.secret.access.key", "secret",
	}, kv...)
}

// harness opens a task on the bucket, whose connections close with the test.
func (b *bucket) harness(t *testing.T, kv ...string) *harness {
	t.Helper()
	return newHarness(t, b.config(kv...)...)
}

// download copies all objects into a folder.
func (b *bucket) download(t *testing.T, h *harness) string {
	t.Helper()
	dir := t.TempDir()
	s := h.task.store.(*cloud.Store)
	for o, err := range s.Bucket.List(t.Context(), objstore.Query{IsRecursive: true}) {
		content, _, readErr := objstore.ReadAll(t.Context(), s.Bucket, o.Name)
		to := filepath.Join(dir, filepath.FromSlash(o.Name))
		if err := errors.Join(err, readErr, os.MkdirAll(filepath.Dir(to), 0o777), os.WriteFile(to, content, 0o666)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestS3(t *testing.T) {
	b := newBucket(t)
	if err := validate(context.Background(), configOf(t, b.config()...)); err != nil {
		t.Fatal(err)
	}
	h := b.harness(t, "flush.size", "4", "partitioner.class", "DailyPartitioner")
	h.assign("t", 0, 0)
	h.write(strs(0, 10)...)
	if got := durable(h.commit(false)); got != 8 {
		t.Fatalf("durable: %d", got)
	}
	h.commit(true)
	dir := b.download(t, h)
	const day = "raw/zone/t/year=2024/month=05/day=06/t+0+000000000"
	wantNames(t, dir, day+"0.parquet", day+"4.parquet", day+"8.parquet")
	checkStrs(t, dir, 10)

	h = b.harness(t, "partitioner.class", "DailyPartitioner") // the same records again, cut elsewhere
	h.assign("t", 0, 0)
	h.write(strs(0, 9)...)
	h.commit(true)
	checkStrs(t, b.download(t, h), 10)
}

// Bucket and topics.dir as Confluent's sink has them.
func TestS3ConfluentKeys(t *testing.T) {
	b := newBucket(t)
	h := newHarness(t, "s3.bucket.name", "lake-bucket", "store.url", b.url, "aws.access.key.id", "k", "aws.secret.access.key", "s",
		"s3.region", "us-west-2", "format.class", "io.confluent.connect.s3.format.parquet.ParquetFormat", "partitioner.class",
		"io.confluent.connect.storage.partitioner.DefaultPartitioner", "flush.size", "3")
	h.write(strs(0, 3)...)
	wantNames(t, b.download(t, h), "topics/t/partition=0/t+0+0000000000.parquet")
}

// Two writers of one name: the object that is there stays (412), ours gets the longer name.
func TestS3TwoWriters(t *testing.T) {
	b := newBucket(t)
	x, y := b.harness(t), b.harness(t)
	x.write(strs(0, 5)...)
	y.write(strs(0, 8)...)
	x.commit(true)
	y.commit(true)
	dir := b.download(t, x)
	wantNames(t, dir, "raw/zone/t/partition=0/t+0+0000000000-0000000007.parquet", "raw/zone/t/partition=0/t+0+0000000000.parquet")
	checkAllOnceAtLeast(t, dir, 8)
}

// Refusals and broken connections are tried again by the worker; an answer lost after the object was stored is found out.
func TestS3Trouble(t *testing.T) {
	b := newBucket(t)
	h := b.harness(t)
	h.assign("t", 0, 0)
	h.write(strs(0, 5)...)
	b.set(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPut {
			return false
		}
		w.WriteHeader(http.StatusForbidden)
		return true
	})
	if _, err := h.sink.Commit(context.Background(), true); err == nil || connectapi.KindOf(err) == connectapi.Transient {
		t.Fatalf("forbidden: %v", err)
	}
	b.set(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut {
			panic(http.ErrAbortHandler)
		}
		return false
	})
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := h.sink.Commit(ctx, true); !errors.Is(err, context.Canceled) {
		t.Fatalf("cancelled: %v", err)
	}
	b.set(nil)
	if got := durable(h.commit(true)); got != 5 {
		t.Fatalf("durable: %d", got)
	}
	checkStrs(t, b.download(t, h), 5)
}

func TestS3LostAnswer(t *testing.T) {
	b := newBucket(t)
	h := b.harness(t)
	h.assign("t", 0, 0)
	h.task.store = &brokenStore{Store: h.task.store, fail: 1, err: errors.New("no answer"), late: true}
	h.write(strs(0, 5)...)
	if _, err := h.sink.Commit(context.Background(), true); err == nil {
		t.Fatal("the answer was not lost")
	}

	if got := durable(h.commit(true)); got != 5 {
		t.Fatalf("durable: %d", got)
	}
	dir := b.download(t, b.harness(t))
	wantNames(t, dir, "raw/zone/t/partition=0/t+0+0000000000.parquet")
	checkStrs(t, dir, 5)
}

func TestS3Validate(t *testing.T) {
	b := newBucket(t)
	for _, c := range []struct {
		name   string
		kv     []string
		status int
		key    string
	}{
		{"no bucket", []string{"location", "s3://not-there/x", "store.url", b.url, "s3.region", "r", "aws.access.key.id", "k", "aws.secret.access.key", "s"}, 0, "location"},
		{"no bucket by name", []string{"s3.bucket.name", "not-there", "store.url", b.url, "s3.region", "r", "aws.access.key.id", "k", "aws.secret.access.key", "s"}, 0, "s3.bucket.name"},
		{"forbidden", b.config(), http.StatusForbidden, "aws.access.key.id"},
	} {
		b.set(func(w http.ResponseWriter, _ *http.Request) bool {
			if c.status != 0 {
				w.WriteHeader(c.status)
			}
			return c.status != 0
		})
		found, err := connectapi.FindingsOf(validate(context.Background(), configOf(t, c.kv...)))
		if err != nil || len(found) != 1 || found[0].Key != c.key {
			t.Errorf("%s: %+v %v, want key %s", c.name, found, err, c.key)
		}
	}
}

// Files to upload have no name: a kill leaves nothing in the temporary folder.
func TestS3NoLeftovers(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	b := newBucket(t)
	h := b.harness(t, "format.class", "JsonFormat") // Parquet would still be in memory
	h.write(strs(0, 500)...)
	entries, err := os.ReadDir(os.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "penstock-upload") {
			t.Fatal(e.Name())
		}
	}
}

// recordHeaders returns the headers of the last request with each method.
func (b *bucket) recordHeaders() func(method string) http.Header {
	var headers sync.Map
	b.set(func(_ http.ResponseWriter, r *http.Request) bool {
		headers.Store(r.Method, r.Header.Clone())
		return false
	})

	return func(method string) http.Header {
		stored, _ := headers.Load(method)
		header, _ := stored.(http.Header)
		return header
	}
}

func TestObjectsGetEncryptionACLAndTags(t *testing.T) {
	const customerKey = "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE="
	const sse = "X-Amz-Server-Side-Encryption"

	for _, c := range []struct {
		settings []string
		want     map[string]string
	}{
		{[]string{"s3.ssea.name", "AES256"}, map[string]string{sse: "AES256", "If-None-Match": "*"}},
		{
			[]string{"s3.ssea.name", "aws:kms", "s3.sse.kms.key.id", "alias/lake"},
			map[string]string{sse: "aws:kms", sse + "-Aws-Kms-Key-Id": "alias/lake"},
		},
		{
			[]string{"s3.ssea.name", "AES256", "s3.sse.customer.key", customerKey},
			map[string]string{sse: "", sse + "-Customer-Key": customerKey},
		},
		{
			[]string{"s3.acl.canned", "bucket-owner-full-control", "s3.object.tagging", "true"},
			map[string]string{"X-Amz-Acl": "bucket-owner-full-control", "X-Amz-Tagging": "endOffset=4&recordCount=2&startOffset=3"},
		},
		{[]string{"enable.conditional.writes", "false"}, map[string]string{"If-None-Match": ""}},
	} {
		b := newBucket(t)
		headersOf := b.recordHeaders()
		h := b.harness(t, c.settings...)

		h.write(strs(3, 5)...)
		h.commit(true)

		for name, want := range c.want {
			if got := headersOf(http.MethodPut).Get(name); got != want {
				t.Errorf("%v: %s is %q, want %q", c.settings, name, got, want)
			}
		}
		lookup := headersOf(http.MethodHead)
		if lookup.Get(sse) != "" || lookup.Get(sse+"-Customer-Key") != c.want[sse+"-Customer-Key"] {
			t.Errorf("%v: a name was looked up with the headers %v", c.settings, lookup)
		}
	}
}

func TestValidationChecksTheRightToWrite(t *testing.T) {
	b := newBucket(t)
	cfg := configOf(t, b.config("s3.ssea.name", "AES256")...)
	b.set(func(w http.ResponseWriter, r *http.Request) bool { // as a policy that demands encryption
		isDenied := r.Method == http.MethodPost && r.Header.Get("X-Amz-Server-Side-Encryption") == ""
		if isDenied {
			w.WriteHeader(http.StatusForbidden)
		}
		return isDenied
	})

	allowedErr := validate(t.Context(), cfg)
	deniedErr := validate(t.Context(), configOf(t, b.config()...))

	if allowedErr != nil {
		t.Error(allowedErr)
	}
	if deniedErr == nil || !strings.Contains(deniedErr.Error(), "needs s3:PutObject") || !strings.Contains(deniedErr.Error(), "set s3.ssea.name") {
		t.Errorf("got the error %v", deniedErr)
	}
	wantNames(t, b.download(t, b.harness(t)))
}

// withoutClientRetries leaves all retries to the worker during a test. The client's own take seconds.
func withoutClientRetries(t *testing.T) {
	before := minio.MaxRetry
	minio.MaxRetry = 1
	t.Cleanup(func() { minio.MaxRetry = before })
}

// refuseInMidUpload reads a part of a request's body, and answers with an error.
func refuseInMidUpload(w http.ResponseWriter, r *http.Request, status int, code string) {
	_, _ = io.CopyN(io.Discard, r.Body, 100)
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

// wantRetry checks that a commit is to be tried again, and that the bucket is still empty.
func (b *bucket) wantRetry(t *testing.T, h *harness) {
	t.Helper()
	if offsets, err := h.sink.Commit(t.Context(), true); connectapi.KindOf(err) != connectapi.Transient || offsets != nil {
		t.Fatalf("the commit returns %v, %v", offsets, err)
	}
	wantNames(t, b.download(t, h))
}

func TestBusyStoreIsTriedAgain(t *testing.T) {
	withoutClientRetries(t)

	for name, refuse := range map[string]http.HandlerFunc{
		"SlowDown": func(w http.ResponseWriter, r *http.Request) { refuseInMidUpload(w, r, 503, "SlowDown") },
		"bare 503": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
		"conflict": func(w http.ResponseWriter, r *http.Request) {
			refuseInMidUpload(w, r, 409, "ConditionalRequestConflict")
		},
		"timeout": func(w http.ResponseWriter, r *http.Request) { refuseInMidUpload(w, r, 400, "RequestTimeout") },
		"cut":     func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBucket(t)
			h := b.harness(t)
			h.write(strs(0, 5)...)
			b.set(func(w http.ResponseWriter, r *http.Request) bool {
				if r.Method == http.MethodPut {
					refuse(w, r)
				}
				return r.Method == http.MethodPut
			})

			b.wantRetry(t, h)
			b.set(nil)
			h.commit(true)

			checkStrs(t, b.download(t, h), 5)
		})
	}
}

// TestSessionThatExpiresInAnUploadIsRenewed has a store for which a session is over, although it is not by the task's clock.
func TestSessionThatExpiresInAnUploadIsRenewed(t *testing.T) {
	withoutClientRetries(t)
	b := newBucket(t)
	h := b.harness(t, "aws.sts.role.arn", testRole, "aws.sts.config.endpoint", newFakeSTS(t).url)
	h.write(strs(0, 5)...)
	b.set(func(w http.ResponseWriter, r *http.Request) bool {
		isExpired := r.Method == http.MethodPut && signerIn(r.Header) == "session1"
		if isExpired {
			refuseInMidUpload(w, r, http.StatusBadRequest, "ExpiredToken")
		}
		return isExpired
	})

	b.wantRetry(t, h)
	h.commit(true)

	checkStrs(t, b.download(t, h), 5)
}

func TestValidationTellsWhatAStoreHasNotImplemented(t *testing.T) {
	b := newBucket(t)
	validateIfRefusing := func(isRefused func(r *http.Request) bool) error {
		b.set(func(w http.ResponseWriter, r *http.Request) bool {
			if isRefused(r) {
				w.WriteHeader(http.StatusNotImplemented)
			}
			return isRefused(r)
		})
		return validate(t.Context(), configOf(t, b.config("s3.object.tagging", "true")...))
	}

	partsErr := validateIfRefusing(func(r *http.Request) bool { return r.URL.Query().Has("uploads") })
	tagsErr := validateIfRefusing(func(r *http.Request) bool { return r.Header.Get("X-Amz-Tagging") != "" })

	if partsErr != nil {
		t.Errorf("a store without uploads in parts is refused: %v", partsErr)
	}
	wantKeyError(t, tagsErr, "s3.object.tagging", "remove their settings")
}
