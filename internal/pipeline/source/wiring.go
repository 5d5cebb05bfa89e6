package source

import (
	"time"

	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/requests/cutovers"
	"github.com/penstockio/penstock/internal/wait"
)

// New returns an engine that is not open yet. The caller must give it a loader with [Loads.Use].
func New(c Config) *Engine {
	e := &Engine{
		settings:  c.Settings,
		rules:     c.Settings.Rules,
		host:      c.Host,
		outbox:    c.Outbox,
		jobs:      jobQueue{c.Jobs},
		db:        c.Database,
		status:    c.Status,
		logger:    c.Logger,
		scheduler: load.NewScheduler(c.Logger),
		state:     &taskState{State: c.State},
		repairing: wait.NewMutex(),
	}
	c.Outbox.Collector = e

	e.addStreams(c)
	e.addFeatures(c)
	e.addControls(c)

	// Earlier parts call back into later ones through small interfaces.
	streams, documents := e.streams, e.documents
	e.out.structures, e.Tables.structures = e.Structures, e.Structures
	streams.loads, streams.statuses, streams.cascades, streams.documents = e.loads, e.Statuses, e.Cascades, &documents.Set
	documents.loads, documents.statuses, documents.cascades = e.loads, e.Statuses, e.Cascades
	return e
}

// addStreams makes the parts that all others build on.
func (e *Engine) addStreams(c Config) {
	e.out = &streamWriter{
		db:          c.Database,
		outbox:      c.Outbox,
		scheduler:   e.scheduler,
		settings:    c.Settings,
		staleReason: c.StaleReason,
		state:       e.state,
		hidingID:    c.HidingID,
	}
	if c.SendsCommits {
		e.out.commits = newCommitWriter(e.out)
	}

	e.Tables = newCatalog(c, e.out)
	e.streams = &Streams{
		settings:    c.Settings,
		rules:       c.Settings.Rules,
		staleReason: c.StaleReason,
		outbox:      c.Outbox,
		db:          c.Database,
		status:      c.Status,
		scheduler:   e.scheduler,
		state:       e.state,
		wholeRows:   c.SendsWholeRows || c.Events != nil,
		tables:      e.Tables,
		out:         e.out,
		byTopic:     map[string]*tableStream{},
		similar:     streamsByName{},
	}
}

// addFeatures makes the parts for omissions, the full schema, joined documents and cascades.
func (e *Engine) addFeatures(c Config) {
	e.Omissions = &Omissions{rules: e.rules, status: c.Status}
	e.Structures = newStructures(c, e.streams)
	e.documents = &documentSet{
		db:       c.Database,
		host:     c.Host,
		outbox:   c.Outbox,
		settings: c.Settings,
		state:    e.state,
		status:   c.Status,
		tables:   e.Tables,
		streams:  e.streams,
		out:      e.out,
		joiner:   c.Joiner,
	}

	e.Cascades = &Cascades{
		scheduler: e.scheduler,
		state:     e.state,
		status:    c.Status,
		tables:    e.Tables,
		streams:   e.streams,
		documents: &e.documents.Set,
		ready:     wait.NewSignal(),
	}
	if len(c.Settings.Documents) > 0 {
		e.Cascades.DocumentsMissedBy = e.Cascades.documentsMissedBy
	}
}

// addControls makes the parts that the loop and the source drive.
func (e *Engine) addControls(c Config) {
	e.requests = &requestQueue{jobs: jobQueue{c.Jobs}, streams: e.streams, arriving: make(chan *request)}
	e.Statuses = &StatusTable{
		rules:     c.Settings.Rules,
		scheduler: e.scheduler,
		state:     e.state,
		status:    c.Status,
		tables:    e.Tables,
		streams:   e.streams,
		cascades:  e.Cascades,
		documents: &e.documents.Set,
	}

	e.loads = &Loads{
		jobs:      jobQueue{c.Jobs},
		logger:    c.Logger,
		scheduler: e.scheduler,
		settings:  c.Settings,
		state:     e.state,
		tables:    e.Tables,
		streams:   e.streams,
		out:       e.out,
		cascades:  e.Cascades,
		statuses:  e.Statuses,
	}

	e.Barriers = &Barriers{
		outbox:     c.Outbox,
		jobs:       jobQueue{c.Jobs},
		state:      e.state,
		streams:    e.streams,
		structures: e.Structures,
		documents:  &e.documents.Set,
		statuses:   e.Statuses,
	}

	e.changes = &ChangeWriter{
		events:    c.Events,
		settings:  c.Settings,
		tables:    e.Tables,
		streams:   e.streams,
		out:       e.out,
		loads:     e.loads,
		cascades:  e.Cascades,
		documents: &e.documents.Set,
		activity:  cutovers.Writes{Task: time.Now().UnixMicro()},
	}
}
