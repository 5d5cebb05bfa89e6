package main

import (
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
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
      iceberg.index.dir: %q
      iceberg.tables.auto-create-props.history.expire.max-snapshot-age-ms: "%d"
      iceberg.upkeep.interval-ms: "%d"
      iceberg.upkeep.orphan-interval-ms: "%d"
      iceberg.upkeep.orphan-age-ms: "3600000"
`

// soak is a server with a pipeline from MySQL into Elasticsearch and Iceberg.
type soak struct {
	syncRun
	length time.Duration
	server *server
	db     *sql.DB
	search *testenv.Elasticsearch
}

// soakSection checks that a server stops growing under a steady workload, and that its targets end equal to the source.
// Each quarter of the run has the same work, so the last quarter should need no more resources than the third.
func soakSection(_, _ int) error {
	s := &soak{length: *soakLength}
	if s.length < 2*time.Minute {
		return errors.New("-length must be at least 2m")
	}

	mysql, err := testenv.StartMySQL("--max-binlog-size=64M", "--binlog-expire-logs-seconds=1800")
	if err != nil {
		return err
	}
	defer mysql.Stop()

	if err := mysql.Exec("create database shop"); err != nil {
		return err
	}
	if s.db, err = sql.Open("mysql", fmt.Sprintf("root@tcp(127.0.0.1:%d)/shop?multiStatements=true", mysql.Port)); err != nil {
		return err
	}
	defer func() { _ = s.db.Close() }()

	workload := newSoakWorkload(s.db, s.length)
	if err := workload.createTables(); err != nil {
		return fmt.Errorf("creating the tables: %w", err)
	}

	if s.search, err = testenv.StartElasticsearch(""); err != nil {
		return err
	}
	defer s.search.Stop()

	if err := s.startServer(); err != nil {
		return err
	}
	defer s.server.stop()

	if err := s.startPipeline(mysqlSource(mysql, "shop", 0).url); err != nil {
		return err
	}
	return s.measure(workload)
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

func (s *soak) startServer() (err error) {
	path, size := filepath.Join(testenv.TempDir("pssoak"), "penstock.properties"), s.segmentMB()<<20
	settings := fmt.Appendf(nil, "broker.log.segment.bytes=%d\nbroker.message.max.bytes=%d\n", size, size/4)
	if err := os.WriteFile(path, settings, 0o600); err != nil {
		return err
	}

	s.server, err = startServerWith([]string{"--config", path, "--log-level", "warn"}, "mysql", "elasticsearch", "iceberg")
	if err != nil {
		return err
	}
	s.syncRun = syncRun{program: filepath.Join(s.server.bin, "penstock"), dir: s.server.dir}
	return nil
}

// startPipeline creates the pipeline, and waits until it has loaded the tables.
func (s *soak) startPipeline(sourceURL string) error {
	const snapshotAge, maintenanceInterval, orphanInterval = 10 * time.Minute, time.Minute, 5 * time.Minute
	apply := s.command("pipeline", "apply", "-f", "-")
	apply.Stdin = strings.NewReader(fmt.Sprintf(soakPipeline,
		sourceURL, "elasticsearch+"+s.search.URL, s.urlOf("iceberg"), filepath.Join(s.dir, "index"),
		s.scaledMillis(snapshotAge), s.scaledMillis(maintenanceInterval), s.scaledMillis(orphanInterval)))
	if output, err := apply.CombinedOutput(); err != nil {
		return fmt.Errorf("creating the pipeline: %w: %s", err, output)
	}

	for deadline := time.Now().Add(10 * time.Minute); time.Now().Before(deadline); time.Sleep(time.Second) {
		if status, err := s.status(); err == nil && status.State == api.TableStreaming && len(status.Tables) > 0 {
			return s.catchUp()
		}
	}
	return fmt.Errorf("the first load has not ended: %s", s.describeStatus())
}

func (s *soak) catchUp() error {
	if output, err := s.command("pipeline", "wait", "shop").CombinedOutput(); err != nil {
		return fmt.Errorf("waiting for the targets: %w: %s", err, output)
	}
	return nil
}

func (s *soak) status() (api.PipelineStatus, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return s.server.client.PipelineStatus(ctx, "shop")
}

func (s *soak) describeStatus() string {
	status, err := s.status()
	if err != nil {
		return "no status: " + err.Error()
	}

	parts := []string{fmt.Sprintf("%s, lag %d s", status.State, status.LagMillis/1000)}
	for _, table := range status.Tables {
		for target, state := range table.Targets {
			if state.State != api.TableStreaming {
				parts = append(parts, fmt.Sprintf("%s in %s is %s: %s", table.Name, target, state.State, state.Cause))
			}
		}
	}
	return strings.Join(append(parts, status.Problems...), "; ")
}

func (s *soak) measure(workload soakWorkload) error {
	fmt.Printf("\n%v from MySQL into Elasticsearch and Iceberg, with a new partition and a migration every %v\n",
		s.length, workload.period())
	stopCPUMeter := startCPUMeter(s.server.command.Process.Pid)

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

	cpu, _ := stopCPUMeter()
	fmt.Printf("\nPenstock's long-running processes have taken %.1f %% of a core.\n", cpu)

	err := errors.Join(s.checkSegments(), s.checkGrowth(quarters[2], quarters[3]))
	if err != nil && s.isTrial() { // caches are still filling
		fmt.Printf("\nThis is a trial. A full run would fail:\n%v\n", err)
		err = nil
	}
	return errors.Join(err, s.compareTargets())
}

// checkSegments returns an error unless the broker has filled several files. Each is named after its position in the log.
func (s *soak) checkSegments() error {
	files, _ := filepath.Glob(filepath.Join(s.dataDir(), "log", "*.log"))
	if len(files) == 0 {
		return fmt.Errorf("%s has no segments", s.dataDir())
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
