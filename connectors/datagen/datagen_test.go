package datagen

import (
	"bytes"
	"io"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys/idlekeystest"
)

//tier:slowrace These tests mostly compute in one goroutine.

// worker is what a task needs of a worker in these tests.
type worker struct {
	connectapi.SourceContext
	committed map[connectapi.Partition]connectapi.Offset
	log       bytes.Buffer
	metrics   map[string]float64
}

func (w *worker) Committed() map[connectapi.Partition]connectapi.Offset { return w.committed }

func (w *worker) Log() *slog.Logger { return slog.New(slog.NewTextHandler(&w.log, nil)) }

func (w *worker) Report(_ string, metrics map[string]float64) { w.metrics = metrics }
func (w *worker) ReportActivity(string)                       {}

// configOf returns a configuration with settings of the form key=value. Records come without pauses.
func configOf(t *testing.T, settings ...string) Config {
	t.Helper()
	values := map[string]string{"kafka.topic": "t", "max.interval": "0"}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		values[key] = value
	}

	definition, _ := connectapi.ConfigOf[Config]()
	cfg, err := connectapi.DecodeConfig[Config](definition, values)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// readAll runs a task to its end, and commits its offsets. It returns the records as "key value".
func readAll(t *testing.T, w *worker, settings ...string) (records []string) {
	t.Helper()
	task, err := open(t.Context(), configOf(t, settings...), w)
	if err != nil {
		t.Fatal(err)
	}
	directory := connectapi.NewDirectory()
	_ = directory.AddRoute(1, task.(*sourceTask).data.route)

	for {
		batch := connectapi.NewBatch(connectapi.NewCatalog())
		if err := task.Read(t.Context(), batch); err == io.EOF {
			return records
		} else if err != nil {
			t.Fatal(err)
		}

		for r := range connectapi.NewRecords(batch.Encoded(), batch.Len(), batch.Base(), directory, nil).All() {
			if _, err := r.Value.Decode(); err != nil {
				t.Fatal(err)
			}
			records = append(records, textOf(r.Key)+" "+textOf(r.Value))
		}
		for _, mark := range batch.Marks() {
			w.committed = map[connectapi.Partition]connectapi.Offset{mark.Partition: mark.Offset}
		}
	}
}

func schemaWith(fieldType string) string {
	return `schema.string={"type": "record", "name": "r", "fields": [{"name": "f", "type": ` + fieldType + `}]}`
}

func TestEachQuickstartResumesWithTheSameRecords(t *testing.T) {
	definition, _ := connectapi.ConfigOf[Config]()
	key, _ := definition.Key("quickstart")
	for _, name := range key.OneOf {
		quickstart := "quickstart=" + strings.ToUpper(name)
		whole := readAll(t, &worker{}, quickstart, "random.seed=0", "iterations=50")

		w := &worker{}
		first := readAll(t, w, quickstart, "random.seed=0", "iterations=20")
		rest := readAll(t, w, quickstart, "iterations=50") // the seed is in the offset

		if len(whole) != 50 || !slices.Equal(whole, slices.Concat(first, rest)) || strings.HasPrefix(whole[0], "null") {
			t.Errorf("%s: in one run: %q\nin two: %q\n%q", name, whole, first, rest)
		}
	}
}

func TestSeedsAndTasksGiveDifferentRecords(t *testing.T) {
	seen := map[string]bool{}
	for _, settings := range [][]string{{"random.seed=1"}, {"random.seed=2"}, {"random.seed=1", "task.id=1"}, {}, {}} {
		for _, record := range readAll(t, &worker{}, append(settings, schemaWith(`"long"`), "iterations=100")...) {
			seen[record] = true
		}
	}

	if len(seen) != 500 {
		t.Errorf("%d of 500 records are different", len(seen))
	}
}

func TestValuesFollowTheirProperties(t *testing.T) {
	for fieldType, want := range map[string]string{
		`{"type": "int", "arg.properties": {"iteration": {"start": 5, "step": -2, "restart": 0}}}`: `(5 3 1 )+`,
		`{"type": "double", "arg.properties": {"iteration": {"start": 1, "restart": 3}}}`:          `(1.0 2.0 )+`,
		`{"type": "long", "arg.properties": {"range": {"min": -1, "max": 2}}}`:                     `((-1|0|1) )+`,
		`{"type": "float", "arg.properties": {"range": {"min": 2, "max": 3}}}`:                     `(2\.\d+ )+`,

		`{"type": "boolean", "arg.properties": {"odds": 1}}`:                                 `(true )+`,
		`{"type": "string", "arg.properties": {"length": 30, "prefix": "<", "suffix": ">"}}`: `(<[a-z]{30}> )+`,

		`{"type": "string", "arg.properties": {"regex": "(ab|c)+-[0-2x]{2,3}\\d?"}}`: `((ab|c)+-[0-2x]{2,3}\d? )+`,

		`{"type": "string", "arg.properties": {"iteration": {"start": 9}}}`: `9 10 11 .*`,
		`{"type": "string", "arg.properties": {"options": ["", "b"]}}`:      `(b? )+`,

		`{"type": "enum", "name": "e", "symbols": ["A", "B"]}`:                            `([AB] )+`,
		`{"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2}`:         `(?s).+`,
		`{"type": "int", "logicalType": "date"}`:                                          `(\d{1,5} )+`,
		`{"type": "array", "items": "boolean", "arg.properties": {"length": {"max": 2}}}`: `(\[(true|false)?\] )+`,
		`{"type": "map", "values": "int", "arg.properties": {"length": 1}}`:               `(\{key0=\d+\} )+`,
		`["null", "int"]`: `((null|\d+) )+`,
	} {
		var keys strings.Builder
		for _, record := range readAll(t, &worker{}, schemaWith(fieldType), "schema.keyfield=f", "iterations=60") {
			key, _, _ := strings.Cut(record, "Struct{")
			keys.WriteString(key)
		}

		if !regexp.MustCompile("^" + want + "$").MatchString(keys.String()) {
			t.Errorf("%s gives %q, want %s", fieldType, keys.String(), want)
		}
	}
}

