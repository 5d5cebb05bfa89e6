package pipelines

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// trial is one entry of keyEntries with one kind of source.
type trial struct {
	*keySource
	t     *testing.T
	entry keyEntry
	file  api.Pipeline

	folder   string
	copied   *sql.DB
	search   *target
	hook     *hook
	admin    *kadm.Client
	registry atomic.Bool // it has got a request
	barrier  int64
}

// searchLock lets one trial at a time have the indexes of the shared Elasticsearch.
var searchLock sync.Mutex

// parse returns the file of an entry, without the address of its source.
func (e keyEntry) parse(t *testing.T, expand func(string) string) api.Pipeline {
	tables := "tables: [{match: people}, {match: 'o*'}],"
	switch {
	case e.rule != "":
		tables = "tables: [{match: people, " + e.rule + "}],"
	case strings.Contains(e.source, "table."):
		tables = "tables: [{match: '??????'}],"
	case strings.HasPrefix(e.top, "tables"):
		tables = ""
	}

	const file = "{name: NAME, %s source: {%s}, targets: {t: {url: %q, %s}}, %s}"
	url := strings.TrimSpace(cmp.Or(e.url, "sqlite://FOLDER/copy.db"))
	p, err := pipelinefile.Parse([]byte(expand(fmt.Sprintf(file, tables, e.source, url, e.target, e.top))))
	must(t, err)
	return p
}

func newTrial(t *testing.T, source *keySource, e keyEntry) *trial {
	tr := &trial{keySource: source, t: t, entry: e, folder: t.TempDir()}
	var err error
	tr.copied, err = sql.Open("sqlite", filepath.Join(tr.folder, "copy.db?_pragma=busy_timeout(10000)"))
	must(t, err)
	t.Cleanup(func() { tr.copied.Close() })

	tr.file.Name = newName()
	tr.file = e.parse(t, tr.expand)
	keys := tr.file.Source
	if source.polls {
		keys.Changes, keys.Every = "poll", cmp.Or(keys.Every, "1s")
	}

	tr.file.Source, tr.file.Sources = api.PipelineSource{}, map[string]api.PipelineSource{}
	for i, s := range source.sources {
		keys.URL, keys.Connector, keys.AllowsClearTopics = s.URL, map[string]string{}, s.AllowsClearTopics
		for setting, value := range s.Connector {
			keys.Connector[setting] = tr.expand(value)
		}
		if len(source.sources) == 1 {
			tr.file.Source = keys
		} else {
			tr.file.Sources[fmt.Sprint("s", i)] = keys
		}
	}
	return tr
}

// expand replaces the words in capitals, and starts what they stand for.
func (tr *trial) expand(text string) string {
	for word, start := range map[string]func() string{
		"NAME":   func() string { return tr.file.Name },
		"FOLDER": func() string { return tr.folder },
		"MODEL":  func() string { return startModel(tr.t).URL },
		"ROWKEY": func() string {
			if tr.plugin == mongoDB {
				return "_id"
			}
			return "id"
		},
		"HOOK": func() string {
			tr.hook = startHook(tr.t)
			return tr.hook.target.URL
		},
		"POSTGRES": func() string {
			db := newDatabase(tr.t, postgres)
			tr.copied = db.DB
			return db.url
		},
		"SEARCH": func() string {
			searchLock.Lock()
			tr.t.Cleanup(searchLock.Unlock)
			tr.search = newTarget(tr.t, elasticsearch)
			return tr.search.url
		},
		"REGISTRY": func() string {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				tr.registry.Store(true)
				fmt.Fprint(w, `{"id":1,"schema":"\"string\""}`)
			}))
			tr.t.Cleanup(server.Close)
			return server.URL
		},
	} {
		if strings.Contains(text, word) {
			text = strings.ReplaceAll(text, word, start())
		}
	}
	return text
}

