package pipelines

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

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
		Endpoint: server.URL, Region: "us-east-1", AccessKey: server.AccessKey, SecretKey: server.SecretKey,
		Transport: objstore.NewTransport(),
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

// backUp returns a function that gives the bucket the objects back that it has now.
func (b *stateBucket) backUp() (restore func()) {
	ctx, contents := b.t.Context(), map[string][]byte{}
	for name := range b.sizes() {
		object, _, err := b.client.Get(ctx, name, objstore.Range{})
		must(b.t, err)
		contents[name], err = io.ReadAll(object)
		must(b.t, errors.Join(err, object.Close()))
	}

	return func() {
		for name := range b.sizes() {
			must(b.t, b.client.Delete(ctx, name))
		}
		for name, content := range contents {
			must(b.t, b.client.Put(ctx, name, io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content))), objstore.PutOptions{}))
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

// countedShop is a pipeline whose table counted gets a new value with each change, so that a history shows whether each
// came once.
type countedShop struct {
	*pipeline
	db, mirror, history *database
	changes             int
}

const countedRows = 100

func newCountedShop(t *testing.T, kind, rest string) *countedShop {
	s := &countedShop{db: newDatabase(t, kind), mirror: newDatabase(t, postgres), history: newDatabase(t, postgres)}
	s.db.exec("CREATE TABLE counted (id INT PRIMARY KEY, v INT)",
		"INSERT INTO counted SELECT seq, 0 FROM "+s.db.series(countedRows))
	s.pipeline = newPipelineOf(t, s.db.url, s.db.either(mySQL, postgres),
		targetIn(s.mirror), newTarget(t, iceberg), historyIn(s.history))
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
	expectRows(s.t, s.history.DB, `SELECT count(*) FILTER (WHERE _op = 'u') AS changes,
		count(DISTINCT v) FILTER (WHERE _op = 'u') AS values,
		count(*) FILTER (WHERE _op <> 'u') AS others FROM `+s.db.namespace+".counted",
		fmt.Sprint(s.changes, ",", s.changes, ",", countedRows))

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

	objects := bucket.sizes()
	if _, printed := s.run("pipeline", "status"); len(streamingCounted.FindAllString(printed, -1)) != len(s.targets) {
		t.Errorf("the status between two runs lacks the table in some target:\n%s", printed)
	}
	s.expectExit(0, "shop", "pipeline", "list")
	s.expectExit(1, "does not run", "pipeline", "status", "--check")
	s.expectExit(0, "", slices.Concat([]string{"plan"}, s.args)...)
	if !maps.Equal(objects, bucket.sizes()) {
		t.Error("a command that only reads has changed the bucket")
	}

	s.expectExit(0, "equal", slices.Concat([]string{"verify"}, s.args)...)
	s.expectExit(0, "is deleted", "pipeline", "delete", "shop", "--yes")
	if sizes := bucket.sizes(); len(sizes) > 0 {
		t.Errorf("after the deletion the bucket has %v", sizes)
	}
}

var streamingCounted = regexp.MustCompile(`(?m)^\S+\.counted +\S+ +streaming `)

