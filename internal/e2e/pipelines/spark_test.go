package pipelines

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/testenv"
)

const sparkProgram = `
import sys
from pyspark.sql import SparkSession

spark = SparkSession.builder.master("local[1]").config("spark.jars", sys.argv[1]).config("spark.ui.enabled", "false").getOrCreate()
print("rows:", len(spark.read.format("iceberg").load(sys.argv[2]).toJSON().collect()))
`

// expectSparkReads has Spark decode all values of a table.
func expectSparkReads(t *testing.T, folder string, rows int) {
	t.Helper()
	testenv.Need(t, "spark")
	jars, err := filepath.Glob(filepath.Join(testenv.Cache(), "spark", "lib", "*.jar"))
	must(t, err)

	python := exec.CommandContext(t.Context(), filepath.Join(testenv.Cache(), "pyspark", "bin", "python"), "-c", sparkProgram, strings.Join(jars, ","), folder)
	python.Dir, python.Env = t.TempDir(), append(python.Environ(), "SPARK_LOCAL_IP=127.0.0.1")
	if printed, err := python.CombinedOutput(); err != nil || !strings.Contains(string(printed), fmt.Sprintf("rows: %d\n", rows)) {
		t.Errorf("Spark does not read the %d rows of %s: %v\n%.3000s", rows, folder, err, printed)
	}
}
