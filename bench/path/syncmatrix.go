package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/test/testenv"
)

var onlyCells = flag.String("cells", "", "a regular expression for the titles of the cells that a section of pipelines measures")

func isWanted(title string) bool {
	matches, _ := regexp.MatchString(*onlyCells, title) // a wrong expression matches nothing
	return matches
}

// matrix measures the first load of each shape on each route, beside the fastest peer.
type matrix struct {
	from, to           *testenv.Postgres
	fromMySQL, toMySQL *testenv.MySQL // nil until they are needed
	folder             string
	rows, rounds       int
}

// cell is one route of a shape.
type cell struct {
	title  string
	source func() (source, error)
	arms   func(source) (ours arm, peers []arm)
}

var matrixPlugins = []string{"postgres", "mysql", "jdbc", "iceberg", "files", "lake"}

func matrixSection(rows, rounds int) error {
	if err := installPrograms(matrixPlugins...); err != nil {
		return err
	}

	from, to, stopServers, err := startTwoPostgres()
	if err != nil {
		return err
	}
	defer stopServers()
	m := &matrix{from: from, to: to, folder: testenv.TempDir("pstables"), rows: rows, rounds: rounds}
	defer m.close()

	var ratios []float64
	failures := m.measureFileRoutes()
	for _, s := range shapes {
		count := func(ratio float64) {
			if s.rule == "" { // otherwise Penstock is compared with itself
				ratios = append(ratios, ratio)
			}
		}
		for _, c := range m.cellsOf(s) {
			if c.title = s.name + " " + c.title; isWanted(c.title) {
				failures = append(failures, m.measure(c, count))
			}
		}
		failures = append(failures, execOn(from.URL("postgres"), "drop database if exists "+s.name+" with (force)"))
	}

	if len(ratios) > 0 {
		fmt.Printf("\n%d cells with a peer: the median is %.2f, and the worst %.2f\n", len(ratios), stats.Median(ratios), slices.Min(ratios))
	}
	return errors.Join(failures...)
}

func (m *matrix) close() {
	for _, server := range []*testenv.MySQL{m.fromMySQL, m.toMySQL} {
		if server != nil {
			server.Stop()
		}
	}
	_ = os.RemoveAll(m.folder)
}

func (m *matrix) measure(c cell, onRatio func(float64)) error {
	s, err := c.source()
	if err != nil {
		return err
	}

	ours, peers := c.arms(s)
	title := fmt.Sprintf("%d rows of %s", s.rows, c.title)
	return race{title: title, count: s.rows, unit: "row", ours: []arm{ours}, peers: peers, onRatio: onRatio}.run(m.rounds)
}

func (m *matrix) cellsOf(t shape) []cell {
	inPostgres := sync.OnceValues(func() (source, error) { return t.createInPostgres(m.from, m.rows, m.folder) })

	// The peer is slower with MySQL, so a share of the rows takes it as long. The smaller table replaces the larger.
	inMySQL := sync.OnceValues(func() (source, error) { return m.copyIntoMySQL(t, inPostgres, 0.65) })
	smallInMySQL := func() (source, error) { return m.copyIntoMySQL(t, inPostgres, 0.12) }

	intoIceberg := func(command ...string) func(source) (arm, []arm) {
		return func(s source) (arm, []arm) {
			peers := []arm{s.loadWithPeer("apitap", t.nameFor(s))}
			if t.rule != "" {
				peers = []arm{{"without the rule", s.loadIntoLake("iceberg").run}}
			} else if s.isPostgres() {
				peers = append(peers, s.loadWithPeer("duckdb", t.table()))
			}
			return arm{"penstock " + command[0], func() (cost, error) { return t.load(s, "", command...) }}, peers
		}
	}
	intoPostgres := func(s source) (arm, []arm) { return m.armsIntoPostgres(t, s) }

	cells := []cell{
		{"from PostgreSQL into Iceberg", inPostgres, intoIceberg("sync", "--once")},
		{"from PostgreSQL into PostgreSQL", inPostgres, intoPostgres},
	}
	if t.isPrepared {
		return cells[1:]
	}
	if !t.hasAllRoutes {
		return cells
	}
	return append(cells,
		cell{"by copy into Iceberg", inPostgres, intoIceberg("copy")},
		cell{"by polling into Iceberg", inPostgres, intoIceberg("sync", "--once", "--changes", "poll")},
		cell{"by copy into SQLite", inPostgres, func(s source) (arm, []arm) { return m.armsIntoSQLite(t, s) }},
		cell{"from MySQL into Iceberg", inMySQL, intoIceberg("sync", "--once")},
		cell{"from MySQL into PostgreSQL", inMySQL, intoPostgres},
		cell{"from MySQL into MySQL", smallInMySQL, func(s source) (arm, []arm) { return m.armsIntoMySQL(t, s) }},
	)
}

func (s source) isPostgres() bool { return strings.HasPrefix(s.url, "postgres") }

// nameFor returns the name by which apitap finds the table in a source.
func (s shape) nameFor(in source) string {
	if in.isPostgres() {
		return s.table()
	}
	return s.name
}

// kept returns a source with the number of rows that the shape's rule leaves.
func (s shape) kept(from source) (_ source, err error) {
	if filter, isFiltered := strings.CutPrefix(s.rule, "where: "); isFiltered {
		from.rows, err = queryNumber(from.url, "select count(*) from "+s.table()+" as row where "+strings.Trim(filter, `"`))
	}
	return from, err
}

