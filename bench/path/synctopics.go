package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

// topicsSection compares a pipeline from an Avro topic into Iceberg with the Iceberg sink on the same topic. Each time runs from
// the request that creates the contestant until its last commit.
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

	fmt.Printf("%d Avro messages from a topic into an Iceberg table, rows/s, the median of %d rounds\n", rows, rounds)
	for _, c := range []struct {
		title, mode string
		transforms  map[string]string
	}{{"Debezium's events", "upsert", nil}, {"plain rows", "append", unwrap}} {
		if err := s.fillTopic(c.mode, rows, sourceConfig(mysql, "orders"), c.transforms); err != nil {
			return err
		}

		var ours, theirs []float64
		for round := range rounds {
			name, topic := fmt.Sprint(c.mode, round), c.mode+".shop.orders"
			ofSink, sinkErr := s.timeIcebergSink(name, topic, c.mode, rows)
			ofPipeline, err := s.timeTopicPipeline(name, topic, rows)
			if err = errors.Join(sinkErr, err); err != nil {
				return err
			}
			ours, theirs = append(ours, float64(rows)/ofPipeline.Seconds()), append(theirs, float64(rows)/ofSink.Seconds())
		}

		slices.Sort(ours)
		slices.Sort(theirs)
		fmt.Printf("  %-18s pipeline %8.0f   Iceberg sink %8.0f   ratio %.2f\n",
			c.title, ours[rounds/2], theirs[rounds/2], ours[rounds/2]/theirs[rounds/2])
	}
	return nil
}

// fillTopic writes the orders into the topic PREFIX.shop.orders.
func (s *server) fillTopic(prefix string, rows int, configs ...map[string]string) error {
	if err := s.create(prefix, append(configs, avro, map[string]string{"topic.prefix": prefix})...); err != nil {
		return err
	}
	if err := s.awaitMetric("penstock_source_records_written_total", prefix, rows); err != nil {
		return err
	}
	return s.client.Do(context.Background(), http.MethodDelete, prefix, "")
}

// timeIcebergSink stops the sink when it has all records, which makes it commit at once.
func (s *server) timeIcebergSink(name, topic, mode string, rows int) (time.Duration, error) {
	began := time.Now()
	err := s.create(name, avro, map[string]string{
		"connector.class":           "iceberg",
		"topics":                    topic,
		"iceberg.catalog.warehouse": filepath.Join(s.dir, "warehouse"),
		"iceberg.tables.namespace":  name,
		"iceberg.tables.write-mode": mode,
		"iceberg.index.dir":         filepath.Join(s.dir, "index"),
	})
	if err == nil {
		err = s.awaitMetric("penstock_sink_records_sent_total", name, rows)
	}
	if err == nil {
		err = s.client.Do(context.Background(), http.MethodPut, name, "/stop")
	}
	if err != nil {
		return 0, err
	}

	return timeUntil(began, func() bool {
		offset, _ := s.committedOffset(name)
		return offset >= rows
	})
}

// timeTopicPipeline waits for the pipeline's first barrier, which follows all messages.
func (s *server) timeTopicPipeline(name, topic string, rows int) (time.Duration, error) {
	ctx, folder, began := context.Background(), filepath.Join(s.dir, name), time.Now()
	_, err := s.client.ApplyPipeline(ctx, api.Pipeline{
		Name:    name,
		Source:  api.PipelineSource{URL: "kafka://?topics=" + topic},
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
	return took, errors.Join(err, deleteErr, checkRowsInFiles(folder, rows))
}

func timeUntil(began time.Time, isDone func() bool) (time.Duration, error) {
	for ; time.Since(began) < 5*time.Minute; time.Sleep(20 * time.Millisecond) {
		if isDone() {
			return time.Since(began), nil
		}
	}
	return 0, errors.New("the rows were not committed within five minutes")
}
