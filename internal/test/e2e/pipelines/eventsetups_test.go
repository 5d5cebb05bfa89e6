package pipelines

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestEventsReachAClusterWithSASLAndItsRegistry(t *testing.T) {
	tier.In(t, tier.Full)
	const password = "admin-password"
	other := testenv.NewPenstock(t, nil)
	file := filepath.Join(other.Dir, "password")
	must(t, os.WriteFile(file, []byte(password), 0o600))
	other.Env = append(other.Env, "PENSTOCK_BOOTSTRAP_USER=admin", "PENSTOCK_BOOTSTRAP_PASSWORD_FILE="+file,
		"PENSTOCK_BROKER_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:SASL_PLAINTEXT")
	other.Start(t)

	config := map[string]string{
		"producer.override.security.protocol": "SASL_PLAINTEXT",
		"producer.override.sasl.mechanism":    "SCRAM-SHA-256",
		"producer.override.sasl.jaas.config": `org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" ` +
			`password="` + password + `";`,
	}
	for _, part := range []string{"key", "value"} {
		config[part+".converter.basic.auth.credentials.source"] = "USER_INFO"
		config[part+".converter.basic.auth.user.info"] = "admin:" + password
	}
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id int PRIMARY KEY, note text); INSERT INTO t VALUES (1, 'hello')")
	s, registry := startEventServer(db), other.Client().Base
	s.file.Targets["bus"] = api.PipelineTarget{URL: "kafka://" + other.Broker, Encoding: "avro", SchemaRegistry: registry, Config: config}

	s.apply()
	s.awaitBarrier()

	login := kgo.SASL(scram.Auth{User: "admin", Pass: password}.AsSha256Mechanism())
	consumer, err := kgo.NewClient(kgo.SeedBrokers(other.Broker), login, kgo.ConsumeTopics("shop.public.t"))
	must(t, err)
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	fetches := consumer.PollFetches(ctx)
	must(t, fetches.Err())
	value := fetches.Records()[0].Value

	registry = strings.Replace(registry, "://", "://admin:"+password+"@", 1)
	response, err := http.Get(fmt.Sprint(registry, "/schemas/ids/", binary.BigEndian.Uint32(value[1:])))
	must(t, err)
	defer response.Body.Close()
	if schema, _ := io.ReadAll(response.Body); !bytes.Contains(schema, []byte("Envelope")) || !bytes.Contains(value, []byte("hello")) {
		t.Errorf("the event %q has the schema %s", value, schema)
	}
}

func TestEventsFromMongoDB(t *testing.T) {
	tier.In(t, tier.Oracle)
	source, hook := mongotest.Start(t, mongotest.Options{}), startHook(t)
	orders := source.Client.Database("shop").Collection("orders")
	_, err := orders.InsertOne(t.Context(), bson.M{"_id": 1})
	must(t, err)
	s := &server{Penstock: testenv.NewPenstock(t, []string{mongoDB, "events", "http"}), t: t, file: api.Pipeline{
		Name:    "shop",
		Source:  api.PipelineSource{URL: source.URI() + "/shop"},
		Targets: map[string]api.PipelineTarget{"hook": hook.target},
	}}
	s.Start(t)
	s.apply()
	s.awaitBarrier()

	_, insertErr := orders.InsertOne(t.Context(), bson.M{"_id": 2})
	_, updateErr := orders.UpdateByID(t.Context(), 2, bson.M{"$set": bson.M{"state": "paid"}})
	_, deleteErr := orders.DeleteOne(t.Context(), bson.M{"_id": 1})
	must(t, errors.Join(insertErr, updateErr, deleteErr))
	s.awaitBarrier()

	var got []string
	events := hook.eventsOf("orders")
	for _, e := range events {
		got = append(got, fmt.Sprint(e.Op, cmp.Or(e.After["_id"], e.Before["_id"])))
	}
	if strings.Join(got, " ") != "r1 c2 u2 d1" || !strings.Contains(fmt.Sprint(events[2].After), "paid") {
		t.Errorf("the events are %+v", events)
	}
}
