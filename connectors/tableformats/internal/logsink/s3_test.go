package logsink_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/objects"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/test/s3policy"
	"github.com/penstockio/penstock/internal/test/tier"
)

// fakeS3 is a store whose requests can be intercepted.
type fakeS3 struct {
	bucket atomic.Pointer[http.Handler]
	fault  atomic.Pointer[fault]
}

type fault func(w http.ResponseWriter, r *http.Request, store http.Handler)

func (s *fakeS3) empty(t testing.TB) {
	backend := s3mem.New()
	must(t, backend.CreateBucket("lake"))
	s.bucket.Store(new(gofakes3.New(backend).Server()))
}

func (s *fakeS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if f := s.fault.Load(); f != nil {
		(*f)(w, r, *s.bucket.Load())
	} else {
		(*s.bucket.Load()).ServeHTTP(w, r)
	}
}

func (s *fakeS3) respondWith(status int) {
	s.fault.Store(new(fault(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(status) })))
}

func forEachFormatInS3(t *testing.T, test func(*lake, *fakeS3)) {
	forEachInS3(t, []variant{plainDelta, plainHudi}, test)
}

func forEachInS3(t *testing.T, some []variant, test func(*lake, *fakeS3)) {
	t.Setenv("AWS_MAX_ATTEMPTS", "1")
	for _, v := range some {
		t.Run(v.name, func(t *testing.T) {
			store := &fakeS3{}
			store.empty(t)
			server := httptest.NewServer(store)
			defer server.Close()

			l := newLake(t, v, config{
				v.locationKey: "s3://lake/tables", "s3.endpoint": server.URL, "s3.access-key-id": "id", "s3.secret-access-key": "hunter2",
			})
			l.openBucket()
			l.fileCacheBytes = 1 << 20
			test(l, store)
		})
	}
}

// openBucket makes the test read the bucket that the configuration names.
func (l *lake) openBucket() {
	location, err := objstore.ParseLocation(l.config[l.locationKey])
	must(l, err)
	clients := objects.NewClients("")
	l.Cleanup(clients.Close)
	l.root, err = clients.Open(l.Context(), location, l.config)
	must(l, err)
}

func TestAnOutageAndALostResponseAreRetried(t *testing.T) {
	tier.In(t, tier.Full)
	forEachFormatInS3(t, func(l *lake, store *fakeS3) {
		s := l.start()
		s.commit(named(1, "a"), named(2, "b"))
		wantRetry := func(err error) {
			l.Helper()
			if connectapi.KindOf(err) != connectapi.Transient {
				l.Fatalf("got %v, want an error that is retried", err)
			}
		}
		must(l, s.sink.Write(l.Context(), s.batchOf([]record{named(1, "A"), tombstone(2), named(3, "c")})()))

		store.respondWith(http.StatusServiceUnavailable)
		wantRetry(s.tryCommit())
		store.fault.Store(new(fault(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if r.Header.Get("If-None-Match") != "" {
				w.WriteHeader(http.StatusBadGateway)
				w = httptest.NewRecorder()
			}
			store.ServeHTTP(w, r)
		})))
		wantRetry(s.tryCommit())
		store.fault.Store(nil)
		must(l, s.tryCommit())

		l.wantRows(l.read(topic), "id:1 name:A", "id:3 name:c")
	})
}

func TestAStoreThatComesBackEmptyIsReported(t *testing.T) {
	tier.In(t, tier.Full)
	forEachFormatInS3(t, func(l *lake, store *fakeS3) {
		s := l.start()
		s.commit(named(1, "a"))

		store.empty(l)
		must(l, s.tryCommit(upsert(2, "n", integer, 2)))

		s.wantCondition("is gone")
		l.wantRows(l.read(topic), "id:2 n:2")
	})
}

func TestWrongCredentialsAndStoresAreNamed(t *testing.T) {
	tier.In(t, tier.Full)
	forEachFormatInS3(t, func(l *lake, store *fakeS3) {
		must(l, l.validate())

		store.respondWith(http.StatusForbidden)
		err, s := l.validate(), l.start()
		must(l, s.tryCommit(named(1, "a")))
		if wantError(l, err, "check s3.access-key-id"); strings.Contains(err.Error(), "hunter2") {
			l.Errorf("the error has the secret: %v", err)
		}
		s.wantCondition("access is denied")

		store.respondWith(http.StatusOK)
		wantError(l, l.validate(), "ignores If-None-Match")
	})
}

func TestFilesGetTheEncryptionThatTheBucketDemands(t *testing.T) {
	forEachFormatInS3(t, func(l *lake, store *fakeS3) {
		store.bucket.Store(new(s3policy.DemandEncryption(*store.bucket.Load(), "aws:kms", "alias/lake")))
		wantError(l, l.validate(), "demands server-side encryption, set s3.sse.type")
		l.config["s3.sse.key"] = "alias/lake"
		wantError(l, l.validate(), "needs s3.sse.type=aws:kms")

		l.config["s3.sse.type"] = "aws:kms"
		must(l, l.validate())
		s := l.start()
		s.commit(named(1, "a"), named(2, "b"))
		s.commit(named(1, "A"), tombstone(2))

		l.wantRows(l.read(topic), "id:1 name:A")
	})
}

func TestADirectoryBucketIsRefused(t *testing.T) {
	forEachFormatInS3(t, func(l *lake, _ *fakeS3) {
		for _, bucket := range []string{"lake--use1-az4--x-s3", "point--use1-az4--xa-s3"} {
			l.config[l.locationKey] = "s3://" + bucket + "/tables"

			wantError(l, l.validate(), bucket+" is a directory bucket")
		}
	})
}
