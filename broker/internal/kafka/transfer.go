package kafka

import (
	"sync"
	"time"
)

// A transfer is a request that arrives or a response that is sent. It has no time limit as a whole, because it may be
// large. Instead each part of it has one. So neither a client that stops in the middle of a transfer, nor one that
// moves a byte now and then, can keep memory for long.
const (
	partBytes = 1 << 20 // must arrive within Limits.HandshakeTimeout or Limits.RequestTimeout

	// While other connections wait for memory, a transfer must move smallPartBytes in smallPartTime. One that does not
	// is slow, and its connection is closed.
	smallPartBytes = 128 << 10
	smallPartTime  = 2 * time.Second
)

// transfer measures how fast data moves in one direction of a connection. It follows one transfer at a time. The zero
// value is ready to use. It is safe for concurrent use.
type transfer struct {
	mu         sync.Mutex
	isUnderWay bool
	part       transferPart // of partBytes
	smallPart  transferPart // of smallPartBytes
}

// transferPart is the part of a transfer that is being moved.
type transferPart struct {
	began time.Time
	moved int64 // bytes
}

func (p *transferPart) add(n int, size int64, now time.Time) {
	if p.moved += int64(n); p.moved >= size {
		p.began, p.moved = now, 0
	}
}

// begin begins a transfer, unless one is under way.
func (t *transfer) begin(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.isUnderWay {
		t.isUnderWay = true
		t.part, t.smallPart = transferPart{began: now}, transferPart{began: now}
	}
}

// end ends the transfer.
func (t *transfer) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isUnderWay = false
}

// resume continues the transfer that was ended last. pause is the time since then, which does not count.
func (t *transfer) resume(pause time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isUnderWay = true
	t.part.began = t.part.began.Add(pause)
	t.smallPart.began = t.smallPart.began.Add(pause)
}

// add counts n bytes that were moved.
func (t *transfer) add(n int, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.part.add(n, partBytes, now)
	t.smallPart.add(n, smallPartBytes, now)
}

// deadline returns when the current part must be complete if each part may take as long as limit. It returns false if
// no transfer is under way.
func (t *transfer) deadline(limit time.Duration) (time.Time, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.part.began.Add(limit), t.isUnderWay
}

// isSlow reports whether a transfer is under way that is too slow to keep memory while others wait for it.
func (t *transfer) isSlow(now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.isUnderWay && now.Sub(t.smallPart.began) > smallPartTime
}
