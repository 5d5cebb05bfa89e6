package store

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/backup"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/bucketlog"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/batches"
	"github.com/penstockio/penstock/broker/internal/store/maintenance"
)

// Store keeps the records and the metadata of one data directory. It is safe for concurrent use once started.
type Store struct {
	options Options
	logger  *slog.Logger
	metrics *metrics
	dir     *datadir.Dir // with the main log and the cold log

	queues  *queue.Table
	batches *batches.Reader // with the index
	usage   *batches.Usage
	damage  *batches.Damage

	machines    stateMachines
	sequencer   *sequencer
	applier     *applier
	waiters     *waiters
	watchers    watchers
	maintenance *maintenance.Maintainer
	failedDrops failedDrops
	heldFrom    func(queue.ID) (int64, error) // set by SetRetentionHold

	tier         *bucketlog.Tier                    // nil without tiered storage
	remoteQueues func() map[queue.ID]LocalRetention // set by SetRemoteQueues
	gate         *uploadGate                        // nil without a lease

	health    health
	lifecycle struct {
		sync.Mutex
		phase phase
	}
}

// phase is a phase in the life of a store. It only moves forward.
type phase int

const (
	phaseOpened phase = iota
	phaseStarted
	phaseClosed
)

var _ API = (*Store)(nil)

// Open locks a data directory for this process and reads its meta file; it makes a new directory if there is none.
// Register state machines, then call Start. The error of a directory in use wraps disk.ErrLocked.
func Open(path string, o Options, logger *slog.Logger, registerer prometheus.Registerer) (*Store, error) {
	if err := o.complete(); err != nil {
		return nil, err
	}
	dir, err := datadir.Open(path, o.Directory, logger, registerer)
	if err != nil {
		return nil, err
	}

	s := &Store{
		options:  o,
		logger:   logger,
		dir:      dir,
		queues:   queue.NewTable(),
		batches:  &batches.Reader{Log: dir.Log, ColdLog: dir.ColdLog},
		damage:   batches.NewDamage(path, logger),
		machines: stateMachines{byKind: map[commitlog.Kind]StateMachine{}},
		waiters:  newWaiters(),

		remoteQueues: func() map[queue.ID]LocalRetention { return nil },
	}
	s.usage = batches.NewUsage(s.batches)
	s.metrics = newMetrics(registerer, s)
	s.applier = newApplier(s)
	s.sequencer = newSequencer(s)

	data := maintenance.Data{
		Dir:     dir,
		Queues:  s.queues,
		Batches: s.batches,
		Usage:   s.usage,
		Damage:  s.damage,
		Live:    maintainedStore{s},

		SnapshotOwners: s.machines.snapshotOwners,
		RemoteQueues:   func() map[queue.ID]LocalRetention { return s.remoteQueues() },
	}
	if o.Tier.Lease != nil {
		s.gate, o.Tier.BeforeCut = newUploadGate(), s.noteEnds
	}
	if o.Tier.Store != nil || o.Tier.Lease != nil {
		s.tier = bucketlog.New(dir, o.Tier, logger, registerer)
		data.Tier = s.tier
	}
	s.batches.Evicted = evictedBatches{s.tier}
	s.maintenance = maintenance.New(o.Maintenance, data, logger, registerer)
	return s, nil
}

// Meta returns the identity of the data directory.
func (s *Store) Meta() datadir.Meta { return s.dir.Meta }

// OpenBackup returns what is durable now, to be copied. The store must have started.
func (s *Store) OpenBackup() (*backup.Source, error) {
	if s.tier == nil {
		return backup.OpenSource(s.dir)
	}

	resume := s.tier.PostponeDeletions()
	source, err := backup.OpenSource(s.dir)
	if err != nil {
		resume()
		return nil, err
	}
	source.Download, source.OnClose = s.tier.Download, resume
	return source, nil
}

// Start recovers the store and begins to accept appends, see [API].
func (s *Store) Start(ctx context.Context) error {
	s.lifecycle.Lock()
	defer s.lifecycle.Unlock()
	if s.lifecycle.phase != phaseOpened {
		return errors.New("starting the store: it was started before")
	}

	if err := s.recoverAndLoad(ctx); err != nil {
		s.lifecycle.phase = phaseClosed
		return errors.Join(err, s.abandon())
	}
	s.lifecycle.phase = phaseStarted

	if err := s.raiseNextOffsets(); err != nil {
		return err
	}
	if s.gate != nil {
		open := s.noteEnds()
		open() // all has come from the object store
	}
	if s.tier != nil {
		if err := s.tier.Start(); err != nil {
			return err
		}
	}
	s.maintenance.Start()
	return nil
}

// FreeSpace deletes the files that are no longer needed, without waiting for the next round of maintenance.
func (s *Store) FreeSpace(ctx context.Context) error {
	s.lifecycle.Lock()
	defer s.lifecycle.Unlock()
	if s.lifecycle.phase != phaseStarted {
		return ErrClosed
	}
	return s.maintenance.Clean(ctx)
}

// abandon closes everything after a failed start.
func (s *Store) abandon() error {
	s.waiters.close()
	s.applier.flusher.stop()

	errs := []error{s.dir.CloseLogs()}
	if s.batches.Index != nil {
		errs = append(errs, s.batches.Index.Abandon())
	}
	errs = append(errs, s.dir.Unlock())
	return errors.Join(errs...)
}

// Close makes all appends durable and closes the store, see [API]. It also flushes the index, so that the next start
// has nothing to replay.
func (s *Store) Close(ctx context.Context) error {
	s.lifecycle.Lock()
	defer s.lifecycle.Unlock()
	if s.lifecycle.phase == phaseClosed {
		return nil
	}
	wasStarted := s.lifecycle.phase == phaseStarted
	s.lifecycle.phase = phaseClosed

	s.waiters.close()
	if s.tier != nil {
		s.tier.Stop() // first, since maintenance may be waiting for a download
	}
	s.maintenance.Stop()

	logsErr := s.dir.CloseLogs()
	if s.tier != nil {
		s.tier.Close()
		_ = s.dir.CloseLogs() // the files that the last upload has opened; the first call has returned any failure
	}
	if errors.As(logsErr, new(*commitlog.FailedError)) {
		logsErr = nil // a fenced log was reported when it failed
	}

	var indexErr error
	if wasStarted {
		s.applier.stop()
		indexErr = s.closeIndex()
	}
	return errors.Join(indexErr, logsErr, s.dir.Unlock(), ctx.Err())
}
