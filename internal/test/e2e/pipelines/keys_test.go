package pipelines

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// These tests try each key of the pipeline file with each kind of source. The file testdata/verdicts/KIND.txt says what
// must become of each key: it runs, and then its effect is seen, or it gets a warning or a refusal that names it.
// With -update, the tests write these files and await no effects. The folder 2d25ad07 has those of that release.

const (
	runs    = "runs"
	warning = "warning"
	refusal = "refusal"
)

// keyEntry tries some keys. Its file copies the tables people and others into SQLite, with these further keys in YAML.
type keyEntry struct {
	name                      string // the path of its main key; messages name the last part
	top, source, rule, target string
	url                       string // of another target; see trial.expand

	change    func(*trial)      // of the source, after the first load
	effect    func(*trial) bool // nil for a limit that shows only under load; the rows must still arrive
	failsWith string            // the effect is that the plugin fails with an error like this

	isCheap bool // CI runs it with all sources; of the others it runs only the refusals
}

const (
	noSuchKey     = "ssh: {host: '127.0.0.1:1', user: u, key_file: /no/such/key, known_hosts: /no/such/hosts}"
	peopleAsJoins = `documents: {cards: {root: people, columns: [id], max_bytes: 9000, embed: {linked: {table: others, through: links,
  on: {id: person}, through_on: {other: id}, columns: [document], order_by: [id desc],
  embed: {namesake: {table: people, on: {id: id}}}`
	modelWithLimits = `models: {m: {url: "MODEL", model: small, api_key: k, dimensions: 4, max_characters: 5, batch_size: 1,
  concurrency: 1, requests_per_minute: 6000, tokens_per_minute: 60000}}`
)

