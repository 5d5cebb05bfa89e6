package pipelines

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/objstore/s3"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

const (
	stateKey      = "PENSTOCK_SECRETS_KEY=MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	otherStateKey = "PENSTOCK_SECRETS_KEY=ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA="
)

// stateBucket is a MinIO with the data directory of one pipeline.
type stateBucket struct {
	t      *testing.T
	server *testenv.MinIO
	client objstore.Bucket
}

func newStateBucket(t *testing.T) *stateBucket {
	server := testenv.StartMinIO(t, "state")
	client, err := s3.New("state", s3.Options{
		Endpoint: server.URL, Region: "us-east-1", AccessKey: server.AccessKey, SecretKey: server.SecretKey, Transport: objstore.NewTransport(),
	})
	must(t, err)
	return &stateBucket{t, server, client}
}

// keep has a pipeline keep its state here. It reaches the server through a proxy, which fails while the result is set.
func (b *stateBucket) keep(p *pipeline) (isCutOff *atomic.Bool) {
	address, err := url.Parse(b.server.URL)
	must(b.t, err)
	forward, isCutOff := httputil.NewSingleHostReverseProxy(address), new(atomic.Bool)
	forward.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isCutOff.Load() {
			panic(http.ErrAbortHandler)
		}
		forward.ServeHTTP(w, r)
	}))
	b.t.Cleanup(func() {
		p.kill()
		proxy.Close()
	})

	p.stateURL = "s3://state/shop?region=us-east-1&endpoint=" + proxy.URL
	p.variables = append(p.variables, "AWS_ACCESS_KEY_ID="+b.server.AccessKey, "AWS_SECRET_ACCESS_KEY="+b.server.SecretKey)
	p.loseDisk()
	return isCutOff
}

// loseDisk gives the next run of a pipeline new folders for its temporary files and its caches.
func (p *pipeline) loseDisk() {
	folder := testenv.TempDir("psdisk")
	p.t.Cleanup(func() { os.RemoveAll(folder) })
	p.variables = append(p.variables, "TMPDIR="+folder, "XDG_CACHE_HOME="+folder)
}

// sizes returns the objects of the bucket.
func (b *stateBucket) sizes() map[string]int64 {
	sizes := map[string]int64{}
	for object, err := range b.client.List(b.t.Context(), objstore.Query{IsRecursive: true}) {
		must(b.t, err)
		sizes[object.Name] = object.Size
	}
	return sizes
}

// endLease saves the wait for the lease of a run that was killed.
func (b *stateBucket) endLease() {
	for name := range b.sizes() {
		if strings.Contains(name, "/lease-") {
			must(b.t, b.client.Delete(b.t.Context(), name))
		}
	}
}

// twin returns a second run of a pipeline, as on another machine.
func (p *pipeline) twin() *pipeline {
	other := *p
	other.running, other.output, other.variables = nil, &output{written: make(chan struct{})}, slices.Clone(p.variables)
	other.loseDisk()
	p.t.Cleanup(func() {
		if other.kill(); p.t.Failed() {
			p.t.Logf("the second run has printed:\n%s", other.output)
		}
	})
	return &other
}

func (p *pipeline) awaitOutput(text string) {
	p.t.Helper()
	testenv.Eventually(p.t, 2*patience, "it prints "+text, func() bool { return strings.Contains(p.output.String(), text) })
}

func (p *pipeline) expectExit(want int, text string, args ...string) {
	p.t.Helper()
	if code, printed := p.run(args...); code != want || !strings.Contains(printed, text) {
		p.t.Fatalf("penstock %s has exited with %d, want %d and %q", args[0], code, want, text)
	}
}

func (p *pipeline) onceArgs() []string { return slices.Concat([]string{"sync", "--once"}, p.args) }

func (p *pipeline) stop() {
	p.t.Helper()
	must(p.t, p.running.Process.Signal(syscall.SIGTERM))
	must(p.t, p.running.Wait())
	p.running = nil
}

// countedShop is a pipeline whose table counted gets a new value with each change, so that a history shows whether each came once.
type countedShop struct {
	*pipeline
	db, mirror, history *database
	changes             int
}

const countedRows = 100

