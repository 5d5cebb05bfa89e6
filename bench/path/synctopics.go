package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// topicsSection compares a pipeline from an Avro topic into Iceberg with the Iceberg sink on the same topic. Each time
// runs from the request that creates the contestant until its last commit.
func topicsSection(rows, rounds int) error {
	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()
	s, err := startServer("mysql", "iceberg", "events")
	if err != nil {
		return err
	}
	defer s.stop()

	fmt.Printf("%d rows as Avro from a topic into an Iceberg table, messages/s, the median of %d rounds\n", rows, rounds)
	for _, c := range []topicCase{
		{name: "snapshot", mode: "upsert", rows: rows},
		{name: "plain", mode: "append", rows: rows, transforms: unwrap},
		{name: "updates", mode: "upsert", rows: rows, updates: rows},
	} {
		if err := s.fillTopic(mysql, c); err != nil {
			return err
		}

		var ours, theirs []float64
		for round := range rounds {
			name, count := fmt.Sprint(c.name, round), float64(c.rows+c.updates)
			ofSink, sinkErr := s.timeIcebergSink(name, c)
			ofPipeline, err := s.timeTopicPipeline(name, c)
			if err = errors.Join(sinkErr, err); err != nil {
				return err
			}
			ours, theirs = append(ours, count/ofPipeline.Seconds()), append(theirs, count/ofSink.Seconds())
		}

		slices.Sort(ours)
		slices.Sort(theirs)
		fmt.Printf("  %-9s pipeline %8.0f   Iceberg sink %8.0f   ratio %.2f\n",
			c.name, ours[rounds/2], theirs[rounds/2], ours[rounds/2]/theirs[rounds/2])
	}
	return nil
}

// topicCase is a topic with Debezium's events of a snapshot, and then of updates in random order.
type topicCase struct {
	name, mode    string // the mode is that of the Iceberg sink
	rows, updates int
	transforms    map[string]string
}

func (c topicCase) topic() string { return c.name + ".shop.orders" }

func (s *server) fillTopic(mysql *testenv.MySQL, c topicCase) error {
	const metric = "penstock_source_records_written_total"
	err := s.create(c.name, sourceConfig(mysql, "orders"), c.transforms, avro, map[string]string{"topic.prefix": c.name})
	if err != nil {
		return err
	}
	if err := s.awaitMetric(metric, c.name, c.rows); err != nil {
		return err
	}

	for ids := range slices.Chunk(rand.Perm(c.updates), 1000) {
		if err := mysql.Exec(updateOrders(ids)); err != nil {
			return err
		}
	}
	if err := s.awaitMetric(metric, c.name, c.rows+c.updates); err != nil {
		return err
	}
	return s.client.Do(context.Background(), http.MethodDelete, c.name, "")
}

// timeIcebergSink stops the sink when it has all records, which makes it commit at once.
func (s *server) timeIcebergSink(name string, c topicCase) (time.Duration, error) {
	began := time.Now()
	err := s.create(name, avro, map[string]string{
		"connector.class":           "iceberg",
		"topics":                    c.topic(),
		"iceberg.catalog.warehouse": filepath.Join(s.dir, "warehouse"),
		"iceberg.tables.namespace":  name,
		"iceberg.tables.write-mode": c.mode,
		"iceberg.index.dir":         filepath.Join(s.dir, "index"),
	})
	if err == nil {
		err = s.awaitMetric("penstock_sink_records_sent_total", name, c.rows+c.updates)
	}
	if err == nil {
		err = s.client.Do(context.Background(), http.MethodPut, name, "/stop")
	}
	if err != nil {
		return 0, err
	}

	return timeUntil(began, func() bool {
		offset, _ := s.committedOffset(name)
		return offset >= c.rows+c.updates
	})
}

// timeTopicPipeline waits for the pipeline's first barrier, which follows all messages.
func (s *server) timeTopicPipeline(name string, c topicCase) (time.Duration, error) {
	ctx, folder, began := context.Background(), filepath.Join(s.dir, name), time.Now()
	_, err := s.client.ApplyPipeline(ctx, api.Pipeline{
		Name:    name,
		Source:  api.PipelineSource{URL: "kafka://?topics=" + c.topic()},
		Targets: map[string]api.PipelineTarget{"lake": {URL: "iceberg://" + folder}},
	})
	if err != nil {
		return 0, err
	}

	took, err := timeUntil(began, func() bool {
		status, _ := s.client.PipelineStatus(ctx, name)
		return status.State == api.TableStreaming && len(status.Tables) == 1 && status.Tables[0].Targets["lake"].Barrier > 0
	})
	_, deleteErr := s.client.DeletePipeline(ctx, name, api.PipelineRequest{})
	if err = errors.Join(err, deleteErr); err != nil {
		return 0, err
	}

	tables, _ := filepath.Glob(filepath.Join(folder, "*shop", "orders"))
	result, err := testenv.DuckDB(fmt.Sprintf("SELECT count(*) FROM iceberg_scan('%s')", filepath.Join(tables...)))
	if err == nil && result.Rows[0][0] != strconv.Itoa(c.rows) {
		err = fmt.Errorf("the table has %s rows, and not %d", result.Rows[0][0], c.rows)
	}
	return took, err
}

func timeUntil(began time.Time, isDone func() bool) (time.Duration, error) {
	for ; time.Since(began) < 5*time.Minute; time.Sleep(20 * time.Millisecond) {
		if isDone() {
			return time.Since(began), nil
		}
	}
	return 0, errors.New("the rows were not committed within five minutes")
}
