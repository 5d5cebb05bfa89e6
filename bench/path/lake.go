package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

type converterChoice struct {
	name   string
	config map[string]string
}

// converters are the configurations to compare. The first one uses the defaults.
var converters = []converterChoice{
	{"penstock, default converters", nil},
	{"penstock, JSON with schemas", map[string]string{
		"key.converter":   "JsonConverter",
		"value.converter": "JsonConverter",
	}},
	{"penstock, Avro", map[string]string{"key.converter": "AvroConverter", "value.converter": "AvroConverter"}},
}

func sourceConfig(mysql *testenv.MySQL, table string) map[string]string {
	return map[string]string{
		"connector.class":    "mysql",
		"database.hostname":  "127.0.0.1",
		"database.port":      strconv.Itoa(mysql.Port),
		"database.user":      "root",
		"topic.prefix":       "shop",
		"table.include.list": "shop." + table,
	}
}

var unwrap = map[string]string{
	"transforms":             "unwrap",
	"transforms.unwrap.type": "io.debezium.transforms.ExtractNewRecordState",
}

// rowsPerFile is the flush.size of the sink. The rows measured are a multiple of it, so no run waits for a partial
// file.
const rowsPerFile = 100_000

// lakeSection measures each converter and connectorx once per round. They take turns because the speed of a virtual
// machine changes from minute to minute.
func lakeSection(mysql *testenv.MySQL, rows, rounds int) error {
	if rows < rowsPerFile {
		return fmt.Errorf("-rows must be at least %d, the rows of one file", rowsPerFile)
	}
	rows -= rows % rowsPerFile
	printHead(fmt.Sprintf("%d rows from MySQL into Parquet files, median of %d rounds", rows, rounds))

	lines := make([][]result, len(converters)+1)
	for range rounds {
		for i, c := range converters {
			r, err := toLake(mysql, rows, c.name, c.config)
			if err != nil {
				return err
			}
			lines[i] = append(lines[i], r)
		}

		r, err := connectorx(mysql, rows)
		if err != nil {
			return err
		}
		lines[len(converters)] = append(lines[len(converters)], r)
	}

	for _, results := range lines {
		typicalRound(results).print()
	}
	return nil
}

// toLake measures how a new server copies the table into Parquet files.
func toLake(mysql *testenv.MySQL, rows int, name string, converters map[string]string) (result, error) {
	s, err := startServer("mysql", "lake")
	if err != nil {
		return result{}, err
	}
	defer s.stop()

	folder := filepath.Join(s.dir, "lake")
	start := time.Now()
	if err := s.create("source", sourceConfig(mysql, "orders"), converters); err != nil {
		return result{}, err
	}

	err = s.create("lake", map[string]string{
		"connector.class": "lake",
		"topics":          "shop.shop.orders",
		"location":        "file://" + folder,
		"flush.size":      strconv.Itoa(rowsPerFile),
	}, unwrap, converters)
	if err != nil {
		return result{}, err
	}

	for {
		files, _ := filepath.Glob(filepath.Join(folder, "*", "*", "*.parquet"))
		if len(files) >= rows/rowsPerFile {
			break
		}
		if time.Since(start) > 5*time.Minute {
			return result{}, fmt.Errorf("only %d files after 5 minutes", len(files))
		}
		time.Sleep(20 * time.Millisecond)
	}

	r := result{name: name, rows: rows, took: time.Since(start)}
	if r.cpu, r.source, err = s.cpu("lake"); err != nil {
		return result{}, err
	}

	s.stop()
	if r.stored, err = s.logBytes(); err != nil {
		return result{}, err
	}
	return r, os.RemoveAll(s.dir)
}

// readWithConnectorx reads a table into memory and writes it as one Parquet file.
const readWithConnectorx = `
import resource, sys, time
import connectorx, pyarrow.parquet
start, before = time.time(), resource.getrusage(resource.RUSAGE_SELF)
table = connectorx.read_sql(sys.argv[1], "select * from shop.orders", return_type="arrow")
pyarrow.parquet.write_table(table, sys.argv[2])
after = resource.getrusage(resource.RUSAGE_SELF)
print(table.num_rows, time.time() - start, after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime)
`

func pythonWithConnectorx() (string, error) {
	return pythonWith([]string{"connectorx"}, "connectorx==0.4.6")
}

// pythonWith returns the interpreter of the tests. If that lacks some modules, it installs their packages there.
func pythonWith(modules []string, packages ...string) (string, error) {
	python, err := testenv.Python("pyarrow")
	if err != nil {
		return "", err
	}
	if _, err := testenv.Python(modules...); err != nil {
		install := exec.Command(python, append([]string{"-m", "pip", "install", "-q", "--disable-pip-version-check"}, packages...)...)
		if out, err := install.CombinedOutput(); err != nil {
			return "", fmt.Errorf("installing %s: %w: %s", packages, err, out)
		}
	}
	return python, nil
}

func connectorx(mysql *testenv.MySQL, rows int) (result, error) {
	python, err := pythonWithConnectorx()
	if err != nil {
		return result{}, err
	}

	command := exec.Command(python, "-c", readWithConnectorx,
		fmt.Sprintf("mysql://root:@127.0.0.1:%d/shop", mysql.Port),
		filepath.Join(testenv.TempDir("pscx"), "orders.parquet"))
	command.Stderr = os.Stderr
	out, err := command.Output()
	if err != nil {
		return result{}, fmt.Errorf("running connectorx: %w", err)
	}

	fields := strings.Fields(string(out))
	if len(fields) != 3 {
		return result{}, fmt.Errorf("connectorx printed %q", out)
	}

	took, _ := strconv.ParseFloat(fields[1], 64)
	cpu, _ := strconv.ParseFloat(fields[2], 64)
	return result{
		name: "connectorx, all rows in memory",
		rows: rows,
		took: time.Duration(took * float64(time.Second)),
		cpu:  time.Duration(cpu * float64(time.Second)),
	}, nil
}
