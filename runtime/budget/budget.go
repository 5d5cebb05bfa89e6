package budget

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Key is the worker's setting for the size of each budget.
const Key = "max.memory.per.user"

// Use is what memory is used for.
type Use int

// The uses.
const (
	Plugins  Use = iota // the resident memory of plugin processes
	Tasks               // clients, transforms, configurations, and what a source's plugin has sent
	Caches              // of converters and transforms
	Schemas             // that sinks have sent to their plugins
	Fetched             // records that were read from topics, and are not converted yet
	Outgoing            // converted records that wait for the broker or for a plugin

	// Expected is the most that fetches can take which are being decoded. It keeps further fetches waiting, but it is not
	// in use, and so it stops nothing.
	Expected
)

var useNames = [Expected]string{"plugins", "tasks", "caches", "schemas", "fetched", "outgoing"}

// usage has the bytes of each use.
type usage [Expected + 1]int64

func (u *usage) total() (bytes int64) {
	for _, n := range u[:Expected] {
		bytes += n
	}
	return bytes
}

// These are the parts of a budget, as divisors. They leave three eighths for plugins and tasks when all are used up.
const (
	cachesPart   = 8
	schemasPart  = 8
	fetchedPart  = 4
	outgoingPart = 8
)

const (
	// bytesPerTurn is how much of a budget allows one turn. It is twice the largest text that a record can become.
	bytesPerTurn = 256 << 20
	minTurns     = 2

	measureInterval = 200 * time.Millisecond
)

// Config holds the limits that apply to each owner.
type Config struct {
	Bytes int64 // 0: there are no budgets
	Tasks int   // the most that an owner can have
}

// Budgets has the budgets of all owners on a worker. It is safe for concurrent use.
type Budgets struct {
	cfg     Config
	metrics *metrics

	mu      sync.Mutex // taken before that of a budget
	byOwner map[string]*budget
}

// New returns budgets without any accounts.
func New(cfg Config, registry prometheus.Registerer) *Budgets {
	all := &Budgets{cfg: cfg, byOwner: map[string]*budget{}}
	all.metrics = newMetrics(all, registry)
	return all
}

// budget is that of one owner. It exists while it has accounts.
type budget struct {
	all            *Budgets
	owner          string
	limit          int64
	turns          chan struct{} // has an element for each task that converts records
	decompressions chan struct{} // has an element for each batch that is being decompressed
	done           chan struct{} // closed when the last account is

	mu       sync.Mutex
	accounts map[*Account]struct{}
	tasks    int // how many of the accounts are those of tasks
	used     usage
	released chan struct{} // closed when memory is released; nil while nobody waits for that
}

// OpenTask returns the account of a task, or nil if the owner is "". It charges bytes for [Tasks], and returns an
// error if they do not fit. stop is called with the reason if the task has to end. It must not block.
func (all *Budgets) OpenTask(owner string, bytes int, stop func(error)) (*Account, error) {
	a := all.open(owner, &Account{isTask: true, stop: stop})
	if a == nil {
		return nil, nil
	}

	b := a.budget
	b.mu.Lock()
	fits := b.used.total()+int64(bytes) <= b.limit
	var err error
	if fits {
		a.add(Tasks, int64(bytes))
	} else {
		err = b.exceeded("there is no room for this task")
	}
	b.mu.Unlock()

	if !fits {
		b.count(actionRefused)
		a.Close()
		return nil, err
	}
	return a, nil
}

// OpenPlugin returns the account of a plugin process, or nil if the owner is "". stop is as for OpenTask.
func (all *Budgets) OpenPlugin(owner string, residentBytes func() int, stop func(error)) *Account {
	a := all.open(owner, &Account{stop: stop})
	a.Measure(Plugins, residentBytes)
	return a
}

func (all *Budgets) open(owner string, a *Account) *Account {
	if owner == "" || all.cfg.Bytes == 0 {
		return nil
	}
	all.mu.Lock()
	defer all.mu.Unlock()

	b := all.byOwner[owner]
	if b == nil {
		b = all.newBudget(owner)
		all.byOwner[owner] = b
		go b.measureLoop()
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	a.budget = b
	b.accounts[a] = struct{}{}
	if a.isTask {
		b.tasks++
	}
	return a
}

func (all *Budgets) newBudget(owner string) *budget {
	turns := max(minTurns, min(int(all.cfg.Bytes/bytesPerTurn), runtime.GOMAXPROCS(0)))
	return &budget{
		all:            all,
		owner:          owner,
		limit:          all.cfg.Bytes,
		turns:          make(chan struct{}, turns),
		decompressions: make(chan struct{}, turns),
		done:           make(chan struct{}),
		accounts:       map[*Account]struct{}{},
	}
}

// measureLoop charges what accounts measure instead of counting it.
func (b *budget) measureLoop() {
	tick := time.NewTicker(measureInterval)
	defer tick.Stop()

	for {
		select {
		case <-b.done:
			return
		case <-tick.C:
		}

		var gauges []*Gauge
		b.mu.Lock()
		for a := range b.accounts {
			gauges = append(gauges, a.gauges...)
		}
		b.mu.Unlock()

		for _, g := range gauges {
			g.Update()
		}
	}
}

// stopLargest stops accounts until the others fit into the budget. b.mu is held.
func (b *budget) stopLargest() {
	for b.used.total() > b.limit {
		var largest *Account
		var staying int64
		for a := range b.accounts {
			if a.stopped != nil {
				continue
			}
			staying += a.used.total()
			if largest == nil || a.used.total() > largest.used.total() {
				largest = a
			}
		}
		if staying <= b.limit {
			return
		}

		kind := "plugin process"
		if largest.isTask {
			kind = "task"
		}
		largest.stopped = b.exceeded(fmt.Sprintf("this %s took the most, %s, and was stopped", kind, size(largest.used.total())))
		largest.stop(largest.stopped)
		b.count(actionStopped)
		b.wake()
	}
}

// wake lets those who wait look at the budget again. b.mu is held.
func (b *budget) wake() {
	if b.released != nil {
		close(b.released)
		b.released = nil
	}
}

// waitForRelease unlocks b.mu until memory has been released, or ctx has ended.
func (b *budget) waitForRelease(ctx context.Context) error {
	if b.released == nil {
		b.released = make(chan struct{})
	}
	released := b.released

	b.mu.Unlock()
	defer b.mu.Lock()
	select {
	case <-released:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// exceeded returns the error for a consequence of a full budget. b.mu is held.
func (b *budget) exceeded(consequence string) error {
	return fmt.Errorf("the connectors of user %s take %s of memory on this worker, %s of it in plugins, "+
		"and %s is %s; %s: run fewer connectors or tasks, or have the workers' setting raised",
		b.owner, size(b.used.total()), size(b.used[Plugins]), Key, size(b.limit), consequence)
}

func size(bytes int64) string { return fmt.Sprintf("%d MiB", (bytes+1<<20-1)>>20) }
