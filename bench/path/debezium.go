package main

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// The contestants. The last two run Java connectors.
const (
	native       = "penstock"
	javaHost     = "Java host"
	kafkaConnect = "Kafka Connect"
)

// contestant is a worker that runs a source. All write JSON without schemas into a new Penstock broker.
type contestant struct {
	name      string
	database  database
	broker    string
	rest      *api.Client
	serverPID int
	pids      func() []int // of all its processes, including the broker
	admin     *kadm.Client

	// These are the most that was seen: the sum over the processes, and the same with shared programs counted once.
	residentMB, togetherMB float64
}

// phase is the result of a snapshot, or of reading a backlog of changes.
type phase struct {
	rowsPerSecond float64
	cpuPerRow     time.Duration
}

type captureResult struct {
	snapshot, streaming phase
	p50, p99            time.Duration
	residentMB          float64
	togetherMB          float64
}

// database is a server with the table shop.orders.
type database struct {
	name, plugin string
	config       func(broker string) map[string]string // of a connector for shop.orders and shop.changes
	connect      func() (exec func(statement string) error, closeSession func(), err error)
	createLike   string // the statement that creates shop.changes
}

func (d database) exec(statements ...string) error {
	exec, closeSession, err := d.connect()
	if err != nil {
		return err
	}
	defer closeSession()

	for _, statement := range statements {
		if err := exec(statement); err != nil {
			return err
		}
	}
	return nil
}

func mysqlDatabase(mysql *testenv.MySQL) database {
	d := database{name: "MySQL", plugin: "mysql", createLike: "create table shop.changes like shop.orders"}

	d.config = func(broker string) map[string]string {
		config := sourceConfig(mysql, "(orders|changes)")
		config["connector.class"] = "io.debezium.connector.mysql.MySqlConnector"
		config["database.server.id"] = strconv.Itoa(testenv.FreePort())
		config["database.ssl.mode"] = "disabled"
		config["driver.allowPublicKeyRetrieval"] = "true"
		config["schema.history.internal.kafka.topic"] = "history"
		config["schema.history.internal.kafka.bootstrap.servers"] = broker
		return config
	}

	d.connect = func() (func(string) error, func(), error) {
		conn, err := client.Connect(fmt.Sprintf("127.0.0.1:%d", mysql.Port), "root", "", "shop")
		exec := func(statement string) error {
			_, err := conn.Execute(statement)
			return err
		}
		return exec, func() { _ = conn.Close() }, err
	}
	return d
}

// debeziumSection measures our connector, and then the peers. The last of those is the one that it is compared with.
func debeziumSection(db database, rows int, peers ...string) error {
	fmt.Printf("\n%d rows from %s into a topic, JSON without schemas; CPU and memory of all processes but %[2]s\n", rows, db.name)
	fmt.Printf("  %-14s %26s %26s %20s  %s\n", "", "snapshot", "streaming", "delay p50, p99", "memory (shared programs once)")

	ours, err := measureCapture(db, rows, native)
	if err != nil || len(peers) == 0 {
		return err
	}
	var theirs captureResult
	for _, peer := range peers {
		if theirs, err = measureCapture(db, rows, peer); err != nil {
			return err
		}
	}

	fmt.Printf("  ours divided by theirs: snapshot %s, streaming %s, p99 %.3f, memory %.3f (%.3f)\n",
		ours.snapshot.dividedBy(theirs.snapshot), ours.streaming.dividedBy(theirs.streaming),
		ours.p99.Seconds()/theirs.p99.Seconds(), ours.residentMB/theirs.residentMB, ours.togetherMB/theirs.togetherMB)
	return nil
}

// startContestant starts a server, and for Kafka Connect a worker beside it. jars are the folders of Java connectors.
func startContestant(name string, jars ...string) (c *contestant, stop func(), err error) {
	s, err := startServer("mysql", "postgres", "mongodb", "java")
	if err != nil {
		return nil, nil, err
	}

	c = &contestant{name: name, broker: s.broker, rest: s.client, serverPID: s.command.Process.Pid}
	c.pids = func() []int { return append(descendants(c.serverPID), c.serverPID) }
	var java *exec.Cmd
	stop = func() {
		if c.admin != nil {
			c.admin.Close()
		}
		if java != nil && java.Process != nil {
			_, _ = java.Process.Kill(), java.Wait()
		}
		s.stop()
		s.removeJavaPlugin()
	}

	switch name {
	case javaHost:
		err = s.addJavaPlugin(jars[0])
	case kafkaConnect: // the server's own worker stays idle
		java, err = c.startJava(s.dir, jars)
		c.pids = func() []int { return []int{java.Process.Pid, c.serverPID} }
	}
	if err == nil {
		c.admin, err = kadm.NewOptClient(kgo.SeedBrokers(s.broker), kgo.MetadataMinAge(10*time.Millisecond))
	}
	if err != nil {
		stop()
		return nil, nil, err
	}
	return c, stop, nil
}

func measureCapture(db database, rows int, name string) (captureResult, error) {
	jars, err := testenv.DebeziumJars(db.plugin)
	if err != nil {
		return captureResult{}, err
	}
	c, stop, err := startContestant(name, jars)
	if err != nil {
		return captureResult{}, err
	}
	defer stop()

	c.database = db
	r, err := c.run(rows)
	if err != nil {
		return r, fmt.Errorf("%s: %w", name, err)
	}
	fmt.Printf("  %-14s %s %s %7.1f ms %6.1f ms %6.0f MB (%.0f)\n", name, r.snapshot, r.streaming,
		r.p50.Seconds()*1000, r.p99.Seconds()*1000, r.residentMB, r.togetherMB)
	return r, nil
}