var keyEntries = []keyEntry{
	{name: "tables.match", rule: " ", effect: lacksOthers, isCheap: true},
	{name: "tables.to", rule: "to: persons", effect: selects("1 FROM persons")},
	{name: "tables.where", rule: `where: 'row.document.contains("two")'`, effect: selects("min(document LIKE '%two%') FROM people")},
	{name: "tables.exclude", rule: "exclude: [document]", effect: selects("min(name != 'document') FROM pragma_table_info('people')")},
	{name: "tables.mask", rule: "mask: {document: hash}", effect: selects("min(document NOT LIKE '%secret%') FROM people")},
	{name: "exclude", top: "exclude: [document]", effect: selects("min(name != 'document') FROM pragma_table_info('people')")},
	{name: "mask", top: "mask: {document: hash}", effect: selects("min(document NOT LIKE '%secret%') FROM others")},
	{
		name: "tables.allow", effect: selects("count(document) > 0 FROM others"),
		top: "tables: [{match: people, mask: {document: hash}}, {match: others, allow: [document], new_columns: allow}]",
	},
	{name: "tables.add", rule: "add: {n: '40 + 2'}", effect: selects("n = 42 FROM people")},
	{
		name: "tables.columns", top: "tables: [{match: loose, columns: [ROWKEY]}]",
		effect: selects("min(name != 'document') FROM pragma_table_info('loose')"),
	},
	{name: "tables.on_error", rule: "add: {n: 'int(row.document)'}, on_error: set_null", effect: selects("n IS NULL FROM people")},
	{name: "tables.rename", rule: "rename: {document: body}", effect: selects("body LIKE '%secret%' FROM people")},
	{name: "tables.extract", rule: "extract: {n: {from: document, path: nothing, type: int}}", effect: selects("n IS NULL FROM people")},
	{
		name: "tables.key", top: "tables: [{match: loose, key: [document]}]",
		effect: selects("pk > 0 FROM pragma_table_info('loose') WHERE name = 'document'"),
	},
	{
		name: "tables.mapping", rule: "mapping: {document: {type: text, analyzer: whitespace}}, index_settings: {max_result_window: 777}",
		url: "SEARCH", effect: indexHas("whitespace", "777"),
	},
	{
		name: "tables.cursor", rule: "cursor: id, overlap: 0",
		change: (*trial).updateAndInsert, effect: func(tr *trial) bool { return tr.hasInsert() && !tr.hasUpdate() },
	},
	{
		name: "tables.partition_by", rule: `add: {n: '1'}, partition_by: [n], sort_by: [document]`, url: "iceberg://FOLDER",
		effect: metadataHas(`"transform":"identity"`, `"direction":"asc"`),
	},
	{name: "tables.sort_by", rule: "sort_by: [document]"}, // SQLite has no layouts
	{name: "tables.freshness", rule: "freshness: 1s", url: "iceberg://FOLDER", effect: metadataHas("people")},
	{
		name: "models", effect: selects("v IS NOT NULL FROM loose"),
		top: "tables: [{match: loose, key: [document], vectors: {v: {model: m, text: row.document}}}], " + modelWithLimits,
	},
	{name: "documents", top: peopleAsJoins + "}}}}", effect: selects("linked LIKE '%two%one%namesake%' FROM cards WHERE id = 1")},
	{
		name: "aggregates.documents", effect: selects("n = 2 AND low < high AND total = 2 * mean AND texts LIKE '%one%two%' FROM cards WHERE id = 1"),
		top: `documents: {cards: {root: people, columns: [id], embed: {n: {table: links, on: {id: person}, count: true},
  low: {table: links, on: {id: person}, min: other}, high: {table: links, on: {id: person}, max: other},
  total: {table: links, on: {id: person}, sum: other}, mean: {table: links, on: {id: person}, avg: other},
  texts: {table: others, through: links, on: {id: person}, through_on: {other: id}, list: document}}}}`,
	},
	{
		name: "search.documents", url: "SEARCH", effect: indexHas("whitespace", "777", "half_float", "dense_vector"),
		top: peopleAsJoins + `, mapping: {document: {type: text, analyzer: whitespace}}}}, mapping: {id: {type: half_float}},
  index_settings: {max_result_window: 777}, vectors: {v: {model: m, text: 'string(row.id)'}}}}, ` + modelWithLimits,
	},
	{
		name: "queries", top: "queries: {q: {sql: 'SELECT id FROM people', key: [id]}}",
		effect: selects("pk > 0 FROM pragma_table_info('q') WHERE name = 'id'"),
	},
	{name: "schema_changes", top: "schema_changes: pause", change: (*trial).addColumn, effect: statusHas(`"needs_approval":true`)},
	{name: "topics", top: "topics: debezium", effect: topicHas(`\.\w+\.\w+\.people`, `"op":"r"`)},
	{name: "mask_secret", top: "mask_secret: '${env:SHORT_SECRET}'", rule: "mask: {document: hash}", failsWith: "16 bytes"},
	{name: "verify", top: "verify: {every: 1s, rows_per_second: 1000, repair: true}", change: (*trial).damage, effect: selects("1 FROM people")},
	{name: "loads.readers", top: "loads: {readers: 1}"},
	{name: "loads.rows_per_second", top: "loads: {rows_per_second: 1000}"},
	{name: "loads.max_range_time", top: "loads: {max_range_time: 1m}"},
	{name: "way_back", top: "way_back: true"},

	{name: "source.table.exclude.list", source: `config: {table.exclude.list: '.*[.]others'}`, effect: lacksOthers, isCheap: true},
	{name: "source.table.include.list", source: `config: {table.include.list: '.*[.]people'}`, effect: lacksOthers},
	{name: "source.column.exclude.list", source: `config: {column.exclude.list: '.*[.]document'}`},
	{name: "source.changes", source: "changes: poll", effect: func(tr *trial) bool { return tr.isCopy || statusHas(`"poll_ms"`)(tr) }},
	{name: "source.every", source: "every: 7s", effect: statusHas(`"poll_ms":7000`)},
	{name: "source.compare_every", source: "compare_every: 1s", rule: "cursor: id, overlap: 0", change: (*trial).updateAndInsert, effect: (*trial).hasUpdate},
	{name: "source.replica_identity", source: "replica_identity: auto", top: "tables: [{match: bare}]", effect: selects("1 FROM bare")},
	{name: "source.max_retained_wal", source: "max_retained_wal: 50GB"},
	{name: "source.ssh", source: noSuchKey, failsWith: "/no/such/"},
	{name: "source.auth", source: "auth: aws-iam", failsWith: "a token takes the place|does not support TLS"},
	{name: "source.schema_registry", source: "schema_registry: 'REGISTRY'", change: (*trial).sendAvro, effect: (*trial).hasAskedRegistry},
	{name: "source.dead_letter_topic", source: "dead_letter_topic: NAME-dead", change: (*trial).sendGarbage, effect: topicHas("-dead", "garbage")},

	{name: "targets.mode", target: "mode: history", effect: selects("_op = 'r' OR _op = 'c' FROM people")},
	{name: "targets.tables", target: "tables: [people]", effect: lacksOthers},
	{name: "targets.adopt", target: "adopt: [people]", effect: selects("1 FROM people")}, // see trial.prepareTarget
	{name: "targets.tasks", target: "tasks: 2", url: "POSTGRES", effect: (*trial).hasTwoTasks},
	{name: "targets.ssh", target: noSuchKey, url: "POSTGRES", failsWith: "/no/such/"},
	{name: "targets.auth", target: "auth: aws-iam", url: "POSTGRES", failsWith: "a token takes the place|does not support TLS"},
	{name: "targets.config", target: "config: {batch.size: many}", failsWith: "many"},
	{name: "targets.schema", target: "schema: full", effect: selects("dflt_value LIKE '%none%' FROM pragma_table_info('people') WHERE name = 'document'")},
	{name: "targets.consistency", target: "consistency: transactional", effect: topicHas(`\.\w+\..*commits`, "")},
	{name: "targets.freshness", target: "freshness: 1s", url: "iceberg://FOLDER", effect: metadataHas("people")},
	{
		name: "targets.types", target: "types: [{column: people.document, to: 'varchar(777)'}, {from: datetime, to: timestamptz, zone: UTC}]",
		url: "POSTGRES", effect: selects("character_maximum_length = 777 FROM information_schema.columns WHERE table_name = 'people' AND column_name = 'document'"),
	},
	{name: "targets.names", rule: "add: {MyNumber: '42'}", target: "names: snake_case", effect: selects("my_number = 42 FROM people")},
	{name: "targets.synced_at", target: "synced_at: true", effect: selects("_synced_at IS NOT NULL FROM people")},
	{name: "targets.resyncs", target: "resyncs: load"},
	{name: "targets.allow_replaced", target: "allow_replaced: true"},
	{name: "targets.past_values", target: "past_values: erase"},
	{name: "targets.keep", target: "mode: soft_delete, keep: 1d", effect: selects("_synced_at IS NOT NULL FROM people")},

	{
		name: "events.t", target: "topic: 'NAME-{table}', format: row, encoding: plain_json", url: "kafka://",
		top:    "tables: [{match: loose, key: [document]}]",
		effect: func(tr *trial) bool { return topicHas("-loose", "secret")(tr) && !topicHas("-loose", `"after"`)(tr) },
	},
	{name: "registry.t", target: "encoding: avro, schema_registry: 'REGISTRY'", url: "kafka://", effect: (*trial).hasAskedRegistry},
	{name: "webhook.t", target: "secret: " + hookSecret, url: "HOOK", effect: func(tr *trial) bool { return len(tr.hook.eventsOf("people")) > 0 }},
	{
		name: "connector.t", target: "connector: {connector.class: file-sink, file: 'FOLDER/out'}", url: " ",
		effect: func(tr *trial) bool { return fileHas(filepath.Join(tr.folder, "out"), "secret") },
	},
	{
		name: "targets.old_values", target: "old_values: true, encoding: plain_json", url: "kafka://",
		change: (*trial).updateAndInsert, effect: topicHas(`\.\w+\.people`, `"before":{"id":1,"document":"secret`),
	},
	{
		name: "targets.initial_load", target: "initial_load: false, encoding: plain_json", url: "kafka://",
		change: (*trial).updateAndInsert,
		effect: func(tr *trial) bool {
			return topicHas(`\.\w+\.people`, "new")(tr) && !topicHas(`\.\w+\.people`, "two")(tr)
		},
	},
}

