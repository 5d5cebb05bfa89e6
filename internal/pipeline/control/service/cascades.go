package service

import (
	"context"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/verify"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/worker/topics"
)

// runsSourceOf reports whether this worker has the task of a pipeline's source, or that of its first server.
func (v *verifier) runsSourceOf(p topics.Pipeline) bool {
	return v.runsServer(p, pipelinefile.Servers(p.File)[0])
}

func (v *verifier) runsServer(p topics.Pipeline, server string) bool {
	task, _ := v.statuses.Task(sourceOn(p.File.Name, server), 0)
	return task.WorkerID == v.workerID && !p.IsPaused && !p.IsDeleting && p.Cutover == nil
}

// followCascades starts to repair the cascades of a pipeline, unless that is under way. It goes on while the source runs here.
func (v *verifier) followCascades(ctx context.Context, p topics.Pipeline, server string) {
	if !v.runsServer(p, server) {
		return
	}
	if _, isFollowed := v.runs.cascading.LoadOrStore(p.ID+server, true); isFollowed {
		return
	}

	v.runs.running.Go(func() {
		defer v.runs.cascading.Delete(p.ID + server)
		f := &cascadeFollower{verifier: v, server: server, turn: wait.NewMutex()}
		f.slots, f.readers = make(chan struct{}, maxRepairs), map[string]*localPipeline{}
		defer f.closeIdleReaders(0)
		defer f.repairs.Wait()

		for pauses := (wait.Backoff{First: 100 * time.Millisecond, Max: 5 * time.Second}); ; {
			now, _ := v.configs.Pipeline(p.File.Name)
			if now.ID != p.ID || !v.runsServer(now, server) {
				return
			}

			if err := f.startNextRepair(ctx, now); err == nil {
				pauses.Reset()
			} else if v.log.Debug("the source offers no cascades", "pipeline", p.File.Name, "error", err); !wait.Sleep(ctx, pauses.Next()) {
				return
			}
		}
	})
}

const (
	// maxRepairs is how many cascades are repaired at once. A repair mostly waits for commits, and a barrier waits for all repairs.
	// The source decides which cascades may be repaired together.
	maxRepairs = 8

	// readerPatience is how long the processes that read the targets stay without a cascade.
	readerPatience = 30 * time.Second
)

// cascadeFollower repairs the cascades of one server.
type cascadeFollower struct {
	*verifier
	server string

	slots   chan struct{} // has an element for each repair, and for the wait for the next cascade
	repairs sync.WaitGroup
	turn    wait.Mutex // see [verify.RepairCascade]

	mu      sync.Mutex
	readers map[string]*localPipeline // by target; repairs may read different ones at the same time
	running int
	endedAt time.Time // of the last repair
}

// startNextRepair waits for a cascade, and begins to repair it.
func (f *cascadeFollower) startNextRepair(ctx context.Context, p topics.Pipeline) error {
	f.slots <- struct{}{}
	scanner, err := f.open(p).OpenSource(ctx)
	if err != nil {
		<-f.slots
		f.closeIdleReaders(0)
		return err
	}
	session := reads.Client{Scanner: scanner}
	end := func() {
		_ = session.Close(context.WithoutCancel(ctx)) // it has nothing to store
		<-f.slots
	}

	cascade, err := f.awaitCascade(ctx, session)
	if err != nil {
		end()
		f.closeIdleReaders(0)
		return err
	}
	if now, exists := f.configs.Pipeline(p.File.Name); exists { // it may have other targets by now
		p = now
	}

	f.countRepairs(1)
	f.repairs.Go(func() {
		defer end()
		defer f.countRepairs(-1)

		began := time.Now()
		err := verify.RepairCascade(ctx, repairedPipeline{f.open(p), f, p}, session, cascade, f.turn)
		f.log.Debug("a cascade was followed", "pipeline", p.File.Name, "values", len(cascade.Values),
			"took", time.Since(began).String(), "error", err)
		if err != nil { // the source offers it again when the session ends
			wait.Sleep(ctx, time.Second)
		}
	})
	return nil
}

func (f *cascadeFollower) open(p topics.Pipeline) *localPipeline {
	local := f.openLocal(p)
	local.members = local.members.on(f.server)
	return local
}

// awaitCascade stops the processes that read the targets, unless the next cascade comes soon.
func (f *cascadeFollower) awaitCascade(ctx context.Context, session reads.Client) (*reads.Cascade, error) {
	waiting, cancel := context.WithCancel(ctx)
	var closing sync.WaitGroup
	defer closing.Wait()
	defer cancel()

	closing.Go(func() {
		for wait.Sleep(waiting, readerPatience/3) {
			f.closeIdleReaders(readerPatience)
		}
	})
	return session.NextCascade(ctx)
}

func (f *cascadeFollower) countRepairs(delta int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running, f.endedAt = f.running+delta, time.Now()
}

// closeIdleReaders stops the processes that read the targets, if no repair has run for some time.
func (f *cascadeFollower) closeIdleReaders(patience time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.running == 0 && time.Since(f.endedAt) >= patience {
		for _, reader := range f.readers {
			reader.close()
		}
		clear(f.readers)
	}
}

// repairedPipeline is a pipeline whose targets are read by the processes that all repairs share.
type repairedPipeline struct {
	*localPipeline
	follower *cascadeFollower
	stored   topics.Pipeline
}

func (p repairedPipeline) OpenTarget(ctx context.Context, name string) (connectapi.Scanner, error) {
	f := p.follower
	f.mu.Lock()
	if f.readers[name] == nil {
		f.readers[name] = f.open(p.stored)
	}
	reader := f.readers[name]
	f.mu.Unlock()

	return reader.OpenTarget(ctx, name)
}
