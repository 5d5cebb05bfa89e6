package elasticsearch

import (
	"fmt"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/checks"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/validation"
)

//tier:long It runs a hand-written connector with real servers.
func TestFieldTypesCountWithoutASchemaAndByTheOriginalTopic(t *testing.T) {
	es := realServer(t)
	withSchema := rowWith(t, "a", "qty", connectapi.Int32Schema, int32(2))
	for name, test := range map[string]struct {
		settings map[string]string
		record   rec
	}{
		"topic":     {map[string]string{config.FieldTypesKey: "h.hr.emp:qty:double"}, withSchema},
		"ignored":   {map[string]string{config.FieldTypesKey: "qty:double", "schema.ignore": "true"}, withSchema},
		"no-schema": {map[string]string{config.FieldTypesKey: "a.qty:double"}, rec{key: text("a"), value: jsonValue(`{"a":{"qty":2}}`)}},
	} {
		t.Run(name, func(t *testing.T) {
			test.settings["topics"], test.settings["behavior.on.null.values"] = "h.hr.emp", "delete"
			r := newRun(t, "h.hr.emp", es.URL, test.settings)
			r.routed = index(t)

			r.write(t, rec{key: text("deleted")}, test.record)
			r.flush(t)

			contains(t, fmt.Sprint(do(t, es, "GET", "/"+r.routed+"/_mapping", "", 200)), "qty:map[type:double]")
			r.checkNoWarning(t)
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestChosenTypeThatTheIndexRefusesFailsNoRecordWithoutASchema(t *testing.T) {
	es, ix := realServer(t), index(t)
	do(t, es, "PUT", "/"+ix, `{"mappings":{"properties":{"a":{"type":"long"}}}}`, 200)
	r := newRun(t, ix, es.URL, map[string]string{config.FieldTypesKey: "a.b:double"})

	r.write(t, rec{key: text("a"), value: jsonValue(`{"a":1}`)})
	r.flush(t)

	r.expectCondition(t, conditions.SettingUnused, connectapi.Subject{Table: ix, Setting: config.FieldTypesKey})
	if failed := r.host.failures(); len(failed) > 0 {
		t.Errorf("these records have failed: %v", failed)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestChosenTypeOfAnExistingFieldWaitsForAReload(t *testing.T) {
	es, ix := realServer(t), index(t)
	do(t, es, "PUT", "/"+ix, `{"mappings":{"properties":{"n":{"type":"long"}}}}`, 200)
	settings := reloadConfig(es.URL, "h.hr.emp", ix[len(ix)-5:])
	settings[config.FieldTypesKey] = "h.hr.emp:n:double"
	sink := newRun(t, "h.hr.emp", es.URL, map[string]string{config.FieldTypesKey: settings[config.FieldTypesKey]})
	loader := newRun(t, "h.hr.emp", es.URL, settings)
	sink.routed, loader.routed = ix, ix

	sink.writeRow(t, 1)
	loader.writeRow(t, 1)
	mustFinishReload(t, settings)

	contains(t, sink.warning(), "chooses double for field n", "as long")
	sink.expectCondition(t, conditions.FieldTypeDiffers, connectapi.Subject{Table: ix, Column: "n"})
	contains(t, fmt.Sprint(do(t, es, "GET", "/"+ix+"/_mapping", "", 200)), "n:map[type:double]")
}

//tier:long It runs a hand-written connector with real servers.
func TestTopicListsTakeTheOriginalAndTheRoutedName(t *testing.T) {
	es := realServer(t)
	for _, usesOriginal := range []bool{true, false} {
		ix := index(t)
		name := ix
		if usesOriginal {
			name = "h.hr.emp"
		}
		r := newRun(t, "h.hr.emp", es.URL, map[string]string{"topics": "h.hr.emp", "topic.key.ignore": name, "topic.schema.ignore": name})
		r.routed = ix

		r.writeRow(t, 1)

		if docs := documents(t, es, ix); docs["h.hr.emp+0+0"] == nil {
			t.Errorf("with the name %s, the documents are %v", name, docs)
		}
		contains(t, fmt.Sprint(do(t, es, "GET", "/"+ix+"/_mapping", "", 200)), "n:map[type:long]")
		r.checkNoWarning(t)
	}
}

func TestEntriesThatMatchNothingAreShownUntilTheyDo(t *testing.T) {
	r := newRun(t, "emp", newFake(t, nil).URL, map[string]string{
		"topics":             "emp,idle",
		config.FieldTypesKey: "emp:qty:double,epm:n:long",
		"topic.key.ignore":   "epm",
	})

	r.writeRow(t, 1)
	contains(t, r.warning(), "emp:qty:double of field.types has matched no record")
	if strings.Contains(r.warning()+r.host.text.String(), "epm") {
		t.Errorf("a task warns too early of an entry that may be for the idle topic: %s", r.host.text.String())
	}

	r.unmatched.FirstAt = time.Now().Add(-checks.UnmatchedLogDelay)
	r.flush(t)
	contains(t, r.host.text.String(), "epm:n:long of field.types", "epm of topic.key.ignore")

	r.write(t, rowWith(t, "a", "qty", connectapi.Int32Schema, int32(2)))
	r.flush(t)
	r.checkNoWarning(t)

	r.topic = "idle"
	r.writeRow(t, 1)
	contains(t, r.warning(), "epm:n:long of field.types", "epm of topic.key.ignore")
}

func TestValidationWarnsOfEntriesForUnknownTopics(t *testing.T) {
	settings := map[string]string{
		"connection.url":      newFake(t, nil).URL,
		"topics":              "Emp",
		config.FieldTypesKey:  "Emp:a:long,emp:b:long,c:long,epm:d:long",
		"topic.schema.ignore": "Emp,other",
	}

	findings, err := validation.Check(t.Context(), config.Config(configOf(t, settings)))

	if err != nil || len(findings) != 2 {
		t.Fatalf("findings %v, error %v", findings, err)
	}
	contains(t, fmt.Sprint(findings), "epm:d:long has no effect", "other has no effect")
}

func TestIndexMapWithTheNameBeforeATransformIsShown(t *testing.T) {
	r := newRun(t, "emp", newFake(t, nil).URL, map[string]string{"topics": "emp", config.IndexMapKey: "emp:people"})
	r.routed = "renamed"

	r.writeRow(t, 1)

	r.expectCondition(t, conditions.SettingUnused, connectapi.Subject{Topic: "emp", Setting: config.IndexMapKey})
}

//tier:long It runs a hand-written connector with real servers.
func TestKeysThatNeedAnotherOneGetAWarning(t *testing.T) {
	settings := map[string]string{
		"connection.url":              realServer(t).URL,
		"proxy.port":                  "3128",
		"data.stream.namespace":       "prod",
		"data.stream.timestamp.field": "at",
	}

	_, findings := validated(t, settings)

	for key := range settings {
		if key != "connection.url" {
			contains(t, findings[key], "no effect without")
		}
	}
}
