package herder

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/worker/topics"
)

// maxQueueReaders is how many calls may read dead letter queues at once. Each holds a fetch in memory. Package rest lets one
// user make four.
const maxQueueReaders = 8

// deadLetterQueues reads and replays the dead letters of connectors.
type deadLetterQueues struct {
	configs *topics.Config
	runtime *runtime.Runtime

	log     *slog.Logger
	catalog *catalog

	queueReaders *semaphore.Weighted // calls that read dead letters
	replaying    wait.Mutexes        // by connector
}

func (q *deadLetterQueues) withDeadLetters(ctx context.Context, name string, use func(*runtime.DeadLetters) error) error {
	connector, err := q.catalog.currentConnector(ctx, name)
	if err != nil {
		return err
	}

	if err := q.queueReaders.Acquire(ctx, 1); err != nil {
		return fmt.Errorf("waiting for other requests that read dead letters: %w", err)
	}
	defer q.queueReaders.Release(1)
	return blameRequest(q.runtime.WithDeadLetters(ctx, name, connector.Config, use))
}

// DeadLetters returns a page of a connector's dead letters.
func (q *deadLetterQueues) DeadLetters(ctx context.Context, name string, from deadletter.ID, limit int) (api.DeadLetters, error) {
	page := api.DeadLetters{Items: []api.DeadLetter{}}
	err := q.withDeadLetters(ctx, name, func(queue *runtime.DeadLetters) error {
		letters, next, err := queue.List(ctx, from, limit)
		for _, letter := range letters {
			page.Items = append(page.Items, describeLetter(letter))
		}
		if next != nil {
			page.Next = next.String()
		}
		return err
	})

	connector, _ := q.configs.Get(name)
	page.Topic = deadletter.TopicOf(connector.Config) // without resolving a reference
	return page, err
}

// These limit the texts that come from the headers of a dead letter, which whoever writes to the queue can choose.
const (
	maxShownName  = 300
	maxShownError = 16 << 10
)

// DeadLetter returns a dead letter with its content.
func (q *deadLetterQueues) DeadLetter(ctx context.Context, name string, id deadletter.ID) (shown api.DeadLetterRecord, err error) {
	err = q.withDeadLetters(ctx, name, func(queue *runtime.DeadLetters) error {
		letter, record, err := queue.Get(ctx, id)
		if err != nil {
			return err
		}

		shown = api.DeadLetterRecord{
			DeadLetter: describeLetter(letter),
			Key:        queue.Readable(ctx, record, convert.Key, record.Key),
			Value:      queue.Readable(ctx, record, convert.Value, record.Value),
			Headers:    []api.RecordHeader{},
		}
		withoutSchemas := &kgo.Record{Topic: record.Topic} // the record's headers may name the schema of its value
		for _, header := range deadletter.OwnHeaders(record) {
			if queue.HasShownEnough() {
				shown.OmittedHeaders++
				continue
			}
			value := queue.Readable(ctx, withoutSchemas, convert.Value, header.Value)
			shown.Headers = append(shown.Headers, api.RecordHeader{Name: policy.CutAtWord(header.Key, maxShownName), Value: value})
		}
		return nil
	})
	if errors.Is(err, deadletter.ErrNotFound) {
		err = errs.Errorf(errs.NotFound, "%s: %v", id, err)
	}
	return shown, err
}

// Replay produces dead letters again.
func (q *deadLetterQueues) Replay(ctx context.Context, name string, request deadletter.ReplayRequest) (api.ReplayResult, error) {
	return q.change(ctx, name, deadletter.Replayed, func(queue *runtime.DeadLetters) ([]deadletter.Outcome, error) {
		return queue.Replay(ctx, request)
	})
}

// Discard marks dead letters as dealt with.
func (q *deadLetterQueues) Discard(ctx context.Context, name string, ids []deadletter.ID, isDryRun bool) (api.ReplayResult, error) {
	return q.change(ctx, name, deadletter.Discarded, func(queue *runtime.DeadLetters) ([]deadletter.Outcome, error) {
		return queue.Discard(ctx, ids, isDryRun)
	})
}

// change replays or discards dead letters, and logs how many have got the result done. It is called on the leader, which makes one
// change at a time for a connector, so that each knows what those before it have marked.
func (q *deadLetterQueues) change(
	ctx context.Context, name string, done deadletter.Result, apply func(*runtime.DeadLetters) ([]deadletter.Outcome, error),
) (result api.ReplayResult, err error) {
	if err := q.replaying.Lock(ctx, name); err != nil {
		return result, fmt.Errorf("waiting for another replay: %w", err)
	}
	defer q.replaying.Unlock(name)

	var outcomes []deadletter.Outcome
	err = q.withDeadLetters(ctx, name, func(queue *runtime.DeadLetters) (err error) {
		outcomes, err = apply(queue)
		return err
	})

	changed := 0
	for _, outcome := range outcomes {
		item := api.ReplayOutcome{ID: outcome.ID.String(), Result: string(outcome.Result), Topic: outcome.Topic}
		if outcome.Err != nil {
			item.Error = outcome.Err.Error()
		}
		if outcome.Result == done {
			changed++
		}
		result.Items = append(result.Items, item)
	}
	if changed > 0 {
		q.log.Info("dead letters "+string(done), "connector", name, "count", changed)
	}
	return result, err
}

// FindSuperseded returns those of some dead letters that a replay would leave out as superseded. It changes nothing, so any worker
// may call it. It also returns the first error that has kept a dead letter from being compared.
func (q *deadLetterQueues) FindSuperseded(ctx context.Context, name string, ids []deadletter.ID) (superseded []string, err error) {
	err = q.withDeadLetters(ctx, name, func(queue *runtime.DeadLetters) error {
		outcomes, err := queue.Replay(ctx, deadletter.ReplayRequest{IDs: ids, DryRun: true})
		for _, outcome := range outcomes {
			if outcome.Result == deadletter.Superseded {
				superseded = append(superseded, outcome.ID.String())
			}
			if err == nil && outcome.Err != nil {
				err = fmt.Errorf("dead letter %s: %w", outcome.ID, outcome.Err)
			}
		}
		return err
	})
	return superseded, err
}

func describeLetter(letter deadletter.Letter) api.DeadLetter {
	origin := letter.Failure.Origin
	described := api.DeadLetter{
		ID:        letter.ID.String(),
		Timestamp: formatTime(letter.Timestamp.UnixMilli()),
		Replayed:  letter.IsReplayed,
		Discarded: letter.IsDiscarded,
		Topic:     policy.CutAtWord(origin.Topic, maxShownName),
		Stage:     policy.CutAtWord(string(letter.Failure.Stage), maxShownName),
		Error:     policy.CutAtWord(letter.Failure.Message, maxShownError),
	}
	if origin.Partition >= 0 {
		described.Partition = &origin.Partition
	}
	if origin.Offset >= 0 {
		described.Offset = &origin.Offset
	}
	return described
}
