package elasticsearch

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

func TestTheStatusWarnsIfUpsertsKeepAColumnThatIsGone(t *testing.T) {
	tier.In(t, tier.Full)
	es := testenv.SharedElasticsearch(t)
	for name, c := range map[string]struct {
		method, schemaName string
		warns, restarts    bool
	}{
		"upserted rows":   {"UPSERT", "shop.users.Value", true, false},
		"after a restart": {"UPSERT", "shop.users.Value", true, true},
		"replaced rows":   {"INSERT", "shop.users.Value", false, false},
		"partial updates": {"UPSERT", "profile", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			ix := index(t)
			var r *run

			for i, column := range []string{"email", "mail"} {
				if r == nil || c.restarts {
					r = newRun(t, ix, es.URL, map[string]string{"write.method": c.method})
				}
				r.offset = int64(i)
				schema := connectapi.NewStruct(c.schemaName).Field(column, connectapi.StringSchema).MustBuild()
				r.write(t, rec{key: text("k"), value: structOf(t, schema, map[string]any{column: "a@x"})})
				r.flush(t)
			}

			if activity := r.host.activity.String(); strings.Contains(activity, "keeps the old values of email") != c.warns {
				t.Errorf("the task reports %q", activity)
			}
		})
	}
}

func TestOlderRecordsThatLackAnAddedColumnGetNoWarning(t *testing.T) {
	es, ix := realServer(t), index(t)
	warningAfter := func(at arrival, columns ...string) string {
		r := newRun(t, ix, es.URL, map[string]string{"write.method": "UPSERT"})
		r.partition, r.offset, r.millis = at.partition, at.offset, at.millis
		builder, values := connectapi.NewStruct("shop.users.Value"), map[string]any{}
		for _, column := range columns {
			builder, values[column] = builder.Field(column, connectapi.StringSchema), "x"
		}
		r.write(t, rec{key: text(fmt.Sprint(at.partition)), value: structOf(t, builder.MustBuild(), values)})
		r.flush(t)
		return r.warning()
	}
	warningAfter(arrival{partition: 0, offset: 5, millis: 20}, "name", "added")

	for name, at := range map[string]arrival{
		"a partition that is behind": {partition: 1, offset: 9, millis: 10},
		"the same millisecond":       {partition: 2, offset: 9, millis: 20},
		"a replay":                   {partition: 0, offset: 4, millis: 10},
	} {
		if warning := warningAfter(at, "name"); warning != "" {
			t.Errorf("%s gets the warning %q", name, warning)
		}
	}
	contains(t, warningAfter(arrival{partition: 1, offset: 10, millis: 30}, "name"), "keeps the old values of added")
}

func TestUpsertsWithoutASchemaCountAsRowsUntilAMemberComesBack(t *testing.T) {
	es, ix := realServer(t), index(t)
	var offset int64
	warningAfter := func(documents ...string) string {
		r := newRun(t, ix, es.URL, map[string]string{"write.method": "UPSERT"})
		r.offset, offset = offset, offset+int64(len(documents))
		for _, document := range documents {
			r.write(t, rec{key: text("k"), value: jsonValue("%s", document)})
			r.flush(t) // when Elasticsearch maps a new field, it can put back the notes from a moment before
		}
		return r.warning()
	}

	if warning := warningAfter(`{"a":1,"b":1}`, `{"b":null,"a":1}`, `{"a":1,"b":1,"c":1,"d":1}`); warning != "" {
		t.Errorf("no column has gone, and the task warns: %s", warning)
	}
	contains(t, warningAfter(`{"a":1,"b":1,"c":1}`), "keeps the old values of d,")
	contains(t, warningAfter(`{"a":1,"b":1,"c":1}`, `{"a":1,"b":1}`, `{"c":1}`), "keeps the old values of c,")
	if warning := warningAfter(`{"a":1}`, `{"b":1}`); warning != "" {
		t.Errorf("the records are known to be partial, and the task warns: %s", warning)
	}
}

