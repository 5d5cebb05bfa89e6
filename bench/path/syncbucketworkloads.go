package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
)

const (
	bucketUpdatesPerSecond = 200
	smallTableRows         = 1000
	largeTable             = "orders"

	// versionColumn has the number of a row's last change. Changes are numbered from 1. Loaded rows have at most 0.
	versionColumn = "v"
)

// bucketWorkload is an application whose tables a pipeline copies into a bucket.
type bucketWorkload struct {
	name string

	smallTables int // if there are none, it has the large table
	busyTables  int // the first of the small tables, which get the updates
	children    int // the first of the small tables, whose parents are the next as many

	isDelta     bool
	partitionBy string
	freshness   string

	limits bucketLimits
}

// bucketLimits are the targets of a workload. A field that is 0 sets none.
type bucketLimits struct {
	dollars, lagSeconds, waitSeconds, corePercent, files float64
	writesPerCommit, readsPerCommit, cpuMillisPerCommit  float64
	bytesPerChange, dropSeconds                          float64
}

const bucketMemoryLimitMB = 500

var limitsOfDefaults = bucketLimits{dollars: 100, lagSeconds: 330, waitSeconds: 30, corePercent: 10, files: 16}

var bucketWorkloads = []bucketWorkload{
	{name: "tables", smallTables: 200, busyTables: 200, limits: limitsOfDefaults},
	{name: "partitions", partitionBy: "day(created)", limits: limitsOfDefaults},
	{name: "cascades", smallTables: 200, busyTables: 200, children: 20, limits: bucketLimits{dollars: 120}},
	{name: "five", smallTables: 5, busyTables: 5, limits: bucketLimits{lagSeconds: 15}},
	{name: "one-busy", smallTables: 501, busyTables: 1, limits: bucketLimits{lagSeconds: 15}},
	{
		name: "tables-10s", smallTables: 200, busyTables: 200, freshness: "10s",
		limits: bucketLimits{lagSeconds: 20, writesPerCommit: 9, readsPerCommit: 4, cpuMillisPerCommit: 20},
	},
	{name: "partitions-10s", partitionBy: "day(created)", freshness: "10s", limits: bucketLimits{lagSeconds: 30}},
	{name: "idle", smallTables: 500, limits: bucketLimits{dollars: 10, dropSeconds: 15 * 60}},
	{name: "delta", isDelta: true, limits: bucketLimits{bytesPerChange: 2000}},
}

func findBucketWorkload(name string) (bucketWorkload, error) {
	var names []string
	for _, w := range bucketWorkloads {
		if w.name == name {
			return w, nil
		}
		names = append(names, w.name)
	}
	return bucketWorkload{}, fmt.Errorf("there is no workload %q; choose among %s", name, strings.Join(names, ", "))
}

func (w bucketWorkload) hasLargeTable() bool { return w.smallTables == 0 }

func (w bucketWorkload) isIdle() bool { return !w.hasLargeTable() && w.busyTables == 0 }

func smallTable(i int) string { return fmt.Sprintf("t%03d", i) }

func (w bucketWorkload) tables() (names []string) {
	if w.hasLargeTable() {
		return []string{largeTable}
	}
	for i := range w.smallTables {
		names = append(names, smallTable(i))
	}
	return names
}

func (w bucketWorkload) timeColumn() string {
	if w.hasLargeTable() {
		return "created"
	}
	return "at"
}

// createTables returns the statements that create and fill a database.
func (w bucketWorkload) createTables(database string, largeRows int) []string {
	statements := []string{"create database " + database, "use " + database, "set time_zone = '+00:00'"}
	if w.hasLargeTable() {
		return append(statements, createLargeTable(largeRows)...)
	}

	for i, table := range slices.Backward(w.tables()) { // parents come first
		columns, values := "", ""
		if i < w.children {
			columns = ", parent int, foreign key (parent) references " + smallTable(i+w.children) + " (id) on delete cascade"
			values = ", i"
		}
		statements = append(statements,
			fmt.Sprintf("create table %s (id int primary key, v int, s text, at timestamp(6) null%s)", table, columns),
			fmt.Sprintf("insert into %s %s select i, -i, left(sha2(i, 256), 32), now(6)%s from n",
				table, numbers(smallTableRows), values))
	}
	return statements
}

// createLargeTable returns the statements for a table whose rows were created during 730 days, in the order of their ids.
func createLargeTable(rows int) []string {
	return []string{
		"set cte_max_recursion_depth = 1000000000",
		"create table " + largeTable + " (id int primary key, v int, s text, created timestamp(6) null)",
		fmt.Sprintf(`insert into %s %s select i, -(i %% 1000), left(sha2(i, 256), 32),
			timestamp('2025-01-01') + interval ((i - 1) * 730 * 86400 div %d) second from n`, largeTable, numbers(rows), rows),
	}
}

// numbers returns the clause that defines a table n, whose column i counts from 1.
func numbers(count int) string {
	return fmt.Sprintf("with recursive n (i) as (select 1 union all select i + 1 from n where i < %d)", count)
}

// bucketChanges makes the statements of a workload, and notes each change for the measurement of the lag.
type bucketChanges struct {
	bucketWorkload
	largeRows int
	visible   *visibility
	replaced  map[int]int // by parent table, how many of its first rows were deleted
}

// statements returns what the application does at one of its steps, which are numbered from 0.
func (c *bucketChanges) statements(step int) []string {
	if c.hasLargeTable() {
		id := recentID(c.largeRows)
		return []string{fmt.Sprintf("update %s set v = %d where id = %d", largeTable, c.visible.next(largeTable), id)}
	}

	statements := []string{c.updateSmallTable()}
	if c.children > 0 {
		if stepsBetween := bucketUpdatesPerSecond / c.children; step%stepsBetween == 0 {
			statements = append(statements, c.replaceParent(step/stepsBetween%c.children)...)
		}
	}
	return statements
}

// recentID returns an id whose probability falls exponentially with its age. Two thirds are in the newest eighth.
func recentID(rows int) int {
	for {
		if age := rand.ExpFloat64() / (8 * math.Log(3)); age < 1 {
			return rows - int(age*float64(rows))
		}
	}
}

func (c *bucketChanges) updateSmallTable() string {
	i := rand.IntN(c.busyTables)
	id := 1 + rand.IntN(smallTableRows) + c.replaced[i]
	if i < c.children {
		id += c.replaced[i+c.children]
	}
	return fmt.Sprintf("update %s set v = %d, at = now(6) where id = %d", smallTable(i), c.visible.next(smallTable(i)), id)
}

// replaceParent deletes the oldest parent of a child table, which cascades to one row. It then inserts a new parent with a child.
func (c *bucketChanges) replaceParent(child int) []string {
	parent := child + c.children
	c.replaced[parent]++
	oldID, newID := c.replaced[parent], c.replaced[parent]+smallTableRows

	parents, children := smallTable(parent), smallTable(child)
	return []string{
		fmt.Sprintf("delete from %s where id = %d", parents, oldID),
		fmt.Sprintf("insert into %s values (%d, %d, left(sha2(%[2]d, 256), 32), now(6))", parents, newID, c.visible.next(parents)),
		fmt.Sprintf("insert into %s values (%d, %d, left(sha2(%[2]d, 256), 32), now(6), %[2]d)",
			children, newID, c.visible.next(children)),
	}
}
