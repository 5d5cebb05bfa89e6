package redis

import (
	"context"
	"fmt"
	"sync"

	goredis "github.com/redis/go-redis/v9"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// aheadCommands is how many commands are sent while the next ones are made.
const aheadCommands = 400

// ahead is the first commands of a batch, which another goroutine sends before the batch has ended.
type ahead struct {
	count   int
	sending sync.WaitGroup

	// These may be read when nothing is being sent.
	results []goredis.Cmder
	err     error
}

// sendAhead sends the commands so far, if there are enough, and if the batch needs neither one transaction nor one connection.
func (w *writer) sendAhead(ctx context.Context) {
	a := &w.ahead
	if len(w.commands)-a.count < aheadCommands || w.cfg.IsAtomic || w.cfg.WaitReplicas > 0 {
		return
	}
	if a.sending.Wait(); a.err != nil {
		return
	}

	commands := w.commands[a.count:]
	a.count = len(w.commands)
	a.sending.Go(func() {
		pipe := w.client.Pipeline()
		queueCommands(ctx, pipe, commands)

		var results []goredis.Cmder
		results, a.err = execute(ctx, pipe)
		a.results = append(a.results, results...)
	})
}

func queueCommands(ctx context.Context, pipe goredis.Pipeliner, commands []command) {
	for i := range commands {
		pipe.Do(ctx, commands[i].arguments...)
	}
}

// execute sends a pipeline. The errors of single records are only in the results.
func execute(ctx context.Context, pipe goredis.Pipeliner) ([]goredis.Cmder, error) {
	results, err := pipe.Exec(ctx)
	if err != nil && !isOfRecord(err) {
		return nil, classify(causeOf(results, err))
	}

	for _, result := range results {
		if err := result.Err(); err != nil && !isOfRecord(err) {
			return nil, classify(err)
		}
	}
	return results, nil
}

// EndBatch implements [table.BatchWriter]. It sends the rest of the commands (I1).
func (w *writer) EndBatch(ctx context.Context, err error) error {
	if w.ahead.sending.Wait(); err != nil || len(w.commands) == 0 {
		return err
	}
	if w.ahead.err != nil {
		return w.ahead.err
	}

	var session goredis.Cmdable = w.client
	var connection *goredis.Conn // WAIT only covers the writes of its own connection
	if w.cfg.WaitReplicas > 0 {
		connection = w.client.(*goredis.Client).Conn()
		defer func() { _ = connection.Close() }()
		session = connection
	}
	pipe := session.Pipeline()
	if w.cfg.IsAtomic {
		pipe = session.TxPipeline()
	}

	queueCommands(ctx, pipe, w.commands[w.ahead.count:])
	count := pipe.Incr(ctx, w.counterKey())
	results, err := execute(ctx, pipe)
	if err != nil {
		leaveReplica(ctx, session, err, w.counterKey())
		return err
	}
	if err := count.Err(); err != nil {
		return classify(err)
	}
	w.loss.Observe(count.Val())

	if connection != nil {
		if err := w.awaitReplicas(ctx, connection); err != nil {
			return err
		}
	}
	w.failRefused(append(w.ahead.results, results...))
	w.task.Meter.Add("", commandsMetric, int64(len(w.commands)))
	return nil
}

// isOfRecord reports whether the server has refused a command for its key or its value.
func isOfRecord(err error) bool {
	isOfServer := connectapi.KindOf(classify(err)) != connectapi.System || hasCode(err, "ERR unknown command")
	return !isOfServer && hasCode(err, "WRONGTYPE", "ERR")
}

func (w *writer) awaitReplicas(ctx context.Context, connection *goredis.Conn) error {
	replicas, err := connection.Wait(ctx, int(w.cfg.WaitReplicas), w.cfg.WaitTimeout).Result()
	if err == nil && replicas < int64(w.cfg.WaitReplicas) {
		return connectapi.Retry(fmt.Errorf("%d replicas have the batch, and redis.wait.replicas is %d", replicas, w.cfg.WaitReplicas), 0)
	}
	return classify(err)
}

// failRefused fails each record of which the server has refused a command.
func (w *writer) failRefused(results []goredis.Cmder) {
	var failed *connectapi.Record
	for i := range w.commands {
		record, err := &w.commands[i].record, results[i].Err()
		if err != nil && (failed == nil || failed.Original != record.Original) {
			w.task.Fail(record, fmt.Errorf("the server refuses %s: %w", w.commands[i].arguments[0], err))
			failed = record
		}
	}
}
