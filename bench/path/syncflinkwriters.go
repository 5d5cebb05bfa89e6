package main

import (
	"flag"
	"fmt"
	"os/exec"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/test/testenv"
)

var (
	flinkHeap        = flag.String("flink-heap", "2g", "the largest heap of Flink in the section sync-flink")
	flinkParallelism = flag.Int("flink-parallelism", 2, "the parallelism of Flink's job in the section sync-flink")
	flinkRewrites    = flag.Int("flink-rewrite-commits", 8, "after how many commits Flink compacts in the section sync-flink")
)

// lakeWriter copies the large table from MySQL into Iceberg, and commits every 10 seconds.
type lakeWriter interface {
	start(*testenv.MySQL, *bucketLake) (*watchedProcess, error)

	// checksum returns what checksumInMySQL would for the table in the lake.
	checksum(*bucketLake) (string, error)
}

func newLakeWriter(name string) (lakeWriter, error) {
	switch name {
	case "penstock":
		return penstockWriter{}, nil
	case "flink":
		programs, err := testenv.BuildFlinkIceberg()
		return flinkWriter{programs}, err
	}
	return nil, fmt.Errorf("the writer is %q, but has to be penstock or flink", name)
}

type penstockWriter struct{}

func (penstockWriter) start(mysql *testenv.MySQL, lake *bucketLake) (*watchedProcess, error) {
	target := lake.target("iceberg")
	target["freshness"] = "10s"

	pipeline, err := newBucketPipeline(mysqlSource(mysql, lake.namespace, 0), map[string]any{"match": largeTable}, target)
	if err != nil {
		return nil, err
	}
	err = pipeline.start()
	return pipeline.watchedProcess, err
}

func (penstockWriter) checksum(lake *bucketLake) (string, error) {
	return lake.checksumOfIceberg(largeTable, "created")
}

type flinkWriter struct{ programs *testenv.FlinkIceberg }

func (w flinkWriter) start(mysql *testenv.MySQL, lake *bucketLake) (*watchedProcess, error) {
	dir := testenv.TempDir("psflink")
	return startWatched(w.command(lake, "-Xmx"+*flinkHeap, "-Djava.io.tmpdir="+dir,
		"Upsert", strconv.Itoa(mysql.Port), dir, strconv.Itoa(*flinkParallelism), strconv.Itoa(*flinkRewrites)), dir)
}

// checksum uses Iceberg's own reader, since DuckDB may take very long for equality deletes.
func (w flinkWriter) checksum(lake *bucketLake) (string, error) {
	direct := []string{"-Dcatalog=" + lake.catalogURL, "-Dendpoint=" + lake.store.URL} // the later property counts
	_, output, err := measureCommand(w.command(lake, append(direct, "Checksum")...), "")
	return strings.TrimSpace(string(output)), err
}

func (w flinkWriter) command(lake *bucketLake, args ...string) *exec.Cmd {
	properties := []string{
		"-Dcatalog=" + lake.writerToCatalog.URL,
		"-Dendpoint=" + lake.writerToStore.URL,
		"-Dkey=" + lake.store.AccessKey,
		"-Dsecret=" + lake.store.SecretKey,
		"-Dtable=" + lake.namespace + "." + largeTable,
	}
	return w.programs.Command(append(properties, args...)...)
}
