// Package wave overlaps the round trips of many jobs, whose code is written as if each ran alone.
//
// The jobs of a wave run in goroutines, but take turns: only one of them runs at a time, so they share memory without locks. A job
// gives its turn up only while it waits for another system, in [Scheduler.Await] or in [Group.Join]. When no job can run any more,
// the requests that have joined a group are sent together.
package wave

import "sync"

// Scheduler runs one wave at a time. Outside a wave, it belongs to a single goroutine.
type Scheduler struct {
	turn     turn
	isActive bool
	runnable int        // the jobs that have the turn or want it
	stalled  *sync.Cond // is signaled when runnable becomes 0
}

// turn is a lock that is granted in the order of its requests.
type turn chan struct{}

func (t turn) Lock()   { t <- struct{}{} }
func (t turn) Unlock() { <-t }

// NewScheduler returns a scheduler without a wave.
func NewScheduler() *Scheduler {
	s := &Scheduler{turn: make(turn, 1)}
	s.stalled = sync.NewCond(s.turn)
	return s
}

// IsActive reports whether the caller is a job of a wave.
func (s *Scheduler) IsActive() bool { return s.isActive }

// Run runs a job for each item, in their order and at most width at once. After an error it begins no further job. It returns the
// first error when all jobs have ended. A job must not call Run.
func Run[T any](s *Scheduler, width int, items []T, job func(T) error) (err error) {
	work := func() {
		s.turn.Lock()
		defer s.turn.Unlock()
		defer s.stall()

		for len(items) > 0 && err == nil {
			item := items[0]
			items = items[1:]
			if failure := job(item); err == nil {
				err = failure
			}
		}
	}

	width = max(min(width, len(items)), 1)
	s.isActive, s.runnable = true, width
	var others sync.WaitGroup
	for range width - 1 {
		others.Go(work)
	}
	work()
	others.Wait()

	s.isActive = false
	return err
}

// stall notes that the job which has the turn can't go on.
func (s *Scheduler) stall() {
	if s.runnable--; s.runnable == 0 {
		s.stalled.Broadcast()
	}
}

// Await lets other jobs run during a call, which must not use what they share.
func (s *Scheduler) Await(call func()) {
	if !s.isActive {
		call()
		return
	}

	s.stall()
	s.turn.Unlock()
	defer func() {
		s.turn.Lock()
		s.runnable++
	}()
	call()
}

// Group gathers requests of one kind. Its zero value is ready for use.
type Group[T any] struct {
	next      *batch[T] // nil if no request waits
	isSending bool
}

type batch[T any] struct {
	requests []T
	done     chan struct{}
	err      error
}

// Join adds a request to the group's next batch, and returns the error of that batch when it has been sent. The first job in
// a batch calls its own send, which has the turn and may call Await. Outside a wave, the request is sent alone.
func (g *Group[T]) Join(s *Scheduler, request T, send func([]T) error) error {
	if !s.isActive {
		return send([]T{request})
	}

	s.stall()
	if b := g.next; b != nil {
		b.requests = append(b.requests, request)
		s.turn.Unlock()
		<-b.done
		s.turn.Lock()
		return b.err
	}

	b := &batch[T]{requests: []T{request}, done: make(chan struct{})}
	for g.next = b; s.runnable > 0 || g.isSending; {
		s.stalled.Wait()
	}
	g.next, g.isSending = nil, true
	s.runnable++
	b.err = send(b.requests)

	// The other jobs count before they wake up, so that their next requests travel together again.
	g.isSending, s.runnable = false, s.runnable+len(b.requests)-1
	close(b.done)
	return b.err
}
