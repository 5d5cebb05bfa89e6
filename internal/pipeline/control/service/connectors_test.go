package service

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/control"
	cutovercalls "github.com/penstockio/penstock/internal/pipeline/requests/cutovers"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

const (
	tick     = 100 * time.Millisecond
	loadTime = 2 * time.Second
)

// model is what the connectors of the pipeline do. The source carries out its signals in their order. A new table in a target needs
// a load, and a table commits no barrier while it is being loaded.
type model struct {
	signals  []streamformat.Signal // that the source has yet to read
	barrier  int64
	tables   map[string]*connectapi.TableStatus // of the source
	replicas map[string]*replica                // by target/table

	// These are by connector.
	failures   map[string]string
	conditions map[string][]api.ConditionGroup
	gaps       map[string][]tablescan.SchemaGap

	activity         cutovercalls.Writes
	askedForRangesAt time.Time
}

// replica is a table in a target.
type replica struct {
	connectapi.TableStatus
	loads       int
	loadEnd     time.Time // zero between loads
	refusesRows bool
	isStuck     bool // it commits no barrier
}

func newModel(tables ...string) model {
	m := model{tables: map[string]*connectapi.TableStatus{}, replicas: map[string]*replica{}}
	for _, name := range tables {
		m.tables[name] = &connectapi.TableStatus{Table: "db." + name, State: connectapi.TableStreaming}
	}
	return m
}

// loads returns how often each table was loaded into each target.
func (w *world) loads() string {
	counts := map[string]int{}
	w.locked(func() {
		for name, r := range w.replicas {
			counts[name] = r.loads
		}
	})
	return strings.TrimPrefix(fmt.Sprint(counts), "map")
}

// report is what a task writes into the status topic.
type report struct {
	status topics.Status
	tables runtime.TableReport
}

// runConnectors advances the model at each tick, and reports what has changed, as another worker would.
func (w *world) runConnectors() {
	last := map[string]report{}
	for wait.Sleep(w.ctx, tick) {
		for _, name := range w.config.Configs.Names() {
			err := w.write(func(ctx context.Context, writer *topics.ConfigWriter) error {
				switch c, exists := w.config.Configs.Get(name); {
				case c.Target == runtime.TargetStopped && len(c.Tasks) > 0:
					return writer.PutTasks(ctx, name, nil)
				case exists && c.Target != runtime.TargetStopped && len(c.Tasks) == 0:
					return writer.PutTasks(ctx, name, []settings{c.Config})
				}
				return nil
			})

			if r := w.advance(name); !reflect.DeepEqual(r, last[name]) {
				last[name] = r
				err = errors.Join(err, w.config.Statuses.PutTask(w.ctx, name, 0, r.status),
					w.config.Statuses.PutTables(w.ctx, r.tables, topics.Author{WorkerID: r.status.WorkerID}))
			}
			if err != nil && w.ctx.Err() == nil {
				w.Errorf("running %s: %v", name, err)
			}
		}
	}
}

func (w *world) advance(name string) report {
	w.mu.Lock()
	defer w.mu.Unlock()

	connector, _ := w.config.Configs.Get(name)
	r := report{
		status: topics.Status{State: string(runtime.Running), WorkerID: "other"},
		tables: runtime.TableReport{Connector: name, Config: runtime.Fingerprint(connector.Config)},
	}
	target := connector.Config[control.TargetKey]
	switch {
	case w.failures[name] != "":
		r.status.State, r.status.Trace = string(runtime.Failed), new(w.failures[name])
	case connector.Target != runtime.TargetStarted:
		r.status.State = string(runtime.Paused)
	case target == "":
		w.advanceSource()
	default:
		w.advanceTarget(target)
	}

	for _, table := range slices.Sorted(maps.Keys(w.tables)) {
		status := *w.tables[table]
		if copied := w.replicas[target+"/"+table]; copied != nil {
			status = copied.TableStatus
		} else if target != "" {
			continue
		}
		status.Topic = w.topicOf(table)
		r.tables.Tables = append(r.tables.Tables, status)
	}
	return r
}

func (w *world) advanceSource() {
	for _, signal := range w.signals {
		w.barrier = max(w.barrier, signal.Barrier)
		for name, r := range w.replicas {
			target, table, _ := strings.Cut(name, "/")
			switch {
			case !isNamed(signal.Topics, w.topicOf(table)) || !isNamed(signal.Targets, target):
			case signal.Action == streamformat.ActionLoad:
				r.loads, r.loadEnd = r.loads+1, time.Now().Add(loadTime)
			case signal.Action == streamformat.ActionResume:
				w.tables[table].State = connectapi.TableStreaming
			}
		}
	}
	w.signals = nil

	for table, status := range w.tables {
		var loading []string
		for name, r := range w.replicas {
			if target, isOfTable := strings.CutSuffix(name, "/"+table); isOfTable && time.Now().Before(r.loadEnd) {
				loading = append(loading, target)
			}
		}
		slices.Sort(loading)
		status.Barrier, status.LoadsFor = w.barrier, strings.Join(loading, ",")
	}
}

func isNamed(names []string, name string) bool {
	return len(names) == 0 || slices.Contains(names, name)
}

func (w *world) advanceTarget(target string) {
	for table, source := range w.tables {
		r := w.replicas[target+"/"+table]
		if r == nil {
			r = &replica{TableStatus: connectapi.TableStatus{Table: source.Table, State: connectapi.TableLoading, NeedsLoad: true}}
			w.replicas[target+"/"+table] = r
		}
		if r.isStuck || time.Now().Before(r.loadEnd) {
			continue
		}

		if !r.loadEnd.IsZero() {
			r.loadEnd, r.Rows, r.State, r.NeedsLoad = time.Time{}, 10, connectapi.TableStreaming, r.refusesRows
			if r.refusesRows {
				r.State = connectapi.TableFailed
			}
		}
		r.Barrier = source.Barrier
	}
}