func newCountedShop(t *testing.T, kind, rest string) *countedShop {
	s := &countedShop{db: newDatabase(t, kind), mirror: newDatabase(t, postgres), history: newDatabase(t, postgres)}
	s.db.exec("CREATE TABLE counted (id INT PRIMARY KEY, v INT)", "INSERT INTO counted SELECT seq, 0 FROM "+s.db.series(countedRows))
	s.pipeline = newPipelineOf(t, s.db.url, s.db.either(mySQL, postgres), targetIn(s.mirror), newTarget(t, iceberg), historyIn(s.history))
	s.useFile(s.db, strings.Replace(s.fileWith(rest), "'TARGET2'", "'TARGET2', mode: history", 1))
	return s
}

func (s *countedShop) change() {
	s.changes++
	s.db.exec(fmt.Sprintf("UPDATE counted SET v = %d WHERE id = %d", s.changes, 1+s.changes%countedRows))
}

func (s *countedShop) lastInMirror() (last int) {
	_ = s.mirror.QueryRow("SELECT max(v) FROM " + s.db.namespace + ".counted").Scan(&last) // the table may not be there yet
	return last
}

func (s *countedShop) awaitMirror() {
	s.t.Helper()
	testenv.Eventually(s.t, 2*patience, "the mirror has the last change", func() bool { return s.lastInMirror() == s.changes })
}

// check fails the test unless all targets are equal, the history has each change once, and the table counted was loaded once.
func (s *countedShop) check(others ...*pipeline) {
	s.t.Helper()
	expectEqual(s.db, s.targets...)
	expectRows(s.t, s.history.DB, `SELECT count(*) FILTER (WHERE _op = 'u') AS changes, count(DISTINCT v) FILTER (WHERE _op = 'u') AS values,
		count(*) FILTER (WHERE _op <> 'u') AS others FROM `+s.db.namespace+".counted", fmt.Sprint(s.changes, ",", s.changes, ",", countedRows))

	for _, p := range append(others, s.pipeline) {
		for line := range strings.Lines(p.output.String()) {
			if strings.Contains(line, ".counted in ") && strings.Contains(line, "resyncing") {
				s.t.Errorf("a loaded table was resynced: %s", line)
			}
		}
	}
}

// It holds the case lost-data-dir.
func TestARunWithoutADiskGoesOnFromItsBucket(t *testing.T) {
	tier.In(t, tier.Full)
	s, bucket := newCountedShop(t, mariaDB, ""), newStateBucket(t)
	s.variables = append(s.variables, stateKey)
	bucket.keep(s.pipeline)
	s.expectExit(3, "does not exist", "pipeline", "pause", "shop")
	if sizes := bucket.sizes(); len(sizes) > 0 {
		t.Errorf("a command for a missing pipeline has written %v", sizes)
	}

	s.once()
	for range 2 {
		for range 11 {
			s.change()
		}
		s.loseDisk()
		s.once()
	}
	s.check()

	// A run that has nothing to do writes no row and no file, and commands that only read write nothing.
	lake, before := filesIn(t, strings.TrimPrefix(s.targets[1].url, "iceberg://")), s.lastWriteOfMirror()
	s.once()
	if after := filesIn(t, strings.TrimPrefix(s.targets[1].url, "iceberg://")); !maps.Equal(lake, after) {
		t.Errorf("an idle run has written to the lake, which had %d files and has %d", len(lake), len(after))
	}
	if after := s.lastWriteOfMirror(); after != before {
		t.Errorf("an idle run has written to the mirror, whose last transaction was %d and is %d", before, after)
	}
	objects := bucket.sizes()
	s.expectExit(0, "Only a running pipeline", "pipeline", "status")
	s.expectExit(0, "shop", "pipeline", "list")
	s.expectExit(1, "does not run", "pipeline", "status", "--check")
	s.expectExit(0, "", slices.Concat([]string{"plan"}, s.args)...)
	if !maps.Equal(objects, bucket.sizes()) {
		t.Error("a command that only reads has changed the bucket")
	}

	s.expectExit(0, "equal", slices.Concat([]string{"verify"}, s.args)...)
	s.expectExit(0, "is empty now", "pipeline", "delete", "shop", "--yes")
	if sizes := bucket.sizes(); len(sizes) > 0 {
		t.Errorf("after the deletion the bucket has %v", sizes)
	}
}

