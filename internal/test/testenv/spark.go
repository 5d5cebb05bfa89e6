package testenv

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const sparkProgram = `
import sys
from pyspark.sql import SparkSession

spark = SparkSession.builder.master("local[1]").config("spark.jars", sys.argv[1]).config("spark.ui.enabled", "false").getOrCreate()
for row in spark.read.format("iceberg").load(sys.argv[2]).selectExpr(sys.argv[3]).collect():
    print("row:", row[0])
`

// Spark returns the value of an SQL expression for each row of the Iceberg table in a folder, in sorted order.
func Spark(t testing.TB, folder, expression string) (values []string, err error) {
	t.Helper()
	Need(t, "spark")
	return runSpark(t, "pyspark", sparkProgram, jarsOf("spark", "*"), folder, expression)
}

const sparkSQLProgram = `
import sys
from pyspark.sql import SparkSession

builder = SparkSession.builder.master("local[1]").config("spark.jars", sys.argv[1]).config("spark.ui.enabled", "false")
for setting in sys.argv[2].split() + ["spark.sql.shuffle.partitions=1", "spark.sql.codegen.wholeStage=false", "spark.sql.session.timeZone=UTC"]:
    builder = builder.config(*setting.split("=", 1))
spark = builder.getOrCreate()
for statement in sys.argv[3:]:
    rows = spark.sql(statement).collect()
for row in rows:
    print("row:", "|".join("NULL" if value is None else str(value) for value in row))
`

// SparkInCatalog runs statements in a Spark whose catalog lake is a REST catalog of Iceberg. It returns the rows of the last one
// as [Result.Lines] does.
func SparkInCatalog(t testing.TB, catalogURL string, statements ...string) ([]string, error) {
	t.Helper()
	Need(t, "spark")
	settings := "spark.sql.extensions=org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions " +
		"spark.sql.catalog.lake=org.apache.iceberg.spark.SparkCatalog spark.sql.catalog.lake.type=rest " +
		"spark.sql.catalog.lake.io-impl=org.apache.iceberg.hadoop.HadoopFileIO spark.sql.catalog.lake.uri=" + catalogURL
	return runSpark(t, "pyspark", sparkSQLProgram, append([]string{jarsOf("spark", "*"), settings}, statements...)...)
}

const sparkDeltaSettings = "spark.sql.extensions=io.delta.sql.DeltaSparkSessionExtension " +
	"spark.databricks.delta.snapshotPartitions=1 " +
	"spark.sql.catalog.spark_catalog=org.apache.spark.sql.delta.catalog.DeltaCatalog"

// SparkWith is like [SparkInCatalog] for a Spark that knows the format delta or hudi.
func SparkWith(t testing.TB, format string, statements ...string) ([]string, error) {
	t.Helper()
	Need(t, "spark-lakes")
	settings := sparkDeltaSettings
	if format == "hudi" {
		settings = "spark.serializer=org.apache.spark.serializer.KryoSerializer"
	}
	return runSpark(t, "pyspark", sparkSQLProgram, append([]string{jarsOf("spark-lakes", format+"*"), settings}, statements...)...)
}

// Spark4 is like [SparkInCatalog] for Spark 4, which reads Delta tables by their paths, and Iceberg tables in folder
// catalogs. warehouses maps the names of those catalogs to their folders.
func Spark4(t testing.TB, warehouses map[string]string, statements ...string) ([]string, error) {
	t.Helper()
	Need(t, "spark-4")
	settings := []string{sparkDeltaSettings}
	for name, folder := range warehouses {
		key := "spark.sql.catalog." + name
		settings = append(settings, key+"=org.apache.iceberg.spark.SparkCatalog", key+".type=hadoop", key+".warehouse="+folder)
	}

	jars := jarsOf("spark-4", "iceberg*") + "," + jarsOf("spark-4", "delta*")
	args := append([]string{jars, strings.Join(settings, " ")}, statements...)
	return runSpark(t, "spark-4/venv", sparkSQLProgram, args...)
}

func jarsOf(part, pattern string) string {
	jars, _ := filepath.Glob(filepath.Join(Cache(), part, "lib", pattern+".jar"))
	return strings.Join(jars, ",")
}

// runSpark runs a program with the Python of a virtual environment in the cache.
func runSpark(t testing.TB, venv, program string, args ...string) (values []string, err error) {
	javaHome, err := Java17() // Spark's Hadoop calls Subject.getSubject, which fails on Java 24 and later
	if err != nil {
		t.Fatal(err)
	}

	python := exec.CommandContext(t.Context(), filepath.Join(Cache(), venv, "bin", "python"), append([]string{"-c", program}, args...)...)
	python.Dir = t.TempDir()
	python.Env = append(python.Environ(), "SPARK_LOCAL_IP=127.0.0.1", "JAVA_HOME="+javaHome,
		"JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC")
	printed, err := runWith(python, nil)

	for line := range strings.Lines(string(printed)) {
		if value, isRow := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "row: "); isRow {
			values = append(values, value)
		}
	}
	slices.Sort(values)
	return values, err
}
