package logsink_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/test/testenv/orders"
	"github.com/penstockio/penstock/internal/test/tier"
)

type requests struct{ lists, dataReads, otherReads, writes int }

func isData(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, ".parquet") }

func isCommit(r *http.Request) bool { return r.Header.Get("If-None-Match") != "" }

// count returns the requests that a function sends, without deletes.
func (s *fakeS3) count(run func()) requests {
	var mu sync.Mutex
	var n requests
	s.fault.Store(new(fault(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		mu.Lock()
		switch {
		case r.URL.Query().Has("list-type"):
			n.lists++
		case r.Method == http.MethodPut:
			n.writes++
		case r.Method == http.MethodDelete:
		case isData(r):
			n.dataReads++
		default:
			n.otherReads++
		}
		mu.Unlock()
		store.ServeHTTP(w, r)
	})))
	defer s.fault.Store(nil)

	run()
	mu.Lock()
	defer mu.Unlock()
	return n
}

// aroundCommit lets a function handle the next conditional write, for which it calls write.
func (s *fakeS3) aroundCommit(handle func(w http.ResponseWriter, write func(http.ResponseWriter))) {
	s.fault.Store(new(fault(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if !isCommit(r) {
			store.ServeHTTP(w, r)
			return
		}
		s.fault.Store(nil)
		handle(w, func(w http.ResponseWriter) { s.ServeHTTP(w, r) })
	})))
}

// tables returns some tables of the same process, each with the rows 0 to 39 and the revision 2.
func (r deltaReplica) tables(count int) (all []deltaReplica) {
	var ids []int64
	for id := range int64(40) {
		ids = append(ids, id)
	}
	for i := range count {
		r.table = orders.Table()
		r.table.Name.Table = fmt.Sprint("t", i)
		must(r, errors.Join(r.write(1), r.write(2, ids...)))
		all = append(all, r)
	}
	return all
}

// inOtherProcess returns the same table with empty caches.
func (r deltaReplica) inOtherProcess() deltaReplica {
	r.target = r.openReplica().target
	return r
}

func (r deltaReplica) folder() string { return "shop/" + r.table.Name.Table }

// wantRowCount checks the table as a new process finds it.
func (r deltaReplica) wantRowCount(want int) {
	r.Helper()
	stored, count := r.warehouse().Table(r.folder()), 0
	v, err := stored.Load(r.Context())
	must(r, err)
	must(r, stored.Scan(r.Context(), v.Files, v.Columns[:1], func(*logtables.File, uint32, rows.Row) error {
		count++
		return nil
	}))
	if count != want {
		r.Errorf("%s has %d rows, want %d", r.folder(), count, want)
	}
}

func TestSteadyTablesNeitherListNorReadTheirFiles(t *testing.T) {
	forEachInS3(t, variants, func(l *lake, store *fakeS3) {
		tables := l.openReplica().tables(3)
		want := map[string]requests{
			"delta":   {otherReads: 4, writes: 2},
			"vectors": {otherReads: 4, writes: 3},
			"hudi":    {otherReads: 5, writes: 6, lists: 1}, // for the instants of other programs
		}[l.name]

		for _, r := range tables {
			if got := store.count(func() { must(l, r.write(3, 1)) }); got != want {
				l.Errorf("a commit sends %+v, want %+v", got, want)
			}
			if got := store.count(func() { r.inspect() }); got != (requests{otherReads: 2}) {
				l.Errorf("an inspection sends %+v", got)
			}
		}

		const commits = 12 // with a compaction and a checkpoint
		r := tables[0]
		got := store.count(func() {
			for i := range int64(commits) {
				must(l, r.write(4+i, i, 100+i))
			}
		})
		m, _ := r.target.Maintenance(r.table.Name)
		if got.dataReads > 0 || got.lists > want.lists*(commits+1) {
			l.Errorf("%d commits send %+v", commits, got)
		}
		if m.DataFiles >= 10 || m.Rows-m.DeletedRows != 40+commits || m.MaintainedAt.IsZero() {
			l.Errorf("the files are %+v", m)
		}
	})
}

func TestMoreTablesThanTheCachesHold(t *testing.T) {
	forEachInS3(t, variants, func(l *lake, store *fakeS3) {
		l.tableCacheBytes, l.fileCacheBytes = 12<<10, 12<<10
		tables := l.openReplica().tables(8)

		got := store.count(func() {
			for _, r := range tables {
				must(l, r.write(3, 1, 100))
			}
		})

		if got.dataReads == 0 || got.dataReads > len(tables) {
			l.Errorf("the commits send %+v, want at most one read for each file, and some", got)
		}
		if _, isKept := tables[0].target.Maintenance(tables[0].table.Name); isKept {
			l.Error("all tables are still in memory")
		}
		for _, r := range tables {
			r.wantRowCount(41)
		}
	})
}

func TestAWarmTableNoticesOtherWriters(t *testing.T) {
	forEachInS3(t, variants, func(l *lake, store *fakeS3) {
		r := l.openReplica().tables(1)[0]
		other := r.inOtherProcess()
		wantConflict := func(after string, revision int64) {
			l.Helper()
			if err := r.write(revision, 200); !errors.Is(err, replica.ErrConflict) {
				l.Fatalf("after %s a commit returns %v", after, err)
			}
		}

		must(l, other.write(3, 100))
		wantConflict("another commit", 3)
		must(l, r.write(4, 1, 100))
		r.wantRowCount(41)

		for revision := range int64(12) {
			must(l, other.write(5+revision))
		}
		must(l, other.target.Warehouse.Table(r.folder()).Clean(l.Context(), time.Now().Add(100*time.Hour)))
		wantConflict("the next version was cleaned away", 5)
		must(l, r.write(17, 2))

		store.empty(l)
		must(l, errors.Join(other.write(1), other.write(2, 7)))
		wantConflict("a replacement", 18)
		must(l, r.write(3, 1, 7))
		r.wantRowCount(2)
	})
}