func (p phase) dividedBy(other phase) string {
	return fmt.Sprintf("%.1f (CPU %.3f)", p.rowsPerSecond/other.rowsPerSecond, p.cpuPerRow.Seconds()/other.cpuPerRow.Seconds())
}

func (p phase) String() string {
	return fmt.Sprintf("%10.0f rows/s %5.1f µs", p.rowsPerSecond, p.cpuPerRow.Seconds()*1e6)
}

func (c *contestant) startJava(dir string, jars []string) (*exec.Cmd, error) {
	plugins := filepath.Join(dir, "java-plugins")
	for i, folder := range jars {
		if err := os.CopyFS(filepath.Join(plugins, strconv.Itoa(i)), os.DirFS(folder)); err != nil {
			return nil, err
		}
	}

	port := strconv.Itoa(testenv.FreePort())
	c.rest = &api.Client{Base: "http://127.0.0.1:" + port}
	java := exec.Command("bash", filepath.Join(testenv.Root(), "internal/test/testenv/parts/kafka/start-connect.sh"),
		filepath.Join(testenv.Cache(), "kafka", "lib"), filepath.Join(dir, "java"), c.broker, port, plugins)
	java.Env = append(os.Environ(), "CONNECT_EXTRA=plugin.discovery=service_load\ngroup.id=java\n"+
		"config.storage.topic=java-configs\noffset.storage.topic=java-offsets\nstatus.storage.topic=java-status")
	return java, java.Start()
}

const changesTopic = "shop.shop.changes"

func (c *contestant) run(rows int) (r captureResult, err error) {
	ctx := context.Background()
	if err := c.database.exec("drop table if exists shop.changes", c.database.createLike); err != nil {
		return r, err
	}
	if _, err := c.admin.CreateTopics(ctx, 1, 1, nil, "shop.shop.orders", changesTopic); err != nil {
		return r, err
	}

	if err := c.createConnector(); err != nil {
		return r, err
	}
	if r.snapshot, err = c.awaitRows("shop.shop.orders", rows); err != nil {
		return r, err
	}

	// The changes are made while the connector is paused, because the server makes them more slowly than we read them.
	if err := c.rest.Do(ctx, http.MethodPut, "source", "/pause"); err != nil {
		return r, err
	}
	time.Sleep(2 * time.Second)
	changes, err := c.makeChanges(rows)
	if err != nil {
		return r, err
	}
	if err := c.rest.Do(ctx, http.MethodPut, "source", "/resume"); err != nil {
		return r, err
	}
	if r.streaming, err = c.awaitRows(changesTopic, changes); err != nil {
		return r, err
	}

	r.p50, r.p99, err = c.measureDelay(int64(changes))
	r.residentMB, r.togetherMB = c.residentMB, c.togetherMB
	return r, err
}

func (c *contestant) createConnector() error {
	config := c.database.config(c.broker)
	config["extended.headers.enabled"] = "false"
	return c.create(config)
}

// create creates the connector source.
func (c *contestant) create(config map[string]string) error {
	config = maps.Clone(config)
	if c.name == javaHost {
		config["penstock.plugin"] = "java"
	}
	for _, converter := range []string{"key.converter", "value.converter"} {
		config[converter] = "org.apache.kafka.connect.json.JsonConverter"
		config[converter+".schemas.enable"] = "false"
	}

	return c.createWhenReady(api.CreateRequest{Name: "source", Config: config})
}

// createWhenReady tries to create a connector until the worker has started.
func (c *contestant) createWhenReady(request api.CreateRequest) error {
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(time.Second) {
		_, err := c.rest.Create(context.Background(), request)
		if err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

// makeChanges commits transactions of 100 inserts and 100 updates. It returns the number of changes, about rows.
func (c *contestant) makeChanges(rows int) (int, error) {
	const batch = 100

	var statements []string
	changes := 0
	for first := 1; first+batch-1 <= rows/2; first += batch {
		where := fmt.Sprintf(" where id between %d and %d", first, first+batch-1)
		statements = append(statements, "begin", "insert into shop.changes select * from shop.orders"+where,
			"update shop.changes set quantity = quantity + 1"+where, "commit")
		changes += 2 * batch
	}
	return changes, c.database.exec(statements...)
}

// awaitRows measures from when a topic has its first rows until it has all. So the start of a task does not count.
func (c *contestant) awaitRows(topic string, rows int) (phase, error) {
	var start time.Time
	var startCPU time.Duration
	var startRows int64

	for deadline := time.Now().Add(10 * time.Minute); time.Now().Before(deadline); time.Sleep(25 * time.Millisecond) {
		ends, err := c.admin.ListEndOffsets(context.Background(), topic)
		if err != nil {
			return phase{}, err
		}
		end, _ := ends.Lookup(topic, 0)
		cpu := c.sample()

		switch {
		case end.Offset >= int64(rows):
			counted := end.Offset - startRows
			return phase{float64(counted) / time.Since(start).Seconds(), (cpu - startCPU) / time.Duration(counted)}, nil
		case startRows <= 0:
			start, startCPU, startRows = time.Now(), cpu, end.Offset
		}
	}
	return phase{}, fmt.Errorf("topic %s does not have %d rows after 10 minutes", topic, rows)
}

// sample returns the CPU time so far, and notes the memory.
func (c *contestant) sample() (cpu time.Duration) {
	var resident float64
	pids := c.pids()
	for _, pid := range pids {
		mb, _ := process.ResidentMB(pid) // 0 if it has just ended
		resident += mb
		cpu += process.CPU(pid)
	}

	c.residentMB = max(c.residentMB, resident)
	c.togetherMB = max(c.togetherMB, process.ResidentTogetherMB(pids))
	return cpu
}
