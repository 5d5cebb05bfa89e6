package elasticsearch

import (
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

func TestDroppedRecordsAreLoggedWithTheirOrigin(t *testing.T) {
	tier.In(t, tier.Full)
	es := testenv.SharedElasticsearch(t)
	for mode, level := range map[string]string{"warn": "WARN", "ignore": "INFO"} {
		ix := index(t)
		r := newRun(t, ix, es.URL, map[string]string{config.OnMalformedKey: mode, config.DropInvalidKey: "true"})

		r.write(t, rec{key: text("a"), value: jsonValue(`{"":1}`)}, rec{key: text("b"), value: jsonValue(`1`)})
		r.flush(t)

		contains(t, r.host.text.String(),
			level+` msg="dropped a record (behavior.on.malformed.documents)" topic=`+ix+" partition=0 offset=0",
			`WARN msg="dropped a record (drop.invalid.message)" topic=`+ix+" partition=0 offset=1")
		for _, setting := range []string{config.OnMalformedKey, config.DropInvalidKey} {
			r.expectDataLoss(t, table.CodeRecordsDropped, connectapi.Subject{Topic: ix, Setting: setting}, connectapi.ActionRebuild)
		}
		if failed := r.host.failures(); len(failed) > 0 {
			t.Errorf("%s: failed: %v", mode, failed)
		}
	}
}

func TestValidationWarnsOfAQueueThatMissesDroppedRecords(t *testing.T) {
	definition, err := Sink.Definition()
	if err != nil {
		t.Fatal(err)
	}

	for tolerance, want := range map[string]int{"none": 2, "ALL": 0} {
		findings, err := definition.Validate(t.Context(), map[string]string{
			"connection.url":                    testenv.SharedElasticsearch(t).URL,
			"errors.tolerance":                  tolerance,
			"errors.deadletterqueue.topic.name": "failed",
			config.OnMalformedKey:               "WARN",
			config.DropInvalidKey:               "true",
		})
		if err != nil || strings.Count(fmt.Sprint(findings), "dead letter queue") != want {
			t.Errorf("%s: got %v, %v; want %d warnings of the queue", tolerance, findings, err, want)
		}
	}
}

func TestAWholeDoubleDoesNotMakeItsFieldALong(t *testing.T) {
	es, ix := testenv.SharedElasticsearch(t), index(t)
	r := newRun(t, ix, es.URL, map[string]string{"schema.ignore": "true"})

	r.write(t, rowWith(t, "a", "price", connectapi.Float64Schema, 20.0))
	r.flush(t)

	contains(t, fmt.Sprint(do(t, es, "GET", "/"+ix+"/_mapping", "", 200)), "price:map[type:float]")
}
