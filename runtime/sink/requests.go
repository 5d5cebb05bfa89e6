package sink

import "sync"

// requests pairs the requests of one kind with the plugin's answers. Answers have no id, but they come in the order of
// the requests. So a late answer to a request that was given up is never taken for that of the next one.
type requests[Answer any] struct {
	sending sync.Mutex // keeps unanswered in the order of sending

	mu         sync.Mutex
	unanswered []chan Answer
}

// send calls a function that sends a request, and returns the channel that gets its answer. An error means that the
// stream is broken.
func (r *requests[Answer]) send(request func() error) (<-chan Answer, error) {
	r.sending.Lock()
	defer r.sending.Unlock()

	answered := make(chan Answer, 1)
	r.mu.Lock()
	r.unanswered = append(r.unanswered, answered)
	r.mu.Unlock()

	return answered, request()
}

// answer answers the oldest open request, if there is one. It never blocks.
func (r *requests[Answer]) answer(a Answer) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if len(r.unanswered) > 0 {
		r.unanswered[0] <- a
		r.unanswered = r.unanswered[1:]
	}
}
