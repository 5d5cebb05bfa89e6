package sink

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/readconcern"
	"go.mongodb.org/mongo-driver/v2/mongo/readpref"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

// The revision of a table's state fences only the write of that state, and not the writes of documents before it. Those can come
// late in two ways, and would then undo the work of the next task (I3).
//
// The server goes on with a request after its client has left, and an update of all documents can take minutes. So each write
// has a comment that names its table, and a task's first step for a table waits until the server runs no such write any more.
//
// A process may freeze between the check of the revision and its request, or the network may delay that request. So a permit
// lets a request go out only if that check is recent, and the server refuses the request after a deadline (lease.go).

const (
	// permitTime is far shorter than the time that a worker's tasks need to move.
	permitTime = time.Second

	// settleTime is how long a step waits for an earlier write, before it lets other tables go on.
	settleTime = 2 * time.Second
)

// The writers of a table, as the comments of their writes name them.
const (
	ofTask   = "task"
	ofRanges = "ranges"
)

// permit allows the writes of one step, or of one batch of a range. It is safe for concurrent use.
type permit struct {
	comment string

	// check returns an error if the table has another writer by now. Otherwise it returns the deadline for requests, which is
	// zero if they have none.
	check func(context.Context) (time.Time, error)

	mu        sync.Mutex
	checkedAt time.Time
	deadline  time.Time
}

// renew returns no error if a request may be sent now. The request should have the variables, which may be nil.
func (p *permit) renew(ctx context.Context) (variables any, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if began := time.Now(); began.Sub(p.checkedAt) >= permitTime {
		deadline, err := p.check(ctx)
		if err != nil {
			return nil, err
		}
		p.checkedAt, p.deadline = began, deadline
	}
	return variablesUntil(p.deadline), nil
}

func (t *target) commentOf(writer string, name replica.Name) string {
	return server.OwnPrefix + writer + " " + t.database + "." + name.Table
}

// begin checks that a step may change a table, and returns the state before it. The caller has to call end with the step's error.
func (t *target) begin(ctx context.Context, s *replica.Step) (stored storedState, p *permit, err error) {
	name := s.Table.Name
	if _, isSettled := t.settled.Load(name); !isSettled {
		if err := t.takeLease(ctx, s); err != nil {
			return stored, nil, err
		}
		if err := t.awaitWrites(ctx, ofTask, name); err != nil {
			return stored, nil, err
		}
		t.settled.Store(name, true)
	}

	p = &permit{comment: t.commentOf(ofTask, name), checkedAt: time.Now()}
	if stored, err = t.checkRevision(ctx, name, s); err != nil {
		return stored, nil, err
	}
	if stored.Revision > 0 && stored.Lease.Holder != t.leases.holder() { // the table was with another task meanwhile
		t.settled.Delete(name)
		return t.begin(ctx, s)
	}

	held := stored.Lease
	p.deadline = stored.deadline()
	p.check = func(ctx context.Context) (time.Time, error) {
		now, err := t.checkRevision(ctx, name, s)
		if err == nil && now.Lease != held {
			err = replica.ErrConflict
		}
		return now.deadline(), err
	}
	return stored, p, nil
}

// end notes the error of a step. After a failure, a write of this task or of another one may still be running.
func (t *target) end(s *replica.Step, err *error) {
	if *err != nil {
		t.settled.Delete(s.Table.Name)
	}
	if isLate(*err) {
		t.leases.lengthen()
		*err = connectapi.Retry(errors.New("a write has taken too long to reach the server, and is repeated"), 0)
	}
}

// awaitWrites returns nil when the server runs no write of one kind of writers for a table.
func (t *target) awaitWrites(ctx context.Context, writer string, name replica.Name) error {
	for deadline := time.Now().Add(settleTime); ; {
		operation, err := t.findOperation(ctx, t.commentOf(writer, name))
		switch {
		case operation == nil || err != nil:
			return err
		case time.Now().After(deadline):
			cause := fmt.Errorf("the server still runs a write that an earlier task has sent, which could overwrite newer "+
				"documents. The table goes on when operation %v has ended", operation)
			return fmt.Errorf("%w: %w", replica.ErrPending, &replica.BlockedError{Err: cause})
		case !wait.Sleep(ctx, settleTime/20):
			return ctx.Err()
		}
	}
}

// findOperation returns the id of a running operation with a comment, or nil. Users need no privilege to list their own
// operations, except that a router then lists only those whose client is still there. A server that refuses both is
// taken to have none.
func (t *target) findOperation(ctx context.Context, comment string) (id any, err error) {
	onPrimary := options.Database().SetReadPreference(readpref.Primary()).SetReadConcern(readconcern.Local())
	admin := t.db().Client().Database("admin", onPrimary)
	for _, scope := range []bson.M{{}, {"localOps": true}} {
		stages := []bson.M{{"$currentOp": scope}, {"$match": bson.M{"command.comment": comment}}, {"$limit": 1}}
		cursor, err := admin.Aggregate(ctx, stages)
		var found []bson.M
		if err == nil {
			err = cursor.All(ctx, &found)
		}

		if len(found) > 0 {
			return found[0]["opid"], nil
		}
		if !isRefusedCommand(err) {
			return nil, t.classify(err)
		}
	}
	return nil, nil
}

// isRefusedCommand reports whether the server would refuse a command again.
func isRefusedCommand(err error) bool {
	_, isOfCommand := errors.AsType[mongo.CommandError](err)
	return isOfCommand && connectapi.KindOf(server.Classify(err)) != connectapi.Transient
}