func TestEachKeyOfTheFileHasAnEntry(t *testing.T) {
	// The kinds of sources set these.
	isSet := map[string]bool{"Pipeline.Sources": true, "PipelineSource.URL": true, "PipelineSource.Connector": true, "Pipeline.Copy": true}
	isSet["PipelineSource.AllowsClearTopics"] = true
	for _, e := range keyEntries {
		noteSetKeys(reflect.ValueOf(e.parse(t, func(text string) string { return text })), isSet)
	}

	isSeen := map[reflect.Type]bool{reflect.TypeFor[api.PipelineCopy](): true}
	var check func(section reflect.Type)
	check = func(section reflect.Type) {
		if section.Kind() == reflect.Map || section.Kind() == reflect.Slice {
			section = section.Elem()
		}
		if section.Kind() != reflect.Struct || isSeen[section] {
			return
		}

		isSeen[section] = true
		for field := range section.Fields() {
			if key := section.Name() + "." + field.Name; !isSet[key] {
				t.Errorf("no entry of keyEntries sets %s", key)
			}
			check(field.Type)
		}
	}
	check(reflect.TypeFor[api.Pipeline]())
}

func noteSetKeys(v reflect.Value, isSet map[string]bool) {
	switch v.Kind() {
	case reflect.Map, reflect.Slice:
		for _, item := range v.Seq2() {
			noteSetKeys(item, isSet)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if !value.IsZero() {
				isSet[v.Type().Name()+"."+field.Name] = true
				noteSetKeys(value, isSet)
			}
		}
	}
}

