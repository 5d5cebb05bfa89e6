package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/test/testenv"
)

var avro = map[string]string{"key.converter": "AvroConverter", "value.converter": "AvroConverter"}

// createIcebergSink creates a sink with the default commit interval, 60 seconds. Its table is name.orders.
func (s *server) createIcebergSink(name string, more ...map[string]string) error {
	return s.create(name, append(more, avro, map[string]string{
		"connector.class":           "iceberg",
		"topics":                    "shop.shop.orders",
		"iceberg.catalog.warehouse": filepath.Join(s.dir, "warehouse"),
		"iceberg.tables.namespace":  name,
		"iceberg.index.dir":         filepath.Join(s.dir, "index"),
	})...)
}

// icebergSection measures the sink alone, on records that are in the topic: the table's rows, and then an update for each
// of them in random order. A measurement ends with the commit that a stop of the connector causes.
func icebergSection(mysql *testenv.MySQL, rows int) error {
	s, err := startServer("mysql", "iceberg")
	if err != nil {
		return err
	}
	defer s.stop()
	fmt.Printf("\n%d records in Avro from a topic into an Iceberg table, commits every 60 s\n", rows)

	if err := s.create("source", sourceConfig(mysql, "orders"), avro); err != nil {
		return err
	}
	if err := s.awaitMetric("penstock_source_records_written_total", "source", rows); err != nil {
		return err
	}
	appendMode := map[string]string{"iceberg.tables.write-mode": "append"}
	err = s.measureIceberg("append", "log", rows, func() error { return s.createIcebergSink("log", unwrap, appendMode) })
	if err != nil {
		return err
	}
	if err := s.measureIceberg("upsert, new rows", "state", rows, func() error { return s.createIcebergSink("state") }); err != nil {
		return err
	}

	for ids := range slices.Chunk(rand.Perm(rows), 1000) {
		if err := mysql.Exec(updateOrders(ids)); err != nil {
			return err
		}
	}
	if err := s.awaitMetric("penstock_source_records_written_total", "source", 2*rows); err != nil {
		return err
	}
	err = s.measureIceberg("upsert, updates in random order", "state", rows, func() error {
		return s.client.Do(context.Background(), http.MethodPut, "state", "/resume")
	})
	if err != nil {
		return err
	}

	_, err = s.queryIceberg("state", rows)
	return err
}

// updateOrders returns a statement that updates the orders with these numbers, which count from 0.
func updateOrders(numbers []int) string {
	ids := make([]string, len(numbers))
	for i, n := range numbers {
		ids[i] = strconv.Itoa(n + 1)
	}
	return "update shop.orders set quantity = quantity + 1 where id in (" + strings.Join(ids, ",") + ")"
}

func (s *server) measureIceberg(title, connector string, records int, start func() error) error {
	committedBefore, _ := s.committedOffset(connector)
	began := time.Now()
	if err := start(); err != nil {
		return err
	}
	if err := s.awaitMetric("penstock_sink_records_sent_total", connector, records); err != nil {
		return err
	}

	if err := s.client.Do(context.Background(), http.MethodPut, connector, "/stop"); err != nil {
		return err
	}
	var peakMB float64
	for deadline := time.Now().Add(5 * time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		peakMB = max(peakMB, s.residentMB("iceberg"))
		if offset, _ := s.committedOffset(connector); offset >= committedBefore+records {
			fmt.Printf("  %-34s %9.0f rows/s   plugin's memory at its last commit: %.0f MB\n",
				title, float64(records)/time.Since(began).Seconds(), peakMB)
			return nil
		}
	}
	return fmt.Errorf("%s: the sink has not committed all records", title)
}

func (s *server) committedOffset(connector string) (int, error) {
	offsets, err := s.client.Offsets(context.Background(), connector)
	if err != nil || len(offsets.Offsets) == 0 {
		return 0, err
	}

	encoded, _ := json.Marshal(offsets.Offsets[0].Offset)
	var position struct {
		Offset int `json:"kafka_offset"`
	}
	return position.Offset, json.Unmarshal(encoded, &position)
}