func TestAnIdleRunWritesToNoTarget(t *testing.T) {
	tier.In(t, tier.Full)
	db, mirror, bucket := newDatabase(t, mariaDB), newDatabase(t, postgres), newStateBucket(t)
	db.exec("CREATE TABLE idle_people (id INT PRIMARY KEY)", "INSERT INTO idle_people VALUES (1)")
	lake, index := newTarget(t, iceberg), newTarget(t, elasticsearch)
	p := newPipelineOf(t, db.url, mySQL, targetIn(mirror), lake, index)
	p.variables = append(p.variables, stateKey)
	bucket.keep(p)

	// A write to a table also writes its state, so the versions of the states stand for both.
	versions := func() string {
		var transaction, sequence int64
		must(t, mirror.QueryRow("SELECT max(xmin::text::bigint) FROM "+db.namespace+"._penstock_tables").Scan(&transaction))
		for _, state := range search(t, index.server, "penstock_replica.states", `{"size": 10000}`) {
			var stored struct{ Revision int64 }
			if must(t, json.Unmarshal(state, &stored)); bytes.Contains(state, []byte("idle_people")) {
				sequence += stored.Revision
			}
		}
		if sequence == 0 {
			t.Fatal("Elasticsearch has no state of the table")
		}
		return fmt.Sprint("SQL ", transaction, ", Elasticsearch ", sequence,
			", Iceberg ", filesIn(t, strings.TrimPrefix(lake.url, "iceberg://")))
	}

	for id := 2; id <= 3; id++ {
		db.exec(fmt.Sprintf("INSERT INTO idle_people VALUES (%d)", id))
		p.once()
		before := versions()
		for range 2 {
			p.loseDisk()
			p.once()
		}
		if after := versions(); after != before {
			t.Errorf("idle runs have changed the targets from\n%s\nto\n%s", before, after)
		}
	}
	expectEqual(db, p.targets...)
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
		content = withDecompressedParts(t, content)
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
	_, rows := p.targets[0].read(db.tables()[0])
	if len(rows) != 2 || rows[0]["mail"] != rows[1]["mail"] || strings.Contains(rows[0]["mail"], "@") {
		t.Errorf("two runs have hashed one value as %v", rows)
	}
}

