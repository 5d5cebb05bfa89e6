package host

import "github.com/penstockio/penstock/internal/wait"

// ResidentBytes returns the memory of the process and of those that it has started, without the files that they have
// mapped, such as their executables. It is 0 after the process has ended, and on other systems than Linux.
func (p *Process) ResidentBytes() int {
	if wait.IsClosed(p.exited) {
		return 0
	}
	return residentBytes(p.PID())
}

// KillFor kills the process, and does not wait for its end. Its [*ExitError] will have the reason. Stop must still be called.
func (p *Process) KillFor(reason error) {
	p.killedFor.Store(&reason)
	p.killProcess()
}

// MemorySize returns about how many bytes the task holds on this side: batches that were not released, and the schemas and
// routes of both directions.
func (s *Source) MemorySize() int {
	s.credit.mu.Lock()
	defer s.credit.mu.Unlock()

	return s.credit.heldMemory + int(s.announcedMemory.Load()+s.topicReads.catalogMemory.Load())
}

// SchemaMemory returns about how many bytes the schemas and routes of the task take on this side. It is for the goroutine
// that sends batches.
func (s *Sink) SchemaMemory() int { return s.catalog.MemorySize() + s.catalog.CachedSize() }
