package delivery

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/action"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/taskenv"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/versions"
	"github.com/penstockio/penstock/connectors/internal/lanes"
)

// Sender sends the actions of a task in bulk requests. Add, Invalid and KeepLeftOutValues are for one goroutine.
type Sender struct {
	Queue *lanes.Queue[action.State]

	env       *taskenv.Env
	base      *table.Task
	histories *versions.Histories
	conflicts *versions.Conflicts

	lines     []byte            // of the last action
	anyRecord connectapi.Record // an empty copy of the first record, through which others are failed later

	requestLimit *lanes.Limiter
	LastPulse    atomic.Int64 // in Unix milliseconds; see freeze.go
	reportMu     sync.Mutex

	hasFailures  atomic.Bool // a record has failed since the last commit
	failureTimer *time.Timer // asks for a commit
}

// Start starts the lanes of a task. The caller runs [Sender.KeepPulse].
func Start(base *table.Task, env *taskenv.Env, histories *versions.Histories, conflicts *versions.Conflicts) *Sender {
	set := env.Set
	d := &Sender{
		env:          env,
		base:         base,
		histories:    histories,
		conflicts:    conflicts,
		requestLimit: lanes.NewLimiter(int(set.InFlight)),
		failureTimer: time.AfterFunc(math.MaxInt64, base.Host.RequestCommit),
	}
	d.LastPulse.Store(time.Now().UnixMilli())
	d.startCounters()

	var all []lane
	for range set.InFlight {
		all = append(all, lane{d, env.NewAdmin()})
	}

	options := lanes.Options{
		Lanes:      len(all),
		BatchItems: int(set.BatchSize),
		BatchBytes: int(set.BulkBytes),
		MaxItems:   int(set.Buffered),
		MaxBytes:   int(set.BufferBytes),
		Linger:     set.Linger,
		AfterSend:  d.Report,
	}
	d.Queue = lanes.NewQueue(base, options, func(ctx context.Context, c *action.Chunk) error { return all[c.Lane].send(ctx, c) })
	return d
}

// Add puts the action of a record into its lane. It waits while the task holds as much as it may. isNew says that no task can
// have sent the record before.
func (d *Sender) Add(ctx context.Context, r *connectapi.Record, a *action.Action, document []byte, isNew bool) error {
	if d.anyRecord.Original.Topic == "" {
		d.anyRecord = *r
		d.anyRecord.Key, d.anyRecord.Value, d.anyRecord.Headers = connectapi.Value{}, connectapi.Value{}, connectapi.Headers{}
	}

	it := action.Item{
		Table:  a.Index,
		Key:    a.ID,
		Origin: r.Original,
		Value: action.State{
			Op:          a.Op,
			IsVersioned: a.VersionType != "",
			IsNew:       isNew,
			IsPartial:   a.Changes != nil,
			History:     a.History,
			LeftOut:     a.LeftOut,
			Routing:     a.Routing,
		},
	}
	retriesOnConflict := int(min(d.env.Set.InFlight, 5))
	d.lines = a.Append(action.Reusable(d.lines), document, retriesOnConflict)
	return d.Queue.Add(ctx, &it, d.lines)
}

// Flush returns the failure of a lane, or nil. It is called at each commit, which tells the worker of failed records.
func (d *Sender) Flush() error {
	d.hasFailures.Store(false)
	return d.Queue.Err()
}

// Close ends the lanes. Queued records are dropped: their offsets were not committed.
func (d *Sender) Close() {
	d.Queue.Close()
	d.failureTimer.Stop()
}