// begin applies the file, or copies with it. It returns the verdict, and what Penstock has said.
func (tr *trial) begin() (verdict, said string) {
	if len(tr.file.Targets["t"].Adopt) > 0 && !tr.isCopy {
		tr.prepareTarget()
	}

	var isAccepted bool
	if tr.isCopy {
		isAccepted, said = tr.runCopy()
	} else {
		isAccepted, said = tr.applyFile()
	}

	key := regexp.QuoteMeta(tr.entry.name[strings.IndexByte(tr.entry.name, '.')+1:])
	switch {
	case !isAccepted && tr.entry.failsWith != "" && regexp.MustCompile(tr.entry.failsWith).MatchString(said):
		return runs, said
	case !isAccepted:
		if !regexp.MustCompile(`\b` + key + `\b|penstock copy`).MatchString(said) {
			tr.t.Errorf("the refusal does not name the key: %s", said)
		}
		return refusal, said
	case regexp.MustCompile(`\b` + key + `(: \w+| of rule .*)? has no effect`).MatchString(said):
		return warning, said
	case tr.entry.failsWith != "":
		tr.t.Errorf("the key is ignored: %s", said)
	}
	return runs, said
}

func (tr *trial) runCopy() (isDone bool, printed string) {
	text, err := json.Marshal(tr.file)
	must(tr.t, err)
	tr.command.useFile(&database{}, string(text))
	code, printed := tr.command.run(append([]string{"copy"}, tr.command.args...)...)
	return code == 0, printed
}

func (tr *trial) applyFile() (isAccepted bool, said string) {
	result, err := tr.Client().ApplyPipeline(tr.t.Context(), tr.file)
	if err != nil {
		return false, err.Error()
	}
	tr.t.Cleanup(tr.deletePipeline)

	if len(tr.file.Tables) > 0 && len(tr.file.Tables[0].Key) > 0 { // only the task knows the keys of the tables
		tr.eventually("the tables are loaded", tr.hasCaughtUp)
		result.Warnings = append(result.Warnings, fmt.Sprint(tr.status().Source.Conditions))
	}
	return true, strings.Join(result.Warnings, "\n")
}

func (tr *trial) deletePipeline() {
	_, err := tr.Client().DeletePipeline(context.Background(), tr.file.Name, api.PipelineRequest{})
	must(tr.t, err)
}

// prepareTarget lets another pipeline create the table people, and empties it.
func (tr *trial) prepareTarget() {
	tr.t.Run("earlier", func(t *testing.T) {
		earlier := newTrial(t, tr.keySource, keyEntry{rule: " ", url: tr.file.Targets["t"].URL})
		if isAccepted, said := earlier.applyFile(); !isAccepted {
			t.Fatal(said)
		}
		earlier.eventually("the tables are loaded", earlier.hasCaughtUp)
	})
	tr.damage()
}

func (tr *trial) expect(want string) {
	verdict, said := tr.begin()
	if verdict != want {
		tr.t.Fatalf("the verdict is %q, want %q: %s", verdict, want, said)
	}
	if verdict == refusal || tr.entry.failsWith != "" {
		return
	}

	tr.eventually("the tables are loaded", tr.hasCaughtUp)
	if verdict == warning {
		return
	}
	if tr.entry.change != nil {
		tr.entry.change(tr)
	}

	effect := tr.entry.effect
	if effect == nil {
		effect = selects("1 FROM people")
	}
	tr.eventually("the key has its effect", func() bool { return effect(tr) })
}

func (tr *trial) eventually(what string, holds func() bool) {
	defer func() {
		if tr.t.Failed() && !tr.isCopy {
			text, _ := json.Marshal(tr.status())
			tr.t.Logf("the status is %s", text)
		}
	}()
	testenv.Eventually(tr.t, patience, what, holds)
}

func (tr *trial) status() api.PipelineStatus {
	status, _ := tr.Client().PipelineStatus(tr.t.Context(), tr.file.Name) // the caller asks again
	return status
}

