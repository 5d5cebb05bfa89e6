package store

import "sync"

// PendingAppend is an append whose entries may not be as durable as asked yet. It is safe for concurrent use.
type PendingAppend struct {
	results []AppendResult

	mu     sync.Mutex
	isDone bool
	err    error
	done   chan struct{} // made when somebody asks for it
	onDone []func()
}

// Done returns a channel that is closed when the entries are as durable as asked, or were refused.
func (p *PendingAppend) Done() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.done == nil {
		p.done = make(chan struct{})
		if p.isDone {
			close(p.done)
		}
	}
	return p.done
}

// OnDone calls f once when the append is done: at once if it is done already, else from a goroutine of the store. So f
// must not block. It must not append record batches either: that may wait for memory which is only freed after f has
// returned.
func (p *PendingAppend) OnDone(f func()) {
	p.mu.Lock()
	if !p.isDone {
		p.onDone = append(p.onDone, f)
		p.mu.Unlock()
		return
	}
	p.mu.Unlock()
	f()
}

// Results returns what became of each record batch, in the order of the entries. It is valid after Done, if
// Err is nil.
func (p *PendingAppend) Results() []AppendResult { return p.results }

// Err returns why the whole append failed, such as a *StorageError, ErrClosed or ErrTooLarge, and nil if it did not. A
// record batch that was refused alone has its error in Results. Err is valid after Done. After a *StorageError with the
// reason Failed, the entries may or may not be there after a restart; otherwise nothing was appended.
func (p *PendingAppend) Err() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

// Wait waits until the append is done, and returns Err.
func (p *PendingAppend) Wait() error {
	<-p.Done()
	return p.Err()
}

func (p *PendingAppend) finish(err error) {
	p.mu.Lock()
	if p.isDone {
		p.mu.Unlock()
		return
	}
	p.isDone, p.err = true, err
	if p.done != nil {
		close(p.done)
	}
	callbacks := p.onDone
	p.onDone = nil
	p.mu.Unlock()

	for _, f := range callbacks {
		f()
	}
}