func filesIn(t *testing.T, folder string) map[string]time.Time {
	files := map[string]time.Time{}
	must(t, filepath.Walk(folder, func(path string, info os.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			files[path] = info.ModTime()
		}
		return err
	}))
	return files
}

// lastWriteOfMirror returns the id of the last transaction that has written a row of the mirror.
func (s *countedShop) lastWriteOfMirror() (id int64) {
	must(s.t, s.mirror.QueryRow("SELECT max(xmin::text::bigint) FROM "+s.db.namespace+".counted").Scan(&id))
	return id
}

func TestNoSecretGoesIntoTheBucketInClear(t *testing.T) {
	tier.In(t, tier.Full)
	const password = "correct-horse-battery"
	db, bucket := newDatabase(t, mariaDB), newStateBucket(t)
	user := newName()
	db.exec("CREATE TABLE people (id INT PRIMARY KEY, mail TEXT)", "INSERT INTO people VALUES (1, 'a@example.com')",
		fmt.Sprintf("CREATE USER %s IDENTIFIED BY '%s'", user, password), "GRANT ALL ON *.* TO "+user)
	p := newPipeline(db, sqlite)
	bucket.keep(p)
	p.variables = append(p.variables, "DB_PASSWORD="+password)
	use := func(password, rest string) {
		_, address, _ := strings.Cut(db.url, "@")
		p.useFile(db, strings.Replace(p.fileWith(rest), "SOURCE", "mysql://"+user+":"+password+"@"+address, 1))
	}

	use(password, "")
	p.expectExit(1, "PENSTOCK_SECRETS_KEY", p.onceArgs()...)
	use("${env:DB_PASSWORD}", "")
	p.once()
	const hashed = "tables: [{match: people, mask: {mail: hash}}]"
	use("${env:DB_PASSWORD}", hashed)
	p.expectExit(1, "PENSTOCK_SECRETS_KEY", p.onceArgs()...)
	expectEqual(db, p.targets...)

	withoutKey := slices.Clone(p.variables)
	p.variables = append(p.variables, stateKey)
	use(password, hashed)
	p.once()
	objects, hasUser := bucket.sizes(), false
	for name := range objects {
		content, _, err := objstore.ReadAll(t.Context(), bucket.client, name)
		must(t, err)
		if bytes.Contains(content, []byte(password)) {
			t.Errorf("%s has the password", name)
		}
		hasUser = hasUser || bytes.Contains(content, []byte(user))
	}
	if !hasUser {
		t.Error("no object shows the user's name, so this test would not see the password beside it either")
	}

	withKey := p.variables
	for text, variable := range map[string]string{"none is given": "A=b", "the given key is": otherStateKey} {
		p.variables = append(slices.Clone(withoutKey), variable)
		p.expectExit(1, text, p.onceArgs()...)
	}
	if !maps.Equal(objects, bucket.sizes()) {
		t.Error("a run without the key has changed the bucket")
	}

	p.variables = withKey
	db.exec("INSERT INTO people VALUES (2, 'a@example.com')")
	p.once()
	if _, rows := p.targets[0].read(db.tables()[0]); len(rows) != 2 || rows[0]["mail"] != rows[1]["mail"] || strings.Contains(rows[0]["mail"], "@") {
		t.Errorf("two runs have hashed one value as %v", rows)
	}
}

func TestWhatCannotUseABucketSaysSo(t *testing.T) {
	tier.In(t, tier.Full)
	db, bucket := newDatabase(t, mariaDB), newStateBucket(t)
	db.exec("CREATE TABLE people (id INT PRIMARY KEY)")
	p := newPipeline(db, sqlite)
	p.variables = append(p.variables, stateKey)
	bucket.keep(p)

	p.expectExit(2, "needs a folder", slices.Concat([]string{"copy"}, p.args)...)
	p.expectExit(2, "needs a folder", "server")
	p.useFile(db, strings.Replace(p.fileWith(""), "'SOURCE'", "'SOURCE', changes: poll", 1))
	p.expectExit(1, "a pipeline that polls", p.onceArgs()...)

	for address, text := range map[string]string{
		"ftp://state/shop":                                     "s3://bucket/prefix",
		"s3://state/shop?secret=hunter2":                       "only parameters are endpoint and region",
		strings.Replace(p.stateURL, "//state/", "//other/", 1): "bucket does not exist",
	} {
		p.stateURL = address
		if code, printed := p.tryOnce(); code == 0 || !strings.Contains(printed, text) || strings.Contains(printed, "hunter2") {
			t.Errorf("with %s it exits with %d: %s", address, code, printed)
		}
	}
}

