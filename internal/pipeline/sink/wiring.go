package sink

import (
	"cmp"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
	"github.com/penstockio/penstock/internal/pipeline/sink/merged"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/wave"
)

// setup has the settings of a task or a session, and describes its target. Its fields do not change after newParts.
type setup struct {
	cfg      replica.Config
	target   *abilities.Target
	shared   *merged.Target // the same target if several servers share its tables, or else nil
	traits   replica.Traits
	designer *shapes.Designer
}

// wholeTables returns the target whose tables are not divided into the parts of several servers.
func (s *setup) wholeTables() *abilities.Target {
	if s.shared != nil {
		return s.shared.Unwrap()
	}
	return s.target
}

// parts has the objects that all tables of a task or a session share. Only the constructors in this file
// use it. They give each type only what it needs, so that a type's fields show what it depends on.
type parts struct {
	*setup
	catalog    *catalog
	calls      *caller
	status     *reporter
	memory     *memory
	background *background

	// A session lacks these.
	task         *table.Task
	pacer        *pacer
	openedAt     time.Time
	waiting      waitingDecisions
	transactions *transactions // nil unless the task keeps transactions whole
}

func newParts(cfg replica.Config, target *abilities.Target) *parts {
	cfg.Mode = cmp.Or(cfg.Mode, replica.Mirror)
	var shared *merged.Target
	if len(cfg.Servers) > 0 {
		shared = merged.New(cfg, target)
		target = shared.Abilities()
	}
	traits := target.Traits()
	traits.BatchBytes, traits.Linger = cmp.Or(traits.BatchBytes, 16<<20), cmp.Or(traits.Linger, 100*time.Millisecond)

	p := &parts{memory: &memory{}}
	p.setup = &setup{cfg: cfg, target: target, shared: shared, traits: traits, designer: shapes.NewDesigner(cfg, target, traits)}
	p.calls = &caller{
		setup: p.setup,
		waves: wave.NewScheduler(),
		slots: make(chan struct{}, max(cmp.Or(traits.Concurrency, traits.Writers), 1)),
	}
	p.catalog = &catalog{
		setup:      p.setup,
		calls:      p.calls,
		newTable:   p.newTable,
		identities: map[string]string{},
		wasEmptied: map[string]bool{},
	}
	p.status = &reporter{memory: p.memory, counted: map[conditionKey]*connectapi.Condition{}}
	p.background = &background{
		calls:  p.calls,
		status: p.status,
		busy:   map[*topic]bool{},
		slots:  make(chan struct{}, max(maxBackgroundSteps, traits.Concurrency)),
	}
	return p
}

// startTask makes the parts those of a task, and returns its dispatcher. No table may be open yet.
func (p *parts) startTask(task *table.Task, waiting waitingDecisions) *dispatcher {
	p.task, p.waiting, p.openedAt = task, waiting, time.Now()
	p.status.task, p.background.task, p.catalog.openedAt = task, task, p.openedAt

	return &dispatcher{
		setup:      p.setup,
		catalog:    p.catalog,
		calls:      p.calls,
		status:     p.status,
		memory:     p.memory,
		background: p.background,
		pacer:      p.pacer,
		task:       p.task,
		waiting:    p.waiting,
		newReplica: p.newReplica,
		topics:     map[string]*topic{},
		inbox:      inbox{byTopic: map[string][]queuedRecord{}},

		skippedRenames: map[string]*skippedRename{},
	}
}

// startTransactions makes a task keep transactions whole. No table may be open yet.
func (p *parts) startTransactions(d *dispatcher, transactor replica.Transactor) *transactions {
	p.transactions = &transactions{
		setup:      p.setup,
		catalog:    p.catalog,
		calls:      p.calls,
		status:     p.status,
		memory:     p.memory,
		task:       p.task,
		openedAt:   p.openedAt,
		dispatcher: d,
		transactor: transactor,
		resyncs:    wayBackResyncs{loading: map[*queue]bool{}, announced: map[*queue]bool{}},
		queues: queueSet{
			setup:   p.setup,
			catalog: p.catalog,
			calls:   p.calls,
			status:  p.status,
			task:    p.task,
			byTopic: map[string]*queue{},
		},
	}
	d.transactions = p.transactions
	return p.transactions
}

func (p *parts) newSession() *scanSession {
	return &scanSession{
		setup:   p.setup,
		catalog: p.catalog,
		planner: planner{
			setup:   p.setup,
			catalog: p.catalog,
		},
		ranges: rangeSession{
			setup:   p.setup,
			catalog: p.catalog,
			calls:   p.calls,
			status:  p.status,
			memory:  p.memory,
		},
	}
}

func (p *parts) newTable(name replica.Name) *storedTable {
	return &storedTable{
		setup:        p.setup,
		catalog:      p.catalog,
		calls:        p.calls,
		status:       p.status,
		background:   p.background,
		task:         p.task,
		transactions: p.transactions,
		name:         name,
	}
}

func (p *parts) newReplica(stored *storedTable) *tableReplica {
	r := &tableReplica{
		setup:        p.setup,
		catalog:      p.catalog,
		status:       p.status,
		task:         p.task,
		waiting:      p.waiting,
		transactions: p.transactions,
		table:        stored,
	}
	r.writer = &tableWriter{
		setup:        p.setup,
		calls:        p.calls,
		status:       p.status,
		memory:       p.memory,
		pacer:        p.pacer,
		task:         p.task,
		waiting:      p.waiting,
		transactions: p.transactions,
		table:        stored,
	}
	r.schema = &schemaChanger{
		setup:        p.setup,
		catalog:      p.catalog,
		calls:        p.calls,
		status:       p.status,
		transactions: p.transactions,
		table:        stored,
		writer:       r.writer,
	}
	r.fullSchema = &fullSchema{
		setup:        p.setup,
		catalog:      p.catalog,
		calls:        p.calls,
		status:       p.status,
		task:         p.task,
		transactions: p.transactions,
		table:        stored,
		writer:       r.writer,
	}
	r.loader = &loader{
		setup:    p.setup,
		catalog:  p.catalog,
		calls:    p.calls,
		task:     p.task,
		openedAt: p.openedAt,
		table:    stored,
		writer:   r.writer,
		schema:   r.schema,
	}
	return r
}

// memory accounts for the buffers of all tables (I5).
type memory struct {
	bufferedBytes int
	spools        int    // the number of open spools
	spareData     []byte // the memory of a buffer that was written, which the next large buffer reuses
}
