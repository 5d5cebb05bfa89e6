package datagen

import (
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
)

// Source is the connector datagen.
var Source = connectapi.Source[Config]{
	Info: connectapi.Info{
		Name:      "datagen",
		Version:   Version,
		Doc:       "Makes up records, at a given rate or as fast as they can be written.",
		Aliases:   []string{"io.confluent.kafka.connect.datagen.DatagenConnector"},
		OtherKeys: otherKeys,
	},
	Validate:     validate,
	Tasks:        tasks,
	AlterOffsets: checkOffsets,
	ExactlyOnce:  func(Config) bool { return true }, // I1
	Open:         open,
}

// The names in partitions and offsets are those of DatagenConnector.
const (
	taskField       = "task.id"
	nextField       = "current.iteration"
	seedField       = "random.seed"
	generationField = "task.generation" // only written, since DatagenConnector fails without it
)

// maxBacklog is how far a task may fall behind its pace and still catch up. So no flood follows a pause.
const maxBacklog = time.Second

func tasks(_ context.Context, cfg Config, maxTasks int) ([]Config, error) {
	configs := make([]Config, maxTasks)
	for i := range configs {
		configs[i] = cfg
		configs[i].TaskID, configs[i].TaskCount = int32(i), int32(maxTasks)
	}
	return configs, nil
}

func checkOffsets(_ context.Context, _ Config, positions []connectapi.Position, _ bool) (isComplete bool, err error) {
	for _, position := range positions {
		if position.Offset == "" {
			continue
		}
		if _, err := position.Partition.Int64(taskField); err != nil {
			return false, fmt.Errorf("the partition must be like %s, not %s", partitionOf(0), position.Partition)
		}
		if _, err := nextOf(position.Offset); err != nil {
			return false, err
		}
	}
	return true, nil
}

func partitionOf(taskID int32) connectapi.Partition {
	return connectapi.NewPartition(taskField, taskID)
}

func nextOf(offset connectapi.Offset) (int64, error) {
	next, err := offset.Int64(nextField)
	if err != nil || next < 0 {
		return 0, fmt.Errorf("the offset must be like %s, not %s", connectapi.NewOffset(nextField, 100), offset)
	}
	return next, nil
}

type sourceTask struct {
	cfg     Config
	worker  connectapi.TaskContext
	data    *dataSet
	seed    int64
	next    int64     // the number of the next record
	dueAt   time.Time // of the next record
	random  *random
	encoded []byte // the memory of the last value
}

func open(_ context.Context, cfg Config, worker connectapi.SourceContext) (connectapi.SourceTask, error) {
	data, err := newDataSet(cfg)
	if err != nil {
		return nil, err
	}
	t := &sourceTask{
		cfg:    cfg,
		worker: worker,
		data:   data,
		seed:   rand.Int64N(1 << 53), // JavaScript and jq round larger numbers
		dueAt:  time.Now(),
		random: newRandom(),
	}

	if offset := worker.Committed()[partitionOf(cfg.TaskID)]; offset != "" {
		if t.next, err = nextOf(offset); err != nil {
			return nil, err
		}
		if seed, err := offset.Int64(seedField); err == nil {
			t.seed = seed
		}
	}
	if cfg.hasSeed() {
		t.seed = cfg.Seed
	}
	return t, nil
}

// Read waits until a record is due, and adds all that are.
func (t *sourceTask) Read(ctx context.Context, batch *connectapi.Batch) error {
	if t.isFinished() {
		t.worker.ReportActivity(fmt.Sprintf("has made all %d records (iterations)", t.cfg.Iterations))
		return io.EOF
	}
	if pause := time.Until(t.dueAt); pause > 0 && !wait.Sleep(ctx, pause) {
		return nil
	}

	now := time.Now()
	if now.Sub(t.dueAt) > maxBacklog {
		t.dueAt = now
	}

	for !t.dueAt.After(now) && !batch.Full() && !t.isFinished() {
		if err := t.addRecord(batch, now); err != nil {
			return err
		}
		t.next++
		t.dueAt = t.dueAt.Add(t.pause())
	}
	offset := connectapi.NewOffset(nextField, t.next, seedField, t.seed, generationField, 1)
	batch.Position(partitionOf(t.cfg.TaskID), offset)
	return nil
}

func (t *sourceTask) isFinished() bool { return t.cfg.Iterations > 0 && t.next >= t.cfg.Iterations }

// pause returns the time from one record to the next.
func (t *sourceTask) pause() time.Duration {
	if t.cfg.Rate > 0 {
		return time.Duration(min(float64(time.Second)*float64(t.cfg.TaskCount)/t.cfg.Rate, math.MaxInt64/4))
	}
	return time.Duration(rand.Float64() * float64(t.cfg.MaxInterval))
}

func (t *sourceTask) addRecord(batch *connectapi.Batch, now time.Time) error {
	t.random.beginRecord(t.seed, t.cfg.TaskID, t.next)
	t.encoded = t.data.value.append(t.encoded[:0], t.random)

	var key connectapi.Value
	if t.data.keyField >= 0 {
		var err error
		if key, err = connectapi.NewValue(t.data.value.schema, t.encoded).FieldAt(t.data.keyField); err != nil {
			return err
		}
	}
	batch.AppendEncoded(t.data.route, now.UnixMilli(), key.Encoded(), t.encoded, connectapi.Headers{})
	return nil
}

// Close does nothing.
func (t *sourceTask) Close(context.Context) error { return nil }

// random gives the random numbers of one record at a time (I1).
type random struct {
	*rand.Rand
	source rand.PCG
	record int64  // the number of the record
	text   []byte // memory for a string that is being made
}

func newRandom() *random {
	r := &random{}
	r.Rand = rand.New(&r.source)
	return r
}

func (r *random) beginRecord(seed int64, taskID int32, record int64) {
	const goldenRatio = 0x9e3779b97f4a7c15 // spreads neighboring numbers over all bits
	r.source.Seed(uint64(seed)+uint64(taskID)*goldenRatio, uint64(record)*goldenRatio)
	r.record = record
}
