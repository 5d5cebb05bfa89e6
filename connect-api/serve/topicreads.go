package serve

import (
	"context"
	"errors"
	"iter"
	"sync"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
	"github.com/penstockio/penstock/internal/wait"
)

// topicReadCredit is how many bytes of topic records may be on their way to a task, for all topics that it reads.
const topicReadCredit = 1 << 20

// topicReads are the topics that a source task reads at the moment. The worker reads them, and sends their records.
type topicReads struct {
	task      *sourceTask
	directory *connectapi.Directory // of the routes and schemas of topic records

	mu        sync.Mutex
	reads     map[uint32]*topicRead // by the id of the request
	lastID    uint32
	hasCredit bool // the worker has got its first credit
}

// topicRead is one call of ReadTopic.
type topicRead struct {
	received []*connectpb.TopicRecords // and not yet handled; credit bounds their size
	arrived  wait.Signal               // set when received has grown
}

func (r *topicReads) init(t *sourceTask) {
	r.task, r.directory, r.reads = t, connectapi.NewDirectory(), map[uint32]*topicRead{}
}

// receive is called with what the worker sends.
func (r *topicReads) receive(m *connectpb.TopicRecords) {
	r.mu.Lock()
	read := r.reads[m.Id]
	if read != nil {
		read.received = append(read.received, m)
	}
	r.mu.Unlock()

	if read == nil { // the task has stopped reading this topic
		r.returnCredit(m)
		return
	}
	read.arrived.Set()
}

// returnCredit lets the worker send as many bytes as the message had.
func (r *topicReads) returnCredit(m *connectpb.TopicRecords) {
	if n := len(m.GetBatch().GetRows()); n > 0 {
		r.grantCredit(n)
	}
}

func (r *topicReads) grantCredit(bytes int) {
	credit := &connectpb.Credit{Bytes: uint64(bytes)}
	_ = r.task.send(&connectpb.FromSource{Msg: &connectpb.FromSource_Credit{Credit: credit}})
}

func (r *topicReads) start() (id uint32, read *topicRead) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.hasCredit {
		r.hasCredit = true
		r.grantCredit(topicReadCredit)
	}

	r.lastID++
	read = &topicRead{arrived: wait.NewSignal()}
	r.reads[r.lastID] = read
	return r.lastID, read
}

// finish forgets a read, and cancels it at the worker. A worker that has sent everything ignores that.
func (r *topicReads) finish(id uint32) {
	r.mu.Lock()
	unhandled := r.reads[id].received
	delete(r.reads, id)
	r.mu.Unlock()

	hasEnded := false
	for _, m := range unhandled {
		hasEnded = hasEnded || m.End
		r.returnCredit(m)
	}
	if !hasEnded {
		_ = r.task.sendReadTopic(&connectpb.ReadTopic{Id: id, Cancel: true})
	}
}

// next waits for the next message of a read.
func (r *topicReads) next(ctx context.Context, read *topicRead) (*connectpb.TopicRecords, error) {
	for {
		r.mu.Lock()
		if len(read.received) > 0 {
			m := read.received[0]
			read.received = read.received[1:]
			r.mu.Unlock()
			return m, nil
		}
		r.mu.Unlock()

		select {
		case <-read.arrived:
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-r.task.ctx.Done():
			return nil, errors.New("the task's stream has ended")
		}
	}
}

func (t *sourceTask) sendReadTopic(request *connectpb.ReadTopic) error {
	return t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_ReadTopic{ReadTopic: request}})
}

// ReadTopic returns the records of a topic. See connectapi.SourceContext.
func (t *sourceTask) ReadTopic(ctx context.Context, topic string, follow bool) iter.Seq2[connectapi.Record, error] {
	return func(yield func(connectapi.Record, error) bool) {
		id, read := t.topicReads.start()
		defer t.topicReads.finish(id)
		if err := t.sendReadTopic(&connectpb.ReadTopic{Id: id, Topic: topic, Follow: follow}); err != nil {
			yield(connectapi.Record{}, err)
			return
		}

		for {
			m, err := t.topicReads.next(ctx, read)
			if err != nil {
				yield(connectapi.Record{}, err)
				return
			}
			isWanted := t.yieldRecords(m.Batch, yield)
			t.topicReads.returnCredit(m)
			if !isWanted {
				return
			}
			if m.End {
				if err := wire.DecodeError(m.Failure); err != nil {
					yield(connectapi.Record{}, err)
				}
				return
			}
		}
	}
}

// yieldRecords passes the records of a batch to yield. It returns false if there must be no further call of yield.
func (t *sourceTask) yieldRecords(b *connectpb.Batch, yield func(connectapi.Record, error) bool) bool {
	rows := connectapi.NewRows(b.GetRows(), b.GetBaseTimestamp(), t.topicReads.directory)
	var row connectapi.RawRow
	var record connectapi.Record
	for rows.Next(&row) {
		row.Fill(&record)
		if !yield(record, nil) {
			return false
		}
	}
	if err := rows.Err(); err != nil {
		yield(connectapi.Record{}, err)
		return false
	}
	return true
}
