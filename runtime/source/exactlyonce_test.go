package source

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/kafkatest"
)

func TestAbortOfRecordsThatWereNotSentYetIsNoFailure(t *testing.T) {
	_, clients := kafkatest.NewCluster(t, kfake.SeedTopics(1, "t"))
	producer, err := clients.TransactionalProducer("test", nil, "test", kgo.ManualFlushing())
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	task := &Task{cfg: Config{TransactionalProducer: producer}}
	task.failed, task.fail = context.WithCancelCause(t.Context())
	l := &exactlyOnceLoop{Task: task, boundary: BoundaryConnector, topics: map[string]bool{}}

	err = errors.Join(
		l.produceRecord(t.Context(), &kgo.Record{Topic: "t"}, func(r *kgo.Record, err error) { l.handleProduced(t.Context(), r, err) }),
		l.applyMark(t.Context(), connectapi.Mark{Transaction: connectapi.AbortMark}))

	if err := errors.Join(err, context.Cause(task.failed)); err != nil {
		t.Errorf("the task fails: %v", err)
	}
}
