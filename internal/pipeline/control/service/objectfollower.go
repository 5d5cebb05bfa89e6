package service

import (
	"context"
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/worker/topics"
)

// The WAL shows neither a new function nor a change of a large object. So the leader polls the source of each pipeline with
// schema: database. That only shortens a cutover, which does the same work once more.

const (
	functionsInterval    = 15 * time.Second
	largeObjectsInterval = 30 * time.Second

	// After some work, a follower also rests for objectsIdleFactor times as long as that has taken.
	objectsIdleFactor = 20
)

// objectFollower polls the source of one pipeline.
type objectFollower struct {
	stop context.CancelFunc
	done chan struct{}
}

// end stops a follower, which may be nil, and waits for that.
func (f *objectFollower) end() {
	if f != nil {
		f.stop()
		<-f.done
	}
}

// followObjects starts and stops the followers until ctx ends. A pipeline has none during its cutover.
func (s *cutovers) followObjects(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()

	for wait.Sleep(ctx, time.Second) {
		s.mu.Lock()
		wanted := map[string]topics.Pipeline{}
		for _, name := range s.configs.PipelineNames() {
			isCuttingOver := s.byName[name] != nil && !wait.IsClosed(s.byName[name].done)
			p, _ := s.configs.Pipeline(name)
			isRunning := !p.IsPaused && !p.IsDeleting && p.Cutover == nil && !isCuttingOver
			if len(wholeTargets(p)) > 0 && isRunning && s.herder.Leads() && (s.released == nil || wait.IsClosed(s.released)) {
				wanted[p.ID] = p
			}
		}

		for id, f := range s.followers {
			if wait.IsClosed(f.done) {
				delete(s.followers, id)
			} else if _, isWanted := wanted[id]; !isWanted {
				f.stop()
			}
		}
		for id, p := range wanted {
			if s.followers[id] != nil {
				continue
			}
			ctx, stop := context.WithCancel(ctx)
			f := &objectFollower{stop, make(chan struct{})}
			s.followers[id] = f
			running.Go(func() {
				defer close(f.done)
				s.pollObjects(ctx, p.File.Name)
			})
		}
		s.mu.Unlock()
	}
}

// pollObjects is the work of a follower. Large objects may take hours, so they have a goroutine of their own.
func (s *cutovers) pollObjects(ctx context.Context, name string) {
	var large sync.WaitGroup
	defer large.Wait()
	startLarge := sync.OnceFunc(func() {
		large.Go(func() {
			s.repeat(ctx, name, largeObjectsInterval, func(c *objectCopier) error {
				for _, target := range wholeTargets(c.pipeline) {
					if _, err := c.copyLarge(ctx, target); err != nil {
						return err
					}
				}
				return nil
			})
		})
	})

	prepared := "" // the version of the source
	s.repeat(ctx, name, functionsInterval, func(c *objectCopier) error {
		response, err := c.ask(ctx, pipelinefile.SourceName, dbobjects.Request{Op: dbobjects.OpVersion})
		if err != nil {
			return err
		}
		if !response.Database.CopiesAhead {
			<-ctx.Done()
			return nil
		}

		if startLarge(); response.Database.Version != prepared {
			if err = c.prepare(ctx); err == nil {
				prepared = response.Database.Version
			}
		}
		return err
	})
}

// repeat calls work for the present file of a pipeline, until ctx ends.
func (s *cutovers) repeat(ctx context.Context, name string, interval time.Duration, work func(*objectCopier) error) {
	for {
		began := time.Now()
		p, _ := s.configs.Pipeline(name)
		if err := work(s.pipelines.objectsOf(p)); err != nil && ctx.Err() == nil {
			s.log.Warn("functions or large objects can't be copied ahead of the cutover", "pipeline", name, "error", err)
		}
		if !wait.Sleep(ctx, interval+objectsIdleFactor*time.Since(began)) {
			return
		}
	}
}