func TestNoFileOfTheReleaseIsRefused(t *testing.T) {
	for _, kind := range sourceKinds {
		was, is := readVerdicts(t, "2d25ad07/"+kind.name), readVerdicts(t, kind.name)
		for _, e := range keyEntries {
			if is[e.name] == refusal && slices.Contains([]string{runs, warning}, was[e.name]) {
				t.Errorf("%s with %s is refused, but the release has run it", e.name, kind.name)
			}
		}
	}
}

func TestEachKeyTakesEffectOrIsNamedWithEachSource(t *testing.T) {
	tier.In(t, tier.Full, tier.Oracle)
	for _, kind := range sourceKinds {
		t.Run(kind.name, func(t *testing.T) {
			t.Parallel()
			source := openKeySource(t, kind)
			if golden.IsUpdating() {
				recordVerdicts(t, source)
				return
			}

			verdicts := readVerdicts(t, kind.name)
			for _, e := range keyEntries {
				if want := verdicts[e.name]; tier.IsLong() || e.isCheap || want == "" || want == refusal && e.url != "SEARCH" {
					t.Run(e.name, func(t *testing.T) { newTrial(t, source, e).expect(want) })
				}
			}
		})
	}
}

func recordVerdicts(t *testing.T, source *keySource) {
	verdicts := readVerdicts(t, source.name) // for the entries that -run leaves out
	for _, e := range keyEntries {
		t.Run(e.name, func(t *testing.T) {
			verdict, said := newTrial(t, source, e).begin()
			verdicts[e.name] = verdict
			t.Log(verdict, said)
		})
	}

	var text []byte
	for _, e := range keyEntries {
		text = fmt.Appendf(text, "%s %s\n", e.name, verdicts[e.name])
	}
	golden.Compare(t, "verdicts/"+source.name+".txt", text)
}

func readVerdicts(t *testing.T, name string) map[string]string {
	text, err := os.ReadFile("testdata/verdicts/" + name + ".txt")
	must(t, err)

	verdicts := map[string]string{}
	for line := range strings.Lines(string(text)) {
		key, verdict, _ := strings.Cut(strings.TrimSpace(line), " ")
		verdicts[key] = verdict
	}
	return verdicts
}

// selects returns the effect that a query, which lacks the word SELECT, returns true in the target.
func selects(query string) func(*trial) bool {
	return func(tr *trial) bool {
		var isTrue bool
		return tr.copied.QueryRow("SELECT "+query).Scan(&isTrue) == nil && isTrue
	}
}

func lacksOthers(tr *trial) bool {
	return tr.hasCaughtUp() && selects("1 FROM people")(tr) && selects("count(*) = 0 FROM sqlite_master WHERE name = 'others'")(tr)
}

func statusHas(text string) func(*trial) bool {
	return func(tr *trial) bool {
		encoded, _ := json.Marshal(tr.status())
		return strings.Contains(string(encoded), text)
	}
}

func indexHas(texts ...string) func(*trial) bool {
	return func(tr *trial) bool {
		_, indexes, err := tr.search.server.Do("GET", "/*", "")
		return err == nil && containsAll(string(indexes), texts)
	}
}

func metadataHas(texts ...string) func(*trial) bool {
	return func(tr *trial) bool {
		files, _ := filepath.Glob(filepath.Join(tr.folder, "*/people/metadata/*.json"))
		return slices.ContainsFunc(files, func(path string) bool { return fileHas(path, texts...) })
	}
}

func fileHas(path string, texts ...string) bool {
	content, err := os.ReadFile(path)
	return err == nil && containsAll(string(content), texts)
}

func containsAll(text string, parts []string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}
