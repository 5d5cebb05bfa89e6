package eventbus

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// job works until its context ends. If it returns before that, it is started again, with backoff after an error.
type job func(ctx context.Context) error

// jobSet runs jobs by name. It is for one goroutine at a time.
type jobSet struct {
	log      *slog.Logger
	running  map[string]*startedJob
	stopping []*startedJob
}

type startedJob struct {
	name   string
	cancel context.CancelFunc
	done   chan struct{}
}

// set starts the jobs whose names are new, and stops those that are missing. It returns at once, with a function that
// waits until those have ended. New jobs wait for that too.
func (s *jobSet) set(jobs map[string]job) (awaitStopped func()) {
	s.stopping = slices.DeleteFunc(s.stopping, func(j *startedJob) bool { return wait.IsClosed(j.done) })
	for name, j := range s.running {
		if jobs[name] == nil {
			j.cancel()
			s.stopping = append(s.stopping, j)
			delete(s.running, name)
		}
	}

	stopping := slices.Clone(s.stopping)
	awaitStopped = func() {
		for _, j := range stopping {
			<-j.done
		}
	}

	if s.running == nil {
		s.running = map[string]*startedJob{}
	}
	for name, work := range jobs {
		if s.running[name] == nil {
			ctx, cancel := context.WithCancel(context.Background())
			j := &startedJob{name, cancel, make(chan struct{})}
			s.running[name] = j
			go func() {
				defer close(j.done)
				awaitStopped()
				j.repeat(ctx, work, s.log)
			}()
		}
	}
	return awaitStopped
}

func (j *startedJob) repeat(ctx context.Context, work job, log *slog.Logger) {
	backoff := wait.Backoff{First: 100 * time.Millisecond, Max: 10 * time.Second}
	for ctx.Err() == nil {
		started := time.Now()
		err := work(ctx)
		if err == nil || time.Since(started) > time.Minute {
			backoff.Reset()
		}

		if err != nil && ctx.Err() == nil {
			pause := backoff.Next()
			log.Warn("a part of an event bus has failed, and is started again", "part", j.name, "error", err, "in", pause)
			wait.Sleep(ctx, pause)
		}
	}
}
