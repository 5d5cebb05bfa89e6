package herder

import (
	"golang.org/x/sync/semaphore"
)

// The functions here put the parts of a herder together. Each part gets only what its job needs.

// openReaders sets the parts that only answer questions.
func (h *Herder) openReaders(cfg Config) {
	h.catalog = catalog{
		configs:      cfg.Configs,
		runtime:      cfg.Runtime,
		secrets:      cfg.Secrets,
		showsSecrets: cfg.ShowsSecrets,
		statuses:     cfg.Statuses,
	}

	h.statusReader = statusReader{
		configs:   cfg.Configs,
		runtime:   cfg.Runtime,
		statuses:  cfg.Statuses,
		loop:      h.loop,
		catalog:   &h.catalog,
		groupLags: &groupLags{measure: h.measureGroupLag, last: map[string]measuredLag{}},
	}

	h.pluginLister = pluginLister{
		info:    cfg.Info,
		runtime: cfg.Runtime,
	}
}

// openAssignment sets the parts that follow the group.
func (h *Herder) openAssignment(cfg Config, gate *taskGate) {
	units := unitSet{}

	h.scheduler = scheduler{
		buses:        cfg.Buses,
		configs:      cfg.Configs,
		rebalance:    cfg.Rebalance,
		runtime:      cfg.Runtime,
		statuses:     cfg.Statuses,
		log:          h.log,
		loop:         h.loop,
		membership:   h.membership,
		statusWriter: h.statusWriter,
		taskGate:     gate,
		units:        units,
		writeGate:    h.writeGate,
		fencer:       &h.fencer,
		keys:         &h.sessionKeys,
		publisher:    &h.taskPublisher,
		runners:      newRunnerSet(),
		weights:      map[string]string{},

		holdsPipelines: cfg.PipelinesReleased != nil,
		runsNothing:    cfg.OnlyPlans,
	}

	h.taskPublisher = taskPublisher{
		configs:    cfg.Configs,
		signing:    cfg.Signing,
		log:        h.log,
		loop:       h.loop,
		membership: h.membership,
		peers:      h.peers,
		units:      units,
		writeGate:  h.writeGate,
		keys:       &h.sessionKeys,
		generated:  generatedTaskSet{},
	}

	h.fencer = fencer{
		configs:      cfg.Configs,
		exactlyOnce:  cfg.ExactlyOnce,
		fencerClient: cfg.FencerClient,
		group:        cfg.Group,
		log:          h.log,
		loop:         h.loop,
		membership:   h.membership,
		taskGate:     gate,
		writeGate:    h.writeGate,
		catalog:      &h.catalog,
		keys:         &h.sessionKeys,
		fencing:      newFencingState(),
	}

	h.sessionKeys = sessionKeys{
		isAlone:    cfg.HasRemoteState,
		configs:    cfg.Configs,
		signing:    cfg.Signing,
		log:        h.log,
		loop:       h.loop,
		membership: h.membership,
		writeGate:  h.writeGate,
	}
}

// openWriters sets the parts that change something for users.
func (h *Herder) openWriters(cfg Config, gate *taskGate) {
	h.configurator = configurator{
		alwaysSeals: cfg.AlwaysSeals,

		refusesClearSecrets: cfg.HasRemoteState,

		configs:      cfg.Configs,
		runtime:      cfg.Runtime,
		secrets:      cfg.Secrets,
		userLimits:   cfg.UserLimits,
		workerID:     cfg.WorkerID,
		log:          h.log,
		membership:   h.membership,
		statusWriter: h.statusWriter,
		writeGate:    h.writeGate,
		catalog:      &h.catalog,
	}

	h.controller = controller{
		configs:   cfg.Configs,
		rebalance: cfg.Rebalance,
		statuses:  cfg.Statuses,
		log:       h.log,
		taskGate:  gate,
		writeGate: h.writeGate,
		status:    &h.statusReader,
	}

	h.deleter = deleter{
		configs:    cfg.Configs,
		runtime:    cfg.Runtime,
		log:        h.log,
		writeGate:  h.writeGate,
		catalog:    &h.catalog,
		controller: &h.controller,
	}

	h.offsetEditor = offsetEditor{
		configs:    cfg.Configs,
		runtime:    cfg.Runtime,
		log:        h.log,
		writeGate:  h.writeGate,
		catalog:    &h.catalog,
		controller: &h.controller,
		fencer:     &h.fencer,
	}

	h.signaler = signaler{
		configs:  cfg.Configs,
		runtime:  cfg.Runtime,
		statuses: cfg.Statuses,
		catalog:  &h.catalog,
	}

	h.deadLetterQueues = deadLetterQueues{
		configs:      cfg.Configs,
		runtime:      cfg.Runtime,
		log:          h.log,
		catalog:      &h.catalog,
		queueReaders: semaphore.NewWeighted(maxQueueReaders),
	}

	h.rebuilder = rebuilder{
		configs:      cfg.Configs,
		runtime:      cfg.Runtime,
		statuses:     cfg.Statuses,
		log:          h.log,
		membership:   h.membership,
		statusWriter: h.statusWriter,
		writeGate:    h.writeGate,
		catalog:      &h.catalog,
		configurator: &h.configurator,
		controller:   &h.controller,
		deadLetters:  &h.deadLetterQueues,
		deleter:      &h.deleter,
		offsets:      &h.offsetEditor,
		signaler:     &h.signaler,
		status:       &h.statusReader,
		reloads:      newReloadTracker(),
	}
}
