package redis

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	goredis "github.com/redis/go-redis/v9"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
)

// A server that restarts from a snapshot, or fails over, loses its last writes. If those were rows of a load, the table's
// state would not show it. So a hash counts the transactions of each writer, and has a field for each range that is
// complete.

func (t *target) rangesKey(name replica.Name) string {
	return ownPrefix + "ranges:" + t.prefix + name.Table
}

func rangePrefix(generation int64) string { return strconv.FormatInt(generation, 10) + ":" }

// OpenRanges implements [replica.Loader].
func (t *target) OpenRanges(_ context.Context, l *replica.Load) (replica.RangeWriter, error) {
	return &rangeWriter{target: t, load: l, id: "writer:" + rand.Text()}, nil
}

// EndRanges implements [replica.Indexer]. It makes sure that the server still has all ranges.
func (t *target) EndRanges(ctx context.Context, s *replica.Step, _ bool) error {
	fields, err := t.client.HKeys(ctx, t.rangesKey(s.Table.Name)).Result()
	if err != nil {
		return classify(err)
	}

	prefix := rangePrefix(s.Generation)
	stored := slices.DeleteFunc(fields, func(field string) bool { return !strings.HasPrefix(field, prefix) })
	if int64(len(stored)) < s.PublishedRanges {
		return fmt.Errorf("%w: the server has lost rows of its load", replica.ErrNeedsLoad)
	}
	return t.storeState(ctx, s)
}

type rangeWriter struct {
	target *target
	load   *replica.Load

	id           string // its field in the hash
	transactions int64
}

func (w *rangeWriter) Add(ctx context.Context, _ int64, b *replica.Batch) error {
	const rowsPerTransaction = 2000 // the server does nothing else meanwhile
	part := *b
	if w.load.Table.ColumnWith(replica.RoleOp) != nil { // an earlier attempt may have given a number to another row
		part.Op = replica.Upsert
	}

	for part.Rows = range slices.Chunk(b.Rows, rowsPerTransaction) {
		err := w.transact(ctx, func(pipe goredis.Pipeliner) error { return w.target.queueBatch(ctx, pipe, w.load.Table, &part) })
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *rangeWriter) EndRange(ctx context.Context, number int64) (wantsMore bool, err error) {
	field := rangePrefix(w.load.Generation) + strconv.FormatInt(number, 10)
	return false, w.transact(ctx, func(pipe goredis.Pipeliner) error {
		return pipe.HSet(ctx, w.target.rangesKey(w.load.Table.Name), field, "").Err()
	})
}

// transact runs the commands that fill queues, if the load takes rows. It does not watch the state, which the table's changes
// rewrite all the time.
func (w *rangeWriter) transact(ctx context.Context, fill func(goredis.Pipeliner) error) error {
	t, name := w.target, w.load.Table.Name
	stored, err := t.client.HGet(ctx, t.stateKey(name), "state").Bytes()
	if err != nil && !errors.Is(err, goredis.Nil) {
		return classify(err)
	}
	if !w.load.IsCurrent(replica.State{Data: stored}) {
		return replica.ErrLoadEnded
	}

	var count *goredis.IntCmd
	err = t.client.Watch(ctx, func(tx *goredis.Tx) error { // without keys, it only takes a connection
		err := causeOf(tx.TxPipelined(ctx, func(pipe goredis.Pipeliner) error {
			count = pipe.HIncrBy(ctx, t.rangesKey(name), w.id, 1)
			return fill(pipe)
		}))
		leaveReplica(ctx, tx, err, t.stateKey(name))
		return err
	})
	if err != nil {
		return errorOfTransaction(err)
	}

	if w.transactions++; count.Val() != w.transactions {
		return connectapi.Retry(errors.New("the server has lost rows of a range"), 0)
	}
	return nil
}

func (*rangeWriter) Commit(context.Context) ([]byte, error) { return nil, nil }

func (*rangeWriter) Close() {}