func TestADataDirectoryMovesIntoABucketAndBack(t *testing.T) {
	tier.In(t, tier.Full)
	s, bucket := newCountedShop(t, postgres, ""), newStateBucket(t)
	s.once()
	folder := filepath.Join(s.folder, "state")
	bucket.keep(s.pipeline)
	move := func(from, to string) {
		command := exec.CommandContext(t.Context(), s.program, "move", from, to)
		command.Env = append(os.Environ(), s.variables...)
		if printed, err := command.CombinedOutput(); err != nil {
			t.Fatalf("penstock move: %v\n%s", err, printed)
		}
	}

	s.change()
	move(folder, s.stateURL)
	s.expectExit(1, "PENSTOCK_SECRETS_KEY", s.onceArgs()...)
	key, err := os.ReadFile(filepath.Join(folder, "keys", "secrets.key"))
	must(t, err)
	s.variables = append(s.variables, "PENSTOCK_SECRETS_KEY="+string(key))
	s.once()

	s.change()
	must(t, os.RemoveAll(folder))
	move(s.stateURL, folder)
	s.stateURL, s.variables = "", nil
	s.once()
	s.check()
	if sizes := bucket.sizes(); len(sizes) > 0 {
		t.Errorf("after the move the bucket has %v", sizes)
	}
}

func TestTheStateCanBeInEachKindOfStore(t *testing.T) {
	testenv.ForEachObjectStore(t, func(t *testing.T, store testenv.ObjectStore) {
		s := newCountedShop(t, mariaDB, "")
		s.stateURL = store.Location + "/shop?region=us-east-1&endpoint=" + store.Endpoint
		s.variables = []string{
			stateKey, "AZURE_STORAGE_KEY=" + store.Settings["azure.account.key"],
			"AWS_ACCESS_KEY_ID=" + store.Settings["s3.access-key-id"], "AWS_SECRET_ACCESS_KEY=" + store.Settings["s3.secret-access-key"],
		}
		for range 3 {
			s.loseDisk()
			s.once()
			s.change()
		}
		s.once()
		s.check()
	})
}

func TestAStandbyWaitsForALiveRunAndFollowsItsExit(t *testing.T) {
	tier.In(t, tier.Full)
	s, bucket := newCountedShop(t, mariaDB, ""), newStateBucket(t)
	s.variables = append(s.variables, stateKey)
	bucket.keep(s.pipeline)
	s.once()
	s.start()
	s.change()
	s.awaitMirror()

	second := s.twin()
	second.start()
	third := s.twin()
	third.expectExit(1, fmt.Sprint("process ", s.running.Process.Pid), third.onceArgs()...)
	code, printed := third.run("pipeline", "status", "--check", "-o", "json")
	var status api.PipelineStatus
	if err := json.Unmarshal([]byte(printed[max(strings.Index(printed, "{"), 0):]), &status); code != 0 || err != nil || len(status.Tables) != 1 {
		t.Errorf("the status of a live run exits with %d: %v", code, err)
	}
	second.awaitOutput("waits as a standby")

	s.change()
	s.awaitMirror()
	s.stop()
	s.change()
	s.awaitMirror()
	second.stop()
	s.once()
	s.check(second)
}

