package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/penstockio/penstock/connect-api"
)

// sourceConfig configures checking-source.
type sourceConfig struct {
	Topic      string   `connect:"topic,required" doc:"Topic the numbers go to."`
	Partitions int32    `connect:"partitions,default=1,min=1" doc:"Source partitions. Each counts from 0."`
	Rate       int32    `connect:"rate,default=0,min=0" doc:"Records per second and partition. 0 means no limit."`
	Size       int32    `connect:"size,default=0,min=0" doc:"Size in bytes to which values are padded."`
	Keys       bool     `connect:"keys,default=true" doc:"Whether records have their partition as a key."`
	Marks      int32    `connect:"marks,default=0,min=0" doc:"Most records per transaction. 0 means no transactions."`
	Idle       bool     `connect:"idle,default=false" doc:"Whether to emit nothing, to measure idle tasks."`
	Mine       []string `connect:"mine,internal" default:"" doc:"Partitions of this task."`
}

var source = connectapi.Source[sourceConfig]{
	Info: connectapi.Info{
		Name:    "checking-source",
		Version: version,
		Doc:     "Emits numbers, in order, from each of its partitions.",
	},
	ExactlyOnce:           func(sourceConfig) bool { return true }, // the offset determines all later records
	TransactionBoundaries: true,
	Tasks:                 split,
	Open:                  openSource,
}

// split assigns the source partitions to tasks, round robin.
func split(_ context.Context, cfg sourceConfig, maxTasks int) ([]sourceConfig, error) {
	tasks := make([]sourceConfig, min(maxTasks, int(cfg.Partitions)))
	for i := range tasks {
		tasks[i] = cfg
	}
	for p := range int(cfg.Partitions) {
		t := &tasks[p%len(tasks)]
		t.Mine = append(t.Mine, strconv.Itoa(p))
	}
	return tasks, nil
}

func partitionOf(name string) connectapi.Partition { return connectapi.NewPartition("checked", name) }

// counter is the state of one source partition.
type counter struct {
	name      string
	partition connectapi.Partition
	next      int64
	first     int64 // the value of next when the task started; the rate counts from there
}

type sourceTask struct {
	cfg      sourceConfig
	route    *connectapi.Route
	counters []counter
	began    time.Time
	buf      []byte
}

func openSource(_ context.Context, cfg sourceConfig, t connectapi.SourceContext) (connectapi.SourceTask, error) {
	s := &sourceTask{
		cfg:   cfg,
		route: connectapi.NewRoute(cfg.Topic, connectapi.OptionalStringSchema, connectapi.StringSchema),
		began: time.Now(),
	}

	for _, name := range cfg.Mine {
		c := counter{name: name, partition: partitionOf(name)}
		if at := t.Committed()[c.partition]; at != "" {
			n, err := at.Int64("next")
			if err != nil {
				return nil, fmt.Errorf("resuming partition %s: %w", name, err)
			}
			c.next, c.first = n, n
		}
		s.counters = append(s.counters, c)
	}
	return s, nil
}

// pollInterval is how long Read waits if the rate is limited or the task has no partitions.
const pollInterval = 20 * time.Millisecond

// maxPerRead limits the records that one Read adds for each partition.
const maxPerRead = 1000

// Read adds the numbers that are due.
func (s *sourceTask) Read(ctx context.Context, b *connectapi.Batch) error {
	if s.cfg.Idle {
		<-ctx.Done()
		return nil
	}
	if s.cfg.Rate > 0 || len(s.counters) == 0 {
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return nil
		}
	}

	elapsed := time.Since(s.began)
	for i := range s.counters {
		c := &s.counters[i]
		due := int64(maxPerRead)
		if s.cfg.Rate > 0 {
			due = min(due, c.first+int64(elapsed.Seconds()*float64(s.cfg.Rate))-c.next)
		}
		s.add(b, c, due)
	}
	return nil
}

// add adds up to n records of a partition, followed by a position. With transactions, each of them ends with a
// position. Without them, add stops early when the batch is full.
func (s *sourceTask) add(b *connectapi.Batch, c *counter, n int64) {
	var key []byte
	if s.cfg.Keys {
		key = []byte(c.name)
	}

	perTransaction := int64(s.cfg.Marks)
	for i := range n {
		if perTransaction > 0 && i%perTransaction == 0 {
			b.BeginTransaction()
		}

		s.buf = append(append(s.buf[:0], c.name...), ' ')
		s.buf = append(strconv.AppendInt(s.buf, c.next, 10), ' ')
		for len(s.buf) < int(s.cfg.Size) {
			s.buf = append(s.buf, '.')
		}
		b.AppendEncoded(s.route, connectapi.NoTime, key, s.buf, connectapi.Headers{})
		c.next++

		isLast := i == n-1
		fillsTransaction := perTransaction > 0 && (i+1)%perTransaction == 0
		if isLast || fillsTransaction {
			b.Position(c.partition, connectapi.NewOffset("next", c.next))
			if perTransaction > 0 {
				b.CommitTransaction()
			}
		}
		if perTransaction == 0 && b.Full() && !isLast {
			b.Position(c.partition, connectapi.NewOffset("next", c.next))
			return
		}
	}
}

// Close does nothing.
func (*sourceTask) Close(context.Context) error { return nil }
