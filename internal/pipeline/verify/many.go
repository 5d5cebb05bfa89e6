package verify

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/rest/api"
)

// Verifying a small table consists of round trips and the wait for a barrier, so several tables are verified at once. Doing
// that with large tables would multiply the load on both databases, and nothing reliable tells the size of a table in
// advance. So the concurrent pass is only a first attempt. It gives up on a table that turns out to be large, needs a repair,
// or meets an error such as a limit of connections. Those tables are then verified one after another.
//
// A barrier costs more than a small table does, since the source may read its whole catalog for it. After the first barrier,
// the source has met all DDL that preceded the verification. Later tables are therefore compared without one, and only a
// table whose digests differ is compared again in the usual way.

const (
	// ConcurrentTables is how many small tables are verified or compared at once.
	ConcurrentTables = 16

	// MaxSmallRows is the size up to which a table counts as small.
	MaxSmallRows = 20_000

	// tablesPerSession bounds what a plugin caches about the tables that a session has read.
	tablesPerSession = 64
)

// ErrLarge is the error of a scan that is only for small tables, if its table has more than [MaxSmallRows].
var ErrLarge = errors.New("the table is too large to be verified beside others")

// RunAll is like [Run] for some tables of one target. It calls report with the index and the result of each table, possibly
// from several goroutines at once. When ctx ends, the remaining tables get no result.
func RunAll(
	ctx context.Context, p Pipeline, keys []control.Key, request api.VerifyRequest, report func(int, api.TableVerification),
) {
	isDecided := make([]bool, len(keys))
	if len(keys) > 1 && request.RowsPerSecond == 0 {
		runSmall(ctx, verification{pipeline: p}, keys, func(i int, result api.TableVerification) {
			switch result.Verdict {
			case api.VerdictEqual, api.VerdictSkipped, api.VerdictUndecided:
				isDecided[i] = true
			case api.VerdictDiffers:
				isDecided[i] = !request.Repairs
			}
			if isDecided[i] {
				report(i, result)
			}
		})
	}

	for i, key := range keys {
		if isDecided[i] || ctx.Err() != nil {
			continue
		}
		if result := Run(ctx, p, key, request); ctx.Err() == nil {
			report(i, result)
		}
	}
}

// runSmall is the concurrent pass. Its verifications are like a given one.
func runSmall(ctx context.Context, like verification, keys []control.Key, report func(int, api.TableVerification)) {
	var begun atomic.Int64
	next := func() int { return int(begun.Add(1)) - 1 }

	var running sync.WaitGroup
	for range min(ConcurrentTables, len(keys)) {
		running.Go(func() {
			reusing := &reusingPipeline{Pipeline: like.pipeline}
			defer reusing.closeTarget()

			v := verification{pipeline: reusing, isOnlyForSmall: true, isForCascade: like.isForCascade}
			for i := next(); i < len(keys); i = next() {
				v.key = keys[i]
				result := v.run(ctx)
				if ctx.Err() != nil || result.Verdict == api.VerdictUnreachable { // the others may have got connections
					return
				}
				v.followsBarrier = v.followsBarrier || result.Verdict == api.VerdictEqual
				report(i, result)
			}
		})
	}
	running.Wait()
}

// compareAtOnce scans both sides without a barrier. It reports whether they are equal, and only then sets the verdict.
func (f *findings) compareAtOnce(ctx context.Context) (isEqual bool, _ error) {
	isEqual = true
	err := f.scan(ctx, 0, func(r *scannedRange) error {
		isEqual = isEqual && r.source.sums == r.target.sums
		return nil
	})
	if err != nil || !isEqual {
		return false, err
	}
	f.conclude(api.VerdictEqual)
	return true, nil
}

// failIfLarge returns a function that passes digests on to add, and returns ErrLarge after too many.
func failIfLarge(add func([]byte, uint64) error) func([]byte, uint64) error {
	rows := 0
	return func(key []byte, hash uint64) error {
		if rows++; rows > MaxSmallRows {
			return ErrLarge
		}
		return add(key, hash)
	}
}

// reusingPipeline keeps its session with a target for the next table, since connecting takes more round trips than reading
// a small table. It serves one table at a time, and only one target.
type reusingPipeline struct {
	Pipeline
	target *keptSession // or nil
}

func (p *reusingPipeline) OpenTarget(ctx context.Context, name string) (connectapi.Scanner, error) {
	if p.target == nil || p.target.hasFailed || p.target.tables == tablesPerSession {
		p.closeTarget()
		scanner, err := p.Pipeline.OpenTarget(ctx, name)
		if err != nil {
			return nil, err
		}
		p.target = &keptSession{scanner: scanner}
	}

	p.target.tables++
	return p.target, nil
}

func (p *reusingPipeline) closeTarget() {
	if p.target != nil {
		_ = p.target.scanner.Close(context.Background()) // a session has nothing to store
		p.target = nil
	}
}

// keptSession is a session that stays open when its table is closed.
type keptSession struct {
	scanner   connectapi.Scanner
	tables    int
	hasFailed bool
}

func (s *keptSession) Scan(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
	result, err := s.scanner.Scan(ctx, request, send)
	s.hasFailed = s.hasFailed || err != nil
	return result, err
}

func (*keptSession) Close(context.Context) error { return nil }
