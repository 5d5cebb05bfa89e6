package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/bench/lakeproxy"
	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/test/testenv"
)

var scanLimit = flag.Duration("scan-limit", 15*time.Second, "after how long the section sync-flink gives up a scan")

var errSlowScan = errors.New("the scan has not ended in time")

// tableSample is the version that readers saw at some time, and how long DuckDB takes to scan it.
type tableSample struct {
	lakeproxy.Commit
	scan    time.Duration
	scanErr error
}

// describe compares the scan with that of a fresh copy, unless there is none.
func (s tableSample) describe(fresh time.Duration) string {
	switch {
	case errors.Is(s.scanErr, errSlowScan):
		return fmt.Sprintf("%d files, over %v", s.Files, *scanLimit)
	case s.scanErr != nil:
		return fmt.Sprintf("%d files, failed", s.Files)
	case fresh == 0:
		return fmt.Sprintf("%d files, %.2f s", s.Files, s.scan.Seconds())
	}
	return fmt.Sprintf("%d files, %.2f s, %.2f times", s.Files, s.scan.Seconds(), s.scan.Seconds()/fresh.Seconds())
}

// lakeScanner times DuckDB's scans of tables in a store.
type lakeScanner struct {
	store     *testenv.MinIO
	freshCopy string // its metadata file
}

// makeFreshCopy lets pyiceberg write the rows of a table in the order of their ids, as a new load would.
func (s *lakeScanner) makeFreshCopy(table string) (err error) {
	s.freshCopy, err = copyIntoIceberg(s.store, "SELECT * FROM "+table+" ORDER BY id", "fresh")
	return err
}

// scanFreshCopy returns 0 if there is no copy.
func (s *lakeScanner) scanFreshCopy() (time.Duration, error) {
	if s.freshCopy == "" {
		return 0, nil
	}
	return s.scan("iceberg_scan('" + s.freshCopy + "')")
}

// scan returns the median time of several scans. DuckDB has a process of its own, so that a slow scan can be stopped.
func (s *lakeScanner) scan(table string) (time.Duration, error) {
	const startTime = 2 * time.Second // of Python and DuckDB
	ctx, cancel := context.WithTimeout(context.Background(), startTime+*scanLimit)
	defer cancel()

	python, err := testenv.Python()
	if err != nil {
		return 0, err
	}
	var problem strings.Builder
	command := exec.CommandContext(ctx, python, filepath.Join(testenv.Root(), "bench/path/testdata/scan.py"),
		strings.TrimPrefix(s.store.URL, "http://"), s.store.AccessKey, s.store.SecretKey, table)
	command.Stderr = &problem
	output, err := command.Output()
	if err != nil && ctx.Err() == nil {
		return 0, fmt.Errorf("scanning with DuckDB: %w: %.1000s", err, &problem)
	}

	var seconds []float64
	for field := range strings.FieldsSeq(string(output)) {
		value, err := strconv.ParseFloat(field, 64)
		if err != nil {
			return 0, err
		}
		seconds = append(seconds, value)
	}
	if len(seconds) == 0 {
		return 0, errSlowScan
	}
	return time.Duration(stats.Median(seconds) * float64(time.Second)), nil
}
