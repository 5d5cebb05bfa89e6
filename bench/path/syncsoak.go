package main

import (
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

const (
	fullSoakLength    = 2 * time.Hour
	minFilledSegments = 3
)

var soakLength = flag.Duration("length", fullSoakLength,
	"for how long the section sync-soak writes. A shorter run is a trial, which growth does not fail. "+
		"It also sets the length of sync-bucket, by default 10 minutes")

// The age of orphans is the lowest that the sink allows.
const soakPipeline = `name: shop
source: {url: %q}
targets:
  search: {url: %q}
  lake:
    url: %q
    config:
      iceberg.tables.auto-create-props.history.expire.max-snapshot-age-ms: "%d"
      iceberg.upkeep.interval-ms: "%d"
      iceberg.upkeep.orphan-interval-ms: "%d"
      iceberg.upkeep.orphan-age-ms: "3600000"
tables:
  - {match: events, mapping: {note: {type: text, analyzer: %s}}}
  - {match: "*"}
`

// The folders of the soak in its bucket.
const soakLake, soakState = "warehouse", "state"

// soak is a pipeline from MySQL into Elasticsearch and Iceberg. Both the lake and its state are in a bucket.
type soak struct {
	bucketPipeline

	length    time.Duration
	db        *sql.DB
	sourceURL string
	search    *testenv.Elasticsearch
	store     *testenv.MinIO
}

// soakSection checks that a pipeline stops growing under a steady workload, and that its targets end equal to the source.
// All incidents come in the first half. Each quarter has the same work, so the last should need no more than the third.
func soakSection(_, _ int) error {
	s := &soak{length: *soakLength}
	if s.length < 2*time.Minute {
		return errors.New("-length must be at least 2m")
	}

	stopAllOnSignal()
	var servers cleanups
	testenv.OnStop(servers.run)
	defer servers.run()
	if err := s.startServers(&servers); err != nil {
		return err
	}

	workload := newSoakWorkload(s.db, s.length)
	if err := workload.createTables(); err != nil {
		return fmt.Errorf("creating the tables: %w", err)
	}

	if err := errors.Join(s.writeSettings(), s.writeFile("standard")); err != nil {
		return err
	}
	if err := s.start(); err != nil {
		return err
	}
	servers.add(func() { s.stop() }) // it stops the process that runs at the end
	if err := s.awaitLoad(2 * len(soakTables())); err != nil {
		return err
	}
	return s.measure(workload)
}

func (s *soak) startServers(servers *cleanups) error {
	bin, err := programs("mysql", "elasticsearch", "iceberg")
	if err != nil {
		return err
	}
	s.name, s.run = "shop", syncRun{program: filepath.Join(bin, "penstock"), dir: testenv.TempDir("pssoak")}

	mysql, err := testenv.StartMySQL("--max-binlog-size=64M", "--binlog-expire-logs-seconds=1800")
	if err != nil {
		return err
	}
	servers.add(mysql.Stop)
	if err := mysql.Exec("create database shop"); err != nil {
		return err
	}
	s.sourceURL = mysqlSource(mysql, "shop", 0).url
	if s.db, err = sql.Open("mysql", fmt.Sprintf("root@tcp(127.0.0.1:%d)/shop?multiStatements=true", mysql.Port)); err != nil {
		return err
	}
	servers.add(func() { _ = s.db.Close() })

	if s.search, err = testenv.StartElasticsearch(""); err != nil {
		return err
	}
	servers.add(s.search.Stop)

	s.store, err = startLakeStore(servers)
	return err
}

func (s *soak) isTrial() bool { return s.length < fullSoakLength }

// scaledMillis converts an interval of the full run to the length of this run.
func (s *soak) scaledMillis(interval time.Duration) int64 {
	return interval.Milliseconds() * s.length.Milliseconds() / fullSoakLength.Milliseconds()
}

// segmentMB returns the size of the broker's files. A full run has the smallest size that suits the default of
// message.max.bytes.
func (s *soak) segmentMB() int {
	if s.isTrial() {
		return 16
	}
	return 64
}

func (s *soak) settingsFile() string { return filepath.Join(s.run.dir, "penstock.properties") }

// disk returns the folder with all local files of the pipeline.
func (s *soak) disk() string { return filepath.Join(s.run.dir, "disk") }

// soakDataDir matches the temporary data directory below the disk.
const soakDataDir = "penstock-state-*/state"

func (s *soak) urlInBucket(folder string) string {
	return fmt.Sprintf("s3://%s/%s?region=us-east-1&endpoint=%s", lakeBucket, folder, s.store.URL)
}

func (s *soak) writeSettings() error {
	size := s.segmentMB() << 20
	settings := fmt.Appendf(nil, "broker.log.segment.bytes=%d\nbroker.message.max.bytes=%d\n", size, size/4)
	return os.WriteFile(s.settingsFile(), settings, 0o600)
}

func (s *soak) writeFile(analyzer string) error {
	const snapshotAge, maintenanceInterval, orphanInterval = 10 * time.Minute, time.Minute, 5 * time.Minute
	text := fmt.Appendf(nil, soakPipeline, s.sourceURL, "elasticsearch+"+s.search.URL, "iceberg+"+s.urlInBucket(soakLake),
		s.scaledMillis(snapshotAge), s.scaledMillis(maintenanceInterval), s.scaledMillis(orphanInterval), analyzer)
	return os.WriteFile(s.file(), text, 0o600)
}

func (s *soak) start() (err error) {
	if err := os.MkdirAll(s.disk(), 0o700); err != nil {
		return err
	}
	rest, broker := fmt.Sprint("127.0.0.1:", testenv.FreePort()), fmt.Sprint("127.0.0.1:", testenv.FreePort())
	s.client = &api.Client{Base: "http://" + rest, HTTP: &http.Client{Timeout: 10 * time.Second}}

	command := exec.Command(s.run.program, "sync", "-f", s.file(), "--data-dir", s.urlInBucket(soakState),
		"--config", s.settingsFile(), "--rest-listen", rest, "--broker-listen", broker, "--log-level", "warn")
	command.Env = append(os.Environ(), "TMPDIR="+s.disk(), "XDG_CACHE_HOME="+filepath.Join(s.disk(), "cache"),
		"AWS_ACCESS_KEY_ID="+s.store.AccessKey, "AWS_SECRET_ACCESS_KEY="+s.store.SecretKey)
	s.watchedProcess, err = startWatched(command, s.run.dir)
	return err
}

func (s *soak) measure(workload soakWorkload) error {
	fmt.Printf("\n%v from MySQL into Elasticsearch and Iceberg, with a new partition and a migration every %v\n",
		s.length, workload.period())

	var quarters [4]peaks
	running, ctx := errgroup.WithContext(context.Background())
	running.Go(func() error { return workload.run(ctx) })
	running.Go(func() (err error) {
		quarters, err = s.watch(ctx)
		return err
	})
	if err := running.Wait(); err != nil {
		return err
	}

	err := errors.Join(s.checkSegments(), s.checkGrowth(quarters[2], quarters[3]))
	if err != nil && s.isTrial() { // caches are still filling
		fmt.Printf("\nThis is a trial. A full run would fail:\n%v\n", err)
		err = nil
	}
	return errors.Join(err, s.compareTargets(), s.checkAnalyzer())
}

// checkSegments returns an error unless the broker has filled several files. Each is named after its position in the log.
func (s *soak) checkSegments() error {
	files, _ := filepath.Glob(filepath.Join(s.disk(), soakDataDir, "log", "*.log"))
	if len(files) == 0 {
		return fmt.Errorf("%s has no segments", s.disk())
	}
	position, err := strconv.ParseFloat(strings.TrimSuffix(filepath.Base(files[len(files)-1]), ".log"), 64)
	if err != nil {
		return fmt.Errorf("reading the position of the newest segment: %w", err)
	}

	filled := int(math.Round(position / float64(s.segmentMB()<<20)))
	fmt.Printf("The broker has filled %d files of %d MB, and has %d now.\n", filled, s.segmentMB(), len(files))
	if filled < minFilledSegments {
		return fmt.Errorf("the broker has filled only %d files, and the run needs %d", filled, minFilledSegments)
	}
	return nil
}