// withDecompressedParts returns an object of a bucket, followed by all that is compressed in it: its pack, and its record batches.
func withDecompressedParts(t *testing.T, object []byte) []byte {
	decoder, err := zstd.NewReader(bytes.NewReader(object), zstd.WithDecoderConcurrency(1))
	must(t, err)
	defer decoder.Close()
	pack, _ := io.ReadAll(decoder) // it fails at the commit that follows, or at once if the pack is not compressed

	const magicAt, checkedFrom, lengthEnd, codecBits = 16, 21, 12, 7
	stored := slices.Concat(object, pack)
	all, castagnoli := slices.Clone(stored), crc32.MakeTable(crc32.Castagnoli)
	for rest := stored; len(rest) > checkedFrom; rest = rest[1:] {
		var batch kmsg.RecordBatch
		if rest[magicAt] != 2 || batch.ReadFrom(rest) != nil || len(batch.Records) == 0 ||
			crc32.Checksum(rest[checkedFrom:lengthEnd+batch.Length], castagnoli) != uint32(batch.CRC) {
			continue
		}

		records, err := kgo.DefaultDecompressor().Decompress(batch.Records, kgo.CompressionCodecType(batch.Attributes&codecBits))
		must(t, err)
		all = append(all, records...)
	}
	return all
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
	tryMove := func(from, to string, variables ...string) (string, error) {
		command := exec.CommandContext(t.Context(), s.program, "move", from, to)
		command.Env = slices.Concat(os.Environ(), s.variables, variables)
		printed, err := command.CombinedOutput()
		return string(printed), err
	}
	move := func(from, to string) {
		if printed, err := tryMove(from, to); err != nil {
			t.Fatalf("penstock move: %v\n%s", err, printed)
		}
	}
	refuseOtherKey := func(from, to string) {
		if printed, err := tryMove(from, to, otherStateKey); err == nil || !strings.Contains(printed, "Nothing was moved") {
			t.Fatalf("a move with another key than the folder's has ended with %v: %s", err, printed)
		}
	}

	s.change()
	refuseOtherKey(folder, s.stateURL)
	move(folder, s.stateURL)
	refuseOtherKey(s.stateURL, folder)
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

func TestABucketWithVersioningIsNamedOnceAndAtTheDeletion(t *testing.T) {
	tier.In(t, tier.Full)
	db, bucket := newDatabase(t, mariaDB), newStateBucket(t)
	db.exec("CREATE TABLE people (id INT PRIMARY KEY)", "INSERT INTO people VALUES (1)")
	keys := credentials.NewStaticV4(bucket.server.AccessKey, bucket.server.SecretKey, "")
	client, err := minio.New(strings.TrimPrefix(bucket.server.URL, "http://"), &minio.Options{Creds: keys})
	must(t, err)
	must(t, client.EnableVersioning(t.Context(), "state"))
	p := newPipeline(db, sqlite)
	p.useFile(db, p.fileWith(""))
	p.variables = append(p.variables, stateKey)
	bucket.keep(p)

	for _, warnings := range []int{1, 0} {
		code, printed := p.tryOnce()
		for _, rule := range []string{"NoncurrentVersionExpiration", "ExpiredObjectDeleteMarker"} {
			if code != 0 || strings.Count(printed, rule) != warnings {
				t.Fatalf("the run has exited with %d, and should name %s %d times:\n%s", code, rule, warnings, printed)
			}
		}
	}
	p.expectOf("delete shop --yes", 0, "still keeps the deleted objects")
}

func TestTheStateCanBeInEachKindOfStore(t *testing.T) {
	testenv.ForEachObjectStore(t, func(t *testing.T, store testenv.ObjectStore) {
		s := newCountedShop(t, mariaDB, "")
		s.stateURL = store.Location + "/shop?region=us-east-1&endpoint=" + store.Endpoint
		s.variables = []string{
			stateKey, "AZURE_STORAGE_KEY=" + store.Settings["azure.account.key"],
			"AWS_ACCESS_KEY_ID=" + store.Settings["s3.access-key-id"],
			"AWS_SECRET_ACCESS_KEY=" + store.Settings["s3.secret-access-key"],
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

	second, probes := s.twin(), fmt.Sprint("127.0.0.1:", testenv.FreePort())
	second.args = append(slices.Clone(s.args), "--probe-listen", probes)
	second.start()
	third := s.twin()
	third.expectExit(1, fmt.Sprint("process ", s.running.Process.Pid), third.onceArgs()...)
	code, printed := third.run("pipeline", "status", "--check", "-o", "json")
	var status api.PipelineStatus
	err := json.Unmarshal([]byte(printed[max(strings.Index(printed, "{"), 0):]), &status)
	if code != 0 || err != nil || len(status.Tables) != 1 {
		t.Errorf("the status of a live run exits with %d: %v", code, err)
	}
	second.awaitOutput("waits as a standby")
	awaitResponse(t, probes+"/health/live", http.StatusOK, "alive")
	awaitResponse(t, probes+"/health/ready", http.StatusServiceUnavailable, `"status":"standby"`)
	awaitResponse(t, probes+"/metrics", http.StatusOK, "penstock_build_info")

	s.change()
	s.awaitMirror()
	s.stop()
	s.change()
	s.awaitMirror()
	awaitResponse(t, probes+"/health/ready", http.StatusOK, `"status":"healthy"`)
	awaitResponse(t, probes+"/metrics", http.StatusOK, "penstock_pipeline_lag_seconds")
	awaitResponse(t, probes+"/pipelines", http.StatusNotFound, "")
	second.expectNoKeyOnDisk()
	second.stop()
	s.once()
	s.check(second)
}

func awaitResponse(t *testing.T, address string, status int, text string) {
	t.Helper()
	testenv.Eventually(t, patience, fmt.Sprint(address, " responds with ", status, " and ", text), func() bool {
		response, err := http.Get("http://" + address)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return response.StatusCode == status && strings.Contains(string(body), text)
	})
}

// expectNoKeyOnDisk searches the temporary files of a running pipeline, which a kill would leave behind.
func (p *pipeline) expectNoKeyOnDisk() {
	var folder string
	for _, variable := range p.variables {
		if value, isFolder := strings.CutPrefix(variable, "TMPDIR="); isFolder {
			folder = value
		}
	}

	_, key, _ := strings.Cut(stateKey, "=")
	files := 0
	must(p.t, filepath.WalkDir(folder, func(path string, entry os.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return nil // the run goes on, and may have removed it
		}
		files++
		if content, _ := os.ReadFile(path); bytes.Contains(content, []byte(key)) {
			p.t.Errorf("%s has the key", path)
		}
		return nil
	}))
	if files == 0 {
		p.t.Errorf("the run has no files in %s", folder)
	}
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
			}
			for !strings.Contains(second.output.String(), "The console") {
				s.change()
				time.Sleep(500 * time.Millisecond) // it paces the changes
			}
			s.awaitMirror()

			isCutOff.Store(false)
			signalAll(syscall.SIGCONT)
			s.change()
			err := s.running.Wait()
			if err == nil || !strings.Contains(s.output.String(), "another run has taken the state over") {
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
	address := s.running.Args[slices.Index(s.running.Args, "--rest-listen")+1]

	// The outage outlasts the lease, and then the patience of a command with a server that gives no status.
	isCutOff.Store(true)
	var position string
	must(t, s.db.QueryRow("SELECT pg_current_wal_lsn()").Scan(&position))
	for away := time.Now(); time.Since(away) < 200*time.Second; time.Sleep(500 * time.Millisecond) {
		s.change()
	}
	awaitResponse(t, address+"/metrics", http.StatusOK, "penstock_worker_joined 0") // which is an alert
	awaitResponse(t, address+"/pipelines", http.StatusInternalServerError, "until the object store")
	if last := s.lastInMirror(); last != 1 {
		t.Errorf("the mirror has got change %d, which the bucket lacks", last)
	}
	expectRows(t, s.db.DB, "SELECT confirmed_flush_lsn <= '"+position+"' FROM pg_replication_slots "+
		"WHERE database = current_database()", "true")
	s.awaitOutput("the targets get no changes")

	isCutOff.Store(false)
	s.awaitOutput("is back")
	s.awaitMirror()
	s.stop()
	s.once()
	s.check()
}

func TestTheStateOfManyShortRunsStaysSmall(t *testing.T) {
	tier.In(t, tier.Chaos)
	const tables, runs = 200, 200
	db, bucket := newDatabase(t, mariaDB), newStateBucket(t)
	for i := range tables {
		db.exec(fmt.Sprintf("CREATE TABLE t%d (id INT PRIMARY KEY, v INT)", i), fmt.Sprintf("INSERT INTO t%d VALUES (1, -1)", i))
	}
	p := newPipeline(db, sqlite)
	bucket.keep(p)

	for run := range runs {
		db.exec(fmt.Sprintf("UPDATE t%d SET v = %d", run%tables, run))
		p.once()

		objects, total := bucket.sizes(), int64(0)
		for _, size := range objects {
			total += size
		}
		if len(objects) >= 50 || total >= 20_000_000 {
			t.Fatalf("after %d runs the state has %d objects with %d bytes", run+1, len(objects), total)
		}
	}
	expectEqual(db, p.targets...)
}

func TestAnOlderCopyOfTheBucketLosesNoChange(t *testing.T) {
	tier.In(t, tier.Full)
	s, bucket := newCountedShop(t, mariaDB, ""), newStateBucket(t)
	s.variables = append(s.variables, stateKey)
	bucket.keep(s.pipeline)
	s.once()
	restore := bucket.backUp()
	for range 3 {
		s.change()
		s.once()
	}

	restore()
	s.change()
	s.once()

	s.check()
}

func TestAMistypedURLBecomesNoDataDirectory(t *testing.T) {
	tier.In(t, tier.Full)
	p := newPipeline(newDatabase(t, mariaDB), sqlite)
	for _, p.stateURL = range []string{"s3:/state/shop", "gs:state/shop", " s3://state/shop"} {
		p.expectExit(2, "it must be s3://bucket/prefix", p.onceArgs()...)
	}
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