// The worker withdraws the condition of the sink after a rebuild from a snapshot, unless the loader has it too.
func TestALoaderReportsStaleFieldsOnlyIfAColumnGoesMeanwhile(t *testing.T) {
	es, ix := realServer(t), index(t)
	write := func(r *run, documents ...string) {
		for _, text := range documents {
			r.write(t, rec{key: number(1), value: jsonValue("%s", text)})
			r.flush(t)
		}
	}
	sink := newRun(t, ix, es.URL, map[string]string{"write.method": "UPSERT"})
	write(sink, `{"a":1,"b":1}`, `{"a":1}`)
	sink.expectDataLoss(t, conditions.StaleFields, conditions.SubjectOf(ix, ix), connectapi.ActionRebuildFromSnapshot)
	reload := reloadConfig(es.URL, ix, "stale")
	reload["write.method"], reload[connectapi.RebuildSourceKey] = "UPSERT", "shop"
	loader := newRun(t, ix, es.URL, reload)

	write(loader, `{"a":1}`)
	loader.checkNoWarning(t)

	write(loader, `{}`)
	loader.expectCondition(t, conditions.StaleFields, conditions.SubjectOf(ix, ix))
}

func TestTheMendedNoteOfAnEarlierReleaseIsPassedOnOnce(t *testing.T) {
	es, ix := realServer(t), index(t)
	beginning := "index " + ix + " keeps the old values"
	do(t, es, "PUT", "/"+ix, fmt.Sprintf(
		`{"mappings":{"_meta":{"owner":"somebody","penstock":{"mended":{"connector":"search","warnings":[%q]}}}}}`, beginning), 200)
	resolvedAtStart := func(name string) []connectapi.Resolution {
		r := newRun(t, ix, es.URL, map[string]string{"name": name, "topics": ix})
		r.indices.RecallWarnings(t.Context(), 0)
		return r.host.status.Resolved
	}

	other, first, second := resolvedAtStart("other"), resolvedAtStart("search"), resolvedAtStart("search")

	if other != nil || !slices.Equal(first, []connectapi.Resolution{{MessagePrefix: beginning}}) || second != nil {
		t.Errorf("another connector resolves %v, the first task %v, and the second %v", other, first, second)
	}
	contains(t, fmt.Sprint(do(t, es, "GET", "/"+ix+"/_mapping", "", 200)), "owner:somebody")
}

func TestTheStatusWarnsIfUpsertsMergeAMap(t *testing.T) {
	es := testenv.SharedElasticsearch(t)
	counts := connectapi.NewMap(connectapi.StringSchema, connectapi.Int32Schema).MustBuild()
	schema := connectapi.NewStruct("stock").Field("counts", counts).MustBuild()
	for name, c := range map[string]struct {
		method, compact string
		keeps           bool
	}{
		"upserted object":  {"UPSERT", "true", true},
		"upserted entries": {"UPSERT", "false", false},
		"replaced object":  {"INSERT", "true", false},
	} {
		t.Run(name, func(t *testing.T) {
			ix := index(t)
			r := newRun(t, ix, es.URL, map[string]string{"write.method": c.method, "compact.map.entries": c.compact})

			for _, entry := range []string{"apples", "pears"} {
				r.write(t, rec{key: text("k"), value: structOf(t, schema, map[string]any{"counts": map[string]any{entry: int32(1)}})})
			}
			r.flush(t)

			if doc := fmt.Sprint(do(t, es, "GET", "/"+ix+"/_source/k", "", 200)); strings.Contains(doc, "apples") != c.keeps {
				t.Errorf("the document is %s", doc)
			}
			if r.Status.Has(conditions.MapsMerged, conditions.SubjectOf(ix, ix)) != c.keeps {
				t.Errorf("the task reports %q", r.warning())
			}
		})
	}
}