// residentMB returns the memory of a plugin's processes.
func (s *server) residentMB(plugin string) (total float64) {
	for _, pid := range s.pluginProcesses(plugin) {
		mb, _ := process.ResidentMB(pid) // 0 if it has just ended
		total += mb
	}
	return total
}

// awaitMetric waits until a counter of a connector has reached a value.
func (s *server) awaitMetric(name, connector string, value int) error {
	line := regexp.MustCompile(`(?m)^` + name + `\{.*connector="` + connector + `".*\} (\S+)$`)
	for deadline := time.Now().Add(10 * time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		response, err := http.Get(s.client.Base + "/metrics") //nolint:noctx // a benchmark
		if err != nil {
			return err
		}
		text, _ := io.ReadAll(response.Body)
		response.Body.Close()

		if match := line.FindSubmatch(text); match != nil {
			if current, _ := strconv.ParseFloat(string(match[1]), 64); current >= float64(value) {
				return nil
			}
		}
	}
	return fmt.Errorf("%s of connector %s has not reached %d", name, connector, value)
}

// icebergState is a connector's table, and what a query of it has cost.
type icebergState struct {
	DataFiles   int `json:"data_files"`
	DeleteFiles int `json:"delete_files"`
	Bytes       int
	Metadata    string

	query testenv.Result
}

// queryIceberg runs a query with DuckDB, and checks the number of rows.
func (s *server) queryIceberg(connector string, rows int) (state icebergState, err error) {
	out, err := exec.Command(filepath.Join(s.bin, "penstock"), "lake", "tables", connector, "--url", s.client.Base, "-o", "json").Output()
	var tables []icebergState
	if err != nil || json.Unmarshal(out, &tables) != nil || len(tables) != 1 {
		return state, fmt.Errorf("penstock lake tables has printed %q: %w", out, err)
	}

	state = tables[0]
	state.query, err = testenv.DuckDB(fmt.Sprintf(
		"SELECT count(*), count(DISTINCT id), sum(quantity), sum(amount) FROM iceberg_scan('%s')", state.Metadata))
	if want := strconv.Itoa(rows); err == nil && (state.query.Rows[0][0] != want || state.query.Rows[0][1] != want) {
		err = fmt.Errorf("the table's rows and distinct ids are %v, not %d", state.query.Rows[0][:2], rows)
	}
	return state, err
}

// upkeepSection updates 1,000 random rows a second, and queries the Iceberg table each minute. All settings are the defaults.
func upkeepSection(mysql *testenv.MySQL, rows, minutes int) error {
	s, err := startServer("mysql", "iceberg")
	if err != nil {
		return err
	}
	defer s.stop()
	if err := s.create("source", sourceConfig(mysql, "orders"), avro); err != nil {
		return err
	}
	if err := s.createIcebergSink("state"); err != nil {
		return err
	}
	for offset := 0; offset < rows; time.Sleep(time.Second) {
		offset, _ = s.committedOffset("state")
	}

	fmt.Printf("\nminute  updates  data files  delete files  table MB  query ms  its CPU ms  plugin's CPU s  its MB\n")
	began := time.Now()
	for second := 0; second <= 60*minutes; second++ {
		if second%60 == 0 {
			state, err := s.queryIceberg("state", rows)
			if err != nil {
				return err
			}
			cpu, _ := s.pluginCPU("iceberg")
			fmt.Printf("%6.0f %8d %11d %13d %9.1f %9.0f %11.0f %15.1f %7.0f\n",
				time.Since(began).Minutes(), 1000*second, state.DataFiles, state.DeleteFiles, float64(state.Bytes)/1e6,
				1000*state.query.Seconds, 1000*state.query.CPU, cpu.Seconds(), s.residentMB("iceberg"))
		}

		numbers := make([]int, 1000)
		for i := range numbers {
			numbers[i] = rand.N(rows)
		}
		time.Sleep(time.Until(began.Add(time.Duration(second) * time.Second)))
		if err := mysql.Exec(updateOrders(numbers)); err != nil {
			return err
		}
	}
	return nil
}
