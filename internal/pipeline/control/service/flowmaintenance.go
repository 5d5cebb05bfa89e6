package service

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

const (
	maintenanceInterval = time.Second
	pacingTimeout       = 20 * time.Second

	// A pass takes longer with thousands of tables, and is then followed by a longer pause.
	maintenancePauseFactor = 20
	maxMaintenanceInterval = 15 * time.Second
)

// maintain reconciles a pipeline, restarts what has failed, bounds its topics and measures its lag, until ctx ends. Connectors that
// a user has written are left as they are.
func (s *flowSet) maintain(ctx context.Context, f *flow) {
	restarts := map[string]*restartSchedule{}
	backoff := wait.Backoff{First: maintenanceInterval, Max: 30 * time.Second}
	isUpgraded := false

	for pause := maintenanceInterval; wait.Sleep(ctx, pause); {
		s.mu.Lock()
		m := f.members
		s.mu.Unlock()
		p, exists := s.configs.Pipeline(m.pipeline)
		if !exists || p.HasEnded() {
			continue
		}

		var err error
		began := time.Now()
		isFirst := m.source == sourcesOf(p)[0] // that flow looks after the connectors of all servers
		if isFirst && !p.IsDeleting && !p.IsPaused {
			err = s.restartFailed(ctx, p, restarts)
		}
		if isFirst && !p.IsDeleting && !isUpgraded && err == nil {
			err = s.resyncReplacedValues(ctx, p)
			isUpgraded = err == nil
		}
		if !p.IsDeleting {
			err = errors.Join(err, s.followBacklogs(ctx, f, m, p.IsPaused))
		}
		pause = max(maintenanceInterval, min(maintenancePauseFactor*time.Since(began), maxMaintenanceInterval))

		if isFirst {
			err = errors.Join(err, s.reconcile(ctx, m.pipeline))
		}
		if err == nil {
			backoff.Reset()
		} else if pause = backoff.Next(); ctx.Err() == nil {
			s.log.Warn("looking after a pipeline failed, trying again", "pipeline", m.pipeline, "error", err, "in", pause)
		}
	}
}

// restartSchedule is when a connector that the runtime has given up is restarted.
type restartSchedule struct {
	backoff wait.Backoff
	last    time.Time
	due     time.Time // zero: it has not failed
}

// restartFailed restarts the connectors and tasks that the runtime does not restart by itself. Nobody watches those of a pipeline.
func (s *flowSet) restartFailed(ctx context.Context, p topics.Pipeline, schedules map[string]*restartSchedule) error {
	const maxDelay = 5 * time.Minute
	maps.DeleteFunc(schedules, func(name string, r *restartSchedule) bool {
		return p.Connectors[name] == nil || r.due.IsZero() && time.Since(r.last) > 2*maxDelay
	})

	for name := range p.Connectors {
		if schedules[name] == nil {
			schedules[name] = &restartSchedule{backoff: wait.Backoff{First: time.Second, Max: maxDelay}}
		}

		switch r := schedules[name]; {
		case !s.isGivenUp(name):
			r.due = time.Time{}
		case r.due.IsZero():
			r.due = time.Now().Add(r.backoff.Next())
		case time.Now().After(r.due):
			const includeTasks, onlyFailed = true, true
			if _, err := s.herder.RequestRestart(ctx, name, includeTasks, onlyFailed); err != nil {
				return err
			}
			r.last, r.due = time.Now(), time.Time{}
		}
	}
	return nil
}

func (s *flowSet) isGivenUp(name string) bool {
	isGivenUp := func(status topics.Status) bool {
		return status.State == string(runtime.Failed) && status.NextRestart == 0
	}
	status, _ := s.statuses.Connector(name)
	return isGivenUp(status) || slices.ContainsFunc(s.statuses.Tasks(name), func(t topics.TaskStatus) bool { return isGivenUp(t.Status) })
}

// followBacklogs measures what the targets have left to read, and acts on it.
func (s *flowSet) followBacklogs(ctx context.Context, f *flow, m members, isPaused bool) error {
	ctx, cancel := context.WithTimeout(ctx, pacingTimeout)
	defer cancel()

	flow, began := s.observe(m), time.Now()
	if s.staysIdle(f, flow, began) {
		return nil
	}

	backlogs, err := s.measureBacklogs(ctx, flow)
	if err == nil {
		backlogs.Connector, err = s.measureConnector(ctx, flow)
	}
	if err != nil {
		return fmt.Errorf("measuring what its targets have left to read: %w", err)
	}

	s.measureLags(ctx, f, flow, backlogs, began) // before records are deleted
	if !s.hasBundledBroker {
		if used := s.measureRetention(ctx, f); !isPaused && flow.HoldsBack() && f.retentions.needsBarrier(used, began) {
			_, err = s.requestBarrierFrom(ctx, m, 0)
		}
		return err
	}

	lifted := len(f.retentions.isLifted)
	err = errors.Join(s.pace(ctx, f, flow, backlogs, isPaused), s.liftRetention(ctx, f, flow, backlogs))
	if !isPaused && s.pacingOf(m.source).NeedsBarrier {
		_, failure := s.requestBarrierFrom(ctx, m, 0)
		err = errors.Join(err, failure)
	}
	if mayLiftMore := len(f.retentions.isLifted) > lifted; err == nil && !mayLiftMore {
		s.noteIdleness(f, flow, backlogs, began)
	}
	return err
}

