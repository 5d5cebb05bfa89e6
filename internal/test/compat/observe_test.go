package compat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// observeKeys returns the events of each key in each partition, in their order. If a key gets other bytes or another
// partition, the events of its row are split over two facts. A new snapshot, a loss or a repeat changes the events.
func (p *pipeline) observeKeys(t *testing.T) facts {
	current := facts{}
	for _, record := range readToEnd(t, newClient(t, p.server), p.endOffsets(t, p.db.name()+"_")) {
		if strings.Contains(record.Topic, ".shop.") {
			current.append(fmt.Sprintf("%s:%d %s", record.Topic, record.Partition, printable(record.Key)), describeEvent(record))
		}
	}
	return current
}

// describeEvent returns the operation of a change event with the note of its row, or the note of a polled row.
func describeEvent(record *kgo.Record) string {
	value := gjson.ParseBytes(record.Value)
	switch {
	case record.Value == nil:
		return "tombstone"
	case value.Get("op").Exists():
		return strings.TrimSuffix(value.Get("op").Str+":"+value.Get("after.note").Str, ":")
	}
	return value.Get("note").Str
}

// observeTargets returns what the sinks have written. For tables it says how often each row occurs.
func (p *pipeline) observeTargets(t *testing.T) facts {
	current := p.search.observe(t)

	p.addJDBCTable(t, current, "order_log")
	p.addIcebergTable(t, current, "orders")
	for _, table := range p.db.tables() {
		p.addJDBCTable(t, current, table.name)
		p.addIcebergTable(t, current, table.name)
	}

	rows, err := testenv.ReadLakeAll(p.workspace.path("lake"))
	check(t, err)
	for _, row := range rows {
		current.append(fmt.Sprintf("lake %s:%d history %s", row.Topic, row.Partition, row.History), fmt.Sprint(row.Offset))
	}
	return current
}

func (p *pipeline) addJDBCTable(t *testing.T, current facts, table string) {
	addRows(current, "jdbc "+table, p.db.query(t, "SELECT * FROM replica."+table))
}

func (p *pipeline) addIcebergTable(t *testing.T, current facts, table string) {
	result, err := testenv.DuckDB("SELECT * FROM iceberg_scan('" + p.workspace.path("warehouse/shop/"+table) + "')")
	check(t, err)
	addRows(current, "iceberg "+table, result.Rows)
}

func addRows(current facts, table string, rows [][]string) {
	counts := map[string]int{}
	for _, values := range rows {
		for i, value := range values {
			values[i] = printable([]byte(value))
		}
		counts[strings.Join(values, "|")]++
	}

	for row, count := range counts {
		current[table+" "+row] = fmt.Sprint(count)
	}
}