func TestASecondRunReplacesOneThatIsFrozenOrCutOff(t *testing.T) {
	tier.In(t, tier.Chaos)
	for _, isFrozen := range []bool{true, false} {
		t.Run(fmt.Sprint("frozen-", isFrozen), func(t *testing.T) {
			t.Parallel()
			s, bucket := newCountedShop(t, postgres, ""), newStateBucket(t)
			if !isFrozen {
				s = newCountedShop(t, mariaDB, "")
			}
			s.variables = append(s.variables, stateKey)
			second := s.twin()
			isCutOff := bucket.keep(s.pipeline)
			bucket.keep(second)
			s.once()
			s.start()
			s.change()
			s.awaitMirror()
			second.start()
			second.awaitOutput("waits as a standby")

			pids := append(s.plugins(), s.running.Process.Pid)
			signalAll := func(signal syscall.Signal) {
				for _, pid := range pids {
					_ = syscall.Kill(pid, signal) // a plugin may have ended
				}
			}
			if isCutOff.Store(!isFrozen); isFrozen {
				signalAll(syscall.SIGSTOP)
				defer signalAll(syscall.SIGCONT)
				s.db.exec("SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE database = current_database()")
			}
			for !strings.Contains(second.output.String(), "The console") {
				s.change()
				time.Sleep(500 * time.Millisecond) // it paces the changes
			}
			s.awaitMirror()

			isCutOff.Store(false)
			signalAll(syscall.SIGCONT)
			s.change()
			if err := s.running.Wait(); err == nil || !strings.Contains(s.output.String(), "another run has taken the state over") {
				t.Errorf("the first run has ended with %v", err)
			}
			s.running = nil

			s.change()
			second.stop()
			s.once()
			s.check(second)
		})
	}
}

func TestAPipelineWaitsForItsBucket(t *testing.T) {
	tier.In(t, tier.Chaos)
	s, bucket := newCountedShop(t, postgres, ""), newStateBucket(t)
	s.variables = append(s.variables, stateKey)
	isCutOff := bucket.keep(s.pipeline)
	s.once()
	s.start()
	s.change()
	s.awaitMirror()

	isCutOff.Store(true)
	var position string
	must(t, s.db.QueryRow("SELECT pg_current_wal_lsn()").Scan(&position))
	for away := time.Now(); time.Since(away) < 2*30*time.Second; time.Sleep(500 * time.Millisecond) { // it outlasts the lease
		s.change()
	}
	if last := s.lastInMirror(); last != 1 {
		t.Errorf("the mirror has got change %d, which the bucket lacks", last)
	}
	expectRows(t, s.db.DB, "SELECT confirmed_flush_lsn <= '"+position+"' FROM pg_replication_slots WHERE database = current_database()", "true")
	s.awaitOutput("the targets get no changes")

	isCutOff.Store(false)
	s.awaitOutput("is back")
	s.awaitMirror()
	s.stop()
	s.once()
	s.check()
}

func TestKillsThatLoseTheDiskLoseNothing(t *testing.T) {
	tier.In(t, tier.Full)
	runDisklessModel(t, testenv.Seed(t), mariaDB, 3)
}

func TestFiftyKillsThatLoseTheDiskLoseNothing(t *testing.T) {
	tier.In(t, tier.Chaos)
	for _, kind := range []string{mySQL, postgres} {
		t.Run(kind, func(t *testing.T) { runDisklessModel(t, testenv.Seed(t), kind, 50) })
	}
}

func runDisklessModel(t *testing.T, seed uint64, kind string, kills int) {
	s, bucket := newCountedShop(t, kind, ""), newStateBucket(t)
	s.variables = append(s.variables, stateKey)
	isCutOff := bucket.keep(s.pipeline)
	m := newModel(t, seed, s.db)
	m.rows, m.spared = 300, "counted"
	m.createTable(0)
	m.createTable(2)
	s.once()

	for kill := range kills {
		s.start()
		if m.IntN(4) > 0 {
			s.change()
			s.awaitMirror()
		}

		// Half of the runs have records that the bucket lacks.
		steps := 2 + m.IntN(8)
		for step := range steps {
			isCutOff.Store(kill%2 == 0 && step >= steps/2)
			s.change()
			m.step()
			time.Sleep(time.Duration(m.IntN(200)) * time.Millisecond) // it paces the changes
		}
		m.try("ALTER TABLE counted ADD %s INT", m.name("c"))

		m.story = append(m.story, "-- the server is killed")
		s.kill()
		s.loseDisk()
		bucket.endLease()
		isCutOff.Store(false)
	}

	s.once()
	s.check()
	if objects := bucket.sizes(); len(objects) >= 50 {
		t.Errorf("the bucket has %d objects", len(objects))
	}
}
