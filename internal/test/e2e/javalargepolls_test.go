package e2e

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// readBulk runs a task of the Java connector Bulk without a worker, and reads all its records. It returns after how many
// rows each position came, and checks that the task would resume just there.
func readBulk(t *testing.T, opts host.SourceOptions, count int, more config) (positions []int) {
	t.Helper()
	process := plugintest.Start(t, host.Options{
		Path: filepath.Join(must(testenv.Build("java")), "plugins", "penstock-connector-java"),
		Args: []string{
			"-java", must(testenv.Lookup("java")), "-libraries", testenv.JavaLibraries(),
			"-jars", scriptedJar(t), "-source", "scripted.Bulk",
		},
	})
	opts.Connector = "scripted.Bulk"
	opts.Config = config{"task.class": "scripted.Bulk$BulkTask", "topic": "bulk", "count": strconv.Itoa(count)}
	maps.Copy(opts.Config, more)

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	source := must(process.OpenSource(ctx, opts))
	defer source.Close()

	for rows := 0; rows < count; {
		batch, err := source.Recv(ctx)
		if err != nil {
			t.Fatalf("after %d rows: %v", rows, err)
		}
		for _, mark := range batch.Marks {
			positions = append(positions, rows+mark.RowsBefore)
			if want := connectapi.NewOffset("next", rows+mark.RowsBefore); mark.Offset != want {
				t.Errorf("a position has the offset %s, want %s", mark.Offset, want)
			}
		}
		rows += batch.Count
		batch.Release()
	}
	return positions
}

func TestJavaPollMayBeLargerThanTheHeapAndTheCredit(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	const count = 3000
	cfg := config{"java.heap": "48m", "value.bytes": "32000", "offset.group": "3"}

	t.Run("at least once", func(t *testing.T) {
		positions := readBulk(t, host.SourceOptions{}, count, cfg)

		if len(positions) < 2 || positions[len(positions)-1] != count {
			t.Errorf("positions came after the rows %v, want some within the poll and one at its end", positions)
		}
	})
	t.Run("exactly once", func(t *testing.T) {
		positions := readBulk(t, host.SourceOptions{ExactlyOnce: true}, count, cfg)

		if len(positions) != 1 || positions[0] != count {
			t.Errorf("positions came after the rows %v, want only one at the end of the poll", positions)
		}
	})
}

func TestJavaRecordMayBeLargerThanTheCredit(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()

	positions := readBulk(t, host.SourceOptions{}, 3, config{"java.heap": "400m", "value.bytes": "30000000"})

	if got := fmt.Sprint(positions); got != "[1 2 3]" {
		t.Errorf("positions came after the rows %s, want one after each", got)
	}
}

func TestDebeziumStreamsAnUpdateOfManyLargeRows(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := testenv.SharedMariaDB(t)
	s := newServer(t, "java")
	s.AddJavaPlugin(t, "debezium", testenv.DebeziumPlugin(t, "mariadb", "3.5.0.Final")...)
	s.Start(t)

	for name, c := range map[string]struct {
		rows     int
		settings config
	}{
		"bounded": {15_000, config{"max.queue.size.in.bytes": strconv.Itoa(32 << 20)}}, // with the default heap
		"large":   {5000, config{"java.heap": "1g"}},                                   // polls of up to 130 MB
	} {
		t.Run(name, func(t *testing.T) {
			db.Exec(t, fmt.Sprintf("CREATE OR REPLACE DATABASE %s; USE %[1]s; CREATE TABLE doc (id int PRIMARY KEY, body text); "+
				"INSERT INTO doc SELECT seq, REPEAT(MD5(seq), 1000) FROM seq_1_to_%d", name, c.rows))
			cfg := binlogConfig("io.debezium.connector.mariadb.MariaDbConnector", db.Port)
			maps.Copy(cfg, c.settings)
			maps.Copy(cfg, config{
				"database.hostname":     "127.0.0.1",
				"database.server.id":    "7118",
				"database.include.list": name,
				"topic.prefix":          name,
				"snapshot.mode":         "no_data",

				"errors.restart.max.attempts":                     "0",
				"schema.history.internal.kafka.bootstrap.servers": s.Broker,
				"schema.history.internal.kafka.topic":             name + ".history",
			})
			s.Create(t, name, cfg)
			awaitAnswer(t, s, "/connectors/"+name+"/offsets", `"partition"`)

			db.Exec(t, "UPDATE "+name+".doc SET body = CONCAT(body, 'y')")

			updates, keys := 0, map[string]bool{}
			reader := newTap(t, s, name+"."+name+".doc")
			testenv.Eventually(t, 5*time.Minute, "all updates have arrived", func() bool {
				if task := status(t, s, name).Tasks[0]; task.State == "FAILED" {
					t.Fatalf("after %d updates: %s", updates, task.Trace)
				}
				reader.more(time.Second)
				for _, record := range reader.recs {
					updates++
					keys[string(record.Key)] = true
				}
				reader.recs = nil
				return len(keys) == c.rows
			})
			if updates != c.rows {
				t.Errorf("%d updates have arrived for %d rows", updates, c.rows)
			}
			expect(t, s, "DELETE /connectors/"+name, 204)
		})
	}
}
