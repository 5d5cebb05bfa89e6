package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// syncSections measure pipelines with their default settings. Each gets the number of rows and of rounds.
var syncSections = map[string]func(rows, rounds int) error{
	"sync-mysql":        loadFromMySQL,
	"sync-postgres":     loadFromPostgres,
	"sync-matrix":       matrixSection,
	"sync-far":          farSection,
	"sync-kinds":        kindsOfChangesSection,
	"sync-replica":      mysqlReplicaSection,
	"sync-sizes":        sizesSection,
	"sync-backlog":      fastestBacklog,
	"sync-search":       loadIntoSearch,
	"sync-clickhouse":   loadIntoClickHouse,
	"sync-topics":       topicsSection,
	"sync-events":       eventsSection,
	"sync-redis":        loadIntoRedis,
	"sync-mongodb":      loadIntoMongoDB,
	"mongodb":           mongoDBSection,
	"replicator":        replicatorSection,
	"files":             filesSection,
	"files-sftp":        filesOnSFTPSection,
	"files-s3":          filesInS3Section,
	"sftp-sink":         sftpSinkSection,
	"sync-lakes":        loadIntoOtherLakes,
	"sync-queries":      lakeQueriesSection,
	"sync-bucket":       bucketSection,
	"sync-state":        stateSection,
	"sync-flink":        flinkSection,
	"sync-copy":         copySection,
	"sync-poll":         pollingSection,
	"sync-start":        startSection,
	"sync-tables":       loadManyTables,
	"sync-many":         loadManyTablesTwice,
	"sync-tenants":      tenantsSection,
	"sync-steady":       steadySection,
	"sync-soak":         soakSection,
	"sync-lag":          lagSection,
	"sync-readers":      readersSection,
	"sync-changes":      changesSection,
	"sync-transactions": transactionsSection,
	"sync-scale":        scaleSection,
	"sync-servers":      serversSection,
	"sync-server-loads": serverLoadsSection,
	"sync-scopes":       scopesSection,
	"sync-outage":       outageSection,
	"sync-cascades":     cascadesSection,
	"sync-child-keys":   childKeysSection,
	"sync-documents":    documentsSection,
	"sync-rebuild":      rebuildSection,
	"sync-verify":       verifySection,
	"sync-compare":      compareSection,
	"sync-schema":       fullSchemaSection,
	"sync-vectors":      vectorsSection,
}

// syncRun is the data directory of a pipeline, with a folder for the targets that are files.
type syncRun struct {
	program, dir string
}

func newSyncRun() (syncRun, error) {
	return newSyncRunWith("mysql", "postgres", "iceberg", "lake", "jdbc", "elasticsearch", "clickhouse", "redis", "mongodb")
}

func newSyncRunWith(plugins ...string) (syncRun, error) {
	bin, err := programs(plugins...)
	return syncRun{program: filepath.Join(bin, "penstock"), dir: testenv.TempDir("pssync")}, err
}

func (r syncRun) dataDir() string { return filepath.Join(r.dir, "data") }

// urlOf returns the URL of a target in the run's folder.
func (r syncRun) urlOf(scheme string) string { return scheme + "://" + filepath.Join(r.dir, "lake") }

func (r syncRun) command(args ...string) *exec.Cmd {
	return exec.Command(r.program, append(args, "--data-dir", r.dataDir())...)
}

func (r syncRun) once(source, target string) (cost, error) {
	c, _, err := measureCommand(r.command("sync", source, target, "--once"), r.dataDir())
	return c, err
}

// remove deletes the pipeline, with its replication slot, and the files.
func (r syncRun) remove(pipeline string) error {
	_, _, err := measureCommand(r.command("pipeline", "delete", pipeline, "--yes"), "")
	return errors.Join(err, os.RemoveAll(r.dir))
}

// source is a database whose tables are in a schema of their own.
type source struct {
	url      string
	pipeline string   // the name that penstock sync takes from the URL
	tables   []string // with their schema
	rows     int      // of all tables
}

func mysqlSource(mysql *testenv.MySQL, database string, rows int, tables ...string) source {
	return source{fmt.Sprintf("mysql://root@127.0.0.1:%d/%s", mysql.Port, database), database, tables, rows}
}

func postgresSource(server *testenv.Postgres, rows int) source {
	return source{server.URL("postgres"), "postgres", []string{"shop.orders"}, rows}
}

// loadIntoLake returns the arm that loads a source into Iceberg or Parquet, and counts the rows in the files.
func (s source) loadIntoLake(scheme string) arm {
	return arm{"penstock sync --once", func() (cost, error) {
		run, err := newSyncRun()
		if err != nil {
			return cost{}, err
		}

		c, err := run.once(s.url, run.urlOf(scheme))
		if err == nil {
			c.columnsMB, err = measureFiles(filepath.Join(run.dir, "lake"), s.rows)
		}
		return c, errors.Join(err, run.remove(s.pipeline))
	}}
}

func checkRowsInFiles(folder string, rows int) error {
	result, err := testenv.DuckDB(fmt.Sprintf("SELECT sum(num_rows) FROM parquet_file_metadata('%s/**/*.parquet')", folder))
	if err == nil && result.Rows[0][0] != strconv.Itoa(rows) {
		err = fmt.Errorf("the files have %s rows instead of %d", result.Rows[0][0], rows)
	}
	return err
}

// measureFiles checks the rows in some Parquet files, and returns the size of their columns without those that a history adds.
func measureFiles(folder string, rows int) (megabytes float64, _ error) {
	if err := checkRowsInFiles(folder, rows); err != nil {
		return 0, err
	}

	const query = "SELECT sum(total_compressed_size) / 1e6 FROM parquet_metadata('%s/**/*.parquet') WHERE path_in_schema[1] <> '_'"
	result, err := testenv.DuckDB(fmt.Sprintf(query, folder))
	if err != nil {
		return 0, err
	}
	return strconv.ParseFloat(fmt.Sprint(result.Rows[0][0]), 64)
}

// loadWithPython returns the arm that does the same with connectorx.
func (s source) loadWithPython(scheme string, partitions int) arm {
	writers := map[string]string{"iceberg": "pyiceberg", "parquet": "pyarrow"}
	return arm{"connectorx with " + writers[scheme], func() (cost, error) {
		folder := testenv.TempDir("pscx")
		c, err := s.runPython(scheme, folder, partitions)
		return c, errors.Join(err, os.RemoveAll(folder))
	}}
}

// runPython copies the source with connectorx into a folder, or to the URL of a server.
func (s source) runPython(target, place string, partitions int) (cost, error) {
	python, err := pythonWithConnectorx()
	if err != nil {
		return cost{}, err
	}

	args := []string{filepath.Join(testenv.Root(), "bench/path/testdata/load.py"), s.url, target, place, strconv.Itoa(partitions)}
	c, output, err := measureCommand(exec.Command(python, append(args, s.tables...)...), "")
	if err != nil {
		return c, err
	}

	var rows int
	if _, err := fmt.Sscan(string(output), &rows, &c.seconds, &c.cpuSeconds); err != nil || rows != s.rows {
		return c, fmt.Errorf("it has printed %q for %d rows", output, s.rows)
	}
	return c, nil
}