func TestWrongConfigurationsAreRefusedWithAReason(t *testing.T) {
	with := func(name, properties string) string {
		return schemaWith(`{"type": "` + name + `", "items": "string", "arg.properties": ` + properties + `}`)
	}
	for setting, want := range map[string]string{
		"iterations=1":                       "set either quickstart or schema.string",
		"schema.string={":                    "reading the Avro schema",
		`schema.string="int"`:                `must be "record"`,
		schemaWith(`"r"`):                    `field f: the type "r" is not supported`,
		schemaWith(`null`):                   "a type is missing",
		schemaWith(`["int", "string"]`):      "null and one other type",
		schemaWith(strings.Repeat("[", 200)): "nested more than",

		schemaWith(`"int", "arg.properties": {}`):           "belong to its type",
		with("int", `{"regex": "[1-5]"}`):                   "regex is not for the type int",
		with("string", `{"odds": 1}`):                       "odds is not for the type string",
		with("int", `{"range": {}, "iteration": {}}`):       "iteration and range do not go together",
		with("string", `{"options": ["a"], "prefix": "p"}`): "options and prefix do not go together",
		with("boolean", `{"odds": 90}`):                     "between 0 and 1",
		with("double", `{"range": {"max": 1e999}}`):         "too large",

		with("int", `{"options": ["a"]}`):                     `option "a"`,
		with("int", `{"options": []}`):                        "is empty",
		with("int", `{"range": {"max": 3000000000}}`):         "not an integer of 32 bits",
		with("long", `{"range": {"min": 1, "max": 1}}`):       "must be below its max",
		with("long", `{"iteration": {"step": 0}}`):            "must lead from start",
		with("string", `{"regexp": "a"}`):                     `unknown field "regexp"`,
		with("string", `{"regex": "("}`):                      "reading regex",
		with("string", `{"regex": "(((((((a+)+)+)+)+)+)+)"}`): "could have more than",
		with("string", `{"length": -1}`):                      "must lie between",
		with("array", `{"length": 1000000}`):                  "could have more than",
	} {
		if err := validate(t.Context(), configOf(t, setting)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", setting, err, want)
		}
	}
}

func TestRecordsComeAtTheirPace(t *testing.T) {
	for _, c := range []struct {
		settings []string
		want     time.Duration // for 2,000 records
	}{
		{[]string{"records.per.second=100"}, 20 * time.Second},
		{[]string{"records.per.second=100", "task.count=4"}, 80 * time.Second},
		{[]string{"records.per.second=0.5"}, 4000 * time.Second},
		{[]string{"max.interval=100"}, 100 * time.Second},
		{nil, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()

			readAll(t, &worker{}, append(c.settings, "quickstart=users", "iterations=2000")...)

			if took := time.Since(start); (took - c.want).Abs() > c.want/10 {
				t.Errorf("%v: the records took %v, want %v", c.settings, took, c.want)
			}
		})
	}
}

func TestAnOffsetOfTheJavaConnectorIsContinued(t *testing.T) {
	w := &worker{committed: map[connectapi.Partition]connectapi.Offset{
		`{"task.id":0}`: `{"current.iteration":41,"random.seed":-6170385542301284741,"task.generation":3}`,
	}}

	records := readAll(t, w, "quickstart=product", "iterations=42")

	if len(records) != 1 || !strings.HasPrefix(records[0], "42 ") {
		t.Errorf("got %q, want only product 42", records)
	}
}

func TestBlackholeCountsAndLogs(t *testing.T) {
	route := connectapi.NewRoute("t", nil, connectapi.StringSchema)
	batch, directory := connectapi.NewBatch(connectapi.NewCatalog()), connectapi.NewDirectory()
	_ = directory.AddRoute(1, route)
	for _, value := range []string{"a", "b", strings.Repeat("c", 5000)} {
		_ = batch.Add(route, nil, value)
	}
	w := &worker{}
	task := &blackholeTask{logEvery: 2, worker: w}

	for range 2 {
		_ = task.Write(t.Context(), connectapi.NewRecords(batch.Encoded(), batch.Len(), batch.Base(), directory, nil))
	}

	logged := regexp.MustCompile(`record_value="?(.)`).FindAllStringSubmatch(w.log.String(), -1)
	if len(logged) != 3 || logged[0][1]+logged[1][1]+logged[2][1] != "acb" || w.log.Len() > 2000 {
		t.Errorf("the log has %s", &w.log)
	}
	if w.metrics["dropped_records"] != 6 {
		t.Errorf("the metrics are %v", w.metrics)
	}
}

func TestEachKeyHasAConditionOrIsAlwaysInEffect(t *testing.T) {
	const always = `kafka.topic quickstart schema.string schema.keyfield records.per.second iterations random.seed
		task.id task.count`

	undecided, err := idlekeystest.Undecided[Config](idleKeys(Config{}), always)

	if err != nil || len(undecided) > 0 {
		t.Errorf("give these keys a condition, or list them as always in effect: %q (%v)", undecided, err)
	}
}
