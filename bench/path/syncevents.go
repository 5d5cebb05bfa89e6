package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// eventsBench sends the rows of MySQL to one broker of Apache Kafka, as JSON with schemas.
type eventsBench struct {
	db     database
	source api.PipelineSource
	server *server
	kafka  string
	admin  *kadm.Client
	rows   int
}

// eventsSection measures the latency of a webhook, and compares a pipeline into Kafka with Debezium in Kafka Connect.
func eventsSection(rows, _ int) (err error) {
	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()

	b := &eventsBench{db: mysqlDatabase(mysql), rows: rows}
	b.source.URL = fmt.Sprintf("mysql://root@127.0.0.1:%d/shop", mysql.Port)
	if b.server, err = startServer("mysql", "events", "http"); err != nil {
		return err
	}
	defer b.server.stop()
	if err := b.measureWebhook(); err != nil {
		return err
	}

	stopKafka, err := b.startKafka()
	if err != nil {
		return err
	}
	defer stopKafka()
	fmt.Printf("%d rows from MySQL into Apache Kafka: load, changes, memory (without MySQL and Kafka)\n", rows)
	ours, err := b.measurePipeline()
	if err != nil {
		return err
	}
	theirs, err := b.measureDebezium()
	if err == nil {
		fmt.Printf("  ours divided by theirs: load %s, changes %s\n",
			ours.snapshot.dividedBy(theirs.snapshot), ours.streaming.dividedBy(theirs.streaming))
	}
	return err
}

func (b *eventsBench) startKafka() (stop func(), err error) {
	port := strconv.Itoa(testenv.FreePort())
	java := exec.Command("bash", filepath.Join(testenv.Root(), "internal/test/testenv/parts/kafka/start-broker.sh"),
		filepath.Join(testenv.Cache(), "kafka", "lib"), filepath.Join(b.server.dir, "kafka"), port)
	java.Env, b.kafka = append(os.Environ(), "KAFKA_HEAP=-Xms1g -Xmx1g"), "127.0.0.1:"+port
	if b.admin, err = kadm.NewOptClient(kgo.SeedBrokers(b.kafka), kgo.MetadataMinAge(10*time.Millisecond)); err != nil {
		return nil, err
	}
	if err := java.Start(); err != nil {
		return nil, err
	}
	stop = func() {
		b.admin.Close()
		_, _ = java.Process.Kill(), java.Wait()
	}

	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(200 * time.Millisecond) {
		if conn, err := net.Dial("tcp", b.kafka); err == nil {
			return stop, conn.Close()
		}
	}
	stop()
	return nil, errors.New("Apache Kafka has not started")
}

// eventSteps control a contestant.
type eventSteps struct{ create, pause, resume func() error }

// measure times a load and a backlog. It goes by offsets, of which the markers of transactions take a few in a second.
func (b *eventsBench) measure(c *contestant, prefix string, steps eventSteps) (r captureResult, err error) {
	c.database, c.admin = b.db, b.admin
	_, err = c.admin.CreateTopics(context.Background(), 1, 1, nil, prefix+".shop.orders", prefix+".shop.changes")
	if err = errors.Join(err, b.db.exec("drop table if exists shop.changes", b.db.createLike), steps.create()); err != nil {
		return r, err
	}
	if r.snapshot, err = c.awaitRows(prefix+".shop.orders", b.rows); err != nil {
		return r, err
	}

	time.Sleep(2 * time.Second)
	if err := steps.pause(); err != nil {
		return r, err
	}
	time.Sleep(2 * time.Second)
	changes, err := c.makeChanges(b.rows)
	if err = errors.Join(err, steps.resume()); err != nil {
		return r, err
	}

	if r.streaming, err = c.awaitRows(prefix+".shop.changes", changes); err == nil {
		fmt.Printf("  %-14s %s %s %6.0f MB\n", c.name, r.snapshot, r.streaming, c.residentMB)
	}
	return r, errors.Join(err, steps.pause())
}

func (b *eventsBench) measurePipeline() (captureResult, error) {
	ctx, client, pid := context.Background(), b.server.client, b.server.command.Process.Pid
	file := api.Pipeline{Name: "ours", Source: b.source, Targets: map[string]api.PipelineTarget{
		"bus": {URL: "kafka://" + b.kafka, HasOldValues: true},
	}}
	errorOf := func(_ api.PipelineResult, err error) error { return err }

	return b.measure(&contestant{name: native, pids: func() []int { return append(descendants(pid), pid) }}, file.Name, eventSteps{
		create: func() error { return errorOf(client.ApplyPipeline(ctx, file)) },
		pause:  func() error { return errorOf(client.PausePipeline(ctx, file.Name)) },
		resume: func() error { return errorOf(client.ResumePipeline(ctx, file.Name, api.PipelineRequest{})) },
	})
}

func (b *eventsBench) measureDebezium() (captureResult, error) {
	jars, err := testenv.DebeziumJars("mysql")
	if err != nil {
		return captureResult{}, err
	}
	c := &contestant{name: kafkaConnect, broker: b.kafka}
	java, err := c.startJava(b.server.dir, []string{jars})
	if err != nil {
		return captureResult{}, err
	}
	defer func() { _, _ = java.Process.Kill(), java.Wait() }()
	c.pids = func() []int { return []int{java.Process.Pid} }

	config := b.db.config(b.kafka)
	config["extended.headers.enabled"], config["producer.override.compression.type"] = "false", "lz4" // as ours
	for _, converter := range []string{"key.converter", "value.converter"} {
		config[converter], config[converter+".schemas.enable"] = "org.apache.kafka.connect.json.JsonConverter", "true"
	}
	return b.measure(c, "shop", eventSteps{
		create: func() error { return c.createWhenReady(api.CreateRequest{Name: "source", Config: config}) },
		pause:  func() error { return c.rest.Do(context.Background(), http.MethodPut, "source", "/pause") },
		resume: func() error { return c.rest.Do(context.Background(), http.MethodPut, "source", "/resume") },
	})
}

// measureWebhook prints the time from sending an insert until a webhook has its event.
func (b *eventsBench) measureWebhook() error {
	const commits = 100

	arrived := make(chan time.Time, commits)
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { arrived <- time.Now() }))
	defer hook.Close()
	run, closeSession, err := b.db.connect()
	if err != nil {
		return err
	}
	defer closeSession()

	file := api.Pipeline{Name: "hook", Source: b.source, Tables: []api.TableRule{{Match: "pings"}}}
	file.Targets = map[string]api.PipelineTarget{"hook": {URL: "webhook+" + hook.URL, Secret: "a secret"}}
	err = run("create table pings (id int primary key) select -1 id")
	if err == nil {
		_, err = b.server.client.ApplyPipeline(context.Background(), file)
	}

	var latencies []time.Duration
	for i, sent := 0, time.Now(); i <= commits && err == nil; i++ {
		select {
		case at := <-arrived:
			latencies = append(latencies, at.Sub(sent))
		case <-time.After(time.Minute):
			return errors.New("the webhook gets no event")
		}
		time.Sleep(20 * time.Millisecond)
		sent = time.Now()
		err = run(fmt.Sprintf("insert into pings values (%d)", i))
	}
	if err != nil {
		return err
	}

	latencies = slices.Sorted(slices.Values(latencies[1:])) // the first is that of the load
	fmt.Printf("\nfrom a commit to a local webhook: median %v, p90 %v\n", latencies[commits/2], latencies[commits*9/10])
	_, err = b.server.client.DeletePipeline(context.Background(), file.Name, api.PipelineRequest{})
	return err
}
