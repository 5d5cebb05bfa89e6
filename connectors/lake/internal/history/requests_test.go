package history_test

import (
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/connectors/lake/internal/history"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/orders"
)

// countedBucket is a fake bucket that counts its requests.
type countedBucket struct {
	*testing.T
	connection *buckets.Connection

	mu            sync.Mutex
	counts        map[string]int // by method, or LIST
	losesResponse bool           // to conditional writes
}

func newCountedBucket(t *testing.T) *countedBucket {
	backend := s3mem.New()
	must(t, backend.CreateBucket("lake"))
	b, store := &countedBucket{T: t, counts: map[string]int{}}, gofakes3.New(backend).Server()

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b.mu.Lock()
		defer b.mu.Unlock()
		if r.URL.Query().Has("list-type") {
			b.counts["LIST"]++
		} else {
			b.counts[r.Method]++
		}
		if b.losesResponse && r.Header.Get("If-Match") != "" {
			w.WriteHeader(http.StatusBadGateway)
			w = httptest.NewRecorder()
		}
		store.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)

	b.connection = connect(t, testenv.ObjectStore{
		Location: "s3://lake",
		Endpoint: server.URL,
		Settings: map[string]string{"s3.access-key-id": "id", "s3.secret-access-key": "secret"},
	})
	return b
}

func (b *countedBucket) locked(do func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	do()
}

func (b *countedBucket) wantRequests(of string, want map[string]int, run func() error) {
	b.Helper()
	b.locked(func() { clear(b.counts) })
	must(b.T, run())
	b.locked(func() {
		if !maps.Equal(b.counts, want) {
			b.Errorf("%s sends %v, want %v", of, b.counts, want)
		}
	})
}

func (b *countedBucket) objects() (names []string) {
	for object, err := range b.connection.List(b.Context(), objstore.Query{IsRecursive: true}) {
		must(b.T, err)
		names = append(names, object.Name)
	}
	return names
}

func (b *countedBucket) open() *history.BucketTarget {
	return history.NewInBucket(b.connection, history.Options{})
}

// write commits the revision with a number, and with one row.
func (b *countedBucket) write(target *history.BucketTarget, revision int64) error {
	s := &replica.Step{Table: orders.Table(), State: replica.State{Revision: revision, Data: []byte("{}")}}
	batch := &replica.Batch{Op: replica.Append, Columns: s.Table.Columns, Rows: [][]byte{orders.Row(revision)}}
	return target.Write(b.Context(), s, []*replica.Batch{batch})
}

func TestASteadyTableReadsOnlyItsState(t *testing.T) {
	b := newCountedBucket(t)
	target := b.open()
	must(t, b.write(target, 1))

	b.wantRequests("a commit", map[string]int{"GET": 1, "PUT": 3, "DELETE": 1}, func() error { return b.write(target, 2) })
	b.wantRequests("an inspection", map[string]int{"GET": 1}, func() error {
		_, _, err := target.Inspect(t.Context(), orders.Table().Name)
		return err
	})
}

func TestAWarmTargetPublishesACommitWhoseResponseWasLost(t *testing.T) {
	b := newCountedBucket(t)
	target := b.open()
	must(t, b.write(target, 1))

	b.locked(func() { b.losesResponse = true })
	if b.write(target, 2) == nil || b.write(b.open(), 3) == nil {
		t.Fatal("a commit has succeeded without a response")
	}
	b.locked(func() { b.losesResponse = false })
	must(t, b.write(target, 4))

	files := slices.DeleteFunc(b.objects(), func(name string) bool { return path.Ext(name) == ".json" })
	if len(files) != 4 || strings.Contains(strings.Join(files, " "), ".load") {
		t.Errorf("the files are %v, want one for each of four commits", files)
	}
}

func TestAWarmTargetNoticesADrop(t *testing.T) {
	b := newCountedBucket(t)
	target := b.open()
	must(t, b.write(target, 1))

	for _, name := range b.objects() {
		must(t, b.connection.Delete(t.Context(), name))
	}

	if err := b.write(target, 2); !errors.Is(err, replica.ErrConflict) || b.objects() != nil {
		t.Errorf("a commit returns %v, and leaves %v", err, b.objects())
	}
}