func TestAWarmTableFindsACommitWhoseResponseWasLost(t *testing.T) {
	forEachInS3(t, variants, func(l *lake, store *fakeS3) {
		r := l.openReplica().tables(1)[0]
		store.aroundCommit(func(w http.ResponseWriter, write func(http.ResponseWriter)) {
			write(httptest.NewRecorder())
			w.WriteHeader(http.StatusBadGateway)
		})

		if err := r.write(3, 1, 100); connectapi.KindOf(err) != connectapi.Transient || r.inspect().Revision != 3 {
			l.Fatalf("the commit returns %v, and leaves %+v", err, r.inspect())
		}

		must(l, r.write(4, 1, 100, 101))
		r.wantRowCount(42)
	})
}

func TestADropDuringACommitLeavesNothing(t *testing.T) {
	forEachInS3(t, variants, func(l *lake, store *fakeS3) {
		r := l.openReplica().tables(1)[0]
		store.aroundCommit(func(w http.ResponseWriter, write func(http.ResponseWriter)) {
			store.empty(l)
			write(w)
		})

		if err := r.write(3, 1); !errors.Is(err, replica.ErrConflict) {
			l.Errorf("the commit returns %v", err)
		}

		l.wantEmptyBucket()
	})
}

func (l *lake) wantEmptyBucket() {
	l.Helper()
	for object, err := range l.root.(filestore.Bucket).Connection.List(l.Context(), objstore.Query{IsRecursive: true}) {
		l.Errorf("%s is left: %v", object.Name, err)
	}
}

func TestACheckpointOrAnInstantDoesNotOutlastADrop(t *testing.T) {
	forEachFormatInS3(t, func(l *lake, store *fakeS3) {
		r := l.openReplica().tables(1)[0]
		for revision := range int64(8) {
			must(l, r.write(3+revision))
		}
		store.fault.Store(new(fault(func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
			if strings.HasSuffix(r.URL.Path, ".checkpoint.parquet") || strings.HasSuffix(r.URL.Path, ".commit") {
				store.empty(l)
			}
			(*store.bucket.Load()).ServeHTTP(w, r)
		})))

		_ = r.write(11, 1) // it counts or not, depending on the format

		l.wantEmptyBucket()
	})
}

func TestACommitStaysIfItsBaseIsCleanedAwayAtOnce(t *testing.T) {
	forEachInS3(t, variants, func(l *lake, store *fakeS3) {
		r := l.openReplica().tables(1)[0]
		for revision := range int64(8) { // so that Delta's next commit is due for a checkpoint
			must(l, r.write(3+revision))
		}
		store.aroundCommit(func(w http.ResponseWriter, write func(http.ResponseWriter)) {
			response := httptest.NewRecorder()
			write(response)
			if err := l.warehouse().Table(r.folder()).Clean(l.Context(), time.Now().Add(100*time.Hour)); err != nil {
				l.Error(err)
			}
			w.WriteHeader(response.Code)
		})

		if err := r.write(11, 100); connectapi.KindOf(err) != connectapi.Transient || r.inspect().Revision != 11 {
			l.Fatalf("the commit returns %v, and leaves %+v", err, r.inspect())
		}
		r.wantRowCount(41)
	})
}

func TestAWarmHudiTableIsNotWrittenAfterAnotherProgram(t *testing.T) {
	forEachInS3(t, []variant{plainHudi}, func(l *lake, _ *fakeS3) {
		r := l.openReplica().tables(1)[0]

		must(l, filestore.Write(l.Context(), l.root, r.folder()+"/.hoodie/99990101000000000.commit", nil))

		wantError(l, r.write(3, 1), "the table's only writer")
	})
}

func TestTheFilesOfACommitAreReadAndWrittenAtOnce(t *testing.T) {
	forEachFormatInS3(t, func(l *lake, store *fakeS3) {
		const files = 4
		r := l.openReplica().tables(1)[0]
		must(l, errors.Join(r.write(3, 100), r.write(4, 200), r.write(5, 300)))

		// The first requests of each kind get no response until all of them have arrived.
		var arrived [2]atomic.Int32
		areAll := [2]chan struct{}{make(chan struct{}), make(chan struct{})}
		store.fault.Store(new(fault(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if kind := slices.Index([]string{http.MethodGet, http.MethodPut}, r.Method); kind >= 0 && isData(r) {
				if arrived[kind].Add(1) == files {
					close(areAll[kind])
				}
				select {
				case <-areAll[kind]:
				case <-time.After(time.Minute):
					l.Errorf("%s %s is sent alone", r.Method, r.URL.Path)
				}
			}
			store.ServeHTTP(w, r)
		})))

		must(l, r.inOtherProcess().write(6, 1, 100, 200, 300))

		if reads := arrived[0].Load(); reads != files {
			l.Errorf("%d files take %d reads", files, reads)
		}
		r.wantRowCount(43)
	})
}

func TestReplicasWithWarmCachesEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Full)
	forEachInS3(t, variants, func(l *lake, _ *fakeS3) {
		l.runModel(l.TB.(*testing.T), replica.Mirror, 0, (*lake).read)
	})
}