// load runs a command of penstock with the shape's rule. Without a target, it loads an Iceberg table and counts its rows.
func (s shape) load(from source, target string, command ...string) (c cost, _ error) {
	run, err := newSyncRunWith(matrixPlugins...)
	if err != nil {
		return c, err
	}
	defer os.RemoveAll(run.dir)

	args := []string{from.url, cmp.Or(target, run.urlOf("iceberg"))}
	if s.rule != "" {
		file := fmt.Sprintf("{name: %s, source: {url: %q}, targets: {a: {url: %q, names: %q}}, tables: [{match: '*', %s}]}",
			s.name, args[0], args[1], s.names, s.rule)
		args = []string{"-f", filepath.Join(run.dir, "pipeline.yaml")}
		if err := os.WriteFile(args[1], []byte(file), 0o600); err != nil {
			return c, err
		}
	}

	if c, _, err = measureCommand(run.command(slices.Concat(command, args)...), run.dataDir()); err == nil {
		from, err = s.kept(from)
	}
	if err == nil && target == "" {
		c.columnsMB, err = measureFiles(filepath.Join(run.dir, "lake"), from.rows)
	}
	if command[0] == "sync" {
		err = errors.Join(err, run.remove(s.name))
	}
	return c, err
}

// armsIntoPostgres count the primary key, which apitap does not build, toward its time.
func (m *matrix) armsIntoPostgres(t shape, s source) (arm, []arm) {
	ours := arm{"penstock sync", func() (cost, error) {
		kept, err := t.kept(s)
		if err != nil {
			return cost{}, err
		}
		return kept.loadIntoPostgres(m.to, func(target string) (cost, error) {
			if !t.isPrepared {
				return t.load(s, target, "sync", "--once")
			}

			create := fmt.Sprintf("create schema %s; create table %s (%s); %s", t.name, t.table(), t.columns, t.addKey())
			if err := execOn(target, create); err != nil {
				return cost{}, err
			}
			return t.load(s, target, "sync", "--once", "--adopt")
		})
	}}
	if t.rule != "" {
		return ours, []arm{{"without the rule", func() (cost, error) { return s.loadIntoPostgres(m.to, s.loadInto) }}}
	}

	transfer := func(target string) (cost, error) {
		if err := execOn(target, "create type mood as enum ('sad', 'ok', 'glad'); create schema "+t.name); err != nil {
			return cost{}, err
		}
		c, err := measurePeer("transfer", s.url, t.nameFor(s), target)
		if err != nil {
			return c, err
		}

		began := time.Now()
		err = execOn(target, fmt.Sprintf("alter table if exists public.%s set schema %[1]s; %s", t.name, t.addKey()))
		c.seconds += time.Since(began).Seconds()
		return c, err
	}
	return ours, []arm{{"apitap, and the key", func() (cost, error) { return s.loadIntoPostgres(m.to, transfer) }}}
}

func (m *matrix) armsIntoSQLite(t shape, s source) (arm, []arm) {
	file := filepath.Join(m.folder, "copy.db")
	counted := func(c cost, err error) (cost, error) {
		defer os.Remove(file)
		if count, _ := exec.Command("sqlite3", file, "select count(*) from "+t.name).Output(); err == nil && string(count) != fmt.Sprintln(s.rows) {
			err = fmt.Errorf("the file has %q rows instead of %d", count, s.rows)
		}
		return c, err
	}

	return arm{"penstock copy", func() (cost, error) { return counted(t.load(s, "sqlite://"+file, "copy")) }},
		[]arm{{"duckdb, without the key", func() (cost, error) { return counted(measurePeer("sqlite", s.url, t.table(), file)) }}}
}

func (m *matrix) armsIntoMySQL(t shape, s source) (arm, []arm) {
	target := mysqlSource(m.toMySQL, "copy", 0).url
	counted := func(load func() (cost, error)) func() (cost, error) {
		return func() (cost, error) {
			if err := m.toMySQL.Exec("drop database if exists copy", "create database copy"); err != nil {
				return cost{}, err
			}
			c, err := load()
			check := fmt.Sprintf("create table copy.counted (n int check (n = %d)) select count(*) as n from copy.%s", s.rows, t.name)
			return c, cmp.Or(err, m.toMySQL.Exec(check))
		}
	}

	return arm{"penstock sync", counted(func() (cost, error) { return t.load(s, target, "sync", "--once") })},
		[]arm{{"apitap", counted(func() (cost, error) { return measurePeer("transfer", s.url, t.name, target) })}}
}

func (m *matrix) copyIntoMySQL(t shape, inPostgres func() (source, error), share float64) (source, error) {
	s, err := inPostgres()
	if err == nil && m.fromMySQL == nil {
		args := append([]string{"--secure-file-priv=" + m.folder, "--local-infile=ON"}, testenv.FullSizeMySQL...)
		if m.fromMySQL, err = testenv.StartMySQL(args...); err == nil {
			m.toMySQL, err = testenv.StartMySQL(args...)
		}
	}
	if err != nil {
		return s, err
	}

	file := filepath.Join(m.folder, "mysql.tsv")
	s.rows = int(share * float64(s.rows))
	query := fmt.Sprintf("select * from (table %s limit %d) t order by %s", t.table(), s.rows, cmp.Or(t.key, "id"))
	if err := psql(m.from, s.url, fmt.Sprintf(`\copy (%s) to '%s'`, query, file)); err != nil {
		return s, err
	}
	return mysqlSource(m.fromMySQL, t.name, s.rows, t.table()), t.createInMySQL(m.fromMySQL, file)
}