// pace deletes the records that all targets have from the bundled broker, and decides whether the source has to wait. On a Kafka
// cluster, retention bounds the topics.
func (s *flowSet) pace(ctx context.Context, f *flow, flow control.Flow, backlogs control.Backlogs, isPaused bool) error {
	var deleteBefore map[string]int64
	s.mu.Lock()
	if backlogs.Budget = s.budgetFor(f, flow, backlogs); isPaused {
		f.pacing, deleteBefore = control.Hold(f.pacing, flow, backlogs)
	} else {
		f.pacing, deleteBefore = control.Pace(f.pacing, flow, backlogs, time.Now())
	}
	s.trend.Note(time.Now(), s.waitingBytes())
	s.mu.Unlock()
	return s.deleteRecords(ctx, deleteBefore)
}

func (s *flowSet) deleteRecords(ctx context.Context, deleteBefore map[string]int64) error {
	if len(deleteBefore) == 0 {
		return nil
	}

	var offsets kadm.Offsets
	for topic, offset := range deleteBefore {
		offsets.AddOffset(topic, 0, offset, -1)
	}
	results, err := s.admin.DeleteRecords(ctx, offsets)
	if err = errors.Join(err, results.Error()); err != nil {
		return fmt.Errorf("deleting the records that its targets have: %w", err)
	}
	return nil
}

func (s *flowSet) measureBacklogs(ctx context.Context, flow control.Flow) (control.Backlogs, error) {
	b := control.Backlogs{Limits: s.backlogLimits, Topics: map[string]control.Topic{}, Committed: map[control.Key]int64{}}
	b.FreeBytes = -1
	names := slices.Collect(maps.Keys(flow.AllTables()))
	if len(names) == 0 {
		return b, nil
	}
	if slices.ContainsFunc(flow.Targets, func(target control.Side) bool { return target.IsTransactional }) {
		names = append(names, flow.CommitsTopic())
	}

	for _, target := range flow.Targets {
		committed, err := s.admin.FetchOffsets(ctx, groupOf(target.Connector))
		if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return b, err
		}
		committed.Each(func(o kadm.OffsetResponse) {
			if o.Err == nil && o.Partition == 0 {
				b.Committed[control.Key{Target: target.Name, Topic: o.Topic}] = max(o.At, 0)
			}
		})
	}
	return s.measureTopics(ctx, b, names)
}

// measureTopics returns b with the offsets and the sizes of some topics added.
func (s *flowSet) measureTopics(ctx context.Context, b control.Backlogs, names []string) (control.Backlogs, error) {
	if err := s.addOffsets(ctx, b.Topics, names); err != nil {
		return b, err
	}

	var partitions kadm.TopicsSet
	for _, name := range names {
		// An empty topic has no size, but the free space is only known from a request with some topic.
		if topic, exists := b.Topics[name]; exists && (topic.Start < topic.End || len(partitions) == 0) {
			partitions.Add(name, 0)
		}
	}
	if len(partitions) == 0 || !s.hasBundledBroker { // only pacing needs the sizes
		return b, nil
	}

	folders, err := s.admin.DescribeAllLogDirs(ctx, partitions) // it fails if a topic is missing
	folders.Each(func(folder kadm.DescribedLogDir) {
		b.FreeBytes = folder.UsableBytes
		folder.Topics.Each(func(p kadm.DescribedLogDirPartition) {
			topic := b.Topics[p.Topic]
			topic.Bytes += p.Size
			b.Topics[p.Topic] = topic
		})
	})
	return b, err
}

// addOffsets notes where some topics start and end. It leaves out those that do not exist, as that of a table which has sent
// nothing. The broker of this process needs no request.
func (s *flowSet) addOffsets(ctx context.Context, into map[string]control.Topic, names []string) error {
	unknown := names
	if s.watcher != nil {
		unknown = nil
		for _, name := range names {
			if start, end, isKnown := s.watcher.Offsets(name); isKnown {
				into[name] = control.Topic{Start: start, End: end}
			} else {
				unknown = append(unknown, name)
			}
		}
	}
	if len(unknown) == 0 {
		return nil
	}

	starts, startsErr := s.admin.ListStartOffsets(ctx, unknown...)
	ends, endsErr := s.admin.ListEndOffsets(ctx, unknown...)
	for _, name := range unknown {
		start, hasStart := starts.Lookup(name, 0)
		end, hasEnd := ends.Lookup(name, 0)
		if hasStart && hasEnd && start.Err == nil && end.Err == nil {
			into[name] = control.Topic{Start: start.Offset, End: end.Offset}
		}
	}
	return errors.Join(startsErr, endsErr)
}
