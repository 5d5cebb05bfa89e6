package housekeeping

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// The table gets commits, and its visits take some time and end in any way.
func TestEachCommitIsFollowedByALookAndByARoutineRun(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	const interval, maxRun = 10 * time.Minute, 20 * time.Second

	for range 40 {
		now, followsNeed, odds := time.Unix(1e9, 0), random.IntN(2) == 0, 1+random.IntN(3000)
		s := newSchedule("main", interval, followsNeed, now)
		var unseenSince, unkeptSince, endsAt, lastWork, lastRoutine time.Time

		for range 10_000 {
			now = now.Add(time.Second)
			if random.IntN(odds) == 0 {
				s.noteCommit(now)
				unseenSince, unkeptSince = cmp.Or(unseenSince, now), cmp.Or(unkeptSince, now)
			}

			switch {
			case s.isRunning && !now.Before(endsAt):
				o := outcome{hasWorked: random.IntN(4) == 0, err: []error{errors.New("away"), nil, nil, nil}[random.IntN(4)]}
				if s.end(o, now); o.hasWorked {
					lastWork = now
				}
			case !s.isRunning && !s.dueAt.IsZero() && !s.dueAt.After(now):
				v := s.begin(now)
				endsAt, unseenSince = now.Add(time.Duration(random.Int64N(int64(maxRun)))), time.Time{}
				if !v.isRoutine && (!followsNeed || now.Sub(lastWork) < minPause) || v.isRoutine && now.Sub(lastRoutine) < interval {
					t.Fatalf("the visit %+v comes %v after work, and %v after a routine run", v, now.Sub(lastWork), now.Sub(lastRoutine))
				}
				if v.isRoutine {
					lastRoutine, unkeptSince = now, time.Time{}
				}
			}

			if followsNeed && !unseenSince.IsZero() && now.Sub(unseenSince) > minPause+2*maxRun {
				t.Fatalf("a commit has had no visit for %v", now.Sub(unseenSince))
			}
			if !unkeptSince.IsZero() && now.Sub(unkeptSince) > interval+minPause+2*maxRun {
				t.Fatalf("a commit has had no routine run for %v", now.Sub(unkeptSince))
			}
		}
	}
}

func TestATableThatHasStoppedChangingGetsOneMoreRunWhenItsSnapshotsAreOverdue(t *testing.T) {
	now := time.Unix(1e9, 0)
	overdue := now.Add(3 * time.Hour)
	s := newSchedule("main", time.Hour, true, now)
	s.noteCommit(now)

	var visits []time.Time
	for !s.dueAt.IsZero() && len(visits) < 10 {
		now = s.dueAt
		visits = append(visits, now)
		s.begin(now)
		s.end(outcome{revisitAt: overdue}, now)
	}

	if len(visits) > 3 || !now.Equal(overdue) || !s.maintainedAt.Equal(overdue) {
		t.Errorf("the visits are at %v, want the last at %v", visits, overdue)
	}
}
