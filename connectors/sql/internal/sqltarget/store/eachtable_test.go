package store

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
)

var errLocked = errors.New("the table is locked")

const concurrency = 8

// server is a dialect that works on several tables at once.
type server struct{ dialect.Dialect }

func (server) Traits() replica.Traits { return replica.Traits{Concurrency: concurrency} }

func TestOnlyAConflictingJobRunsAgainAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count, conflicting = 80, 3
		s := &Store{Dialect: server{}}
		var running atomic.Int64
		var shared, alone [count]int

		err := s.EachOverlapped(t.Context(), count, func(_ context.Context, i int) error {
			running.Add(1)
			defer running.Add(-1)

			time.Sleep(time.Second)
			if running.Load() == 1 {
				alone[i]++
				return nil
			}
			if shared[i]++; i == conflicting {
				return errLocked
			}
			time.Sleep(time.Second)
			return nil
		})

		if err != nil || alone != [count]int{conflicting: 1} || !slices.Equal(shared[:], slices.Repeat([]int{1}, count)) {
			t.Errorf("the jobs have run %v times beside others, and %v times alone: %v", shared, alone, err)
		}
	})
}

func TestALastingFailureEndsOverlappedJobsEarly(t *testing.T) {
	s := &Store{Dialect: server{}}
	var runs atomic.Int64

	err := s.EachOverlapped(t.Context(), 1000, func(context.Context, int) error {
		runs.Add(1)
		return errLocked
	})

	if !errors.Is(err, errLocked) || int(runs.Load()) > concurrency+1 {
		t.Errorf("the error is %v after %d runs", err, runs.Load())
	}
}
