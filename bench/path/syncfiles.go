package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// ordersInPostgres stands for the table orders in a fileRoute.
const ordersInPostgres = "PostgreSQL"

// fileRoute is a copy from or into a file. testdata/files.py makes a source as its name says.
type fileRoute struct {
	from, to string
	divisor  int // of the number of rows
}

var fileRoutes = []fileRoute{
	{"orders.jsonl", "copy.parquet", 1},
	{"orders.parquet", "copy.csv", 1},
	{"orders.csv", "copy.parquet", 1},
	{"orders.csv", ordersInPostgres, 1},
	{"orders.parquet", ordersInPostgres, 1},
	{ordersInPostgres, "copy.csv", 1},
	{ordersInPostgres, "copy.parquet", 1},
	{"orders.csv.gz", "copy.parquet", 1},
	{"wide.csv", "copy.parquet", 5},
	{"nested.jsonl", "copy.parquet", 1},
	{"orders.xlsx", "copy.parquet", 20},
}

// runFilesPeer runs a command of files.py, and reads the numbers that it prints.
func runFilesPeer(args []string, numbers ...any) (cost, error) {
	python, err := pythonWithPeers()
	if err != nil {
		return cost{}, err
	}

	script := filepath.Join(testenv.Root(), "bench/path/testdata/files.py")
	c, output, err := measureCommand(exec.Command(python, append([]string{script}, args...)...), "")
	if err == nil {
		_, err = fmt.Sscan(string(output), numbers...)
	}
	return c, err
}

// measureFileRoutes measures the cells whose titles begin with "files".
func (m *matrix) measureFileRoutes() (failures []error) {
	for _, route := range fileRoutes {
		c := cell{
			title:  fmt.Sprintf("files from %s into %s", route.from, route.to),
			source: func() (source, error) { return m.makeFileSource(route.from, m.rows/route.divisor) },
			arms:   func(s source) (arm, []arm) { return m.armsOfFiles(s, route.to) },
		}
		if isWanted(c.title) {
			failures = append(failures, m.measure(c, func(float64) {}))
		}
	}
	return failures
}

func (m *matrix) makeFileSource(name string, rows int) (s source, err error) {
	if name != ordersInPostgres {
		s = source{url: filepath.Join(m.folder, name), rows: rows}
		if _, err = os.Stat(s.url); err != nil {
			_, err = runFilesPeer([]string{"generate", s.url, strconv.Itoa(rows)})
		}
		return s, err
	}

	file, err := m.makeFileSource("orders.parquet", rows)
	if s.rows = rows; err == nil {
		s.url, err = emptyDatabase(m.from, "files")
	}
	if err == nil {
		_, err = runFilesPeer([]string{"copy", file.url, s.url})
	}
	return s, cmp.Or(err, execOn(s.url, "alter table orders add primary key (id)"), execOn(s.url, "vacuum analyze"))
}

func (m *matrix) armsOfFiles(s source, to string) (arm, []arm) {
	counted := func(run func(target string) (cost, error)) func() (cost, error) {
		return func() (c cost, err error) {
			target, rows := filepath.Join(m.folder, to), 0
			defer os.Remove(target)
			if to == ordersInPostgres {
				target, err = emptyDatabase(m.to, "copy")
			}
			if err == nil {
				c, err = run(target)
			}
			if err != nil {
				return c, err
			}

			if _, err = runFilesPeer([]string{"count", target}, &rows); err == nil && rows != s.rows {
				err = fmt.Errorf("the target has %d rows instead of %d", rows, s.rows)
			}
			return c, err
		}
	}

	ours := func(target string) (cost, error) { return shape{}.load(s, target, "copy") }
	peer := func(target string) (cost, error) {
		var seconds, cpuSeconds float64
		c, err := runFilesPeer([]string{"copy", s.url, target}, &seconds, &cpuSeconds)
		c.seconds, c.cpuSeconds = seconds, cpuSeconds
		return c, err
	}
	return arm{"penstock copy", counted(ours)}, []arm{{"duckdb", counted(peer)}}
}
