package sink

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

// A task has a lease on each table that it writes, which is stored with the table's state. Each of its updates and deletes has a
// deadline: the server's time at which the task has last seen its lease, plus the term of the lease. The server refuses a request
// that it begins later. So once a task has taken the lease from another and has waited for that term, no further write of the
// other task can begin. A task that is closed gives its leases up, and its successor need not wait.
//
// A transaction would need no clock. But it needs a replica set, and that of a killed task locks its documents for a minute.

const (
	// firstTerm has room for permitTime, and for sending a request. It is doubled whenever a request has come too late.
	firstTerm = 3 * time.Second
	maxTerm   = 96 * time.Second

	// lateMark is in the error of a request after its deadline.
	lateMark = server.OwnPrefix + "late"
)

// lease is the stored form of a lease.
type lease struct {
	Holder string `bson:"holder"`
	Millis int64  `bson:"ms"` // the term; 0 if the server has no deadlines
}

// IsZero lets a state without a lease omit it.
func (l lease) IsZero() bool { return l == lease{} }

// leases is what a task knows about its leases. It is safe for concurrent use.
type leases struct {
	mu           sync.Mutex
	id           string
	doublings    int
	hasDeadlines *bool                      // nil until the server was asked
	usableAt     map[replica.Name]time.Time // has each table that it has taken
}

// holder returns the name of this task in its leases.
func (l *leases) holder() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.id == "" {
		l.id = rand.Text()
	}
	return l.id
}

// lengthen doubles the term of the leases that are taken from now on.
func (l *leases) lengthen() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if firstTerm<<l.doublings < maxTerm {
		l.doublings++
	}
}

// noteTaken notes that a lease was taken from one with a term. It returns how long the task has yet to wait.
func (l *leases) noteTaken(name replica.Name, term time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.usableAt == nil {
		l.usableAt = map[replica.Name]time.Time{}
	}
	if at := time.Now().Add(term); at.After(l.usableAt[name]) {
		l.usableAt[name] = at
	}
	return time.Until(l.usableAt[name])
}

// term returns that of a new lease. It asks the server once whether that refuses late requests, as MongoDB does from 5.0 on.
func (t *target) term(ctx context.Context) (time.Duration, error) {
	l := &t.leases
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.hasDeadlines == nil {
		tooLate := options.DeleteOne().SetLet(variablesUntil(time.Unix(1, 0)))
		_, err := t.states().DeleteOne(ctx, bson.M{"_id": nil}, tooLate)
		_, isOfWrite := errors.AsType[mongo.WriteException](err)
		if isRefused := isOfWrite && !server.IsOverload(err) || isRefusedCommand(err); err != nil && !isRefused {
			return 0, t.classify(err)
		}
		l.hasDeadlines = new(isLate(err))
	}

	if !*l.hasDeadlines {
		return 0, nil
	}
	return firstTerm << l.doublings, nil
}

// takeLease returns nil when this task has the lease of a step's table, and the lease of the former holder has expired.
func (t *target) takeLease(ctx context.Context, s *replica.Step) error {
	term, err := t.term(ctx)
	if err != nil {
		return err
	}

	var former storedState
	own := lease{t.leases.holder(), term.Milliseconds()}
	filter := bson.M{"_id": s.Table.Name.Table, "revision": s.State.Revision - 1}
	err = t.states().FindOneAndUpdate(ctx, filter, bson.M{"$set": bson.M{"lease": own}}).Decode(&former)
	if err != nil && !errors.Is(err, mongo.ErrNoDocuments) { // checkRevision reports a conflict
		return t.classify(err)
	}
	if former.Lease.Holder == own.Holder {
		former.Lease.Millis = 0
	}

	// The other tables take their leases meanwhile, so that they all wait at the same time.
	rest := t.leases.noteTaken(s.Table.Name, time.Duration(former.Lease.Millis)*time.Millisecond)
	if rest > settleTime {
		return fmt.Errorf("%w: a write of an earlier task may still be on its way to the server", replica.ErrPending)
	}
	if rest > 0 && !wait.Sleep(ctx, rest) {
		return ctx.Err()
	}
	return nil
}

// deadline returns the time until which the holder of a state's lease may begin writes, or zero if there is no limit.
func (s storedState) deadline() time.Time {
	if s.Lease.Millis == 0 || s.ReadAt.IsZero() {
		return time.Time{}
	}
	return s.ReadAt.Add(time.Duration(s.Lease.Millis) * time.Millisecond)
}

// variablesUntil returns the option "let" of a request that fails after a deadline, or nil if that is zero.
func variablesUntil(deadline time.Time) any {
	if deadline.IsZero() {
		return nil
	}
	isInTime := bson.M{"$lt": bson.A{"$$NOW", deadline}}
	return bson.M{"inTime": bson.M{"$toInt": bson.M{"$cond": bson.A{isInTime, "1", lateMark}}}}
}

func isLate(err error) bool { return err != nil && strings.Contains(err.Error(), "'"+lateMark+"'") }

// stateFields returns the projection that adds the server's time to a state, or nil if this task needs none.
func (l *leases) stateFields() any {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hasDeadlines == nil || !*l.hasDeadlines {
		return nil
	}
	return bson.M{"revision": 1, "state": 1, "collection": 1, "staging": 1, "lease": 1, "read_at": "$$NOW"}
}

// Close gives up the leases of the tables whose last step has succeeded, so that none of their writes can be on its way.
func (t *target) Close(ctx context.Context) error {
	var names []string
	for key := range t.settled.Range {
		if name, ok := key.(replica.Name); ok {
			names = append(names, name.Table)
		}
	}

	if len(names) > 0 {
		ctx, cancel := context.WithTimeout(ctx, settleTime)
		defer cancel()
		filter := bson.M{"_id": bson.M{"$in": names}, "lease.holder": t.leases.holder()}
		_, _ = t.states().UpdateMany(ctx, filter, bson.M{"$unset": bson.M{"lease": true}}) // otherwise they expire
	}
	return t.connection.Close(ctx)
}