// hasCaughtUp reports whether the target has all tables of the first load.
func (tr *trial) hasCaughtUp() bool {
	if tr.isCopy {
		return true
	}

	status := tr.status()
	if tr.barrier == 0 && len(status.Tables) > 0 {
		info, _ := tr.Client().SendBarrier(tr.t.Context(), tr.file.Name) // the caller asks again
		tr.barrier = info.Barrier
	}
	return tr.barrier > 0 && status.State == api.TableStreaming && !slices.ContainsFunc(status.Tables, func(t api.PipelineTable) bool {
		state, isTaken := t.Targets["t"]
		return isTaken && state.Barrier < tr.barrier
	})
}

func (tr *trial) updateAndInsert() {
	tr.lastID++
	tr.put("people", 1, "secret one "+tr.file.Name)
	tr.put("people", tr.lastID, "secret new")
}

func (tr *trial) hasUpdate() bool {
	return selects("1 FROM people WHERE document LIKE '%" + tr.file.Name + "%'")(tr)
}

func (tr *trial) hasInsert() bool {
	return selects(fmt.Sprint("1 FROM people WHERE id = ", tr.lastID))(tr)
}

func (tr *trial) damage() {
	_, err := tr.copied.Exec("DELETE FROM people")
	must(tr.t, err)
}

// addColumn changes a table in the source, or else by its rule.
func (tr *trial) addColumn() {
	if tr.alter != nil {
		tr.alter()
		return
	}
	tr.file.Tables[0].Add = map[string]string{"more": "1"}
	_, err := tr.Client().ApplyPipeline(tr.t.Context(), tr.file)
	must(tr.t, err)
}

// sendOnce writes messages into a new topic that the source reads. Later trials do not see it.
func (tr *trial) sendOnce(values ...string) {
	topic := "db.odd"
	if own := tr.topicsLike(`\.\w+\.source\..*people`); len(own) > 0 {
		topic = strings.TrimSuffix(own[0], "db.public.people") + topic
	}
	for _, value := range values {
		tr.produce(&kgo.Record{Topic: topic, Value: []byte(value)})
	}
	tr.t.Cleanup(func() { tr.admin.DeleteTopic(context.Background(), topic) })
}

func (tr *trial) sendAvro()              { tr.sendOnce("\x00\x00\x00\x00\x01\x02a") }
func (tr *trial) sendGarbage()           { tr.sendOnce(`{"a":1}`, "{garbage") }
func (tr *trial) hasAskedRegistry() bool { return tr.registry.Load() }

func (tr *trial) hasTwoTasks() bool {
	if tr.isCopy { // its server has ended
		return selects("count(*) = 2 FROM pg_tables WHERE tablename IN ('people', 'others')")(tr)
	}
	status, err := tr.Client().Status(tr.t.Context(), tr.file.Name+".t")
	return err == nil && len(status.Tasks) == 2
}

// topicsLike returns the topics whose names are that of the pipeline, followed by a regular expression.
func (tr *trial) topicsLike(rest string) []string {
	if tr.admin == nil {
		tr.admin = kadm.NewClient(tr.kafkaClient())
	}
	topics, err := tr.admin.ListTopics(tr.t.Context())
	must(tr.t, err)
	pattern := regexp.MustCompile("^" + tr.file.Name + rest + "$")
	return slices.DeleteFunc(topics.Names(), func(topic string) bool { return !pattern.MatchString(topic) })
}

func topicHas(rest, text string) func(*trial) bool {
	return func(tr *trial) bool {
		hasText := func(r kgo.Record) bool { return strings.Contains(string(r.Value), text) }
		return slices.ContainsFunc(tr.topicsLike(rest), func(topic string) bool {
			return text == "" || slices.ContainsFunc(recordsIn(tr.t, tr.Broker, topic), hasText)
		})
	}
}
