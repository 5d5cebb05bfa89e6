package embedding

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// callPatience is how long a request waits for its vectors before it gets a response without some of them.
const callPatience = 2 * time.Second

// Config is what an embedder needs.
type Config struct {
	Pipeline string // for metrics
	Topic    Topic
	Dir      string // for the local copy of the topic
	Metrics  *Metrics
	Log      *slog.Logger
}

// Embedder has the stored vectors of a pipeline, and calls its models. It is safe for concurrent use.
type Embedder struct {
	cfg     Config
	store   *Store
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu     sync.RWMutex // held for reading during a request
	queues map[string]*queue
}

// NewEmbedder returns an embedder without models. It reads the stored vectors in the background.
func NewEmbedder(cfg Config) *Embedder {
	e := &Embedder{cfg: cfg, store: newStore(cfg), queues: map[string]*queue{}}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	e.running.Go(func() { e.store.open(e.ctx) })
	return e
}

// SetModels replaces the models, by their names in the pipeline. One that has its old version goes on undisturbed.
func (e *Embedder) SetModels(models map[string]Model) {
	e.mu.Lock()
	defer e.mu.Unlock()

	for name, q := range e.queues {
		if m, exists := models[name]; !exists || m.Version != q.model.Version {
			q.close()
			delete(e.queues, name)
		}
	}
	for name, m := range models {
		if e.queues[name] == nil {
			e.queues[name] = e.newQueue(name, m)
		}
	}
}

// Close stores the vectors that have arrived, and gives up the requests that are under way.
func (e *Embedder) Close() {
	e.cancel()
	e.SetModels(nil)
	e.running.Wait()
	e.store.close()
}

// Embed returns the vectors of some texts, as far as they are there within a short time. The others stay in the model's queue for
// a while, so the caller should ask for them again at once.
func (e *Embedder) Embed(ctx context.Context, r Request) Response {
	ctx, cancel := context.WithTimeout(ctx, callPatience)
	defer cancel()
	select {
	case <-e.store.opened:
	case <-ctx.Done():
	}

	response, q, waiting := e.find(r)
	if q == nil {
		return response
	}
	if q.describeWait().IsFailing {
		cancel() // a copier should turn to other tables
	}

	for i, p := range waiting {
		if p == nil {
			continue
		}
		select {
		case <-p.done:
		case <-ctx.Done():
		}

		if wait.IsClosed(p.done) {
			response.Results[i] = p.result
		} else {
			response.Wait = q.describeWait()
		}
	}
	return response
}

// find returns the results that are there, and the texts to wait for. The queue is nil if there is nothing to wait for.
func (e *Embedder) find(r Request) (response Response, _ *queue, waiting []*pendingText) {
	e.mu.RLock()
	defer e.mu.RUnlock()

	response.Results = make([]Result, len(r.Texts))
	if e.ctx.Err() != nil {
		return response, nil, nil
	}
	if !wait.IsClosed(e.store.opened) {
		response.Wait = e.store.describeWait()
		return response, nil, nil
	}

	if q := e.queueFor(r); q != nil {
		response.Results, waiting = q.find(r)
		return response, q, waiting
	}

	// The rows were sent before the pipeline got another model. Their table is about to be loaded again.
	for i, t := range r.Texts {
		if response.Results[i] = e.store.get(t.Hash, r.Dimensions); response.Results[i].State == Pending {
			response.Results[i].State = Obsolete
		}
	}
	return response, nil, nil
}

// queueFor returns the queue of the request's model, which may have another name by now, or nil.
func (e *Embedder) queueFor(r Request) *queue {
	if q := e.queues[r.Model]; q != nil && q.model.ID() == r.ModelID {
		return q
	}
	for _, q := range e.queues {
		if q.model.ID() == r.ModelID {
			return q
		}
	}
	return nil
}
