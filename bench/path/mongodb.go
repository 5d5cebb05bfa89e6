package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/rest/api"
)

// insertDocuments is a bare loop that makes up documents like the rows of shop.orders, and inserts them.
func insertDocuments(collection *mongo.Collection, rows int) error {
	type order struct {
		Key              int `bson:"_id"`
		ID, Customer     int
		Status           string
		Amount           bson.Decimal128
		Note             string
		Created, Updated time.Time
		Quantity         int
		Weight           float64
		Region           string
	}
	const twoDecimals = (6176 - 2) << 49

	var batch []order
	for i := 1; i <= rows; i++ {
		at, amount := time.Unix(1_767_225_600+int64(i), 0), bson.NewDecimal128(twoDecimals, uint64(i%100000))
		batch = append(batch, order{i, i, i % 50000, "shipped", amount, fmt.Sprint("note for order number ", i), at, at, i % 100, float64(i) / 7, "DE"})
		if len(batch) == loopBatch || i == rows {
			if _, err := collection.InsertMany(context.Background(), batch); err != nil {
				return err
			}
			batch = batch[:0]
		}
	}
	return nil
}

func loadIntoMongoDB(rows, rounds int) error {
	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()
	server, err := mongotest.New(mongotest.Options{})
	if err != nil {
		return err
	}
	defer server.Stop()

	ctx, orders := context.Background(), server.Client.Database("copy").Collection("orders")
	checked := func(c cost, err error) (cost, error) {
		if count, _ := orders.EstimatedDocumentCount(ctx); err == nil && count != int64(rows) {
			err = fmt.Errorf("the collection has %d documents instead of %d", count, rows)
		}
		return c, errors.Join(err, orders.Database().Drop(ctx))
	}
	loop := func() error { return insertDocuments(orders, rows) }

	from := mysqlSource(mysql, "shop", rows)
	return comparison{
		title: fmt.Sprintf("%d rows from MySQL into MongoDB (the CPU of the servers is not counted)", rows),
		count: rows,
		unit:  "row",
		ours:  arm{"penstock sync --once", func() (cost, error) { return checked(from.loadInto(server.URI() + "/copy")) }},
		peer:  arm{"a bare loop of insertMany", func() (cost, error) { return checked(measureLoop(loop)) }},
	}.run(rounds)
}

// mongoDBSection measures a snapshot and a backlog of inserts, with our source and with Debezium on Kafka Connect.
func mongoDBSection(rows, _ int) error {
	server, err := mongotest.New(mongotest.Options{})
	if err != nil {
		return err
	}
	defer server.Stop()
	if err := insertDocuments(server.Client.Database("shop").Collection("orders"), rows); err != nil {
		return err
	}

	fmt.Printf("\n%d documents from MongoDB into a topic, JSON without schemas; CPU and memory of all processes but MongoDB\n", rows)
	fmt.Printf("  %-14s %26s %26s  %s\n", "", "snapshot", "streaming", "memory")
	var results [2]captureResult
	for i, name := range []string{native, kafkaConnect} {
		if results[i], err = captureMongoDB(server, rows, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		fmt.Printf("  %-14s %s %s %6.0f MB\n", name, results[i].snapshot, results[i].streaming, results[i].residentMB)
	}
	bare, err := readChangeStream(server, rows)
	if err != nil {
		return err
	}

	ours, theirs := results[0], results[1]
	fmt.Printf("  %-14s %26s %s\n", "a bare reader", "", bare)
	fmt.Printf("  ours divided by Debezium's: snapshot %s, streaming %s; by the bare reader's: %s\n",
		ours.snapshot.dividedBy(theirs.snapshot), ours.streaming.dividedBy(theirs.streaming), ours.streaming.dividedBy(bare))
	return nil
}

func captureMongoDB(server *mongotest.Server, rows int, name string) (r captureResult, err error) {
	jars, err := testenv.DebeziumJars("mongodb")
	if err != nil {
		return r, err
	}
	c, stop, err := startContestant(name, jars)
	if err != nil {
		return r, err
	}
	defer stop()

	ctx, changes := context.Background(), server.Client.Database("shop").Collection("changes")
	_, err = c.admin.CreateTopics(ctx, 1, 1, nil, "shop.shop.orders", changesTopic)
	if err := errors.Join(err, changes.Drop(ctx)); err != nil {
		return r, err
	}
	err = c.create(map[string]string{
		"connector.class":           "io.debezium.connector.mongodb.MongoDbConnector",
		"mongodb.connection.string": server.URI() + "/?replicaSet=rs0",
		"topic.prefix":              "shop",
		"capture.scope":             "database",
		"capture.target":            "shop",
		"extended.headers.enabled":  "false",
	})
	if err == nil {
		r.snapshot, err = c.awaitRows("shop.shop.orders", rows)
	}

	// The server inserts more slowly than we read, so the connector is paused meanwhile.
	if err == nil {
		err = errors.Join(c.rest.Do(ctx, http.MethodPut, "source", "/pause"), c.awaitPause(ctx))
	}
	if err == nil {
		err = errors.Join(insertDocuments(changes, rows), c.rest.Do(ctx, http.MethodPut, "source", "/resume"))
	}
	if err == nil {
		r.streaming, err = c.awaitRows(changesTopic, rows)
	}
	r.residentMB = c.residentMB
	return r, err
}

func (c *contestant) awaitPause(ctx context.Context) error {
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if status, err := c.rest.Status(ctx, "source"); err == nil && len(status.Tasks) == 1 && status.Tasks[0].State == api.Paused {
			return nil
		}
	}
	return errors.New("the task does not pause")
}

// readChangeStream measures a loop that only counts the events of a backlog.
func readChangeStream(server *mongotest.Server, rows int) (phase, error) {
	ctx, db := context.Background(), server.Client.Database("shop")
	events, err := db.Watch(ctx, mongo.Pipeline{}, options.ChangeStream().SetFullDocument(options.UpdateLookup))
	if err != nil {
		return phase{}, err
	}
	defer func() { _ = events.Close(ctx) }()
	if err := insertDocuments(db.Collection("counted"), rows); err != nil {
		return phase{}, err
	}

	c, err := measureLoop(func() error {
		for range rows {
			if !events.Next(ctx) {
				return errors.Join(errors.New("the change stream has ended"), events.Err())
			}
		}
		return nil
	})
	return phase{float64(rows) / c.seconds, time.Duration(c.cpuSeconds * float64(time.Second) / float64(rows))}, err
}
