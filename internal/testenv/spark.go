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
	jars, _ := filepath.Glob(filepath.Join(Cache(), "spark", "lib", "*.jar"))

	python := exec.CommandContext(t.Context(), filepath.Join(Cache(), "pyspark", "bin", "python"),
		"-c", sparkProgram, strings.Join(jars, ","), folder, expression)
	python.Dir, python.Env = t.TempDir(), append(python.Environ(), "SPARK_LOCAL_IP=127.0.0.1")
	printed, err := runWith(python, nil)

	for line := range strings.Lines(string(printed)) {
		if value, isRow := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "row: "); isRow {
			values = append(values, value)
		}
	}
	slices.Sort(values)
	return values, err
}
