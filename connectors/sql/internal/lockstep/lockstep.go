// Package lockstep lets the work on many tables share its round trips to PostgreSQL.
//
// Each job runs its ordinary code in a goroutine, with a context that makes it a member of a group. A statement in such a context waits
// until all members have one, or have ended. The statements are then sent as one batch, in the order of the jobs, and each
// member gets its own result. So a group takes as many round trips as its longest job, however many jobs it has.
//
// All members share one transaction, which the first error of the server ends for all of them. They can't use savepoints or
// COPY, and must not hold a lock of this process while they run a statement.
package lockstep

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/internal/stack"
)

// ErrAborted is the result of a job that another job's error has ended.
var ErrAborted = errors.New("another table has failed in its group")

// Statement is a statement with encoded parameters. It never gets a name, so poolers can pass it on.
type Statement struct {
	SQL     string
	Values  [][]byte
	Types   []uint32 // nil: the server infers them
	Formats []int16  // nil: text
}

// Job is the work of one member.
type Job func(ctx context.Context) error

type member struct {
	statements chan Statement // closed when the job has ended
	results    chan *pgconn.Result
	aborted    <-chan struct{}
	shared     *sync.Map // of its group, see Once
	err        error
}

type memberKey struct{}

func memberOf(ctx context.Context) *member {
	m, _ := ctx.Value(memberKey{}).(*member)
	return m
}

// IsMember reports whether the statements in a context belong to a group.
func IsMember(ctx context.Context) bool { return memberOf(ctx) != nil }

// Aside returns a context whose statements belong to no group. The other members wait meanwhile.
func Aside(ctx context.Context) context.Context { return context.WithValue(ctx, memberKey{}, nil) }

// Once calls work only for the first member of a group that asks for a key, and gives its result to the others too. The
// statements of work must run [Aside]. Outside a group, Once just calls work.
func Once[T any](ctx context.Context, key string, work func() (T, error)) (T, error) {
	m := memberOf(ctx)
	if m == nil {
		return work()
	}
	first, _ := m.shared.LoadOrStore(key, sync.OnceValues(work))
	return first.(func() (T, error))()
}

// Exec runs a statement of a member. The values in its result are texts.
func Exec(ctx context.Context, s Statement) (*pgconn.Result, error) {
	m := memberOf(ctx)
	select {
	case m.statements <- s:
	case <-m.aborted:
		return nil, ErrAborted
	}

	select {
	case result := <-m.results:
		return result, nil
	case <-m.aborted:
		return nil, ErrAborted
	}
}

// Run runs jobs in a transaction, after some first statements, which may begin it. It returns the error of each job. Unless
// all of those are nil, the caller has to roll back. Its own error is one of the connection or of a first statement.
func Run(ctx context.Context, conn *pgconn.PgConn, first []string, jobs []Job) ([]error, error) {
	jobCtx, abort := context.WithCancel(ctx)
	members := make([]*member, len(jobs))
	var shared sync.Map
	var running sync.WaitGroup
	for i, job := range jobs {
		m := &member{statements: make(chan Statement), results: make(chan *pgconn.Result, 1), aborted: jobCtx.Done()}
		members[i], m.shared = m, &shared
		running.Go(func() {
			stack.Grow()
			defer close(m.statements)
			m.err = job(context.WithValue(jobCtx, memberKey{}, m))
		})
	}

	culprit, err := exchange(ctx, conn, first, members)
	abort()
	running.Wait()
	if err != nil && culprit == nil {
		return nil, err
	}

	errs := make([]error, len(jobs))
	for i, m := range members {
		switch culprit {
		case nil:
			errs[i] = m.err
		case m:
			errs[i] = err
		default:
			errs[i] = ErrAborted
		}
	}
	return errs, ctx.Err()
}

// exchange sends batches until all members have ended. If the server refuses a statement, it returns the member too.
func exchange(ctx context.Context, conn *pgconn.PgConn, first []string, members []*member) (culprit *member, _ error) {
	for ; ; first = nil {
		batch, senders := &pgconn.Batch{}, make([]*member, len(first))
		for _, sql := range first {
			batch.ExecParams(sql, nil, nil, nil, nil)
		}
		var last Statement
		for _, m := range members {
			s, isRunning := <-m.statements
			switch {
			case !isRunning:
				continue
			case s.SQL != "" && s.SQL == last.SQL && slices.Equal(s.Types, last.Types): // the server can keep its plan
				batch.ExecPrepared("", s.Values, s.Formats, nil)
			default:
				batch.ExecParams(s.SQL, s.Values, s.Types, s.Formats, nil)
			}
			senders, last = append(senders, m), s
		}
		if len(senders) == 0 {
			return nil, nil
		}

		results, err := readResults(conn.ExecBatch(ctx, batch))
		if _, isRefusal := errors.AsType[*pgconn.PgError](err); isRefusal && !conn.IsClosed() && len(results) < len(senders) {
			return senders[len(results)], err
		}
		if err != nil || len(results) != len(senders) {
			return nil, cmp.Or(err, errors.New("the server has not responded to each statement of a batch"))
		}
		for i := len(first); i < len(senders); i++ {
			senders[i].results <- results[i]
		}
	}
}

// readResults returns the results of the statements that have succeeded.
func readResults(all *pgconn.MultiResultReader) (results []*pgconn.Result, _ error) {
	for all.NextResult() {
		fields := slices.Clone(all.ResultReader().FieldDescriptions()) // a result without rows would lack them
		if result := all.ResultReader().Read(); result.Err == nil {
			result.FieldDescriptions, results = fields, append(results, result)
		}
	}
	return results, all.Close()
}
