package replica_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/objstore/traffic"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// bucket is a lake whose commits take seven writes, and whose inspections three reads.
type bucket struct {
	*committingMemory
	traffic    traffic.Counter
	batchBytes int
}

func (b *bucket) Traits() replica.Traits {
	traits := b.committingMemory.Traits()
	traits.Linger, traits.CheckInterval, traits.BatchBytes, traits.Traffic = 10*time.Second, 0, b.batchBytes, &b.traffic
	return traits
}

func (b *bucket) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	b.traffic.Add(ctx, traffic.Usage{Writes: 7})
	return b.committingMemory.Write(ctx, s, batches)
}

func (b *bucket) Inspect(ctx context.Context, name replica.Name) (bool, replica.State, error) {
	b.traffic.Add(ctx, traffic.Usage{Reads: 3})
	return b.committingMemory.Inspect(ctx, name)
}

// bucketPipeline is a pipeline with freshness: auto, whose tables are loaded.
type bucketPipeline struct {
	*pipeline
	bucket *bucket
	tables []string
}

func newBucketPipeline(t *testing.T, tables, batchBytes int, rules string) *bucketPipeline {
	b := &bucket{committingMemory: newLake(), batchBytes: batchBytes}
	p := &bucketPipeline{pipeline: newPipeline(t, b), bucket: b}
	p.config.WritesPerMinute, p.config.FreshnessRules = 300, rules
	p.restart()
	p.loadTables(tables)
	return p
}

func (p *bucketPipeline) loadTables(count int) {
	for i := range count {
		p.tables = append(p.tables, fmt.Sprint("t", i))
		p.mark(p.tables[i], 1, streamformat.RangeMark{Step: streamformat.StepBegin})
	}
	p.run()
	for _, name := range p.tables {
		p.writeRange(name, 1, 0)
		p.mark(name, 1, streamformat.RangeMark{Step: streamformat.StepEnd, Count: 1})
	}
	p.run()
	p.run()
}

// change inserts a row into some tables every two seconds, and returns the requests of that time.
func (p *bucketPipeline) change(tables []string, span time.Duration) traffic.Usage {
	before := p.bucket.traffic.Usage()
	for second := range int(span.Seconds()) {
		for i := 0; i < len(tables) && second%2 == 0; i++ {
			p.insert(tables[i], int64(p.position)+1)
		}
		p.deliver()
		time.Sleep(time.Second)
		p.commit(false)
	}
	return p.bucket.traffic.Usage().Since(before)
}

func (p *bucketPipeline) sendBarrier(number int64) {
	for _, name := range p.tables {
		p.send(name, streamformat.Header{Kind: streamformat.Describe, Barrier: number, IsSettled: true}, nil)
	}
	p.change(nil, 2*time.Second)
}

func (p *bucketPipeline) uncommitted(topic string) int64 {
	return int64(len(p.topics[topic])) - p.committed[connectapi.TopicPartition{Topic: topic}]
}

func TestManyBusyTablesKeepToTheBudgetUntilANewBarrierCommitsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newBucketPipeline(t, 100, 0, "")
		p.sendBarrier(1)

		usage := p.change(p.tables, 10*time.Minute)
		status, before := p.statusOf("t0"), p.bucket.traffic.Usage()
		p.sendBarrier(1)
		repeated := p.bucket.traffic.Usage().Since(before)
		p.sendBarrier(2)

		if usage.Writes > 3300 || usage.Writes < 2000 || repeated.Writes > 100 {
			t.Errorf("ten minutes take %+v, and a repeated barrier %+v", usage, repeated)
		}
		if interval := status.Commits.Interval; !status.Commits.IsPaced || interval < 2*time.Minute || interval > 3*time.Minute {
			t.Errorf("the status is %+v", status)
		}
		for _, name := range p.tables {
			if status := p.statusOf(name); status.Barrier != 2 || status.Taken != 0 {
				t.Errorf("after the barrier, the status is %+v", status)
			}
		}
	})
}

func TestIdleTablesInABucketCostLittleAndDelayNoBusyOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newBucketPipeline(t, 500, 0, "")
		p.sendBarrier(1)

		usage := p.change(p.tables[:1], 16*time.Minute)

		const rounds, mostCommits, leastCommits = 2, 16 * 6, 16 * 4
		if usage.Reads > rounds*3*500 || usage.Reads < 3*499 || usage.Writes > 7*mostCommits || usage.Writes < 7*leastCommits {
			t.Errorf("sixteen minutes take %+v", usage)
		}
		if status := p.statusOf("t0"); status.Commits.Interval != 10*time.Second {
			t.Errorf("the status of the busy table is %+v", status)
		}
	})
}

func TestATableWaitsForTheFreshnessOfItsRuleUnlessItsBufferIsFull(t *testing.T) {
	for batchBytes, waits := range map[int]bool{0: true, 4 << 10: false} {
		synctest.Test(t, func(t *testing.T) {
			const changes = 30 * 30
			p := newBucketPipeline(t, 2, batchBytes, `[{"match":"t0","ms":3600000}]`)

			p.change(p.tables, 30*time.Minute)
			hourly, other := p.uncommitted("t0"), p.uncommitted("t1")
			time.Sleep(time.Hour)
			p.run()

			if (hourly >= changes) != waits || other > 6 || p.uncommitted("t0") > 0 {
				t.Errorf("with a buffer of %d bytes, %d and %d changes wait, and later %d", batchBytes, hourly, other, p.uncommitted("t0"))
			}
		})
	}
}

func TestALongIntervalOfALocalLakeShowsWhichChangesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &bucketPipeline{pipeline: newPipeline(t, slowFolder{newLake()}), bucket: &bucket{}}
		p.loadTables(1)

		p.change(p.tables, 30*time.Minute)

		if status := p.statusOf("t0"); status.Commits.Interval != time.Hour || status.Taken == 0 || status.Commits.IsPaced {
			t.Errorf("the status is %+v", status)
		}
	})
}

// slowFolder is a lake that sends no requests, and commits once an hour.
type slowFolder struct{ *committingMemory }

func (f slowFolder) Traits() replica.Traits {
	traits := f.committingMemory.Traits()
	traits.Linger, traits.BatchBytes = time.Hour, 0
	return traits
}

// The leader sends another barrier if a table takes its answer back, and that one would commit all tables.
func TestABarrierThatAnIdleTableHasAnsweredStaysAnsweredWhileChangesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newBucketPipeline(t, 1, 0, `[{"match":"*","ms":3600000}]`)
		p.sendBarrier(1)

		p.change(p.tables, 10*time.Minute)
		p.sendBarrier(1)

		if status := p.statusOf("t0"); status.Barrier != 1 || status.Taken == 0 {
			t.Errorf("the status is %+v", status)
		}
	})
}
