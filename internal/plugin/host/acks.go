package host

import (
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/wait"
)

// ackInterval is the shortest time between two acknowledgements.
const ackInterval = 5 * time.Millisecond

// ackSender acknowledges durable batches to a source's plugin. It merges acknowledgements that follow each
// other closely, and repeats the last one while the stream is idle.
type ackSender struct {
	source *Source

	mu        sync.Mutex // also held while sending, so that acknowledgements come in order
	lastID    uint64     // all batches up to this one are durable
	sentAt    time.Time
	timer     *time.Timer // sends the last acknowledgement; nil until the task is open
	isDelayed bool        // the last acknowledgement was not sent yet, and the timer does it soon
}

// start is called when the task is open.
func (a *ackSender) start() {
	a.mu.Lock() // the timer may fire before AfterFunc has returned
	defer a.mu.Unlock()
	a.timer = time.AfterFunc(a.source.opts.AckResendInterval, a.sendAgain)
}

// stop is called when the stream has ended.
func (a *ackSender) stop() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.timer != nil {
		a.timer.Stop()
	}
}

// Ack reports to the plugin that all positions up to the end of a batch are durable. A batch that was
// acknowledged already is ignored.
func (s *Source) Ack(batch uint64) error {
	a := &s.acks
	a.mu.Lock()
	defer a.mu.Unlock()
	if batch <= a.lastID {
		return nil
	}

	a.lastID = batch
	if a.isDelayed {
		return nil
	}
	if elapsed := time.Since(a.sentAt); elapsed < ackInterval {
		a.isDelayed = true
		a.timer.Reset(ackInterval - elapsed)
		return nil
	}
	return a.send()
}

// sendAgain is called by the timer. It sends the acknowledgement that was delayed, or repeats the last one.
func (a *ackSender) sendAgain() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if wait.IsClosed(a.source.ended) {
		return
	}
	if a.lastID == 0 {
		a.timer.Reset(a.source.opts.AckResendInterval)
		return
	}
	_ = a.send()
}

// send sends the last acknowledgement. The caller holds the lock.
func (a *ackSender) send() error {
	a.sentAt, a.isDelayed = time.Now(), false
	a.timer.Reset(a.source.opts.AckResendInterval)
	ack := &connectpb.Ack{Batch: a.lastID}
	return a.source.send(&connectpb.ToSource{Msg: &connectpb.ToSource_Ack{Ack: ack}})
}
