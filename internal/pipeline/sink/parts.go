package sink

import (
	"cmp"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
	"github.com/penstockio/penstock/internal/pipeline/sink/merged"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
)

// parts has the settings of a task or a session, and the parts that all its tables share. It does not change once it is made.
type parts struct {
	cfg        contract.Config
	target     contract.Target
	shared     *merged.Target // the same target if several servers share its tables, or else nil
	traits     contract.Traits
	designer   *shapes.Designer
	catalog    *catalog
	calls      *caller
	status     *reporter
	memory     *memory
	background *background

	// A session lacks these.
	task         *table.Task
	openedAt     time.Time
	waiting      waitingRules
	transactions *transactions // nil unless the task keeps transactions whole
}

func newParts(cfg contract.Config, target contract.Target) *parts {
	cfg.Mode = cmp.Or(cfg.Mode, contract.Mirror)
	if len(cfg.Servers) > 0 {
		target = merged.New(cfg, target)
	}

	traits := target.Traits()
	traits.BatchBytes, traits.Linger = cmp.Or(traits.BatchBytes, 16<<20), cmp.Or(traits.Linger, 100*time.Millisecond)

	p := &parts{cfg: cfg, target: target, traits: traits}
	p.shared, _ = target.(*merged.Target)
	p.designer, p.memory = shapes.NewDesigner(cfg, target, traits), &memory{}
	p.calls = newCaller(p)
	p.catalog = &catalog{parts: p, identities: map[string]string{}}
	p.status = &reporter{parts: p, replaced: map[conditionKey]*connectapi.Condition{}}
	p.background = &background{parts: p, busy: map[*topic]bool{}}
	p.background.slots = make(chan struct{}, max(maxBackgroundSteps, traits.Concurrency))
	return p
}

// memory accounts for the buffers of all tables (I5).
type memory struct {
	bufferedBytes int
	spools        int    // that are open
	spareData     []byte // for the next buffer
}
